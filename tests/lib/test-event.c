/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/event.h"

static void
test_event (void)
{
  g_autoptr (HeadwayEvent) event = NULL;
  const char *json =
    "{\"id\":7,\"v\":1,\"type\":\"kind\",\"data\":{\"id\":3, \"type\":\"x\"},\"topic\":\"a.\\\"b\","
    "\"principal\":\"agent:p\",\"originatorClientId\":\"c\",\"_meta\":{\"k\":1,\"serverTimestamp\":"
    "1500}}";

  event = hw_received_from_envelope (hw_slice_of (json));
  g_assert_cmpuint (event->id, ==, 7);
  g_assert_cmpuint (event->resume_id, ==, 7);
  g_assert_cmpstr (event->event_type, ==, "kind");
  g_assert_cmpstr (event->topic, ==, "a.\"b");
  g_assert_cmpstr (event->principal, ==, "agent:p");
  g_assert_cmpstr (event->data, ==, "{\"id\":3, \"type\":\"x\"}");
  g_assert_cmpint (event->timestamp, ==, 1500000);
  g_assert_cmpstr (event->originator, ==, "c");
}

static void
test_routed_event_has_two_ids (void)
{
  g_autoptr (HeadwayEvent) event = NULL;
  g_autoptr (HeadwayEvent) first = NULL;

  event = hw_received_from_envelope (
    hw_slice_of ("{\"id\":4,\"seq\":9,\"v\":1,\"type\":\"t\",\"data\":1}"));
  g_assert_cmpuint (event->id, ==, 9);
  g_assert_cmpuint (event->resume_id, ==, 4);
  first = hw_received_from_envelope (hw_slice_of ("{\"seq\":1,\"v\":1,\"type\":\"t\",\"data\":1}"));
  g_assert_cmpuint (first->id, ==, 1);
  g_assert_cmpuint (first->resume_id, ==, 0);
}

static void
test_synthetic_event_has_no_id (void)
{
  g_autoptr (HeadwayEvent) event = NULL;

  event =
    hw_received_from_envelope (hw_slice_of ("{\"v\":1,\"type\":\"gap\",\"data\":{\"count\":2}}"));
  g_assert_cmpuint (event->id, ==, 0);
  g_assert_cmpstr (event->event_type, ==, "gap");
  g_assert_cmpuint (hw_json_text_get_uint64 (event->data, "count"), ==, 2);
}

static void
test_what_is_broken_is_empty (void)
{
  const char *const texts[] = {
    "", "[]", "{", "{\"id\":-1,\"type\":5}", "{\"id\":1.5,\"type\":\"\\x\"}", "[\"type\",\"id\"]"
  };

  for (gsize i = 0; i < G_N_ELEMENTS (texts); i++)
    {
      g_autoptr (HeadwayEvent) event = NULL;

      event = hw_received_from_envelope (hw_slice_of (texts[i]));
      g_assert_cmpuint (event->id, ==, 0);
      g_assert_cmpstr (event->event_type, ==, "");
      g_assert_cmpstr (event->data, ==, "");
    }
}

static void
assert_envelope (const char *text, gboolean is_routed, const char *expected)
{
  g_autoptr (GVariant) tuple =
    g_variant_parse (G_VARIANT_TYPE ("(tsssxsa{sv})"), text, NULL, NULL, NULL);
  g_autoptr (HeadwayEvent) event = hw_received_from_variant (tuple, is_routed);
  g_autofree char *json = headway_event_to_json (event);

  g_assert_cmpstr (json, ==, expected);
}

static void
test_tuple_gives_the_envelope_of_headwayd (void)
{
  assert_envelope (
    "(1, 'foo', 'foo', '', 1999, '1', {})", FALSE,
    "{\"id\":1,\"v\":1,\"type\":\"foo\",\"data\":1,\"_meta\":{\"serverTimestamp\":1}}");
  assert_envelope ("(9007199254740991, 'a.\"b', 'message', 'agent:x', 0, '[ 1E400]', {'client': "
                   "<'c'>, 'meta': <'{\"k\":1.50}'>})",
                   FALSE,
                   "{\"id\":9007199254740991,\"v\":1,\"type\":\"message\",\"data\":[ "
                   "1E400],\"topic\":\"a.\\\"b\",\"principal\":\"agent:x\",\"originatorClientId\":"
                   "\"c\",\"_meta\":{\"k\":1.50}}");
}

static void
test_notice_has_only_a_resume_id (void)
{
  assert_envelope (
    "(0, '', 'gap', '', 1999, '{}', {'resume-id': <@t 1>})", FALSE,
    "{\"resumeId\":1,\"v\":1,\"type\":\"gap\",\"data\":{},\"_meta\":{\"serverTimestamp\":1}}");
}

static void
test_routed_envelope_says_where_to_go_on (void)
{
  assert_envelope (
    "(7, 't', 't', '', 1999, '1', {'resume-id': <@t 3>})", TRUE,
    "{\"id\":3,\"seq\":7,\"v\":1,\"type\":\"t\",\"data\":1,\"_meta\":{\"serverTimestamp\":1}}");
  assert_envelope (
    "(7, 't', 't', '', 1999, '1', {})", TRUE,
    "{\"seq\":7,\"v\":1,\"type\":\"t\",\"data\":1,\"_meta\":{\"serverTimestamp\":1}}");
}

static void
test_draft_is_one_line_with_its_defaults (void)
{
  g_autoptr (HeadwayEvent) defaults = headway_event_new ("d", NULL);
  g_autoptr (HeadwayEvent) draft = NULL;
  g_autoptr (GString) json = g_string_new (NULL);

  draft =
    headway_event_new_from_json ("{\"id\":7,\"seq\":9,\"v\":1,\"type\":\"t\",\"data\":[\r\n1E400],"
                                 "\"principal\":null,\"final\":true,\"_meta\":{\"a\":1}}",
                                 defaults, NULL);
  hw_draft_append_json (draft, NULL, json);
  g_assert_cmpstr (
    json->str, ==,
    "{\"data\":[  "
    "1E400],\"topic\":\"d\",\"type\":\"t\",\"principal\":\"\",\"final\":true,\"_meta\":{\"a\":1}}");
}

static void
test_draft_refusals (void)
{
  const char *const texts[] = { "1",
                                "{}",
                                "{\"data\":1",
                                "{\"data\":1}x",
                                "{\"data\":1,\"tpoic\":\"a\"}",
                                "{\"data\":1,\"topic\":2}",
                                "{\"data\":1,\"final\":1}",
                                "{\"data\":\"\377\"}" };

  for (gsize i = 0; i < G_N_ELEMENTS (texts); i++)
    {
      g_autoptr (GError) error = NULL;

      g_assert_null (headway_event_new_from_json (texts[i], NULL, &error));
      g_assert_error (error, HEADWAY_ERROR, HEADWAY_ERROR_INVALID_DATA);
    }
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/lib/event/event", test_event);
  g_test_add_func ("/lib/event/routed-event-has-two-ids", test_routed_event_has_two_ids);
  g_test_add_func ("/lib/event/synthetic-event-has-no-id", test_synthetic_event_has_no_id);
  g_test_add_func ("/lib/event/what-is-broken-is-empty", test_what_is_broken_is_empty);
  g_test_add_func ("/lib/event/tuple-gives-the-envelope-of-headwayd",
                   test_tuple_gives_the_envelope_of_headwayd);
  g_test_add_func ("/lib/event/notice-has-only-a-resume-id", test_notice_has_only_a_resume_id);
  g_test_add_func ("/lib/event/routed-envelope-says-where-to-go-on",
                   test_routed_envelope_says_where_to_go_on);
  g_test_add_func ("/lib/event/draft-is-one-line-with-its-defaults",
                   test_draft_is_one_line_with_its_defaults);
  g_test_add_func ("/lib/event/draft-refusals", test_draft_refusals);
  return g_test_run ();
}
