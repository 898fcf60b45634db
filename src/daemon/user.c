/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/user.h"

#include <errno.h>
#include <gio/gio.h>
#include <glib/gi18n.h>
#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

/* systemd makes the runtime directory of a service, but nobody does for a run by hand. */
static gboolean
make_runtime_dir (const char *path, const struct passwd *owner)
{
  return mkdir (path, 0755) < 0 ? errno == EEXIST : chown (path, owner->pw_uid, owner->pw_gid) == 0;
}

gboolean
hw_user_become_owner (const HwDaemonOptions *options, GError **error)
{
  struct stat status;
  const struct passwd *owner;

  if (geteuid () != 0)
    return TRUE;
  if (stat (options->state_dir, &status) < 0)
    {
      int code = errno;

      if (code != ENOENT)
        g_set_error (error, G_IO_ERROR, (int) g_io_error_from_errno (code),
                     _ ("cannot use the state directory %s: %s"), options->state_dir,
                     g_strerror (code));
      return code == ENOENT;
    }
  if (status.st_uid == 0)
    return TRUE;
  errno = 0;
  owner = getpwuid (status.st_uid);
  if (owner != NULL && make_runtime_dir (options->runtime_dir, owner) &&
      initgroups (owner->pw_name, owner->pw_gid) == 0 && setgid (owner->pw_gid) == 0 &&
      setuid (owner->pw_uid) == 0)
    return TRUE;
  g_set_error (error, G_IO_ERROR, G_IO_ERROR_FAILED,
               _ ("cannot switch to user %u, the owner of %s: %s"), status.st_uid,
               options->state_dir, errno != 0 ? g_strerror (errno) : _ ("there is no such user"));
  return FALSE;
}
