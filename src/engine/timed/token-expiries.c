/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/timed/token-expiries.h"

GHashTable *
hw_token_expiries_new (void)
{
  return g_hash_table_new_full (g_str_hash, g_str_equal, g_free, g_free);
}

static void
put (GHashTable *self, const char *identity, gint64 expires_us)
{
  g_hash_table_insert (self, g_strdup (identity), g_memdup2 (&expires_us, sizeof expires_us));
}

void
hw_token_expiries_load (GHashTable *self, const char *text)
{
  g_auto (GStrv) words = g_strsplit (text, " ", -1);

  for (guint i = 1, n = g_strv_length (words); i + 1 < n; i += 2)
    put (self, words[i], g_ascii_strtoll (words[i + 1], NULL, 10));
}

static void
append (gpointer identity, gpointer expires_us, gpointer text)
{
  g_string_append_printf (text, " %s %" G_GINT64_FORMAT, (char *) identity, *(gint64 *) expires_us);
}

char *
hw_token_expiries_print (GHashTable *self)
{
  GString *text = g_string_new ("0");

  g_hash_table_foreach (self, append, text);
  return g_string_free (text, g_hash_table_size (self) == 0);
}

gint64
hw_token_expiries_get (GHashTable *self, const char *identity)
{
  const gint64 *expires_us = g_hash_table_lookup (self, identity);

  return expires_us != NULL ? *expires_us : 0;
}

static gboolean
is_unused (gpointer identity, gpointer expires_us, gpointer counts)
{
  return !g_hash_table_contains (counts, identity);
}

gboolean
hw_token_expiries_set (GHashTable *self,
                       const HwTimetable *timetable,
                       const char *identity,
                       gint64 expires_us)
{
  if (hw_token_expiries_get (self, identity) == expires_us)
    return FALSE;
  g_hash_table_foreach_remove (self, is_unused, timetable->counts);
  put (self, identity, expires_us);
  return TRUE;
}
