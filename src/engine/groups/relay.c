/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Publishes the reports in the outbox of a group once their outcomes are committed, and deletes
 * them when the other bus has them. One batch is in progress at a time, so they keep their order.
 */
#include "config.h"

#include "base/error.h"
#include "engine/groups/private.h"

#include <string.h>

#define BATCH_REPORTS_MAX 256
#define BATCH_BYTES_MAX   ((gsize) 256 * 1024)

#define RETRY_MS 100

/* One report can get a whole batch refused, so a batch is halved until that one is alone. */
static void
on_published (HwBatch *batch, const GError *error, gpointer user_data)
{
  HwGroup *self = user_data;
  HwGroups *groups = self->groups;
  HwOutbox *outbox = &self->outbox;
  guint n = outbox->n_publishing;
  gboolean is_refused = error != NULL && hw_error_is_temporary (error);
  gboolean is_settled;

  outbox->n_publishing = 0;
  is_settled = error == NULL || error->code == HW_ERROR_NO_SUCH_BUS || (n == 1 && !is_refused);
  outbox->batch_max = is_settled ? MIN (outbox->batch_max * 2, BATCH_REPORTS_MAX) : MAX (n / 2, 1);
  for (; is_settled && n > 0; n--)
    {
      if (error != NULL)
        hw_group_count_dropped_report (self, error);
      hw_group_remove_first_report (self);
    }
  /* Otherwise the next start would publish them again. */
  if (groups->is_stopped)
    hw_group_put_deletions (self);
  else
    {
      gint64 pause_ms =
        is_refused ? MAX (hw_error_get_details (error)->retry_after_ms, RETRY_MS) : 0;

      if (!is_refused || outbox->refused_us == 0)
        outbox->refused_us = is_refused ? groups->tasks->now.monotonic_us : 0;
      outbox->paused_until_us = groups->tasks->now.monotonic_us + pause_ms * 1000 + 1;
      hw_groups_wake_at (groups, outbox->paused_until_us);
    }
  hw_groups_unref (groups);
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
  self->outbox.n_publishing++;
}

/* Returns: whether the outcome of @report is committed. If not, the group is woken when it may be.
 */
static gboolean
await_commit (HwGroups *groups, const HwReport *report)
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
