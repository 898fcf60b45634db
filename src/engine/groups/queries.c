/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Listing, awaiting, cancelling and retrying jobs. Each is a walk over the selected ids and groups,
 * which may have to read events and takes several turns of the main loop. A list with ids walks
 * twice: first to find and watch the unfinished jobs, and then, maybe after a wait, for the page.
 */
#include "config.h"

#include "base/error.h"
#include "engine/groups/private.h"

#include <string.h>

/* Units of work: looking at a job is 1. */
#define TURN_WORK   (8 * HW_SLICE_JOBS)
#define PAGE_WORK   (4 * TURN_WORK)
#define EVENT_WORK  4
#define RECORD_WORK 8

#define WAITERS_MAX  4096
#define WATCH_MEMORY 112

/* How long a request waits for the scan of the log. */
#define SCAN_WAIT_US ((gint64) 20 * G_USEC_PER_SEC)

typedef enum
{
  WATCHING,
  WAITING,    /* for its jobs to finish */
  COMMITTING, /* `flush` has their outcomes, or the changes of the walk */
  WALKING,
} Phase;

typedef enum
{
  STEP_ON,
  STEP_READING, /* it goes on when the disk has answered */
  STEP_PAUSED,  /* something else will wake it */
  STEP_END,     /* of a walk */
} Step;

struct _HwJobQuery
{
  HwGroups *groups; /* borrowed, owns self */
  GQueue *list;     /* borrowed: of `groups`, has `link` */
  GList link;
  HwSelection selection; /* owns its members */
  HwOperationId operation;
  guint32 account;
  HwStanding *standing;   /* owned; NULL for a caller that never loses a permission */
  HwPrincipal *principal; /* owned: of the caller */
  HwCost charged;
  gint64 start_us;
  gint64 end_us; /* of its wait; 0: it does not wait */
  HwTask timeout;

  Phase phase;
  guint64 last_id; /* of the log at its arrival */
  guint64 id;      /* the walk goes on with this one, or a later one */
  guint index;     /* of the next group for that id */
  guint64 flush;
  GPtrArray *watches; /* owned: HwJobWatch (owned), in the order of the walk */
  guint next_watch;
  guint n_unfinished;

  guint limit;
  int page_work;
  gsize bytes;
  HwReply reply; /* owns its `items` */
  HwReplyFunc done;
  gpointer user_data; /* borrowed */
};

static gboolean
is_list (const HwJobQuery *self)
{
  return self->operation == HW_OPERATION_LIST_JOBS || self->operation == HW_OPERATION_LIST_FAILED;
}

static void
move_to (HwJobQuery *self, GQueue *list)
{
  if (self->list != NULL)
    g_queue_unlink (self->list, &self->link);
  self->list = list;
  if (list != NULL)
    g_queue_push_tail_link (list, &self->link);
}

/* --- The end of a query ---------------------------------------------------------------------- */

static void
info_clear (gpointer data)
{
  HwJobInfo *self = data;

  g_free ((char *) self->group);
  g_free ((char *) self->reason);
  g_free ((char *) self->worker);
  g_free ((char *) self->progress);
  g_free ((char *) self->result);
  g_clear_pointer (&self->event, hw_event_unref);
}

static void
detach (HwJobQuery *self)
{
  move_to (self, NULL);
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
  g_free (self);
}

/* @error: (nullable). */
static void
end (HwJobQuery *self, const GError *error)
{
  g_autoptr (GError) failure = error != NULL ? g_error_copy (error) : NULL;
  const char *group = self->selection.after_group;
  g_autofree char *next = g_strdup_printf ("%" G_GUINT64_FORMAT "%s%s", self->reply.next_id,
                                           group != NULL ? "." : "", group != NULL ? group : "");

  detach (self);
  self->reply.next = next;
  if (failure != NULL && self->reply.count > 0)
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

/* --- The walk -------------------------------------------------------------------------------- */

static guint64
find_listed_id (const GArray *ids, guint64 id)
{
  guint low = 0, high = ids->len;

  while (low < high)
    if (g_array_index (ids, guint64, (low + high) / 2) < id)
      low = (low + high) / 2 + 1;
    else
      high = (low + high) / 2;
  return low < ids->len ? g_array_index (ids, guint64, low) : G_MAXUINT64;
}

/* Returns: the first id from the current one on that can be a selected job. */
static guint64
find_id (const HwJobQuery *self)
{
  const HwSelection *selection = &self->selection;
  guint64 id = hw_unfinished_next (&self->groups->unfinished, self->id).id;

  if (selection->ids != NULL)
    return find_listed_id (selection->ids, self->id);
  if (self->phase == WATCHING)
    return id;
  if ((selection->states & HW_STATUSES_WITHOUT_JOB) != 0)
    id = MIN (id, MAX (self->id, hw_groups_get_first_kept (self->groups)));
  else if ((selection->states & 1u << HW_STATUS_WAITING) == 0)
    id = G_MAXUINT64;
  for (guint i = 0; i < selection->groups->len && id > self->id; i++)
    {
      const HwGroup *group = selection->groups->pdata[i];
      const HwJob *job =
        hw_id_tree_next (selection->states == 1u << HW_STATUS_FAILED ? group->failed : group->jobs,
                         self->id);
      const HwResult *result = (selection->states & 1u << HW_STATUS_DONE) != 0
                                 ? hw_id_tree_next (group->results, self->id)
                                 : NULL;

      id = MIN (id, MIN (job != NULL ? job->id : G_MAXUINT64,
                         result != NULL ? result->id : G_MAXUINT64));
    }
  return id;
}

/* @event: (out) (nullable): NULL if the bus no longer has it. FALSE until the disk answers. */
static gboolean
load_event (HwJobQuery *self, HwEvent **event)
{
  HwGroups *groups = self->groups;
  gboolean is_lost =
    self->id < hw_groups_get_first_kept (groups) && !hw_groups_need (groups, self->id);

  groups->has_used_cache = TRUE;
  *event = is_lost ? NULL : hw_log_cache_get (&groups->cache, self->id, 1, &is_lost);
  return *event != NULL || is_lost;
}

static gboolean
is_narrowed (const HwSelection *self)
{
  return self->topics != NULL || self->principal != NULL;
}

/* @group: (nullable). */
static gboolean
is_tracked (const HwJobQuery *self, const HwGroup *group)
{
  return g_ptr_array_find (self->selection.tracked, group, NULL);
}

/* @origin: its topic is (nullable), and then not checked. */
static gboolean
matches (const HwJobQuery *self, const HwGroup *group, HwOrigin origin)
{
  const HwSelection *selection = &self->selection;
  const HwLog *log = self->groups->log;

  if (origin.principal == NULL)
    return !is_narrowed (selection) && !is_tracked (self, group);
  if (selection->principal != NULL && strcmp (selection->principal, origin.principal->name) != 0)
    return FALSE;
  if (is_tracked (self, group) &&
      (origin.principal != self->principal ||
       (origin.topic != NULL &&
        !hw_reach_covers (hw_rights_ask (selection->rights,
                                         &(HwCaller){ .standing = self->standing }, HW_VERB_TRACK,
                                         log->name, log->creator),
                          origin.topic))))
    return FALSE;
  return selection->topics == NULL || origin.topic == NULL ||
         hw_reach_covers (&(HwReach){ FALSE, (char **) selection->topics->patterns }, origin.topic);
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
  const HwCost cost = { .memory = WATCH_MEMORY };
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
  *watch = (HwJobWatch){ self->id, group, HW_STATUS_WAITING, &self->n_unfinished };
  g_ptr_array_add (self->watches, watch);
  hw_job_watch_start (watch);
  return TRUE;
}

static gsize
get_length (const char *text)
{
  return text != NULL ? strlen (text) : 0;
}

/* @group, @event: (nullable). Returns: FALSE if the page is full. */
static gboolean
add_item (HwJobQuery *self, HwGroup *group, HwJobStatus status, HwEvent *event)
{
  HwJobInfo info = { self->id, .status = status };
  GArray *items = self->reply.items;

  if (group != NULL)
    hw_group_describe_job (group, &info);
  self->bytes += (event != NULL ? hw_event_get_size (event) : 0) + get_length (info.reason) +
                 get_length (info.progress) + get_length (info.result);
  if (items->len == self->limit || (items->len > 0 && self->bytes > (gsize) HW_REPLY_BYTES))
    return FALSE;
  info.group = g_strdup (info.group);
  info.reason = g_strdup (info.reason);
  info.worker = is_tracked (self, group) ? NULL : g_strdup (info.worker);
  info.progress = g_strdup (info.progress);
  info.result = g_strdup (info.result);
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
  return self->phase == WATCHING ? status < HW_STATUS_DONE
                                 : (self->selection.states & 1u << status) != 0;
}

/* Whether the state of the current job, which is not known without its event, can be selected. */
static gboolean
may_be_selected (const HwJobQuery *self, const HwGroup *group)
{
  return (self->phase != WATCHING && (self->selection.states & HW_STATUSES_WITHOUT_JOB) != 0) ||
         (is_selected (self, HW_STATUS_WAITING) && self->id > group->ack_floor);
}

/* Saves reading the events of other principals. */
static gboolean
is_of_other_principal (const HwJobQuery *self, const HwGroup *group)
{
  HwUnfinishedEvent event;

  if (self->selection.principal == NULL && self->selection.tracked->len == 0)
    return FALSE;
  event = hw_unfinished_next (&self->groups->unfinished, self->id);
  return event.id == self->id && !matches (self, group, (HwOrigin){ event.principal });
}

/* Each cancelled job gets a report, so a change keeps pace with those. */
static Step
await_reports (const HwGroup *group, GError **error)
{
  if (!group->outbox.is_refused)
    return STEP_PAUSED;
  g_set_error (error, HW_ERROR, HW_ERROR_UNAVAILABLE,
               "bus \"%s\" does not accept the reports of group \"%s\" at present",
               group->options.report_to, group->name);
  return STEP_END;
}

/* Acts on the current id in @group, (nullable), if that job is selected. @work: (inout). */
static Step
visit (HwJobQuery *self, HwGroup *group, int *work, GError **error)
{
  HwJobStatus status = group != NULL ? hw_group_guess_status (group, self->id) : HW_STATUS_OPEN;
  const HwJobWatch *watch = self->phase == WALKING ? find_watch (self, group) : NULL;
  gboolean shows = self->phase == WALKING && is_list (self);
  HwEvent *event = NULL;

  if (status == HW_STATUS_OPEN ? group != NULL && !may_be_selected (self, group)
                               : !is_selected (self, status))
    return STEP_ON;
  if (is_of_other_principal (self, group) ||
      (!is_list (self) && status == HW_STATUS_FAILED && is_tracked (self, group)))
    return STEP_ON;
  if (!is_list (self) && g_tree_nnodes (group->outbox.waiting) > 4 * HW_REPORTS_MAX)
    return await_reports (group, error);
  if (status == HW_STATUS_OPEN || shows || is_narrowed (&self->selection) ||
      is_tracked (self, group) || (!is_list (self) && hw_group_reports (group)))
    {
      *work -= EVENT_WORK;
      if (!load_event (self, &event))
        return hw_log_reader_check (&self->groups->cache.reader, error) ? STEP_READING : STEP_END;
    }
  if (group != NULL)
    status = hw_group_get_status (group, self->id, event);
  else
    status = event != NULL ? HW_STATUS_WAITING : HW_STATUS_UNKNOWN;
  if (status == HW_STATUS_UNKNOWN && watch != NULL && watch->status >= HW_STATUS_DONE)
    status = watch->status;
  if (!is_selected (self, status) ||
      (watch == NULL && !matches (self, group, hw_group_find_origin (group, self->id, event))))
    return STEP_ON;
  if (self->phase == WATCHING)
    return add_watch (self, group, error) ? STEP_ON : STEP_END;
  /* A dead letter of this older list always has its event. */
  if (self->operation == HW_OPERATION_LIST_FAILED && event == NULL)
    hw_job_lose (g_tree_lookup (group->jobs, &self->id));
  else if (shows)
    self->reply.has_more = !add_item (self, group, status, event);
  else if (self->operation == HW_OPERATION_RETRY_JOBS ||
           self->operation == HW_OPERATION_RETRY_FAILED)
    hw_group_retry_job (group, self->id);
  else
    hw_group_cancel_job (group, self->id, event);
  self->reply.count += shows ? 0 : 1;
  *work -= shows || status == HW_STATUS_WAITING ? 1 : RECORD_WORK;
  return self->reply.has_more ? STEP_END : STEP_ON;
}

/* @work: (inout): the walk stops when it is spent. */
static Step
walk (HwJobQuery *self, int *work, GError **error)
{
  const GPtrArray *groups = self->selection.groups;
  gboolean has_ids = self->selection.ids != NULL;
  guint n = self->selection.is_unclaimed && (has_ids || self->phase == WATCHING) ? 1 : groups->len;

  for (; *work > 0; (*work)--)
    {
      Step step;

      if (self->index == 0)
        self->id = find_id (self);
      if (self->id > self->last_id || n == 0 ||
          (self->phase == WATCHING && !has_ids && self->n_unfinished > 0))
        return STEP_END;
      step = self->index >= n
               ? STEP_ON
               : visit (self, groups->len > 0 ? groups->pdata[self->index] : NULL, work, error);
      if (step != STEP_ON)
        return step;
      if (++self->index < n)
        continue;
      self->index = 0;
      self->id++;
    }
  return STEP_ON;
}

/* --- Phases ---------------------------------------------------------------------------------- */

static void
begin_walk (HwJobQuery *self)
{
  const HwSelection *selection = &self->selection;

  self->phase = WALKING;
  self->id = selection->after_id + (selection->after_group == NULL ? 1 : 0);
  self->index = 0;
  while (
    selection->after_group != NULL && self->index < selection->groups->len &&
    strcmp (((HwGroup *) selection->groups->pdata[self->index])->name, selection->after_group) <= 0)
    self->index++;
  /* Without ids, the page shows the jobs that have come during a wait too. */
  if (is_list (self))
    self->last_id = self->groups->log->last_id;
  hw_tasks_cancel (self->groups->tasks, &self->timeout);
  move_to (self, &self->groups->queries);
}

/* The counters of a group would reveal the jobs of others, so a caller who only tracks its own
 * watches them one after the other. */
static gboolean
watches_in_turn (const HwJobQuery *self)
{
  return self->selection.ids == NULL && self->selection.tracked->len > 0 &&
         !is_narrowed (&self->selection);
}

static gboolean
is_finished (const HwJobQuery *self)
{
  const HwSelection *selection = &self->selection;
  gboolean is_empty = !is_narrowed (selection);

  if (selection->ids != NULL || watches_in_turn (self))
    return self->n_unfinished == 0;
  if (self->groups->list->len == 0)
    return is_empty && self->groups->unfinished.n_events == 0;
  for (guint i = 0; i < selection->groups->len && is_empty; i++)
    is_empty = hw_group_is_empty (selection->groups->pdata[i]);
  return is_empty;
}

static void
await_commit (HwJobQuery *self)
{
  self->phase = COMMITTING;
  self->flush = hw_groups_await_flush (self->groups, 1);
  move_to (self, &self->groups->committing);
}

static void
end_wait (HwJobQuery *self)
{
  const HwCost cost = { .memory = (gint64) self->watches->len * WATCH_MEMORY };

  if (!watches_in_turn (self))
    {
      await_commit (self);
      return;
    }
  hw_usage_refund (&self->groups->log->usage, self->account, cost);
  self->charged.memory -= cost.memory;
  g_ptr_array_set_size (self->watches, 0);
  self->phase = WATCHING;
  self->last_id = self->groups->log->last_id;
  move_to (self, &self->groups->queries);
}

static void
on_timeout (gpointer owner, HwInstant now)
{
  HwJobQuery *self = owner;

  begin_walk (self);
  hw_groups_wake (self->groups);
}

static void
end_watching (HwJobQuery *self)
{
  if (self->end_us == 0)
    {
      self->reply.is_finished = is_finished (self);
      begin_walk (self);
      return;
    }
  self->phase = WAITING;
  move_to (self, &self->groups->waiters);
  hw_tasks_add (self->groups->tasks, &self->timeout, self->end_us, on_timeout, self);
  if (is_finished (self))
    await_commit (self);
}

/* Runs the query until it ends or has to wait, or @work, (inout), is spent. */
static Step
run (HwJobQuery *self, int *work)
{
  g_autoptr (GError) error = NULL;
  HwStoreState state = self->groups->log->store_state;
  guint64 count = self->reply.count;
  int before = *work;
  Step step = STEP_END;

  if (!is_list (self) && !hw_groups_may_slice (self->groups))
    return STEP_PAUSED;
  /* A change cannot be undone, so none is made while the disk is known to fail. */
  if (!is_list (self) && self->groups->is_durable && state != HW_STORE_OK)
    error =
      hw_error_new_unstored (state, count > 0 ? "no further job is changed" : "no job is changed");
  else if (self->phase == WALKING || self->selection.ids != NULL || watches_in_turn (self))
    step = walk (self, work, &error);
  self->page_work -= self->phase == WALKING && is_list (self) ? before - *work : 0;
  if (step == STEP_ON && self->page_work <= 0 && self->index == 0 && self->selection.ids == NULL)
    {
      self->reply.has_more = TRUE;
      self->reply.next_id = self->id - 1;
      g_clear_pointer (&self->selection.after_group, g_free);
      step = STEP_END;
    }
  if (self->reply.count > count)
    hw_groups_end_slice (self->groups);
  if (step != STEP_END)
    return step;
  if (error == NULL && self->phase == WATCHING)
    end_watching (self);
  else if (error == NULL && !is_list (self))
    await_commit (self);
  else
    end (self, error);
  return STEP_END;
}

/* A failed commit is tried again, so a waiting caller goes on waiting. */
static void
end_commit (HwJobQuery *self)
{
  HwGroups *groups = self->groups;
  gboolean is_committed = groups->n_committed >= self->flush;
  g_autoptr (GError) error = is_committed
                               ? NULL
                               : hw_error_new_unstored (groups->log->store_state != HW_STORE_OK
                                                          ? groups->log->store_state
                                                          : HW_STORE_IO_ERROR,
                                                        "the outcome is unknown");

  if (!is_list (self))
    end (self, error);
  else if (!is_committed)
    await_commit (self);
  else
    {
      self->reply.is_finished = TRUE;
      begin_walk (self);
    }
}

gboolean
hw_groups_run_queries (HwGroups *self)
{
  int work = TURN_WORK;
  HwJobQuery *query;

  for (GList *at = self->has_news ? self->waiters.head : NULL, *next; at != NULL; at = next)
    {
      next = at->next;
      if (is_finished (at->data))
        end_wait (at->data);
    }
  self->has_news = FALSE;
  while ((query = g_queue_peek_head (&self->committing)) != NULL &&
         query->flush <= self->n_answered)
    end_commit (query);
  for (guint n_paused = 0; !self->is_scanning && n_paused < self->queries.length;
       work -= EVENT_WORK)
    {
      Step step;

      if (work <= 0)
        return TRUE;
      query = g_queue_peek_head (&self->queries);
      step = run (query, &work);
      /* It keeps its turn, because the others would take the cache from it. */
      if (step == STEP_READING)
        return FALSE;
      if (step != STEP_END)
        move_to (query, &self->queries);
      n_paused += step == STEP_PAUSED ? 1 : 0;
    }
  return FALSE;
}

/* --- Changes around a query ------------------------------------------------------------------ */

/* Returns: (transfer container). */
static GPtrArray *
list_queries (HwGroups *self)
{
  const GQueue *lists[] = { &self->queries, &self->waiters, &self->committing };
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

      if (group == NULL || g_ptr_array_find (query->selection.groups, group, NULL))
        end (query, error);
    }
}

void
hw_groups_interrupt_waiters (HwGroups *self)
{
  for (GList *at = self->waiters.head, *next; at != NULL; at = next)
    {
      next = at->next;
      if (((HwJobQuery *) at->data)->selection.groups->len == 0)
        begin_walk (at->data);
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

  return is_tracked (self, group)
           ? hw_rights_check (rights, &caller, HW_RIGHT_TRACK, log->name, log->creator, error)
           : hw_group_check_topics (rights, &caller, log,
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

  if (!self->has_used_cache && !hw_log_reader_is_waiting (&self->cache.reader))
    hw_log_cache_clear (&self->cache);
  self->has_used_cache = FALSE;
  if (self->queries.length == 0)
    return;
  hw_groups_wake (self);
  error = g_error_new (HW_ERROR, HW_ERROR_UNAVAILABLE,
                       "the jobs of bus \"%s\" are still being read from the disk; try again",
                       self->log->name);
  while (self->is_scanning && (query = g_queue_peek_head (&self->queries)) != NULL &&
         now.monotonic_us - query->start_us > SCAN_WAIT_US)
    end (query, error);
}

/* --- A new query ----------------------------------------------------------------------------- */

HwJobQuery *
hw_groups_query (HwGroups *self,
                 const HwCaller *caller,
                 const HwRequest *request,
                 HwSelection *selection,
                 HwInstant now,
                 HwReplyFunc done,
                 gpointer user_data,
                 GError **error)
{
  const HwCost cost = { .memory =
                          (gint64) (sizeof (HwJobQuery) + hw_selection_measure (selection)) };
  guint32 account = hw_caller_get_account (caller);
  HwJobQuery *query;

  if (selection->wait_us > 0 && self->waiters.length >= WAITERS_MAX)
    {
      hw_set_error_with_limit (error, HW_ERROR_BUSY, WAITERS_MAX,
                               "%d requests are already waiting for jobs of bus \"%s\" to finish",
                               WAITERS_MAX, self->log->name);
      return NULL;
    }
  /* A request without ids must be able to empty a budget that is spent. */
  if (selection->ids != NULL &&
      !hw_usage_check (&self->log->usage, account, cost, HW_PRIORITY_LEASE, error))
    return NULL;
  hw_usage_charge (&self->log->usage, account, cost);
  query = g_new (HwJobQuery, 1);
  *query = (HwJobQuery){
    .groups = self,
    .link.data = query,
    .selection = *selection,
    .operation = request->operation,
    .account = account,
    .principal =
      hw_principal_ref (caller->principal != NULL ? caller->principal : self->log->system),
    .charged = cost,
    .start_us = now.monotonic_us,
    .end_us = selection->wait_us > 0 ? now.monotonic_us + selection->wait_us : 0,
    .last_id = self->log->last_id,
    .watches = g_ptr_array_new_with_free_func (g_free),
    .limit = request->limit,
    .page_work = PAGE_WORK,
    .reply = { .items = g_array_new (FALSE, FALSE, sizeof (HwJobInfo)),
               .next_id = selection->after_id },
    .done = done,
    .user_data = user_data,
  };
  *selection = (HwSelection){ 0 };
  if (caller->standing != NULL && (!caller->may_all || caller->standing->proof != HW_PROOF_PROCESS))
    query->standing = hw_standing_ref (caller->standing);
  g_array_set_clear_func (query->reply.items, info_clear);
  move_to (query, &self->queries);
  if (request->operation != HW_OPERATION_LIST_JOBS)
    begin_walk (query);
  hw_groups_wake (self);
  return query;
}
