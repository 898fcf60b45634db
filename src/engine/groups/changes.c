/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Notes what has changed, for the store, the workers and the journal, and schedules the tasks that
 * act on it. */
#include "config.h"

#include "engine/groups/private.h"
#include "engine/log/store.h"

#define LOG_INTERVAL_US ((gint64) 60 * G_USEC_PER_SEC)

/* --- Tasks ----------------------------------------------------------------------------------- */

static void
schedule (HwGroups *self, HwTask *task, gint64 at_us)
{
  if (!self->is_stopped && !self->is_paused && !hw_task_is_due_by (task, at_us))
    hw_tasks_add (self->tasks, task, at_us, task->run, self);
}

void
hw_groups_wake (HwGroups *self)
{
  if (!hw_timer_is_set (&self->work.timer))
    schedule (self, &self->work, 0);
}

void
hw_groups_wake_at (HwGroups *self, gint64 at_us)
{
  schedule (self, &self->alarm, at_us);
}

void
hw_groups_schedule_flush (HwGroups *self, gint64 delay_us)
{
  if (!self->is_stopped)
    schedule (self, &self->flush, self->tasks->now.monotonic_us + delay_us);
}

guint64
hw_groups_await_flush (HwGroups *self, gint64 delay_us)
{
  hw_groups_schedule_flush (self, delay_us);
  return self->awaited_flush = self->n_flushes + 1;
}

gboolean
hw_groups_may_slice (const HwGroups *self)
{
  return self->n_answered >= self->slice_flush;
}

void
hw_groups_end_slice (HwGroups *self)
{
  self->slice_flush = self->n_flushes + 1;
  /* A task that is not due yet runs only after the main loop has had a turn. */
  hw_groups_schedule_flush (self, 1);
}

/* --- Records --------------------------------------------------------------------------------- */

void
hw_group_touch (HwGroup *self)
{
  /* Most of the ids belong to jobs that have been finished since, and need no record. */
  guint n_jobs = MIN (self->dirty_jobs->len, (guint) g_tree_nnodes (self->jobs));
  gboolean is_large =
    n_jobs + self->dirty_queues.length + self->dirty_records.length + self->groups->obsolete->len >=
    HW_SLICE_JOBS;

  self->is_dirty = TRUE;
  hw_groups_schedule_flush (self->groups, is_large && self->groups->is_durable ? 1 : HW_FLUSH_US);
}

static gboolean
has_records (const HwGroup *self)
{
  return (self->groups->is_durable || self->groups->is_saving) && !self->groups->is_closed;
}

void
hw_job_queue_touch (HwJobQueue *self)
{
  if (self->dirty_link.data == NULL && has_records (self->group) && !self->group->is_deleted)
    {
      self->dirty_link.data = self;
      g_queue_push_tail_link (&self->group->dirty_queues, &self->dirty_link);
    }
  hw_group_touch (self->group);
}

void
hw_job_touch (HwJob *self)
{
  HwGroup *group = self->queue->group;

  if (!self->is_dirty && has_records (group) && !group->is_deleted)
    {
      self->is_dirty = TRUE;
      g_array_append_val (group->dirty_jobs, self->id);
    }
  hw_group_touch (group);
}

void
hw_group_touch_record (HwGroup *self, HwGroupRecord *record)
{
  if (record->dirty_link.data == NULL && record->kind != NULL && has_records (self))
    {
      record->dirty_link.data = record;
      g_queue_push_tail_link (&self->dirty_records, &record->dirty_link);
    }
  hw_group_touch (self);
}

char *
hw_group_name_record (const HwGroup *self, const HwGroupRecord *record)
{
  return g_strdup_printf ("%s %s %" G_GUINT64_FORMAT, self->name, record->kind->name,
                          record->number);
}

void
hw_group_delete_record (HwGroup *self, HwGroupRecord *record)
{
  if (record->dirty_link.data != NULL)
    g_queue_unlink (&self->dirty_records, &record->dirty_link);
  if (record->is_saved && has_records (self))
    g_ptr_array_add (self->groups->obsolete, hw_group_name_record (self, record));
  hw_group_touch (self);
}

char *
hw_group_name_head (const HwGroup *self)
{
  return g_strconcat (self->name, " head", NULL);
}

char *
hw_job_queue_name_record (const HwJobQueue *self)
{
  return g_strconcat (self->group->name, " queue ", self->name, NULL);
}

char *
hw_job_name_record (const HwJob *self)
{
  return g_strdup_printf ("%s job %" G_GUINT64_FORMAT, self->queue->group->name, self->id);
}

void
hw_job_queue_delete_record (HwJobQueue *self)
{
  if (self->is_saved && has_records (self->group))
    g_ptr_array_add (self->group->groups->obsolete, hw_job_queue_name_record (self));
}

void
hw_job_delete_record (HwJob *self)
{
  HwGroup *group = self->queue->group;

  if (self->is_saved && has_records (group))
    g_ptr_array_add (group->groups->obsolete, hw_job_name_record (self));
  hw_group_touch (group);
}

void
hw_group_delete_head (HwGroup *self)
{
  if (has_records (self))
    g_ptr_array_add (self->groups->obsolete, hw_group_name_head (self));
}

void
hw_group_put_deletions (HwGroup *self)
{
  HwGroups *groups = self->groups;
  HwLog *log = groups->log;

  if (!hw_log_is_durable (log))
    return;
  for (guint i = 0; i < groups->obsolete->len; i++)
    hw_store_put_record (log->store, log, HW_RECORD_OF_LOG, groups->obsolete->pdata[i], NULL);
  g_ptr_array_set_size (groups->obsolete, 0);
  hw_log_commit (log, NULL, NULL);
}

/* --- Events ---------------------------------------------------------------------------------- */

void
hw_groups_ref_event (HwGroups *self, const HwEvent *event)
{
  if (!hw_unfinished_ref (&self->unfinished, event) || event->id >= self->examined_id)
    return;
  self->n_held++;
  self->held_bytes += hw_event_get_size (event);
}

void
hw_groups_unref_event (HwGroups *self, guint64 id)
{
  gsize size;

  if (!hw_unfinished_unref (&self->unfinished, id, &size) || id >= self->examined_id)
    return;
  self->n_held--;
  self->held_bytes -= size;
  hw_groups_release_range (self, (HwIdRange){ id, id });
}

/* The store may delete an event only with the records that say that its jobs are finished. */
void
hw_groups_release_range (HwGroups *self, HwIdRange range)
{
  GArray *released = self->released;
  HwIdRange *last =
    released->len > 0 ? &g_array_index (released, HwIdRange, released->len - 1) : NULL;

  hw_log_release (self->log, range);
  if (!self->is_durable || self->is_closed)
    return;
  if (last != NULL && last->last_id + 1 == range.first_id)
    last->last_id = range.last_id;
  else
    g_array_append_val (released, range);
  hw_groups_schedule_flush (self, HW_FLUSH_US);
}

/* --- Outcomes -------------------------------------------------------------------------------- */

void
hw_group_count_done (HwGroup *self)
{
  self->n_done++;
  hw_metrics_add (self->groups->metrics, HW_METRIC_JOBS_DONE, 1);
}

static void
announce_loss (HwGroup *self)
{
  hw_group_touch (self);
  if (self->takes.length > 0)
    hw_groups_wake (self->groups);
}

void
hw_group_count_lost (HwGroup *self, guint64 n)
{
  if (n == 0)
    return;
  self->n_lost += n;
  self->n_unreported += n;
  self->n_unlogged += n;
  hw_metrics_add (self->groups->metrics, HW_METRIC_JOBS_LOST, (gint64) n);
  announce_loss (self);
}

void
hw_group_count_unknown_loss (HwGroup *self)
{
  if (!self->has_unlogged_loss)
    hw_metrics_add (self->groups->metrics, HW_METRIC_JOBS_LOST_UNKNOWN, 1);
  self->has_unknown_loss = self->has_unreported_loss = self->has_unlogged_loss = TRUE;
  announce_loss (self);
}

void
hw_group_log_trouble (HwGroup *self, HwInstant now)
{
  const char *bus = self->groups->log->name;

  if (now.monotonic_us < self->next_log_us ||
      (self->n_unlogged == 0 && !self->has_unlogged_loss && self->obstacle == NULL &&
       self->outbox.n_unlogged == 0))
    return;
  if (self->has_unlogged_loss)
    g_warning ("group \"%s\" of bus \"%s\" may have lost jobs: the bus has lost events that the "
               "group had not finished",
               self->name, bus);
  if (self->n_unlogged > 0)
    g_warning ("group \"%s\" of bus \"%s\" has lost %" G_GUINT64_FORMAT " job%s because %s; a "
               "durable bus with when-full \"refuse\" keeps them",
               self->name, bus, self->n_unlogged, self->n_unlogged > 1 ? "s" : "",
               self->groups->is_durable
                 ? "the events were removed first"
                 : "the bus is in memory, and was full or went through a reboot");
  if (self->obstacle != NULL)
    g_warning ("group \"%s\" of bus \"%s\" starts no further job until others are finished or "
               "discarded: %s",
               self->name, bus, self->obstacle);
  if (self->outbox.n_unlogged > 0)
    g_warning ("group \"%s\" of bus \"%s\" has dropped %" G_GUINT64_FORMAT " report%s: %s",
               self->name, bus, self->outbox.n_unlogged, self->outbox.n_unlogged > 1 ? "s" : "",
               self->outbox.refusal);
  self->outbox.n_unlogged = 0;
  g_clear_pointer (&self->outbox.refusal, g_free);
  g_clear_pointer (&self->obstacle, g_free);
  self->n_unlogged = 0;
  self->has_unlogged_loss = FALSE;
  self->next_log_us = now.monotonic_us + LOG_INTERVAL_US;
}
