/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/private.h"

#include <string.h>

#define RETRY_FACTOR 4

/* The reasons of a bus share this fraction of its byte limit. Beyond it, a reason keeps only so
 * many bytes. */
#define REASONS_DIVISOR  4
#define SHORT_REASON_MAX 48

/* Bytes that malloc() takes beside a string, and that a GRefString takes besides. */
#define TEXT_OVERHEAD       24
#define REF_STRING_OVERHEAD 32

#define CUT_MARK " […] "

/* --- Workers --------------------------------------------------------------------------------- */

HwWorker *
hw_worker_get (HwGroup *group, const char *name)
{
  HwWorker *self = name != NULL ? g_hash_table_lookup (group->workers, name) : NULL;

  if (self == NULL)
    {
      self = g_new (HwWorker, 1);
      *self = (HwWorker){ .group = group, .name = g_strdup (name) };
      group->n_workers++;
      if (name != NULL)
        g_hash_table_insert (group->workers, self->name, self);
    }
  self->ref_count++;
  return self;
}

void
hw_worker_set_draining (HwWorker *self, gboolean is_draining)
{
  self->group->n_draining += is_draining - self->is_draining;
  self->is_draining = is_draining;
}

void
hw_worker_unref (HwWorker *self)
{
  if (--self->ref_count > 0)
    return;
  self->group->n_workers--;
  if (!self->group->groups->is_stopped)
    self->group->last_worker_us = self->group->groups->tasks->now.monotonic_us;
  hw_worker_set_draining (self, FALSE);
  if (self->name != NULL)
    g_hash_table_remove (self->group->workers, self->name);
  g_free (self->name);
  g_free (self->label);
  g_free (self);
}

/* @suspect: (nullable). */
static void
set_suspect (HwWorker *self, HwJob *suspect)
{
  if (self->name != NULL)
    self->group->n_isolating += (suspect != NULL) - (self->suspect != NULL);
  self->suspect = suspect;
}

void
hw_job_set_worker (HwJob *self, HwWorker *worker)
{
  if (self->worker == worker)
    return;
  if (self->worker != NULL)
    g_queue_unlink (&self->worker->jobs, &self->worker_link);
  if (self->worker != NULL && self->worker->suspect == self)
    set_suspect (self->worker, NULL);
  g_clear_pointer (&self->worker, hw_worker_unref);
  if (worker == NULL)
    return;
  self->worker = worker;
  worker->ref_count++;
  worker->has_held_several = worker->jobs.length > 0;
  g_queue_push_tail_link (&worker->jobs, &self->worker_link);
  if (self->is_suspect)
    set_suspect (worker, self);
}

/* --- States ---------------------------------------------------------------------------------- */

HwRankingPath
hw_job_queue_get_path (const HwJobQueue *self, const HwPrincipal *principal)
{
  return (HwRankingPath){ { GUINT_TO_POINTER (self->group->owner.account), principal, self } };
}

static void
set_member (GTree *tree, HwJob *job, gboolean is_member)
{
  if (is_member)
    g_tree_insert (tree, &job->id, job);
  else
    g_tree_remove (tree, &job->id);
}

static void
set_waiting (HwJob *self, gboolean is_waiting)
{
  HwGroup *group = self->queue->group;
  GTree **tree = &self->queue->waiting[self->is_suspect];

  if (*tree == NULL)
    *tree = hw_id_tree_new (NULL);
  set_member (*tree, self, is_waiting);
  set_member (group->waiting, self, is_waiting);
  if (g_tree_nnodes (*tree) == 0)
    g_clear_pointer (tree, g_tree_unref);
  if (!self->is_suspect)
    return;
  /* The wait of the others counts from the start of this one. */
  if (!group->groups->is_stopped && (!is_waiting || group->n_suspects == 0))
    group->suspects_since_us = group->groups->tasks->now.monotonic_us;
  group->n_suspects += is_waiting ? 1 : -1;
}

/* Enters the job into the lists and counters of its state, or with a @sign of -1 takes it out. Its
 * members change only in between. */
static void
count (HwJob *self, int sign)
{
  HwJobQueue *queue = self->queue;
  HwGroup *group = queue->group;
  HwGroups *groups = group->groups;
  gint64 size = sign * (gint64) self->size;

  hw_job_queue_unschedule (queue);
  queue->n_jobs += sign;
  queue->n_retrying += self->state == HW_JOB_RETRYING ? sign : 0;
  group->n_jobs[self->state] += sign;
  if (hw_job_has_lease (self))
    {
      if (self->delivery != 0 && sign > 0)
        g_hash_table_add (group->delivered, self);
      else if (self->delivery != 0)
        g_hash_table_remove (group->delivered, self);
      queue->n_leases += sign;
      group->leased_bytes += size;
      groups->leased_held_bytes += self->is_held ? size : 0;
    }
  else if (self->rank != NULL)
    hw_ranking_remove (&groups->ranking, g_steal_pointer (&self->rank), self, self->size);
  else if (self->is_held && size > 0 && !groups->refuses)
    self->rank = hw_ranking_add (
      &groups->ranking,
      hw_job_queue_get_path (queue, hw_unfinished_next (&groups->unfinished, self->id).principal),
      self, self->size);
  if (self->state == HW_JOB_FAILED)
    set_member (group->failed, self, sign > 0);
  if (self->state == HW_JOB_WAITING)
    set_waiting (self, sign > 0);
}

static void
leave (HwJob *self)
{
  count (self, -1);
}

static void
enter (HwJob *self)
{
  count (self, 1);
  hw_job_queue_schedule (self->queue);
}

static void arm_timer (HwJob *self);

/* Sets the timer again if the worker has had no chance to be in time. @min_ms: a shorter outage is
 * no excuse. */
static gboolean
postpone (HwJob *self, guint32 min_ms, HwInstant now)
{
  HwGroups *groups = self->queue->group->groups;
  const HwContact *contact = groups->log->contact;

  if (groups->is_paused ||
      (contact != NULL && now.monotonic_us - contact->last_us >= HW_CONTACT_GAP_US))
    hw_tasks_add (groups->tasks, &self->task, now.monotonic_us + HW_CONTACT_GAP_US / 4,
                  self->task.run, self);
  else if (hw_groups_get_outage_ms (groups) - self->outage_ms > min_ms)
    arm_timer (self);
  else
    return FALSE;
  return TRUE;
}

static void
on_lease_expired (gpointer owner, HwInstant now)
{
  HwJob *self = owner;

  if (postpone (self, self->lease_ms / 4, now))
    return;
  /* Any of the jobs that the worker held may have stopped it. */
  self->is_suspect |= self->worker != NULL && self->worker->has_held_several;
  hw_job_fail (self, &(HwNackOptions){ .reason = "lease_expired", .delay_ms = HW_UNSET });
}

static void
on_timeout (gpointer owner, HwInstant now)
{
  if (!postpone (owner, 0, now))
    hw_job_fail (owner, &(HwNackOptions){ .reason = "timeout", .delay_ms = HW_UNSET });
}

/* The record stays as it is, because a start finds that the pause is over. */
static void
on_retry_due (gpointer owner, HwInstant now)
{
  HwJob *self = owner;

  leave (self);
  self->state = HW_JOB_WAITING;
  enter (self);
}

static void
arm_timer (HwJob *self)
{
  HwTasks *tasks = self->queue->group->groups->tasks;
  /* The clock may have been set back since a stored pause began. */
  gint64 pause_ms = CLAMP (self->time_ms - tasks->now.real_us / 1000, 0, HW_LEASE_MS_MAX);
  gint64 timeout_us = (gint64) self->queue->group->options.timeout_ms * 1000;
  gint64 lease_end_us = tasks->now.monotonic_us + (gint64) self->lease_ms * 1000;
  guint32 outage_ms = hw_groups_get_outage_ms (self->queue->group->groups);

  self->started_us += (gint64) (guint32) (outage_ms - self->outage_ms) * 1000;
  self->outage_ms = outage_ms;
  if (hw_job_has_lease (self) && timeout_us > 0 && self->started_us + timeout_us <= lease_end_us)
    hw_tasks_add (tasks, &self->task, MAX (self->started_us + timeout_us, 0), on_timeout, self);
  else if (hw_job_has_lease (self))
    hw_tasks_add (tasks, &self->task, lease_end_us, on_lease_expired, self);
  else if (self->state == HW_JOB_RETRYING)
    hw_tasks_add (tasks, &self->task, tasks->now.monotonic_us + pause_ms * 1000, on_retry_due,
                  self);
  else
    hw_tasks_cancel (tasks, &self->task);
}

/* @detail: (nullable). */
static void
report (HwJob *self, HwReportType type, const char *detail)
{
  if (hw_group_reports (self->queue->group))
    hw_group_add_report (self->queue->group, self, type, detail);
}

static gsize
measure_text (const char *text)
{
  return text != NULL ? strlen (text) + TEXT_OVERHEAD : 0;
}

/* Consecutive jobs often have the same topic, and a copy for each would cost a twentieth of the
 * rate. */
void
hw_job_set_origin (HwJob *self, HwPrincipal *principal, const char *topic)
{
  HwGroup *group = self->queue->group;

  if (self->origin.topic != NULL || principal == NULL || topic == NULL)
    return;
  if (g_strcmp0 (topic, group->last_topic) != 0)
    {
      g_clear_pointer (&group->last_topic, g_ref_string_release);
      group->last_topic = g_ref_string_new (topic);
    }
  self->origin.principal = hw_principal_ref (principal);
  self->origin.topic = g_ref_string_acquire (group->last_topic);
  group->unstored_bytes += measure_text (topic) + REF_STRING_OVERHEAD;
}

/* Progress is only for display, so it is left out when the budget is short. */
void
hw_job_set_progress (HwJob *self, const char *text)
{
  HwGroup *group = self->queue->group;

  if (g_strcmp0 (text, self->progress) == 0)
    return;
  group->unstored_bytes -= measure_text (self->progress);
  g_clear_pointer (&self->progress, g_free);
  if (text == NULL || !hw_group_afford (group, (HwCost){ .memory = (gint64) measure_text (text) },
                                        HW_PRIORITY_JOB, NULL))
    return;
  self->progress = g_strdelimit (g_strdup (text), "\r\n", ' ');
  group->unstored_bytes += measure_text (text);
  report (self, HW_REPORT_PROGRESS, self->progress);
}

void
hw_job_set_state (HwJob *self, HwJobState state)
{
  leave (self);
  self->state = state;
  enter (self);
  hw_job_touch (self);
  arm_timer (self);
  if (!hw_job_has_lease (self))
    {
      hw_job_set_worker (self, NULL);
      hw_job_set_progress (self, NULL);
    }
  /* The held jobs may now exceed their capacity. */
  if (self->rank != NULL)
    hw_groups_wake (self->queue->group->groups);
}

void
hw_job_extend (HwJob *self, guint lease_ms)
{
  if (lease_ms != HW_UNSET && lease_ms != self->lease_ms)
    {
      self->lease_ms = lease_ms;
      hw_job_touch (self);
    }
  arm_timer (self);
}

void
hw_job_hold (HwJob *self)
{
  leave (self);
  self->is_held = TRUE;
  enter (self);
  hw_job_touch (self);
}

HwEvent *
hw_group_load_event (HwGroup *self, guint64 id, guint n_queues, gboolean *is_lost)
{
  self->has_used_cache = TRUE;
  return hw_log_cache_get (&self->cache, id, n_queues, is_lost);
}

/* --- Life cycle ------------------------------------------------------------------------------- */

/* @reason: (nullable). */
static void
set_reason (HwJob *self, const char *reason, gsize length)
{
  HwGroup *group = self->queue->group;
  gint64 growth = (gint64) length - (gint64) (self->reason != NULL ? strlen (self->reason) : 0);

  g_free (self->reason);
  self->reason = length > 0 ? g_strndup (reason, length) : NULL;
  group->text_bytes += growth;
  group->groups->reason_bytes += growth;
}

static HwJob *
add_job (HwJob job)
{
  HwJob *self = g_memdup2 (&job, sizeof job);

  self->worker_link.data = self;
  g_tree_insert (self->queue->group->jobs, &self->id, self);
  enter (self);
  return self;
}

HwJob *
hw_job_new (HwJobQueue *queue)
{
  HwBacklogEntry first = queue->backlog.first;

  hw_job_queue_pop (queue);
  return add_job (
    (HwJob){ first.id, queue, .origin.published_ms = first.time_ms, .size = (guint32) first.size });
}

HwJob *
hw_job_load (HwGroup *group, HwJob stored, const char *reason)
{
  HwInstant now = group->groups->tasks->now;
  HwJob *self;

  stored.queue = &group->unscanned;
  stored.outage_ms = hw_groups_get_outage_ms (group->groups);
  stored.started_us = now.monotonic_us;
  /* Version 0.2 has not stored when a job started, and the time without a leader does not count. */
  if (!stored.has_old_receipt && group->groups->log->contact == NULL)
    stored.started_us -= MAX (now.real_us - stored.time_ms * 1000, 0);
  self = add_job (stored);
  set_reason (self, reason, strlen (reason));
  arm_timer (self);
  return self;
}

void
hw_job_resolve (HwJob *self, HwJobQueue *queue, const HwEvent *event)
{
  leave (self);
  self->queue = queue;
  self->size = (guint32) hw_event_get_size (event);
  self->origin.published_ms = hw_event_get_timestamp (event) / 1000;
  hw_job_set_origin (self, event->principal, hw_event_get_topic (event));
  hw_groups_ref_event (queue->group->groups, event);
  enter (self);
}

void
hw_job_remove (HwJob *self)
{
  HwGroup *group = self->queue->group;

  hw_job_delete_record (self);
  leave (self);
  hw_job_queue_schedule (self->queue);
  g_tree_remove (group->jobs, &self->id);
  hw_job_set_worker (self, NULL);
  hw_tasks_cancel (group->groups->tasks, &self->task);
  set_reason (self, NULL, 0);
  hw_job_set_progress (self, NULL);
  if (self->origin.topic != NULL)
    {
      group->unstored_bytes -= measure_text (self->origin.topic) + REF_STRING_OVERHEAD;
      g_ref_string_release ((char *) self->origin.topic);
    }
  g_clear_pointer (&self->origin.principal, hw_principal_unref);
  if (self->size > 0)
    hw_groups_unref_event (group->groups, self->id);
  g_free (self);
}

static void
end (HwJob *self, HwMark mark, HwJobStatus status)
{
  HwGroup *group = self->queue->group;
  guint64 id = self->id;

  hw_job_remove (self);
  hw_group_mark (group, id, mark);
  hw_group_notify (group, id, status);
}

void
hw_job_succeed (HwJob *self, const char *result)
{
  hw_group_count_done (self->queue->group);
  if (result != NULL)
    hw_job_add_result (self, result);
  report (self, HW_REPORT_DONE, result);
}

void
hw_job_finish (HwJob *self)
{
  end (self, HW_MARK_DONE, HW_STATUS_DONE);
}

void
hw_job_lose (HwJob *self)
{
  HwGroup *group = self->queue->group;

  if (self->state == HW_JOB_ACKED_LATE)
    {
      hw_job_finish (self);
      return;
    }
  hw_group_count_lost (group, group->is_deleted ? 0 : 1);
  end (self, HW_MARK_LOST, HW_STATUS_UNKNOWN);
}

/* A discarded dead letter counts as done. */
static void
end_cancelled (HwJob *self)
{
  if (self->state == HW_JOB_FAILED)
    hw_group_count_done (self->queue->group);
  else
    self->queue->group->n_cancelled++;
  report (self, HW_REPORT_CANCELLED, self->reason);
  end (self, HW_MARK_CANCELLED, HW_STATUS_CANCELLED);
}

void
hw_job_cancel (HwJob *self, const char *topic)
{
  hw_job_set_origin (
    self, hw_unfinished_next (&self->queue->group->groups->unfinished, self->id).principal, topic);
  if (!hw_job_has_lease (self))
    {
      end_cancelled (self);
      return;
    }
  self->is_cancelled = TRUE;
  hw_job_touch (self);
}

/* A shared queue has other topics too, so it cannot tell. @job: (nullable): NULL for the first of
 * the backlog. */
static gboolean
is_superseded (const HwJobQueue *queue, const HwJob *job)
{
  return queue->group->options.is_newest_only && queue->name != NULL && *queue->name != ' ' &&
         (job != NULL ? queue->backlog.length > 0 || queue->dispatched_id > job->id
                      : queue->backlog.length > queue->n_skipped + 1);
}

gboolean
hw_job_queue_supersede (HwJobQueue *self, HwJob *job)
{
  if (!is_superseded (self, job))
    return FALSE;
  if (job != NULL)
    hw_job_cancel (job, self->name);
  else
    hw_job_queue_cancel (self, self->backlog.first.id, self->name);
  return TRUE;
}

void
hw_job_requeue (HwJob *self, HwJobState state)
{
  if (self->is_cancelled || is_superseded (self->queue, self))
    {
      end_cancelled (self);
      return;
    }
  hw_job_set_state (self, state);
  if (state == HW_JOB_RETRYING)
    report (self, HW_REPORT_RETRYING, self->reason);
}

void
hw_job_release (HwJob *self)
{
  if (self->state == HW_JOB_ACKED_LATE)
    {
      hw_job_finish (self);
      return;
    }
  self->attempts -= self->is_cancelled ? 0 : 1;
  hw_job_requeue (self, HW_JOB_WAITING);
}

static gint64
get_pause_ms (const HwJob *self)
{
  gint64 pause_ms = self->queue->group->options.retry_ms;

  for (guint i = 1; i < self->attempts && pause_ms < HW_GROUP_RETRY_MS_MAX; i++)
    pause_ms *= RETRY_FACTOR;
  return MIN (pause_ms, HW_GROUP_RETRY_MS_MAX);
}

/* Returns: (transfer full): what the group can keep of @reason. A traceback names its exception
 * last, so it is the middle that goes. */
static char *
shorten (HwGroup *group, const char *reason)
{
  const HwGroups *groups = group->groups;
  gsize length = strlen (reason);
  gsize max = MIN (length, HW_REASON_MAX);
  const char *end, *tail;

  if (max > SHORT_REASON_MAX &&
      (groups->reason_bytes + max > hw_groups_get_byte_limit (groups) / REASONS_DIVISOR ||
       !hw_group_afford (group, hw_group_measure_jobs (group, 0, max), HW_PRIORITY_NORMAL, NULL)))
    max = SHORT_REASON_MAX;
  if (length <= max)
    return g_strdup (reason);
  max = (max - strlen (CUT_MARK)) / 2;
  g_utf8_validate_len (reason, max, &end);
  tail = g_utf8_find_next_char (reason + length - max - 1, NULL);
  return g_strdup_printf ("%.*s" CUT_MARK "%s", (int) (end - reason), reason, tail);
}

void
hw_job_fail (HwJob *self, const HwNackOptions *options)
{
  HwGroup *group = self->queue->group;
  g_autofree char *reason = NULL;

  if (self->state == HW_JOB_ACKED_LATE)
    {
      hw_job_finish (self);
      return;
    }
  set_reason (self, NULL, 0);
  reason = shorten (group, options->reason != NULL ? options->reason : "");
  set_reason (self, reason, strlen (reason));
  self->time_ms = group->groups->tasks->now.real_us / 1000;
  if (!self->is_cancelled && (options->is_final || self->attempts >= group->options.attempts))
    {
      hw_job_set_state (self, HW_JOB_FAILED);
      hw_group_notify (group, self->id, HW_STATUS_FAILED);
      report (self, HW_REPORT_FAILED, self->reason);
      return;
    }
  self->time_ms += options->delay_ms != HW_UNSET ? options->delay_ms : get_pause_ms (self);
  hw_job_requeue (self, HW_JOB_RETRYING);
}
