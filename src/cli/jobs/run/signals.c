/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/signals.h"

#include "cli/jobs/run/bell.h"
#include "cli/stop-signals.h"

#include <fcntl.h>
#include <signal.h>

static int received; /* atomic, as is the next */
static int is_suspension_due;

static void
on_signal (int number)
{
  if (number == SIGTSTP)
    g_atomic_int_set (&is_suspension_due, TRUE);
  else if (!hw_cli_signal_is_repeat (number) &&
           !g_atomic_int_compare_and_exchange (&received, 0, number))
    {
      (void) signal (number, SIG_DFL);
      (void) raise (number);
    }
}

void
hw_run_catch_signals (void)
{
  /* Omit SA_RESTART, so that the signals also interrupt a write to a full pipe. */
  const struct sigaction action = { .sa_handler = on_signal };
  struct sigaction hangup;

  sigaction (SIGINT, &action, NULL);
  sigaction (SIGTERM, &action, NULL);
  if (sigaction (SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN)
    sigaction (SIGHUP, &action, NULL);
}

int
hw_run_get_signal (void)
{
  return g_atomic_int_get (&received);
}

void
hw_run_set_signal (int number)
{
  g_atomic_int_compare_and_exchange (&received, number == 0 ? SIGPIPE : 0, number);
}

gboolean
hw_run_forward_signal (HwRunQueue *queue, const char *record, GVariant *selector, GError **error)
{
  g_autoptr (GError) cause = NULL;

  /* If the file cannot be written, the commands still end, by SIGTERM. */
  if (hw_run_get_signal () == SIGINT)
    hw_run_record_write (record, HW_RUN_SIGINT, O_CREAT, 0, "", 0, NULL);
  headway_client_cancel_jobs (queue->client, queue->name, selector, NULL, &cause);
  hw_run_bell_ring (queue);
  if (cause == NULL)
    return TRUE;
  hw_run_record_remove (record, HW_RUN_SIGINT);
  g_propagate_error (error, g_steal_pointer (&cause));
  return FALSE;
}

void
hw_run_die_of_signal (void)
{
  int number = hw_run_get_signal ();

  if (number == SIGINT || number == SIGPIPE)
    hw_cli_die_of_signal (number);
}

void
hw_run_defer_suspension (gboolean is_deferred)
{
  static struct sigaction usual;

  if (is_deferred)
    sigaction (SIGTSTP, &(struct sigaction){ .sa_handler = on_signal, .sa_flags = SA_RESTART },
               &usual);
  else
    sigaction (SIGTSTP, &usual, NULL);
  if (!is_deferred && g_atomic_int_compare_and_exchange (&is_suspension_due, TRUE, FALSE))
    (void) raise (SIGTSTP);
}
