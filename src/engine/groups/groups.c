/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/error.h"
#include "engine/groups/private.h"

/* Publishes wait this long for the backlogs to be counted. */
#define DEFER_US ((gint64) 20 * G_USEC_PER_SEC)

static HwGroup *
group_at (const HwGroups *self, guint index)
{
  return g_ptr_array_index (self->list, index);
}

const GPtrArray *
hw_groups_list (const HwGroups *self)
{
  return self->list;
}

/* --- Running ---------------------------------------------------------------------------------- */

/* The callbacks of requests and publishers may delete a group, or close the bus. */
static void
on_work (gpointer owner, HwInstant now)
{
  HwGroups *self = g_rc_box_acquire (owner);
  gboolean has_more = hw_groups_scan (self);
  /* Queries, upgrades and deletions each get a slice, so that none can keep the others waiting. */
  gboolean may_slice = hw_groups_may_slice (self);
  gboolean may_upgrade = may_slice;

  if (!self->is_closed)
    has_more |= hw_groups_examine (self, hw_groups_get_first_kept (self));
  for (guint i = 0; i < self->list->len; i++)
    hw_group_send_reports (group_at (self, i));
  has_more |= hw_groups_run_queries (self);
  for (guint i = 0; i < self->list->len; i++)
    hw_group_dispatch (group_at (self, i));
  for (guint i = 0; i < self->list->len && may_upgrade; i++)
    may_upgrade = !hw_group_upgrade (group_at (self, i));
  if (may_slice)
    hw_groups_collect (self);
  has_more |= hw_capacity_resume (self, now);
  /* A task that is not due yet runs only after the main loop has had a turn. */
  if (has_more && !self->is_stopped)
    hw_tasks_add (self->tasks, &self->work, now.monotonic_us + 1, on_work, self);
  if (self->is_closed && !self->is_stopped && hw_groups_is_drained (self))
    self->host->drained (self->log->bus);
  hw_groups_unref (self);
}

static void
on_flush (gpointer self, HwInstant now)
{
  hw_groups_flush (self);
}

void
hw_groups_offer (HwGroups *self, HwEvent *event, gboolean is_seed, HwInstant now)
{
  self->tasks->now = now;
  self->capacity.unshared_bytes += hw_event_get_size (event);
  if (!is_seed)
    hw_groups_feed (self, event, event->id);
  for (guint i = 0; is_seed && i < self->list->len; i++)
    if (group_at (self, i)->next_id == event->id)
      group_at (self, i)->next_id++;
  if (self->log->first_id > self->examined_id)
    hw_groups_wake (self);
}

void
hw_groups_hold (HwGroups *self, HwEvent *event)
{
  if (hw_groups_examine (self, event->id + 1))
    hw_groups_wake (self);
  if (hw_groups_need (self, event->id))
    hw_log_hold (self->log, event);
}

guint64
hw_groups_measure_unfinished (const HwGroups *self)
{
  return self->is_scanning ? MAX (self->unfinished.bytes, self->log->stored_bytes)
                           : self->unfinished.bytes;
}

void
hw_groups_tick (HwGroups *self, HwInstant now)
{
  self->tasks->now = now;
  for (guint i = 0; i < self->list->len && !self->is_paused; i++)
    {
      HwGroup *group = group_at (self, i);

      /* Nothing tells a group that the budget has space again, or that a wait is over. */
      if (group->takes.length > 0 && (group->obstacle != NULL || group->n_suspects > 0))
        hw_groups_wake (self);
      hw_group_sweep_marks (group);
      hw_group_log_trouble (group, now);
      if (group->next_id - 1 > group->seen_id)
        hw_group_touch (group);
      if (!group->has_used_cache && !hw_log_reader_is_waiting (&group->cache.reader))
        hw_log_cache_clear (&group->cache);
      group->has_used_cache = FALSE;
    }
  if (!self->is_paused)
    hw_groups_expire_results (self);
  hw_groups_tick_queries (self, now);
  hw_groups_charge (self);
  if (hw_groups_get_first_kept (self) > self->examined_id)
    hw_groups_wake (self);
  if (self->capacity.deferred.length > 0)
    {
      g_autoptr (GError) error =
          g_error_new (HW_ERROR, HW_ERROR_UNAVAILABLE,
                       "the backlog of bus \"%s\" is still being read from the disk; try again",
                       self->log->name);

      hw_capacity_refuse (self, now.monotonic_us - DEFER_US, error);
    }
}

/* --- Pausing ---------------------------------------------------------------------------------- */

static void
cancel_tasks (HwGroups *self)
{
  hw_tasks_cancel (self->tasks, &self->work);
  hw_tasks_cancel (self->tasks, &self->alarm);
  hw_tasks_cancel (self->tasks, &self->flush);
}

gboolean
hw_groups_pause (HwGroups *self, const GError *error)
{
  gboolean is_busy = self->is_scanning || self->deleted->len > 0 || self->log->commits.length > 0;

  hw_groups_end_queries (self, NULL, error);
  for (guint i = 0; i < self->list->len; i++)
    {
      hw_group_end_takes (group_at (self, i), error);
      is_busy |= group_at (self, i)->outbox.n_publishing > 0;
    }
  if (is_busy && self->list->len + self->deleted->len + (guint) self->counts_unclaimed > 0)
    return FALSE;
  hw_groups_flush_now (self);
  self->is_paused = TRUE;
  cancel_tasks (self);
  return TRUE;
}

void
hw_groups_unpause (HwGroups *self)
{
  self->is_paused = FALSE;
  hw_groups_wake (self);
  hw_groups_schedule_flush (self, HW_FLUSH_US);
}

gboolean
hw_groups_is_paused (const HwGroups *self)
{
  return self->is_paused;
}

void
hw_groups_flush_now (HwGroups *self)
{
  if (!self->is_paused)
    hw_groups_flush (self);
}

/* --- The options of the bus ------------------------------------------------------------------- */

void
hw_groups_configure (HwGroups *self, const HwBusOptions *options)
{
  HwLog *log = self->log;
  gboolean has_moved = self->is_durable != hw_log_is_durable (log);
  gboolean was_queue = self->refuses;

  if (self->is_paused)
    return;
  self->is_durable = hw_log_is_durable (log);
  self->refuses = log->options.when_full == HW_WHEN_FULL_REFUSE;
  hw_groups_expect (self, options);
  hw_capacity_review (self);
  if (has_moved || was_queue != self->refuses)
    hw_groups_reexamine (self);
  /* Jobs may have changed since the last hw_groups_save(). */
  for (guint i = 0; i < self->list->len && self->is_saving; i++)
    hw_group_touch (group_at (self, i));
  self->is_saving = FALSE;
  if (!self->is_durable)
    g_ptr_array_set_size (self->obsolete, 0);
  /* The store applies a new retention before the change has ended. */
  if (options->when_full == HW_WHEN_FULL_REFUSE && !self->refuses && self->list->len == 0)
    self->unclaimed_id = hw_groups_get_first_kept (self);
  hw_groups_flush (self);
  hw_groups_wake (self);
}

void
hw_groups_resume (HwGroups *self, HwInstant now)
{
  self->tasks->now = now;
  self->is_paused = FALSE;
  self->unclaimed_id = CLAMP (self->stored_floor, 1, hw_groups_get_first_kept (self));
  for (guint i = 0; i < self->list->len; i++)
    {
      hw_group_seek (group_at (self, i), 1);
      if (group_at (self, i)->has_progress)
        continue;
      hw_group_count_unknown_loss (group_at (self, i));
      group_at (self, i)->unknown_id = self->log->last_id;
    }
  hw_groups_configure (self, &self->log->options);
}

/* --- Construction ----------------------------------------------------------------------------- */

static void
on_cache_ready (gpointer self)
{
  hw_groups_wake (self);
}

HwGroups *
hw_groups_new (HwLog *log, HwTasks *tasks, HwMetrics *metrics, const HwGroupsHost *host)
{
  HwGroups *self = g_rc_box_new (HwGroups);

  *self = (HwGroups){
    .log = hw_log_ref (log),
    .tasks = tasks,
    .metrics = metrics,
    .host = host,
    .list = g_ptr_array_new (),
    .deleted = g_ptr_array_new (),
    .is_durable = hw_log_is_durable (log),
    .refuses = log->options.when_full == HW_WHEN_FULL_REFUSE,
    .work.run = on_work,
    .alarm.run = on_work,
    .flush.run = on_flush,
    .unclaimed_id = G_MAXUINT64,
    .scanner.log = log,
    .scan_id = G_MAXUINT64,
    .examined_id = 1,
    .results = hw_id_tree_new (NULL),
    .released = g_array_new (FALSE, FALSE, sizeof (HwIdRange)),
    .obsolete = g_ptr_array_new_with_free_func (g_free),
  };
  hw_unfinished_init (&self->unfinished);
  hw_ranking_init (&self->ranking);
  hw_ranking_init (&self->result_ranking);
  hw_log_cache_init (&self->cache, log, on_cache_ready, self);
  self->cache.reader.reads_held = TRUE;
  return self;
}

void
hw_groups_close (HwGroups *self, const GError *error)
{
  self->is_closed = TRUE;
  hw_groups_end_queries (self, NULL, error);
  while (self->list->len > 0)
    {
      group_at (self, 0)->next_log_us = 0;
      hw_group_log_trouble (group_at (self, 0), self->tasks->now);
      hw_group_retire (group_at (self, 0), error);
    }
  hw_capacity_review (self);
  hw_capacity_refuse (self, G_MAXINT64, error);
}

gboolean
hw_groups_is_drained (const HwGroups *self)
{
  return self->is_stopped || self->deleted->len == 0;
}

static void
stop_group (gpointer data, gpointer error)
{
  HwGroup *self = data;
  HwReplyFunc deleted = self->deleted;

  hw_group_end_takes (self, error);
  for (GTreeNode *at = g_tree_node_first (self->jobs); at != NULL; at = g_tree_node_next (at))
    hw_tasks_cancel (self->groups->tasks, &((HwJob *) g_tree_node_value (at))->task);
  hw_log_cache_clear (&self->cache);
  self->next_log_us = 0;
  hw_group_log_trouble (self, self->groups->tasks->now);
  self->is_dirty |= self->next_id - 1 > self->seen_id;
  self->deleted = NULL;
  if (deleted != NULL)
    deleted (&(HwReply){ 0 }, NULL, self->deleted_data);
}

static void
stop (HwGroups *self, const GError *error)
{
  hw_groups_end_queries (self, NULL, error);
  hw_log_cache_clear (&self->cache);
  g_ptr_array_foreach (self->list, stop_group, (gpointer) error);
  g_ptr_array_foreach (self->deleted, stop_group, (gpointer) error);
  hw_groups_flush_now (self);
  for (guint i = 0; i < self->list->len && !self->is_durable && !self->is_scanning; i++)
    if (!hw_log_is_in_cluster (self->log))
      hw_group_put_stop (group_at (self, i));
  self->is_stopped = TRUE;
  self->stop_time = self->tasks->now;
  cancel_tasks (self);
  hw_log_reader_clear (&self->scanner);
}

/* The groups stay until the bus goes, because those in memory are saved later. */
void
hw_groups_stop (HwGroups *self)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (GError) unpublished = NULL;

  if (self->is_stopped)
    return;
  error = g_error_new_literal (HW_ERROR, HW_ERROR_UNAVAILABLE, "headwayd is stopping");
  unpublished = hw_error_new_stopping ();
  hw_capacity_refuse (self, G_MAXINT64, unpublished);
  stop (self, error);
}

void
hw_groups_discard (HwGroups *self, const GError *error)
{
  if (!self->is_stopped)
    stop (self, error);
  while (self->capacity.deferred.length > 0)
    self->host->publish (self->log->bus, hw_capacity_pop (self), self->stop_time);
  hw_groups_unref (self);
}
