/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/match/index.h"
#include "fixture-table.h"

#include <string.h>

/* The default limits, as one ordinary user or token sees them, and how refusals are reported. */

static const HwCaller root = { .may_all = TRUE };

typedef struct
{
  TestTable t;
  HwCaller user;      /* has every permission, but only a share of each limit */
  GPtrArray *readers; /* owned */
  GString *journal;   /* owned */
} Fixture;

static void
on_report (HwEngine *engine, const HwSecurityReport *report, Fixture *f)
{
  g_string_append_printf (f->journal, "%s: %s\n", hw_security_kind_names[report->kind],
                          report->detail);
}

static void
change_at_once (
  HwStore *store, HwLog *log, const HwBusOptions *options, HwStoreDone done, gpointer user_data)
{
  log->options = *options;
  done (NULL, user_data);
}

static void
allow_all (
  gconstpointer rules, const char *const *names, HwVerb verb, const char *bus, HwReach *reach)
{
  reach->is_all = TRUE;
}

static void
set_up (Fixture *f, gconstpointer has_store)
{
  test_table_set_up (&f->t, has_store != NULL);
  if (has_store != NULL)
    HW_STORE_GET_IFACE (HW_STORE (f->t.store))->change = change_at_once;
  hw_engine_set_rules (f->t.table, allow_all, NULL);
  f->user =
    (HwCaller){ .uid = 1000, .standing = hw_standing_new (g_strsplit ("uid:1000", " ", -1)) };
  f->readers = g_ptr_array_new_with_free_func (g_object_unref);
  f->journal = g_string_new (NULL);
  g_signal_connect (f->t.table, "security-report", G_CALLBACK (on_report), f);
}

static void
tear_down (Fixture *f, gconstpointer data)
{
  g_ptr_array_unref (f->readers);
  test_table_clear (&f->t);
  hw_standing_unref (f->user.standing);
  g_string_free (f->journal, TRUE);
}

/* Returns: how many of @n subscriptions were accepted before the first refusal. */
static guint
subscribe (Fixture *f, const HwCaller *caller, HwBus *bus, gboolean is_session, guint n)
{
  HwSubscribeOptions options;

  hw_subscribe_options_init (&options);
  options.is_session = is_session;
  for (guint i = 0; i < n; i++)
    {
      HwSubscription *reader =
        hw_engine_subscribe (f->t.table, caller, bus, &options, f->t.now, NULL);

      if (reader == NULL)
        return i;
      g_ptr_array_add (f->readers, reader);
    }
  return n;
}

/* @text: options of CreateBus(). Returns: (transfer full) (nullable): the refusal. */
static GError *
create (Fixture *f, guint number, const char *text)
{
  g_autoptr (GVariant) given = g_variant_ref_sink (g_variant_new_parsed (text));
  g_autofree char *name = g_strdup_printf ("bus%u", number);
  HwBusOptions options = f->t.table->limits.bus;
  g_auto (TestAnswer) answer = { 0 };

  g_assert_true (hw_bus_options_parse (&options, hw_bus_option_fields, given, NULL));
  hw_engine_create (f->t.table, &f->user, name, &options, f->t.now, test_on_ready, &answer);
  g_assert_cmpuint (answer.n_calls, ==, 1);
  return g_steal_pointer (&answer.error);
}

static void
on_changed (const GError *error, gpointer user_data)
{
  g_assert_no_error ((GError *) error);
}

static void
test_subscribers (Fixture *f, gconstpointer data)
{
  HwBus *bus = test_table_must_create (&f->t, "chat");

  g_assert_cmpuint (subscribe (f, &f->user, bus, FALSE, 5000), ==, 5000);
  g_assert_cmpstr (f->journal->str, ==, "");
  g_assert_cmpuint (subscribe (f, &f->user, bus, TRUE, 100), ==, 32);
  g_assert_cmpstr (f->journal->str, ==,
                   "subscriber_limit: one user or token may have at most 32 subscribers on this "
                   "bus, which is half of max-subscribers (64); raise the limit with "
                   "\"headway set chat --max-subscribers=NUMBER\"\n");
  g_assert_cmpuint (subscribe (f, &root, bus, TRUE, 100), ==, 32);
  g_ptr_array_set_size (f->readers, 0);
  g_assert_cmpuint (subscribe (f, &root, bus, TRUE, 100), ==, 64);
}

static void
test_explicit_limit (Fixture *f, gconstpointer data)
{
  HwBus *bus;

  f->t.table->limits.bus.max_subscribers = 100;
  bus = test_table_must_create (&f->t, "chat");
  g_assert_cmpuint (subscribe (f, &root, bus, TRUE, 200), ==, 100);
  g_assert_nonnull (strstr (f->journal->str, "the limit is 100 (max-subscribers)"));
}

static void
test_leaving (Fixture *f, gconstpointer data)
{
  g_autoptr (GPtrArray) matches = g_ptr_array_new ();
  HwBus *bus;

  f->t.table->limits.bus.max_subscribers = 400;
  bus = test_table_must_create (&f->t, "chat");
  g_assert_cmpuint (subscribe (f, &f->user, bus, FALSE, 400), ==, 200);
  for (guint i = 0; i < 500; i++)
    {
      g_ptr_array_remove_index (f->readers, (guint) g_test_rand_int_range (0, 200));
      g_assert_cmpuint (subscribe (f, &f->user, bus, FALSE, 2), ==, 1);
    }
  hw_topic_index_match (bus->index, "t", matches);
  g_assert_cmpuint (matches->len, ==, 200);
  for (guint i = 0; i < f->readers->len; i++)
    {
      g_assert_true (g_ptr_array_find (matches, f->readers->pdata[i], NULL));
      g_assert_true (g_ptr_array_find (bus->subscriptions, f->readers->pdata[i], NULL));
    }
}

static void
test_ticket_ends_alone (Fixture *f, gconstpointer data)
{
  HwBus *bus = test_table_must_create (&f->t, "chat");
  HwCaller page = { .uid = 1000, .standing = hw_standing_new (g_strsplit ("uid:1000", " ", -1)) };

  page.standing->grant.bus = g_strdup ("chat");
  subscribe (f, &f->user, bus, FALSE, 10);
  subscribe (f, &page, bus, FALSE, 2);
  /* A look at the other readers would end them too. */
  page.standing->validity = f->user.standing->validity = HW_EXPIRED;
  hw_engine_review_ticket (f->t.table, page.standing, f->t.now);
  g_assert_cmpuint (bus->n_subscribers, ==, 10);
  hw_standing_unref (page.standing);
}

static void
test_durable_buses (Fixture *f, gconstpointer data)
{
  g_autoptr (GError) error = NULL;
  guint n;

  for (n = 0; n < 5000; n++)
    g_assert_null (create (f, n, "{'storage': <'durable'>}"));
  /* Half of three quarters of 4 GiB holds 48 buses of 32 MiB. */
  for (; n < 5024; n++)
    g_assert_null (create (f, n, "{'storage': <'durable'>, 'keep-bytes': <uint64 33554432>}"));
  for (; n < 5048; n++)
    g_assert_null (create (f, n, "{'storage': <'durable'>, 'when-full': <'refuse'>}"));
  error = create (f, n, "{'storage': <'durable'>, 'keep-bytes': <uint64 33554432>}");
  g_assert_error (error, HW_ERROR, HW_ERROR_QUOTA_EXCEEDED);
  g_assert_true (hw_error_get_details (error)->is_capacity);
  g_assert_nonnull (strstr (f->journal->str, "store-max-bytes (3221225472)"));
  g_assert_null (create (f, n, "{'storage': <'durable'>}"));
}

static void
retain (Fixture *f, HwBus *bus, guint topic_number, guint length)
{
  g_autoptr (HwPrincipal) who = hw_principal_table_intern (f->t.table->principals, "ann", NULL);
  g_autofree char *topic = g_strdup_printf ("t%u", topic_number);
  g_autofree char *text = test_string (length);
  const HwPublication publication = { .topic = topic,
                                      .principal = who,
                                      .data = text,
                                      .data_length = strlen (text),
                                      .is_retained = TRUE };
  HwBatch *batch = hw_batch_new (1, NULL, NULL);

  hw_batch_add (batch,
                hw_event_new (&publication, f->t.table->limits.event_max_bytes, f->t.now, NULL));
  hw_engine_publish (f->t.table, &f->user, bus, batch, f->t.now);
}

static void
test_values (Fixture *f, gconstpointer data)
{
  HwBus *bus = test_table_must_create (&f->t, "state");

  for (guint i = 0; i < 2000; i++)
    retain (f, bus, i, 1024);
  retain (f, bus, 2000, 1024 * 1024 - 10);
  g_assert_cmpuint (bus->log->last_id, ==, 2001);
  retain (f, bus, 2001, 1024 * 1024 - 10);
  retain (f, bus, 2002, 1024 * 1024 - 10);
  g_assert_cmpuint (bus->log->last_id, <, 2003);
  g_assert_nonnull (strstr (f->journal->str, "values-max-bytes"));
}

static void
test_change (Fixture *f, gconstpointer data)
{
  HwBus *bus = test_table_must_create (&f->t, "chat");
  HwBusOptions options = bus->log->options;

  test_table_pub (&f->t, bus, 20);
  g_assert_cmpuint (subscribe (f, &root, bus, FALSE, 3), ==, 3);
  options.ring_size = 5;
  options.max_subscribers = 2;
  hw_engine_set_storage (f->t.table, &f->user, bus, &options, f->t.now, on_changed, NULL);
  g_assert_cmpuint (bus->log->ring.first_id, ==, 16);
  g_assert_cmpuint (bus->n_subscribers, ==, 3);
  g_assert_cmpuint (subscribe (f, &root, bus, FALSE, 1), ==, 0);
  options.max_subscribers = 4;
  hw_engine_set_storage (f->t.table, &f->user, bus, &options, f->t.now, on_changed, NULL);
  g_assert_cmpuint (subscribe (f, &root, bus, FALSE, 2), ==, 1);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add ("/capacity/5000-subscribers-but-64-sessions", Fixture, NULL, set_up, test_subscribers,
              tear_down);
  g_test_add ("/capacity/explicit-limit-applies-to-sessions", Fixture, NULL, set_up,
              test_explicit_limit, tear_down);
  g_test_add ("/capacity/only-explicit-keep-bytes-and-queues-reserve", Fixture, NULL, set_up,
              test_durable_buses, tear_down);
  g_test_add ("/capacity/2000-values-and-a-large-one", Fixture, NULL, set_up, test_values,
              tear_down);
  g_test_add ("/capacity/limits-of-an-existing-bus-change", Fixture, "", set_up, test_change,
              tear_down);
  g_test_add ("/capacity/readers-leave-in-any-order", Fixture, NULL, set_up, test_leaving,
              tear_down);
  g_test_add ("/capacity/a-ticket-ends-alone", Fixture, NULL, set_up, test_ticket_ends_alone,
              tear_down);
  return g_test_run ();
}
