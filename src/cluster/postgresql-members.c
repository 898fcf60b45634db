/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Lets the members take turns on the connection, and joins their queries (decision 113).
 *
 * A member keeps its query until the database has run it. If the database skips the query or finds
 * the bus locked, the same query is sent again later, and the member and its leader make no other
 * meanwhile. To them, this looks like a slow answer. */
#include "config.h"

#include "cluster/postgresql-private.h"

#include "base/error.h"
#include "cluster/shared-query.h"

/* A shared query takes no further bus once its events weigh so much. */
#define SHARED_WEIGHT (1024 * 1024)

/* A query waits for a lock for twice the time of the last commit, which usually outlasts a commit
 * of another machine, but within these bounds. */
#define LOCK_WAIT_MIN_US (50 * G_TIME_SPAN_MILLISECOND)
#define LOCK_WAIT_MAX_US G_USEC_PER_SEC

/* Until this age, a lock may be that of other machines, which hold the bus in turns. A query that
 * paused would then keep losing to them. */
#define LONG_LOCK_US G_USEC_PER_SEC

/* A query that meets a long lock is repeated at this interval. */
#define LONG_LOCK_PAUSE_US (200 * G_TIME_SPAN_MILLISECOND)

/* After a wait in vain, no query waits for a long lock for this many times as long. So these locks
 * take a bounded part of the connection's time, however many they are. */
#define LOCK_WAIT_PERIOD 8

/* --- Properties of a member ------------------------------------------------------------------- */

/* An append that is repeated after a break may have caused it, so it goes alone and in its turn. */
static gboolean
repeats_append (const HwMember *member)
{
  return !member->must_enter && member->asked == HW_QUERY_ENTER && member->sent.weight > 0;
}

/* Whether @member can only append, follow, or enter its bus again, and its leader has no query. */
static gboolean
may_share (const HwMember *member)
{
  const HwLeader *leader = member->leader;

  /* In HwQueryKind, the queries that can be shared come first. */
  if (member->turn.goes_alone ||
      (member->turn.query != NULL && member->turn.query->kind > HW_QUERY_APPEND))
    return FALSE;
  return member->step == HW_MEMBER_FOLLOWING && member->done == NULL && !repeats_append (member) &&
         leader->step == HW_LEADER_NONE && leader->claim == HW_CLAIM_NONE && !leader->wants_mark;
}

static gboolean
has_long_lock (const HwMember *member)
{
  return member->turn.locked_us != 0 &&
         g_get_monotonic_time () - member->turn.locked_us >= LONG_LOCK_US;
}

static gboolean
has_jobs (const HwMember *member)
{
  return member->row.session != NULL || member->log->options.when_full == HW_WHEN_FULL_REFUSE;
}

/* Whether the next query of @member, which has none now, may come without hw_member_wake(). */
static gboolean
is_waiting (const HwMember *member)
{
  gint64 now_us = g_get_monotonic_time ();

  if (now_us < member->paused_until_us || member->turn.query != NULL)
    return TRUE;
  return now_us < member->turn.active_until_us &&
         (!may_share (member) || has_jobs (member) || member->must_jump || member->is_behind);
}

static gboolean
is_unawaited_takeover (const HwMember *member)
{
  return member->leader->claim != HW_CLAIM_NONE && member->leader->n_unsent == 0 &&
         member->sent.weight == 0 && !member->is_behind && member->done == NULL &&
         member->turn.query == NULL &&
         !g_hash_table_contains (member->machine->turns.by_log, member->log);
}

gint64
hw_cluster_get_pause_end_us (const HwCluster *self, gint64 now_us)
{
  gint64 end_us = G_MAXINT64;

  for (const GList *at = self->machine.active.head; at != NULL; at = at->next)
    if (((const HwMember *) at->data)->paused_until_us > now_us)
      end_us = MIN (end_us, ((const HwMember *) at->data)->paused_until_us);
  return end_us;
}

gboolean
hw_cluster_has_member_query (const HwCluster *self)
{
  for (const GList *at = self->machine.active.head; at != NULL; at = at->next)
    if (((const HwMember *) at->data)->turn.query != NULL && !has_long_lock (at->data))
      return TRUE;
  return FALSE;
}

/* --- Queries ---------------------------------------------------------------------------------- */

static void
clear_query (HwMember *member)
{
  g_clear_pointer (&member->turn.query, hw_query_unref);
  member->turn.locked_us = 0;
  member->turn.goes_alone = FALSE;
}

void
hw_cluster_forget_members (HwCluster *self)
{
  while (self->n_askers > 0)
    g_clear_pointer (&self->askers[--self->n_askers], hw_member_unref);
  for (GList *at = self->machine.members.head; at != NULL; at = at->next)
    {
      clear_query (at->data);
      ((HwMember *) at->data)->must_enter = TRUE;
    }
}

/* Drops a query that the database has not run. The changes of a commit are lost with it, so the
 * leader has to load its state again. */
static void
drop_query (HwMember *member)
{
  if (member->turn.query->kind == HW_QUERY_CLAIM)
    hw_leader_claim (member->leader, member->leader->claimed);
  member->is_in_doubt = TRUE;
  clear_query (member);
}

/* Adds @member to `askers` if it has a query, and ends its turn. Returns: whether it had one. */
static gboolean
ask_member (HwCluster *self, HwMember *member)
{
  HwMemberTurn *turn = &member->turn;
  gboolean has_query;

  if (turn->query != NULL && turn->step != member->step)
    drop_query (member);
  has_query = turn->query != NULL && g_get_monotonic_time () >= member->paused_until_us;
  if (turn->query == NULL)
    {
      turn->query = hw_coordinator_ask (&self->coordinator, member);
      turn->step = member->step;
      has_query = turn->query != NULL;
    }
  if (has_query || turn->queue == &self->machine.idle || !is_waiting (member))
    hw_member_enqueue (member, NULL);
  if (!has_query)
    return FALSE;
  hw_member_activate (member);
  self->askers[self->n_askers++] = g_rc_box_acquire (member);
  return TRUE;
}

/* Asks the members in @queue until one has a query, and then those that can share it. */
static void
ask_queue (HwCluster *self, GQueue *queue)
{
  GList *next = queue->head;
  gsize weight = 0;

  /* A member that has been asked goes to the end, so no more are visited than there are now. Asking
   * one member can also move the next one to another queue. */
  for (guint n = queue->length; n > 0 && next != NULL; n--)
    {
      HwMember *member = next->data;
      gboolean shares = may_share (member);

      if (member->turn.queue != queue)
        return;
      next = next->next;
      if (queue != &self->machine.idle && is_unawaited_takeover (member))
        hw_member_enqueue (member, &self->machine.idle);
      else if ((shares || self->n_askers == 0) && ask_member (self, member))
        {
          weight += member->sent.weight;
          if (!shares || self->n_askers == HW_CLUSTER_SHARED_MAX || weight >= SHARED_WEIGHT)
            return;
        }
    }
}

/* Asks the active members that have jobs or cannot share, until one has a query. */
static void
ask_unshared (HwCluster *self)
{
  for (GList *at = self->machine.active.head; at != NULL && self->n_askers == 0;)
    {
      HwMember *member = at->data;

      at = at->next;
      if ((has_jobs (member) || !may_share (member)) && !repeats_append (member) &&
          !is_unawaited_takeover (member))
        ask_member (self, member);
    }
}

static gboolean
has_timed_out_lately (const HwCluster *self)
{
  return g_get_monotonic_time () < self->next_lock_wait_us;
}

/* A query of several buses never waits, because it would hold the locks of the others meanwhile. */
static gint64
choose_lock_wait_us (const HwCluster *self)
{
  if (self->n_askers > 1 || (has_timed_out_lately (self) && has_long_lock (self->askers[0])))
    return 0;
  return CLAMP (2 * self->commit_us, LOCK_WAIT_MIN_US, LOCK_WAIT_MAX_US);
}

static HwQuery *
join_queries (const HwCluster *self)
{
  HwQuery *first = self->askers[0]->turn.query;
  g_autoptr (GPtrArray) queries = NULL;

  if (self->n_askers == 1 && first->kind != HW_QUERY_APPEND && first->kind != HW_QUERY_FOLLOW)
    return g_rc_box_acquire (first);
  queries = g_ptr_array_sized_new (self->n_askers);
  for (guint i = 0; i < self->n_askers; i++)
    g_ptr_array_add (queries, self->askers[i]->turn.query);
  return hw_shared_query_new (queries);
}

HwQuery *
hw_cluster_ask_members (HwCluster *self, HwQuerySource source)
{
  HwQuery *query;

  if (source == HW_SOURCE_JOBS)
    ask_unshared (self);
  else
    ask_queue (self, source == HW_SOURCE_IDLE ? &self->machine.idle : &self->machine.active);
  if (self->n_askers == 0)
    return NULL;
  query = join_queries (self);
  self->lock_wait_us = choose_lock_wait_us (self);
  hw_query_set_lock_wait (query, self->lock_wait_us);
  return query;
}

/* --- Answers ---------------------------------------------------------------------------------- */

/* The callers of a locked bus wait as long as they would for the database. */
static void
note_lock (HwCluster *self, HwMember *member)
{
  gint64 limit_us =
    member->step == HW_MEMBER_FOLLOWING ? HW_CLUSTER_WAIT_US : HW_CLUSTER_SILENCE_US;
  gint64 now_us = g_get_monotonic_time ();
  g_autofree char *cause = NULL;
  g_autoptr (GError) error = NULL;

  if (self->lock_wait_us > 0)
    self->next_lock_wait_us = now_us + LOCK_WAIT_PERIOD * self->lock_wait_us;
  if (member->turn.locked_us == 0)
    member->turn.locked_us = self->begun_us;
  if (!has_long_lock (member))
    return;
  member->paused_until_us = now_us + LONG_LOCK_PAUSE_US;
  /* hw_cluster_start() waits for the values of each bus that has no outage. */
  if (member->log->cluster.lacks_values)
    hw_log_note_outage (member->log, FALSE);
  if (now_us - member->turn.locked_us < limit_us || member->turn.step != member->step)
    return;
  cause = hw_member_describe_lock (member);
  error = g_error_new_literal (HW_ERROR, HW_ERROR_UNAVAILABLE, cause);
  drop_query (member);
  /* The next query must not wait for this lock as if it were new. */
  member->turn.locked_us = now_us - LONG_LOCK_US;
  hw_member_fail (member, error);
}

static void
answer_member (HwCluster *self, HwMember *member, const PGresult *result, const GError *refusal)
{
  HwQueryKind kind = member->turn.query->kind;

  if (refusal == NULL && hw_answer_has (result, "locked"))
    {
      note_lock (self, member);
      return;
    }
  if (kind == HW_QUERY_ENTER || kind == HW_QUERY_APPEND || kind == HW_QUERY_COMMIT)
    self->commit_us = g_get_monotonic_time () - self->begun_us;
  clear_query (member);
  hw_coordinator_take_answer (&self->coordinator, member, kind, result, refusal);
}

static void
answer_calls (HwCluster *self, const PGresult *result)
{
  for (HwAnswer at = { result, "call" }; hw_answer_next (&at) && at.id < self->n_askers;)
    {
      g_autoptr (PGresult) part = hw_shared_query_copy_answer (&at);

      if (part != NULL)
        answer_member (self, self->askers[at.id], part, NULL);
    }
}

/* The first member whose query was not run asks alone next, so that it can wait for its lock. By
 * then the other locks are usually free too, so all these members return to the front of the queue.
 * If such a wait has just failed, they stay behind, or they could fill every shared query. */
void
hw_cluster_answer_members (HwCluster *self, const PGresult *result, const GError *refusal)
{
  GQueue *active = &self->machine.active;
  HwMember *first = NULL;

  if (self->asked >= HW_QUERY_SHARED_FOLLOW)
    answer_calls (self, result);
  else
    answer_member (self, self->askers[0], result, refusal);
  while (self->n_askers > 0)
    {
      g_autoptr (HwMember) member = g_steal_pointer (&self->askers[--self->n_askers]);

      if (member->turn.query == NULL || member->turn.queue != active || !self->has_shared)
        continue;
      /* A long lock must not take the place of one that is worth waiting for. */
      if (first == NULL || has_long_lock (first) || !has_long_lock (member))
        first = member;
      if (has_timed_out_lately (self))
        continue;
      g_queue_unlink (active, &member->turn.link);
      g_queue_push_head_link (active, &member->turn.link);
    }
  if (first != NULL)
    first->turn.goes_alone = TRUE;
}
