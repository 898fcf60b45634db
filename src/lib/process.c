/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/process.h"

#include <headway.h>

#include <glib/gi18n-lib.h>
#include <pthread.h>
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

static int generation;

/* Each `uses_` flag describes this process, and becomes a `lost_` flag in a child. */
static gboolean uses_dbus, lost_dbus;
static gboolean uses_thread_pool, lost_thread_pool;

/* GDBus registers the type GDBusAuth when it first connects. So the type shows that D-Bus was used,
 * even if only by the application itself. */
static void
before_fork (void)
{
  if (g_type_from_name ("GDBusAuth") != 0)
    g_atomic_int_set (&uses_dbus, TRUE);
}

static void
after_fork_in_child (void)
{
  generation++;
  lost_dbus = uses_dbus;
  lost_thread_pool = uses_thread_pool;
}

__attribute__ ((constructor)) static void
watch_forks (void)
{
  pthread_atfork (before_fork, NULL, after_fork_in_child);
}

int
hw_process_get_generation (void)
{
  return generation;
}

GError *
hw_process_new_inherited_error (void)
{
  return g_error_new_literal (HEADWAY_ERROR, HEADWAY_ERROR_NOT_SUPPORTED,
                              _ ("this object was in use before fork() and belongs to the parent "
                                 "process; create a new one in the child"));
}

gboolean
hw_process_check_dbus (GError **error)
{
  if (!lost_dbus)
    {
      g_atomic_int_set (&uses_dbus, TRUE);
      return TRUE;
    }
  g_set_error_literal (error, HEADWAY_ERROR, HEADWAY_ERROR_NOT_SUPPORTED,
                       _ ("D-Bus does not work after fork() because the parent process had already "
                          "used it; connect only after the fork, start the child with exec (the "
                          "\"spawn\" method of multiprocessing), or use an http+unix: address"));
  return FALSE;
}

gboolean
hw_process_claim_thread_pool (GError **error)
{
  if (!lost_thread_pool)
    {
      g_atomic_int_set (&uses_thread_pool, TRUE);
      return TRUE;
    }
  g_set_error_literal (error, HEADWAY_ERROR, HEADWAY_ERROR_NOT_SUPPORTED,
                       _ ("HTTPS and remote hosts do not work after fork() because the parent "
                          "process had already used them; connect only after the fork, or start "
                          "the child with exec (the \"spawn\" method of multiprocessing)"));
  return FALSE;
}

/* --- Threads and random numbers ------------------------------------------------------------- */

gboolean
hw_process_is_main_thread (void)
{
  return syscall (SYS_gettid) == getpid ();
}

GThread *
hw_process_start_thread (const char *name, GThreadFunc func, gpointer data)
{
  sigset_t all, before;
  GThread *thread;

  sigfillset (&all);
  pthread_sigmask (SIG_SETMASK, &all, &before);
  thread = g_thread_new (name, func, data);
  pthread_sigmask (SIG_SETMASK, &before, NULL);
  return thread;
}

void
hw_process_fill_random (void *bytes, gsize size)
{
  g_autoptr (GRand) fallback = NULL;

  if (getentropy (bytes, size) == 0)
    return;
  /* A seccomp filter may forbid the system call. GRand seeds itself from /dev/urandom. */
  fallback = g_rand_new ();
  for (gsize i = 0; i < size; i++)
    ((guint8 *) bytes)[i] = (guint8) g_rand_int (fallback);
}

guint64
hw_process_random (void)
{
  guint64 number;

  hw_process_fill_random (&number, sizeof number);
  return number;
}
