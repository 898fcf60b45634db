/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/stop-signals.h"

#include <signal.h>

static int n_received; /* atomic */
static int n_reported;

/* A closed terminal sends SIGHUP twice, and systemd may send it together with SIGTERM. */
static void
on_signal (int number)
{
  if (number == SIGHUP)
    g_atomic_int_compare_and_exchange (&n_received, 0, 1);
  else
    g_atomic_int_inc (&n_received);
  g_main_context_wakeup (NULL);
}

static gboolean
check (GSource *source)
{
  return n_reported < g_atomic_int_get (&n_received);
}

static gboolean
prepare (GSource *source, int *timeout_ms)
{
  *timeout_ms = -1;
  return check (source);
}

static gboolean
dispatch (GSource *source, GSourceFunc func, gpointer user_data)
{
  n_reported++;
  return func (user_data);
}

static void
finalize (GSource *source)
{
  (void) signal (SIGTERM, SIG_DFL);
  (void) signal (SIGINT, SIG_DFL);
}

guint
hw_cli_watch_stop_signals (GSourceFunc func, gpointer user_data)
{
  static GSourceFuncs funcs = { prepare, check, dispatch, finalize };
  const struct sigaction action = { .sa_handler = on_signal, .sa_flags = SA_RESTART };
  g_autoptr (GSource) source = g_source_new (&funcs, sizeof (GSource));
  struct sigaction hangup;
  guint id;

  g_source_set_priority (source, G_PRIORITY_HIGH);
  g_source_set_callback (source, func, user_data, NULL);
  id = g_source_attach (source, NULL);
  sigaction (SIGTERM, &action, NULL);
  sigaction (SIGINT, &action, NULL);
  if (sigaction (SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN)
    sigaction (SIGHUP, &action, NULL);
  return id;
}
