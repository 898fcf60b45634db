/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Linux has no call that signals a session or waits for it, so its members are looked up in /proc.
 * The kernel does not reuse the id of a session while it has a member, so the id stays valid after
 * the process that created the session has exited. */
#include "config.h"

#include "cli/session.h"

#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Like fork(), but the new process is a child of our parent. On s390, the first two arguments of
 * the system call are swapped. */
static long
fork_sibling (void)
{
#ifdef __s390__
  return syscall (SYS_clone, 0L, (long) (CLONE_PARENT | SIGCHLD), 0L, 0L, 0L);
#else
  return syscall (SYS_clone, (long) (CLONE_PARENT | SIGCHLD), 0L, 0L, 0L, 0L);
#endif
}

/* The command must not lead the session, because a program that calls setpgid() or setpgrp() for
 * itself would then get EPERM. So this process creates the session, forks the process for the
 * command, and exits. Both store the pid of the command in @self, in either order. Where that fork
 * is not possible, as under qemu-user, the command leads the session itself. */
void
hw_cli_session_enter (HwCliSession *self)
{
  long sibling;

  self->id = self->command = getpid ();
  setsid ();
  sibling = fork_sibling ();
  if (sibling < 0)
    return;
  if (getpid () == self->id)
    {
      self->command = (GPid) sibling;
      _exit (0);
    }
  self->command = getpid ();
  setpgid (0, 0);
}

/* Whether the process exists and is not a zombie. Its state follows its name, which is in
 * parentheses and may itself contain some. */
static gboolean
is_running (const char *pid)
{
  g_autofree char *path = g_strdup_printf ("/proc/%s/stat", pid);
  g_autofree char *stat = NULL;
  const char *name_end = g_file_get_contents (path, &stat, NULL, NULL) ? strrchr (stat, ')') : NULL;

  return name_end != NULL && !g_str_has_prefix (name_end, ") Z");
}

/* This signals process groups instead of single processes, because a signal to a group also reaches
 * a process that is being forked. The command's own group is signalled first, because a script
 * could otherwise see one of its programs end, and go on to the next. */
gboolean
hw_cli_session_signal (const HwCliSession *self, int number)
{
  g_autoptr (GHashTable) groups = g_hash_table_new (NULL, NULL);
  g_autoptr (GDir) processes = g_dir_open ("/proc", 0, NULL);
  gboolean is_alive = FALSE;
  GHashTableIter iter;
  const char *name;
  gpointer each;

  while (processes != NULL && (name = g_dir_read_name (processes)) != NULL)
    {
      pid_t pid = (pid_t) strtol (name, NULL, 10);
      pid_t group = pid > 0 && getsid (pid) == self->id ? getpgid (pid) : -1;

      /* Skip the processes of other sessions. Group 1 is skipped too, because kill() takes -1 for
       * all processes. */
      if (group <= 1)
        continue;
      g_hash_table_add (groups, GINT_TO_POINTER (group));
      is_alive = is_alive || is_running (name);
    }
  if (number == 0)
    return is_alive;
  kill (-self->command, number);
  g_hash_table_remove (groups, GINT_TO_POINTER (self->command));
  g_hash_table_iter_init (&iter, groups);
  while (g_hash_table_iter_next (&iter, &each, NULL))
    kill (-GPOINTER_TO_INT (each), number);
  return is_alive;
}
