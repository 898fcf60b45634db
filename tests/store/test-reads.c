/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/reads.h"

#include "fixture-bus.h"

/* Whose read is next, and what readers share. Durable buses and cluster buses both use HwReads. */

#define MIB (1024 * 1024)

typedef struct
{
  HwReads reads;
  HwPrincipalTable *principals; /* owned */
  HwLog *logs[3];               /* owned: the buses a, b and c */
  GPtrArray *events;            /* owned: all that the readers have got */
} Fixture;

static void
set_up (Fixture *self)
{
  HwLimits limits;

  hw_limits_init (&limits);
  self->principals = hw_principal_table_new ();
  self->events = g_ptr_array_new_with_free_func ((GDestroyNotify) hw_event_unref);
  for (guint i = 0; i < G_N_ELEMENTS (self->logs); i++)
    {
      const char name[] = { (char) ('a' + i), 0 };

      self->logs[i] = hw_log_new (name, name, 0, &limits.bus, self->principals->system);
    }
}

static void
tear_down (Fixture *self)
{
  hw_reads_clear (&self->reads);
  g_ptr_array_unref (self->events);
  g_assert_cmpuint (self->principals->event_bytes, ==, 0);
  for (guint i = 0; i < G_N_ELEMENTS (self->logs); i++)
    hw_log_unref (self->logs[i]);
  hw_principal_table_unref (self->principals);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (Fixture, tear_down)

static void
on_read (GPtrArray *events, gpointer user_data)
{
  for (guint i = 0; i < events->len; i++)
    g_ptr_array_add (((Fixture *) user_data)->events, hw_event_ref (events->pdata[i]));
}

/* Adds a read for each letter of @buses. Returns: the id of the last one. */
static guint
add (Fixture *self, const char *buses)
{
  guint id = 0;

  for (; *buses != '\0'; buses++)
    id = hw_reads_add (&self->reads, &(HwRead){ .log = self->logs[*buses - 'a'],
                                                .number = 1,
                                                .after = 0,
                                                .max_bytes = MIB,
                                                .done = on_read,
                                                .user_data = self });
  return id;
}

/* Serves all reads. @expected: the bus and the id of each. */
static void
assert_order (Fixture *self, const char *expected)
{
  g_autoptr (GString) order = g_string_new (NULL);

  while (hw_reads_begin (&self->reads))
    {
      g_string_append_printf (order, "%s%u ", self->reads.current->log->name,
                              self->reads.current->id);
      hw_reads_finish (&self->reads);
    }
  g_assert_cmpstr (g_strchomp (order->str), ==, expected);
}

/* Answers the next read with a row as PostgreSQL has it, whose line lacks the id.
 * Returns: (transfer none): the event that the reader gets. */
static HwEvent *
serve (Fixture *self, guint64 id, const char *data)
{
  g_autoptr (HwEvent) event = test_event (self->principals->system, data);

  g_assert_true (hw_reads_begin (&self->reads));
  hw_rows_add (self->reads.current->rows, &(HwHead){ .last_id = id - 1, .omits_ids = TRUE }, event);
  hw_reads_finish (&self->reads);
  return self->events->pdata[self->events->len - 1];
}

static void
test_buses_take_turns (void)
{
  g_auto (Fixture) f = { 0 };

  set_up (&f);
  add (&f, "aaaabbc");
  assert_order (&f, "a1 b5 c7 a2 b6 a3 a4");
}

static void
test_cancel_and_retry (void)
{
  g_auto (Fixture) f = { 0 };

  set_up (&f);
  add (&f, "aaaa");
  for (guint i = 0; i < 2; i++)
    {
      g_assert_true (hw_reads_begin (&f.reads));
      hw_reads_postpone (&f.reads);
    }
  hw_reads_cancel (&f.reads, add (&f, "bc"));
  hw_reads_cancel (&f.reads, 1);
  hw_reads_cancel (&f.reads, 1);
  hw_reads_retry (&f.reads);
  assert_order (&f, "a3 b5 a4 a2");
}

static void
test_row_is_parsed_once (void)
{
  g_auto (Fixture) f = { 0 };
  HwEvent *first;

  set_up (&f);
  add (&f, "aaaaa");
  first = serve (&f, 1, "1");
  g_assert_true (serve (&f, 1, "1") == first);
  g_assert_cmpuint (serve (&f, 2, "1")->id, ==, 2);
  g_assert_true (serve (&f, 1, "2") != first);
  g_assert_true (serve (&f, 1, "1") == first);
  g_ptr_array_set_size (f.events, 0);
  g_assert_cmpuint (f.principals->event_bytes, ==, 0);
}

static void
test_buses_share_no_events (void)
{
  g_auto (Fixture) f = { 0 };
  HwEvent *first;

  set_up (&f);
  add (&f, "aab");
  first = serve (&f, 1, "1");
  g_assert_true (serve (&f, 1, "1") != first);
}

static void
test_shared_rows_are_bounded (void)
{
  g_auto (Fixture) f = { 0 };
  g_autofree char *data = test_string (50000);
  guint last = 0;

  set_up (&f);
  add (&f, "a");
  for (guint id = 1; id <= 200; id++)
    {
      last = add (&f, "a");
      serve (&f, id, data);
      g_ptr_array_set_size (f.events, 0);
      g_assert_cmpuint (f.principals->event_bytes, >, 0);
      g_assert_cmpuint (f.principals->event_bytes, <, 8 * MIB);
    }
  hw_reads_cancel (&f.reads, last);
  g_assert_cmpuint (f.principals->event_bytes, ==, 0);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/store/reads/buses-take-turns", test_buses_take_turns);
  g_test_add_func ("/store/reads/cancel-and-retry", test_cancel_and_retry);
  g_test_add_func ("/store/reads/row-is-parsed-once", test_row_is_parsed_once);
  g_test_add_func ("/store/reads/shared-rows-are-bounded", test_shared_rows_are_bounded);
  g_test_add_func ("/store/reads/buses-share-no-events", test_buses_share_no_events);
  return g_test_run ();
}
