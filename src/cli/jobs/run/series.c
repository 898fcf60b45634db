/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/series.h"

#include "cli/dbus.h"
#include "cli/jobs/run/attempt.h"
#include "cli/jobs/run/launcher.h"

#include <fcntl.h>
#include <glib/gi18n.h>
#include <sys/resource.h>

#define PARKED_MS      (24 * 3600 * 1000)
#define RECHECK_MS     1000
#define IDS_PER_CALL   1024
#define CALLS_PER_WAKE 16

static int
compare_ids (gconstpointer a, gconstpointer b, gpointer user_data)
{
  return (*(const guint64 *) a > *(const guint64 *) b) -
         (*(const guint64 *) a < *(const guint64 *) b);
}

static void
add_id (GTree *ids, guint64 id)
{
  g_tree_insert (ids, g_memdup2 (&id, sizeof id), NULL);
}

static gboolean
is_retried (HwRunSeries *series, guint64 id)
{
  return g_tree_lookup_node (series->retried, &id) != NULL;
}

/* Fills `retried` with the jobs that an earlier worker has left during an attempt or between two
 * attempts. */
static void
load_retried (HwRunSeries *series)
{
  for (HwRunJob job = { series->record }; hw_run_job_reload (&job, NULL); job.index++)
    if (job.row.mark.state == HW_RUN_STARTED ||
        (job.row.mark.state == HW_RUN_QUEUED && hw_run_mark_count_failures (&job.row.mark) > 0))
      add_id (series->retried, job.row.id);
}

/* Sets the limit that keeps a batch in order after a retry.
 *
 * headwayd alternates between woken jobs and jobs that it has never delivered, so new jobs would
 * overtake parked ones. Only exceeds_cap() prevents that, and it needs a limit. So a batch without
 * a limit of its own borrows that of the queue, from the time when one of its jobs is retried until
 * no job is parked. */
static void
update_cap (HwRunRoster *self, HwRunSeries *series)
{
  gboolean is_catching_up = series->cap > 0 && g_tree_nnodes (series->parked) > 0;

  if (series->command.cap == 0 && (is_catching_up || g_tree_nnodes (series->retried) > 0))
    series->cap = hw_run_queue_fetch_limit (self->queue);
  else
    series->cap = series->command.cap;
}

/* The wait for --after or --at can end before headwayd has delivered all jobs of the batch. With
 * --halt, the undelivered jobs must not overtake the parked ones, so the batch borrows the limit of
 * the queue, as in update_cap(). */
static void
begin_catching_up (HwRunRoster *self, HwRunSeries *series)
{
  if (series->command.halts && series->cap == 0 && g_tree_nnodes (series->parked) > 0)
    series->cap = hw_run_queue_fetch_limit (self->queue);
}

static void
series_free (gpointer data)
{
  HwRunSeries *self = data;

  g_free (self->record);
  hw_run_command_clear (&self->command);
  g_tree_unref (self->parked);
  g_tree_unref (self->retried);
  g_free (self);
}

void
hw_run_roster_init (HwRunRoster *self, HwRunQueue *queue)
{
  *self = (HwRunRoster){ queue, NULL,
                         g_hash_table_new_full (g_str_hash, g_str_equal, NULL, series_free) };
}

void
hw_run_roster_clear (HwRunRoster *self)
{
  g_clear_pointer (&self->series, g_hash_table_unref);
}

HwRunSeries *
hw_run_roster_get (HwRunRoster *self, const char *record, GError **error)
{
  HwRunSeries *series = g_hash_table_lookup (self->series, record);
  g_auto (HwRunCommand) command = { 0 };

  if (series == NULL)
    {
      if (!hw_run_record_read_command (record, &command, error))
        return NULL;
      series = g_new (HwRunSeries, 1);
      *series = (HwRunSeries){ g_strdup (record), command, .cap = command.cap,
                               .parked = g_tree_new_full (compare_ids, NULL, g_free, NULL),
                               .retried = g_tree_new_full (compare_ids, NULL, g_free, NULL) };
      if (command.halts && command.attempts > 1)
        load_retried (series);
      update_cap (self, series);
      /* Write this warning to the worker's log too, because the caller may have checked the nice
       * value of an earlier worker. */
      hw_run_warn_of_nice (self->queue, &command, getpriority (PRIO_PROCESS, 0));
      command = (HwRunCommand){ 0 };
      g_hash_table_insert (self->series, series->record, series);
    }
  series->is_recent = TRUE;
  return series;
}

/* --- Slots ----------------------------------------------------------------------------------- */

/* Commands often use their slot to choose a device, such as a GPU. So prefer a slot that no job
 * occupies, and share one with another series only if all slots within the batch's limit are
 * taken. */
guint
hw_run_roster_occupy (HwRunRoster *self, HwRunSeries *series)
{
  guint last = series->command.cap > 0 ? series->command.cap : HW_RUN_PARALLEL_MAX;
  guint slot = 1;

  while (slot <= last && self->slots[slot] > 0)
    slot++;
  if (slot > last)
    for (slot = 1; slot < last && series->slots[slot];)
      slot++;
  self->slots[slot]++;
  series->slots[slot] = TRUE;
  series->n_running++;
  return slot;
}

void
hw_run_roster_vacate (HwRunRoster *self, HwRunSeries *series, guint slot)
{
  self->slots[slot]--;
  series->slots[slot] = FALSE;
  series->n_running--;
}

/* --- Halting --------------------------------------------------------------------------------- */

/* Cancels the jobs of a halted batch that are not running. hw_run_roster_judge() cancels any that
 * headwayd delivers nevertheless. */
static void
cancel_waiting (HwRunRoster *self, HwRunSeries *series)
{
  g_autofree char *topic = hw_run_record_dup_topic (series->record);

  headway_client_cancel_jobs (
    self->queue->client, self->queue->name,
    g_variant_new_parsed ("{'topics': <[%s]>, 'states': <['waiting', 'retrying']>}", topic), NULL,
    NULL);
}

void
hw_run_roster_note_outcome (HwRunRoster *self, HwRunSeries *series, const HwRunJob *job)
{
  if (!series->command.halts)
    return;
  if (job->row.mark.state == HW_RUN_QUEUED)
    {
      add_id (series->retried, job->row.id);
      update_cap (self, series);
    }
  else
    g_tree_remove (series->retried, &job->row.id);
  if (job->row.mark.state != HW_RUN_FAILED || job->row.mark.cause == HW_RUN_CANCELLED ||
      job->row.mark.cause == HW_RUN_CUT_OFF || hw_run_record_has (series->record, HW_RUN_HALTED))
    return;
  hw_run_record_write (series->record, HW_RUN_HALTED, O_CREAT, 0, "", 0, NULL);
  cancel_waiting (self, series);
}

/* --- --after --------------------------------------------------------------------------------- */

typedef enum
{
  OUTCOME_OPEN,
  OUTCOME_GOOD,
  OUTCOME_BAD,
} Outcome;

/* Returns the outcome of the job @id, preferring the state in the job's file. A successful batch
 * deletes its files, so fall back to headwayd's state. */
static Outcome
find_outcome (HwRunQueue *queue, guint64 id)
{
  g_autoptr (GVariant) jobs =
    headway_client_list_jobs (queue->client, queue->name,
                              g_variant_new_parsed ("{'ids': <[%t]>, 'group': <%s>}", id,
                                                    HW_RUN_GROUP),
                              NULL, NULL);
  g_autoptr (GVariant) listed =
    jobs != NULL && g_variant_n_children (jobs) > 0 ? g_variant_get_child_value (jobs, 0) : NULL;
  g_autoptr (HwRunJob) job = listed != NULL ? hw_run_queue_load_listed (queue, listed) : NULL;
  gboolean is_done = listed != NULL && hw_cli_dbus_has_text (listed, "state", "done");

  if (jobs == NULL)
    return OUTCOME_OPEN;
  if (listed != NULL && hw_run_is_unfinished (listed))
    {
      if (job != NULL && job->row.mark.state == HW_RUN_SUCCEEDED)
        return OUTCOME_GOOD;
      if (job != NULL && job->row.mark.state == HW_RUN_FAILED)
        return OUTCOME_BAD;
      return OUTCOME_OPEN;
    }
  if (job == NULL)
    job = hw_run_job_search (queue->folder, id);
  if (job == NULL || job->row.mark.state == HW_RUN_STARTED)
    return is_done ? OUTCOME_GOOD : OUTCOME_BAD;
  return job->row.mark.state == HW_RUN_SUCCEEDED ? OUTCOME_GOOD : OUTCOME_BAD;
}

gboolean
hw_run_has_succeeded (HwRunQueue *queue, guint64 id)
{
  return find_outcome (queue, id) == OUTCOME_GOOD;
}

/* Checks the jobs of --after in order. Returns: the outcome of the first one that has not
 * succeeded, or OUTCOME_GOOD if all have. */
static Outcome
follow (HwRunRoster *self, HwRunSeries *series)
{
  Outcome outcome = OUTCOME_GOOD;

  while (series->n_followed < series->command.n_after &&
         (outcome = find_outcome (self->queue, series->command.after[series->n_followed])) ==
           OUTCOME_GOOD)
    series->n_followed++;
  return outcome;
}

/* --- Judging --------------------------------------------------------------------------------- */

/* Postpones @job and remembers its id for wake(). @reason: (transfer full). */
static HwRunVerdict
park (HwRunSeries *series, const HwRunJob *job, HeadwayJob *delivery, char *reason)
{
  /* wake() does nothing while a job of the series is being retried. So if this is such a job,
   * postpone it only briefly, and let headwayd deliver it again without being asked. */
  if (is_retried (series, job->row.id))
    headway_job_postpone (delivery, reason, RECHECK_MS);
  else
    {
      add_id (series->parked, job->row.id);
      headway_job_postpone (delivery, reason, PARKED_MS);
    }
  g_free (reason);
  return HW_RUN_VERDICT_SETTLED;
}

/* Marks @job as failed without running its command, and without further attempts. */
static HwRunVerdict
refuse (HwRunJob *job, HwRunCause cause, int code)
{
  hw_run_job_begin (job);
  hw_run_job_conclude (job, cause, code, 1);
  return HW_RUN_VERDICT_FAILED;
}

/* Whether starting the job @id would exceed the limit of its batch. Parked jobs with lower ids
 * count as running, so that they start first. They do not count if @id is being retried, because
 * they are then waiting for it. */
static gboolean
exceeds_cap (HwRunSeries *series, guint64 id)
{
  GTreeNode *first = is_retried (series, id) ? NULL : g_tree_node_first (series->parked);
  guint n = series->n_running;

  for (GTreeNode *at = first;
       at != NULL && n < series->cap && *(guint64 *) g_tree_node_key (at) < id;
       at = g_tree_node_next (at))
    n++;
  return series->cap > 0 && n >= series->cap;
}

HwRunVerdict
hw_run_roster_judge (HwRunRoster *self, HwRunSeries *series, HwRunJob *job, HeadwayJob *delivery)
{
  const HwRunCommand *command = &series->command;
  gint64 early_us = command->at_us - g_get_real_time ();
  Outcome outcome;

  g_tree_remove (series->parked, &job->row.id);
  if (command->takes_item && job->row.item_length == 0)
    return refuse (job, HW_RUN_CUT_OFF, 0);
  if (command->halts && job->row.mark.state == HW_RUN_QUEUED &&
      hw_run_record_has (series->record, HW_RUN_HALTED))
    {
      headway_client_cancel_jobs (self->queue->client, self->queue->name,
                                  g_variant_new_parsed ("{'ids': <[%t]>}", job->row.id), NULL,
                                  NULL);
      headway_job_release (delivery);
      return HW_RUN_VERDICT_SETTLED;
    }
  if (early_us > 0 && job->row.mark.n_starts == 0 && !hw_run_job_is_hurried (job))
    {
      g_autofree char *time = hw_cli_format_time (command->at_us);
      g_autofree char *reason = g_strdup_printf (_ ("waits until %s"), time);

      /* Park the jobs of a batch, to wake them together and in order. With a delay of its own, each
       * would come back at a slightly different time. */
      if (command->takes_item)
        return park (series, job, delivery, g_steal_pointer (&reason));
      headway_job_postpone (delivery, reason, (guint) MIN (early_us / 1000 + 1, PARKED_MS));
      return HW_RUN_VERDICT_SETTLED;
    }
  outcome = follow (self, series);
  if (outcome == OUTCOME_BAD)
    return refuse (job, HW_RUN_UNMET, (int) series->n_followed);
  if (outcome == OUTCOME_OPEN)
    return park (series, job, delivery,
                 g_strdup_printf (_ ("waits for job %s"),
                                  HW_CLI_NUMBER (command->after[series->n_followed])));
  if (g_tree_nnodes (series->retried) > 0 && !is_retried (series, job->row.id))
    return park (series, job, delivery,
                 g_strdup (_ ("waits for its batch, which was held up by a retry")));
  if (early_us <= 0)
    begin_catching_up (self, series);
  if (exceeds_cap (series, job->row.id))
    return park (series, job, delivery,
                 g_strdup_printf (_ ("waits for its batch, whose limit is %u"), series->cap));
  return HW_RUN_VERDICT_START;
}

/* --- Bringing jobs back ---------------------------------------------------------------------- */

/* Stores the lowest ids of @set in @ids, at most @max. Returns: their number. */
static guint
list_ids (GTree *set, guint64 *ids, guint max)
{
  guint n = 0;

  for (GTreeNode *at = g_tree_node_first (set); at != NULL && n < max; at = g_tree_node_next (at))
    ids[n++] = *(guint64 *) g_tree_node_key (at);
  return n;
}

static gboolean
make_due (HwRunRoster *self, const guint64 *ids, gsize n_ids)
{
  g_autoptr (GError) error = NULL;

  headway_client_retry_jobs (self->queue->client, self->queue->name,
                             g_variant_new_parsed ("{'ids': <%@at>, 'states': <['retrying']>}",
                                                   hw_cli_ids_to_variant (ids, n_ids)),
                             NULL, &error);
  return error == NULL;
}

/* Returns: the id of the job that the parked jobs of @series wait for, or 0. */
static guint64
get_awaited (HwRunSeries *series)
{
  return g_tree_nnodes (series->parked) > 0 && series->n_followed < series->command.n_after
           ? series->command.after[series->n_followed]
           : 0;
}

/* Asks headwayd to deliver the parked jobs of @series whose wait is over. In a batch with a limit,
 * a job stays in `parked` until it is delivered, so that later jobs cannot overtake it. If the
 * retry reaches headwayd before the postponement, the next tick repeats the retry. */
static void
wake (HwRunRoster *self, HwRunSeries *series)
{
  gboolean is_early = series->command.takes_item && series->command.at_us > g_get_real_time ();
  Outcome outcome =
    g_tree_nnodes (series->parked) > 0 && !is_early ? follow (self, series) : OUTCOME_OPEN;
  guint64 ids[IDS_PER_CALL];
  guint cap = 0, n;

  if (g_tree_nnodes (series->retried) > 0)
    return;
  if (outcome == OUTCOME_GOOD)
    {
      begin_catching_up (self, series);
      cap = series->cap;
    }
  if (outcome == OUTCOME_OPEN || (cap > 0 && series->n_running >= cap) || self->worker == NULL ||
      !headway_worker_flush (self->worker, NULL, NULL))
    return;
  if (cap > 0)
    make_due (self, ids, list_ids (series->parked, ids, cap - series->n_running));
  for (guint i = 0;
       cap == 0 && i < CALLS_PER_WAKE && (n = list_ids (series->parked, ids, IDS_PER_CALL)) > 0 &&
       make_due (self, ids, n);
       i++)
    while (n-- > 0)
      g_tree_remove (series->parked, &ids[n]);
}

void
hw_run_roster_wake (HwRunRoster *self, guint64 ended_id)
{
  GHashTableIter iter;
  gpointer series;

  g_hash_table_iter_init (&iter, self->series);
  while (g_hash_table_iter_next (&iter, NULL, &series))
    if (get_awaited (series) == 0 || get_awaited (series) == ended_id)
      wake (self, series);
}

void
hw_run_roster_wake_inherited (HwRunRoster *self)
{
  guint64 after_id = 0;

  for (gsize n_jobs = IDS_PER_CALL; n_jobs == IDS_PER_CALL;)
    {
      g_autoptr (GVariant) jobs = headway_client_list_jobs (
        self->queue->client, self->queue->name,
        g_variant_new_parsed ("{'group': <%s>, 'states': <['retrying']>, 'after': <%s>, "
                              "'limit': <%u>}",
                              HW_RUN_GROUP, HW_CLI_NUMBER (after_id), IDS_PER_CALL),
        NULL, NULL);
      guint64 ids[IDS_PER_CALL];
      gsize n_ids = 0;

      n_jobs = jobs != NULL ? g_variant_n_children (jobs) : 0;
      for (gsize i = 0; i < n_jobs; i++)
        {
          g_autoptr (GVariant) listed = g_variant_get_child_value (jobs, i);

          after_id = hw_cli_dbus_get_number (listed, "id");
          if (g_variant_lookup (listed, "postponed", "b", NULL))
            ids[n_ids++] = after_id;
        }
      if (n_ids > 0)
        make_due (self, ids, n_ids);
    }
}

/* Checks the @max lowest ids of @set, and removes those whose jobs were cancelled or have otherwise
 * ended. Returns: whether it has removed all that it checked, so that the caller should check
 * further ids. */
static gboolean
drop_cancelled (HwRunRoster *self, GTree *set, guint max)
{
  guint64 ids[IDS_PER_CALL];
  guint n = list_ids (set, ids, max);
  g_autoptr (GVariant) jobs =
    n > 0 ? headway_client_list_jobs (
              self->queue->client, self->queue->name,
              g_variant_new_parsed ("{'ids': <%@at>, 'group': <%s>, 'states': "
                                    "<['done', 'failed', 'cancelled', 'unknown']>}",
                                    hw_cli_ids_to_variant (ids, n), HW_RUN_GROUP),
              NULL, NULL)
          : NULL;

  for (gsize i = 0; jobs != NULL && i < g_variant_n_children (jobs); i++)
    {
      g_autoptr (GVariant) listed = g_variant_get_child_value (jobs, i);

      g_tree_remove (set, &(guint64){ hw_cli_dbus_get_number (listed, "id") });
    }
  return jobs != NULL && g_variant_n_children (jobs) == n;
}

/* Returns: (transfer full): the set of ids that parked jobs wait for with --after, and whose jobs
 * are known to be unfinished. */
static GHashTable *
list_open (HwRunRoster *self)
{
  GHashTable *open = g_hash_table_new_full (g_int64_hash, g_int64_equal, g_free, NULL);
  g_autoptr (GArray) ids = g_array_new (FALSE, FALSE, sizeof (guint64));
  GHashTableIter iter;
  gpointer series;

  g_hash_table_iter_init (&iter, self->series);
  while (g_hash_table_iter_next (&iter, NULL, &series))
    if (get_awaited (series) != 0)
      g_array_append_vals (ids, &(guint64){ get_awaited (series) }, 1);
  for (guint first = 0; first < ids->len; first += IDS_PER_CALL)
    {
      g_autoptr (GVariant) jobs = headway_client_list_jobs (
        self->queue->client, self->queue->name,
        g_variant_new_parsed (
          "{'ids': <%@at>, 'group': <%s>, 'states': <['waiting', 'running', 'retrying']>}",
          hw_cli_ids_to_variant (&g_array_index (ids, guint64, first),
                                 MIN (ids->len - first, IDS_PER_CALL)),
          HW_RUN_GROUP),
        NULL, NULL);

      for (gsize i = 0; jobs != NULL && i < g_variant_n_children (jobs); i++)
        {
          g_autoptr (GVariant) listed = g_variant_get_child_value (jobs, i);
          guint64 id = hw_cli_dbus_get_number (listed, "id");

          g_hash_table_add (open, g_memdup2 (&id, sizeof id));
        }
    }
  return open;
}

void
hw_run_roster_tick (HwRunRoster *self)
{
  g_autoptr (GHashTable) open = list_open (self);
  GHashTableIter iter;
  HwRunSeries *series;

  g_hash_table_iter_init (&iter, self->series);
  while (g_hash_table_iter_next (&iter, NULL, (gpointer *) &series))
    {
      update_cap (self, series);
      drop_cancelled (self, series->retried, IDS_PER_CALL);
      /* A cancelled job is never delivered again, so at the front of `parked` it would count
       * against the limit of its batch for ever. */
      for (guint i = 0; i < CALLS_PER_WAKE && series->n_running < series->cap &&
                        drop_cancelled (self, series->parked, i == 0 ? series->cap : IDS_PER_CALL);)
        i++;
      if (!g_hash_table_contains (open, &(guint64){ get_awaited (series) }))
        wake (self, series);
      if (!series->is_recent && series->n_running == 0 && g_tree_nnodes (series->parked) == 0 &&
          g_tree_nnodes (series->retried) == 0)
        g_hash_table_iter_remove (&iter);
      else
        series->is_recent = FALSE;
    }
}
