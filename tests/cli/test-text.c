/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/cli.h"
#include "cli/printer.h"

static HeadwayEvent *
create_sample (void)
{
  return g_object_new (HEADWAY_TYPE_EVENT, "topic", "foo", "event-type", "foo", "principal", "",
                       "data", "1", NULL);
}

static void
assert_ends (HeadwayEvent *event, gboolean colour, const char *expected)
{
  g_autoptr (GString) out = g_string_new (NULL);
  const char *rest;

  hw_cli_printer_append (out, event, &(HwCliFormat){ .colour = colour });
  rest = strstr (out->str, ".000  ");
  g_assert_nonnull (rest);
  g_assert_cmpstr (rest + 6, ==, expected);
}

static void
test_readable_line (void)
{
  g_autoptr (HeadwayEvent) event = create_sample ();

  assert_ends (event, FALSE, "foo  system  1\n");
  headway_event_set_topic (event, "a.b");
  headway_event_set_principal (event, "uid:1000");
  assert_ends (event, FALSE, "a.b  [foo]  uid:1000  1\n");
  headway_event_set_event_type (event, "message");
  assert_ends (event, FALSE, "a.b  uid:1000  1\n");
  headway_event_set_event_type (event, "foo");
  assert_ends (event, TRUE,
               "\033[0m\033[1;36ma.b\033[0m  [\033[33mfoo\033[0m]  \033[32muid:1000\033[0m  1\n");
}

static void
test_dates_of_other_days (void)
{
  g_autoptr (HeadwayEvent) event = create_sample ();
  g_autoptr (GString) out = g_string_new (NULL);

  hw_cli_printer_append (out, event, &(HwCliFormat){ .dates = TRUE });
  g_assert_true (g_regex_match_simple ("^0  19(70-01-01|69-12-31) \\d\\d:", out->str, 0, 0));
}

static void
test_data_cannot_control_the_terminal (void)
{
  g_autoptr (HeadwayEvent) event = headway_event_new ("t", "\"a\\n\\u001b[2J\\tb\"");
  g_autoptr (GString) out = g_string_new (NULL);

  hw_cli_printer_append (out, event, &(HwCliFormat){ .data = TRUE, .is_terminal = TRUE });
  g_assert_cmpstr (out->str, ==, "a\n\\u001b[2J\tb\n");
}

static void
test_events_cannot_control_the_terminal (void)
{
  g_autoptr (HeadwayEvent) event = create_sample ();

  headway_event_set_topic (event, "\033]0;x\a");
  headway_event_set_event_type (event, "message");
  headway_event_set_principal (event, "\302\2331m");
  headway_event_set_data (event, "\"\r\n\177\342\200\256\342\200\250\303\244\"");
  assert_ends (event, FALSE,
               "\\u001b]0;x\\u0007  \\u009b1m  \"\\u000d\\u000a\\u007f\\u202e\\u2028\303\244\"\n");
}

static void
assert_notice (const char *type, const char *data, const char *expected)
{
  g_autoptr (HeadwayEvent) event = create_sample ();
  g_autofree char *text = NULL;

  headway_event_set_event_type (event, type);
  headway_event_set_data (event, data);
  text = hw_cli_printer_describe_notice (event);
  g_assert_cmpstr (text, ==, expected);
}

static void
test_notices (void)
{
  assert_notice ("state_resync_required",
                 "{\"reason\":\"ring_evicted\",\"lastDeliveredId\":5,\"earliestAvailableId\":9}",
                 "events may be missing between 5 and 9 (ring_evicted)");
  assert_notice ("replay_complete", "{\"replayedCount\":3}",
                 "replay complete (events: 3); live events follow");
  assert_notice ("client_evicted", "{\"reason\":\"queue_overflow\"}",
                 "this subscriber was too slow (queue_overflow)");
  assert_notice ("gap", "{\"reason\":\"budget\",\"count\":2,\"firstId\":3,\"lastId\":7}",
                 "2 events lost between 3 and 7 (budget: the buffer exceeded its size limit)");
  assert_notice (
    "gap",
    "{\"reason\":\"oversize\",\"principal\":\"agent:a\",\"count\":1,\"firstId\":3,\"lastId\":3}",
    "1 event of agent:a lost between 3 and 3 (oversize: too large for this subscriber)");
  assert_notice (
    "gap", "{\"reason\":\"lagged\",\"count\":9,\"firstId\":3,\"lastId\":11,\"filtered\":true}",
    "at most 9 events lost between 3 and 11 (lagged: this subscriber was too slow)");
  assert_notice ("gap",
                 "{\"reason\":\"new\",\"count\":2,\"firstId\":3,\"lastId\":7,\"filtered\":false}",
                 "2 events lost between 3 and 7 (new)");
  assert_notice ("gap", "{\"reason\":\"restart\",\"firstId\":3,\"lastId\":7}",
                 "events after 2 may be missing; continuing with 8 (restart: headwayd restarted or "
                 "the bus was closed or has expired)");
  assert_notice ("gap", "{\"reason\":\"restart\",\"firstId\":2,\"lastId\":2,\"valuesReset\":true}",
                 "the values start over, and any unread events before 3 are lost (restart: "
                 "headwayd restarted or the bus was closed or has expired)");
  assert_notice ("gap", "{\"reason\":\"unknown_position\"}",
                 "unknown position; replaying from the oldest stored event, and events may be "
                 "missing");
  assert_notice ("gap", "{\"reason\":\"x\",\"count\":1,\"firstId\":2,\"lastId\":2}",
                 "1 event lost at id 2 (x)");
  assert_notice ("gap", "not json", "events may be missing between 0 and 0 (?)");
  assert_notice ("closed", "{\"reason\":\"bus\"}", NULL);
  assert_notice ("closed", "{\"reason\":\"dead\"}", "this subscriber stopped reading for too long");
  assert_notice ("new_kind", "{}", "new_kind: {}");
}

static void
test_http_urls (void)
{
  const char *const good[] = { "http://127.0.0.1:8787", "https://host/base/", "unix:/run/x.sock",
                               "unix:///run/x.sock", "http+unix://%2Frun%2Fx.sock" };
  const char *const bad[] = {
    "",     "host:80", "ftp://host", "http://", "http://h/?x=1", "unix:x.sock", "http+unix://run",
    "unix:"
  };

  for (gsize i = 0; i < G_N_ELEMENTS (good); i++)
    g_assert_true (hw_cli_check_global_options (&(HwCli){ .http_url = (char *) good[i] }, NULL));
  for (gsize i = 0; i < G_N_ELEMENTS (bad); i++)
    g_assert_false (hw_cli_check_global_options (&(HwCli){ .http_url = (char *) bad[i] }, NULL));
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/cli/text/readable-line", test_readable_line);
  g_test_add_func ("/cli/text/events-cannot-control-the-terminal",
                   test_events_cannot_control_the_terminal);
  g_test_add_func ("/cli/text/dates-of-other-days", test_dates_of_other_days);
  g_test_add_func ("/cli/text/data-cannot-control-the-terminal",
                   test_data_cannot_control_the_terminal);
  g_test_add_func ("/cli/text/notices", test_notices);
  g_test_add_func ("/cli/text/http-urls", test_http_urls);
  return g_test_run ();
}
