/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-machine.h"

#include "engine/groups/private.h"

/* Drives two groups with random steps, and checks the four guarantees of docs/groups.md after each.
 * The model knows only what publishers and workers can know. */

#define N_STEPS      3000
#define N_GROUPS     2
#define N_PRINCIPALS 3
#define KEEP_BYTES   40000

/* A quiet principal has so few unfinished jobs that they always fit into its part of the room. */
#define QUIET_JOBS 6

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

static void
check_delivery (Model *self, guint group, const TestJob *job)
{
  Item *item = item_at (self, job->id);
  guint own = count_leases (self, group, item->principal);

  g_assert_true (item->is_job[group]);
  g_assert_cmpint (item->progress[group], <, ACKED);
  for (guint i = 0; i < self->leases->len; i++)
    g_assert_false (is_held (self, lease_at (self, i)) && lease_at (self, i)->group == group &&
                    lease_at (self, i)->job.id == job->id);
  if (item->progress[group] == NEW)
    {
      g_assert_cmpuint (job->id, >, self->last_started[group][item->principal]);
      self->last_started[group][item->principal] = job->id;
    }
  if (group == 1)
    g_assert_cmpuint (own, ==, 0);
  for (guint other = 0; other < N_PRINCIPALS && group == 0; other++)
    if (!may_be_lost (self, other) && count_jobs (self, group, other, NEW) > 0)
      g_assert_cmpuint (own, <=, count_leases (self, group, other));
  item->progress[group] = STARTED;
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

  test_ack (&self->m, group_names[group], &lease->job);
  /* The job of an old receipt may be done or lost, or a crash may have forgotten its start. */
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
               (HwNackOptions){ "no", HW_UNSET, choice == 7, choice == 8 });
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
  hw_group_retry (test_group (&self->m, group_names[group], NULL), NULL, 0, self->m.now);
}

static void
step (Model *self)
{
  gboolean is_durable = self->m.bus->log->options.storage == HW_STORAGE_DURABLE;
  guint choice = roll (self, 100);

  if (choice < 20)
    publish (self);
  else if (choice < 38)
    take (self, roll (self, N_GROUPS));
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
  g_assert_true (self->can_lose || counts.lost == 0);
  if (!counts.is_scanning)
    g_assert_cmpuint (counts.waiting + counts.in_flight + counts.retrying + counts.done +
                        counts.failed + counts.lost,
                      ==, matching);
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

      if (hw_group_is_unfinished (groups->list->pdata[0], event) ||
          hw_group_is_unfinished (groups->list->pdata[1], event))
        bytes += hw_event_get_size (event) + 1;
    }
  g_assert_cmpuint (groups->quota.total, ==, bytes);
  g_assert_cmpuint (groups->quota.total_reserved, ==, 0);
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
    if (item_at (self, id)->is_job[group] && !item_at (self, id)->was_acked[group])
      {
        g_assert_true (may_be_lost (self, item_at (self, id)->principal));
        missing++;
      }
  /* A job whose ack a crash has undone can be lost afterwards. */
  g_assert_cmpuint (missing, <=, counts.lost);
  g_assert_true (!self->can_lose || missing > 0);
  check_counters (self, group);
}

static void
run_model (HwBusOptions options, guint32 seed)
{
  Model model = { .random = g_rand_new_with_seed (seed) };

  g_test_message ("seed %u", seed);
  model.items = g_array_new (FALSE, TRUE, sizeof (Item));
  model.leases = g_array_new (FALSE, TRUE, sizeof (Lease));
  model.can_lose = options.when_full == HW_WHEN_FULL_DROP;
  g_array_set_size (model.items, 1);
  test_machine_init (&model.m, options);
  test_group (&model.m, group_names[0], "{'attempts': <@u 3>, 'retry-ms': <@u 50>}");
  test_group (&model.m, group_names[1],
              "{'attempts': <@u 3>, 'retry-ms': <@u 50>, 'ordered': <true>, 'topics': <['a']>}");
  test_settle (&model.m);
  for (guint i = 0; i < N_STEPS; i++)
    {
      step (&model);
      for (guint group = 0; group < N_GROUPS; group++)
        check_counters (&model, group);
      check_backlog (&model);
    }
  for (guint group = 0; group < N_GROUPS; group++)
    drain (&model, group);
  /* Finished jobs leave nothing but the definition and the head of each group. */
  pass (&model, 1000);
  g_assert_cmpuint (test_count_records (&model.m), <=, options.storage > 0 ? 4 : G_MAXUINT);
  for (guint id = 1; id < model.items->len; id++)
    hw_event_unref (item_at (&model, id)->event);
  test_machine_clear (&model.m);
  g_array_unref (model.items);
  g_array_unref (model.leases);
  g_rand_free (model.random);
}

static void
test_model (gconstpointer options)
{
  for (guint32 seed = 1; seed <= (g_test_slow () ? 60 : 2); seed++)
    run_model (*(const HwBusOptions *) options, seed);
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
