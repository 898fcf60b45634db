/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/submission.h"

#include "base/json.h"
#include "cli/dbus.h"
#include "cli/jobs/run/items.h"
#include "cli/jobs/run/launcher.h"
#include "cli/jobs/run/signals.h"

#include <fcntl.h>
#include <glib/gi18n.h>
#include <glib/gstdio.h>
#include <sys/file.h>
#include <unistd.h>

/* How long publishes to an idle queue may be refused before the queue counts as permanently full. A
 * rate limit gives the same error, but ends sooner. */
#define STUCK_US (2 * G_TIME_SPAN_SECOND)

/* @record: (transfer full). */
static HwRunSubmission *
create (HwRunQueue *queue, const HwRunCommand *command, char *record)
{
  HwRunSubmission *self = g_new (HwRunSubmission, 1);

  *self = (HwRunSubmission){ .queue = queue,
                             .command = command,
                             .record = record,
                             .topic = command->takes_item ? hw_run_record_dup_topic (record)
                                                          : g_strdup ("command"),
                             .lock = hw_run_record_open (record, "command", O_RDWR, NULL) };
  return self;
}

static char *
dup_reading_name (HwRunSubmission *self)
{
  return g_strconcat (HW_RUN_READING_PREFIX, strrchr (self->record, '/') + 1, NULL);
}

HwRunSubmission *
hw_run_submission_new (HwRunQueue *queue, const HwRunCommand *command, GError **error)
{
  char *record = hw_run_record_create (queue->folder, command, error);
  g_autoptr (HwRunSubmission) self = record != NULL ? create (queue, command, record) : NULL;
  g_autofree char *name = record != NULL ? dup_reading_name (self) : NULL;

  if (self == NULL)
    return NULL;
  flock (self->lock, LOCK_SH);
  self->is_reading = command->takes_item;
  return !self->is_reading ||
             (hw_run_record_write (queue->folder, name, O_CREAT, 0, "", 0, error) &&
              hw_run_sync_folder (queue->folder, error))
           ? g_steal_pointer (&self)
           : NULL;
}

/* Opens and locks the existing @record, (transfer full). Returns: (transfer full) (nullable): NULL
 * if another process has locked it. */
static HwRunSubmission *
take_over (HwRunQueue *queue, const HwRunCommand *command, char *record)
{
  g_autoptr (HwRunSubmission) self = create (queue, command, record);
  HwRunJob last = { record };

  /* Keep hw_run_submission_free() from removing the record as empty if the lock is refused. */
  self->n_jobs = 1;
  if (flock (self->lock, LOCK_EX | LOCK_NB) < 0)
    return NULL;
  /* Ignore rows without an id at the end of the file, because they were never queued. A row that an
   * earlier --continue was about to queue again has no id either, but does count. */
  for (last.index = hw_run_record_measure (record, "jobs") / sizeof last.row; last.index-- > 0;)
    if (!hw_run_job_reload (&last, NULL) || last.row.id != 0 ||
        last.row.shown_start == HW_RUN_RESENT)
      break;
  self->n_jobs = last.index + 1;
  self->last_id = last.row.id;
  return g_steal_pointer (&self);
}

HwRunSubmission *
hw_run_submission_reopen (HwRunQueue *queue,
                          const char *topic,
                          HwRunCommand *command,
                          GError **error)
{
  g_autofree char *record = hw_run_record_find_batch (queue->folder, topic);
  HwRunSubmission *self;

  if (record == NULL)
    {
      g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
                   _ ("queue \"%s\" has no batch \"%s\"; it may have succeeded, or be in another "
                      "queue"),
                   queue->name, topic);
      return NULL;
    }
  if (!hw_run_record_read_command (record, command, error))
    return NULL;
  self = take_over (queue, command, g_steal_pointer (&record));
  if (self == NULL)
    {
      g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
                   _ ("another \"headway run\" is waiting for batch \"%s\""), topic);
      return NULL;
    }
  hw_run_record_remove (self->record, HW_RUN_HALTED);
  hw_run_record_remove (self->record, HW_RUN_SIGINT);
  return self;
}

void
hw_run_submission_end_input (HwRunSubmission *self)
{
  g_autofree char *name = self->is_reading ? dup_reading_name (self) : NULL;

  /* Sync the removal. If the file came back after a power cut, the input would seem to have been
   * cut off. */
  if (name != NULL && hw_run_record_remove (self->queue->folder, name))
    hw_run_sync_folder (self->queue->folder, NULL);
  self->is_reading = FALSE;
}

void
hw_run_submission_free (HwRunSubmission *self)
{
  if (self->n_jobs == 0)
    {
      hw_run_submission_end_input (self);
      hw_run_remove_folder (self->record);
    }
  if (self->lock >= 0)
    close (self->lock);
  /* The input was cut off. Start a worker, which finds reading.RECORD and reports that. */
  if (self->is_reading)
    hw_run_launch_worker (self->queue, NULL);
  g_free (self->record);
  g_free (self->topic);
  g_free (self);
}

gboolean
hw_run_submission_has_started (HwRunSubmission *self)
{
  HwRunJob first = { self->record };

  return hw_run_job_reload (&first, NULL) && first.row.mark.n_starts > 0;
}

/* Look for the files reading.RECORD first, and for jobs second. A batch removes its file after it
 * has queued its last job, so the other order could miss both. */
gboolean
hw_run_submission_has_other_batch (HwRunSubmission *self)
{
  g_autoptr (GDir) entries = g_dir_open (self->queue->folder, 0, NULL);
  g_autofree char *own = dup_reading_name (self);

  for (const char *name; entries != NULL && (name = g_dir_read_name (entries)) != NULL;)
    if (g_str_has_prefix (name, HW_RUN_READING_PREFIX) && !g_str_equal (name, own))
      return TRUE;
  return hw_run_queue_is_busy (self->queue, "batch.*", NULL) != 0;
}

/* --- Publishing ------------------------------------------------------------------------------ */

/* The rows and events of one publish. */
typedef struct
{
  guint n;
  guint64 indexes[HW_RUN_ITEMS_PER_PUBLISH];
  HwRunRow rows[HW_RUN_ITEMS_PER_PUBLISH];
  HeadwayEvent *events[HW_RUN_ITEMS_PER_PUBLISH]; /* owned */
} Parcel;

static void
parcel_clear (Parcel *self)
{
  for (guint i = 0; i < self->n; i++)
    g_object_unref (self->events[i]);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (Parcel, parcel_clear)

/* Adds @row and its event to @parcel. @line: the text that lists of jobs show. */
static void
pack (HwRunSubmission *self, Parcel *parcel, guint64 index, HwRunRow row, const char *line)
{
  const HwRunCommand *command = self->command;
  g_autofree char *meta = hw_run_record_dup_meta (self->record, index, command);
  g_autoptr (GString) data = g_string_new (NULL);
  HeadwayEvent *event;

  hw_json_append_bytes (data, line, strlen (line));
  event = headway_event_new (self->topic, data->str);
  headway_event_set_meta (event, meta);
  headway_event_set_priority (event, command->priority);
  parcel->events[parcel->n] = event;
  parcel->indexes[parcel->n] = index;
  parcel->rows[parcel->n++] = row;
}

/* Calls pack() with the command line for @item, (nullable). */
static void
pack_command (HwRunSubmission *self, Parcel *parcel, guint64 index, HwRunRow row, const char *item)
{
  g_auto (GStrv) arguments = hw_run_command_expand (self->command, item, index + 1, 0);
  g_autofree char *line = hw_run_command_describe (arguments);

  pack (self, parcel, index, row, line);
}

/* Writes the rows of @parcel, with one write for consecutive rows. Then syncs @fd, unless it is
 * -1. */
static gboolean
write_rows (HwRunSubmission *self, const Parcel *parcel, int fd, GError **error)
{
  for (guint first = 0, end = 1; first < parcel->n; first = end++)
    {
      while (end < parcel->n && parcel->indexes[end] == parcel->indexes[end - 1] + 1)
        end++;
      if (!hw_run_record_write (self->record, "jobs", 0, parcel->indexes[first] * sizeof (HwRunRow),
                                &parcel->rows[first], (end - first) * sizeof (HwRunRow), error))
        return FALSE;
    }
  return fd < 0 || fdatasync (fd) == 0 || hw_run_set_file_error (self->record, error);
}

/* Publishes the events, and then writes their ids into the rows. If this process dies in between,
 * no row has those ids, so the jobs fail without running anything. */
static gboolean
publish_and_bind (HwRunSubmission *self, Parcel *parcel, int fd, GError **error)
{
  guint64 first_id = headway_client_publish_events (self->queue->client, self->queue->name,
                                                    parcel->events, parcel->n, NULL, error);

  if (first_id == 0)
    return FALSE;
  for (guint i = 0; i < parcel->n; i++)
    parcel->rows[i].id = first_id + i;
  if (!write_rows (self, parcel, fd, error))
    {
      g_prefix_error (error, _ ("it is unknown whether job %s and later ones will run: "),
                      HW_CLI_NUMBER (first_id));
      return FALSE;
    }
  if (self->command->at_us > 0)
    hw_run_queue_note_delay (self->queue);
  self->first_id = self->first_id > 0 ? self->first_id : first_id;
  self->last_id = first_id + parcel->n - 1;
  /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): a published parcel has an event */
  self->n_jobs = MAX (self->n_jobs, parcel->indexes[parcel->n - 1] + 1);
  return TRUE;
}

/* Writes the rows without ids, and publishes their events while the file `jobs` is locked. A worker
 * that finds a row without an id waits for as long as the file is locked. */
static gboolean
publish (HwRunSubmission *self, Parcel *parcel, GError **error)
{
  gboolean is_published;
  int lock;

  if (!write_rows (self, parcel, -1, error) ||
      (lock = hw_run_record_open (self->record, "jobs", O_RDWR, error)) < 0)
    return FALSE;
  hw_run_defer_suspension (TRUE);
  is_published = (flock (lock, LOCK_EX) == 0 || hw_run_set_file_error (self->record, error)) &&
                 publish_and_bind (self, parcel, lock, error);
  close (lock);
  hw_run_defer_suspension (FALSE);
  return is_published;
}

/* Sets @error for a publish that a quota has refused: to G_IO_ERROR_WOULD_BLOCK if waiting may
 * help, and otherwise to a final error. */
static void
judge_refusal (HwRunSubmission *self, const GError *refusal, GError **error)
{
  HwRunQueue *queue = self->queue;
  gint64 now_us = g_get_monotonic_time ();
  gboolean is_busy = hw_run_queue_is_busy (queue, NULL, NULL) != 0;
  g_autoptr (GVariant) group = NULL;

  if (is_busy || self->stuck_us == 0)
    self->stuck_us = is_busy ? 0 : now_us;
  if (is_busy && !hw_run_launch_worker (queue, error))
    return;
  if (is_busy || now_us - self->stuck_us < STUCK_US)
    {
      g_set_error_literal (error, G_IO_ERROR, G_IO_ERROR_WOULD_BLOCK, refusal->message);
      return;
    }
  group = headway_client_describe_group (queue->client, queue->name, HW_RUN_GROUP, NULL, NULL);
  if (group != NULL && hw_cli_dbus_get_number (group, "failed") > 0)
    g_set_error (
      error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
      _ ("queue \"%s\" is full of failed jobs; to discard them, run: headway group discard %s %s"),
      queue->name, queue->name, HW_RUN_GROUP);
  else
    g_propagate_error (error, g_error_copy (refusal));
}

/* Returns: how many of @n items to publish at once. The number is halved after each refusal,
 * because a rate limit may never accept a large publish. */
static guint
limit_size (const HwRunSubmission *self, guint64 n)
{
  return (guint) MIN (n, self->n_refused > 0 ? MAX (self->n_refused / 2, 1)
                                             : HW_RUN_ITEMS_PER_PUBLISH);
}

static gboolean
send_parcel (HwRunSubmission *self, Parcel *parcel, GError **error)
{
  g_autoptr (GError) cause = NULL;

  /* Check that the queue still exists if time may have passed since it was opened. If the bus was
   * closed, a publish would create it again without the group, and the events would never become
   * jobs. */
  if ((self->command->takes_item || self->command->has_input || self->n_refused > 0) &&
      !hw_run_queue_check (self->queue, error))
    return FALSE;
  if (publish (self, parcel, &cause))
    {
      self->n_refused = 0;
      self->stuck_us = 0;
      return TRUE;
    }
  self->n_refused = parcel->n;
  if (g_error_matches (cause, HEADWAY_ERROR, HEADWAY_ERROR_QUOTA_EXCEEDED))
    judge_refusal (self, cause, error);
  else
    g_propagate_error (error, g_steal_pointer (&cause));
  return FALSE;
}

static gboolean
launch_worker (HwRunSubmission *self, GError **error)
{
  if (!hw_run_launch_worker (self->queue, error))
    return FALSE;
  if (self->has_checked_worker)
    return TRUE;
  hw_run_warn_of_nice (self->queue, self->command, hw_run_find_worker_nice (self->queue));
  hw_run_warn_of_groups (self->queue);
  self->has_checked_worker = TRUE;
  return TRUE;
}

gboolean
hw_run_submission_add (HwRunSubmission *self, GPtrArray *items, GError **error)
{
  g_auto (Parcel) parcel = { 0 };
  g_autoptr (GString) bytes = g_string_new (NULL);

  if (items == NULL)
    pack_command (self, &parcel, 0, (HwRunRow){ 0 }, NULL);
  for (guint i = 0; items != NULL && i < limit_size (self, items->len); i++)
    {
      const char *item = items->pdata[i];

      pack_command (self, &parcel, self->n_jobs + i,
                    (HwRunRow){ 0, self->n_item_bytes + bytes->len, (guint32) strlen (item) },
                    item);
      g_string_append (bytes, item);
    }
  if ((items != NULL && !hw_run_record_write (self->record, "items", O_DSYNC, self->n_item_bytes,
                                              bytes->str, bytes->len, error)) ||
      !send_parcel (self, &parcel, error))
    return FALSE;
  self->n_item_bytes += bytes->len;
  if (items != NULL)
    g_ptr_array_remove_range (items, 0, parcel.n);
  return launch_worker (self, error);
}

/* --- Sending rows again ---------------------------------------------------------------------- */

/* Cancels the failed jobs in the @n rows from @first on, because new jobs will replace them.
 * Returns: (transfer full) (nullable): the list of the unfinished and done jobs among those rows
 * that are not marked as successful. */
static GVariant *
clear_failed (HwRunSubmission *self, guint64 first, guint n, GError **error)
{
  HwRunQueue *queue = self->queue;
  g_autoptr (GVariant) ids = NULL;
  g_autoptr (GError) cause = NULL;
  guint64 numbers[HW_RUN_ITEMS_PER_PUBLISH];
  gsize n_ids = 0;

  for (HwRunJob job = { self->record, first }; job.index < first + n; job.index++)
    if (hw_run_job_reload (&job, NULL) && job.row.id != 0 && job.row.item_length > 0 &&
        job.row.mark.state != HW_RUN_SUCCEEDED)
      numbers[n_ids++] = job.row.id;
  if (n_ids == 0)
    return g_variant_ref_sink (g_variant_new ("aa{sv}", NULL));
  ids = g_variant_ref_sink (hw_cli_ids_to_variant (numbers, n_ids));
  headway_client_cancel_jobs (queue->client, queue->name,
                              g_variant_new_parsed ("{'ids': <%@at>, 'states': <['failed']>}", ids),
                              NULL, &cause);
  if (cause == NULL)
    return headway_client_list_jobs (
      queue->client, queue->name,
      g_variant_new_parsed (
        "{'ids': <%@at>, 'group': <%s>, 'states': <['waiting', 'running', 'retrying', 'done']>}",
        ids, HW_RUN_GROUP),
      NULL, error);
  g_propagate_error (error, g_steal_pointer (&cause));
  return NULL;
}

/* Whether @job need not be queued again, according to headwayd's list @jobs: it is unfinished, or
 * it is done but still marked as started, because a power cut has lost the outcome. */
static gboolean
is_taken_care_of (const HwRunJob *job, GVariant *jobs)
{
  for (gsize i = 0; i < g_variant_n_children (jobs); i++)
    {
      g_autoptr (GVariant) listed = g_variant_get_child_value (jobs, i);

      if (hw_cli_dbus_get_number (listed, "id") == job->row.id)
        return hw_run_is_unfinished (listed) || job->row.mark.state == HW_RUN_STARTED;
    }
  return FALSE;
}

gboolean
hw_run_submission_resend (HwRunSubmission *self, guint64 *n_unsent, guint64 *n_done, GError **error)
{
  guint64 first = self->n_jobs - *n_unsent, n_succeeded = 0;
  guint n = limit_size (self, *n_unsent);
  g_autoptr (GVariant) jobs = clear_failed (self, first, n, error);
  g_auto (Parcel) parcel = { 0 };

  for (HwRunJob job = { self->record, first }; jobs != NULL && job.index < first + n; job.index++)
    {
      g_autofree char *item =
        hw_run_job_reload (&job, error) ? hw_run_job_dup_item (&job, error) : NULL;
      HwRunRow row = { .id = 0,
                       .item_offset = job.row.item_offset,
                       .item_length = job.row.item_length,
                       .shown_start = HW_RUN_RESENT,
                       .mark = { job.row.mark.n_starts } };

      if (item == NULL)
        return FALSE;
      n_succeeded += job.row.mark.state == HW_RUN_SUCCEEDED ? 1 : 0;
      if (job.row.mark.state != HW_RUN_SUCCEEDED && *item != '\0' && !is_taken_care_of (&job, jobs))
        pack_command (self, &parcel, job.index, row, item);
    }
  if (jobs == NULL || (parcel.n > 0 && !send_parcel (self, &parcel, error)))
    return FALSE;
  *n_unsent -= n;
  *n_done += n_succeeded;
  return (parcel.n == 0 && g_variant_n_children (jobs) == 0) || launch_worker (self, error);
}

/* --- Input that was cut off ------------------------------------------------------------------ */

gboolean
hw_run_submission_queue_cut_job (HwRunQueue *queue, const char *name)
{
  g_autofree char *path = g_build_filename (queue->folder, name, NULL);
  char *record = g_build_filename (queue->folder, name + strlen (HW_RUN_READING_PREFIX), NULL);
  g_auto (HwRunCommand) command = { .takes_item = TRUE };
  gboolean is_gone = !hw_run_record_has (record, "command");
  g_autoptr (HwRunSubmission) self = take_over (queue, &command, record);
  g_autoptr (HwRunJob) last = NULL;
  g_autofree char *item = NULL;
  g_autofree char *shown = NULL;
  g_autofree char *line = NULL;
  g_auto (Parcel) parcel = { 0 };

  if (is_gone || (self != NULL && self->n_jobs == 0))
    g_unlink (path);
  if (self == NULL || self->n_jobs == 0 || !hw_run_record_has (queue->folder, name) ||
      (last = hw_run_job_load (record, self->n_jobs - 1, NULL)) == NULL ||
      (item = hw_run_job_dup_item (last, NULL)) == NULL)
    return FALSE;
  shown = hw_run_command_describe ((char *[]){ item, NULL });
  line = g_strdup_printf (_ ("(the input after %s)"), shown);
  pack (self, &parcel, self->n_jobs, (HwRunRow){ 0 }, line);
  /* If the last row has no item, another process has already queued the failing job, and died
   * before it could remove reading.RECORD. */
  if (*item != '\0' && (!hw_run_queue_check (queue, NULL) || !publish (self, &parcel, NULL)))
    return FALSE;
  g_unlink (path);
  return TRUE;
}
