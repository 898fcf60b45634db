/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-machine.h"
#include "scale.h"

#include "engine/engine.h"

/* Drives one group with random steps, for every combination of its options. The model predicts the
 * state of each job from docs/reference/jobs.md and docs/jobs.md alone, with the times at which a
 * worker gets its answers. The quota is short, but always enough for the jobs that are unfinished.
 * test-model.c has the steps whose outcome cannot be predicted, such as lost commits. */

#define N_STEPS     120
#define ATTEMPTS    3
#define LEASE_MS    4500
#define MEMORY_MAX  ((guint64) 4 * 1024 * 1024)
#define N_CUSTOMERS 5

/* docs/reference/jobs.md: how long a timeout waits for a worker that extends its lease after a
 * restart. */
#define SETTLE_MS 2000

/* In a group by topic, the start after this many that have passed a job ignores priorities. */
#define PASSING_MAX 8
#define UNKNOWN     G_MAXUINT

/* The model does not look at a job this close to the end of its time. */
#define BLUR_MS 10

enum
{
  BY_TOPIC = 1 << 0,
  ORDERED = 1 << 1,
  NEWEST_ONLY = 1 << 2,
  MAX_RUNNING = 1 << 3,
  MAX_PER_QUEUE = 1 << 4,
  RATE = 1 << 5,
  TIMEOUT = 1 << 6,
  REPORTS = 1 << 7,
  PRIORITIES = 1 << 8,
  N_COMBINATIONS = 1 << 9,
};

/* The first two look like the names under which shared queues are stored. */
static const char *const topics[N_CUSTOMERS] = { " all", " 17", " x", "a", "b.c" };

typedef struct
{
  guint max_running;
  guint max_per_queue;
  guint per_second;
  guint timeout_ms;
  gboolean is_paused;
} Limits;

/* A principal or topic. */
typedef struct
{
  guint64 newest_id;
  guint n_running;
  gboolean took_postponed; /* in its last start, as far as the model knows */
} Queue;

typedef struct
{
  TestJob job;
  guint customer;
  HwJobStatus status;
  gboolean is_cancelling;
  gboolean has_reason;
  gboolean is_unconfirmed;
  gint64 started_ms;
  gint64 renewed_ms;
  int priority;
  gboolean is_postponed; /* until its next start */
  gint64 due_ms;         /* on the wall clock; 0 once that has come */
} Item;

typedef struct
{
  TestMachine m;
  GRand *random;
  guint combination;
  Limits limits;
  GArray *items;  /* Item, by id */
  GArray *queues; /* Queue, by customer */
  GArray *live;   /* guint64: the ids of the unfinished jobs, in order */
  GArray *starts; /* gint64: when workers got jobs under the present rate */
  guint64 counts[HW_STATUS_UNKNOWN];
  guint64 n_discarded;
  gboolean has_postponed;
  guint n_passing; /* starts in a row that have passed a less urgent job, or UNKNOWN */
  guint64 expected_reports[HW_STATUS_UNKNOWN];
  guint64 reports[HW_STATUS_UNKNOWN];
  HwBus *other; /* borrowed: gets the reports, and has results of its own */
} Model;

static guint
roll (Model *self, guint n)
{
  return (guint) g_rand_int_range (self->random, 0, (gint32) n);
}

static gboolean
has (const Model *self, guint option)
{
  return (self->combination & option) != 0;
}

static gint64
get_now_ms (const Model *self)
{
  return self->m.now.monotonic_us / 1000;
}

static Item *
item_at (Model *self, guint64 id)
{
  return &g_array_index (self->items, Item, id);
}

static Item *
live_at (Model *self, guint index)
{
  return item_at (self, g_array_index (self->live, guint64, index));
}

static Queue *
queue_of (Model *self, const Item *item)
{
  return &g_array_index (self->queues, Queue, item->customer);
}

/* --- What the manual promises ---------------------------------------------------------------- */

static void
set_status (Model *self, Item *item, HwJobStatus status)
{
  guint index = 0;

  self->counts[item->status]--;
  self->counts[status]++;
  self->expected_reports[status] += has (self, REPORTS) && status >= HW_STATUS_DONE;
  queue_of (self, item)->n_running +=
    (status == HW_STATUS_RUNNING) - (item->status == HW_STATUS_RUNNING);
  while (index < self->live->len && live_at (self, index)->job.id < item->job.id)
    index++;
  if (status >= HW_STATUS_DONE && item->status < HW_STATUS_DONE)
    g_array_remove_index (self->live, index);
  else if (status < HW_STATUS_DONE && item->status >= HW_STATUS_DONE)
    g_array_insert_val (self->live, index, item->job.id);
  item->status = status;
}

static gboolean
is_outdated (Model *self, const Item *item)
{
  return has (self, NEWEST_ONLY) && queue_of (self, item)->newest_id > item->job.id;
}

static void
end_attempt (Model *self, Item *item, gboolean is_final)
{
  if (is_final && !item->is_cancelling)
    set_status (self, item, HW_STATUS_FAILED);
  else
    set_status (self, item,
                item->is_cancelling || is_outdated (self, item) ? HW_STATUS_CANCELLED
                                                                : HW_STATUS_WAITING);
}

static void
fail_attempt (Model *self, Item *item, gboolean is_final)
{
  item->has_reason = TRUE;
  end_attempt (self, item, is_final || item->job.attempt >= ATTEMPTS);
}

static gint64
get_end_ms (const Model *self, const Item *item)
{
  gint64 lease_end_ms = item->renewed_ms + LEASE_MS;

  if (self->limits.timeout_ms == 0 || item->is_unconfirmed)
    return lease_end_ms;
  return MIN (lease_end_ms, item->started_ms + self->limits.timeout_ms);
}

/* Ends the attempts whose time is up. */
static void
expire (Model *self)
{
  test_pass (&self->m, 1);
  for (guint i = 0; i < self->live->len; i++)
    if (live_at (self, i)->status == HW_STATUS_RUNNING
          ? ABS (get_end_ms (self, live_at (self, i)) - get_now_ms (self)) < BLUR_MS
          : ABS (live_at (self, i)->due_ms - self->m.now.real_us / 1000) < BLUR_MS)
      {
        test_pass (&self->m, BLUR_MS);
        i = G_MAXUINT;
      }
  for (guint i = 0; i < self->live->len; i++)
    if (live_at (self, i)->due_ms < self->m.now.real_us / 1000)
      live_at (self, i)->due_ms = 0;
  for (guint i = self->live->len; i-- > 0;)
    if (live_at (self, i)->status == HW_STATUS_RUNNING &&
        get_end_ms (self, live_at (self, i)) < get_now_ms (self))
      fail_attempt (self, live_at (self, i), FALSE);
}

static gboolean
is_held_up (Model *self, const Item *item)
{
  for (guint i = 0; i < self->live->len && has (self, ORDERED) && self->has_postponed; i++)
    if (live_at (self, i)->customer == item->customer && live_at (self, i)->due_ms > 0)
      return TRUE;
  return item->due_ms > 0;
}

static gboolean
may_start (Model *self, const Item *item)
{
  const Limits *limits = &self->limits;
  guint n_running = queue_of (self, item)->n_running;

  return item->status == HW_STATUS_WAITING && !limits->is_paused && !is_held_up (self, item) &&
         (limits->max_running == 0 || self->counts[HW_STATUS_RUNNING] < limits->max_running) &&
         (limits->max_per_queue == 0 || n_running < limits->max_per_queue) &&
         (!has (self, ORDERED) || n_running == 0);
}

/* Returns: how long ago the start was that has @n - 1 others after it. */
static gint64
get_age_of_start_ms (const Model *self, guint n)
{
  return self->limits.per_second == 0 || self->starts->len < n
           ? G_MAXINT64
           : get_now_ms (self) - g_array_index (self->starts, gint64, self->starts->len - n);
}

static int
get_priority (const Model *self, const Item *item)
{
  return has (self, ORDERED | NEWEST_ONLY) ? 0 : item->priority;
}

static gboolean
is_due_postponed (const Model *self, const Item *item)
{
  return item->is_postponed && item->due_ms == 0 && !has (self, ORDERED);
}

/* Whether @item may start before @other, which could start too. Postponed jobs have an order of
 * their own, and a lane that has one may offer it or another job. */
static gboolean
may_precede (Model *self, const Item *item, const Item *other, gboolean ignores_priorities)
{
  int order = ignores_priorities ? 0 : get_priority (self, item) - get_priority (self, other);

  if (other->customer == item->customer &&
      is_due_postponed (self, item) != is_due_postponed (self, other))
    return !is_due_postponed (self, item) || (order >= 0 && !queue_of (self, item)->took_postponed);
  if (other->customer == item->customer)
    return order != 0 ? order > 0 : item->job.id <= other->job.id;
  if (has (self, BY_TOPIC) &&
      (order != 0 || (is_due_postponed (self, other) && !ignores_priorities)))
    return order > 0 || is_due_postponed (self, other);
  return queue_of (self, item)->n_running <= queue_of (self, other)->n_running;
}

static gboolean
may_be_next (Model *self, const Item *item, gboolean ignores_priorities)
{
  for (guint i = 0; i < self->live->len; i++)
    if (may_start (self, live_at (self, i)) &&
        !may_precede (self, item, live_at (self, i), ignores_priorities))
      return FALSE;
  return TRUE;
}

static void
check_order (Model *self, const Item *item)
{
  gboolean passes = FALSE;

  if (self->n_passing == UNKNOWN)
    g_assert_true (may_be_next (self, item, FALSE) || may_be_next (self, item, TRUE));
  else
    g_assert_true (may_be_next (self, item, self->n_passing == PASSING_MAX));
  for (guint i = 0; i < self->live->len && has (self, BY_TOPIC) && has (self, PRIORITIES); i++)
    passes |= live_at (self, i)->status == HW_STATUS_WAITING && live_at (self, i)->due_ms == 0 &&
              get_priority (self, live_at (self, i)) < get_priority (self, item);
  if (!passes || self->n_passing == PASSING_MAX)
    self->n_passing = 0;
  else if (self->n_passing != UNKNOWN)
    self->n_passing++;
}

/* @is_fresh: the answer has not waited, so it shows the state as it is now. */
static void
check_delivery (Model *self, const TestTake *taken, gboolean is_fresh)
{
  const TestJob *job = taken->jobs;
  Item *item = item_at (self, job->id);
  gint64 now_ms = get_now_ms (self);

  g_assert_true (may_start (self, item));
  g_assert_cmpuint (job->attempt, ==, item->job.attempt + 1);
  g_assert_cmpint (get_age_of_start_ms (self, self->limits.per_second), >=, 1000);
  if (is_fresh)
    check_order (self, item);
  else if (has (self, BY_TOPIC) && has (self, PRIORITIES))
    self->n_passing = UNKNOWN;
  queue_of (self, item)->took_postponed = is_fresh && item->is_postponed;
  item->is_postponed = FALSE;
  set_status (self, item, HW_STATUS_RUNNING);
  item->job = *job;
  item->started_ms = item->renewed_ms = taken->answered_ms;
  item->is_unconfirmed = FALSE;
  g_array_append_val (self->starts, now_ms);
}

static HwGroupInfo
describe (Model *self)
{
  return hw_group_describe (test_group (&self->m, "g", NULL), self->m.now);
}

static void
check_counters (Model *self)
{
  HwGroupInfo info = describe (self);

  g_assert_cmpuint (info.counts.in_flight, ==, self->counts[HW_STATUS_RUNNING]);
  g_assert_cmpuint (info.counts.waiting + info.counts.retrying, ==,
                    self->counts[HW_STATUS_WAITING]);
  g_assert_cmpuint (info.counts.done, ==, self->counts[HW_STATUS_DONE]);
  g_assert_cmpuint (info.counts.discarded, ==, self->n_discarded);
  g_assert_cmpuint (info.counts.failed, ==, self->counts[HW_STATUS_FAILED]);
  g_assert_cmpuint (info.counts.cancelled, ==, self->counts[HW_STATUS_CANCELLED]);
  g_assert_cmpuint (info.counts.lost + info.n_dropped_reports, ==, 0);
  g_assert_false (info.counts.lost_unknown);
}

/* --- Publishers and workers ------------------------------------------------------------------ */

static void
pass (Model *self, gint64 ms)
{
  test_pass (&self->m, ms);
  expire (self);
  test_settle (&self->m);
}

/* Returns: (transfer full). */
static char *
name_topic (guint customer)
{
  /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): the condition bounds the index */
  return customer < N_CUSTOMERS ? g_strdup (topics[customer]) : g_strdup_printf ("t.%u", customer);
}

/* A customer has its own principal or topic, whichever the group goes by, and shares the other. */
static void
publish (Model *self, guint customer, guint n)
{
  g_autofree char *topic = name_topic (has (self, BY_TOPIC) ? customer : roll (self, N_CUSTOMERS));
  g_autofree char *principal =
    g_strdup_printf ("p%u", has (self, BY_TOPIC) ? roll (self, 2) : customer);

  self->m.priority = has (self, PRIORITIES) ? (int[]){ -9, 0, 0, 1, 9, 9 }[roll (self, 6)] : 0;
  g_assert_true (test_publish (&self->m, principal, topic, n));
  g_array_set_size (self->queues, MAX (self->queues->len, customer + 1));
  for (; n > 0; n--)
    {
      Item item = { { self->items->len }, customer, .priority = self->m.priority };
      Item *previous = item_at (self, queue_of (self, &item)->newest_id);

      if (has (self, NEWEST_ONLY) && previous->job.id > 0 && previous->status == HW_STATUS_WAITING)
        set_status (self, previous, HW_STATUS_CANCELLED);
      queue_of (self, &item)->newest_id = item.job.id;
      g_array_append_val (self->items, item);
      g_array_append_val (self->live, item.job.id);
      self->counts[HW_STATUS_WAITING]++;
    }
}

static void
begin_take (Model *self, guint wait_ms, TestTake *result)
{
  g_autofree char *options =
    g_strdup_printf ("{'wait-ms': <@u %u>, 'lease-ms': <@u %u>}", wait_ms, LEASE_MS);

  test_begin_take (&self->m, "g", options, result);
  test_run (&self->m);
}

/* Returns: (nullable). */
static Item *
take (Model *self)
{
  TestTake result;
  guint n_paced = 0;

  begin_take (self, 0, &result);
  while (!result.is_answered && (test_read (&self->m) || test_commit (&self->m)))
    test_run (&self->m);
  for (; !result.is_answered; n_paced++)
    {
      g_assert_true (self->limits.per_second > 0 && n_paced < 1000);
      test_pass (&self->m, 1);
      if (!result.is_answered)
        expire (self);
    }
  g_assert_cmpint (result.error, ==, -1);
  if (result.n > 0)
    check_delivery (self, &result, n_paced == 0);
  for (guint i = 0; i < self->live->len && result.n == 0; i++)
    g_assert_true (!may_start (self, live_at (self, i)) || self->limits.per_second > 0);
  return result.n > 0 ? item_at (self, result.jobs[0].id) : NULL;
}

/* Several workers ask while the disk takes longer than a timeout. */
static void
take_from_slow_disk (Model *self)
{
  TestTake results[4];
  gboolean is_seen[G_N_ELEMENTS (results)] = { FALSE };
  guint n_seen = 0;

  for (guint i = 0; i < G_N_ELEMENTS (results); i++)
    begin_take (self, 3000, &results[i]);
  for (guint turn = 0; n_seen < G_N_ELEMENTS (results); turn++)
    {
      g_assert_cmpuint (turn, <, 1000);
      for (guint i = 0; i < G_N_ELEMENTS (results); i++)
        if (results[i].is_answered && !is_seen[i])
          {
            g_assert_cmpint (results[i].error, ==, -1);
            if (results[i].n > 0)
              check_delivery (self, &results[i], FALSE);
            is_seen[i] = TRUE;
            n_seen++;
          }
      if (n_seen == G_N_ELEMENTS (results))
        return;
      test_pass (&self->m, 100);
      expire (self);
      if (turn >= 17)
        test_settle (&self->m);
    }
}

/* Returns: (nullable): a random job with that status. */
static Item *
choose (Model *self, HwJobStatus status)
{
  guint n = self->items->len;

  for (guint i = 0, first = roll (self, n); i < n; i++)
    if ((first + i) % n > 0 && item_at (self, (first + i) % n)->status == status)
      return item_at (self, (first + i) % n);
  return NULL;
}

static void
ack (Model *self, Item *item)
{
  test_ack (&self->m, "g", &item->job);
  set_status (self, item, HW_STATUS_DONE);
}

static void
nack (Model *self, Item *item, gboolean is_final)
{
  test_nack (&self->m, "g", &item->job, (TestNack){ "two\nlines", HW_UNSET, is_final });
  fail_attempt (self, item, is_final);
}

static void
extend (Model *self, Item *item)
{
  gint64 overdue_ms = get_now_ms (self) - item->started_ms - self->limits.timeout_ms;

  if (ABS (overdue_ms) < BLUR_MS)
    return;
  g_assert_cmpint (test_try (&self->m, HW_OPERATION_EXTEND, "g",
                             g_variant_new_parsed ("{'receipts': <[%s]>}", item->job.receipt)),
                   ==, -1);
  item->renewed_ms = get_now_ms (self);
  if (item->is_unconfirmed && self->limits.timeout_ms > 0 && overdue_ms > 0)
    item->started_ms += overdue_ms + SETTLE_MS;
  item->is_unconfirmed = FALSE;
}

static void
postpone (Model *self, Item *item)
{
  guint delay_ms = roll (self, 2) == 0 ? 0 : 700;

  test_nack (&self->m, "g", &item->job,
             (TestNack){
               .reason = "not yet", .delay_ms = delay_ms, .is_final = FALSE, .is_release = TRUE });
  item->job.attempt--;
  item->has_reason = FALSE;
  item->is_postponed = self->has_postponed = TRUE;
  item->due_ms = self->m.now.real_us / 1000 + delay_ms;
  end_attempt (self, item, FALSE);
}

static void
settle (Model *self)
{
  Item *item = choose (self, HW_STATUS_RUNNING);
  guint choice = roll (self, 12);

  if (item == NULL)
    return;
  if (choice < 4)
    ack (self, item);
  else if (choice < 7)
    nack (self, item, choice == 6);
  else if (choice < 9)
    extend (self, item);
  else if (choice < 11)
    postpone (self, item);
  else
    {
      test_nack (&self->m, "g", &item->job,
                 (TestNack){
                   .reason = NULL, .delay_ms = HW_UNSET, .is_final = FALSE, .is_release = TRUE });
      item->job.attempt--;
      end_attempt (self, item, FALSE);
    }
}

/* --- Operators ------------------------------------------------------------------------------- */

static void
on_counted (const HwReply *reply, const GError *error, gpointer count)
{
  g_assert_no_error (error);
  *(guint64 *) count = reply->count;
}

/* Waits for the answer to a request of on_counted(). */
static guint64
await_count (Model *self, const guint64 *count)
{
  for (guint i = 0; test_settle (&self->m), *count == G_MAXUINT64; i++)
    {
      g_assert_cmpuint (i, <, 1000);
      pass (self, i < 10 ? 1 : 50);
    }
  return *count;
}

static guint64
change_job (Model *self, HwOperationId operation, const Item *item)
{
  guint64 count = G_MAXUINT64;
  TestCall call;

  test_request (&self->m, operation, NULL, g_variant_new_parsed ("{'ids': <[%t]>}", item->job.id),
                &call, on_counted, &count);
  return await_count (self, &count);
}

static void
discard (Model *self, Item *item)
{
  self->n_discarded += item->status == HW_STATUS_FAILED;
  if (item->status == HW_STATUS_RUNNING)
    item->is_cancelling = TRUE;
  else
    set_status (self, item, HW_STATUS_CANCELLED);
  g_assert_cmpuint (change_job (self, HW_OPERATION_CANCEL_JOBS, item), ==, 1);
}

static void
cancel (Model *self)
{
  Item *item = choose (self, (HwJobStatus[]){ HW_STATUS_WAITING, HW_STATUS_RUNNING,
                                              HW_STATUS_FAILED }[roll (self, 3)]);

  if (item != NULL)
    discard (self, item);
}

static void
retry (Model *self)
{
  Item *item = choose (self, HW_STATUS_FAILED);
  gboolean may_run = item != NULL && !is_outdated (self, item);

  if (may_run)
    {
      item->job.attempt = 0;
      set_status (self, item, HW_STATUS_WAITING);
    }
  if (item != NULL)
    g_assert_cmpuint (change_job (self, HW_OPERATION_RETRY_JOBS, item), ==, may_run);
}

static void
set_limits (Model *self, Limits limits)
{
  g_autofree char *rate =
    limits.per_second > 0 ? g_strdup_printf ("%u/s", limits.per_second) : g_strdup ("");

  g_assert_cmpint (
    test_try (&self->m, HW_OPERATION_PUT_GROUP, "g",
              g_variant_new_parsed ("{'max-running': <%u>, 'max-running-per-queue': <%u>, "
                                    "'rate': <%s>, 'timeout-ms': <%u>, 'paused': <%b>}",
                                    limits.max_running, limits.max_per_queue, rate,
                                    limits.timeout_ms, limits.is_paused)),
    ==, -1);
  if (limits.per_second != self->limits.per_second)
    g_array_set_size (self->starts, 0);
  self->limits = limits;
  expire (self);
}

static void
change_limits (Model *self)
{
  set_limits (self, (Limits){ .max_running = has (self, MAX_RUNNING) ? 2 + roll (self, 3) : 0,
                              .max_per_queue = has (self, MAX_PER_QUEUE) ? 1 + roll (self, 2) : 0,
                              .per_second = has (self, RATE) ? 2 + roll (self, 2) : 0,
                              .timeout_ms = has (self, TIMEOUT)
                                              ? (guint[]){ 1500, 1500, 3500, 0 }[roll (self, 4)]
                                              : 0,
                              .is_paused = roll (self, 8) == 0 });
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
      gboolean has_record = item->has_reason || item->job.attempt > 1;

      g_assert_cmpint (job->status == HW_STATUS_RETRYING ? HW_STATUS_WAITING : job->status, ==,
                       item->status);
      g_assert_null (job->result);
      g_assert_true (job->event == NULL || job->priority == item->priority);
      g_assert_cmpint (job->is_postponed, ==,
                       item->status == HW_STATUS_WAITING && item->due_ms > 0);
      if (job->status != HW_STATUS_DONE)
        continue;
      g_assert_cmpint (job->reason != NULL, ==, item->has_reason);
      g_assert_true (
        job->reason == NULL ||
        g_strv_contains ((const char *[]){ "two\nlines", "timeout", "lease_expired", NULL },
                         job->reason));
      g_assert_cmpuint (job->attempts, ==, has_record ? item->job.attempt : 0);
      g_assert_cmpint (job->finished_ms > 0, ==, has_record);
    }
  self->m.at_ms = reply->items->len;
}

static void
check_states (Model *self)
{
  TestCall call;

  self->m.at_ms = -1;
  test_request (&self->m, HW_OPERATION_LIST_JOBS, NULL,
                g_variant_new_parsed ("{'states': <%^as>}", hw_job_status_names), &call,
                check_listed, self);
  test_settle (&self->m);
  g_assert_cmpint (self->m.at_ms, ==, MIN (self->items->len - 1, 1000));
}

static void
on_report (HwBus *bus, HwEvent *event, HwInstant now, gpointer user_data)
{
  Model *self = user_data;

  for (guint status = HW_STATUS_DONE; status < HW_STATUS_UNKNOWN; status++)
    self->reports[status] +=
      g_str_has_prefix (hw_event_get_type (event), "job_") &&
      g_str_equal (hw_event_get_type (event) + 4, hw_job_status_names[status]);
}

static void
open_other_bus (Model *self)
{
  self->other = test_add_bus (&self->m, "other");
  hw_bus_add_observer (self->other, on_report, self, NULL);
}

/* A crash comes only when all is committed. The time without headwayd is nobody's fault. */
static void
restart (Model *self, gboolean may_crash)
{
  gboolean is_crash = may_crash && hw_log_is_durable (self->m.bus->log) && roll (self, 2) == 0;
  guint64 n_running = self->counts[HW_STATUS_RUNNING];

  for (guint i = 0; i < 4 && is_crash; i++)
    pass (self, 25);
  is_crash =
    is_crash && describe (self).n_reports == 0 && self->counts[HW_STATUS_RUNNING] == n_running;
  self->m.downtime_ms = 1000 * roll (self, 6);
  test_restart (&self->m, is_crash ? TEST_CRASH : TEST_STOP, G_MAXUINT);
  open_other_bus (self);
  self->n_passing = 0;
  for (guint i = 0; i < self->queues->len; i++)
    g_array_index (self->queues, Queue, i).took_postponed = FALSE;
  for (guint i = 0; i < self->live->len; i++)
    {
      live_at (self, i)->renewed_ms = get_now_ms (self);
      live_at (self, i)->is_unconfirmed = TRUE;
    }
  test_settle (&self->m);
}

/* --- Large steps ----------------------------------------------------------------------------- */

/* Finishes the jobs of the first @n_customers but @n_spared, which keep what they are given. */
static void
drain (Model *self, guint n_spared, gboolean fails)
{
  for (guint i = self->live->len; i-- > 0;)
    if (live_at (self, i)->status == HW_STATUS_RUNNING && live_at (self, i)->customer >= n_spared)
      ack (self, live_at (self, i));
  for (Item *item; (item = take (self)) != NULL;)
    {
      if (item->customer >= n_spared && fails)
        nack (self, item, TRUE);
      else if (item->customer >= n_spared)
        ack (self, item);
      if (describe (self).n_reports > 200)
        pass (self, 25);
    }
}

/* One job waits behind another, while more customers come and go than the quota has queues. */
static void
pass_many_customers (Model *self)
{
  set_limits (self, (Limits){ .max_per_queue = 1 });
  publish (self, 0, 1);
  drain (self, 1, FALSE);
  publish (self, 0, 1);
  for (guint i = 0; i < 8000; i++)
    {
      publish (self, self->queues->len + N_CUSTOMERS, 1);
      drain (self, 1, i % 2 == 1);
      if (i % 2 == 1)
        discard (self, item_at (self, self->items->len - 1));
      if (i % 100 == 0)
        pass (self, 25);
    }
  g_assert_cmpuint (describe (self).n_shared_queues, ==, 0);
  restart (self, TRUE);
}

/* The results of another bus take all of the quota that they can get. */
static void
keep_many_results (Model *self)
{
  g_autofree char *result = g_strnfill (4000, '1');
  HwBus *bus = self->m.bus;

  self->m.bus = self->other;
  test_group (&self->m, "g", "{'topics': <['large']>}");
  for (guint i = 0; i < 400; i++)
    {
      TestTake taken;

      test_publish (&self->m, "p", "large", 1);
      taken = test_take (&self->m, "g", NULL, 1);
      g_assert_cmpint (test_try (&self->m, HW_OPERATION_ACK_WITH_RESULTS, "g",
                                 g_variant_new_parsed ("{'results': <{%s: %s}>}",
                                                       taken.jobs[0].receipt, result)),
                       ==, -1);
    }
  self->m.bus = bus;
  for (guint i = 0; i < 1000; i++)
    publish (self, self->queues->len + N_CUSTOMERS, 1);
  g_assert_cmpuint (describe (self).n_shared_queues, ==, 0);
}

/* While the reports of a large cancellation wait for a rate limit, other customers get their jobs.
 */
static void
purge (Model *self)
{
  guint customer = self->queues->len + N_CUSTOMERS;
  g_autofree char *topic = name_topic (customer);
  g_autofree char *principal = g_strdup_printf ("p%u", customer);
  guint64 count = G_MAXUINT64;
  guint64 expected = 0;
  TestCall call;

  set_limits (self, (Limits){ 0 });
  drain (self, 0, FALSE);
  publish (self, customer, 2000);
  publish (self, 0, 1);
  self->m.engine->limits.uid_events_per_second = 100;
  test_request (&self->m, HW_OPERATION_CANCEL_JOBS, NULL,
                has (self, BY_TOPIC) ? g_variant_new_parsed ("{'topics': <[%s]>}", topic)
                                     : g_variant_new_parsed ("{'principal': <%s>}", principal),
                &call, on_counted, &count);
  for (; self->live->len > 1; expected++)
    set_status (self, live_at (self, 0), HW_STATUS_CANCELLED);
  g_assert_cmpuint (await_count (self, &count), ==, expected);
  g_assert_true (!has (self, REPORTS) || has (self, NEWEST_ONLY) ||
                 describe (self).n_reports > 1024);
  g_assert_nonnull (take (self));
}

/* headwayd starts with more dead letters than its quota allows, and the waiting jobs still run. */
static void
shrink_quota (Model *self)
{
  set_limits (self, (Limits){ 0 });
  for (guint i = 0; i < 1200; i++)
    {
      publish (self, 0, 1);
      drain (self, 0, TRUE);
    }
  /* There will be no room for priorities. */
  self->combination &= ~(guint) PRIORITIES;
  for (guint customer = 0; customer < N_CUSTOMERS; customer++)
    publish (self, customer, 4);
  self->m.memory_max_bytes = MEMORY_MAX / 8;
  restart (self, FALSE);
  for (Item *item; pass (self, 25), (item = take (self)) != NULL;)
    ack (self, item);
  g_assert_cmpuint (self->live->len, ==, 0);
}

/* --- A run ----------------------------------------------------------------------------------- */

static void
on_ended (const GError *error, gpointer count)
{
  g_assert_no_error (error);
  *(guint64 *) count = 0;
}

/* When the end of the group is confirmed, the other bus has all of its reports. */
static void
end (Model *self)
{
  guint64 count = G_MAXUINT64;
  TestCall call;

  set_limits (self, (Limits){ 0 });
  drain (self, 0, FALSE);
  check_counters (self);
  if (roll (self, 2) == 0)
    hw_engine_request_close (self->m.engine, &self->m.caller, self->m.bus, self->m.now, on_ended,
                             &count);
  else
    test_request (&self->m, HW_OPERATION_DELETE_GROUP, "g", g_variant_new ("a{sv}", NULL), &call,
                  on_counted, &count);
  await_count (self, &count);
  for (guint status = HW_STATUS_DONE; status < HW_STATUS_UNKNOWN; status++)
    g_assert_cmpuint (self->reports[status], ==, self->expected_reports[status]);
}

static void
step (Model *self)
{
  guint choice = roll (self, 100);

  if (choice < 22)
    publish (self, roll (self, N_CUSTOMERS), 1 + roll (self, 2));
  else if (choice < 47)
    take (self);
  else if (choice < 70)
    settle (self);
  else if (choice < 80)
    pass (self, choice < 75 ? 25 : 1000);
  else if (choice < 83)
    take_from_slow_disk (self);
  else if (choice < 87)
    cancel (self);
  else if (choice < 91)
    retry (self);
  else if (choice < 95)
    change_limits (self);
  else if (choice < 97)
    check_states (self);
  else
    restart (self, TRUE);
  expire (self);
  check_counters (self);
}

/* @large_step: (nullable). */
static void
run_model (guint combination, gboolean is_queue, void (*large_step) (Model *self))
{
  guint32 seed = g_test_slow () ? (guint32) g_test_rand_int () : 1;
  Model model = {
    .random = g_rand_new_with_seed (seed * N_COMBINATIONS + combination),
    .combination = combination,
    .items = g_array_set_size (g_array_new (FALSE, TRUE, sizeof (Item)), 1),
    .queues = g_array_new (FALSE, TRUE, sizeof (Queue)),
    .live = g_array_new (FALSE, FALSE, sizeof (guint64)),
    .starts = g_array_new (FALSE, FALSE, sizeof (gint64)),
  };
  Model *self = &model;
  g_autofree char *options =
    g_strdup_printf ("{'by': <'%s'>, 'ordered': <%s>, 'newest-only': <%s>, 'report-to': <'%s'>, "
                     "'attempts': <@u %u>, 'retry-ms': <@u 0>}",
                     has (self, BY_TOPIC) ? "topic" : "principal",
                     has (self, ORDERED) ? "true" : "false",
                     has (self, NEWEST_ONLY) ? "true" : "false", has (self, REPORTS) ? "other" : "",
                     ATTEMPTS);

  g_test_message ("seed %u, %s, limits %#x, %s", seed, is_queue ? "queue" : "memory", combination,
                  options);
  test_machine_init (&self->m, (HwBusOptions){
                                 .ring_size = is_queue ? 20 : 100000,
                                 .keep_bytes = 8 * 1024 * 1024,
                                 .storage = is_queue ? HW_STORAGE_DURABLE : HW_STORAGE_MEMORY,
                                 .when_full = is_queue ? HW_WHEN_FULL_REFUSE : HW_WHEN_FULL_DROP });
  self->m.memory_max_bytes = MEMORY_MAX;
  self->m.has_one_clock = TRUE;
  open_other_bus (self);
  test_group (&self->m, "g", options);
  restart (self, FALSE);
  change_limits (self);
  for (guint i = 0; i < N_STEPS; i++)
    step (self);
  pass (self, 1000);
  self->has_postponed = FALSE;
  check_states (self);
  g_assert_cmpuint (describe (self).n_shared_queues, ==, 0);
  if (large_step != NULL)
    large_step (self);
  end (self);
  test_machine_clear (&self->m);
  g_array_unref (self->items);
  g_array_unref (self->queues);
  g_array_unref (self->live);
  g_array_unref (self->starts);
  g_rand_free (self->random);
}

static gboolean
is_valid (guint combination)
{
  return (combination & (NEWEST_ONLY | BY_TOPIC)) != NEWEST_ONLY;
}

static void
test_combinations (gconstpointer is_queue)
{
  for (guint round = 0; round < (g_test_slow () ? 10 : 1); round++)
    for (guint combination = 0; combination < N_COMBINATIONS;
         combination += test_scale (10) < 10 ? 23 : 1)
      if (is_valid (combination))
        run_model (combination, GPOINTER_TO_INT (is_queue), NULL);
}

typedef void (*LargeStep) (Model *self);

/* A large step sets its own limits. */
static void
test_large_step (gconstpointer large_step)
{
  static const guint usual[] = { BY_TOPIC | ORDERED | NEWEST_ONLY, BY_TOPIC | REPORTS | PRIORITIES,
                                 ORDERED | REPORTS };
  guint n = g_test_slow () ? 16 : test_scale (G_N_ELEMENTS (usual));

  for (guint i = 0; i < n; i++)
    {
      guint reports = i < 8 ? 0 : REPORTS;
      guint combination = g_test_slow () ? i % 8 | reports : usual[i];

      if (is_valid (combination))
        run_model (combination, TRUE, *(const LargeStep *) large_step);
    }
}

int
main (int argc, char **argv)
{
  static const LargeStep steps[] = { pass_many_customers, keep_many_results, purge, shrink_quota };

  g_test_init (&argc, &argv, NULL);
  g_test_add_data_func ("/groups/options-model/in-memory", GINT_TO_POINTER (FALSE),
                        test_combinations);
  g_test_add_data_func ("/groups/options-model/queue", GINT_TO_POINTER (TRUE), test_combinations);
  g_test_add_data_func ("/groups/options-model/many-customers", &steps[0], test_large_step);
  g_test_add_data_func ("/groups/options-model/results-of-another-bus", &steps[1], test_large_step);
  g_test_add_data_func ("/groups/options-model/purge", &steps[2], test_large_step);
  g_test_add_data_func ("/groups/options-model/dead-letters-beyond-the-quota", &steps[3],
                        test_large_step);
  return g_test_run ();
}
