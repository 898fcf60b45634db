/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fuzz.h"

#include "base/limits.h"

#include <string.h>

/* Dictionaries of options, as text that GVariant parses and as raw bytes that nobody has checked.
 */

typedef struct
{
  gboolean flag;
  guint count;
  guint64 bytes;
  guint word;
  const char **list;
} Values;

static const char *const words[] = { "stream", "routed", NULL };

static const HwField specs[] = {
  { .key = "flag", .type = HW_FIELD_BOOLEAN, .offset = G_STRUCT_OFFSET (Values, flag) },
  { .key = "count",
    .type = HW_FIELD_UINT32,
    .offset = G_STRUCT_OFFSET (Values, count),
    .minimum = 1,
    .maximum = 9 },
  { .key = "bytes",
    .type = HW_FIELD_UINT64,
    .offset = G_STRUCT_OFFSET (Values, bytes),
    .maximum = 99 },
  { .key = "word",
    .type = HW_FIELD_WORD,
    .offset = G_STRUCT_OFFSET (Values, word),
    .words = words },
  { .key = "list", .type = HW_FIELD_STRV, .offset = G_STRUCT_OFFSET (Values, list), .maximum = 3 },
  { NULL },
};

const char *const fuzz_seeds[] = {
  "{'flag': <true>, 'count': <uint32 3>}",
  "{'bytes': <uint64 99>, 'word': <'stream'>, 'list': <['a', 'b']>}",
  "{'count': <uint32 10>}",
  "{'list': <@as []>, 'unknown': <1>}",
  "{'word': <'other'>, 'word': <'stream'>}",
  "@a{sv} {}",
  NULL,
};

static void
parse (GVariant *options)
{
  Values values = { .count = 1 };
  HwBusOptions bus = { 0 };
  g_autoptr (GError) error = NULL;
  g_autoptr (GError) bus_error = NULL;
  guint64 given = 0;

  if (hw_fields_parse (options, specs, &values, &given, &error))
    {
      g_assert_no_error (error);
      g_assert_cmpuint (values.count, >=, 1);
      g_assert_cmpuint (values.count, <=, 9);
      g_assert_cmpuint (values.bytes, <=, 99);
      g_assert_cmpuint (values.word, <, G_N_ELEMENTS (words) - 1);
      g_assert_cmpuint (values.list != NULL ? g_strv_length ((char **) values.list) : 0, <=, 3);
    }
  else
    {
      g_assert_nonnull (error);
    }
  g_free (values.list);
  hw_bus_options_parse (&bus, hw_bus_option_fields, options, &bus_error);
}

int
LLVMFuzzerTestOneInput (const uint8_t *data, size_t size)
{
  g_autofree char *text = g_strndup (size > 0 ? (const char *) data : "", size);
  g_autoptr (GBytes) bytes = g_bytes_new (data, size);
  g_autoptr (GVariant) raw =
    g_variant_ref_sink (g_variant_new_from_bytes (G_VARIANT_TYPE_VARDICT, bytes, FALSE));
  g_autoptr (GVariant) parsed = NULL;

  if (g_utf8_validate (text, -1, NULL))
    parsed = g_variant_parse (G_VARIANT_TYPE_VARDICT, text, NULL, NULL, NULL);
  parse (raw);
  if (parsed != NULL)
    parse (parsed);
  return 0;
}
