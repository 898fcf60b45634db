/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The conversions to and from JSON. tests/dbus/test-options.c has the checks of values. */
#include "config.h"

#include "base/error.h"
#include "base/fields-json.h"
#include "base/operations.h"

#include <string.h>

#define EIGHT(text) text text text text text text text text

static GPtrArray *
parse (const char *text, const HwField *fields, gpointer values, guint64 *given, GError **error)
{
  HwJson json;

  g_assert_true (hw_json_validate (text, strlen (text), HW_JSON_DEPTH_MAX, &json, NULL));
  return hw_fields_parse_json (&json, fields, NULL, values, given, error);
}

static void
test_sets_only_what_is_named (void)
{
  g_autoptr (GPtrArray) strings = NULL;
  HwBusOptions options = { .max_subscribers = 7 };
  guint64 given;

  strings =
    parse ("{\"ringSize\":5,\"maxQueued\\u0042ytes\":9007199254740991,\"whenFull\":\"refuse\"}",
           hw_bus_option_fields, &options, &given, NULL);
  g_assert_nonnull (strings);
  g_assert_cmpuint (options.ring_size, ==, 5);
  g_assert_cmpuint (options.max_queued_bytes, ==, HW_ID_MAX);
  g_assert_cmpuint (options.when_full, ==, HW_WHEN_FULL_REFUSE);
  g_assert_cmpuint (options.max_subscribers, ==, 7);
  g_assert_cmpuint (given, ==, 1 << 0 | 1 << 3 | 1 << 9);
}

static void
test_refusals_name_the_member (void)
{
  const HwField *bus = hw_bus_option_fields, *group = hw_group_option_fields;
  const HwField *nack = hw_operations[HW_OPERATION_NACK].request;
  const HwField *retry = hw_operations[HW_OPERATION_RETRY_FAILED].request;
  const struct
  {
    const HwField *fields;
    const char *text;
    const char *says;
  } cases[] = {
    { bus, "{\"ringsize\":5}", "unknown member \"ringsize\"; valid members: ringSize, " },
    { bus, "{\"ring-size\":5}", "unknown member \"ring-size\"" },
    { bus, "{\"ringSize\":0}", "\"ringSize\" is 0; expected 1 to 1000000" },
    { bus, "{\"ringSize\":1000001}", "\"ringSize\" is 1000001; expected 1 to 1000000" },
    { bus, "{\"ringSize\":4294967297}", "\"ringSize\" is 4294967297; expected 1 to 1000000" },
    { bus, "{\"ringSize\":\"5\"}", "\"ringSize\" must be a non-negative integer" },
    { bus, "{\"ringSize\":5.5}", "\"ringSize\" must be" },
    { bus, "{\"ringSize\":-5}", "\"ringSize\" must be" },
    { bus, "{\"ringSize\":1e7}", "\"ringSize\" is 10000000; expected 1 to 1000000" },
    { bus, "{\"ringSize\":null}", "\"ringSize\" must be" },
    { bus, "{\"ringSize\":5,\"ringSize\":5}", "\"ringSize\" is given twice" },
    { bus, "{\"maxSubscribers\":99999999999999999999999}", "\"maxSubscribers\" must be" },
    { bus, "{\"storage\":1}", "expected one of: memory, durable, cluster" },
    { group, "[]", "must be a JSON object; valid members: topics, " },
    { group, "{\"types\":[\"a\"],\"topics\":[\"a\",1]}", "\"topics\" must be an array of strings" },
    { group, "{\"topics\":[\"a\\u0000\"]}", "\"topics\" must be" },
    /* The length counts before any entry is converted. */
    { group, "{\"topics\":[" EIGHT (EIGHT ("1,")) "1]}", "\"topics\" has 65 entries" },
    { group, "{\"ordered\":1}", "\"ordered\" must be true or false" },
    { nack, "{\"reason\":\"a\"}", "\"receipts\" is required" },
    { retry, "{\"ids\":[1,-1]}", "\"ids\" must be an array of non-negative integers" },
  };

  for (gsize i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      g_autoptr (GError) error = NULL;
      HwRequest values = { 0 };

      g_assert_null (parse (cases[i].text, cases[i].fields, &values, NULL, &error));
      hw_fields_clear (cases[i].fields, &values);
      g_assert_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION);
      g_test_message ("\"%s\" in \"%s\"", cases[i].says, error->message);
      g_assert_nonnull (strstr (error->message, cases[i].says));
    }
}

/* In these tests an event is the text of its envelope. */
static void
append_event (GString *json, const HwEvent *event)
{
  g_string_append (json, (const char *) event);
}

static GVariant *
event_to_variant (HwEvent *event)
{
  return g_variant_new_string ((const char *) event);
}

static void
assert_same_on_both_transports (HwOperationId id, const HwReply *reply, const char *expected)
{
  const HwField *fields = hw_operations[id].reply;
  g_autoptr (GString) json = g_string_new (NULL);
  g_autoptr (GVariant) direct =
    hw_fields_to_dict (fields, reply, HW_FIELDS_ALL, &(HwEventFormat){ "s", event_to_variant });
  g_autoptr (GVariant) converted = NULL;

  hw_fields_append_json (json, fields, reply, &(HwJsonFormat){ append_event });
  g_assert_cmpstr (json->str, ==, expected);
  converted = hw_dict_from_json (fields, json->str);
  g_assert_cmpvariant (converted, direct);
}

static void
test_replies (void)
{
  g_autoptr (GArray) letters = g_array_new (FALSE, FALSE, sizeof (HwJobInfo));
  g_autoptr (GArray) events = g_array_new (FALSE, FALSE, sizeof (HwScheduled));

  g_array_append_vals (letters,
                       &(HwJobInfo){ .attempts = 8,
                                     .reason = "\"ü\"\n",
                                     .finished_ms = 1700,
                                     .event = (HwEvent *) "{\"id\":1}" },
                       1);
  g_array_append_vals (events,
                       &(HwScheduled){
                         .position = { 0 }, .at_ms = 5, .key = NULL, .event = (HwEvent *) "{}" },
                       1);
  g_array_append_vals (events,
                       &(HwScheduled){
                         .position = { 0 }, .at_ms = 6, .key = "k", .event = (HwEvent *) "{}" },
                       1);
  assert_same_on_both_transports (HW_OPERATION_TAKE, &(HwReply){ 0 }, "{\"jobs\":[],\"lost\":0}");
  assert_same_on_both_transports (HW_OPERATION_TAKE,
                                  &(HwReply){ .lost = G_MAXUINT64, .is_empty = TRUE },
                                  "{\"jobs\":[],\"lost\":18446744073709551615,\"empty\":true}");
  assert_same_on_both_transports (HW_OPERATION_LIST_GROUPS, &(HwReply){ 0 }, "[]");
  assert_same_on_both_transports (
    HW_OPERATION_LIST_FAILED, &(HwReply){ .items = letters },
    "{\"jobs\":[{\"attempts\":8,\"reason\":\"\\\"ü\\\"\\n\",\"failedAt\":1700,"
    "\"event\":{\"id\":1}}],\"next\":0,\"more\":false}");
  assert_same_on_both_transports (
    HW_OPERATION_LIST_SCHEDULED, &(HwReply){ .items = events, .next = "6-2" },
    "{\"events\":[{\"at\":5,\"event\":{}},{\"at\":6,\"key\":\"k\",\"event\":{}}],"
    "\"next\":\"6-2\",\"more\":false}");
}

static void
test_reply_of_another_version (void)
{
  g_autoptr (GVariant) bus =
    hw_dict_from_json (hw_bus_fields,
                       "{\"name\":\"b\",\"storage\":\"tape\",\"new\":[1],\"ringSize\":0}");
  g_autoptr (GVariant) expected = g_variant_new_parsed (
    "{'name': <'b'>, 'store-bytes': <@t 0>, 'store-state': <'ok'>, "
    "'store-max-bytes': <@t 0>, 'history-max-bytes': <@t 0>, 'held-events': <@t 0>, "
    "'held-bytes': <@t 0>, 'backlog-bytes': <@t 0>, 'largest-backlog-bytes': <@t 0>, "
    "'leader': <''>, "
    "'inbox-waiting': <@t 0>, 'inbox-refused': <@t 0>, 'dropped-early': <@t 0>, "
    "'conflict': <''>, 'ring-size': <@u 0>, "
    "'storage': <'tape'>, 'keep-seconds': <@t 0>, 'when-full': <'drop'>, 'expire-seconds': <@t "
    "0>}");

  g_assert_cmpvariant (bus, expected);
}

static void
test_wrong_replies (void)
{
  static const char *const texts[] = { "",
                                       "<html>",
                                       "[]",
                                       "{}",
                                       "{\"jobs\":{}}",
                                       "{\"jobs\":[1]}",
                                       "{\"jobs\":[{\"receipt\":\"r\",\"attempt\":1}]}",
                                       "{\"jobs\":[],\"lost\":\"1\"}" };

  for (gsize i = 0; i < G_N_ELEMENTS (texts); i++)
    g_assert_null (hw_dict_from_json (hw_operations[HW_OPERATION_TAKE].reply, texts[i]));
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/fields/request/sets-only-what-is-named", test_sets_only_what_is_named);
  g_test_add_func ("/fields/request/refusals-name-the-member", test_refusals_name_the_member);
  g_test_add_func ("/fields/reply/is-the-same-on-both-transports", test_replies);
  g_test_add_func ("/fields/reply/may-come-from-another-version", test_reply_of_another_version);
  g_test_add_func ("/fields/reply/is-refused-if-it-does-not-fit", test_wrong_replies);
  return g_test_run ();
}
