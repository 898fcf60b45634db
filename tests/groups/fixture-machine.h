/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/requests-bus.h"
#include "engine/requests.h"

/* An engine with one bus, a clock that the test moves, and a simulated disk that outlives the
 * engine. The disk commits and reads only when the test lets it. */

typedef struct _TestDisk TestDisk;

typedef struct
{
  HwEngine *engine; /* owned */
  HwBus *bus;       /* borrowed */
  TestDisk *disk;   /* owned */
  HwInstant now;
  HwCaller caller;
  int priority;    /* of the events of test_batch() */
  gint64 at_ms;    /* of the last publish that was answered */
  GError *refusal; /* owned, nullable: of the last publish that was answered */
  guint n_warnings;
  guint64 memory_max_bytes; /* these two hold from the next start on; 0: the default */
  guint64 store_max_bytes;
  gint64 downtime_ms;     /* of the next restart */
  gboolean has_one_clock; /* the wall clock also follows the turns of test_run() */
} TestMachine;

/* A request that, like its reply, is serialized on its way. */
typedef struct
{
  HwReplyTo reply_to;
  HwOperationId operation;
  HwPrincipalTable *principals; /* borrowed */
  HwReplyFunc func;
  gpointer user_data;
} TestCall;

/* A job as a worker has got it. */
typedef struct
{
  guint64 id;
  guint attempt;
  char principal[16];
  char receipt[HW_RECEIPT_SIZE];
} TestJob;

typedef struct
{
  gboolean is_answered;
  guint n;
  TestJob jobs[64];
  HwReply taken; /* without its jobs */
  int error;     /* a HwError, or -1 */
  TestCall call;
  const HwInstant *clock; /* borrowed */
  gint64 answered_ms;     /* monotonic */
} TestTake;

/* A page of dead letters, with the members of the last one. */
typedef struct
{
  gboolean is_answered;
  guint n;
  gboolean has_more;
  guint64 last_id;
  guint attempts;
  gint64 failed_at_ms;
  char reason[HW_REASON_MAX + 1];
} TestLetters;

typedef struct
{
  const char *reason; /* nullable */
  guint delay_ms;     /* HW_UNSET: the group's growing pause */
  gboolean is_final;
  gboolean is_release;
} TestNack;

typedef enum
{
  TEST_STOP,
  TEST_REBOOT, /* a clean stop, after which the events in memory are gone */
  TEST_CRASH,
} TestEnd;

/* Members of @options that are 0 get their defaults. */
void test_machine_init (TestMachine *self, HwBusOptions options);
void test_machine_clear (TestMachine *self);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (TestMachine, test_machine_clear)

/* Ends the engine and starts another. A stop keeps @n_kept events of a bus in memory. */
void test_restart (TestMachine *self, TestEnd end, guint n_kept);

/* Returns: (transfer none): a further bus, in memory, which ends with the engine. */
HwBus *test_add_bus (TestMachine *self, const char *name);

/* Runs the engine until it has nothing to do at this time. */
void test_run (TestMachine *self);
/* These two return whether the disk had something to do. */
gboolean test_commit (TestMachine *self);
gboolean test_read (TestMachine *self);
/* A commit fails, and the first @n_refused batches have waited too long. The rest stays pending. */
void test_fail_commit (TestMachine *self, guint n_refused);
/* The last batch that waits for the disk gets its turn first. */
void test_overtake (TestMachine *self);
/* Runs engine and disk until neither has anything to do. */
void test_settle (TestMachine *self);
/* Moves the clock and ticks the engine, without the disk. */
void test_pass (TestMachine *self, gint64 ms);

/* The disk loses the events from @first_id to @last_id. */
void test_damage (TestMachine *self, guint64 first_id, guint64 last_id);
guint test_count_rows (const TestMachine *self);
/* Bytes of the held events and of both copies of the records. */
guint64 test_measure_beside_history (const TestMachine *self);
guint test_count_records (const TestMachine *self);
guint test_count_reads (const TestMachine *self);

/* Returns: (transfer full): a batch without events that reports to `refusal`. */
HwBatch *test_empty_batch (TestMachine *self);
/* Returns: (transfer full): @n events with @size bytes of data. */
HwBatch *test_batch (
  TestMachine *self, const char *principal, const char *topic, guint n, gsize size);
/* Publishes and settles. Returns: FALSE if the bus refused. */
gboolean test_publish (TestMachine *self, const char *principal, const char *topic, guint n);

/* @fields: (transfer floating): an `a{sv}`. @call: (out): lives until @func has been called. */
void test_request (TestMachine *self,
                   HwOperationId operation,
                   const char *group,
                   GVariant *fields,
                   TestCall *call,
                   HwReplyFunc func,
                   gpointer user_data);
/* Makes a request, and settles unless it is answered at once. Returns: its HwError, or -1. */
int test_try (TestMachine *self, HwOperationId operation, const char *group, GVariant *fields);
int test_delete (TestMachine *self, const char *group);

/* Retries or discards dead letters. @fields: (nullable): the text of an `a{sv}`; NULL for all. */
guint64 test_resolve (TestMachine *self,
                      HwOperationId operation,
                      const char *group,
                      const char *fields);
TestLetters test_list_failed (TestMachine *self, const char *group, guint64 after, guint limit);

/* Finds or creates a group. @options: (nullable): the text of an `a{sv}`. */
HwGroup *test_group (TestMachine *self, const char *name, const char *options);
HwGroupCounts test_count (TestMachine *self, const char *group);

/* @options: the text of an `a{sv}`. */
void test_begin_take (TestMachine *self, const char *group, const char *options, TestTake *result);
/* Takes without waiting for new jobs. @worker: (nullable). */
TestTake test_take (TestMachine *self, const char *group, const char *worker, guint max);
void test_ack (TestMachine *self, const char *group, const TestJob *job);
void test_nack (TestMachine *self, const char *group, const TestJob *job, TestNack options);
