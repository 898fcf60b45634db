/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/queries.h"

#include "engine/groups/changes.h"
#include "engine/groups/purge.h"
#include "engine/groups/reports.h"
#include "engine/groups/scan.h"
#include "engine/groups/setbacks.h"
#include "engine/groups/unmatched.h"
#include "engine/groups/walk.h"
#include "engine/groups/watches.h"

#include <string.h>

/* A list that names no ids ends its page after this much work (walk.h), even if the page is empty.
 * The caller then asks for the next page. */
#define PAGE_WORK (4 * HW_TURN_WORK)

/* The requests that wait on one bus share PLACES_MAX places. Each takes one place, and a further
 * one for each IDS_PER_PLACE ids. */
#define PLACES_MAX    4096
#define IDS_PER_PLACE 64

/* Queries end a slice (changes.h) only when they have changed this many jobs together. */
#define SLICE_CHANGES (HW_SLICE_JOBS / 4)

/* How long a request waits for the scan of the log, or for reports to leave. */
#define WAIT_US ((gint64) 20 * G_USEC_PER_SEC)

static void
move_to (HwJobQuery *self, GQueue *list)
{
  hw_link_move (&self->link, &self->list, list);
  self->groups->n_waiters = self->groups->queries->waiting.length;
}

/* --- The end of a query ---------------------------------------------------------------------- */

static void
info_clear (gpointer data)
{
  HwJobInfo *self = data;

  g_free ((char *) self->group);
  g_free ((char *) self->reason);
  g_free ((char *) self->stack);
  g_free ((char *) self->worker);
  g_free ((char *) self->progress);
  g_free ((char *) self->result);
  g_clear_pointer (&self->history, g_array_unref);
  g_clear_pointer (&self->event, hw_event_unref);
}

static void
detach (HwJobQuery *self)
{
  move_to (self, NULL);
  hw_purge_end (self);
  hw_tasks_cancel (self->groups->tasks, &self->timeout);
  for (guint i = 0; i < self->watches->len; i++)
    hw_job_watch_stop (self->watches->pdata[i]);
  hw_usage_refund (&self->groups->log->usage, self->account, self->charged);
}

static void
query_free (HwJobQuery *self)
{
  hw_selection_clear (&self->selection);
  g_clear_pointer (&self->standing, hw_standing_unref);
  hw_principal_unref (self->principal);
  g_ptr_array_unref (self->watches);
  g_array_unref (self->reply.items);
  g_clear_pointer (&self->baseline, g_array_unref);
  g_free (self->message);
  g_free (self);
}

/* Answers and frees the query. @error: (nullable). */
static void
end (HwJobQuery *self, const GError *error)
{
  g_autoptr (GError) failure = error != NULL ? g_error_copy (error) : NULL;
  const char *group = self->selection.after_group;
  g_autofree char *next = g_strdup_printf ("%" G_GUINT64_FORMAT "%s%s", self->reply.next_id,
                                           group != NULL ? "." : "", group != NULL ? group : "");
  g_autofree char *baseline = self->baseline != NULL ? hw_baseline_print (self->baseline) : NULL;

  detach (self);
  self->reply.next = next;
  self->reply.baseline = baseline;
  if (failure != NULL && self->reply.count > 0 && self->operation != HW_OPERATION_PURGE)
    g_prefix_error (&failure,
                    "%" G_GUINT64_FORMAT " jobs may have been changed; repeat the request: ",
                    self->reply.count);
  self->done (error == NULL ? &self->reply : NULL, failure, self->user_data);
  query_free (self);
}

void
hw_job_query_cancel (HwJobQuery *self)
{
  detach (self);
  query_free (self);
}

/* --- Phases ---------------------------------------------------------------------------------- */

static void
begin_walk (HwJobQuery *self)
{
  const HwSelection *selection = &self->selection;

  self->phase = HW_QUERY_WALKING;
  self->id = selection->after_id + (selection->after_group == NULL ? hw_query_get_step (self) : 0);
  self->index = self->next_listed = 0;
  while (
    selection->after_group != NULL && self->index < selection->groups->len &&
    strcmp (((HwGroup *) selection->groups->pdata[self->index])->name, selection->after_group) <= 0)
    self->index++;
  /* A list also shows the selected jobs that were published while the request was waiting. */
  if (hw_query_is_list (self))
    self->last_id = self->groups->log->last_id;
  if (selection->is_descending && (selection->after_id == 0 || self->id > self->last_id))
    {
      self->id = self->last_id;
      self->index = 0;
    }
  hw_tasks_cancel (self->groups->tasks, &self->timeout);
  move_to (self, &self->groups->queries->walking);
}

/* Whether the query waits for its jobs one after the other. A request without ids normally waits
 * until the counters of its groups show no unfinished job. Those counters would reveal the jobs of
 * others, so a caller who may only track its own jobs has to watch each of them in turn. */
static gboolean
watches_in_turn (const HwJobQuery *self)
{
  return self->selection.ids == NULL && self->selection.tracked->len > 0 &&
         !hw_selection_is_narrowed (&self->selection);
}

static gboolean
is_finished (const HwJobQuery *self)
{
  const HwSelection *selection = &self->selection;
  gboolean is_empty = !hw_selection_is_narrowed (selection);

  if (selection->ids != NULL || watches_in_turn (self))
    return self->n_unfinished == 0;
  if (selection->is_unclaimed)
    return is_empty && self->groups->list->len + self->groups->unfinished.n_events == 0 &&
           hw_groups_get_first_kept (self->groups) > self->groups->log->last_id;
  for (guint i = 0; i < selection->groups->len && is_empty; i++)
    is_empty = hw_group_is_empty (selection->groups->pdata[i]);
  return is_empty;
}

static HwVerdictScope
get_scope (const HwJobQuery *self)
{
  return (HwVerdictScope){ .groups = self->groups,
                           .judged = (HwGroup **) self->selection.groups->pdata,
                           .n_judged = self->selection.groups->len,
                           .selection = &self->selection,
                           .caller = { .principal = self->principal, .standing = self->standing },
                           .n_own_failed = self->n_own_failed };
}

/* Call this at the moment that the jobs are finished. Later changes do not concern the wait. */
static void
judge (HwJobQuery *self)
{
  const HwVerdictScope scope = get_scope (self);

  if (self->baseline != NULL)
    self->message = hw_verdict_give (&scope, self->baseline, &self->reply);
  else if (self->checks_topics)
    self->message = hw_verdict_rule_out (&scope, &self->reply);
}

static void
await_commit (HwJobQuery *self)
{
  self->phase = HW_QUERY_COMMITTING;
  self->flush = hw_groups_await_flush (self->groups, 1);
  move_to (self, &self->groups->queries->committing);
}

static void
finish_waiting (HwJobQuery *self)
{
  judge (self);
  await_commit (self);
}

static void
watch_next (HwJobQuery *self)
{
  const HwCost cost = { .memory = (gint64) self->watches->len * HW_WATCH_MEMORY };

  hw_usage_refund (&self->groups->log->usage, self->account, cost);
  self->charged.memory -= cost.memory;
  g_ptr_array_set_size (self->watches, 0);
  self->phase = HW_QUERY_WATCHING;
  self->has_waited = TRUE;
  self->last_id = self->groups->log->last_id;
  move_to (self, &self->groups->queries->walking);
}

static void
on_timeout (gpointer owner, HwInstant now)
{
  HwJobQuery *self = owner;

  /* A verdict counts only once the outcomes are stored. */
  hw_reply_clear_verdict (&self->reply);
  begin_walk (self);
  hw_groups_wake (self->groups);
}

static void
end_watching (HwJobQuery *self)
{
  gboolean is_over = !self->is_outdated && is_finished (self);

  /* The jobs that the walk has passed may have failed or been retried since, so only a walk that
   * finds nothing to wait for is complete. */
  if (is_over && self->has_waited)
    {
      self->has_waited = FALSE;
      self->id = self->n_own_failed = self->index = 0;
      self->last_id = self->groups->log->last_id;
      return;
    }
  if (self->end_us == 0 || self->is_outdated)
    {
      if (is_over || self->checks_topics)
        judge (self);
      self->reply.is_finished = is_over;
      begin_walk (self);
      return;
    }
  self->phase = HW_QUERY_WAITING;
  move_to (self, &self->groups->queries->waiting);
  hw_tasks_add (self->groups->tasks, &self->timeout, self->end_us, on_timeout, self);
  if (is_over)
    finish_waiting (self);
}

static gboolean
awaits_reports (HwOperationId operation)
{
  return operation == HW_OPERATION_SEND_REPORTS || operation == HW_OPERATION_DELETE_GROUP;
}

/* Waits until the reports that the groups had when the request arrived have been sent, or are
 * stuck. Fails with UNAVAILABLE after WAIT_US. */
static HwWalkStatus
await_reports (const HwJobQuery *self, GError **error)
{
  for (guint i = 0; i < self->selection.groups->len; i++)
    {
      const HwGroup *group = self->selection.groups->pdata[i];
      const HwReport *first = hw_tree_peek (group->reports->waiting);

      if (first == NULL || first->record.number > self->last_id ||
          hw_group_has_stuck_reports (group))
        continue;
      if (self->groups->tasks->now.monotonic_us - self->start_us < WAIT_US)
        return HW_WALK_PAUSED;
      g_set_error (error, HW_ERROR, HW_ERROR_UNAVAILABLE,
                   "group \"%s\" stays, because it has %u reports to send; try again, or clear its "
                   "option report-to to discard those",
                   group->name, hw_group_count_reports (group));
      break;
    }
  return HW_WALK_END;
}

/* Starts the commit of @n changed jobs. Further changes wait for it only if the slice is full, so
 * that small requests can share the next commit, as publishes do. */
static void
commit_changes (HwGroups *groups, guint64 n)
{
  hw_groups_await_flush (groups, 1);
  groups->queries->n_changed += n;
  if (groups->queries->n_changed < SLICE_CHANGES)
    return;
  groups->queries->n_changed = 0;
  hw_groups_end_slice (groups);
}

/* Discarding all failed jobs of a group also gives up whatever else fails a wait. */
static void
discard_setbacks (HwJobQuery *self)
{
  self->reply.count += hw_group_discard_losses (self->selection.groups->pdata[0]);
  hw_groups_discard_unmatched (self->groups);
}

/* Runs the query until it ends or has to wait, or @work, (inout), is spent. */
static HwWalkStatus
run (HwJobQuery *self, int *work)
{
  g_autoptr (GError) error = NULL;
  HwStoreState state = self->groups->log->store_state;
  guint64 count = self->reply.count;
  int before = *work;
  HwWalkStatus step = HW_WALK_END;

  if (!hw_query_is_list (self) && !hw_groups_may_slice (self->groups))
    return HW_WALK_PAUSED;
  if (self->operation == HW_OPERATION_PURGE)
    step = hw_purge_run (self, work, &error);
  /* A change to a job cannot be undone, so none is made while the disk is known to fail. */
  else if (!hw_query_is_list (self) && self->groups->is_durable && state != HW_STORE_OK)
    error =
      hw_error_new_unstored (state, count > 0 ? "no further job is changed" : "no job is changed");
  else if (awaits_reports (self->operation))
    step = await_reports (self, &error);
  else if (self->phase == HW_QUERY_WALKING || self->selection.ids != NULL || watches_in_turn (self))
    step = hw_query_walk (self, work, &error);
  self->page_work -=
    self->phase == HW_QUERY_WALKING && hw_query_is_list (self) ? before - *work : 0;
  if (step == HW_WALK_ON && self->page_work <= 0 && self->index == 0 && self->selection.ids == NULL)
    {
      self->reply.has_more = TRUE;
      self->reply.next_id = self->id - hw_query_get_step (self);
      g_clear_pointer (&self->selection.after_group, g_free);
      step = HW_WALK_END;
    }
  if (step == HW_WALK_END && error == NULL && self->operation == HW_OPERATION_DISCARD_FAILED &&
      self->selection.ids == NULL)
    discard_setbacks (self);
  if (self->reply.count > count)
    commit_changes (self->groups, self->reply.count - count);
  if (step != HW_WALK_END)
    return step;
  if (error == NULL && self->phase == HW_QUERY_WATCHING)
    end_watching (self);
  else if (error == NULL && !hw_query_is_list (self))
    await_commit (self);
  else
    end (self, error);
  return HW_WALK_END;
}

/* Continues a query whose commit has ended. If the commit has failed, a query that changes jobs
 * fails too. A query that waits for jobs goes on waiting, because the commit is tried again. */
static void
end_commit (HwJobQuery *self)
{
  HwGroups *groups = self->groups;
  HwStoreState state = groups->log->store_state;
  g_autoptr (GError) error = NULL;

  if (groups->flushes->n_committed < self->flush)
    error = hw_error_new_unstored (state != HW_STORE_OK ? state : HW_STORE_IO_ERROR,
                                   "the outcome is unknown");
  if (!hw_query_is_list (self))
    end (self, error);
  else if (error != NULL)
    await_commit (self);
  else
    {
      self->reply.is_finished = TRUE;
      begin_walk (self);
    }
}

/* Moves the query and all others of its account to the end of the list, so that accounts take
 * turns, however many queries each has. */
static void
end_turn (HwJobQuery *self)
{
  GQueue *queries = &self->groups->queries->walking;
  GList *at = self->link.next;

  for (guint n = queries->length - 1; n > 0; n--)
    {
      HwJobQuery *other = at->data;

      at = at->next;
      if (other->account == self->account)
        move_to (other, queries);
    }
  move_to (self, queries);
}

gboolean
hw_groups_run_queries (HwGroups *self)
{
  int work = HW_TURN_WORK;
  gboolean has_news = self->n_news != self->queries->seen_news;
  HwJobQuery *query;

  self->queries->seen_news = self->n_news;
  for (GList *at = has_news ? self->queries->waiting.head : NULL, *next; at != NULL; at = next)
    {
      next = at->next;
      if (is_finished (at->data))
        (watches_in_turn (at->data) ? watch_next : finish_waiting) (at->data);
    }
  while ((query = g_queue_peek_head (&self->queries->committing)) != NULL &&
         query->flush <= self->flushes->n_answered)
    end_commit (query);
  for (guint n_paused = 0; !self->scan->is_running && n_paused < self->queries->walking.length;
       work -= HW_EVENT_WORK)
    {
      HwWalkStatus step;
      guint64 id;

      if (work <= 0)
        return TRUE;
      query = g_queue_peek_head (&self->queries->walking);
      id = query->id;
      step = run (query, &work);
      /* The query stays first until it has used the events that are being read for it. Other
       * queries share the cache, and would replace those events. */
      if (step == HW_WALK_READING && query->id == id)
        return FALSE;
      if (step == HW_WALK_PAUSED)
        move_to (query, &self->queries->walking);
      else if (step != HW_WALK_END)
        end_turn (query);
      n_paused += step == HW_WALK_PAUSED ? 1 : 0;
    }
  return FALSE;
}

/* --- Changes around a query ------------------------------------------------------------------ */

/* Returns: (transfer container). */
static GPtrArray *
list_queries (HwGroups *self)
{
  const GQueue *lists[] = { &self->queries->walking, &self->queries->waiting,
                            &self->queries->committing };
  GPtrArray *all = g_ptr_array_new ();

  for (gsize i = 0; i < G_N_ELEMENTS (lists); i++)
    for (GList *at = lists[i]->head; at != NULL; at = at->next)
      g_ptr_array_add (all, at->data);
  return all;
}

void
hw_groups_end_queries (HwGroups *self, const HwGroup *group, const GError *error)
{
  g_autoptr (GPtrArray) all = list_queries (self);

  for (guint i = 0; i < all->len; i++)
    {
      HwJobQuery *query = all->pdata[i];

      /* A request that waits for reports before the bus is closed does not end with one group,
       * because it still has to wait for the reports of the others. */
      if (group != NULL && query->operation == HW_OPERATION_SEND_REPORTS)
        g_ptr_array_remove (query->selection.groups, (gpointer) group);
      else if (group == NULL || g_ptr_array_find (query->selection.groups, group, NULL))
        end (query, error);
    }
}

void
hw_groups_interrupt_waiters (HwGroups *self)
{
  g_autoptr (GPtrArray) all = list_queries (self);

  for (guint i = 0; i < all->len; i++)
    {
      HwJobQuery *query = all->pdata[i];

      query->is_outdated =
        query->selection.is_unclaimed || (query->baseline != NULL && query->selection.is_whole_bus);
      if (query->is_outdated && query->phase == HW_QUERY_WAITING)
        begin_walk (query);
    }
}

/* @group: (nullable). */
static gboolean
check_permission (const HwJobQuery *self,
                  const HwRights *rights,
                  const HwGroup *group,
                  GError **error)
{
  const HwCaller caller = { .standing = self->standing };
  const HwLog *log = self->groups->log;

  if (hw_query_is_tracked (self, group))
    return hw_rights_check (rights, &caller, HW_RIGHT_TRACK, log->name, error);
  return hw_rights_check_topics (rights, &caller, HW_VERB_WORK, log->name,
                                 group != NULL ? group->options.topics : NULL, error);
}

void
hw_groups_review_queries (HwGroups *self, const HwRights *rights)
{
  g_autoptr (GPtrArray) all = list_queries (self);

  for (guint i = 0; i < all->len; i++)
    {
      HwJobQuery *query = all->pdata[i];
      const GPtrArray *groups = query->selection.groups;
      g_autoptr (GError) error = NULL;

      if (query->standing != NULL && query->selection.is_unclaimed)
        check_permission (query, rights, NULL, &error);
      for (guint k = 0; query->standing != NULL && k < groups->len && error == NULL; k++)
        check_permission (query, rights, groups->pdata[k], &error);
      if (error != NULL)
        end (query, error);
    }
}

void
hw_groups_tick_queries (HwGroups *self, HwInstant now)
{
  g_autoptr (GError) error = NULL;
  HwJobQuery *query;

  hw_log_cache_tick (&self->queries->cache);
  if (self->queries->walking.length == 0)
    return;
  hw_groups_wake (self);
  error = g_error_new (HW_ERROR, HW_ERROR_UNAVAILABLE,
                       "the jobs of bus \"%s\" are still being read from the disk; try again",
                       self->log->name);
  while (self->scan->is_running && (query = g_queue_peek_head (&self->queries->walking)) != NULL &&
         now.monotonic_us - query->start_us > WAIT_US)
    end (query, error);
}

/* --- A new query ----------------------------------------------------------------------------- */

static gboolean
check_places (HwGroups *self, const HwCaller *caller, guint n, GError **error)
{
  g_autoptr (GPtrArray) all = list_queries (self);
  g_auto (HwHoldings) programs = { 0 };
  HwShare share = { .what = "places for requests that wait for jobs",
                    .setting = "the limit per bus",
                    .max = PLACES_MAX,
                    .all = n,
                    .own = n };

  for (guint i = 0; i < all->len; i++)
    {
      const HwJobQuery *query = all->pdata[i];

      share.all += query->n_places;
      share.own += query->account == hw_caller_get_account (caller) ? query->n_places : 0;
    }
  if (hw_share_check (&share, caller->may_all, HW_ERROR_BUSY, error))
    return TRUE;
  for (guint i = 0; i < all->len; i++)
    {
      const HwJobQuery *query = all->pdata[i];

      hw_holdings_add (&programs, query->principal->name, query->n_places);
    }
  return hw_holdings_blame (&programs, HW_CULPRIT_CLIENT, self->log->name, "", error);
}

static guint
count_places (const HwRequest *request, const HwSelection *selection)
{
  if (selection->wait_us == 0)
    return awaits_reports (request->operation) || request->operation == HW_OPERATION_PURGE;
  if (selection->ids == NULL)
    return 1;
  return 1 + selection->ids->len / IDS_PER_PLACE;
}

/* Returns: the first event that waits for the first group of the bus, or 0. */
static guint64
find_unclaimed (const HwGroups *self)
{
  guint64 id = MIN (MIN (hw_unfinished_next (&self->unfinished, 1).id, self->scan->unclaimed_id),
                    hw_groups_get_first_kept (self));

  return id <= self->log->last_id ? id : 0;
}

/* For a caller that may only track its own jobs, the walk finds the unclaimed event. */
static void
begin_wait (HwJobQuery *self)
{
  const HwVerdictScope scope = get_scope (self);

  self->checks_topics = self->selection.topics != NULL;
  if (self->baseline != NULL)
    hw_baseline_add_groups (self->baseline, &scope);
  if (self->baseline != NULL || hw_selection_is_narrowed (&self->selection))
    return;
  self->is_first = TRUE;
  self->baseline = hw_baseline_new (&scope);
  if (self->selection.is_unclaimed && self->selection.tracked->len == 0)
    hw_baseline_set_unclaimed (self->baseline, find_unclaimed (self->groups));
}

HwJobQuery *
hw_groups_query (HwGroups *self, HwGroupCall call, HwSelection *selection, GError **error)
{
  const HwRequest *request = call.request;
  const HwCaller *caller = call.caller;
  gint64 now_us = self->tasks->now.monotonic_us;
  guint n_places = count_places (request, selection);
  const HwCost cost = { .memory =
                          (gint64) (sizeof (HwJobQuery) + hw_selection_measure (selection) +
                                    (request->baseline != NULL ? strlen (request->baseline) : 0)) };
  guint32 account = hw_caller_get_account (caller);
  g_autoptr (GArray) baseline = NULL;
  HwJobQuery *query;

  if (request->baseline != NULL &&
      (baseline = hw_baseline_parse (request->baseline, error)) == NULL)
    return NULL;
  if (n_places > 0 && !check_places (self, caller, n_places, error))
    return NULL;
  /* A request without ids is not refused, because cancelling jobs must be possible when the budget
   * is spent. */
  if (selection->ids != NULL &&
      !hw_usage_check (&self->log->usage, account, cost, HW_PRIORITY_LEASE, error))
    return NULL;
  hw_usage_charge (&self->log->usage, account, cost);
  query = g_new (HwJobQuery, 1);
  *query = (HwJobQuery){
    .groups = self,
    .cache = &self->queries->cache,
    .link.data = query,
    .selection = *selection,
    .operation = request->operation,
    .account = account,
    .n_places = n_places,
    .standing = hw_caller_ref_revocable (caller),
    .principal =
      hw_principal_ref (caller->principal != NULL ? caller->principal : self->log->system),
    .charged = cost,
    .start_us = now_us,
    .end_us = selection->wait_us > 0 ? now_us + selection->wait_us : 0,
    .last_id = awaits_reports (request->operation) ? self->last_report
                                                   : MIN (self->log->last_id, request->end_id - 1),
    .watches = g_ptr_array_new_with_free_func (g_free),
    .baseline = hw_request_awaits_groups (request) ? g_steal_pointer (&baseline) : NULL,
    .limit = request->limit,
    .page_work = PAGE_WORK,
    .reply = { .items = g_array_new (FALSE, FALSE, sizeof (HwJobInfo)),
               .next_id = selection->after_id },
    .done = call.done,
    .user_data = call.user_data,
  };
  *selection = (HwSelection){ 0 };
  g_array_set_clear_func (query->reply.items, info_clear);
  if (request->wait != NULL && request->ids == NULL)
    begin_wait (query);
  move_to (query, &self->queries->walking);
  if (request->operation != HW_OPERATION_LIST_JOBS)
    begin_walk (query);
  hw_groups_wake (self);
  return query;
}
