/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/dconf.h"

#include <string.h>

/* An emission hook runs before the default handler of `closed`, which raises SIGTERM if
 * `exit-on-close` is still set. */
static gboolean
on_closed (GSignalInvocationHint *hint, guint n_values, const GValue *values, gpointer user_data)
{
  g_object_set (g_value_get_object (values), "exit-on-close", FALSE, NULL);
  return TRUE;
}

void
hw_dconf_outlive_message_bus (GType type)
{
  g_type_class_ref (type);
  g_signal_add_emission_hook (g_signal_lookup ("closed", type), 0, on_closed, NULL, NULL);
}

static gboolean
is_about_folder (const GLogField *fields, gsize n_fields)
{
  for (gsize i = 0; i < n_fields; i++)
    if (g_str_equal (fields[i].key, "MESSAGE") && fields[i].length < 0)
      return strstr (fields[i].value, "dconf will not work properly") != NULL;
  return FALSE;
}

GLogWriterOutput
hw_dconf_write_log (GLogLevelFlags level, const GLogField *fields, gsize n_fields, gpointer unused)
{
  static int has_told;
  g_autofree GLogField *copy = NULL;

  if ((level & G_LOG_LEVEL_CRITICAL) == 0 || !is_about_folder (fields, n_fields))
    return g_log_writer_default (level, fields, n_fields, NULL);
  if (g_atomic_int_exchange (&has_told, TRUE))
    return G_LOG_WRITER_HANDLED;
  copy = g_memdup2 (fields, n_fields * sizeof *fields);
  for (gsize i = 0; i < n_fields; i++)
    if (g_str_equal (copy[i].key, "PRIORITY"))
      copy[i].value = "5"; /* LOG_NOTICE, as for G_LOG_LEVEL_MESSAGE */
  return g_log_writer_default (G_LOG_LEVEL_MESSAGE, copy, n_fields, NULL);
}
