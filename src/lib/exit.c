/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/exit.h"

#include "lib/report.h"

#include <glib/gi18n-lib.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

/* After Ctrl-C, a final flush goes on waiting for this long, as does each of the three phases of
 * hw_exit_run_hooks(). A launcher such as timeout(1) may repeat the SIGINT that made the program
 * exit, and giving up at once would then lose events that are about to be confirmed. */
#define GRACE_US (500 * G_TIME_SPAN_MILLISECOND)
/* How often a waiting thread checks for SIGINT. It has to poll, because any thread may get the
 * signal. */
#define LOOK_US (100 * G_TIME_SPAN_MILLISECOND)

typedef struct
{
  HwExitFunc func;
  gboolean may_run_early;
} Hook;

static GRecMutex hooks_lock; /* recursive, because a hook may add itself again */
static GHashTable *hooks;    /* owned, nullable: data -> Hook (owned) */

/* The application's action for SIGINT, while ours replaces it. */
static struct sigaction host_action;
static int is_holding, is_interrupted; /* atomic */
/* Atomic: Ctrl-C has interrupted hw_exit_run_hooks(). It stays set, so that one Ctrl-C also
 * shortens the later runs. Python, for example, runs the hooks twice when it exits. */
static int is_exit_interrupted;
/* When GRACE_US is over for this thread; 0 until the thread notices the signal. Setting it to 0
 * grants a new grace period. */
static thread_local gint64 grace_end_us;

/* The child forgets the hooks without freeing them, because the parent sends what is buffered. */
static void
after_fork_in_child (void)
{
  hooks = NULL;
  g_rec_mutex_init (&hooks_lock);
  is_interrupted = is_exit_interrupted = FALSE;
  if (is_holding)
    hw_exit_release_interrupt ();
}

__attribute__ ((constructor)) static void
watch_forks (void)
{
  pthread_atfork (NULL, NULL, after_fork_in_child);
}

/* --- Ctrl-C --------------------------------------------------------------------------------- */

static void
on_interrupt (int number)
{
  g_atomic_int_set (&is_interrupted, TRUE);
}

/* The application's own handling of SIGINT does not work during a final flush. Python and GLib only
 * note the signal for a loop that no longer runs, and the default action would end the process
 * without saying what is lost. */
gboolean
hw_exit_hold_interrupt (void)
{
  const struct sigaction action = { .sa_handler = on_interrupt, .sa_flags = SA_RESTART };
  struct sigaction host;

  grace_end_us = 0;
  if (sigaction (SIGINT, NULL, &host) < 0 || host.sa_handler == SIG_IGN ||
      !g_atomic_int_compare_and_exchange (&is_holding, FALSE, TRUE))
    return FALSE;
  sigaction (SIGINT, &action, &host_action);
  return TRUE;
}

void
hw_exit_release_interrupt (void)
{
  struct sigaction current;

  /* Another thread may have installed a handler meanwhile. */
  if (sigaction (SIGINT, NULL, &current) == 0 && current.sa_handler == on_interrupt)
    sigaction (SIGINT, &host_action, NULL);
  g_atomic_int_set (&is_holding, FALSE);
  if (g_atomic_int_compare_and_exchange (&is_interrupted, TRUE, FALSE))
    kill (getpid (), SIGINT);
}

gint64
hw_exit_limit_wait (gint64 deadline_us)
{
  gint64 now_us = g_get_monotonic_time ();

  if (!g_atomic_int_get (&is_interrupted) && !g_atomic_int_get (&is_exit_interrupted))
    grace_end_us = 0;
  else if (grace_end_us == 0)
    grace_end_us = now_us + GRACE_US;
  if (grace_end_us > 0)
    deadline_us = MIN (deadline_us, grace_end_us);
  return now_us < deadline_us ? MIN (deadline_us, now_us + LOOK_US) : 0;
}

const char *
hw_exit_describe_timeout (void)
{
  if (grace_end_us > 0)
    return _ ("the wait was interrupted");
  return _ ("headwayd did not answer in time");
}

/* --- Exit ----------------------------------------------------------------------------------- */

static void
run_each_hook (gboolean is_early)
{
  g_autoptr (GRecMutexLocker) locker = g_rec_mutex_locker_new (&hooks_lock);
  gint64 start_us = g_get_monotonic_time ();
  g_autoptr (GList) keys = hooks != NULL ? g_hash_table_get_keys (hooks) : NULL;

  for (GList *at = keys; at != NULL; at = at->next)
    {
      const Hook *hook = g_hash_table_lookup (hooks, at->data);
      HwExitFunc func;

      if (hook == NULL || (is_early && !hook->may_run_early))
        continue;
      func = hook->func;
      g_hash_table_remove (hooks, at->data);
      func (at->data, start_us);
    }
}

/* Waits for the application's log handlers, and writes the remaining messages without them. */
static void
wait_for_handlers (void)
{
  gint64 deadline_us = g_get_monotonic_time () + HW_REPORT_EXIT_WAIT_US;
  gint64 until_us;

  do
    until_us = hw_exit_limit_wait (deadline_us);
  while (!hw_report_wait (until_us) && until_us > 0);
  hw_report_write_remaining ();
}

/* The hooks run twice. The first round may log messages, and log handlers may publish events for
 * those, which the second round flushes. The messages of the second round bypass the handlers. */
void
hw_exit_run_hooks (gboolean is_early)
{
  gboolean is_held = hw_exit_hold_interrupt ();

  run_each_hook (is_early);
  grace_end_us = 0;
  wait_for_handlers ();
  grace_end_us = 0;
  hw_report_bypass_handlers (TRUE);
  run_each_hook (is_early);
  hw_report_bypass_handlers (FALSE);
  hw_report_write_remaining ();
  if (g_atomic_int_get (&is_interrupted))
    g_atomic_int_set (&is_exit_interrupted, TRUE);
  if (is_held)
    hw_exit_release_interrupt ();
}

static void
run_hooks (void)
{
  hw_exit_run_hooks (FALSE);
}

void
hw_exit_add_hook (HwExitFunc func, gpointer data, gboolean may_run_early)
{
  const Hook hook = { func, may_run_early };
  g_autoptr (GRecMutexLocker) locker = g_rec_mutex_locker_new (&hooks_lock);

  if (hooks == NULL)
    {
      hooks = g_hash_table_new_full (NULL, NULL, NULL, g_free);
      if (atexit (run_hooks) != 0)
        hw_report (G_LOG_DOMAIN, G_LOG_LEVEL_WARNING,
                   "cannot register an exit handler; flush before the program exits");
    }
  if (!g_hash_table_contains (hooks, data))
    g_hash_table_insert (hooks, data, g_memdup2 (&hook, sizeof hook));
}

void
hw_exit_remove_hook (gpointer data)
{
  g_autoptr (GRecMutexLocker) locker = g_rec_mutex_locker_new (&hooks_lock);

  if (hooks != NULL)
    g_hash_table_remove (hooks, data);
}
