/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-machine.h"
#include "scale.h"

#include "engine/engine.h"
#include "engine/groups/costs.h"
#include "engine/groups/finished.h"
#include "engine/groups/job.h"

/* Drives two groups with random steps, and checks the guarantees for jobs in docs/guarantees.md
 * after each. The model knows only what publishers and workers can know. Meanwhile commits fail,
 * and a greedy user stores all that it can, which must stay within the limits of memory and
 * store. */

#define N_STEPS      3000
#define N_GROUPS     2
#define N_PRINCIPALS 3
#define N_PRIORITIES 3
#define KEEP_BYTES   60000

/* Small enough for the greedy user to reach, in one run the first and in another the second. */
#define SMALL_MEMORY_BYTES ((guint64) 512 * 1024)
#define SMALL_STORE_BYTES  ((guint64) 256 * 1024)
#define GREEDY_UID         7
#define N_GREEDY_GROUPS    64

/* A quiet principal has so few unfinished jobs that they always fit into its part of the room. */
#define QUIET_JOBS 6
/* Jobs in flight cannot be lost, and about 200 would leave no such room in SMALL_MEMORY_BYTES. */
#define FLOOD_LEASES 128

static const char *const principals[N_PRINCIPALS] = { "flood", "quiet-1", "quiet-2" };
static const char *const group_names[N_GROUPS] = { "all", "ordered" };
static const char *const topics[] = { "a", "b" };

typedef enum
{
  NEW,
  STARTED,
  ACKED, /* a crash may undo this */
  COMMITTED,
} Progress;

typedef struct
{
  guint principal;
  gboolean is_job[N_GROUPS];
  Progress progress[N_GROUPS];
  gboolean was_acked[N_GROUPS];
  gboolean was_cancelled[N_GROUPS];
  HwEvent *event; /* owned */
} Item;

typedef struct
{
  guint group;
  TestJob job;
  gint64 until_us; /* 0 once the lease has ended */
} Lease;

typedef struct
{
  TestMachine m;
  GRand *random;
  GArray *items;  /* Item, by id */
  GArray *leases; /* Lease, also ended ones */
  guint64 last_started[N_GROUPS][N_PRINCIPALS];
  gboolean can_lose;
  HwCaller greedy;
  gboolean has_group[N_GREEDY_GROUPS];
  guint n_scheduled;
  guint n_over_quota;
  gboolean is_listing;
  guint seen_statuses;
  guint digest; /* of all deliveries and losses */
} Model;

static guint
roll (Model *self, guint n)
{
  return (guint) g_rand_int_range (self->random, 0, (gint32) n);
}

static Item *
item_at (Model *self, guint64 id)
{
  return &g_array_index (self->items, Item, id);
}

static Lease *
lease_at (Model *self, guint index)
{
  return &g_array_index (self->leases, Lease, index);
}

static gboolean
is_held (Model *self, const Lease *lease)
{
  return lease->until_us > self->m.now.monotonic_us;
}

static guint
count_leases (Model *self, guint group, guint principal)
{
  guint n = 0;

  for (guint i = 0; i < self->leases->len; i++)
    n += is_held (self, lease_at (self, i)) && lease_at (self, i)->group == group &&
         item_at (self, lease_at (self, i)->job.id)->principal == principal;
  return n;
}

/* Jobs of @principal that have not come further than @progress. */
static guint
count_jobs (Model *self, guint group, guint principal, Progress progress)
{
  guint n = 0;

  for (guint id = 1; id < self->items->len; id++)
    n += item_at (self, id)->principal == principal && item_at (self, id)->is_job[group] &&
         item_at (self, id)->progress[group] <= progress;
  return n;
}

/* --- Steps ----------------------------------------------------------------------------------- */

static void
publish (Model *self)
{
  guint principal = roll (self, N_PRINCIPALS);
  guint n = principal == 0 ? 1 + roll (self, 30) : 1;
  guint topic = roll (self, G_N_ELEMENTS (topics));

  for (guint group = 0; group < N_GROUPS && principal > 0; group++)
    if (count_jobs (self, group, principal, ACKED) >= QUIET_JOBS)
      return;
  self->m.priority = (int) roll (self, N_PRIORITIES);
  if (!test_publish (&self->m, principals[principal], topics[topic], n))
    {
      /* Only the flood is ever held back. */
      g_assert_false (self->can_lose);
      g_assert_cmpuint (principal, ==, 0);
      return;
    }
  for (guint i = 0; i < n; i++)
    {
      Item item = { principal, { TRUE, topic == 0 } };

      item.event = hw_event_ref (hw_log_lookup (self->m.bus->log, self->items->len));
      g_array_append_val (self->items, item);
    }
}

static gboolean
may_be_lost (Model *self, guint principal)
{
  return self->can_lose && principal == 0;
}

/* When the budget is spent, the principals share one queue, and no longer take turns. */
static gboolean
has_own_queues (Model *self, guint group)
{
  return !g_hash_table_contains (
    hw_groups_find (self->m.bus->groups, group_names[group])->queues->by_name, "*all");
}

static void
check_delivery (Model *self, guint group, const TestJob *job)
{
  Item *item = item_at (self, job->id);
  guint own = count_leases (self, group, item->principal);

  g_assert_true (item->is_job[group]);
  g_assert_false (item->was_cancelled[group]);
  g_assert_cmpint (item->progress[group], <, ACKED);
  for (guint i = 0; i < self->leases->len; i++)
    g_assert_false (is_held (self, lease_at (self, i)) && lease_at (self, i)->group == group &&
                    lease_at (self, i)->job.id == job->id);
  /* A short budget can take away a priority, so test-model-options.c checks their order. */
  if (item->progress[group] == NEW && (group == 1 || hw_event_get_priority (item->event) == 0))
    {
      g_assert_cmpuint (job->id, >, self->last_started[group][item->principal]);
      self->last_started[group][item->principal] = job->id;
    }
  if (group == 1)
    g_assert_cmpuint (own, ==, 0);
  for (guint other = 0; other < N_PRINCIPALS && group == 0 && has_own_queues (self, group); other++)
    if (!may_be_lost (self, other) && count_jobs (self, group, other, NEW) > 0)
      g_assert_cmpuint (own, <=, count_leases (self, group, other));
  item->progress[group] = STARTED;
  self->digest = self->digest * 31 + (guint) job->id + job->attempt;
}

static guint
take (Model *self, guint group)
{
  TestTake result = test_take (&self->m, group_names[group], NULL, 1 + roll (self, 8));

  for (guint other = 0; other < N_PRINCIPALS && group == 0 && result.n == 0; other++)
    g_assert_true (may_be_lost (self, other) || count_jobs (self, group, other, NEW) == 0);
  for (guint i = 0; i < result.n; i++)
    {
      Lease lease = { group, result.jobs[i],
                      self->m.now.monotonic_us + (gint64) HW_LEASE_MS_DEFAULT * 1000 };

      check_delivery (self, group, &lease.job);
      g_array_append_val (self->leases, lease);
    }
  return result.n;
}

static void
ack (Model *self, Lease *lease)
{
  Item *item = item_at (self, lease->job.id);
  guint group = lease->group;
  guint64 done = test_count (&self->m, group_names[group]).done;
  g_autofree char *result = g_strdup_printf ("%" G_GUINT64_FORMAT, lease->job.id);

  if (roll (self, 4) > 0)
    test_ack (&self->m, group_names[group], &lease->job);
  else
    g_assert_cmpint (test_try (&self->m, HW_OPERATION_ACK_WITH_RESULTS, group_names[group],
                               g_variant_new_parsed ("{'results': <{%s: %s}>}", lease->job.receipt,
                                                     result)),
                     ==, -1);
  /* If a crash has forgotten the start, the ack may have to wait for the scan or for its event. */
  while (hw_groups_find (self->m.bus->groups, group_names[group])->outcome_bytes > 0)
    {
      test_pass (&self->m, 1);
      test_read (&self->m);
    }
  /* The job of an old receipt may be done or lost. */
  if (test_count (&self->m, group_names[group]).done > done)
    {
      g_assert_cmpint (item->progress[group], <, ACKED);
      item->progress[group] = ACKED;
      item->was_acked[group] = TRUE;
    }
  else
    g_assert_true (!is_held (self, lease) || item->progress[group] >= ACKED);
  lease->until_us = 0;
  for (guint i = 0; i < self->leases->len && group == 0; i++)
    if (lease_at (self, i)->group == group && lease_at (self, i)->job.id == lease->job.id &&
        item->progress[group] >= ACKED)
      lease_at (self, i)->until_us = 0;
}

static void
settle_one (Model *self)
{
  guint index = self->leases->len > 0 ? roll (self, self->leases->len) : 0;
  guint choice = roll (self, 10);
  Lease *lease;

  if (self->leases->len == 0)
    return;
  lease = lease_at (self, index);
  if (choice < 7)
    ack (self, lease);
  else
    test_nack (&self->m, group_names[lease->group], &lease->job,
               (TestNack){ .reason = "no",
                           .delay_ms = choice == 8 && roll (self, 2) == 0 ? 50 : HW_UNSET,
                           .is_final = choice == 7,
                           .is_release = choice == 8 });
  lease->until_us = 0;
  /* Some receipts stay, to be used again when they no longer apply. */
  if (roll (self, 8) > 0)
    g_array_remove_index_fast (self->leases, index);
}

static void
resolve_acks (Model *self, Progress progress)
{
  for (guint id = 1; id < self->items->len; id++)
    for (guint group = 0; group < N_GROUPS; group++)
      if (item_at (self, id)->progress[group] == ACKED)
        item_at (self, id)->progress[group] = progress;
}

/* An ack is committed within 100 ms. */
static void
pass (Model *self, gint64 ms)
{
  test_pass (&self->m, ms);
  test_settle (&self->m);
  resolve_acks (self, COMMITTED);
}

static void
restart (Model *self, TestEnd end)
{
  test_restart (&self->m, end, G_MAXUINT);
  resolve_acks (self, end == TEST_STOP ? COMMITTED : STARTED);
  for (guint i = 0; i < self->leases->len; i++)
    if (is_held (self, lease_at (self, i)))
      lease_at (self, i)->until_us = self->m.now.monotonic_us + (gint64) HW_LEASE_MS_DEFAULT * 1000;
  if (end != TEST_CRASH)
    return;
  /* Nobody knows which leases a crash has kept, so they all run out. */
  test_pass (&self->m, HW_LEASE_MS_DEFAULT + 1);
  /* It may also undo a loss, so that an older job of the flood is back. */
  if (self->can_lose)
    self->last_started[0][0] = 0;
}

static void
retry (Model *self, guint group)
{
  test_resolve (&self->m, HW_OPERATION_RETRY_FAILED, group_names[group], NULL);
}

/* Returns: (transfer floating): a selector for one of the recent events. @id: (out). */
static GVariant *
select_job (Model *self, guint group, guint64 *id)
{
  *id = self->items->len - 1 - roll (self, MIN (self->items->len - 1, 200));
  return g_variant_new_parsed ("{'group': <%s>, 'ids': <[%t]>, 'principal': <'flood'>}",
                               group_names[group], *id);
}

static void
on_cancelled (const HwReply *reply, const GError *error, gpointer count)
{
  g_assert_no_error (error);
  *(guint64 *) count = reply->count;
}

static void
cancel (Model *self, guint group)
{
  guint64 id, count = G_MAXUINT64;
  TestCall call;

  test_request (&self->m, HW_OPERATION_CANCEL_JOBS, NULL, select_job (self, group, &id), &call,
                on_cancelled, &count);
  while (count == G_MAXUINT64)
    {
      test_pass (&self->m, 1);
      test_settle (&self->m);
    }
  item_at (self, id)->was_cancelled[group] |= count > 0;
  if (count > 0)
    item_at (self, id)->progress[group] = MAX (item_at (self, id)->progress[group], STARTED);
}

static void
check_listed (const HwReply *reply, const GError *error, gpointer user_data)
{
  Model *self = user_data;

  g_assert_no_error (error);
  for (guint i = 0; i < reply->items->len; i++)
    {
      const HwJobInfo *job = &g_array_index (reply->items, HwJobInfo, i);
      const Item *item = item_at (self, job->id);
      guint group = g_str_equal (job->group, group_names[1]);

      g_assert_true (job->status != HW_STATUS_DONE || item->was_acked[group]);
      g_assert_true (job->status != HW_STATUS_CANCELLED || item->was_cancelled[group]);
      g_assert_true (job->status >= HW_STATUS_DONE || item->progress[group] < ACKED);
      g_assert_true (job->status >= HW_STATUS_DONE ||
                     job->is_cancelling == item->was_cancelled[group]);
      g_assert_true (job->result == NULL || g_ascii_strtoull (job->result, NULL, 10) == job->id);
      self->seen_statuses |= 1u << job->status;
    }
  self->is_listing = FALSE;
}

static void
list (Model *self, guint group)
{
  TestCall call;

  self->is_listing = TRUE;
  test_request (&self->m, HW_OPERATION_LIST_JOBS, NULL,
                g_variant_new_parsed ("{'group': <%s>, 'states': <%^as>}", group_names[group],
                                      hw_job_status_names),
                &call, check_listed, self);
  for (test_settle (&self->m); self->is_listing; test_settle (&self->m))
    test_pass (&self->m, 1);
}

/* --- The greedy user ------------------------------------------------------------------------- */

static void
allow_all_but_managing (
  gconstpointer rules, const char *const *names, HwVerb verb, const char *bus, HwReach *reach)
{
  reach->is_all = verb != HW_VERB_MANAGE;
}

static void
on_answered (const HwReply *reply, const GError *error, gpointer code)
{
  *(int *) code = error != NULL ? error->code : -1;
}

/* Lets the commit of a change fail now and then. */
static void
end_change (Model *self)
{
  if (roll (self, 4) == 0)
    test_fail_commit (&self->m, 0);
  test_settle (&self->m);
}

static void
schedule (Model *self)
{
  g_autofree char *principal = g_strdup_printf ("greedy-%u", roll (self, 100));
  HwBatch *batch = test_batch (&self->m, principal, "a", 1, 1);

  batch->schedule.at_ms = self->m.now.real_us / 1000 + HW_SCHEDULE_MS_MAX;
  hw_engine_publish (self->m.engine, &self->greedy, self->m.bus, batch, self->m.now);
  end_change (self);
  self->n_scheduled += self->m.refusal == NULL;
}

/* Creates a group that never works, or deletes it again. */
static void
toggle_group (Model *self)
{
  guint index = roll (self, N_GREEDY_GROUPS);
  g_autofree char *name = g_strdup_printf ("greedy-%u", index);
  HwCaller owner = self->m.caller;
  TestCall call;
  int code;

  if (self->has_group[index] && roll (self, 4) > 0)
    return;
  self->m.caller = self->greedy;
  test_request (&self->m,
                self->has_group[index] ? HW_OPERATION_DELETE_GROUP : HW_OPERATION_PUT_GROUP, name,
                g_variant_new ("a{sv}", NULL), &call, on_answered, &code);
  self->m.caller = owner;
  end_change (self);
  self->has_group[index] ^= code == -1;
  self->n_over_quota += code == HW_ERROR_QUOTA_EXCEEDED;
}

static void
be_greedy (Model *self)
{
  hw_engine_set_rules (self->m.engine, allow_all_but_managing, NULL);
  /* The permissions that its standing remembers may be those of the last engine. */
  self->greedy.standing->generation = 0;
  if (self->can_lose && roll (self, 2) == 0)
    toggle_group (self);
  else
    schedule (self);
}

static void
step (Model *self)
{
  gboolean is_durable = self->m.bus->log->options.storage == HW_STORAGE_DURABLE;
  guint choice = roll (self, 100);

  if (choice < 20)
    publish (self);
  else if (choice < 38)
    take (self,
          self->can_lose && count_leases (self, 0, 0) >= FLOOD_LEASES ? 1 : roll (self, N_GROUPS));
  else if (choice < 43)
    be_greedy (self);
  else if (choice < 45)
    test_fail_commit (&self->m, 0);
  else if (choice < 48 && self->items->len > 1)
    cancel (self, roll (self, N_GROUPS));
  else if (choice < 49)
    list (self, roll (self, N_GROUPS));
  else if (choice < 83)
    settle_one (self);
  else if (choice < 88)
    pass (self, choice == 83 ? HW_LEASE_MS_DEFAULT + 1 : 101);
  else if (choice < 91)
    retry (self, roll (self, N_GROUPS));
  else if (choice < 94)
    test_read (&self->m);
  else if (choice < 97)
    test_commit (&self->m);
  else if (choice < 98)
    test_pass (&self->m, 21);
  else
    restart (self, choice == 98 && is_durable ? TEST_CRASH : TEST_STOP);
  test_run (&self->m);
}

/* --- Invariants ------------------------------------------------------------------------------ */

static void
check_counters (Model *self, guint group)
{
  HwGroupCounts counts = test_count (&self->m, group_names[group]);
  guint64 matching = 0;

  for (guint principal = 0; principal < N_PRINCIPALS; principal++)
    matching += count_jobs (self, group, principal, COMMITTED);
  g_assert_false (counts.lost_unknown);
  self->digest = self->digest * 31 + (guint) counts.lost;
  g_assert_true (self->can_lose || counts.lost == 0);
  if (!counts.is_scanning)
    g_assert_cmpuint (counts.waiting + counts.in_flight + counts.retrying + counts.done +
                        counts.failed + counts.lost + counts.cancelled,
                      ==, matching);
}

static gboolean
is_unfinished (Model *self, guint index, guint64 id)
{
  HwGroup *group = hw_groups_find (self->m.bus->groups, group_names[index]);
  const Item *item = item_at (self, id);
  const HwJobQueue *queue = hw_job_queue_find (group, hw_origin_of_event (item->event));

  return hw_job_find (group, id) != NULL ||
         (item->is_job[index] && !item->was_cancelled[index] && id > group->queues->ack_floor &&
          queue != NULL && id > queue->dispatched_id &&
          hw_finished_get (group->finished, id) == HW_END_NONE);
}

/* The running sum of the backlogs is what a count from scratch gives. */
static void
check_backlog (Model *self)
{
  HwGroups *groups = self->m.bus->groups;
  guint64 bytes = 0;

  if (self->can_lose || hw_groups_is_counting (groups))
    return;
  for (guint id = 1; id < self->items->len; id++)
    {
      const HwEvent *event = item_at (self, id)->event;

      if (is_unfinished (self, 0, id) || is_unfinished (self, 1, id))
        bytes += hw_event_get_size (event) + 1;
    }
  g_assert_cmpuint (hw_unfinished_get_backlog (&groups->unfinished, NULL), ==, bytes);
  g_assert_cmpuint (groups->log->jobs.reserved.total, ==, 0);
}

/* What exists is what was answered without an error, and all of it is charged and within limits. */
static void
check_limits (Model *self)
{
  const HwEngine *engine = self->m.engine;
  const HwBudget *budget = engine->budget;
  guint64 n_jobs = 0;

  g_assert_cmpuint (hw_engine_count_scheduled (self->m.engine, NULL), ==, self->n_scheduled);
  for (guint i = 0; i < N_GREEDY_GROUPS; i++)
    {
      g_autofree char *name = g_strdup_printf ("greedy-%u", i);
      HwGroup *group = hw_groups_find (self->m.bus->groups, name);

      g_assert_cmpint (group != NULL, ==, self->has_group[i]);
      if (group == NULL)
        continue;
      hw_group_charge (group);
      n_jobs += (guint) g_tree_nnodes (group->jobs->all);
    }
  g_assert_cmpuint (hw_ledger_get (budget->memory, GREEDY_UID), >=,
                    n_jobs * sizeof (HwJob) + self->n_scheduled * sizeof (HwEvent));
  g_assert_cmpuint (hw_ledger_get (budget->memory, GREEDY_UID), <=,
                    engine->limits.memory_max_bytes / 3);
  g_assert_cmpuint (hw_budget_get_memory (budget) + self->m.bus->log->ring.bytes +
                      self->m.bus->log->jobs.held_bytes,
                    <=, engine->limits.memory_max_bytes);
  if (!hw_log_is_durable (self->m.bus->log))
    return;
  g_assert_cmpuint (budget->reserved + hw_budget_get_overdraft (budget), <=,
                    engine->limits.store_max_bytes / 5 * 4);
  g_assert_cmpuint (KEEP_BYTES + test_measure_beside_history (&self->m), <=,
                    engine->limits.store_max_bytes / 5 * 4);
}

/* Once the disk has caught up, it holds nothing that is not charged. */
static void
check_charges (Model *self)
{
  pass (self, 101);
  pass (self, 101);
  if (hw_log_is_durable (self->m.bus->log))
    g_assert_cmpuint (test_measure_beside_history (&self->m), <=,
                      hw_budget_get_overdraft (self->m.engine->budget));
}

/* In the end each job is done, or is one of the flood's that were counted as lost. */
static void
drain (Model *self, guint group)
{
  guint64 missing = 0;
  HwGroupCounts counts;

  do
    {
      pass (self, HW_GROUP_RETRY_MS_MAX);
      retry (self, group);
      g_array_set_size (self->leases, 0);
      while (take (self, group) > 0)
        for (; self->leases->len > 0; g_array_remove_index_fast (self->leases, 0))
          ack (self, lease_at (self, 0));
      counts = test_count (&self->m, group_names[group]);
    }
  while (counts.waiting + counts.in_flight + counts.retrying + counts.failed > 0);
  for (guint id = 1; id < self->items->len; id++)
    if (item_at (self, id)->is_job[group] && !item_at (self, id)->was_acked[group] &&
        !item_at (self, id)->was_cancelled[group])
      {
        g_assert_true (may_be_lost (self, item_at (self, id)->principal));
        missing++;
      }
  /* A job whose ack a crash has undone can be lost afterwards. */
  g_assert_cmpuint (missing, <=, counts.lost);
  g_assert_true (!self->can_lose || missing > 0);
  check_counters (self, group);
}

/* Marks go with their events, so only the chunks from the first kept event on are left. A group
 * also has the record of its setbacks, and that of its discarded jobs if there are any. */
static guint
count_marks (Model *self)
{
  const HwGroups *groups = self->m.bus->groups;
  guint n = 0;

  for (guint i = 0; i < N_GROUPS; i++)
    {
      const HwGroup *group = hw_groups_find (groups, group_names[i]);
      GTree *marks = group->finished->chunks;
      const HwGroupRecord *first = hw_tree_peek (marks);

      g_assert_true (first == NULL ||
                     first->number + HW_FINISHED_CHUNK_IDS > hw_groups_get_first_kept (groups));
      n += (guint) g_tree_nnodes (marks) + (group->counters->n_discarded > 0) + 1;
    }
  return n;
}

static void
assert_closed (const GError *error, gpointer user_data)
{
  g_assert_no_error (error);
}

/* @seen_statuses: (inout): gets a bit for each status that a listing has shown. Returns: the
 * digest. */
static guint
run_model (HwBusOptions options, guint32 seed, guint *seen_statuses)
{
  Model model = { .random = g_rand_new_with_seed (seed) };
  HwBus *reports;

  g_test_message ("seed %u", seed);
  g_random_set_seed (seed);
  model.items = g_array_new (FALSE, TRUE, sizeof (Item));
  model.leases = g_array_new (FALSE, TRUE, sizeof (Lease));
  model.can_lose = options.when_full == HW_WHEN_FULL_DROP;
  g_array_set_size (model.items, 1);
  model.greedy = (HwCaller){ GREEDY_UID, NULL, hw_standing_new (g_strsplit ("uid:7", " ", -1)) };
  test_machine_init (&model.m, options);
  if (seed % 2 == 0 && options.storage == HW_STORAGE_DURABLE)
    model.m.store_max_bytes = SMALL_STORE_BYTES;
  else
    model.m.memory_max_bytes = SMALL_MEMORY_BYTES;
  test_restart (&model.m, TEST_STOP, 0);
  test_group (&model.m, group_names[0], "{'attempts': <@u 3>, 'retry-ms': <@u 50>}");
  reports = test_add_bus (&model.m, "missing");
  test_group (&model.m, group_names[1],
              "{'report-to': <'missing'>, "
              "'attempts': <@u 3>, 'retry-ms': <@u 50>, 'ordered': <true>, 'topics': <['a']>}");
  hw_engine_request_close (model.m.engine, &model.m.caller, reports, model.m.now, assert_closed,
                           NULL);
  test_settle (&model.m);
  for (guint i = 0; i < N_STEPS; i++)
    {
      step (&model);
      for (guint group = 0; group < N_GROUPS; group++)
        check_counters (&model, group);
      check_backlog (&model);
      check_limits (&model);
      if (i % 100 == 0)
        check_charges (&model);
    }
  for (guint group = 0; group < N_GROUPS; group++)
    drain (&model, group);
  g_assert_true (!model.can_lose || model.n_over_quota > 0);
  for (guint i = 0; i < N_GREEDY_GROUPS; i++)
    {
      g_autofree char *name = g_strdup_printf ("greedy-%u", i);

      g_assert_cmpint (test_delete (&model.m, name), ==,
                       model.has_group[i] ? -1 : HW_ERROR_NO_SUCH_GROUP);
    }
  /* After a day, finished jobs leave nothing but the definition, the head and the marks of each
   * group. */
  pass (&model, (gint64) 25 * 60 * 60 * 1000);
  while (hw_group_describe (test_group (&model.m, group_names[1], NULL), model.m.now).n_reports > 0)
    pass (&model, 101);
  pass (&model, 1000);
  g_assert_cmpuint (hw_group_describe (test_group (&model.m, group_names[1], NULL), model.m.now)
                      .n_dropped_reports,
                    >=, test_count (&model.m, group_names[1]).done);
  g_assert_cmpuint (test_count_records (&model.m), <=,
                    options.storage > 0 ? 6 + model.n_scheduled + count_marks (&model) : G_MAXUINT);
  for (guint id = 1; id < model.items->len; id++)
    hw_event_unref (item_at (&model, id)->event);
  test_machine_clear (&model.m);
  g_array_unref (model.items);
  g_array_unref (model.leases);
  hw_standing_unref (model.greedy.standing);
  g_rand_free (model.random);
  *seen_statuses |= model.seen_statuses;
  return model.digest;
}

static void
test_model (gconstpointer data)
{
  const HwBusOptions *options = data;
  guint n_seeds = g_test_slow () ? 60 : test_scale (2);
  guint32 base = g_test_slow () ? (guint32) g_test_rand_int () : 0;
  guint seen_statuses = 0;
  guint digest = 0;

  for (guint32 seed = 1; seed <= n_seeds; seed++)
    digest = run_model (*options, base + seed, &seen_statuses);
  if (n_seeds == 1)
    return;
  /* The few listings of one seed can miss a status by chance. */
  g_assert_cmpuint (~seen_statuses & ((1u << HW_STATUS_UNKNOWN) - 1), ==, 0);
  /* A failure can be repeated from its seed, wherever the allocator puts things. */
  g_assert_cmpuint (run_model (*options, base + n_seeds, &seen_statuses), ==, digest);
}

int
main (int argc, char **argv)
{
  static const HwBusOptions memory = { .ring_size = 100, .keep_bytes = KEEP_BYTES };
  static const HwBusOptions durable = { .ring_size = 40,
                                        .storage = HW_STORAGE_DURABLE,
                                        .keep_bytes = KEEP_BYTES };
  static const HwBusOptions queue = { .ring_size = 40,
                                      .storage = HW_STORAGE_DURABLE,
                                      .keep_bytes = KEEP_BYTES,
                                      .when_full = HW_WHEN_FULL_REFUSE };

  g_test_init (&argc, &argv, NULL);
  g_test_add_data_func ("/groups/model/in-memory", &memory, test_model);
  g_test_add_data_func ("/groups/model/durable-that-drops", &durable, test_model);
  g_test_add_data_func ("/groups/model/durable-that-refuses", &queue, test_model);
  return g_test_run ();
}
