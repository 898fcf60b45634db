/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/private.h"

#include <string.h>

#define RETRY_FACTOR 4

/* --- Workers --------------------------------------------------------------------------------- */

HwWorker *
hw_worker_get (HwGroup *group, const char *name)
{
  HwWorker *self = name != NULL ? g_hash_table_lookup (group->workers, name) : NULL;

  if (self == NULL)
    {
      self = g_new (HwWorker, 1);
      *self = (HwWorker){ .group = group, .name = g_strdup (name) };
      if (name != NULL)
        g_hash_table_insert (group->workers, self->name, self);
    }
  self->ref_count++;
  return self;
}

void
hw_worker_unref (HwWorker *self)
{
  if (--self->ref_count > 0)
    return;
  if (self->name != NULL)
    g_hash_table_remove (self->group->workers, self->name);
  g_free (self->name);
  g_free (self);
}

void
hw_job_set_worker (HwJob *self, HwWorker *worker)
{
  if (self->worker == worker)
    return;
  if (self->worker != NULL)
    g_queue_unlink (&self->worker->jobs, &self->worker_link);
  g_clear_pointer (&self->worker, hw_worker_unref);
  if (worker == NULL)
    return;
  self->worker = worker;
  worker->ref_count++;
  worker->has_held_several = worker->jobs.length > 0;
  g_queue_push_tail_link (&worker->jobs, &self->worker_link);
}

/* --- States ---------------------------------------------------------------------------------- */

static void
on_lease_expired (gpointer owner, HwInstant now)
{
  HwJob *self = owner;

  /* Any of the jobs that the worker held may have stopped it. */
  self->is_solo |= self->worker != NULL && self->worker->has_held_several;
  hw_job_fail (self, &(HwNackOptions){ .reason = "lease_expired", .delay_ms = HW_UNSET });
}

static void
on_retry_due (gpointer owner, HwInstant now)
{
  hw_job_set_state (owner, HW_JOB_WAITING);
}

static gsize
get_size (const HwJob *self)
{
  return self->event != NULL ? hw_event_get_size (self->event) : 0;
}

/* Takes the job out of the lists and counters of its state. enter_state() is the opposite. */
static void
leave_state (HwJob *self)
{
  HwJobQueue *queue = self->queue;
  HwGroup *group = queue->group;

  hw_job_queue_unschedule (queue);
  if (self->share != NULL)
    hw_copies_refund (&group->groups->copies, self);
  group->n_jobs[self->state]--;
  queue->n_retrying -= self->state == HW_JOB_RETRYING ? 1 : 0;
  if (hw_job_has_lease (self))
    {
      queue->n_leases--;
      group->leased_bytes -= get_size (self);
    }
  if (self->state == HW_JOB_FAILED)
    g_tree_remove (group->failed, &self->id);
  if (self->state == HW_JOB_WAITING)
    {
      g_tree_remove (queue->waiting, &self->id);
      g_tree_remove (group->waiting, &self->id);
    }
}

static void
enter_state (HwJob *self)
{
  HwJobQueue *queue = self->queue;
  HwGroup *group = queue->group;

  group->n_jobs[self->state]++;
  queue->n_retrying += self->state == HW_JOB_RETRYING ? 1 : 0;
  /* A job that is being worked on cannot be lost, so it takes none of the room for copies. */
  if (hw_job_has_lease (self))
    {
      queue->n_leases++;
      group->leased_bytes += get_size (self);
    }
  else if (self->is_copy)
    hw_copies_charge (&group->groups->copies, self);
  if (self->state == HW_JOB_FAILED)
    g_tree_insert (group->failed, &self->id, self);
  if (self->state == HW_JOB_WAITING)
    {
      g_tree_insert (queue->waiting, &self->id, self);
      g_tree_insert (group->waiting, &self->id, self);
    }
  hw_job_queue_schedule (queue);
}

void
hw_job_set_state (HwJob *self, HwJobState state)
{
  HwGroups *groups = self->queue->group->groups;
  HwTasks *tasks = groups->tasks;
  gint64 now_us = tasks->now.monotonic_us;

  leave_state (self);
  self->state = state;
  enter_state (self);
  hw_job_touch (self);
  if (hw_job_has_lease (self))
    {
      hw_tasks_add (tasks, &self->task, now_us + (gint64) self->lease_ms * 1000, on_lease_expired,
                    self);
      return;
    }
  hw_job_set_worker (self, NULL);
  hw_tasks_cancel (tasks, &self->task);
  if (state == HW_JOB_RETRYING)
    {
      /* The clock may have been set back since a stored pause began. */
      gint64 pause_ms = CLAMP (self->time_ms - tasks->now.real_us / 1000, 0, HW_LEASE_MS_MAX);

      hw_tasks_add (tasks, &self->task, now_us + pause_ms * 1000, on_retry_due, self);
    }
  if (self->is_copy)
    hw_groups_wake (groups);
}

void
hw_job_set_event (HwJob *self, HwEvent *event)
{
  leave_state (self);
  self->event = hw_event_ref (event);
  enter_state (self);
}

void
hw_job_make_copy (HwJob *self)
{
  HwGroup *group = self->queue->group;

  leave_state (self);
  g_tree_remove (group->logged, &self->id);
  g_tree_insert (group->copies, &self->id, self);
  self->is_copy = TRUE;
  enter_state (self);
  hw_job_touch (self);
}

/* --- Life cycle ------------------------------------------------------------------------------ */

HwJob *
hw_job_new (HwJobQueue *queue, guint64 id, HwEvent *event)
{
  HwJob *self = g_new (HwJob, 1);

  *self = (HwJob){ .id = id, .queue = queue, .event = event != NULL ? hw_event_ref (event) : NULL };
  self->worker_link.data = self;
  g_tree_insert (queue->group->logged, &self->id, self);
  hw_job_queue_unschedule (queue);
  queue->n_jobs++;
  enter_state (self);
  return self;
}

void
hw_job_free (HwJob *self)
{
  HwGroup *group = self->queue->group;

  leave_state (self);
  self->queue->n_jobs--;
  hw_job_queue_schedule (self->queue);
  g_tree_remove (self->is_copy ? group->copies : group->logged, &self->id);
  hw_job_set_worker (self, NULL);
  hw_tasks_cancel (group->groups->tasks, &self->task);
  if (self->dirty_link.data != NULL)
    g_queue_unlink (&group->dirty_jobs, &self->dirty_link);
  g_clear_pointer (&self->event, hw_event_unref);
  g_free (self->reason);
  g_free (self);
}

HwJob *
hw_job_find (const HwGroup *group, guint64 id)
{
  HwJob *job = g_tree_lookup (group->logged, &id);

  return job != NULL ? job : g_tree_lookup (group->copies, &id);
}

/* Returns: whether the job was still unfinished. */
static gboolean
remove_job (HwJob *self)
{
  HwGroups *groups = self->queue->group->groups;
  g_autoptr (HwEvent) event = self->event != NULL ? hw_event_ref (self->event) : NULL;
  gboolean was_unfinished = self->state != HW_JOB_OVERTAKEN;

  hw_job_unsave (self);
  hw_job_free (self);
  if (was_unfinished && event != NULL)
    hw_quota_refund (groups, event);
  return was_unfinished;
}

void
hw_job_finish (HwJob *self)
{
  HwGroup *group = self->queue->group;

  if (remove_job (self))
    hw_group_count_done (group);
}

void
hw_job_lose (HwJob *self)
{
  HwGroup *group = self->queue->group;

  hw_group_count_lost (group, remove_job (self) ? 1 : 0);
}

void
hw_job_release (HwJob *self)
{
  if (self->state == HW_JOB_OVERTAKEN)
    {
      hw_job_finish (self);
      return;
    }
  self->attempts--;
  hw_job_set_state (self, HW_JOB_WAITING);
}

static gint64
get_pause_ms (const HwJob *self)
{
  gint64 pause_ms = self->queue->group->options.retry_ms;

  for (guint i = 1; i < self->attempts && pause_ms < HW_GROUP_RETRY_MS_MAX; i++)
    pause_ms *= RETRY_FACTOR;
  return MIN (pause_ms, HW_GROUP_RETRY_MS_MAX);
}

/* Returns: (transfer full): @reason, shortened between two characters. */
static char *
shorten (const char *reason)
{
  const char *end;

  g_utf8_validate_len (reason, strnlen (reason, HW_REASON_MAX), &end);
  return g_strndup (reason, (gsize) (end - reason));
}

void
hw_job_fail (HwJob *self, const HwNackOptions *options)
{
  HwGroup *group = self->queue->group;

  if (self->state == HW_JOB_OVERTAKEN)
    {
      hw_job_finish (self);
      return;
    }
  g_free (self->reason);
  self->reason = options->reason != NULL ? shorten (options->reason) : NULL;
  self->time_ms = group->groups->tasks->now.real_us / 1000;
  if (options->is_final || self->attempts >= group->options.attempts)
    {
      hw_job_set_state (self, HW_JOB_FAILED);
      return;
    }
  self->time_ms += options->delay_ms != HW_UNSET ? options->delay_ms : get_pause_ms (self);
  hw_job_set_state (self, HW_JOB_RETRYING);
}
