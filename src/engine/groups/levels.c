/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/levels.h"

#include "engine/groups/costs.h"
#include "engine/groups/held.h"
#include "engine/groups/order.h"
#include "engine/groups/reports.h"
#include "engine/groups/watches.h"

/* A single old job keeps the ack floor low, and with it idle queues pinned. Once this many are
 * pinned, finished jobs get marks instead, which take far less space than their queues would. */
#define PINNED_MAX 256

/* The bytes of a level. The cost of a queue already includes its level of priority 0. */
#define LEVEL_MEMORY 208

/* Returns: (nullable). */
static HwJobLevel *
get_level (const HwJobQueue *self, int priority)
{
  HwJobLevel *level = self->levels;

  while (level != NULL && level->priority != priority)
    level = level->next;
  return level;
}

/* If a job is older than the first entry in the level of its priority, it arrived when the budget
 * had no room for that level, and so waits in level 0. */
HwJobLevel *
hw_job_queue_find_level (const HwJobQueue *self, const HwEvent *event)
{
  HwJobLevel *level = get_level (self, hw_order_get_priority (self, event));

  return level != NULL && level->backlog.first.id <= event->id ? level : get_level (self, 0);
}

/* Returns: the priority of the level for @event, which is 0 if the budget has little room for a new
 * level. A level costs as much as dozens of waiting jobs, and the owner of the group pays for it.
 * Like a new queue, it must not use up the room that the jobs of other publishers need. */
static int
choose_priority (HwJobQueue *self, const HwEvent *event)
{
  int priority = hw_order_get_priority (self, event);

  if (priority == 0 || get_level (self, priority) != NULL ||
      hw_group_afford (self->group, HW_COST_UNSTORED, 0, LEVEL_MEMORY, HW_PRIORITY_OPTIONAL, NULL))
    return priority;
  hw_group_add_trouble (self->group, HW_TROUBLE_PRIORITIES, 1, NULL);
  return 0;
}

/* Returns: the pointer to the first level that is at most as urgent as @priority. */
static HwJobLevel **
find_place (HwJobQueue *self, int priority)
{
  HwJobLevel **place = &self->levels;

  while (*place != NULL && (*place)->priority > priority)
    place = &(*place)->next;
  return place;
}

static void
count_entries (HwJobQueue *self, gint64 n)
{
  self->n_entries += (guint64) n;
  hw_costs_add (self->group->costs, HW_COST_BACKLOG, n, 0);
}

HwJobLevel *
hw_job_queue_push (HwJobQueue *self, const HwEvent *event)
{
  HwGroup *group = self->group;
  int priority = choose_priority (self, event);
  HwJobLevel **place = find_place (self, priority);
  HwJobLevel *level = *place;

  if (level == NULL || level->priority != priority)
    {
      level = g_new (HwJobLevel, 1);
      *level = (HwJobLevel){ .queue = self, .next = *place, .priority = priority };
      *place = level;
      hw_costs_add (group->costs, HW_COST_UNSTORED, 0, priority != 0 ? LEVEL_MEMORY : 0);
    }
  hw_backlog_push (&level->backlog, (HwBacklogEntry){ event->id, hw_event_get_size (event),
                                                      hw_event_get_timestamp (event) / 1000 });
  hw_groups_ref_event (group->groups, event);
  hw_group_add_count (group, HW_JOB_IN_BACKLOG, 1);
  count_entries (self, 1);
  if (group->queues->longest == NULL || self->n_entries > group->queues->longest->n_entries)
    group->queues->longest = self;
  if (level->backlog.length == 1)
    {
      g_tree_insert (group->queues->backlogs, &level->backlog.first.id, level);
      hw_job_queue_schedule (self);
    }
  return level;
}

/* A job needs a mark if it was cancelled, or if neither the dispatched id nor the ack floor covers
 * it. The latter happens to an urgent job, and to a failed job that has outlived the queue whose
 * dispatched id had covered it. */
void
hw_job_queue_note_end (HwJobQueue *self, guint64 id, HwJobEnd end)
{
  const HwQueues *queues = self->group->queues;
  HwNeed need = HW_NEED_NONE;

  if (end == HW_END_CANCELLED || id > MAX (self->dispatched_id, queues->ack_floor))
    need = HW_NEED_REQUIRED;
  else if (queues->pinned.length >= PINNED_MAX && id > queues->ack_floor &&
           self->unrecorded_id <= queues->ack_floor)
    need = HW_NEED_WANTED;
  if (!hw_group_record_end (self->group, id, end, need))
    self->unrecorded_id = MAX (self->unrecorded_id, id);
}

/* Pops the first entry of @backlog if its job has ended, and returns whether it has. @backlog is
 * that of @self, or the old one during compact(). */
static gboolean
skip_ended (HwJobLevel *self, HwBacklog *backlog)
{
  HwFinished *finished = self->queue->group->finished;

  if (self->n_skipped == 0 || hw_finished_get (finished, backlog->first.id) == HW_END_NONE)
    return FALSE;
  hw_finished_pin (finished, backlog->first.id, -1);
  self->n_skipped--;
  count_entries (self->queue, -1);
  hw_backlog_pop (backlog);
  return TRUE;
}

static void
remove_level (HwJobLevel *self)
{
  HwJobQueue *queue = self->queue;

  *find_place (queue, self->priority) = self->next;
  hw_costs_add (queue->group->costs, HW_COST_UNSTORED, 0, self->priority != 0 ? -LEVEL_MEMORY : 0);
  g_free (self);
  hw_job_queue_schedule (queue);
}

void
hw_job_level_pop (HwJobLevel *self)
{
  HwJobQueue *queue = self->queue;
  HwGroup *group = queue->group;
  guint64 id = self->backlog.first.id;

  g_tree_remove (group->queues->backlogs, &id);
  hw_backlog_pop (&self->backlog);
  while (skip_ended (self, &self->backlog))
    continue;
  hw_group_add_count (group, HW_JOB_IN_BACKLOG, -1);
  count_entries (queue, -1);
  if (self->backlog.length > 0)
    g_tree_insert (group->queues->backlogs, &self->backlog.first.id, self);
  else
    remove_level (self);
  for (const HwJobLevel *at = queue->levels; at != NULL; at = at->next)
    id = MIN (id, at->backlog.first.id - 1);
  queue->dispatched_id = MAX (queue->dispatched_id, id);
  hw_group_touch_record (group, &queue->record);
}

void
hw_job_level_drop (HwJobLevel *self, gboolean is_lost)
{
  HwJobQueue *queue = self->queue;
  guint64 id = self->backlog.first.id;

  hw_job_level_pop (self);
  hw_groups_unref_event (queue->group->groups, id);
  if (!is_lost)
    return;
  hw_group_add_count (queue->group, HW_JOB_LOST, 1);
  hw_job_queue_note_end (queue, id, HW_END_LOST);
  hw_group_notify (queue->group, id, HW_STATUS_UNKNOWN);
}

/* Rebuilds the backlog without the entries whose jobs have ended. The first entry is never one of
 * them, so the key in `backlogs` that points to its id stays valid. */
static void
compact (HwJobLevel *self)
{
  HwBacklog old = self->backlog;

  self->backlog = (HwBacklog){ 0 };
  while (old.length > 0)
    if (!skip_ended (self, &old))
      {
        hw_backlog_push (&self->backlog, old.first);
        hw_backlog_pop (&old);
      }
}

/* An entry cannot be removed from the middle of a backlog, so it stays there and is skipped
 * later. */
void
hw_job_level_end (HwJobLevel *self, guint64 id, HwJobEnd end)
{
  HwGroup *group = self->queue->group;

  hw_job_queue_note_end (self->queue, id, end);
  if (id == self->backlog.first.id)
    hw_job_level_drop (self, FALSE);
  else
    {
      hw_finished_pin (group->finished, id, 1);
      self->n_skipped++;
      hw_group_add_count (group, HW_JOB_IN_BACKLOG, -1);
      hw_groups_unref_event (group->groups, id);
      if (self->n_skipped > self->backlog.length / 2)
        compact (self);
    }
  hw_group_add_count (group, end == HW_END_DONE ? HW_JOB_DONE : HW_JOB_CANCELLED, 1);
  hw_group_notify (group, id, hw_job_end_get_status (end));
}

void
hw_job_level_cancel (HwJobLevel *self, guint64 id, const char *topic, const char *traceparent)
{
  HwGroup *group = self->queue->group;
  HwOrigin origin = { hw_unfinished_next (&group->groups->unfinished, id).principal, topic };

  hw_group_report (group, &(HwJobFacts){ id, origin, .traceparent = traceparent },
                   HW_REPORT_CANCELLED, NULL);
  hw_job_level_end (self, id, HW_END_CANCELLED);
}
