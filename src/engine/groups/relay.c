/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/relay.h"

#include "base/error.h"
#include "engine/groups/reports.h"
#include "engine/log/store.h"

#include <string.h>

#define BATCH_REPORTS_MAX 256
#define BATCH_BYTES_MAX   ((gsize) 256 * 1024)

#define RETRY_MS 100

static void
put_deletion (const char *name, char *text, gpointer log)
{
  hw_store_put_record (((HwLog *) log)->store, log, HW_RECORD_OF_LOG, name, text);
}

/* One report can get a whole batch refused, so a batch is halved until that one is alone. */
static void
on_published (HwBatch *batch, const GError *error, gpointer user_data)
{
  HwGroup *self = user_data;
  HwGroups *groups = self->groups;
  HwRelay *relay = self->relay;
  guint n = relay->n_publishing;
  gboolean is_refused = error != NULL && hw_error_is_temporary (error);
  gboolean is_settled;

  relay->n_publishing = 0;
  is_settled = error == NULL || error->code == HW_ERROR_NO_SUCH_BUS || (n == 1 && !is_refused);
  relay->batch_max = is_settled ? MIN (relay->batch_max * 2, BATCH_REPORTS_MAX) : MAX (n / 2, 1);
  for (; is_settled && n > 0; n--)
    hw_group_remove_first_report (self, error);
  /* Otherwise the next start would publish them again. */
  if (groups->is_stopped && hw_log_is_durable (groups->log) &&
      hw_groups_save_deletions (groups, put_deletion, groups->log))
    hw_log_commit (groups->log, NULL, NULL);
  if (!groups->is_stopped)
    {
      gint64 pause_ms =
        is_refused ? MAX (hw_error_get_details (error)->retry_after_ms, RETRY_MS) : 0;

      if (!is_refused || relay->refused_us == 0)
        relay->refused_us = is_refused ? groups->tasks->now.monotonic_us : 0;
      relay->paused_until_us = groups->tasks->now.monotonic_us + pause_ms * 1000 + 1;
      hw_groups_schedule (groups, &groups->alarm, relay->paused_until_us);
    }
  hw_groups_release (groups);
}

static void
add_event (HwGroup *self, HwBatch *batch, const HwReport *report, HwPrincipal *principal)
{
  const HwPublication publication = {
    .topic = report->topic,
    .type = hw_report_types[report->type],
    .principal = principal,
    .data = report->data,
    .data_length = strlen (report->data),
  };
  g_autoptr (GError) error = NULL;
  HwEvent *event = hw_event_new (&publication, HW_EVENT_CEILING, self->groups->tasks->now, &error);

  if (event != NULL)
    hw_batch_add (batch, event);
  else
    hw_group_count_dropped_report (self, error);
  self->relay->n_publishing++;
}

void
hw_group_send_reports (HwGroup *self)
{
  HwGroups *groups = self->groups;
  HwRelay *relay = self->relay;
  g_autoptr (HwPrincipal) principal = NULL;
  HwBatch *batch;

  if (hw_group_count_reports (self) == 0 || relay->n_publishing > 0 || self->n_commits > 0)
    return;
  if (self->reporter == NULL)
    {
      for (guint i = 0; i < HW_SLICE_JOBS && hw_group_count_reports (self) > 0; i++)
        hw_group_remove_first_report (self, NULL);
      relay->paused_until_us = groups->tasks->now.monotonic_us + 1;
    }
  if (groups->tasks->now.monotonic_us < relay->paused_until_us)
    {
      hw_groups_schedule (groups, &groups->alarm, relay->paused_until_us);
      return;
    }
  if (!hw_groups_has_committed (groups,
                                ((HwReport *) hw_tree_peek (self->reports->waiting))->flush))
    return;
  principal = hw_saved_caller_dup_principal (self->reporter, groups->log->system->table);
  batch = hw_batch_new (1, on_published, self);
  for (GTreeNode *at = g_tree_node_first (self->reports->waiting);
       at != NULL && relay->n_publishing < relay->batch_max && batch->weight < BATCH_BYTES_MAX &&
       hw_groups_has_committed (groups, ((HwReport *) g_tree_node_value (at))->flush);
       at = g_tree_node_next (at))
    add_event (self, batch, g_tree_node_value (at), principal);
  g_rc_box_acquire (groups);
  if (batch->events->len > 0)
    groups->host->report (groups->log->bus, self->reporter, self->options.report_to, batch,
                          groups->tasks->now);
  else
    hw_batch_finish (batch, NULL);
}

gboolean
hw_group_drain_reports (HwGroup *self)
{
  g_autoptr (GError) error =
               g_error_new_literal (HW_ERROR, HW_ERROR_NO_SUCH_GROUP, "the group was deleted");

  if (self->relay->n_publishing > 0 || (hw_group_count_reports (self) > 0 &&
                                        self->relay->refused_us == 0 && !self->groups->is_closed))
    {
      hw_group_send_reports (self);
      return FALSE;
    }
  while (hw_group_count_reports (self) > 0)
    hw_group_remove_first_report (self, error);
  return TRUE;
}
