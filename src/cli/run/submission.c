/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/run/submission.h"

#include "base/json-slice.h"
#include "cli/dbus.h"
#include "cli/run/launcher.h"
#include "cli/run/signals.h"

#include <fcntl.h>
#include <glib/gi18n.h>
#include <sys/file.h>
#include <unistd.h>

/* A rate limit gives the same error as a full queue, but ends sooner than this. */
#define STUCK_US (2 * G_TIME_SPAN_SECOND)

HwRunSubmission *
hw_run_submission_new (HwRunQueue *queue, const HwRunCommand *command, GError **error)
{
  char *record = hw_run_record_create (queue->folder, command, error);
  HwRunSubmission *self;

  if (record == NULL)
    return NULL;
  self = g_new (HwRunSubmission, 1);
  *self = (HwRunSubmission){ queue, command, record,
                             command->takes_item
                               ? g_strdup_printf ("batch.%.10s", strrchr (record, '/') + 1)
                               : g_strdup ("command"),
                             hw_run_record_open (record, "command", O_RDONLY, NULL) };
  flock (self->lock, LOCK_SH);
  return self;
}

void
hw_run_submission_free (HwRunSubmission *self)
{
  if (self->n_jobs == 0)
    hw_run_remove_folder (self->record);
  if (self->lock >= 0)
    close (self->lock);
  g_free (self->record);
  g_free (self->topic);
  g_free (self);
}

/* @item: (nullable). Returns: (transfer full). */
static HeadwayEvent *
create_event (HwRunSubmission *self, const char *item, guint64 index)
{
  g_auto (GStrv) expanded =
            item != NULL ? hw_run_command_expand (self->command->arguments, item) : NULL;
  g_autofree char *line =
    hw_run_command_describe (item != NULL ? expanded : self->command->arguments);
  g_autofree char *meta = hw_run_record_dup_meta (self->record, index);
  g_autoptr (GString) data = g_string_new (NULL);
  HeadwayEvent *event;

  hw_json_slice_append_string (data, line, strlen (line));
  event = headway_event_new (self->topic, data->str);
  headway_event_set_meta (event, meta);
  return event;
}

static gboolean
write_rows (HwRunSubmission *self, const HwRunRow *rows, guint n_rows, int flags, GError **error)
{
  return hw_run_record_write (self->record, "jobs", flags, self->n_jobs * sizeof *rows, rows,
                              n_rows * sizeof *rows, error);
}

/* If this process dies between the two steps, the events have no row, and fail without effect. */
static gboolean
publish_and_bind (HwRunSubmission *self, GPtrArray *events, HwRunRow *rows, GError **error)
{
  guint64 first_id =
    headway_client_publish_events (self->queue->client, self->queue->name,
                                   (HeadwayEvent **) events->pdata, events->len, NULL, error);

  if (first_id == 0)
    return FALSE;
  for (guint i = 0; i < events->len; i++)
    rows[i].id = first_id + i;
  if (!write_rows (self, rows, events->len, O_DSYNC, error))
    {
      g_prefix_error (error, _ ("it is unknown whether job %s and later ones will run: "),
                      HW_CLI_NUMBER (first_id));
      return FALSE;
    }
  self->first_id = self->n_jobs > 0 ? self->first_id : first_id;
  self->last_id = first_id + events->len - 1;
  self->n_jobs += events->len;
  return TRUE;
}

static gboolean
publish (HwRunSubmission *self, GPtrArray *items, guint n_rows, GError **error)
{
  g_autofree HwRunRow *rows = g_new0 (HwRunRow, n_rows);
  g_autoptr (GPtrArray) events = g_ptr_array_new_with_free_func (g_object_unref);
  g_autoptr (GString) bytes = g_string_new (NULL);
  gboolean is_published;
  int lock;

  for (guint i = 0; i < n_rows; i++)
    {
      const char *item = items != NULL ? items->pdata[i] : NULL;

      g_ptr_array_add (events, create_event (self, item, self->n_jobs + i));
      if (item == NULL)
        continue;
      rows[i] = (HwRunRow){ 0, self->n_item_bytes + bytes->len, (guint32) strlen (item) };
      g_string_append (bytes, item);
    }
  if ((items != NULL && !hw_run_record_write (self->record, "items", O_DSYNC, self->n_item_bytes,
                                              bytes->str, bytes->len, error)) ||
      !write_rows (self, rows, n_rows, 0, error) ||
      (lock = hw_run_record_open (self->record, "jobs", O_RDWR, error)) < 0)
    return FALSE;
  hw_run_defer_suspension (TRUE);
  is_published = (flock (lock, LOCK_EX) == 0 || hw_run_set_file_error (self->record, error)) &&
                 publish_and_bind (self, events, rows, error);
  close (lock);
  hw_run_defer_suspension (FALSE);
  self->n_item_bytes += is_published ? bytes->len : 0;
  return is_published;
}

/* Sets @error to say whether waiting will help against @refusal. */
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

gboolean
hw_run_submission_add (HwRunSubmission *self, GPtrArray *items, GError **error)
{
  /* A rate limit may never accept so many at once. */
  guint n_rows = items == NULL         ? 1
                 : self->n_refused > 0 ? CLAMP (self->n_refused / 2, 1, items->len)
                                       : items->len;
  g_autoptr (GError) cause = NULL;

  /* A publish would create a closed bus again, and makes no job without the group. */
  if ((items != NULL || self->n_refused > 0) && !hw_run_queue_check (self->queue, error))
    return FALSE;
  if (publish (self, items, n_rows, &cause))
    {
      self->n_refused = 0;
      self->stuck_us = 0;
      if (items != NULL)
        g_ptr_array_remove_range (items, 0, n_rows);
      return hw_run_launch_worker (self->queue, error);
    }
  self->n_refused = n_rows;
  if (g_error_matches (cause, HEADWAY_ERROR, HEADWAY_ERROR_QUOTA_EXCEEDED))
    judge_refusal (self, cause, error);
  else
    g_propagate_error (error, g_steal_pointer (&cause));
  return FALSE;
}
