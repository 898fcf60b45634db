/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-bus.h"

#include "base/error.h"
#include "engine/reading/request.h"

#include <string.h>

typedef struct
{
  HwPrincipalTable *principals;
  HwSubscribeRequest request;
  GError *error;
} Parsed;

static void
parsed_clear (Parsed *self)
{
  hw_subscribe_request_clear (&self->request);
  g_clear_pointer (&self->principals, hw_principal_table_unref);
  g_clear_error (&self->error);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (Parsed, parsed_clear)

/* @text: a GVariant dictionary, or the query of a URL. */
static Parsed
parse (HwReadCall call, const char *text)
{
  Parsed self = { hw_principal_table_new () };
  g_auto (GStrv) pairs = g_strsplit (*text == '{' ? "" : text, "&", -1);
  HwLimits limits;

  hw_limits_init (&limits);
  hw_subscribe_request_init (&self.request, call, &limits);
  if (*text == '{')
    hw_subscribe_request_set_dict (&self.request, g_variant_new_parsed (text), &self.error);
  for (guint i = 0; pairs[i] != NULL && self.error == NULL; i++)
    {
      g_auto (GStrv) pair = g_strsplit (pairs[i], "=", 2);

      hw_subscribe_request_set_text (&self.request, pair[0], pair[1], test_instant (0),
                                     &self.error);
    }
  if (self.error == NULL)
    hw_subscribe_request_finish (&self.request, self.principals, &self.error);
  return self;
}

static void
test_same_error_everywhere (void)
{
  static const char *const cases[][3] = {
    { "{'fair': <true>, 'mode': <'stream'>}", "fair=1&mode=stream", "requires mode \"routed\"" },
    { "{'fair': <true>, 'eviction': <'oldest'>}", "fair=1&eviction=oldest", "implies eviction" },
    { "{'scope': <'ann'>}", "scope=ann", "requires mode \"routed\"" },
    { "{'fair': <true>, 'max-queued': <uint32 9>}", "fair=1&maxQueued=9", "mode \"stream\"" },
    { "{'max-queued': <uint32 0>}", "maxQueued=0", "1 to 65536" },
    { "{'max-queued': <uint32 65537>}", "maxQueued=65537", "1 to 65536" },
    { "{'mode': <'fast'>}", "mode=fast", "stream, routed, broadcast" },
    { "{'before': <uint64 0>}", "before=0", "expected 1 to" },
    { "{'before': <uint64 5>, 'follow': <true>}", "before=5&follow=1", "cannot be combined" },
    { "{'last': <uint64 1>, 'last': <uint64 1>}", "last=1&last=1", "twice" },
  };

  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      g_auto (Parsed) dbus = parse (HW_READ_SUBSCRIBE, cases[i][0]);
      g_auto (Parsed) http = parse (HW_READ_EVENTS, cases[i][1]);

      g_assert_error (dbus.error, HW_ERROR, HW_ERROR_INVALID_OPTION);
      g_assert_error (http.error, HW_ERROR, HW_ERROR_INVALID_OPTION);
      g_assert_cmpstr (dbus.error->message, ==, http.error->message);
      g_assert_nonnull (strstr (dbus.error->message, cases[i][2]));
    }
}

static void
test_errors_show_a_valid_form (void)
{
  static const struct
  {
    HwReadCall call;
    const char *text;
    const char *form;
  } cases[] = {
    { HW_READ_LOG, "last=-1", "such as 20" },
    { HW_READ_LOG, "last", "such as 20" },
    { HW_READ_LOG, "since=soon", "10m" },
    { HW_READ_LOG, "after=x", "17@1a2b3c4d" },
    { HW_READ_EVENTS, "values=true", "0 or 1" },
    { HW_READ_EVENTS, "mode=routed&scope", "UTF-8" },
    { HW_READ_SUBSCRIBE, "{'mode': <'routed'>, 'budget-bytes': <uint64 0>}", "expected 1 to" },
    { HW_READ_SUBSCRIBE, "{'mode': <'routed'>, 'scope-system': <true>}", "option \"scope\"" },
    { HW_READ_FETCH, "{'fair': <true>}", "timeout-ms" },
    { HW_READ_FETCH, "{'values': <true>, 'last': <uint64 1>}", "cannot combine" },
  };

  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      g_auto (Parsed) parsed = parse (cases[i].call, cases[i].text);

      g_assert_error (parsed.error, HW_ERROR, HW_ERROR_INVALID_OPTION);
      g_assert_nonnull (strstr (parsed.error->message, cases[i].form));
    }
}

static void
test_url (void)
{
  g_auto (Parsed) parsed =
    parse (HW_READ_EVENTS, "topic=a,b&topic=c&types=x,y&types=z&after=7@1a2b3c4d&before=9&"
                           "since=10s&last=3&fair=0&maxQueued=65536");
  const HwSubscribeOptions *options = &parsed.request.options;

  g_assert_no_error (parsed.error);
  g_assert_cmpstrv (options->filter->patterns, ((const char *[]){ "a,b", "c", NULL }));
  g_assert_cmpstrv (options->filter->types, ((const char *[]){ "x", "y", "z", NULL }));
  g_assert_cmpuint (options->cursor.last_event_id, ==, 7);
  g_assert_cmpstr (options->cursor.epoch, ==, "1a2b3c4d");
  g_assert_cmpint (options->range.since_us, ==, test_instant (-10L * G_USEC_PER_SEC).real_us);
  g_assert_true (options->range.has_last);
  g_assert_cmpuint (options->max_queued, ==, HW_MAX_QUEUED_MAX);
  g_assert_cmpint (options->mode, ==, HW_MODE_STREAM);
}

/* With `last`, a browser that reconnects would silently skip events. */
static void
test_resume_drops_last (void)
{
  g_autoptr (HwPrincipalTable) principals = hw_principal_table_new ();
  g_auto (HwSubscribeRequest) request = { 0 };
  HwLimits limits;

  hw_limits_init (&limits);
  hw_subscribe_request_init (&request, HW_READ_EVENTS, &limits);
  g_assert_true (hw_subscribe_request_set_text (&request, "last", "3", test_instant (0), NULL));
  hw_subscribe_request_resume (&request, 5, NULL);
  g_assert_true (hw_subscribe_request_finish (&request, principals, NULL));
  g_assert_false (request.options.range.has_last);
  g_assert_cmpuint (request.options.cursor.last_event_id, ==, 5);
}

static void
test_a_position_wins (void)
{
#define RANGE "'last': <uint64 3>, 'since': <uint64 1>}"
  static const struct
  {
    HwReadCall call;
    const char *text;
    gboolean wins;
  } cases[] = {
    { HW_READ_EVENTS, "after=7&last=3&since=10s", TRUE },
    { HW_READ_EVENTS, "after=0@1a2b3c4d&last=3&since=10s", TRUE },
    { HW_READ_LOG, "after=7@1a2b3c4d&last=3&since=10s&until=1s", TRUE },
    { HW_READ_LOG, "after=0&last=3&since=10s", FALSE },
    { HW_READ_LOG, "after=7&before=20&last=3&since=10s", FALSE },
    { HW_READ_SUBSCRIBE, "{'last-event-id': <uint64 7>, " RANGE, TRUE },
    { HW_READ_SUBSCRIBE, "{'last-event-id': <uint64 0>, 'epoch': <'1a2b3c4d'>, " RANGE, TRUE },
    { HW_READ_SUBSCRIBE, "{'last-event-id': <uint64 0>, " RANGE, FALSE },
    { HW_READ_SUBSCRIBE, "{'epoch': <'1a2b3c4d'>, " RANGE, FALSE },
    { HW_READ_FETCH, "{'epoch': <'1a2b3c4d'>, " RANGE, TRUE },
    { HW_READ_FETCH, "{" RANGE, FALSE },
  };
#undef RANGE

  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      g_auto (Parsed) parsed = parse (cases[i].call, cases[i].text);

      g_assert_no_error (parsed.error);
      g_assert_cmpint (parsed.request.options.range.has_last, ==, !cases[i].wins);
      g_assert_cmpint (parsed.request.options.range.since_us > 0, ==, !cases[i].wins);
    }
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/request/same-error-on-dbus-and-http", test_same_error_everywhere);
  g_test_add_func ("/request/errors-show-a-valid-form", test_errors_show_a_valid_form);
  g_test_add_func ("/request/url", test_url);
  g_test_add_func ("/request/resume-drops-last", test_resume_drops_last);
  g_test_add_func ("/request/a-position-wins", test_a_position_wins);
  return g_test_run ();
}
