/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The signal handler stays installed when the last worker has ended, because a repeat of the signal
 * that ended the worker must not kill a program that is cleaning up. The handler removes itself at
 * the next signal that is not such a repeat. */
#include "config.h"

#include "lib/jobs/stop-signals.h"

#include "lib/process.h"

#include <errno.h>
#include <semaphore.h>
#include <signal.h>
#include <unistd.h>

/* Signals within this time of the first count as the same request, because launchers such as npm
 * and timeout(1) pass on a signal that has also reached their child directly. */
#define REPEAT_MS 500
#define ABORT_US  (2 * G_TIME_SPAN_SECOND)

static GMutex listeners_lock;
static GSList *listeners; /* HwStopListener (borrowed) */
static GMutex holders_lock;
static struct sigaction previous[2]; /* the earlier actions of SIGINT and SIGTERM */
static sem_t requests;

/* The signal handler uses these variables, so they are accessed atomically. */
static int generation = -1; /* of the process that has the thread */
static int n_holders;
static int first_ms;      /* when the first signal came, modulo 2^32; 0: none has */
static int second_signal; /* 0: none has come */

/* The lowest bit is set so that the result is never 0, which `first_ms` uses for "no signal". */
static int
get_now_ms (void)
{
  return (int) (guint) (g_get_monotonic_time () / G_TIME_SPAN_MILLISECOND) | 1;
}

static gboolean
is_repeat (void)
{
  int since_ms = g_atomic_int_get (&first_ms);

  return since_ms != 0 && (guint) get_now_ms () - (guint) since_ms < REPEAT_MS;
}

static void on_signal (int number, siginfo_t *info, void *context);

static gboolean
is_installed (int number)
{
  struct sigaction current;

  return sigaction (number, NULL, &current) == 0 && current.sa_sigaction == on_signal;
}

static void
on_signal (int number, siginfo_t *info, void *context)
{
  const struct sigaction *host = &previous[number == SIGTERM];
  gboolean is_parent = g_atomic_int_get (&generation) == hw_process_get_generation ();
  int saved_errno = errno;

  if (is_parent && is_repeat ())
    return;
  if (!is_parent || g_atomic_int_get (&n_holders) == 0)
    {
      /* Restore the application's action and raise the signal again. That is skipped if the
       * application has since installed a handler of its own, which may be the caller of this
       * one. */
      if (is_installed (number) && sigaction (number, host, NULL) == 0)
        (void) raise (number);
    }
  else if (g_atomic_int_compare_and_exchange (&first_ms, 0, get_now_ms ()))
    {
      sem_post (&requests);
      if (host->sa_handler != SIG_DFL && (host->sa_flags & SA_SIGINFO) != 0)
        host->sa_sigaction (number, info, context);
      else if (host->sa_handler != SIG_DFL)
        host->sa_handler (number);
    }
  else if (!is_repeat () && g_atomic_int_compare_and_exchange (&second_signal, 0, number))
    sem_post (&requests);
  errno = saved_errno;
}

[[noreturn]] static void
die (int number)
{
  sigset_t set;

  (void) signal (number, SIG_DFL);
  sigemptyset (&set);
  sigaddset (&set, number);
  pthread_sigmask (SIG_UNBLOCK, &set, NULL);
  (void) raise (number);
  /* The first process of a container is immune to the default action. */
  _exit (128 + number);
}

static gpointer
serve_requests (gpointer unused)
{
  for (;;)
    if (sem_wait (&requests) == 0)
      {
        g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&listeners_lock);
        gint64 deadline_us = g_get_monotonic_time () + ABORT_US;
        int number = g_atomic_int_get (&second_signal);

        for (GSList *at = listeners; at != NULL; at = at->next)
          {
            const HwStopListener *listener = at->data;

            if (number == 0)
              listener->stop (listener->data);
            else
              listener->abort (listener->data, deadline_us);
          }
        if (number != 0)
          die (number);
      }
  return NULL;
}

void
hw_stop_signals_add (HwStopListener *listener)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&listeners_lock);

  if (g_atomic_int_get (&generation) != hw_process_get_generation ())
    {
      listeners = NULL;
      n_holders = first_ms = second_signal = 0;
      sem_init (&requests, 0, 0);
      g_thread_unref (hw_process_start_thread ("headway-signals", serve_requests, NULL));
      g_atomic_int_set (&generation, hw_process_get_generation ());
    }
  listeners = g_slist_prepend (listeners, listener);
}

void
hw_stop_signals_remove (HwStopListener *listener)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&listeners_lock);

  listeners = g_slist_remove (listeners, listener);
}

/* An ignored signal stays ignored. SA_RESTART is copied from the application's handler, because
 * Python relies on the signal to interrupt system calls. */
static void
install (int number)
{
  struct sigaction action = { .sa_sigaction = on_signal, .sa_flags = SA_SIGINFO }, host;

  if (is_installed (number) || sigaction (number, NULL, &host) < 0 || host.sa_handler == SIG_IGN)
    return;
  action.sa_flags |=
    host.sa_handler == SIG_DFL ? SA_RESTART : host.sa_flags & (SA_RESTART | SA_ONSTACK);
  previous[number == SIGTERM] = host;
  sigaction (number, &action, NULL);
}

void
hw_stop_signals_hold (void)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&holders_lock);

  if (g_atomic_int_get (&n_holders) == 0 && !is_repeat ())
    g_atomic_int_set (&first_ms, 0);
  g_atomic_int_inc (&n_holders);
}

void
hw_stop_signals_catch (void)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&holders_lock);

  install (SIGINT);
  install (SIGTERM);
}

void
hw_stop_signals_release (void)
{
  g_atomic_int_add (&n_holders, -1);
}

void
hw_stop_signals_take_pending (void)
{
  sigset_t all, mask;

  sigfillset (&all);
  pthread_sigmask (SIG_BLOCK, &all, &mask);
  pthread_sigmask (SIG_SETMASK, &mask, NULL);
}

gboolean
hw_stop_signals_have_come (void)
{
  return g_atomic_int_get (&first_ms) != 0;
}
