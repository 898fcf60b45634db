/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/bridge/convert.h"

#include "base/json.h"

#include <math.h>
#include <string.h>

/* Uses more than 15 digits only if they are needed to read @number back, so that 0.1 stays 0.1.
 * NaN and infinity become null, because JSON has neither. */
static void
append_double (GString *json, double number)
{
  static const char *const formats[] = { "%.15g", "%.16g", "%.17g" };
  char text[G_ASCII_DTOSTR_BUF_SIZE] = "null";

  for (guint i = 0; i < G_N_ELEMENTS (formats) && isfinite (number); i++)
    if (g_ascii_strtod (g_ascii_formatd (text, sizeof text, formats[i], number), NULL) == number)
      break;
  g_string_append (json, text);
}

/* Appends a dictionary entry. Its key is quoted if necessary, because D-Bus keys can be numbers or
 * booleans, but JSON keys are strings. */
static void
append_member (GString *json, GVariant *entry)
{
  g_autoptr (GVariant) key = g_variant_get_child_value (entry, 0);
  g_autoptr (GVariant) value = g_variant_get_child_value (entry, 1);
  gsize start = json->len;

  hw_bridge_append_json (json, key);
  if (json->str[start] != '"')
    g_string_append_c (g_string_insert_c (json, (gssize) start, '"'), '"');
  g_string_append_c (json, ':');
  hw_bridge_append_json (json, value);
}

static void
append_children (GString *json, GVariant *value, const char *opening, const char *closing)
{
  gsize n = g_variant_n_children (value);

  g_string_append (json, opening);
  for (gsize i = 0; i < n; i++)
    {
      g_autoptr (GVariant) child = g_variant_get_child_value (value, i);

      if (i > 0)
        g_string_append_c (json, ',');
      hw_bridge_append_json (json, child);
    }
  g_string_append (json, closing);
}

void
hw_bridge_append_json (GString *json, GVariant *value)
{
  char type = *g_variant_get_type_string (value);

  if (type == 'v')
    append_children (json, value, "", "");
  else if (type == '{')
    append_member (json, value);
  else if (g_variant_is_of_type (value, G_VARIANT_TYPE_DICTIONARY))
    append_children (json, value, "{", "}");
  else if (g_variant_is_container (value))
    append_children (json, value, "[", "]");
  else if (type == 's' || type == 'o' || type == 'g')
    hw_json_append_string (json, g_variant_get_string (value, NULL),
                           strlen (g_variant_get_string (value, NULL)));
  else if (type == 'd')
    append_double (json, g_variant_get_double (value));
  /* g_variant_print_string() would write a byte in hexadecimal, which is not JSON. */
  else if (type == 'y')
    g_string_append_printf (json, "%u", g_variant_get_byte (value));
  /* A handle is the index of a file descriptor, and has no meaning outside its D-Bus message. */
  else if (type == 'h')
    g_string_append (json, "null");
  else
    g_variant_print_string (value, json, FALSE);
}

char *
hw_bridge_to_json (GVariant *value)
{
  g_autoptr (GVariant) owned = g_variant_ref_sink (value);
  GString *json = g_string_new (NULL);

  hw_bridge_append_json (json, owned);
  return g_string_free (json, FALSE);
}
