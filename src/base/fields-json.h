/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The conversions of fields.h for HTTP. A member or a URL parameter first becomes the value that
 * D-Bus would carry, so that the same code checks both. */
#pragma once

#include "base/fields.h"
#include "base/json.h"

G_BEGIN_DECLS

/* --- For headwayd ---------------------------------------------------------------------------- */

/**
 * hw_fields_parse_json:
 * @object: refused unless it is a JSON object
 * @ignored: (nullable): further members that are accepted, and have no effect
 * @given: (out) (optional)
 *
 * Like hw_fields_parse(). An unknown member is an error, because a misspelled `topics` would select
 * the whole bus.
 *
 * Returns: (transfer full) (nullable): the variants that the strings in @values point into; NULL
 *   with INVALID_OPTION.
 */
GPtrArray *hw_fields_parse_json (const HwJson *object,
                                 const HwField *fields,
                                 const HwField *ignored,
                                 gpointer values,
                                 guint64 *given,
                                 GError **error);

/* Converts the value of a URL parameter for hw_field_set(). @self: not a list. Returns: (transfer
 * floating) (nullable): NULL with INVALID_OPTION. */
GVariant *hw_field_parse_text (const HwField *self,
                               const char *name,
                               const char *text,
                               GError **error);

/**
 * HwJsonFormat:
 * @append_event: (nullable) if the fields have no event
 * @omitted: (nullable): the keys of fields to leave out
 */
typedef struct
{
  void (*append_event) (GString *json, const HwEvent *event);
  const char *const *omitted;
} HwJsonFormat;

/* Appends @values as members of the JSON object that is still open at the end of @json. */
void hw_fields_append_members (GString *json,
                               const HwField *fields,
                               gconstpointer values,
                               const HwJsonFormat *format);
/* Appends @values as a whole JSON text. */
void hw_fields_append_json (GString *json,
                            const HwField *fields,
                            gconstpointer values,
                            const HwJsonFormat *format);

/* --- For clients ----------------------------------------------------------------------------- */

/* Sets each element of @members to the value in @object for the field with the same index. Its
 * `text` is NULL if there is none, or if @object is no object. */
void hw_fields_find_members (const HwField *fields, const HwJson *object, HwJson *members);

/* Converts a reply to the `a{sv}` that D-Bus has for it, but with each event as the string of its
 * envelope. headwayd may be newer, so unknown members are skipped and no range is checked. Returns:
 * (transfer floating) (nullable): NULL if @text does not fit @fields. */
GVariant *hw_dict_from_json (const HwField *fields, const char *text);

/* Appends the `a{sv}` @dict as an object. @fields: (nullable). @is_request: also appends, in
 * camel case, the entries that @fields lacks, for headwayd to accept or refuse. */
void hw_dict_append_json (GString *json,
                          const HwField *fields,
                          GVariant *dict,
                          gboolean is_request);

G_END_DECLS
