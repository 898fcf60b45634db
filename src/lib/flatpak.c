/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/flatpak.h"

#include "base/names.h"

static gboolean
may_talk (GKeyFile *info, const char *socket, const char *policy)
{
  g_auto (GStrv) sockets = g_key_file_get_string_list (info, "Context", "sockets", NULL, NULL);
  g_auto (GStrv) names = g_key_file_get_keys (info, policy, NULL, NULL);

  for (guint i = 0; names != NULL && names[i] != NULL; i++)
    {
      g_autofree char *level = g_key_file_get_string (info, policy, names[i], NULL);
      /* In Flatpak, the pattern "a.*" also covers the name "a", so a dot is appended for
       * matching. */
      gboolean is_ours =
        g_str_equal (names[i], HW_DBUS_NAME) || g_pattern_match_simple (names[i], HW_DBUS_NAME ".");

      if (is_ours && (g_strcmp0 (level, "talk") == 0 || g_strcmp0 (level, "own") == 0))
        return TRUE;
    }
  return sockets != NULL && g_strv_contains ((const char *const *) sockets, socket);
}

const char *
hw_flatpak_find_missing_permission (GBusType type)
{
  g_autoptr (GKeyFile) info = g_key_file_new ();

  if (!g_key_file_load_from_file (info, "/.flatpak-info", G_KEY_FILE_NONE, NULL))
    return NULL;
  if (type == G_BUS_TYPE_SYSTEM)
    return may_talk (info, "system-bus", "System Bus Policy") ? NULL
                                                              : "--system-talk-name=" HW_DBUS_NAME;
  return may_talk (info, "session-bus", "Session Bus Policy") ? NULL : "--talk-name=" HW_DBUS_NAME;
}
