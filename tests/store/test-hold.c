/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-life.h"

#include "base/clock.h"
#include "engine/log/reader.h"
#include "engine/log/store.h"

/* `hold_id` keeps rows that retention has passed, for readers with `reads_held`. */

static void
set_flag (const GError *error, gpointer flag)
{
  g_assert_null (error);
  *(gboolean *) flag = TRUE;
}

static void
commit (HwLog *log)
{
  gboolean is_done = FALSE;

  hw_store_commit (log->store, log, set_flag, &is_done);
  g_assert_false (is_done);
  while (!is_done)
    g_main_context_iteration (NULL, TRUE);
}

static void
ignore (gpointer unused)
{
}

static guint64
read_first_id (HwLog *log, gboolean reads_held)
{
  const HwEvent *event;
  HwLogReader reader;
  guint64 id = 1;

  hw_log_reader_init (&reader, log, ignore, NULL);
  reader.reads_held = reads_held;
  while ((event = hw_log_reader_next (&reader, &id)) == NULL)
    g_main_context_iteration (NULL, TRUE);
  id = event->id;
  hw_log_reader_clear (&reader);
  return id;
}

static void
test_held_rows_stay (void)
{
  TestLife life = test_life_new ();
  HwBus *bus = test_life_create_durable (&life, "jobs");
  HwLog *log = bus->log;
  gint64 n_commits;

  log->options.keep_bytes = HW_KEEP_BYTES_MIN;
  log->jobs.hold_id = 502;
  while (log->first_id <= 2000)
    test_life_publish (&life, bus, 500);
  g_assert_cmpuint (read_first_id (log, FALSE), ==, log->first_id);
  g_assert_cmpuint (read_first_id (log, TRUE), ==, 501);

  /* The store does not keep trying to delete them. */
  commit (log);
  n_commits = test_life_count_commits (&life);
  read_first_id (log, TRUE);
  g_assert_cmpint (test_life_count_commits (&life), ==, n_commits);

  log->jobs.hold_id = G_MAXUINT64;
  commit (log);
  g_assert_cmpuint (read_first_id (log, TRUE), ==, log->first_id);
  test_life_end (&life);
}

/* Returns: (transfer full): the ids of the held events, each followed by a space. */
static char *
list_held (HwLog *log)
{
  GString *ids = g_string_new (NULL);
  HwLogReader reader;

  hw_log_reader_init (&reader, log, ignore, NULL);
  reader.reads_held = TRUE;
  for (guint64 id = 1; id < log->first_id;)
    {
      const HwEvent *event = hw_log_reader_next (&reader, &id);

      if (event == NULL)
        g_main_context_iteration (NULL, TRUE);
      else if (event->id < log->first_id)
        g_string_append_printf (ids, "%" G_GUINT64_FORMAT " ", event->id);
    }
  hw_log_reader_clear (&reader);
  return g_string_free (ids, FALSE);
}

/* Random ranges go in several rounds, which cut rows at their ends and in their middle. */
static void
test_released_events_go (void)
{
  TestLife life = test_life_new ();
  HwBus *bus = test_life_create_durable (&life, "jobs");
  HwLog *log = bus->log;
  g_autofree gboolean *is_released = NULL;

  log->options.keep_bytes = HW_KEEP_BYTES_MIN;
  log->jobs.hold_id = 1;
  while (log->first_id <= 2000)
    test_life_publish (&life, bus, 500);
  is_released = g_new0 (gboolean, log->first_id);
  for (guint round = 0; round < 6; round++)
    {
      g_autoptr (GString) expected = g_string_new (NULL);
      g_autofree char *held = NULL;

      for (guint i = 0; i < 30; i++)
        {
          guint64 first = (guint64) g_test_rand_int_range (1, (gint32) log->first_id);
          guint64 length = (guint64) g_test_rand_int_range (0, i % 10 == 0 ? 300 : 3);
          HwIdRange range = { first, MIN (first + length, log->first_id - 1) };

          hw_store_release (log->store, log, range);
          for (guint64 id = range.first_id; id <= range.last_id; id++)
            is_released[id] = TRUE;
        }
      commit (log);
      commit (log);
      for (guint64 id = 1; id < log->first_id; id++)
        if (!is_released[id])
          g_string_append_printf (expected, "%" G_GUINT64_FORMAT " ", id);
      held = list_held (log);
      g_assert_cmpstr (held, ==, expected->str);
    }
  test_life_end (&life);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);

  g_test_add_func ("/hold/rows-stay-until-it-is-raised", test_held_rows_stay);
  g_test_add_func ("/hold/released-events-go", test_released_events_go);

  return g_test_run ();
}
