/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/barrier.h"

#include "base/clock.h"
#include "base/error.h"
#include "engine/timed/timed.h"

/* A request that only reads waits at most READ_US for rows that are being published. A confirmation
 * that no job is left waits at most CONFIRM_US for the database. */
#define READ_US    G_USEC_PER_SEC
#define CONFIRM_US (3 * G_USEC_PER_SEC)

/* A caller that is told that jobs are left asks again at once. So while rows wait for room, that
 * answer is delayed by this much to avoid a busy loop. */
#define REPEAT_US (250 * G_TIME_SPAN_MILLISECOND)

/* A cancellation fails after CANCEL_US, which is before its caller gives up. It also fails if rows
 * wait for room in the queue and it has made no progress for STUCK_US. */
#define CANCEL_US (15 * G_USEC_PER_SEC)
#define STUCK_US  (2 * G_USEC_PER_SEC)

/* Waiting rows are expected to move into the room that a cancellation has made within this time. */
#define REFILL_US (500 * G_TIME_SPAN_MILLISECOND)

/* The maximum number of jobs that one step of a cancellation passes to the engine. */
#define STEP_IDS 4096

static HwBus *
get_bus (const HwBarrier *self)
{
  return self->leader->member->log->bus;
}

static void
ask_engine (HwBarrier *self, const HwRequest *request, HwReplyTo *reply_to)
{
  hw_engine_request (self->leader->member->machine->engine, self->caller, get_bus (self), request,
                     hw_clock_now (), reply_to);
}

/* --- Waiting for passes ---------------------------------------------------------------------- */

static void
await_pass (HwBarrier *self, gboolean (*resume) (HwBarrier *self))
{
  self->resume = resume;
  self->pass = hw_ingester_await_pass (self->leader, self->kind);
  self->link.data = self;
  g_queue_push_tail_link (self->list, &self->link);
}

/* Returns: (nullable): the last completed pass, or NULL if the awaited one has not ended yet.
 * Unless `last_row` is known, this also sets it to the newest row of that pass. */
static const HwInboxPass *
observe_pass (HwBarrier *self)
{
  const HwInboxPass *pass = &self->leader->ingester.scans[self->kind].last;

  if (pass->number < self->pass)
    return NULL;
  if (self->last_row == 0)
    self->last_row = pass->newest;
  return pass;
}

/* Whether the rows from before the request have left the inbox, or wait for room. */
static gboolean
is_settled (HwBarrier *self)
{
  const HwInboxPass *pass = observe_pass (self);

  return pass != NULL && pass->oldest_moving > self->last_row;
}

static gboolean
has_term (const HwBarrier *self)
{
  return self->n_terms == self->leader->n_terms && self->leader->member->step != HW_MEMBER_GONE;
}

static gboolean
is_over (const HwBarrier *self, gint64 limit_us)
{
  return !has_term (self) || get_bus (self)->is_closing ||
         g_get_monotonic_time () - self->start_us >= limit_us;
}

/* @error: (transfer full). */
static void
fail (HwBarrier *self, GError *error)
{
  self->reply_to->func (NULL, error, self->reply_to->user_data);
  g_error_free (error);
}

static void
serve_now (HwBarrier *self)
{
  if (has_term (self) && !get_bus (self)->is_stopping)
    ask_engine (self, self->request, self->reply_to);
  else
    fail (self, hw_leader_new_lost_error (self->leader));
}

static gboolean
resume_read (HwBarrier *self)
{
  if (!is_settled (self) && !is_over (self, READ_US))
    return FALSE;
  serve_now (self);
  return TRUE;
}

void
hw_barriers_run (GQueue *list)
{
  for (guint n = list->length; n > 0; n--)
    {
      HwBarrier *self = g_queue_pop_head_link (list)->data;

      self->link.data = NULL;
      if (self->resume (self))
        continue;
      self->link.data = self;
      g_queue_push_tail_link (list, &self->link);
    }
}

gboolean
hw_barrier_cancel (HwBarrier *self)
{
  if (self->link.data == NULL)
    return hw_reply_to_cancel (self->reply_to, hw_clock_now ());
  g_queue_unlink (self->list, &self->link);
  return TRUE;
}

/* --- No job is left -------------------------------------------------------------------------- */

typedef struct
{
  const char *group; /* borrowed, nullable: NULL for all that the caller may work in */
  guint64 n_unfinished;
  guint64 n_jobs; /* changes with each new job; 0 for a caller who only tracks its own */
} Tally;

static void
on_groups (const HwReply *reply, const GError *error, gpointer user_data)
{
  Tally *self = user_data;

  for (guint i = 0; reply != NULL && i < reply->items->len; i++)
    {
      const HwGroupInfo *group = &g_array_index (reply->items, HwGroupInfo, i);
      const HwGroupCounts *n = &group->counts;

      if (self->group != NULL && !g_str_equal (group->name, self->group))
        continue;
      self->n_unfinished += n->waiting + n->in_flight + n->retrying;
      self->n_jobs += 1 + n->done + n->failed + n->lost + n->cancelled;
    }
}

static Tally
count_jobs (HwBarrier *self)
{
  const HwRequest *request = self->request;
  Tally tally = { request->group != NULL ? request->group : request->selected_group };
  guint n_groups;

  hw_bus_get_groups (get_bus (self), &n_groups);
  tally.n_jobs = n_groups == 0 ? get_bus (self)->log->last_id + 1 : 0;
  ask_engine (self, &(HwRequest){ .operation = HW_OPERATION_LIST_GROUPS },
              &(HwReplyTo){ on_groups, &tally });
  return tally;
}

/* Whether a row from before the request still waits for room. A row with a time may have moved to
 * the schedule, and waits there as an event that is due. */
static gboolean
has_blocked_rows (HwBarrier *self)
{
  return observe_pass (self)->oldest_blocked <= self->last_row ||
         hw_schedule_find_due (hw_timed_get_schedule (get_bus (self)), NULL, hw_clock_now ()) !=
           NULL;
}

/* Before it ended, the last job may have created another one, by committing a row to the inbox or
 * by publishing through another machine. So the bus is empty only if it still has no jobs after a
 * pass over the inbox, and after this machine has caught up with the log. */
static gboolean
resume_confirmation (HwBarrier *self)
{
  gboolean is_known = has_term (self) && is_settled (self) &&
                      hw_member_has_caught_up (self->leader->member, self->refresh);
  Tally tally = is_known ? count_jobs (self) : (Tally){ .n_jobs = self->n_jobs };
  gboolean has_new_jobs = tally.n_unfinished > 0 || tally.n_jobs != self->n_jobs;
  gboolean is_empty = is_known && !has_new_jobs && (self->n_jobs == 0 || !has_blocked_rows (self));

  if (!is_empty && !has_new_jobs && !is_over (self, is_known ? REPEAT_US : CONFIRM_US))
    return FALSE;
  self->confirmed (is_empty, self->reply_to->user_data);
  return TRUE;
}

gboolean
hw_barrier_must_confirm (const HwBarrier *self, const HwReply *reply)
{
  return reply != NULL && ((reply->is_empty && self->request->until_empty) ||
                           (reply->is_finished && self->request->ids == NULL));
}

void
hw_barrier_confirm (HwBarrier *self, void (*confirmed) (gboolean is_empty, gpointer user_data))
{
  self->confirmed = confirmed;
  self->start_us = g_get_monotonic_time ();
  self->last_row = 0;
  self->refresh = hw_member_refresh (self->leader->member);
  self->n_jobs = count_jobs (self).n_jobs;
  await_pass (self, resume_confirmation);
}

/* --- Cancelling ------------------------------------------------------------------------------ */

/* Whether the request selects every row of the inbox, or every row of one SQL role. Only such a
 * request is certain to apply to the rows that wait for room, and to make room for them. */
static gboolean
selects_all (const HwBarrier *self)
{
  const HwRequest *request = self->request;

  return request->is_all && (request->owner == NULL || g_str_has_prefix (request->owner, "sql:")) &&
         (self->caller->may_all || self->caller->standing->reaches[HW_VERB_MANAGE].is_all);
}

/* @error: (transfer full) (nullable). */
static void
end_cancellation (HwBarrier *self, GError *error)
{
  guint64 count = self->total.count + self->total.n_cancelled;

  self->leader->ingester.n_readers--;
  if (error != NULL && count > 0)
    g_prefix_error (&error,
                    "only %" G_GUINT64_FORMAT " were cancelled; repeat the request: ", count);
  if (error != NULL)
    fail (self, error);
  else
    self->reply_to->func (&self->total, NULL, self->reply_to->user_data);
}

/* Returns: (transfer full): the ids for the next step. These are events that were published after
 * the request arrived, but from inbox rows that were committed before it. */
static GVariant *
collect_ids (HwBarrier *self)
{
  const GArray *events = self->leader->ingester.published;
  guint64 first = self->leader->ingester.n_forgotten;
  g_autoptr (GArray) ids = g_array_new (FALSE, FALSE, sizeof (guint64));

  for (; self->next_event - first < events->len && ids->len < STEP_IDS; self->next_event++)
    {
      const HwInboxEvent *event = &g_array_index (events, HwInboxEvent, self->next_event - first);

      if (event->id >= self->request->end_id && event->row <= self->last_row &&
          hw_request_follows (self->request, event->transaction))
        g_array_append_val (ids, event->id);
    }
  return g_variant_ref_sink (
    g_variant_new_fixed_array (G_VARIANT_TYPE_UINT64, ids->data, ids->len, sizeof (guint64)));
}

/* Whether the cancellation should wait for rows that have no room in the queue yet. If it selects
 * only some jobs, it learns whether such a row matches only when the row is published. So it then
 * waits for a short time after it has made room. */
static gboolean
awaits_room (const HwBarrier *self)
{
  const char *owner = self->request->owner;

  if (self->seen.oldest_blocked > self->last_row)
    return FALSE;
  if (!selects_all (self))
    return self->total.count > 0 && g_get_monotonic_time () - self->progress_us < REFILL_US;
  return owner == NULL ||
         (self->seen.blocked_roles & hw_inbox_hash_role (owner + strlen ("sql:"))) != 0;
}

static gboolean resume_cancellation (HwBarrier *self);

/* Cancels the jobs that have arrived from the inbox since the last step, which makes room for
 * further rows. If there are none, this either ends the request or waits for another pass. */
static void
continue_cancellation (HwBarrier *self)
{
  static const char *const unfinished[] = { "waiting", "running", "retrying", NULL };
  g_autoptr (GVariant) ids = collect_ids (self);
  gboolean is_moving = self->seen.oldest_moving <= self->last_row;
  gboolean is_blocked = awaits_room (self);
  gboolean has_missed =
    self->kind == HW_ROWS_READY && self->next_event < self->leader->ingester.n_forgotten;
  HwRequest step = *self->request;

  if (!has_term (self))
    end_cancellation (self, hw_leader_new_lost_error (self->leader));
  else if (self->kind == HW_ROWS_READY && g_variant_n_children (ids) > 0)
    {
      step.is_all = FALSE;
      step.end_id = 0;
      step.ids = ids;
      step.states = step.states != NULL ? step.states : unfinished;
      if (selects_all (self))
        self->progress_us = g_get_monotonic_time ();
      ask_engine (self, &step, &self->step);
    }
  else if (!is_moving && !is_blocked && !has_missed)
    end_cancellation (self, NULL);
  else if (has_missed || is_over (self, CANCEL_US) ||
           (!is_moving && g_get_monotonic_time () - self->progress_us >= STUCK_US))
    end_cancellation (self, g_error_new (HW_ERROR, HW_ERROR_BUSY,
                                         "bus \"%s\" still has rows in its inbox%s",
                                         get_bus (self)->log->name,
                                         is_moving || has_missed
                                           ? ""
                                           : ", which wait for room that other groups or "
                                             "failed jobs take"));
  else
    await_pass (self, resume_cancellation);
}

static void
on_step (const HwReply *reply, const GError *error, gpointer user_data)
{
  HwBarrier *self = user_data;

  if (error != NULL)
    {
      end_cancellation (self, g_error_copy (error));
      return;
    }
  self->total.count += reply->count;
  self->total.n_cancelled += reply->n_cancelled;
  if (reply->count + reply->n_cancelled > 0)
    self->progress_us = g_get_monotonic_time ();
  continue_cancellation (self);
}

static gboolean
resume_cancellation (HwBarrier *self)
{
  const HwInboxPass *pass = observe_pass (self);

  if (pass == NULL && !is_over (self, CANCEL_US))
    return FALSE;
  self->seen = pass != NULL ? *pass : (HwInboxPass){ 0 };
  if (has_term (self) && (self->n_steps++ == 0 || self->kind == HW_ROWS_FUTURE))
    ask_engine (self, self->request, &self->step);
  else
    continue_cancellation (self);
  return TRUE;
}

static void
begin_cancellation (HwBarrier *self)
{
  HwIngester *ingester = &self->leader->ingester;

  ingester->n_readers++;
  self->next_event = ingester->n_forgotten;
  self->progress_us = self->start_us;
  self->step = (HwReplyTo){ on_step, self };
  if (self->kind == HW_ROWS_READY && self->request->end_id <= ingester->forgotten_id)
    end_cancellation (self, hw_leader_new_late_error ());
  /* Scheduled events are cancelled first, because rows may be waiting for room in the schedule. */
  else if (self->kind == HW_ROWS_FUTURE)
    ask_engine (self, self->request, &self->step);
  else
    await_pass (self, resume_cancellation);
}

/* --- Requests -------------------------------------------------------------------------------- */

static void
on_probed (const GError *error, gpointer user_data)
{
  HwBarrier *self = user_data;
  GError *refusal = error != NULL
                      ? g_error_copy (error)
                      : hw_leader_check_cycle (self->leader, self->request->options.report_to);

  if (refusal != NULL)
    fail (self, refusal);
  else
    serve_now (self);
}

static gboolean
lists_unfinished (const HwRequest *request)
{
  const char *const *states = request->states;

  return request->ids == NULL && (states == NULL || g_strv_length ((char **) states) != 1 ||
                                  !g_str_equal (*states, "failed"));
}

void
hw_barrier_serve (HwBarrier *self)
{
  const HwRequest *request = self->request;
  HwOperationId operation = request->operation;
  const char *target = request->options.report_to;
  gboolean cancels = operation == HW_OPERATION_CANCEL_JOBS ||
                     (operation == HW_OPERATION_CANCEL_SCHEDULED && selects_all (self) &&
                      request->state == HW_SCHEDULED_WAITING);

  self->n_terms = self->leader->n_terms;
  self->start_us = g_get_monotonic_time ();
  self->last_row = request->last_row;
  /* The operations on scheduled events are the last public ones in HwOperationId. */
  self->kind = operation >= HW_OPERATION_DESCRIBE_SCHEDULED ? HW_ROWS_FUTURE : HW_ROWS_READY;
  if (operation == HW_OPERATION_PUT_GROUP && target != NULL && *target != '\0')
    hw_leader_probe (self->leader, target, on_probed, self);
  else if (cancels && request->last_row > 0)
    begin_cancellation (self);
  else if (operation == HW_OPERATION_GET_GROUP || operation == HW_OPERATION_LIST_GROUPS ||
           operation == HW_OPERATION_DESCRIBE_SCHEDULED ||
           operation == HW_OPERATION_FIND_SCHEDULED || operation == HW_OPERATION_LIST_SCHEDULED ||
           (operation == HW_OPERATION_LIST_JOBS && lists_unfinished (request)))
    await_pass (self, resume_read);
  else
    serve_now (self);
}
