/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/report.h"

#include <dlfcn.h>
#include <glib-object.h>
#include <pthread.h>
#include <stdlib.h>

/* How long a report waits for the main loop of GJS. */
#define MAIN_LOOP_US (400 * G_TIME_SPAN_MILLISECOND)

typedef struct
{
  const char *domain;
  GLogLevelFlags level;
  char *text;          /* owned */
  gboolean is_taken;   /* a thread is logging it */
  gboolean is_written; /* by hw_report_write_remaining() */
} Report;

static GMutex lock;
static GCond changed;
static GQueue reports; /* Report (owned), until logged; the thread runs while there are any */
static gboolean has_thread, is_exit_watched;

static thread_local gboolean is_in_handler;
static thread_local gboolean is_bypassing;
static thread_local gboolean has_reported; /* since hw_report_wait_for_own() */

static gboolean
is_gjs (void)
{
  return g_type_from_name ("GjsContext") != 0;
}

/* Whether the Python interpreter is shutting down. PyGObject then drops each message for a log
 * handler that is written in Python. */
static gboolean
has_python_ended (void)
{
  void *symbol = dlsym (RTLD_DEFAULT, "Py_IsFinalizing");
  int (*is_finalizing) (void);

  *(void **) &is_finalizing = symbol != NULL ? symbol : dlsym (RTLD_DEFAULT, "_Py_IsFinalizing");
  /* Clear the error of a failed dlsym(). The program must not see it, and its memory would leak if
   * the thread ends during exit(). */
  while (dlerror () != NULL)
    continue;
  return is_finalizing != NULL && is_finalizing ();
}

static void
write_directly (const char *domain, GLogLevelFlags level, const char *text)
{
  const char *priority = level == G_LOG_LEVEL_WARNING   ? "4"
                         : level == G_LOG_LEVEL_MESSAGE ? "5"
                                                        : "7";
  const GLogField fields[] = {
    { "MESSAGE", text, -1 },
    { "GLIB_DOMAIN", domain, -1 },
    { "PRIORITY", priority, -1 },
  };

  g_log_writer_default (level, fields, G_N_ELEMENTS (fields), NULL);
}

/* Logs and removes the first report. Precondition: `lock` is held. It is released while the message
 * is being logged. */
static void
log_first (gboolean may_call_handlers)
{
  Report *report = g_queue_peek_head (&reports);

  if (report == NULL || report->is_taken)
    return;
  report->is_taken = TRUE;
  if (!report->is_written)
    {
      g_mutex_unlock (&lock);
      is_in_handler = TRUE;
      if (may_call_handlers && !has_python_ended ())
        g_log (report->domain, report->level, "%s", report->text);
      else
        write_directly (report->domain, report->level, report->text);
      is_in_handler = FALSE;
      g_mutex_lock (&lock);
    }
  g_queue_pop_head (&reports);
  g_free (report->text);
  g_free (report);
  g_cond_broadcast (&changed);
}

static gboolean
on_idle (gpointer unused)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&lock);

  log_first (TRUE);
  return G_SOURCE_REMOVE;
}

/* Has the main loop log the first report, because GJS aborts if another thread calls a log handler
 * that is written in JavaScript. If the main loop does not run in time, the report goes to the
 * default writer. */
static void
log_first_in_main_loop (void)
{
  g_autoptr (GSource) idle = g_idle_source_new ();
  gboolean is_logged;

  g_source_set_priority (idle, G_PRIORITY_DEFAULT);
  g_source_set_callback (idle, on_idle, NULL, NULL);
  g_source_attach (idle, NULL);
  is_logged = g_cond_wait_until (&changed, &lock, g_get_monotonic_time () + MAIN_LOOP_US);
  g_source_destroy (idle);
  if (!is_logged)
    log_first (FALSE);
}

static gpointer
run (gpointer unused)
{
  gboolean needs_main_loop = is_gjs ();
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&lock);

  while (reports.length > 0)
    if (needs_main_loop)
      log_first_in_main_loop ();
    else
      log_first (TRUE);
  has_thread = FALSE;
  return NULL;
}

static void
after_fork_in_child (void)
{
  g_mutex_init (&lock);
  g_cond_init (&changed);
  g_queue_init (&reports);
  has_thread = FALSE;
}

__attribute__ ((constructor)) static void
watch_forks (void)
{
  pthread_atfork (NULL, NULL, after_fork_in_child);
}

static void
finish_at_exit (void)
{
  hw_report_wait (g_get_monotonic_time () + HW_REPORT_EXIT_WAIT_US);
  hw_report_write_remaining ();
}

static void G_GNUC_PRINTF (4, 0) add_report (
  gboolean is_echo, const char *domain, GLogLevelFlags level, const char *format, va_list arguments)
{
  g_autofree char *text = g_strdup_vprintf (format, arguments);
  Report *report;

  if (is_echo || is_in_handler || is_bypassing)
    {
      write_directly (domain, level, text);
      return;
    }
  report = g_new (Report, 1);
  *report = (Report){ domain, level, g_steal_pointer (&text) };
  g_mutex_lock (&lock);
  is_exit_watched = is_exit_watched || atexit (finish_at_exit) == 0;
  g_queue_push_tail (&reports, report);
  /* Unlike the library's other threads, this one keeps the signal mask of the caller, because any
   * process that a log handler starts inherits it. */
  if (!has_thread)
    g_thread_unref (g_thread_new ("headway-log", run, NULL));
  has_thread = TRUE;
  g_mutex_unlock (&lock);
}

void
hw_report (const char *domain, GLogLevelFlags level, const char *format, ...)
{
  va_list arguments;

  va_start (arguments, format);
  add_report (FALSE, domain, level, format, arguments);
  va_end (arguments);
  has_reported = TRUE;
}

void
hw_report_failure (gboolean is_echo, GLogLevelFlags level, const char *format, ...)
{
  va_list arguments;

  va_start (arguments, format);
  add_report (is_echo, G_LOG_DOMAIN, level, format, arguments);
  va_end (arguments);
}

gboolean
hw_report_is_in_handler (void)
{
  return is_in_handler;
}

void
hw_report_bypass_handlers (gboolean bypasses)
{
  is_bypassing = bypasses;
}

gboolean
hw_report_wait (gint64 deadline_us)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&lock);

  while (reports.length > 0 && !((Report *) reports.tail->data)->is_written && !is_in_handler)
    if (!g_cond_wait_until (&changed, &lock, deadline_us))
      return FALSE;
  return TRUE;
}

void
hw_report_wait_for_own (void)
{
  if (has_reported && !is_gjs ())
    hw_report_wait (g_get_monotonic_time () + HW_REPORT_WAIT_US);
  has_reported = FALSE;
}

void
hw_report_write_remaining (void)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&lock);

  for (GList *at = reports.head; at != NULL; at = at->next)
    {
      Report *report = at->data;

      if (!report->is_written)
        write_directly (report->domain, report->level, report->text);
      report->is_written = TRUE;
    }
}

static void
on_gio_message (const char *domain, GLogLevelFlags level, const char *text, gpointer unused)
{
  write_directly (domain, level, text);
}

/* This clears the flag for recursion in the global fatal mask. Recursion stays fatal in all other
 * domains, because the flag is also in the default mask of each domain. */
void
hw_report_divert_gio (void)
{
  /* dconf is included because GIO may read the proxy settings from it. */
  static const char *const domains[] = { "GLib-GIO", "dconf" };
  static gsize is_done;

  if (!g_once_init_enter (&is_done))
    return;
  g_log_set_always_fatal (g_log_set_always_fatal (G_LOG_LEVEL_ERROR) & ~G_LOG_FLAG_RECURSION);
  for (gsize i = 0; i < G_N_ELEMENTS (domains); i++)
    {
      GLogLevelFlags fatal = g_log_set_fatal_mask (domains[i], G_LOG_LEVEL_ERROR);

      g_log_set_fatal_mask (domains[i], fatal & ~G_LOG_FLAG_RECURSION);
      g_log_set_handler (domains[i], G_LOG_LEVEL_DEBUG, on_gio_message, NULL);
    }
  g_once_init_leave (&is_done, TRUE);
}
