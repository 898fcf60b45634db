/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Each connection is inspected once. A worker thread inspects the process while its first
 * request waits, so the main loop never waits for `/proc`. A pidfd, or the start time, pins the
 * process. If it has already exited (but see identity.h), or connects to the Unix socket and
 * hides a root directory that is not ours, it might be sandboxed, so its calls are refused, counted
 * and logged. */
#include "config.h"

#include "access/identity.h"

#include "access/proc.h"
#include "access/program.h"

#include <errno.h>
#include <fcntl.h>
#include <gio/gio.h>
#include <grp.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

/* Linux 6.5 has this option, older headers do not. */
#ifndef SO_PEERPIDFD
#define SO_PEERPIDFD 77
#endif

/* A group with a million members fits. */
#define GROUP_BYTES_MAX ((gsize) 64 * 1024 * 1024)

/* Fields of /proc/PID/mountinfo. */
#define MOUNT_DEVICE 2
#define MOUNT_ROOT   3
#define MOUNT_POINT  4

/* --- Sandboxes and units -------------------------------------------------------------------- */

typedef enum
{
  FLATPAK_NO,
  FLATPAK_YES,
  FLATPAK_HIDDEN,
} Flatpak;

/* @name: (out) (transfer full) (nullable): NULL if the file names no application, or if it cannot
 * be read although nothing hides it. */
static Flatpak
look_for_flatpak (int directory, char **name)
{
  int root = openat (directory, "root", O_PATH | O_DIRECTORY | O_CLOEXEC);
  g_autoptr (GString) text = root >= 0 ? hw_proc_read_file (root, ".flatpak-info") : NULL;
  int error = text == NULL ? errno : 0;
  g_autoptr (GKeyFile) file = g_key_file_new ();
  g_autofree char *id = NULL;

  if (root >= 0)
    close (root);
  if (text == NULL && root >= 0 && error == ENOENT)
    return FLATPAK_NO;
  if (text == NULL)
    return hw_proc_is_hidden (error) ? FLATPAK_HIDDEN : FLATPAK_YES;
  if (g_key_file_load_from_data (file, text->str, text->len, G_KEY_FILE_NONE, NULL))
    id =
      g_key_file_get_string (file,
                             g_key_file_has_group (file, "Application") ? "Application" : "Runtime",
                             "name", NULL);
  *name = id != NULL && *id != '\0' ? hw_proc_make_name ("app:", id) : NULL;
  return FLATPAK_YES;
}

/* Returns: (transfer full) (nullable): the device and directory of each mount that a process has at
 * `/`. It may see any of them, although a later mount usually covers an earlier one. */
static char *
read_root_mount (int directory, const char *name)
{
  g_autoptr (GString) text = hw_proc_read_whole_file (directory, name);
  g_auto (GStrv) lines = g_strsplit (text != NULL ? text->str : "", "\n", -1);
  g_autoptr (GString) found = g_string_new (NULL);

  for (guint i = 0; lines[i] != NULL; i++)
    {
      g_auto (GStrv) fields = g_strsplit (lines[i], " ", MOUNT_POINT + 2);

      if (g_strv_length (fields) > MOUNT_POINT + 1 && g_str_equal (fields[MOUNT_POINT], "/"))
        g_string_append_printf (found, "%s %s\n", fields[MOUNT_DEVICE], fields[MOUNT_ROOT]);
    }
  return found->len > 0 ? g_strdup (found->str) : NULL;
}

static gboolean
has_own_root (int directory)
{
  g_autofree char *root = read_root_mount (directory, "mountinfo");
  g_autofree char *own_root = read_root_mount (AT_FDCWD, "/proc/self/mountinfo");

  return root != NULL && g_strcmp0 (root, own_root) == 0;
}

static gboolean
is_missing (const char *path)
{
  return access (path, F_OK) < 0 && errno == ENOENT;
}

/* A confined snap has its base snap as its root directory, and an enforcing profile where there is
 * AppArmor. A classic one has neither. In case of doubt, a snap counts as confined. */
static gboolean
is_classic_snap (int directory)
{
  g_autoptr (GString) label = hw_proc_read_file (directory, "attr/current");

  if (label == NULL ? !hw_proc_is_hidden (errno) : strstr (label->str, "(enforce)") != NULL)
    return FALSE;
  return has_own_root (directory);
}

/* Returns: (transfer full) (nullable): the principal of a snap or of a system unit. @is_snap:
 * (out): with NULL: it may be any snap. */
static char *
read_unit (int directory, gboolean is_session, gboolean *is_snap)
{
  g_autofree char *path = hw_proc_read_cgroup (directory);
  g_auto (GStrv) steps = g_strsplit (path != NULL ? path : "", "/", -1);
  const char *unit = NULL;
  gboolean is_users = FALSE;

  *is_snap = path == NULL;
  for (guint i = 0; steps[i] != NULL; i++)
    {
      /* Users, and services to which systemd delegates, name the units below their own. */
      gboolean is_system_unit = !is_users && unit == NULL;

      /* Rules know the system services of any snap by its name. */
      if (hw_proc_is_unit (steps[i]) && g_str_has_prefix (steps[i], "snap.") &&
          (is_system_unit || !is_classic_snap (directory)))
        {
          steps[i][strlen ("snap.") + strcspn (steps[i] + strlen ("snap."), ".")] = '\0';
          *is_snap = TRUE;
          return is_session || is_system_unit ? hw_proc_make_name ("app:", steps[i]) : NULL;
        }
      is_users |= g_str_has_prefix (steps[i], "user-") && g_str_has_suffix (steps[i], ".slice");
      if (unit == NULL && hw_proc_is_unit (steps[i]))
        unit = steps[i];
    }
  return unit != NULL && !is_users ? hw_proc_make_name ("unit:", unit) : NULL;
}

/* --- One process ---------------------------------------------------------------------------- */

/* cron and at leave the jobs of all users in their own unit. */
static gboolean
is_own_job (const char *unit, const HwProcess *process)
{
  static const char *const units[] = { "unit:anacron.service", "unit:atd.service",
                                       "unit:cron.service",    "unit:crond.service",
                                       "unit:cronie.service",  NULL };

  return process->uid == getuid () && g_strv_contains (units, unit);
}

static char *
read_name (
  int directory, const HwProcess *process, gboolean is_session, const char *own_unit, char **file)
{
  g_autofree char *name = NULL;
  gboolean is_snap;
  Flatpak flatpak = is_session ? look_for_flatpak (directory, &name) : FLATPAK_NO;

  /* A session instance may not look at processes of root, which are in no sandbox. The kernel also
   * hides the root of a process that has changed its group or has capabilities. */
  if (flatpak == FLATPAK_YES ||
      (flatpak == FLATPAK_HIDDEN && !process->may_hide && process->uid != 0 &&
       !(has_own_root (directory) && is_missing ("/.flatpak-info"))))
    return g_steal_pointer (&name);

  name = read_unit (directory, is_session, &is_snap);
  if (is_snap || (name != NULL && (!is_session || (g_strcmp0 (name, own_unit) != 0 &&
                                                   !is_own_job (name, process)))))
    return g_steal_pointer (&name);
  g_clear_pointer (&name, g_free);
  if (is_session)
    name = hw_program_read_name (directory, file);
  return name != NULL ? g_steal_pointer (&name) : g_strdup_printf ("uid:%u", process->uid);
}

/* Returns: (transfer full) (nullable): the line of a status file behind @key and a tab. */
static char *
find_status (GString *status, const char *key)
{
  const char *found = status != NULL ? strstr (status->str, key) : NULL;

  return found != NULL ? g_strndup (found + strlen (key), strcspn (found + strlen (key), "\n"))
                       : NULL;
}

static void
add_user (GPtrArray *names, guint32 uid)
{
  struct passwd user;
  struct passwd *found = NULL;
  char text[4096];

  if (getpwuid_r (uid, &user, text, sizeof text, &found) == 0 && found != NULL)
    g_ptr_array_add (names, g_strconcat ("user:", found->pw_name, NULL));
}

/* The buffer has to hold all members, also those of the groups before it in /etc/group. */
static void
add_group (GPtrArray *names, gid_t id)
{
  int result = ERANGE;

  for (gsize size = 16384; result == ERANGE && size <= GROUP_BYTES_MAX; size *= 4)
    {
      g_autofree char *text = g_malloc (size);
      struct group group;
      struct group *found = NULL;

      result = getgrgid_r (id, &group, text, size, &found);
      if (result == 0 && found != NULL)
        g_ptr_array_add (names, g_strconcat ("group:", found->gr_name, NULL));
    }
}

/* Adds the groups that the process has, whatever the table of groups says now. */
static void
add_groups (GPtrArray *names, int directory)
{
  g_autoptr (GString) status = hw_proc_read_file (directory, "status");
  g_autofree char *own = find_status (status, "\nGid:\t");
  g_autofree char *others = find_status (status, "\nGroups:\t");
  g_autofree char *line = NULL;
  g_auto (GStrv) numbers = NULL;

  if (own == NULL || others == NULL)
    return;
  own[strcspn (own, "\t")] = '\0';
  line = g_strconcat (own, " ", others, NULL);
  numbers = g_strsplit (line, " ", -1);
  for (guint i = 0; numbers[i] != NULL; i++)
    if (*numbers[i] != '\0')
      add_group (names, (gid_t) g_ascii_strtoull (numbers[i], NULL, 10));
}

/* @name: (transfer full) (nullable). @directory: -1: nobody may look at the process. */
static char **
list_names (char *name, int directory, guint32 uid, gboolean is_session)
{
  g_autoptr (GPtrArray) names = g_ptr_array_new ();
  g_autofree char *user = g_strdup_printf ("uid:%u", uid);

  if (name == NULL)
    return NULL;
  g_ptr_array_add (names, name);
  if (!g_str_has_prefix (name, "app:") && !g_str_equal (name, user))
    g_ptr_array_add (names, g_steal_pointer (&user));
  /* Only headwayd's own user and root call a session instance, and they need no rule. */
  if (!g_str_has_prefix (name, "app:") && !is_session)
    {
      add_user (names, uid);
      if (directory >= 0)
        add_groups (names, directory);
    }
  g_ptr_array_add (names, NULL);
  return (char **) g_ptr_array_steal (names, NULL);
}

char **
hw_identity_read (const char *directory,
                  const HwProcess *process,
                  gboolean is_session,
                  const char *own_unit,
                  char **file)
{
  int fd = open (directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
  char **names;

  *file = NULL;
  if (fd < 0)
    return hw_proc_is_hidden (errno)
             ? list_names (g_strdup_printf ("uid:%u", process->uid), -1, process->uid, is_session)
             : NULL;
  names =
    list_names (read_name (fd, process, is_session, own_unit, file), fd, process->uid, is_session);
  close (fd);
  return names;
}

/* --- Which process it is -------------------------------------------------------------------- */

gint64
hw_identity_now_us (void)
{
  struct timespec now;

  clock_gettime (CLOCK_BOOTTIME, &now);
  return now.tv_sec * G_USEC_PER_SEC + now.tv_nsec / 1000;
}

HwProcess
hw_identity_of_socket (int fd)
{
  struct ucred credentials = { 0 };
  socklen_t length = sizeof credentials;
  HwProcess process = { .uid = G_MAXUINT32, .fd = -1, .seen_us = hw_identity_now_us () };

  if (getsockopt (fd, SOL_SOCKET, SO_PEERCRED, &credentials, &length) < 0)
    return process;
  process.uid = (guint32) credentials.uid;
  process.pid = credentials.pid;
  length = sizeof process.fd;
  if (getsockopt (fd, SOL_SOCKET, SO_PEERPIDFD, &process.fd, &length) < 0)
    process.fd = -1;
  return process;
}

/* A number that was given again belongs to a process that started after the call, or to another
 * user. */
static gboolean
is_same (const char *directory, const HwProcess *process)
{
  int fd = open (directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
  g_auto (GStrv) stat = fd >= 0 ? hw_proc_read_stat (fd) : NULL;
  g_autoptr (GString) status = stat != NULL ? hw_proc_read_file (fd, "status") : NULL;
  int error = errno;
  char *uids = status != NULL ? strstr (status->str, "\nUid:") : NULL;
  g_autofree char *uid = g_strdup_printf ("%u", process->uid);
  g_auto (GStrv) users = NULL;
  guint64 ticks;

  if (fd >= 0)
    close (fd);
  if (status == NULL)
    return hw_proc_is_hidden (error);
  if (uids == NULL || g_strv_length (stat) <= HW_PROC_STAT_START)
    return TRUE;
  *strchrnul (uids + 1, '\n') = '\0';
  users = g_strsplit (uids, "\t", -1);
  ticks = g_ascii_strtoull (stat[HW_PROC_STAT_START], NULL, 10);
  return g_strv_contains ((const char *const *) users, uid) &&
         ticks * G_USEC_PER_SEC / (guint64) sysconf (_SC_CLK_TCK) <= (guint64) process->seen_us;
}

/* Old kernels and some containers give no pidfd. */
static gboolean
has_ended (const HwProcess *process)
{
  struct pollfd watched = { .fd = process->fd, .events = POLLIN };

  if (process->fd < 0)
    return kill (process->pid, 0) < 0 && errno == ESRCH;
  return poll (&watched, 1, 0) > 0;
}

typedef struct
{
  HwProcess process;
  gboolean is_session;
  HwIdentityFound found;
  gpointer user_data;
  char *file; /* owned, nullable */
} Search;

static void
search_free (gpointer data)
{
  Search *self = data;

  if (self->process.fd >= 0)
    close (self->process.fd);
  g_free (self->file);
  g_free (self);
}

/* Returns: (transfer full) (nullable): NULL if it may have been a sandboxed application. */
static char **
name_ended (guint32 uid, gboolean is_session)
{
  g_autofree char *flatpaks = g_build_filename (g_get_user_runtime_dir (), ".flatpak", NULL);

  return is_session && is_missing (flatpaks) && is_missing ("/run/snapd.socket")
           ? list_names (g_strdup_printf ("uid:%u", uid), -1, uid, is_session)
           : NULL;
}

HwStanding *
hw_identity_of_ended (guint32 uid, gboolean is_session)
{
  char **names = name_ended (uid, is_session);

  return names != NULL ? hw_standing_new (names) : NULL;
}

/* Only over D-Bus do programs leave without waiting for an answer. */
static char **
name_gone (const HwProcess *process, gboolean is_session)
{
  return process->may_hide ? name_ended (process->uid, is_session) : NULL;
}

/* Returns: (transfer full) (nullable). */
static char **
look (HwProcess *process, gboolean is_session, char **file)
{
  g_autofree char *directory = g_strdup_printf ("/proc/%d", process->pid);
  g_autofree char *own_unit = NULL;
  g_auto (GStrv) names = NULL;
  gboolean is_snap;
  int self;

  /* For a process that has ended, dbus-daemon 1.16 gives a pidfd and no process id. */
  if (process->fd >= 0 && has_ended (process))
    return name_gone (process, is_session);
  if (process->pid <= 0)
    return list_names (g_strdup_printf ("uid:%u", process->uid), -1, process->uid, is_session);
  if (process->fd < 0)
    {
      process->fd = (int) syscall (SYS_pidfd_open, process->pid, 0);
      if ((process->fd < 0 && errno == ESRCH) || !is_same (directory, process))
        return name_gone (process, is_session);
    }
  self = open ("/proc/self", O_PATH | O_DIRECTORY | O_CLOEXEC);
  own_unit = self >= 0 ? read_unit (self, is_session, &is_snap) : NULL;
  if (self >= 0)
    close (self);
  names = hw_identity_read (directory, process, is_session, own_unit, file);
  /* As long as the process lives, its number is not given again. */
  if (!has_ended (process))
    return g_steal_pointer (&names);
  g_clear_pointer (file, g_free);
  return name_gone (process, is_session);
}

static void
run (GTask *task, gpointer source, gpointer data, GCancellable *cancellable)
{
  Search *self = data;

  g_task_return_pointer (task, look (&self->process, self->is_session, &self->file),
                         (GDestroyNotify) g_strfreev);
}

static void
on_done (GObject *source, GAsyncResult *result, gpointer user_data)
{
  Search *self = g_task_get_task_data (G_TASK (result));
  char **names = g_task_propagate_pointer (G_TASK (result), NULL);
  g_autoptr (HwStanding) standing = names != NULL ? hw_standing_new (names) : NULL;

  if (standing != NULL)
    standing->file = g_steal_pointer (&self->file);
  self->found (standing, self->user_data);
}

void
hw_identity_find (const HwProcess *process,
                  gboolean is_session,
                  HwIdentityFound found,
                  gpointer user_data)
{
  g_autoptr (GTask) task = g_task_new (NULL, NULL, on_done, NULL);
  Search *self = g_new (Search, 1);

  *self = (Search){ *process, is_session, found, user_data };
  g_task_set_task_data (task, self, search_free);
  g_task_run_in_thread (task, run);
}
