/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The fixture serializes every request and reply, so the other tests cover takes and settling. */
#include "config.h"

#include "base/error.h"
#include "engine/serialize.h"
#include "fixture-machine.h"

typedef struct
{
  HwOperationId operation;
  GVariant *reply; /* owned */
} Capture;

static void
capture (const HwReply *reply, const GError *error, gpointer user_data)
{
  Capture *self = user_data;

  self->reply = g_variant_ref_sink (hw_reply_serialize (reply, self->operation, error));
}

static void
assert_reply_survives (TestMachine *m, HwOperationId operation, const char *group, GVariant *fields)
{
  g_autoptr (GVariant) dict = g_variant_ref_sink (fields);
  Capture direct = { operation }, received = { operation };
  HwReplyTo reply_to = { capture, &direct };
  g_auto (HwRequest) request = { 0 };

  hw_request_init (&request, operation, group);
  g_assert_true (
    hw_fields_parse (dict, hw_operations[operation].request, &request, &request.given, NULL));
  hw_engine_request (m->engine, &m->caller, m->bus, &request, m->now, &reply_to);
  test_settle (m);
  /* Only bytes cross to another machine. */
  g_variant_get_data (direct.reply);
  hw_reply_deserialize (direct.reply, operation, m->engine->principals, capture, &received);
  g_assert_cmpvariant (received.reply, direct.reply);
  g_variant_unref (direct.reply);
  g_variant_unref (received.reply);
}

static void
test_replies (void)
{
  g_auto (TestMachine) m = { 0 };
  HwBatch *later;
  TestTake taken;

  test_machine_init (&m, (HwBusOptions){ .storage = HW_STORAGE_DURABLE });
  test_group (&m, "g", "{'topics': <['a', 'b.*']>, 'by': <'topic'>}");
  test_publish (&m, "p", "a", 3);
  taken = test_take (&m, "g", NULL, 2);
  test_nack (&m, "g", &taken.jobs[0], (TestNack){ "ü\n", HW_UNSET, .is_final = TRUE });
  later = test_batch (&m, "p", "a", 1, 1);
  later->schedule.at_ms = m.now.real_us / 1000 + 60000;
  hw_engine_publish (m.engine, &m.caller, m.bus, later, m.now);
  test_settle (&m);
  assert_reply_survives (&m, HW_OPERATION_EXTEND, "g",
                         g_variant_new_parsed ("{'receipts': <[%s]>}", taken.jobs[0].receipt));
  assert_reply_survives (&m, HW_OPERATION_LIST_FAILED, "g", g_variant_new ("a{sv}", NULL));
  assert_reply_survives (&m, HW_OPERATION_RETRY_FAILED, "g",
                         g_variant_new_parsed ("{'ids': <@at [1]>}"));
  assert_reply_survives (&m, HW_OPERATION_TAKE, "g", g_variant_new_parsed ("{'max': <@u 5>}"));
  assert_reply_survives (&m, HW_OPERATION_PUT_GROUP, "new", g_variant_new ("a{sv}", NULL));
  assert_reply_survives (&m, HW_OPERATION_LIST_GROUPS, NULL, g_variant_new ("a{sv}", NULL));
  assert_reply_survives (&m, HW_OPERATION_LIST_SCHEDULED, NULL, g_variant_new ("a{sv}", NULL));
  assert_reply_survives (&m, HW_OPERATION_CANCEL_SCHEDULED, NULL,
                         g_variant_new_parsed ("{'all': <true>}"));
  m.bus->log->store_state = HW_STORE_DISK_FULL;
  assert_reply_survives (&m, HW_OPERATION_DELETE_GROUP, "g", g_variant_new ("a{sv}", NULL));
}

static void
test_request_keeps_what_was_given (void)
{
  g_autoptr (GVariant) sent = g_variant_ref_sink (
    g_variant_new_parsed ("('RetryFailed', @ms 'g', @ms ':1.5', {'ids': <@at [3, 4]>})"));
  g_autoptr (GVariant) again = NULL;
  g_auto (HwRequest) request = { 0 };

  g_assert_true (hw_request_deserialize (&request, sent, NULL));
  again = g_variant_ref_sink (hw_request_serialize (&request));
  g_assert_cmpvariant (again, sent);
}

static void
test_wrong_requests (void)
{
  static const char *const texts[] = {
    "('Fly', @ms 'g', @ms nothing, @a{sv} {})",
    "('Take', @ms nothing, @ms nothing, @a{sv} {})",
    "('Take', @ms 'g', @ms nothing, {'max': <@u 0>})",
    "('Take', @ms 'g', @ms nothing, {'new': <true>})",
    "('Ack', @ms 'g', @ms nothing, @a{sv} {})",
  };

  for (gsize i = 0; i < G_N_ELEMENTS (texts); i++)
    {
      g_autoptr (GVariant) sent = g_variant_ref_sink (g_variant_new_parsed (texts[i]));
      g_autoptr (GError) error = NULL;
      g_auto (HwRequest) request = { 0 };

      g_assert_false (hw_request_deserialize (&request, sent, &error));
      g_assert_error (error, HW_ERROR, (i < 2 ? HW_ERROR_NOT_SUPPORTED : HW_ERROR_INVALID_OPTION));
    }
}

static void
count_unavailable (const HwReply *reply, const GError *error, gpointer count)
{
  g_assert_error (error, HW_ERROR, HW_ERROR_UNAVAILABLE);
  (*(guint *) count)++;
}

static void
test_wrong_replies (void)
{
  static const char *const texts[] = {
    "({'lost': <'many'>}, nothing)",
    "({'jobs': <[('r', @u 1, 'no event')]>}, nothing)",
    "({}, ('new_error', 'text', (-1, -1, -1, -1, 99, false)))",
  };
  g_autoptr (HwPrincipalTable) principals = hw_principal_table_new ();
  guint count = 0;

  for (gsize i = 0; i < G_N_ELEMENTS (texts); i++)
    {
      g_autoptr (GVariant) sent =
        g_variant_parse (G_VARIANT_TYPE (HW_REPLY_TYPE), texts[i], NULL, NULL, NULL);

      hw_reply_deserialize (sent, HW_OPERATION_TAKE, principals, count_unavailable, &count);
    }
  g_assert_cmpuint (count, ==, G_N_ELEMENTS (texts));
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/groups/serialize/replies-arrive-unchanged", test_replies);
  g_test_add_func ("/groups/serialize/request-keeps-what-was-given",
                   test_request_keeps_what_was_given);
  g_test_add_func ("/groups/serialize/wrong-requests-are-refused", test_wrong_requests);
  g_test_add_func ("/groups/serialize/wrong-replies-become-errors", test_wrong_replies);
  return g_test_run ();
}
