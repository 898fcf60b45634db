/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/walk.h"

#include "base/json.h"
#include "engine/groups/attempts.h"
#include "engine/groups/costs.h"
#include "engine/groups/job.h"
#include "engine/groups/levels.h"
#include "engine/groups/reports.h"
#include "engine/groups/results.h"
#include "engine/groups/setbacks.h"
#include "engine/groups/status.h"
#include "engine/groups/watches.h"

#include <string.h>

/* Changing a job that has a record counts as this much work. */
#define RECORD_WORK 8

/* Adding this many bytes to the answer counts as one unit of work. */
#define BYTES_PER_WORK 256

/* What an attempt takes in an answer, beside its texts. */
static constexpr gsize ATTEMPT_BYTES = 96;

/* A descending walk skips unfinished events without reading them. SKIPS_PER_WORK of them count as
 * one unit of work, and one step skips at most SKIPS_MAX. */
#define SKIPS_PER_WORK 64
#define SKIPS_MAX      65536

/* Returns: the first id from the current one on that may have an event. Gaps are skipped, because a
 * restore leaves a gap of more ids than a walk could ever visit. */
static guint64
find_event_id (const HwJobQuery *self)
{
  return hw_log_cache_skip_gap (self->cache,
                                MAX (self->id, hw_groups_get_first_kept (self->groups)));
}

static GTree *
get_jobs (const HwSelection *selection, const HwGroup *group)
{
  return selection->states == 1u << HW_STATUS_FAILED ? group->jobs->failed : group->jobs->all;
}

/* Returns: the first id from the current one on that can be a selected job. */
static guint64
find_id (HwJobQuery *self)
{
  const HwSelection *selection = &self->selection;
  guint64 id = hw_unfinished_next (&self->groups->unfinished, self->id).id;

  for (; selection->ids != NULL && self->next_listed < selection->ids->len; self->next_listed++)
    if (g_array_index (selection->ids, guint64, self->next_listed) >= self->id)
      return g_array_index (selection->ids, guint64, self->next_listed);
  if (selection->ids != NULL)
    return G_MAXUINT64;
  if (selection->is_unclaimed &&
      (self->phase == HW_QUERY_WATCHING || (selection->states & 1u << HW_STATUS_WAITING) != 0))
    return MIN (id, find_event_id (self));
  if (self->phase == HW_QUERY_WATCHING)
    return id;
  if ((selection->states & HW_STATUSES_WITHOUT_JOB) != 0)
    id = MIN (id, find_event_id (self));
  else if ((selection->states & 1u << HW_STATUS_WAITING) == 0)
    id = G_MAXUINT64;
  for (guint i = 0; i < selection->groups->len && id > self->id; i++)
    {
      const HwGroup *group = selection->groups->pdata[i];
      const HwJob *job = hw_id_tree_next (get_jobs (selection, group), self->id);
      const HwResult *result = (selection->states & 1u << HW_STATUS_DONE) != 0
                                 ? hw_id_tree_next (group->results->by_id, self->id)
                                 : NULL;

      if (job != NULL)
        id = MIN (id, job->facts.id);
      if (result != NULL)
        id = MIN (id, result->job.id);
    }
  return id;
}

/* Returns: the highest id up to @id that may have an event, or 0. */
static guint64
find_lower_event_id (const HwJobQuery *self, guint64 id)
{
  id = hw_log_cache_skip_gap_down (self->cache, id);
  return id >= hw_groups_get_first_kept (self->groups) ? id : 0;
}

/* Returns: the highest id up to the current one that may have a finished job, or 0. The newest ids
 * are often a long backlog, which this skips without reading its events. It need not look below
 * @min_id. @work: (inout). */
static guint64
find_lower_finished_id (const HwJobQuery *self, guint64 min_id, int *work)
{
  const HwGroups *groups = self->groups;
  guint64 start_id = 0, id;

  for (guint i = 0; i < self->selection.groups->len; i++)
    start_id = MAX (start_id, ((HwGroup *) self->selection.groups->pdata[i])->finished->last_id);
  start_id = MIN (start_id, self->id);
  min_id = MAX (min_id, start_id - MIN (start_id, SKIPS_MAX));
  id = hw_unfinished_skip_down (&groups->unfinished, start_id, min_id,
                                groups->list->len + groups->deleted->len);
  *work -= (int) ((start_id - id) / SKIPS_PER_WORK);
  return find_lower_event_id (self, id);
}

/* Like find_id() for a descending walk, which has no `ids` and no watches. Returns: 0 if there is
 * none. @work: (inout). */
static guint64
find_lower_id (const HwJobQuery *self, int *work)
{
  const HwSelection *selection = &self->selection;
  gboolean wants_waiting = (selection->states & 1u << HW_STATUS_WAITING) != 0;
  gboolean wants_finished = (selection->states & HW_STATUSES_WITHOUT_JOB) != 0;
  guint64 id = wants_waiting ? hw_unfinished_previous (&self->groups->unfinished, self->id) : 0;
  guint64 event_id = 0;

  if (selection->is_unclaimed && (wants_waiting || wants_finished))
    event_id = find_lower_event_id (self, self->id);
  for (guint i = 0; i < selection->groups->len; i++)
    {
      const HwGroup *group = selection->groups->pdata[i];
      const HwJob *job = hw_id_tree_previous (get_jobs (selection, group), self->id);
      const HwResult *result = (selection->states & 1u << HW_STATUS_DONE) != 0
                                 ? hw_id_tree_previous (group->results->by_id, self->id)
                                 : NULL;

      if (job != NULL)
        id = MAX (id, job->facts.id);
      if (result != NULL)
        id = MAX (id, result->job.id);
    }
  if (!selection->is_unclaimed && wants_finished)
    event_id = find_lower_finished_id (self, id, work);
  return MAX (id, event_id);
}

/* Gets the event with the current id. @event: (out) (nullable): NULL if the bus no longer has it.
 * Returns: FALSE while the event is being read from the disk. */
static gboolean
load_event (HwJobQuery *self, HwEvent **event)
{
  HwGroups *groups = self->groups;
  gboolean is_lost =
    self->id < hw_groups_get_first_kept (groups) && !hw_groups_need (groups, self->id);

  if (is_lost)
    *event = NULL;
  else if (self->selection.is_descending)
    *event = hw_log_cache_get_descending (self->cache, self->id, &is_lost);
  else
    *event = hw_log_cache_get (self->cache, self->id, 1, &is_lost);
  return *event != NULL || is_lost;
}

/* Whether the caller may track its principal's job from @origin. A token has the same principal as
 * earlier tokens with its name, but their jobs are not its own, so the time is checked too. */
static gboolean
may_track (const HwJobQuery *self, HwOrigin origin)
{
  const HwLog *log = self->groups->log;

  return !hw_standing_is_later (self->standing, origin.published_ms) &&
         hw_reach_covers (hw_rights_ask (self->selection.rights,
                                         &(HwCaller){ .standing = self->standing }, HW_VERB_TRACK,
                                         log->name),
                          origin.topic);
}

/* Whether a job from @origin passes the filters of the selection, and the caller may see it. If the
 * topic of @origin is NULL, only the principal is checked. */
static gboolean
matches (const HwJobQuery *self, const HwGroup *group, HwOrigin origin)
{
  const HwSelection *selection = &self->selection;

  if (origin.principal == NULL)
    return !hw_selection_is_narrowed (selection) && !hw_query_is_tracked (self, group);
  if (selection->principal != NULL && strcmp (selection->principal, origin.principal->name) != 0)
    return FALSE;
  if (hw_query_is_tracked (self, group) &&
      (origin.principal != self->principal || (origin.topic != NULL && !may_track (self, origin))))
    return FALSE;
  return origin.topic == NULL || hw_selection_has_topic (selection, origin.topic);
}

/* Returns: (nullable): the watch of the current job, if there is one. */
static const HwJobWatch *
find_watch (HwJobQuery *self, const HwGroup *group)
{
  while (self->next_watch < self->watches->len &&
         ((HwJobWatch *) self->watches->pdata[self->next_watch])->id < self->id)
    self->next_watch++;
  for (guint i = self->next_watch; i < self->watches->len; i++)
    {
      const HwJobWatch *watch = self->watches->pdata[i];

      if (watch->id > self->id || watch->group == group)
        return watch->id == self->id ? watch : NULL;
    }
  return NULL;
}

/* @group: (nullable). */
static gboolean
add_watch (HwJobQuery *self, HwGroup *group, GError **error)
{
  HwUsage *usage = &self->groups->log->usage;
  const HwCost cost = { .memory = HW_WATCH_MEMORY };
  HwJobWatch *watch;

  if (group == NULL || self->end_us == 0)
    {
      self->n_unfinished++;
      return TRUE;
    }
  if (!hw_usage_check (usage, self->account, cost, HW_PRIORITY_LEASE, error))
    return FALSE;
  hw_usage_charge (usage, self->account, cost);
  self->charged.memory += cost.memory;
  watch = g_new (HwJobWatch, 1);
  *watch = (HwJobWatch){
    .id = self->id, .group = group, .status = HW_STATUS_WAITING, .n_unfinished = &self->n_unfinished
  };
  g_ptr_array_add (self->watches, watch);
  hw_job_watch_start (watch);
  return TRUE;
}

static gsize
get_length (const char *text)
{
  return text != NULL ? strlen (text) : 0;
}

/* A reply can be JSON, in which a control character takes six bytes. @text: (nullable). */
static gsize
measure_string (const char *text)
{
  return text != NULL ? hw_json_measure_string (text, strlen (text)) : 0;
}

/* Returns: the time of the last known publish of the job, or start or end of an attempt. */
static gint64
get_latest_ms (const HwJobInfo *info, const HwEvent *event)
{
  gint64 ms = MAX (info->started_ms, info->finished_ms);

  for (guint i = 0; info->history != NULL && i < info->history->len; i++)
    {
      const HwAttempt *attempt = &g_array_index (info->history, HwAttempt, i);

      ms = MAX (ms, attempt->started_ms + (gint64) attempt->duration_ms);
    }
  return MAX (ms, event != NULL ? hw_event_get_timestamp (event) / 1000 : 0);
}

/* @history: (nullable). */
static gsize
measure_history (const GArray *history)
{
  gsize bytes = 0;

  for (guint i = 0; history != NULL && i < history->len; i++)
    bytes += ATTEMPT_BYTES + measure_string (g_array_index (history, HwAttempt, i).worker) +
             measure_string (g_array_index (history, HwAttempt, i).reason);
  return bytes;
}

/* Adds the current job to the page, unless it is too old. @group, @event: (nullable). Returns:
 * FALSE if the page is full. */
static gboolean
add_item (HwJobQuery *self, HwGroup *group, HwJobStatus status, HwEvent *event)
{
  g_autoptr (GArray) history =
    group != NULL ? hw_group_list_attempts (group, self->id, !hw_query_is_tracked (self, group))
                  : NULL;
  HwJobInfo info = { self->id, .status = status, .history = history };
  GArray *items = self->reply.items;

  if (group != NULL)
    hw_group_describe_job (group, &info);
  if (get_latest_ms (&info, event) < self->selection.since_us / 1000)
    return TRUE;
  /* A caller who only tracks its jobs does not get these two members, because they reveal the
   * machines and the code of the workers. */
  if (hw_query_is_tracked (self, group))
    info.worker = info.stack = NULL;
  self->bytes += (event != NULL ? hw_event_get_size (event) : 0) + measure_string (info.worker) +
                 measure_string (info.reason) + measure_string (info.stack) +
                 get_length (info.progress) + get_length (info.result) + measure_history (history);
  if (items->len == self->limit || (items->len > 0 && self->bytes > (gsize) HW_REPLY_BYTES))
    return FALSE;
  info.history = g_steal_pointer (&history);
  info.group = g_strdup (info.group);
  info.reason = g_strdup (info.reason);
  info.stack = g_strdup (info.stack);
  info.worker = g_strdup (info.worker);
  info.progress = g_strdup (info.progress);
  info.result = g_strdup (info.result);
  info.priority = event != NULL ? hw_event_get_priority (event) : 0;
  info.event = event != NULL ? hw_event_ref (event) : NULL;
  g_array_append_val (items, info);
  self->reply.next_id = self->id;
  g_free (self->selection.after_group);
  self->selection.after_group = self->selection.groups->len > 1 ? g_strdup (info.group) : NULL;
  return TRUE;
}

static gboolean
is_selected (const HwJobQuery *self, HwJobStatus status)
{
  if (self->phase == HW_QUERY_WATCHING)
    return status < HW_STATUS_DONE || (status == HW_STATUS_FAILED && self->baseline != NULL);
  return (self->selection.states & 1u << status) != 0;
}

/* Whether the current job, whose status is not known without its event, could have a selected
 * status. */
static gboolean
may_be_selected (const HwJobQuery *self, const HwGroup *group)
{
  return (self->phase != HW_QUERY_WATCHING &&
          (self->selection.states & HW_STATUSES_WITHOUT_JOB) != 0) ||
         (is_selected (self, HW_STATUS_WAITING) && self->id > group->queues->ack_floor);
}

/* Precondition: the current job is retrying. */
static gboolean
is_skipped_retry (const HwJobQuery *self, const HwGroup *group)
{
  return hw_job_find (group, self->id)->facts.is_postponed ? self->selection.skips_postponed
                                                           : self->selection.skips_others;
}

/* Whether the principal of the current job rules it out. `unfinished` knows that principal, which
 * saves reading the event. */
static gboolean
is_of_other_principal (const HwJobQuery *self, const HwGroup *group)
{
  HwUnfinishedEvent event;

  if (self->selection.principal == NULL && self->selection.tracked->len == 0)
    return FALSE;
  event = hw_unfinished_next (&self->groups->unfinished, self->id);
  return event.id == self->id && !matches (self, group, (HwOrigin){ event.principal });
}

/* Whether the topic of the current job rules it out, as far as that is known without reading the
 * event. A job that has started knows its topic, and `unfinished` knows the bucket of any other. */
static gboolean
is_of_other_topic (const HwJobQuery *self, const HwGroup *group)
{
  const HwJob *job;
  HwUnfinishedEvent event;

  if (self->selection.topics == NULL)
    return FALSE;
  job = group != NULL ? hw_job_find (group, self->id) : NULL;
  if (job != NULL && job->facts.origin.topic != NULL)
    return !hw_selection_has_topic (&self->selection, job->facts.origin.topic);
  event = hw_unfinished_next (&self->groups->unfinished, self->id);
  return event.id == self->id && !self->groups->unfinished.has_had_depth &&
         !hw_selection_has_bucket (&self->selection, event.bucket);
}

/* Pauses the walk until more reports have been sent, or fails it if they are stuck. Each cancelled
 * job gets a report, so the walk must not get far ahead of them. */
static HwWalkStatus
await_reports (const HwGroup *group, GError **error)
{
  if (!hw_group_has_stuck_reports (group))
    return HW_WALK_PAUSED;
  g_set_error (error, HW_ERROR, HW_ERROR_UNAVAILABLE,
               "bus \"%s\" does not accept the reports of group \"%s\" at present",
               group->options.report_to, group->name);
  return HW_WALK_END;
}

/* @event: (nullable) unless the status of the job is HW_STATUS_OPEN without it. */
static void
cancel (HwGroup *group, guint64 id, const HwEvent *event)
{
  HwJob *job = hw_job_find (group, id);
  HwJobLevel *level = g_tree_lookup (group->queues->backlogs, &id);
  const char *topic = event != NULL ? hw_event_get_topic (event) : NULL;
  g_autofree char *traceparent = event != NULL ? hw_event_dup_traceparent (event) : NULL;
  guint32 serial = hw_group_begin_cancellation (group);

  g_assert (job != NULL || level != NULL || event != NULL);
  if (job == NULL && level == NULL)
    level = hw_job_queue_find_level (hw_job_queue_find (group, hw_origin_of_event (event)), event);
  if (job != NULL)
    {
      hw_job_cancel (job, topic, serial);
      return;
    }
  hw_group_end_cancellation (group, id, serial);
  hw_job_level_cancel (level, id, topic, traceparent);
}

/* The job with the current id in one group, which the walk may select. */
typedef struct
{
  /* NULL for an unclaimed event, which occurs only in a list of jobs. */
  HwGroup *group;     /* borrowed, nullable */
  HwJobStatus status; /* a guess until select_job() */
  HwEvent *event;     /* borrowed, nullable */
  HwWalkStatus step;  /* how the walk continues if the job is not selected */
} Candidate;

/* Whether the job can be selected, as far as that is known without its event. */
static gboolean
is_candidate (const HwJobQuery *self, const HwGroup *group, HwJobStatus status)
{
  if (status == HW_STATUS_OPEN ? group != NULL && !may_be_selected (self, group)
                               : !is_selected (self, status))
    return FALSE;
  if (is_of_other_principal (self, group) || is_of_other_topic (self, group))
    return FALSE;
  return status != HW_STATUS_RETRYING || !is_skipped_retry (self, group);
}

/* Completes @job, and reads its event if the selection or the operation needs it. @work: (inout).
 * Returns: whether the job is selected. */
static gboolean
select_job (HwJobQuery *self, Candidate *job, gboolean needs_event, int *work, GError **error)
{
  HwGroup *group = job->group;
  const HwJobWatch *watch = self->phase == HW_QUERY_WALKING ? find_watch (self, group) : NULL;

  if (needs_event || job->status == HW_STATUS_OPEN || hw_selection_is_narrowed (&self->selection) ||
      hw_query_is_tracked (self, group))
    {
      *work -= HW_EVENT_WORK;
      if (!load_event (self, &job->event))
        {
          job->step =
            hw_log_reader_check (&self->cache->reader, error) ? HW_WALK_READING : HW_WALK_END;
          return FALSE;
        }
    }
  if (job->event == NULL && job->status == HW_STATUS_OPEN)
    *work -= (int) (self->groups->list->len / SKIPS_PER_WORK);
  if (group != NULL)
    job->status = hw_group_get_status (group, self->id, job->event);
  else
    job->status = job->event != NULL ? HW_STATUS_WAITING : HW_STATUS_UNKNOWN;
  if (job->status == HW_STATUS_UNKNOWN && watch != NULL && watch->status >= HW_STATUS_DONE)
    job->status = watch->status;
  if (!is_selected (self, job->status))
    return FALSE;
  return watch != NULL || matches (self, group,
                                   job->event != NULL ? hw_origin_of_event (job->event)
                                                      : hw_group_find_origin (group, self->id));
}

/* Like select_job(), for an operation that changes the job. */
static gboolean
select_job_to_change (HwJobQuery *self, Candidate *job, int *work, GError **error)
{
  HwGroup *group = job->group;
  guint reports_max = HW_CANCEL_REPORTS_MAX * (self->selection.ids != NULL ? 2 : 1);

  g_assert (group != NULL);
  if (job->status == HW_STATUS_FAILED && hw_query_is_tracked (self, group))
    return FALSE;
  if (group->reports->n_cancelled > 0 &&
      (group->reports->n_cancelled > reports_max ||
       !hw_group_afford (group, HW_COST_TEXTS, 1, 0, HW_PRIORITY_BACKLOG, NULL)))
    {
      job->step = await_reports (group, error);
      return FALSE;
    }
  return select_job (self, job, hw_group_reports (group), work, error);
}

static void
count_change (HwJobQuery *self, const Candidate *job, int *work)
{
  self->reply.count++;
  *work -= job->status == HW_STATUS_WAITING ? 1 : RECORD_WORK;
}

static HwWalkStatus
watch_job (HwJobQuery *self, Candidate *job, int *work, GError **error)
{
  if (!select_job (self, job, FALSE, work, error))
    return job->step;
  if (job->status == HW_STATUS_FAILED)
    {
      self->n_own_failed += hw_query_is_tracked (self, job->group) ? 1 : 0;
      return HW_WALK_ON;
    }
  if (job->group == NULL && self->is_first)
    hw_baseline_set_unclaimed (self->baseline, self->id);
  return add_watch (self, job->group, error) ? HW_WALK_ON : HW_WALK_END;
}

static HwWalkStatus
list_job (HwJobQuery *self, Candidate *job, int *work, GError **error)
{
  if (!select_job (self, job, TRUE, work, error))
    return job->step;
  g_assert (job->group != NULL || self->operation == HW_OPERATION_LIST_JOBS);
  /* LIST_FAILED is the older operation, whose items always have an event. A failed job whose event
   * is gone is therefore counted as lost instead of being listed. */
  if (self->operation == HW_OPERATION_LIST_FAILED && job->event == NULL)
    hw_job_lose (hw_job_find (job->group, self->id));
  else
    self->reply.has_more = !add_item (self, job->group, job->status, job->event);
  (*work)--;
  return self->reply.has_more ? HW_WALK_END : HW_WALK_ON;
}

static HwWalkStatus
retry_job (HwJobQuery *self, Candidate *job, int *work, GError **error)
{
  if (!select_job_to_change (self, job, work, error))
    return job->step;
  if (hw_job_retry (hw_job_find (job->group, self->id)))
    count_change (self, job, work);
  return HW_WALK_ON;
}

static HwWalkStatus
cancel_job (HwJobQuery *self, Candidate *job, int *work, GError **error)
{
  if (!select_job_to_change (self, job, work, error))
    return job->step;
  cancel (job->group, self->id, job->event);
  count_change (self, job, work);
  return HW_WALK_ON;
}

/* Acts on the current id in @group, (nullable), if that job is selected. @work: (inout). */
static HwWalkStatus
visit (HwJobQuery *self, HwGroup *group, int *work, GError **error)
{
  Candidate job = {
    .group = group,
    .status = group != NULL ? hw_group_guess_status (group, self->id) : HW_STATUS_OPEN,
    .step = HW_WALK_ON,
  };

  if (!is_candidate (self, group, job.status))
    return HW_WALK_ON;
  if (self->phase == HW_QUERY_WATCHING)
    return watch_job (self, &job, work, error);
  if (hw_query_is_list (self))
    return list_job (self, &job, work, error);
  if (self->operation == HW_OPERATION_RETRY_JOBS || self->operation == HW_OPERATION_RETRY_FAILED)
    return retry_job (self, &job, work, error);
  return cancel_job (self, &job, work, error);
}

HwWalkStatus
hw_query_walk (HwJobQuery *self, int *work, GError **error)
{
  const GPtrArray *groups = self->selection.groups;
  gboolean has_ids = self->selection.ids != NULL;
  gboolean is_descending = self->selection.is_descending;
  guint n = self->selection.is_unclaimed ? 1 : groups->len;

  for (; *work > 0; (*work)--)
    {
      gsize bytes = self->bytes;
      HwWalkStatus step = HW_WALK_ON;

      if (self->index == 0)
        self->id = is_descending ? find_lower_id (self, work) : find_id (self);
      if ((is_descending ? self->id == 0 : self->id > self->last_id) || n == 0 ||
          (self->phase == HW_QUERY_WATCHING && !has_ids && self->n_unfinished > 0))
        return HW_WALK_END;
      if (self->index < n)
        step = visit (self, groups->len > 0 ? groups->pdata[self->index] : NULL, work, error);
      *work -= (int) ((self->bytes - bytes) / BYTES_PER_WORK);
      if (step != HW_WALK_ON)
        return step;
      if (++self->index < n)
        continue;
      self->index = 0;
      self->id += hw_query_get_step (self);
    }
  return HW_WALK_ON;
}
