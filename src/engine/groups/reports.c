/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A transactional outbox. The report of an outcome is stored in the commit that has the outcome,
 * published after that commit, and deleted when the other bus has it. One batch is in progress at a
 * time, so reports keep their order. The record has a line with type and topic, and then the data.
 */
#include "config.h"

#include "base/error.h"
#include "base/names.h"
#include "engine/groups/private.h"

#include <string.h>

#define BATCH_REPORTS_MAX 256
#define BATCH_BYTES_MAX   ((gsize) 256 * 1024)

/* Reports without a guarantee are left out while this many are waiting. */
#define OPTIONAL_MAX (HW_REPORTS_MAX / 2)

#define RETRY_MS 100

/* Both are indexed by HwReportType. */
static const char *const types[] = { "job_started", "job_progress", "job_retrying",
                                     "job_done",    "job_failed",   "job_cancelled",
                                     NULL };
static const char *const details[] = { NULL, "progress", "reason", "result", "reason", "reason" };

typedef struct
{
  HwGroupRecord record;
  HwReportType type;
  guint64 flush; /* has its outcome */
  char *topic;   /* owned, as is the next */
  char *data;
} Report;

/* --- The outbox ------------------------------------------------------------------------------ */

static char *
print_report (const HwGroupRecord *record)
{
  const Report *self = (const Report *) record;

  return g_strdup_printf ("%s\t%s\n%s", types[self->type], self->topic, self->data);
}

static gsize
measure (const Report *self)
{
  return strlen (self->topic) + strlen (self->data);
}

static Report *
add (HwGroup *group, guint64 number, HwReportType type, const char *topic, const char *data)
{
  static const HwGroupRecordKind kind = { "report", print_report };
  Report *self = g_new (Report, 1);

  *self = (Report){
    { number, type >= HW_REPORT_DONE ? &kind : NULL }, type, 0, g_strdup (topic), g_strdup (data)
  };
  g_tree_insert (group->outbox.waiting, &self->record.number, self);
  group->outbox.last_number = MAX (group->outbox.last_number, number);
  group->report_bytes += measure (self);
  return self;
}

void
hw_group_remove_first_report (HwGroup *self)
{
  Report *first = hw_tree_peek (self->outbox.waiting);

  hw_group_delete_record (self, &first->record);
  g_tree_remove (self->outbox.waiting, &first->record.number);
  self->report_bytes -= measure (first);
  g_free (first->topic);
  g_free (first->data);
  g_free (first);
}

static void
count_dropped (HwGroup *self, const GError *error)
{
  self->outbox.n_dropped++;
  if (self->outbox.n_unlogged++ == 0)
    self->outbox.refusal = g_strdup (error->message);
  if (!self->groups->is_stopped)
    hw_metrics_add (self->groups->metrics, HW_METRIC_REPORTS_DROPPED, 1);
  hw_group_touch (self);
}

gboolean
hw_group_load_report (HwGroup *self, guint64 number, const char *text)
{
  g_auto (GStrv) parts = g_strsplit_set (text, "\t\n", 3);
  guint type = g_strv_length (parts) == 3 ? hw_name_find (types, parts[0]) : 0;

  if (type < HW_REPORT_DONE || types[type] == NULL)
    return FALSE;
  add (self, number, type, parts[1], parts[2])->record.is_saved = self->groups->is_durable;
  return TRUE;
}

/* --- New reports ----------------------------------------------------------------------------- */

/* Returns: (transfer full): the data up to its closing brace. */
static GString *
begin_data (const HwGroup *group, const HwJob *job)
{
  const char *principal = job->origin.principal != NULL ? job->origin.principal->name : "";
  GString *data = g_string_new (NULL);

  /* The names of buses and groups need no escaping. */
  g_string_printf (data,
                   "{\"bus\":\"%s\",\"group\":\"%s\",\"id\":%" G_GUINT64_FORMAT ",\"principal\":",
                   group->groups->log->name, group->name, job->id);
  hw_json_append_string (data, principal, strlen (principal));
  g_string_append_printf (data, ",\"attempts\":%u", job->attempts);
  return data;
}

static gboolean
afford (HwGroup *group, const GString *data, GError **error)
{
  return hw_group_afford (group, hw_group_measure_texts (group, 1, data->len), HW_PRIORITY_LEASE,
                          error);
}

/* A report is better without its detail than not at all. */
static void
append_detail (HwGroup *group, GString *data, HwReportType type, const char *detail)
{
  const HwLimits *limits = group->groups->log->usage.budget->limits;
  gsize length = data->len;

  g_string_append_printf (data, ",\"%s\":", details[type]);
  if (g_str_equal (details[type], "reason"))
    hw_json_append_string (data, detail, strlen (detail));
  else
    g_string_append (data, detail);
  if ((limits == NULL || data->len + HW_TOPIC_MAX < limits->event_max_bytes) &&
      afford (group, data, NULL))
    return;
  g_string_append (g_string_truncate (data, length),
                   type == HW_REPORT_DONE ? ",\"resultExpired\":true" : "");
}

void
hw_group_add_report (HwGroup *self, const HwJob *job, HwReportType type, const char *detail)
{
  g_autoptr (GString) data = NULL;
  g_autoptr (GError) error = NULL;
  Report *report;

  if (self->is_deleted ||
      (type < HW_REPORT_DONE && g_tree_nnodes (self->outbox.waiting) >= OPTIONAL_MAX))
    return;
  data = begin_data (self, job);
  /* The report of a job that has run takes the place of that job, so it is always affordable. */
  if ((type < HW_REPORT_DONE || job->attempts == 0) && !afford (self, data, &error))
    {
      if (type >= HW_REPORT_DONE)
        count_dropped (self, error);
      return;
    }
  if (detail != NULL)
    append_detail (self, data, type, detail);
  report = add (self, self->outbox.last_number + 1, type,
                job->origin.topic != NULL ? job->origin.topic : types[type],
                g_string_append_c (data, '}')->str);
  report->flush =
    type >= HW_REPORT_DONE && self->groups->is_durable ? self->groups->n_flushes + 1 : 0;
  hw_group_touch_record (self, &report->record);
  hw_groups_wake (self->groups);
}

/* --- Publishing ------------------------------------------------------------------------------ */

static gboolean
is_temporary (const GError *error)
{
  return error->code == HW_ERROR_BUS_FULL || error->code == HW_ERROR_UNAVAILABLE ||
         error->code == HW_ERROR_RATE_LIMITED || error->code == HW_ERROR_BUSY ||
         error->code == HW_ERROR_CLOSED;
}

/* A batch is refused as a whole, so it is halved until it is accepted or has a single report. */
static void
on_published (HwBatch *batch, const GError *error, gpointer user_data)
{
  HwGroup *self = user_data;
  HwGroups *groups = self->groups;
  HwOutbox *outbox = &self->outbox;
  guint n = outbox->n_publishing;

  outbox->n_publishing = 0;
  outbox->is_refused = error != NULL && is_temporary (error);
  outbox->batch_max =
    error == NULL ? MIN (outbox->batch_max * 2, BATCH_REPORTS_MAX) : MAX (n / 2, 1);
  if (error != NULL && (n > 1 || outbox->is_refused))
    n = 0;
  else if (error != NULL)
    count_dropped (self, error);
  while (n-- > 0)
    hw_group_remove_first_report (self);
  /* Otherwise the next start would publish them again. */
  if (groups->is_stopped)
    hw_group_put_deletions (self);
  else
    {
      gint64 pause_ms =
        outbox->is_refused ? MAX (hw_error_get_details (error)->retry_after_ms, RETRY_MS) : 0;

      outbox->paused_until_us = groups->tasks->now.monotonic_us + pause_ms * 1000 + 1;
      hw_groups_wake_at (groups, outbox->paused_until_us);
    }
  hw_groups_unref (groups);
}

static void
add_event (HwGroup *self, HwBatch *batch, const Report *report, HwPrincipal *principal)
{
  const HwPublication publication = {
    .topic = report->topic,
    .type = types[report->type],
    .principal = principal,
    .data = report->data,
    .data_length = strlen (report->data),
  };
  g_autoptr (GError) error = NULL;
  HwEvent *event = hw_event_new (&publication, HW_EVENT_CEILING, self->groups->tasks->now, &error);

  if (event != NULL)
    hw_batch_add (batch, event);
  else
    count_dropped (self, error);
  self->outbox.n_publishing++;
}

/* Returns: whether the outcome of @report is committed. If not, the group is woken when it may be.
 */
static gboolean
await_commit (HwGroups *groups, const Report *report)
{
  if (report->flush <= groups->n_committed)
    return TRUE;
  if (groups->awaited_flush < report->flush || groups->awaited_flush <= groups->n_answered)
    hw_groups_await_flush (groups, HW_FLUSH_US);
  return FALSE;
}

void
hw_group_send_reports (HwGroup *self)
{
  HwGroups *groups = self->groups;
  HwOutbox *outbox = &self->outbox;
  g_autoptr (HwPrincipal) principal = NULL;
  HwBatch *batch;

  if (g_tree_nnodes (outbox->waiting) == 0 || outbox->n_publishing > 0 || self->n_commits > 0)
    return;
  if (outbox->reporter == NULL)
    {
      for (guint i = 0; i < HW_SLICE_JOBS && g_tree_nnodes (outbox->waiting) > 0; i++)
        hw_group_remove_first_report (self);
      outbox->paused_until_us = groups->tasks->now.monotonic_us + 1;
    }
  if (groups->tasks->now.monotonic_us < outbox->paused_until_us)
    {
      hw_groups_wake_at (groups, outbox->paused_until_us);
      return;
    }
  if (!await_commit (groups, hw_tree_peek (outbox->waiting)))
    return;
  principal = hw_saved_caller_dup_principal (outbox->reporter, groups->log->system->table);
  batch = hw_batch_new (1, on_published, self);
  for (GTreeNode *at = g_tree_node_first (outbox->waiting);
       at != NULL && outbox->n_publishing < outbox->batch_max && batch->weight < BATCH_BYTES_MAX &&
       await_commit (groups, g_tree_node_value (at));
       at = g_tree_node_next (at))
    add_event (self, batch, g_tree_node_value (at), principal);
  g_rc_box_acquire (groups);
  if (batch->events->len > 0)
    groups->host->report (groups->log->bus, outbox->reporter, self->options.report_to, batch,
                          groups->tasks->now);
  else
    hw_batch_finish (batch, NULL);
}
