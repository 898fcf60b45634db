/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* headwayd delivers a job at least once, but a command may be `rm`. So the mark of a job decides
 * what a delivery means: one that was started is never started again, and one that has an outcome
 * reports it again. Only when headwayd has stored a failure can the next delivery be a retry. */
#include "config.h"

#include "cli/run/worker.h"

#include "cli/companions.h"
#include "cli/dbus.h"
#include "cli/run/expiry.h"
#include "cli/run/task.h"
#include "cli/stop-signals.h"

#include <fcntl.h>
#include <glib/gi18n.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

/* After a reboot, the queue waits this long for the job that was running. */
#define LEASE_MS 5000
/* A take that is sent when a command ends carries its acknowledgment, which saves a request. A
 * worker without room sends one only after this long, to learn of new limits and deliveries. */
#define FULL_MS         100
#define BINDING_MS      2
#define CONFIRM_MS      2000
#define CONFIRM_IDS_MAX 1024
#define FDS_PER_TASK    4
#define FDS_SPARE       64
#define RETRY_MS        1000

typedef struct
{
  HwRunQueue *queue;     /* borrowed, outlives self */
  HeadwayWorker *worker; /* owned, as are all tables; the key of each is the id of a job */
  GHashTable *tasks;     /* HwRunTask (borrowed) */
  GHashTable *failures;  /* HwRunJob: reported to headwayd */
  GHashTable *asked;     /* HwRunJob: the failures whose confirmation is awaited */
  GCancellable *stop;
  GQueue deliveries; /* HeadwayJob (owned): the first one cannot start yet */
  guint limit;
  guint timer;
  gboolean is_taking;
  gboolean is_confirming;
  gboolean has_ended; /* the HeadwayWorker */
  int status;
} Worker;

static void advance (Worker *self);

/* --- Outcomes -------------------------------------------------------------------------------- */

static void confirm (Worker *self);

static void
on_confirmed (GObject *client, GAsyncResult *result, gpointer user_data)
{
  Worker *self = user_data;
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) jobs =
               headway_client_wait_for_jobs_finish (HEADWAY_CLIENT (client), result, &error);

  for (gsize i = 0; jobs != NULL && i < g_variant_n_children (jobs); i++)
    {
      g_autoptr (GVariant) listed = g_variant_get_child_value (jobs, i);
      g_autofree char *state = hw_cli_dbus_dup_text (listed, "state");
      HwRunJob *job =
        g_hash_table_lookup (self->asked, &(guint64){ hw_cli_dbus_get_number (listed, "id") });

      if (job != NULL && g_str_equal (state, "failed"))
        hw_run_job_confirm (job, NULL);
    }
  if (self->has_ended || !g_error_matches (error, G_IO_ERROR, G_IO_ERROR_TIMED_OUT))
    g_hash_table_remove_all (self->asked);
  self->is_confirming = FALSE;
  confirm (self);
}

static void
confirm (Worker *self)
{
  g_autoptr (GArray) ids = NULL;
  GHashTableIter iter;
  gpointer id, job;

  if (self->is_confirming ||
      g_hash_table_size (self->failures) + g_hash_table_size (self->asked) == 0)
    return;
  g_hash_table_iter_init (&iter, self->failures);
  while (g_hash_table_size (self->asked) < CONFIRM_IDS_MAX &&
         g_hash_table_iter_next (&iter, &id, &job))
    {
      g_hash_table_iter_steal (&iter);
      g_hash_table_replace (self->asked, id, job);
    }
  ids = g_array_new (FALSE, FALSE, sizeof (guint64));
  g_hash_table_iter_init (&iter, self->asked);
  while (g_hash_table_iter_next (&iter, &id, NULL))
    g_array_append_vals (ids, id, 1);
  self->is_confirming = TRUE;
  headway_client_wait_for_jobs_async (
    self->queue->client, self->queue->name,
    g_variant_new_parsed ("{'ids': <%@at>, 'group': <%s>}",
                          hw_cli_ids_to_variant ((guint64 *) (gpointer) ids->data, ids->len),
                          HW_RUN_GROUP),
    CONFIRM_MS, NULL, on_confirmed, self);
}

/* Reports the outcome in the mark of @job, (transfer full). @is_repeat: it has been reported
 * before. */
static void
report (
  Worker *self, HwRunJob *job, HeadwayJob **deliveries, guint n_deliveries, gboolean is_repeat)
{
  const HwRunMark *mark = &job->row.mark;
  g_autofree char *cause = hw_run_job_dup_reason (job);
  /* A retry that overtakes the confirmation looks like a delivery after a crash. */
  g_autofree char *reason =
    is_repeat ? g_strdup_printf (_ ("%s; it was not started again, so repeat a retry"), cause)
              : g_strdup (cause);

  /* This only makes the batch print sooner: at its end, it reads all rows. */
  if (mark->state != HW_RUN_QUEUED && job->row.item_length > 0)
    hw_run_record_write (job->record, "finished", O_APPEND, 0, &job->index, sizeof job->index,
                         NULL);
  for (guint i = 0; i < n_deliveries; i++)
    if (mark->state == HW_RUN_SUCCEEDED)
      headway_job_ack (deliveries[i]);
    else if (mark->state == HW_RUN_FAILED)
      headway_job_fail (deliveries[i], reason);
    else
      headway_job_nack_with_delay (deliveries[i], reason,
                                   RETRY_MS << 2 * MIN (mark->n_failures - 1, 6));
  if (mark->state == HW_RUN_FAILED)
    g_hash_table_replace (self->failures, &job->row.id, job);
  else
    hw_run_job_free (job);
  confirm (self);
}

static void
on_finished (HwRunJob *job, GPtrArray *deliveries, gpointer user_data)
{
  Worker *self = user_data;
  gboolean was_running = g_hash_table_remove (self->tasks, &job->row.id);

  report (self, job, (HeadwayJob **) deliveries->pdata, deliveries->len, FALSE);
  if (was_running)
    advance (self);
}

/* --- Deliveries ------------------------------------------------------------------------------ */

/* headwayd enforces the limit too, but not for a command whose lease it has lost. */
static gboolean
has_room (Worker *self)
{
  g_autoptr (GVariant) group = NULL;
  struct rlimit fds;
  guint64 limit;

  if (g_hash_table_size (self->tasks) < self->limit)
    return TRUE;
  group = headway_client_describe_group (self->queue->client, self->queue->name, HW_RUN_GROUP, NULL,
                                         NULL);
  limit = group != NULL ? hw_cli_dbus_get_number (group, "max-running") : MAX (self->limit, 1);
  self->limit = limit > 0 && limit < HW_RUN_PARALLEL_MAX ? (guint) limit : HW_RUN_PARALLEL_MAX;
  if (getrlimit (RLIMIT_NOFILE, &fds) == 0)
    self->limit =
      (guint) MIN (self->limit,
                   (MAX (fds.rlim_cur, FDS_SPARE + FDS_PER_TASK) - FDS_SPARE) / FDS_PER_TASK);
  return g_hash_table_size (self->tasks) < self->limit;
}

static void
refuse (Worker *self, HeadwayJob *delivery, const GError *error)
{
  /* The job may be one of a new queue of the same name. */
  if (hw_run_queue_is_closed (self->queue))
    {
      g_cancellable_cancel (self->stop);
      headway_job_release (delivery);
      return;
    }
  if (error->code != G_FILE_ERROR_NOENT)
    hw_cli_say ("%s", error->message);
  headway_job_fail (delivery, error->code != G_FILE_ERROR_NOENT
                                ? _ ("the files of the job cannot be read")
                                : _ ("nothing was run: the event is not from \"headway run\", or "
                                     "that was killed while it queued the job"));
}

/* Returns: 0 if @delivery is dealt with, or the milliseconds after which to try again. */
static guint
handle (Worker *self, HeadwayJob *delivery)
{
  HeadwayEvent *event = headway_job_get_event (delivery);
  guint64 id = headway_event_get_id (event);
  HwRunTask *task = g_hash_table_lookup (self->tasks, &id);
  g_autoptr (GError) error = NULL;
  g_autoptr (HwRunJob) job = task == NULL
                               ? hw_run_job_load_event (self->queue->folder, id,
                                                        headway_event_get_meta (event), &error)
                               : NULL;
  guint64 *key = job != NULL ? &job->row.id : NULL;

  g_hash_table_remove (self->failures, &id);
  g_hash_table_remove (self->asked, &id);
  if (job != NULL && job->row.mark.state == HW_RUN_STARTED)
    {
      hw_run_job_conclude (job, HW_RUN_INTERRUPTED, 0);
      report (self, g_steal_pointer (&job), &delivery, 1, FALSE);
    }
  else if (job != NULL &&
           (job->row.mark.state == HW_RUN_SUCCEEDED || job->row.mark.state == HW_RUN_FAILED))
    report (self, g_steal_pointer (&job), &delivery, 1, TRUE);
  else if (task != NULL)
    hw_run_task_add_delivery (task, delivery);
  else if (g_cancellable_is_cancelled (self->stop) ||
           g_cancellable_is_cancelled (headway_job_get_cancellable (delivery)))
    headway_job_release (delivery);
  else if (job == NULL && error->code == G_FILE_ERROR_AGAIN)
    return BINDING_MS;
  else if (job == NULL)
    refuse (self, delivery, error);
  else if (!has_room (self))
    return FULL_MS;
  else if ((task = hw_run_task_start (g_steal_pointer (&job), delivery, on_finished, self)) != NULL)
    g_hash_table_insert (self->tasks, key, task);
  return 0;
}

static gboolean
is_cancelled (HwRunQueue *queue, guint64 id)
{
  g_autoptr (GVariant) jobs =
      headway_client_list_jobs (queue->client, queue->name,
                                g_variant_new_parsed ("{'ids': <[%t]>, 'states': <['cancelled']>}",
                                                      id),
                                NULL, NULL);

  return (jobs != NULL && g_variant_n_children (jobs) > 0) || !hw_run_queue_check (queue, NULL);
}

/* Without a lease, no heartbeat tells that a job is cancelled or deleted. */
static gboolean
on_lease_check_due (gpointer user_data)
{
  Worker *self = user_data;
  GHashTableIter iter;
  gpointer id, task;

  g_hash_table_iter_init (&iter, self->tasks);
  while (!g_cancellable_is_cancelled (self->stop) && g_hash_table_iter_next (&iter, &id, &task))
    if ((self->has_ended || hw_run_task_has_lost_lease (task)) &&
        is_cancelled (self->queue, *(guint64 *) id))
      hw_run_task_cancel (task);
  return G_SOURCE_CONTINUE;
}

static void
on_taken (GObject *source, GAsyncResult *result, gpointer user_data)
{
  Worker *self = user_data;
  g_autoptr (GError) error = NULL;
  HeadwayJob *delivery = headway_worker_next_finish (self->worker, result, &error);

  self->is_taking = FALSE;
  self->has_ended = delivery == NULL;
  if (delivery != NULL)
    g_queue_push_tail (&self->deliveries, delivery);
  if (error != NULL && !g_cancellable_is_cancelled (self->stop))
    self->status = hw_cli_fail (error);
  advance (self);
}

static void
take (Worker *self)
{
  self->is_taking = TRUE;
  headway_worker_next_async (self->worker, self->stop, on_taken, self);
}

static void
on_timer (gpointer user_data)
{
  Worker *self = user_data;

  self->timer = 0;
  if (self->deliveries.length > 0)
    advance (self);
  else
    take (self);
}

static void
take_if_wanted (Worker *self)
{
  if (!self->is_taking && !self->has_ended &&
      g_hash_table_size (self->tasks) + self->deliveries.length < MAX (self->limit, 1))
    take (self);
}

static void
advance (Worker *self)
{
  guint delay_ms = 0;

  g_clear_handle_id (&self->timer, g_source_remove);
  /* The next job is on its way while this thread waits for the disk and for execve(). */
  take_if_wanted (self);
  while (self->deliveries.length > 0 &&
         (delay_ms = handle (self, self->deliveries.head->data)) == 0)
    g_object_unref (g_queue_pop_head (&self->deliveries));
  take_if_wanted (self);
  if (delay_ms > 0 || (!self->is_taking && !self->has_ended))
    self->timer = g_timeout_add_once (delay_ms > 0 ? delay_ms : FULL_MS, on_timer, self);
}

/* --- Start and exit -------------------------------------------------------------------------- */

static gboolean
on_signal (gpointer user_data)
{
  Worker *self = user_data;
  GHashTableIter iter;
  gpointer task;
  G_GNUC_UNUSED int unchecked = ftruncate (STDIN_FILENO, 1);

  g_cancellable_cancel (self->stop);
  g_hash_table_iter_init (&iter, self->tasks);
  while (g_hash_table_iter_next (&iter, NULL, &task))
    hw_run_task_interrupt (task);
  return G_SOURCE_CONTINUE;
}

static void
on_awaited (Worker *self)
{
  if (headway_worker_get_awaited (self->worker))
    g_cancellable_cancel (self->stop);
}

static gboolean
on_expiry_due (gpointer cli)
{
  hw_run_expire_records (cli);
  return G_SOURCE_CONTINUE;
}

static void
serve (Worker *self)
{
  self->worker =
    g_object_new (HEADWAY_TYPE_WORKER, "client", self->queue->client, "bus", self->queue->name,
                  "group", HW_RUN_GROUP, "by", "topic", "from-now", TRUE, "attempts",
                  HW_RUN_GROUP_ATTEMPTS, "lease-ms", LEASE_MS, "until-empty", TRUE, NULL);
  g_signal_connect_swapped (self->worker, "notify::awaited", G_CALLBACK (on_awaited), self);
  self->has_ended = FALSE;
  advance (self);
  while (!self->has_ended || g_hash_table_size (self->tasks) + self->deliveries.length > 0 ||
         self->is_confirming)
    g_main_context_iteration (NULL, TRUE);
  headway_worker_close (self->worker);
  g_clear_object (&self->worker);
}

static gboolean
take_lock (HwRunQueue *queue)
{
  g_autofree char *path = g_build_filename (queue->folder, "worker.lock", NULL);
  struct stat given, expected;

  return fstat (STDIN_FILENO, &given) == 0 && stat (path, &expected) == 0 &&
         given.st_dev == expected.st_dev && given.st_ino == expected.st_ino &&
         flock (STDIN_FILENO, LOCK_EX | LOCK_NB) == 0;
}

int
hw_run_work (HwRunQueue *queue)
{
  g_autoptr (GHashTable) tasks = g_hash_table_new (g_int64_hash, g_int64_equal);
  g_autoptr (GHashTable) failures = g_hash_table_new_full (g_int64_hash, g_int64_equal, NULL,
                                                           (GDestroyNotify) hw_run_job_free);
  g_autoptr (GHashTable) asked = g_hash_table_new_similar (failures);
  g_autoptr (GCancellable) stop = g_cancellable_new ();
  Worker self = { queue, NULL, tasks, failures, asked, stop };
  guint signals, expiry, lease_check;

  if (!take_lock (queue))
    {
      hw_cli_say (_ ("--worker is only for \"headway run\" itself; use --resume"));
      return HW_CLI_EXIT_USAGE;
    }
  signals = hw_cli_watch_stop_signals (on_signal, &self);
  expiry = g_timeout_add_seconds (HW_RUN_EXPIRY_PERIOD_SECONDS, on_expiry_due, queue->cli);
  lease_check = g_timeout_add_seconds (1, on_lease_check_due, &self);
  hw_cli_watchdog_start (queue->client);
  hw_run_expire_records (queue->cli);
  /* A HeadwayWorker would create a missing group. */
  for (gboolean has_work = TRUE; has_work && hw_run_queue_check (queue, NULL) && take_lock (queue);)
    {
      serve (&self);
      flock (STDIN_FILENO, LOCK_UN);
      has_work = !g_cancellable_is_cancelled (stop) && self.status == HW_CLI_EXIT_OK &&
                 hw_run_queue_is_busy (queue, NULL, NULL) != 0;
    }
  g_source_remove (lease_check);
  g_source_remove (expiry);
  g_source_remove (signals);
  return self.status;
}
