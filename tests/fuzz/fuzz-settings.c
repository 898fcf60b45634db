/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Any settings file gives either an error that names it, or values that are in range and that mean
 * the same when they are written back in GVariant syntax. */
#include "config.h"

#include "fuzz.h"

#include "daemon/config-file.h"
#include "daemon/setting-value.h"
#include "daemon/settings.h"

const char *const fuzz_seeds[] = {
  "\xef\xbb\xbf# Gr\xf6\xdf\r\n[headway]\r\nkeep-bytes = 1.5G # it's big\r\nkeep-seconds='1h30m'",
  "[headway] # a\nauto-create-buses=Yes\nstorage=durable\nring-size=uint32 0x10\n",
  "[headway]\nhttp-addresses=[[::1]:0, '127.0.0.1:0',]\nhttp-host-names=a b;\"c\\\" #\"\n",
  "[headway]\ncluster=host=a password='x #\\u0041'\naccess-rules=r = everyone publish b\n",
  "[other]\na=b\n[access]\n;r = uid:7 publish plant a\n",
  NULL,
};

/* Every value is also tried as a list, so that more mutations reach that parser. */
static void
check_value (GSettingsSchema *schema, const char *name, const char *text)
{
  g_autoptr (GSettingsSchemaKey) key = g_settings_schema_get_key (schema, name);
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) value = hw_setting_value_parse (key, text, &error);
  g_autoptr (GVariant) again = NULL;
  g_autofree char *printed = NULL;

  if (value == NULL)
    {
      g_assert_true (g_str_has_prefix (error->message, "expected "));
      return;
    }
  g_assert_true (g_variant_is_of_type (value, g_settings_schema_key_get_value_type (key)));
  g_assert_true (g_settings_schema_key_range_check (key, value));
  printed = g_variant_print (value, FALSE);
  again = hw_setting_value_parse (key, printed, &error);
  g_assert_no_error (error);
  g_assert_cmpvariant (value, again);
}

int
LLVMFuzzerTestOneInput (const uint8_t *data, size_t size)
{
  g_autoptr (GSettingsSchema) schema = hw_settings_find_schema ();
  g_autoptr (GBytes) contents = g_bytes_new (data, size);
  g_auto (HwConfigReader) reader = { 0 };
  g_autoptr (GPtrArray) lines = NULL;
  g_autoptr (GError) error = NULL;

  hw_config_reader_init (&reader, NULL, FALSE);
  lines = hw_config_reader_parse (&reader, "file", contents, &error);
  g_assert_true (lines != NULL || g_str_has_prefix (error->message, "file:"));
  for (guint i = 0; lines != NULL && i < lines->len; i++)
    {
      const HwConfigLine *line = g_ptr_array_index (lines, i);

      if (g_settings_schema_has_key (schema, line->key))
        check_value (schema, line->key, line->value);
      check_value (schema, "http-host-names", line->value);
    }
  return 0;
}
