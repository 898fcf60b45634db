/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/retention.h"

#include "base/error.h"
#include "engine/groups/costs.h"
#include "engine/groups/held.h"
#include "engine/groups/job.h"
#include "engine/groups/levels.h"
#include "engine/groups/scan.h"

#define CAPACITY_DIVISOR 4

/* Returns: the bytes that held events may take on a dropping bus. A running job cannot be lost, so
 * its event comes on top of the limit. */
static guint64
get_capacity (const HwGroups *self)
{
  return hw_groups_get_byte_limit (self) / CAPACITY_DIVISOR + self->leased_held_bytes;
}

/* Loses the job that hw_ranking_choose() selects with these arguments. FALSE if there is none. */
static gboolean
lose_one (HwGroups *self, HwRankingPath path, guint n_keys)
{
  HwJob *job = hw_ranking_choose (&self->ranking, path, n_keys);

  if (job != NULL)
    hw_job_lose (job);
  return job != NULL;
}

gboolean
hw_groups_shed (HwGroups *self)
{
  return !self->is_durable && lose_one (self, (HwRankingPath){ 0 }, 0);
}

/* Loses jobs until the held events fit into @capacity, or @budget, (inout), is spent. */
static void
lose_excess_jobs (HwGroups *self, guint64 capacity, int *budget)
{
  while (*budget > 0 && self->held->bytes > capacity && lose_one (self, (HwRankingPath){ 0 }, 0))
    (*budget)--;
}

/* Decides whether @queue may hold its job of @event. When space is short, it may do so only at the
 * expense of a larger holder. @is_new: the job is not an HwJob yet. If the budget has no room for
 * another HwJob, this loses a job of a larger holder in the same account. */
static gboolean
admit (HwJobQueue *queue, HwUnfinishedEvent event, guint64 capacity, gboolean is_new)
{
  HwGroup *group = queue->group;
  HwGroups *groups = group->groups;
  HwRankingPath path = hw_job_queue_get_path (queue, event.principal);

  if (groups->held->bytes > capacity &&
      !hw_ranking_has_larger (&groups->ranking, path, event.size, 0))
    return FALSE;
  return !is_new || hw_group_afford (group, HW_COST_JOBS, 1, 0, HW_PRIORITY_BACKLOG, NULL) ||
         (hw_ranking_has_larger (&groups->ranking, path, event.size, 1) &&
          lose_one (groups, path, 1));
}

/* Holds or loses the job that @group has for @event, if any. Returns: whether a further job is now
 * held. */
static gboolean
examine_job (HwGroup *group, HwUnfinishedEvent event, guint64 capacity)
{
  HwJobLevel *level = hw_tree_peek (group->queues->backlogs);
  HwJob *job = hw_job_find (group, event.id);
  gboolean is_admitted;

  /* A refusing bus keeps no ranking, so after a change of `when-full`, a held job may not be ranked
   * yet. Holding it again ranks it. */
  if (job != NULL && job->is_held && job->rank == NULL && !hw_job_has_lease (job))
    hw_job_hold (job);
  if (job != NULL ? job->is_held : level == NULL || level->backlog.first.id != event.id)
    return FALSE;
  is_admitted = !group->is_deleted &&
                ((job != NULL && hw_job_has_lease (job)) ||
                 admit (job != NULL ? job->queue : level->queue, event, capacity, job == NULL));
  if (is_admitted)
    hw_job_hold (job != NULL ? job : hw_job_new (level));
  else if (job != NULL)
    hw_job_lose (job);
  else
    hw_job_level_drop (level, !group->is_deleted);
  return is_admitted;
}

static void
examine_event (HwGroups *self, HwUnfinishedEvent event, int *budget)
{
  guint64 capacity = get_capacity (self);
  gboolean is_short =
    !self->refuses && self->is_durable && self->held->bytes + event.size <= capacity &&
    !hw_groups_afford (self, (HwCost){ .disk = hw_measure_unfinished (1, event.size).disk },
                       HW_PRIORITY_BACKLOG, NULL);
  gboolean has_added = FALSE;

  /* If the budget has no disk space left, the held events must not grow. This event can then be
   * held only in place of others. */
  if (is_short)
    capacity = self->held->bytes;
  hw_held_add (self->held, event);
  for (guint i = 0; i < self->deleted->len && !self->refuses; i++, (*budget)--)
    examine_job (self->deleted->pdata[i], event, capacity);
  for (guint i = 0; i < self->list->len && !self->refuses; i++, (*budget)--)
    has_added |= examine_job (self->list->pdata[i], event, capacity);
  if (has_added)
    lose_excess_jobs (self, is_short ? capacity : get_capacity (self), budget);
  (*budget)--;
}

gboolean
hw_groups_examine (HwGroups *self, guint64 first_id)
{
  int budget = 2 * HW_SLICE_JOBS;

  if (!self->refuses)
    lose_excess_jobs (self, get_capacity (self), &budget);
  first_id = MIN (first_id, hw_groups_get_scan_start (self));
  while (budget > 0 && self->held->examined_id < first_id)
    {
      HwUnfinishedEvent next = hw_unfinished_next (&self->unfinished, self->held->examined_id);

      hw_groups_release_until (self, MIN (next.id, first_id));
      if (next.id < first_id)
        examine_event (self, next, &budget);
      hw_groups_schedule_flush (self, HW_FLUSH_US);
    }
  return budget <= 0;
}

/* --- Changes of the retention ---------------------------------------------------------------- */

guint64
hw_groups_measure_unfinished (const HwGroups *self)
{
  return self->scan->is_running ? MAX (self->unfinished.bytes, self->log->stored_bytes)
                                : self->unfinished.bytes;
}

/* The size is lifted well before the jobs exceed what the bus could hold beyond its history. */
void
hw_groups_review_size (HwGroups *self)
{
  const HwBusOptions *options = &self->log->options;

  self->log->jobs.lifts_size = hw_bus_options_keeps_backlog (options) && self->list->len > 0 &&
                               hw_groups_measure_unfinished (self) > options->keep_bytes / 8;
}

HwJobExtent
hw_groups_get_extent (const HwGroups *self)
{
  guint64 first_id;

  if (self == NULL)
    return (HwJobExtent){ 0 };
  first_id = MIN (hw_unfinished_next (&self->unfinished, 1).id, hw_groups_get_scan_start (self));
  return (HwJobExtent){
    .bytes = hw_groups_measure_unfinished (self),
    .first_id = first_id,
    .is_contiguous = self->unfinished.n_events == self->log->last_id + 1 - first_id,
    .is_unclaimed = self->list->len == 0,
  };
}

static guint64
get_byte_limit (const HwBusOptions *options)
{
  return options->storage == HW_STORAGE_MEMORY ? options->ring_max_bytes : options->keep_bytes;
}

static guint64
get_history_limit (const HwLog *log, const HwBusOptions *options)
{
  if (options->storage == HW_STORAGE_MEMORY)
    return options->ring_max_bytes;
  return MAX (hw_bus_options_get_history_bytes (options),
              hw_bus_options_keeps_backlog (options) ? log->stored_bytes : 0);
}

static guint64
get_event_limit (const HwBusOptions *options)
{
  return options->storage == HW_STORAGE_MEMORY ? options->ring_size : G_MAXUINT64;
}

static gboolean
is_shorter (const HwBusOptions *options, const HwBusOptions *old)
{
  return options->keep_seconds > 0 &&
         (old->keep_seconds == 0 || options->keep_seconds < old->keep_seconds);
}

gboolean
hw_groups_is_retention_lower (const HwLog *log, const HwBusOptions *options)
{
  const HwBusOptions *old = &log->options;

  return options->when_full != HW_WHEN_FULL_REFUSE &&
         (old->when_full == HW_WHEN_FULL_REFUSE || is_shorter (options, old) ||
          get_history_limit (log, options) < get_history_limit (log, old) ||
          get_event_limit (options) < get_event_limit (old));
}

/* Whether the history of @log would have all @jobs with @options. Only the sizes of unfinished
 * events are known, so if other events lie between the jobs, the whole history has to fit. */
static gboolean
stay_in_history (const HwLog *log, const HwBusOptions *options, const HwJobExtent *jobs)
{
  guint64 first_kept = hw_log_get_first_id (log);
  guint64 history = log->options.storage == HW_STORAGE_MEMORY ? log->ring.bytes : log->stored_bytes;

  return first_kept > 0 && jobs->first_id >= first_kept && !is_shorter (options, &log->options) &&
         log->last_id + 1 - jobs->first_id <= get_event_limit (options) &&
         (jobs->is_contiguous ? jobs->bytes : history) <= get_history_limit (log, options);
}

gboolean
hw_groups_check_retention (const HwLog *log,
                           const HwBusOptions *options,
                           const HwJobExtent *jobs,
                           GError **error)
{
  /* Events are held beyond the history only for a group. */
  guint64 capacity = jobs->is_unclaimed ? 0 : get_byte_limit (options) / CAPACITY_DIVISOR;

  if (jobs->bytes <= capacity || !hw_groups_is_retention_lower (log, options) ||
      stay_in_history (log, options, jobs))
    return TRUE;
  return HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                    "bus \"%s\" has %" G_GUINT64_FORMAT " bytes of unfinished jobs, which this "
                    "change could delete; finish or cancel them first, or use a queue (when-full "
                    "\"refuse\"), which keeps them",
                    log->name, jobs->bytes);
}
