/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/user.h"

#include <errno.h>
#include <fcntl.h>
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

static gboolean
switch_user (const HwDaemonOptions *options, const struct passwd *owner, gboolean is_for_good)
{
  if (initgroups (owner->pw_name, owner->pw_gid) < 0)
    return FALSE;
  if (!is_for_good)
    return setegid (owner->pw_gid) == 0 && seteuid (owner->pw_uid) == 0;
  return (options->restored_file != NULL || make_runtime_dir (options->runtime_dir, owner)) &&
         setgid (owner->pw_gid) == 0 && setuid (owner->pw_uid) == 0;
}

static gboolean
switch_to_owner (const HwDaemonOptions *options, gboolean is_for_good, GError **error)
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
  if (owner != NULL ? switch_user (options, owner, is_for_good) : !is_for_good)
    return TRUE;
  g_set_error (error, G_IO_ERROR, G_IO_ERROR_FAILED,
               _ ("cannot switch to user %u, the owner of %s: %s"), status.st_uid,
               options->state_dir, errno != 0 ? g_strerror (errno) : _ ("there is no such user"));
  return FALSE;
}

gboolean
hw_user_become_owner (const HwDaemonOptions *options, GError **error)
{
  return switch_to_owner (options, TRUE, error);
}

gboolean
hw_user_act_as_owner (const HwDaemonOptions *options, GError **error)
{
  return switch_to_owner (options, FALSE, error);
}

/* euidaccess() does not know access control lists. */
gboolean
hw_user_is_denied (const char *path)
{
  int fd = open (path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

  if (fd >= 0)
    close (fd);
  return fd < 0 && errno == EACCES;
}
