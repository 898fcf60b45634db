/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/limits.h"

G_BEGIN_DECLS

/* Options arrive as a dictionary `a{sv}`, from D-Bus or converted from a URL. A method lists the
 * keys that it knows in a table, and gets their values in a struct. */

/* The type of a value on the message bus → the type of its member in the struct. */
typedef enum
{
  HW_OPTION_BOOLEAN, /* `b` → gboolean */
  HW_OPTION_UINT32,  /* `u` → guint */
  HW_OPTION_UINT64,  /* `t` → guint64 */
  HW_OPTION_STRING,  /* `s` → const char *, borrowed from the dictionary */
  HW_OPTION_WORD,    /* `s` → guint: index in `words`, so that an enumeration can hold it */
  HW_OPTION_STRV,    /* `as` → const char **, ended by NULL; owned, its strings are borrowed */
} HwOptionType;

/**
 * HwOptionSpec:
 * @offset: of the member in the struct
 * @minimum, @maximum: of a number; bytes of a string; entries of a list
 * @characters: (nullable): ASCII characters that a string may have, such as "A-Z a-z 0-9 _"
 * @words: of HW_OPTION_WORD, ended by NULL
 *
 * Describes one option. A table ends with an entry whose key is NULL, and has at most 64 options.
 */
typedef struct
{
  const char *key;
  HwOptionType type;
  gsize offset;
  guint64 minimum;
  guint64 maximum;
  const char *characters;
  const char *const *words;
} HwOptionSpec;

/**
 * hw_options_parse:
 * @options: an `a{sv}`
 * @values: (inout): the struct; members whose key is absent keep their value
 * @given: (out) (optional): bit i is set if @options has the key of @specs[i]
 *
 * The caller frees the arrays of HW_OPTION_STRV, also after a failure.
 *
 * Returns: FALSE with HW_ERROR_INVALID_OPTION, which names the key, the value and the limit.
 */
gboolean hw_options_parse (
  GVariant *options, const HwOptionSpec *specs, gpointer values, guint64 *given, GError **error);

/* Reads the options of CreateBus(), which hw_bus_option_specs() lists. @values: (inout). */
gboolean hw_options_parse_bus (GVariant *options, HwBusOptions *values, GError **error);

G_END_DECLS
