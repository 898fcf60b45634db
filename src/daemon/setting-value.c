/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/setting-value.h"

#include "base/units.h"
#include "daemon/config-file.h"

#include <string.h>

#define SEPARATORS ",; \t"

static GVariant *
expect (GError **error, const char *form)
{
  g_set_error (error, G_IO_ERROR, G_IO_ERROR_INVALID_DATA, "expected %s", form);
  return NULL;
}

static gboolean
is_quoted (const char *text)
{
  return *text == '\'' || *text == '"';
}

/* Returns: (transfer full) (nullable): NULL if the quotes do not match. */
static char *
unquote (const char *text)
{
  g_autoptr (GVariant) string = g_variant_parse (G_VARIANT_TYPE_STRING, text, NULL, NULL, NULL);

  if (string != NULL)
    return g_variant_dup_string (string, NULL);
  return is_quoted (text) ? NULL : g_strdup (text);
}

/* Returns: (transfer full): the two ends of a range, or the choices of a string. */
static GVariant *
get_limits (GSettingsSchemaKey *key)
{
  g_autoptr (GVariant) range = g_settings_schema_key_get_range (key);
  GVariant *limits;

  g_variant_get (range, "(&sv)", NULL, &limits);
  return limits;
}

/* --- Single values, returned as floating references ------------------------------------------- */

static GVariant *
parse_boolean (const char *text, GError **error)
{
  static const char *const words[] = { "false", "true", "no", "yes", "off", "on", "0", "1" };

  for (guint i = 0; i < G_N_ELEMENTS (words); i++)
    if (g_ascii_strcasecmp (text, words[i]) == 0)
      return g_variant_new_boolean (i % 2 == 1);
  return expect (error, "true or false");
}

static GVariant *
parse_number (GSettingsSchemaKey *key, const char *text, GError **error)
{
  g_autoptr (GVariant) limits = get_limits (key);
  HwUnit unit = hw_unit_from_name (g_settings_schema_key_get_name (key));
  guint64 minimum, maximum, value;
  guint32 low, high;

  if (g_variant_is_of_type (limits, G_VARIANT_TYPE ("(tt)")))
    {
      g_variant_get (limits, "(tt)", &minimum, &maximum);
      return hw_unit_parse (text, unit, minimum, maximum, &value, error)
               ? g_variant_new_uint64 (value)
               : NULL;
    }
  g_variant_get (limits, "(uu)", &low, &high);
  return hw_unit_parse (text, unit, low, high, &value, error)
           ? g_variant_new_uint32 ((guint32) value)
           : NULL;
}

static GVariant *
parse_string (GSettingsSchemaKey *key, const char *text, GError **error)
{
  g_autoptr (GVariant) limits = get_limits (key);
  g_autofree const char **choices = g_variant_get_strv (limits, NULL);
  g_autofree char *list = g_strjoinv (", ", (char **) choices);
  g_autofree char *form = g_strconcat ("one of ", list, NULL);

  if (choices[0] == NULL)
    return g_variant_new_string (text);
  for (guint i = 0; choices[i] != NULL; i++)
    if (g_ascii_strcasecmp (text, choices[i]) == 0)
      return g_variant_new_string (choices[i]);
  return expect (error, form);
}

/* --- Lists ---------------------------------------------------------------------------------- */

/* Removes the brackets around a list, in place. The brackets of IPv6 addresses stay, as in `[::1]`
 * and `[::1]:80, [::2]`. */
static char *
strip_brackets (char *text)
{
  g_autofree char *first = *text == '[' ? g_strndup (text + 1, strcspn (text + 1, "]")) : NULL;

  if (first == NULL || !g_str_has_suffix (text, "]") ||
      (strchr (first, ':') != NULL && g_hostname_is_ip_address (first)))
    return text;
  text[strlen (text) - 1] = '\0';
  return text + 1;
}

/* Moves @text past one item. Returns: (transfer full) (nullable): NULL for a stray quote. */
static char *
take_item (const char **text, const char *separators)
{
  const char *start = *text;
  g_autoptr (GVariant) string = NULL;

  if (!is_quoted (start))
    {
      *text += strcspn (start, separators);
      return g_strndup (start, *text - start);
    }
  string = g_variant_parse (G_VARIANT_TYPE_STRING, start, NULL, text, NULL);
  return string != NULL ? g_variant_dup_string (string, NULL) : NULL;
}

/* @separators: the characters that end an unquoted item. */
static GVariant *
parse_list (const char *text, const char *separators, GError **error)
{
  g_auto (GVariantBuilder) items = G_VARIANT_BUILDER_INIT (G_VARIANT_TYPE_STRING_ARRAY);

  while (*(text += strspn (text, SEPARATORS)) != '\0')
    {
      g_autofree char *item = take_item (&text, separators);

      if (item == NULL)
        return expect (error, "a list with matching quotes, such as ['a', 'b']");
      g_variant_builder_add (&items, "s", item);
    }
  return g_variant_builder_end (&items);
}

/* --- Any value ------------------------------------------------------------------------------ */

/* Parses @text if it is not in GVariant syntax. A value that is out of range also comes here, to
 * get its error message. @had_comment: whether a comment was cut off @text. */
static GVariant *
parse_informal (GSettingsSchemaKey *key, char *text, gboolean had_comment, GError **error)
{
  const GVariantType *type = g_settings_schema_key_get_value_type (key);
  g_autofree char *plain = unquote (text);

  /* An access rule contains spaces and commas, so it is not split at them. An unquoted rule with a
   * comment is refused: the "comment" may be a topic such as #a, and cutting that off would make
   * the rule grant more. */
  if (g_str_equal (g_settings_schema_key_get_name (key), "access-rules"))
    return had_comment && *text != '\0' && *text != '[' && !is_quoted (text)
             ? expect (error, "quotes around a rule that is followed by a comment")
             : parse_list (strip_brackets (text), "", error);
  if (g_variant_type_is_array (type))
    return parse_list (strip_brackets (plain != NULL ? plain : text), SEPARATORS, error);
  if (plain == NULL)
    return expect (error, "a closing quote at the end of the value");
  if (g_variant_type_equal (type, G_VARIANT_TYPE_BOOLEAN))
    return parse_boolean (plain, error);
  if (g_variant_type_equal (type, G_VARIANT_TYPE_STRING))
    return parse_string (key, plain, error);
  return parse_number (key, plain, error);
}

GVariant *
hw_setting_value_parse (GSettingsSchemaKey *key, const char *text, GError **error)
{
  g_autofree char *stripped = hw_config_strip_comment (g_strdup (text));
  g_autoptr (GVariant) exact = NULL;
  GVariant *value;

  if (!g_utf8_validate (stripped, -1, NULL))
    return expect (error, "UTF-8 text; convert the file with \"iconv -f latin1 -t utf-8\"");
  exact = g_variant_parse (g_settings_schema_key_get_value_type (key), stripped, NULL, NULL, NULL);
  if (exact != NULL && g_settings_schema_key_range_check (key, exact))
    return g_steal_pointer (&exact);
  value = parse_informal (key, stripped, strchr (text + strlen (stripped), '#') != NULL, error);
  return value != NULL ? g_variant_ref_sink (value) : NULL;
}
