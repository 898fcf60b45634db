/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/state-directory.h"

#include <errno.h>
#include <glib/gi18n.h>
#include <string.h>
#include <unistd.h>

#define MACHINE_ID_LENGTH 32

char *
hw_state_directory_choose (const char *parent, GError **error)
{
  g_autofree char *lock = g_build_filename (parent, "lock", NULL);
  g_autofree char *machine = NULL;
  g_autoptr (GError) cause = NULL;
  int code = access (lock, F_OK) < 0 ? errno : 0;

  if (code == 0)
    return g_strdup (parent);
  if (code != ENOENT)
    g_set_error (error, G_FILE_ERROR, g_file_error_from_errno (code),
                 _ ("cannot use the state directory %s: %s"), parent, g_strerror (code));
  else if (g_file_get_contents ("/etc/machine-id", &machine, NULL, &cause))
    return g_build_filename (parent, g_strstrip (machine), NULL);
  /* Without a machine id, use @parent. That choice is stable, because a sandbox that hides the file
   * does so at every start. */
  else if (cause->code == G_FILE_ERROR_NOENT || cause->code == G_FILE_ERROR_ACCES)
    return g_strdup (parent);
  else
    g_propagate_error (error, g_steal_pointer (&cause));
  return NULL;
}

void
hw_state_directory_report_others (const char *parent, const char *own)
{
  g_autoptr (GDir) directory = g_dir_open (parent, 0, NULL);
  const char *name;

  while (directory != NULL && (name = g_dir_read_name (directory)) != NULL)
    {
      g_autofree char *path = g_build_filename (parent, name, NULL);
      g_autofree char *database = g_build_filename (path, "headway.db", NULL);

      if (strspn (name, "0123456789abcdef") == MACHINE_ID_LENGTH && strcmp (path, own) != 0 &&
          access (database, F_OK) == 0)
        g_message ("not using the buses of another machine id; to use them instead of those in %s, "
                   "start headwayd with --state-dir=%s",
                   own, path);
    }
}

void
hw_state_directory_set_autostart (const char *own, gboolean is_wanted)
{
  g_autofree char *path = g_build_filename (own, "autostart", NULL);
  g_autoptr (GError) error = NULL;

  if (!is_wanted && unlink (path) < 0 && errno != ENOENT)
    g_message ("cannot remove %s: %s", path, g_strerror (errno));
  else if (is_wanted && access (path, F_OK) < 0 &&
           !g_file_set_contents_full (path, "", 0,
                                      G_FILE_SET_CONTENTS_CONSISTENT | G_FILE_SET_CONTENTS_DURABLE,
                                      0600, &error))
    g_warning ("scheduled events will not start headwayd at the next login: %s", error->message);
}
