/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/status.h"

#include "engine/groups/attempts.h"
#include "engine/groups/finished.h"
#include "engine/groups/job.h"
#include "engine/groups/results.h"

static const HwJobStatus of_states[] = {
  [HW_JOB_WAITING] = HW_STATUS_WAITING,   [HW_JOB_IN_FLIGHT] = HW_STATUS_RUNNING,
  [HW_JOB_RETRYING] = HW_STATUS_RETRYING, [HW_JOB_FAILED] = HW_STATUS_FAILED,
  [HW_JOB_ACKED_LATE] = HW_STATUS_DONE,
};

HwOrigin
hw_group_find_origin (HwGroup *self, guint64 id)
{
  const HwResult *result = self != NULL ? g_tree_lookup (self->results->by_id, &id) : NULL;

  return result != NULL ? result->job.origin : (HwOrigin){ 0 };
}

HwJobStatus
hw_group_guess_status (HwGroup *self, guint64 id)
{
  const HwJob *job = hw_job_find (self, id);

  if (job != NULL)
    return of_states[job->state];
  if (g_tree_lookup (self->results->by_id, &id) != NULL)
    return HW_STATUS_DONE;
  if (id <= self->start_id)
    return HW_STATUS_NONE;
  if (g_tree_lookup (self->queues->backlogs, &id) != NULL)
    return HW_STATUS_WAITING;
  return hw_job_end_get_status (hw_finished_get (self->finished, id));
}

/* For a job without an event. The result in another group may still know its topic. */
static HwJobStatus
get_status_from_remains (HwGroup *self, guint64 id)
{
  if (hw_group_has_done_attempt (self, id))
    return HW_STATUS_DONE;
  if (!hw_filter_is_empty (self->filter) && self->groups->result_pool->bytes > 0)
    HW_FOR_EACH_GROUP (other, self->groups)
      {
        const char *topic = hw_group_find_origin (other, id).topic;

        if (topic != NULL && *topic != '\0' && !hw_filter_matches_topic (self->filter, topic))
          return HW_STATUS_NONE;
      }
  return HW_STATUS_UNKNOWN;
}

HwJobStatus
hw_group_get_status (HwGroup *self, guint64 id, const HwEvent *event)
{
  HwJobStatus status = hw_group_guess_status (self, id);
  const HwJobQueue *queue;

  if (status != HW_STATUS_OPEN)
    return status;
  if (event == NULL)
    return get_status_from_remains (self, id);
  if (hw_event_ignores_filters (event) || !hw_filter_matches (self->filter, event))
    return HW_STATUS_NONE;
  queue = hw_job_queue_find (self, hw_origin_of_event (event));
  if (id > self->queues->ack_floor && queue != NULL && id > queue->dispatched_id)
    return HW_STATUS_WAITING;
  return (id > self->finished->unknown_id && id >= hw_groups_get_first_kept (self->groups)) ||
             hw_group_has_done_attempt (self, id)
           ? HW_STATUS_DONE
           : HW_STATUS_UNKNOWN;
}

void
hw_group_describe_job (HwGroup *self, HwJobInfo *info)
{
  const HwJob *job = hw_job_find (self, info->id);
  const HwResult *result = g_tree_lookup (self->results->by_id, &info->id);

  info->group = self->name;
  info->is_result_expired = result == NULL && info->id <= self->results->expired_id &&
                            (info->status == HW_STATUS_DONE || info->status == HW_STATUS_UNKNOWN);
  if (result != NULL)
    {
      info->result = *result->text != '\0' ? result->text : NULL;
      info->reason = *result->reason != '\0' ? result->reason : NULL;
      info->attempts = result->job.attempts;
      info->finished_ms = (gint64) result->record.number / 1000;
    }
  if (job == NULL || job->state == HW_JOB_ACKED_LATE)
    return;
  info->attempts = job->facts.attempts;
  info->reason = job->reason;
  info->stack = job->stack;
  info->progress = job->progress;
  info->progress_ms = job->progress != NULL ? job->progress_ms : 0;
  info->worker = hw_job_get_worker_label (job);
  info->is_postponed = job->state == HW_JOB_RETRYING && job->facts.is_postponed;
  info->is_cancelling = job->is_cancelled;
  info->started_ms = job->state == HW_JOB_IN_FLIGHT && !job->has_old_receipt ? job->time_ms : 0;
  info->retry_ms = job->state == HW_JOB_RETRYING ? job->time_ms : 0;
  info->finished_ms = job->state == HW_JOB_FAILED ? job->time_ms : 0;
}
