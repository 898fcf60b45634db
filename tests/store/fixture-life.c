/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-life.h"

#include "base/clock.h"
#include "store/sqlite.h"

#include <fcntl.h>
#include <glib/gstdio.h>
#include <sys/resource.h>

const char *
test_life_folder (void)
{
  return test_get_folder ();
}

char *
test_life_path (const char *file)
{
  return g_build_filename (test_life_folder (), file, NULL);
}

TestLife
test_life_new (void)
{
  g_autoptr (GError) error = NULL;
  TestLife self = { hw_state_store_open (test_life_folder (), 0, &error), NULL };

  g_assert_no_error (error);
  self.table = hw_engine_new (HW_STORE (self.store));
  hw_state_store_start (self.store, self.table, test_life_folder (), &error);
  g_assert_no_error (error);
  while (test_life_count_commits (&self) == 0 &&
         hw_metrics_get (self.table->metrics, HW_METRIC_STORE_ERRORS) == 0)
    g_main_context_iteration (NULL, TRUE);
  return self;
}

gint64
test_life_count_commits (const TestLife *self)
{
  return hw_metrics_get (self->table->metrics, HW_METRIC_STORE_COMMITS);
}

void
test_life_crash (TestLife *self)
{
  g_clear_object (&self->table);
  g_clear_object (&self->store);
}

void
test_life_end (TestLife *self)
{
  g_autoptr (GError) error = NULL;

  hw_engine_shut_down (self->table);
  g_assert_true (hw_state_store_close (self->store, G_MAXUINT64, &error));
  g_assert_no_error (error);
  test_life_crash (self);
}

/* --- Making and publishing ------------------------------------------------------------------ */

void
test_life_begin_create (TestLife *life,
                        const char *name,
                        const HwBusOptions *options,
                        TestAnswer *answer)
{
  hw_engine_create (life->table, &(HwCaller){ .uid = 1234, .may_all = TRUE }, name, options,
                    hw_clock_now (), test_on_ready, answer);
}

void
test_answer_await (TestAnswer *answer)
{
  while (answer->n_calls == 0)
    g_main_context_iteration (NULL, TRUE);
  g_assert_cmpuint (answer->n_calls, ==, 1);
}

static HwBus *
create (TestLife *life, const char *name, const HwBusOptions *options)
{
  g_auto (TestAnswer) answer = { 0 };

  test_life_begin_create (life, name, options, &answer);
  test_answer_await (&answer);
  g_assert_no_error (answer.error);
  return answer.bus;
}

HwBus *
test_life_create (TestLife *life, const char *name)
{
  return create (life, name, NULL);
}

HwBus *
test_life_create_durable (TestLife *life, const char *name)
{
  HwBusOptions options = life->table->limits.bus;

  options.storage = HW_STORAGE_DURABLE;
  options.is_unreserved = FALSE;
  return create (life, name, &options);
}

HwBus *
test_life_lookup (TestLife *life, const char *name)
{
  g_autoptr (GError) error = NULL;
  HwBus *bus = hw_engine_lookup (life->table, NULL, name, &error);

  g_assert_no_error (error);
  return bus;
}

void
test_life_begin_publish (HwBus *bus, guint n, TestResult *result)
{
  TestBus t = { .bus = bus };

  hw_bus_publish (bus, test_batch (&t, n, result), hw_clock_now ());
}

guint64
test_life_publish (TestLife *life, HwBus *bus, guint n)
{
  g_auto (TestResult) result = { 0 };

  test_life_begin_publish (bus, n, &result);
  while (hw_engine_run (life->table, hw_clock_now ()) || result.n_calls == 0)
    if (life->table->work.length == 0)
      g_main_context_iteration (NULL, TRUE);
  g_assert_cmpuint (result.n_calls, ==, 1);
  g_assert_no_error (result.error);
  return result.first_id;
}

void
test_life_publish_until_left (TestLife *life, HwBus *bus, guint n)
{
  for (;;)
    {
      guint64 left = bus->log->granted_id - bus->log->last_id;

      if (left == n)
        return;
      test_life_publish (life, bus, MIN (left - n, HW_BATCH_EVENTS_MAX));
    }
}

/* --- What is on the disk -------------------------------------------------------------------- */

static void
copy_file (const char *from_name, const char *to_name)
{
  g_autofree char *from = test_life_path (from_name);
  g_autofree char *to = test_life_path (to_name);
  g_autofree char *bytes = NULL;
  gsize length;

  if (g_file_get_contents (from, &bytes, &length, NULL))
    g_assert_true (g_file_set_contents (to, bytes, (gssize) length, NULL));
}

/* Returns: (transfer full) (nullable). */
static char *
read_record (const char *prefix, const char *name)
{
  g_autofree char *path = test_life_path ("look.db");
  g_autofree char *key = g_strconcat (prefix, name, NULL);
  g_autoptr (HwSqlite) sqlite = NULL;
  g_autoptr (HwRecords) records = NULL;

  copy_file ("headway.db", "look.db");
  copy_file ("headway.db-wal", "look.db-wal");
  sqlite = hw_sqlite_open (path, TRUE, NULL);
  records = hw_sqlite_read_records (sqlite, NULL);
  return g_strdup (g_tree_lookup (records, key));
}

guint64
test_life_mark_on_disk (const char *name)
{
  g_autofree char *open = read_record ("bus/", name);
  g_autofree char *closed = read_record ("closed/", name);
  HwBusRecord record;

  return hw_bus_record_parse (&record, open) ? record.mark : g_ascii_strtoull (closed, NULL, 10);
}

gboolean
test_life_is_on_disk (const char *name)
{
  g_autofree char *record = read_record ("bus/", name);

  return record != NULL;
}

void
test_life_limit_file_size (guint64 bytes)
{
  struct rlimit limits;

  signal (SIGXFSZ, SIG_IGN);
  g_assert_cmpint (getrlimit (RLIMIT_FSIZE, &limits), ==, 0);
  limits.rlim_cur = MIN (bytes, limits.rlim_max);
  g_assert_cmpint (setrlimit (RLIMIT_FSIZE, &limits), ==, 0);
}

void
test_life_block_writing (void)
{
  g_autofree char *current = test_life_path ("current");

  test_life_limit_file_size (0);
  g_unlink (current);
  g_assert_cmpint (g_mkdir (current, 0700), ==, 0);
}

void
test_life_unblock_writing (void)
{
  g_autofree char *current = test_life_path ("current");

  test_life_limit_file_size (G_MAXUINT64);
  g_assert_cmpint (g_rmdir (current), ==, 0);
  /* The store's thread may create and stamp the file first. Replacing it would look like a copy. */
  g_assert_true (g_close (g_open (current, O_WRONLY | O_CREAT | O_CLOEXEC, 0600), NULL));
}

void
test_life_expect_warning (const char *pattern)
{
  g_test_expect_message ("headway", G_LOG_LEVEL_WARNING, pattern);
}

void
test_life_expect_recovery (void)
{
  g_test_expect_message ("headway", G_LOG_LEVEL_MESSAGE, "*event ids are stored");
}
