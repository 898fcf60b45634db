/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-bus.h"

#include "engine/log/log.h"

#include <string.h>

/* The ring of a log: which events it keeps, and that it finds them by id. */

typedef struct
{
  HwPrincipalTable *table;
  HwLog *log;
} Fixture;

static void
set_up (Fixture *f, guint max_events, guint64 max_bytes, guint64 last_id)
{
  HwBusOptions options = { .ring_size = max_events, .ring_max_bytes = max_bytes };

  f->table = hw_principal_table_new ();
  f->log = hw_log_new ("bus", "epoch", last_id, &options, f->table->system);
}

static void
tear_down (Fixture *f)
{
  g_clear_pointer (&f->log, hw_log_unref);
  g_clear_pointer (&f->table, hw_principal_table_unref);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (Fixture, tear_down)

/* Appends an event of @size bytes; at least 66 and those of its id beyond the first digit. */
static void
append (Fixture *f, gsize size)
{
  g_autofree char *id = g_strdup_printf ("%" G_GUINT64_FORMAT, f->log->last_id + 1);
  gsize fixed = 65 + strlen (id) - 1;
  g_autofree char *data = size > fixed + 1 ? test_string (size - fixed - 2) : g_strdup ("1");
  g_autoptr (HwEvent) event = test_event (f->table->system, data);

  hw_log_append (f->log, event);
  if (size > 0)
    g_assert_cmpuint (hw_event_get_size (event), ==, size);
}

static void
assert_ring (Fixture *f, guint64 first, guint64 last)
{
  g_assert_cmpuint (f->log->ring.first_id, ==, first);
  g_assert_cmpuint (f->log->ring.length, ==, first > 0 ? last - first + 1 : 0);
  if (first > 0)
    g_assert_null (hw_log_lookup (f->log, first - 1));
  g_assert_null (hw_log_lookup (f->log, last + 1));
  for (guint64 id = first; id > 0 && id <= last; id++)
    g_assert_cmpuint (hw_log_lookup (f->log, id)->id, ==, id);
}

static void
test_empty (void)
{
  g_auto (Fixture) f = { 0 };

  set_up (&f, 3, 1000, 0);
  assert_ring (&f, 0, 0);
  g_assert_null (hw_log_lookup (f.log, 0));
  g_assert_null (hw_log_lookup (f.log, G_MAXUINT64));
  g_assert_cmpuint (f.log->ring.bytes, ==, 0);
}

static void
test_count (void)
{
  for (guint max = 1; max <= 40; max++)
    {
      g_auto (Fixture) f = { 0 };

      set_up (&f, max, G_MAXUINT64, 0);
      for (guint64 id = 1; id <= 100; id++)
        {
          append (&f, 0);
          assert_ring (&f, id > max ? id - max + 1 : 1, id);
        }
    }
}

static void
test_bytes (void)
{
  g_auto (Fixture) f = { 0 };

  set_up (&f, 100, 300, 0);
  append (&f, 100);
  append (&f, 100);
  append (&f, 100);
  g_assert_cmpuint (f.log->ring.bytes, ==, 300);
  assert_ring (&f, 1, 3);
  append (&f, 68); /* 368: the first one goes */
  g_assert_cmpuint (f.log->ring.bytes, ==, 268);
  assert_ring (&f, 2, 4);
  append (&f, 133); /* 401: one more is enough only down to 301 */
  assert_ring (&f, 4, 5);
  g_assert_cmpuint (f.log->ring.bytes, ==, 201);
  append (&f, 300); /* equality fits */
  assert_ring (&f, 6, 6);
  append (&f, 301); /* one is always kept */
  assert_ring (&f, 7, 7);
  g_assert_cmpuint (f.log->ring.bytes, ==, 301);
  append (&f, 70);
  assert_ring (&f, 8, 8);
}

/* Seeds take ids and empty the ring, so the next event leaves a hole before it. */
static void
test_seeds (void)
{
  g_auto (Fixture) f = { 0 };

  set_up (&f, 5, G_MAXUINT64, 0);
  for (guint i = 0; i < 7; i++)
    append (&f, 0);
  for (guint i = 0; i < 993; i++)
    {
      g_autoptr (HwEvent) event = test_event (f.table->system, "1");

      hw_log_seed (f.log, event);
      assert_ring (&f, 0, 0);
    }
  g_assert_cmpuint (f.log->ring.bytes, ==, 0);
  append (&f, 0);
  append (&f, 0);
  assert_ring (&f, 1001, 1002);
}

static void
test_releases (void)
{
  g_auto (Fixture) f = { 0 };
  HwPrincipal *principal;
  HwEvent *event;

  set_up (&f, 1, G_MAXUINT64, 0);
  principal = hw_principal_table_intern (f.table, "a", NULL);
  event = test_event (principal, "1");
  hw_principal_unref (principal);
  hw_log_append (f.log, event);
  hw_event_unref (event);
  g_assert_cmpuint (g_hash_table_size (f.table->principals), ==, 1);
  append (&f, 0);
  g_assert_cmpuint (g_hash_table_size (f.table->principals), ==, 0);
}

static void
test_largest_ids (void)
{
  g_auto (Fixture) f = { 0 };

  set_up (&f, 20, G_MAXUINT64, HW_ID_MAX - 50);
  for (guint i = 0; i < 50; i++)
    append (&f, 0);
  assert_ring (&f, HW_ID_MAX - 19, HW_ID_MAX);
}

static void
test_million (void)
{
  g_auto (Fixture) f = { 0 };

  set_up (&f, 300000 / TEST_SLOWDOWN, G_MAXUINT64, 0);
  for (guint64 id = 1; id <= 400000 / TEST_SLOWDOWN; id++)
    {
      g_autoptr (HwEvent) event = test_event (f.table->system, "1");

      hw_log_append (f.log, event);
    }
  g_assert_cmpuint (f.log->ring.first_id, ==, 100000 / TEST_SLOWDOWN + 1);
  g_assert_cmpuint (f.log->ring.length, ==, 300000 / TEST_SLOWDOWN);
  g_assert_cmpuint (hw_log_lookup (f.log, 222220 / TEST_SLOWDOWN)->id, ==, 222220 / TEST_SLOWDOWN);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/ring/empty", test_empty);
  g_test_add_func ("/ring/bounded-by-count", test_count);
  g_test_add_func ("/ring/bounded-by-bytes", test_bytes);
  g_test_add_func ("/ring/emptied-by-seeds", test_seeds);
  g_test_add_func ("/ring/lets-go-of-what-it-drops", test_releases);
  g_test_add_func ("/ring/largest-ids", test_largest_ids);
  g_test_add_func ("/ring/long", test_million);
  return g_test_run ();
}
