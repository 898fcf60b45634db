/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/error.h"
#include "base/names.h"
#include "lib/error.h"

/* @error: (transfer full). */
static void
assert_error (GError *error, HeadwayError code, const char *name, const char *message)
{
  g_assert_error (error, HEADWAY_ERROR, (int) code);
  g_assert_cmpstr (headway_error_get_name (error), ==, name);
  g_assert_cmpstr (error->message, ==, message);
  g_error_free (error);
}

static GError *
from_dbus (const char *name, const char *message)
{
  g_autoptr (GError) error = g_dbus_error_new_for_dbus_error (name, message);

  return headway_error_from_dbus (error, "demo");
}

static const GEnumValue *
find_code (GEnumClass *codes, const char *name)
{
  for (guint i = 0; i < codes->n_values; i++)
    {
      g_autofree char *camel = hw_name_to_camel_case (codes->values[i].value_nick);

      if (g_ascii_strcasecmp (camel, name) == 0)
        return &codes->values[i];
    }
  g_error ("the library has no code for %s", name);
}

static void
test_each_name_has_its_code_on_both_transports (void)
{
  g_autoptr (GEnumClass) codes = g_type_class_ref (HEADWAY_TYPE_ERROR);

  for (guint i = 0; i < HW_N_ERRORS; i++)
    {
      const char *name = strrchr (hw_error_table[i].dbus_name, '.') + 1;
      const GEnumValue *code = find_code (codes, name);
      g_autofree char *body =
        g_strdup_printf ("{\"error\":\"why\",\"code\":\"%s\"}", hw_error_table[i].word);

      assert_error (from_dbus (hw_error_table[i].dbus_name, "why"), code->value, name, "why");
      assert_error (hw_failure_from_json (hw_error_table[i].http_status, body), code->value, name,
                    "why");
    }
}

static void
test_unknown_route_is_no_unknown_job (void)
{
  assert_error (hw_failure_from_json (404, "{\"error\":\"no such path\",\"code\":\"not_found\"}"),
                HEADWAY_ERROR_FAILED, "NotFound", "no such path");
}

static void
test_message_bus_speaks_for_headwayd (void)
{
  assert_error (from_dbus ("org.freedesktop.DBus.Error.UnknownObject", "x"),
                HEADWAY_ERROR_NO_SUCH_BUS, "NoSuchBus", "there is no bus \"demo\"");
  assert_error (from_dbus ("org.freedesktop.DBus.Error.UnknownMethod", "Object does not exist"),
                HEADWAY_ERROR_NO_SUCH_BUS, "NoSuchBus", "there is no bus \"demo\"");
  assert_error (from_dbus ("org.freedesktop.DBus.Error.UnknownMethod", "No such method X"),
                HEADWAY_ERROR_NOT_SUPPORTED, "NotSupported",
                "this request requires a newer version of headwayd (No such method X)");
  assert_error (from_dbus ("org.freedesktop.DBus.Error.AccessDenied", "x"),
                HEADWAY_ERROR_NOT_AUTHORIZED, "AccessDenied", "x");
  assert_error (from_dbus ("org.freedesktop.DBus.Error.ServiceUnknown", "x"),
                HEADWAY_ERROR_UNAVAILABLE, NULL, "headwayd is not running on this message bus");
}

static void
test_status_stands_in_for_a_code (void)
{
  assert_error (hw_failure_from_json (401, "{\"error\":\"x\"}"), HEADWAY_ERROR_NOT_AUTHORIZED,
                "HTTP 401", "x");
  assert_error (hw_failure_from_json (503, "<html>"), HEADWAY_ERROR_UNAVAILABLE, "HTTP 503",
                "the server gave no reason");
}

static void
test_wait_is_told_and_bounded (void)
{
  g_autoptr (GError) http = hw_failure_from_json (429, "{\"retryAfterMs\":250}");
  g_autoptr (GError) endless = from_dbus ("a.RateLimited", "x retry-after-ms=99999999");
  g_autoptr (GError) silent = from_dbus ("a.RateLimited", "x");

  g_assert_cmpuint (hw_failure_of (http)->retry_ms, ==, 250);
  g_assert_cmpuint (hw_failure_of (endless)->retry_ms, ==, 24 * 60 * 60 * 1000);
  g_assert_cmpuint (hw_failure_of (silent)->retry_ms, ==, 0);
}

static void
test_only_a_refusal_for_load_is_an_overload (void)
{
  const struct
  {
    guint status;
    const char *body;
    gboolean is_overload;
  } answers[] = {
    { 429, "{\"code\":\"rate_limited\"}", TRUE },
    { 429, "{\"code\":\"quota_exceeded\",\"scope\":\"connection\"}", TRUE },
    { 429, "{\"code\":\"quota_exceeded\"}", FALSE },
    { 429, "<html>", TRUE },
    { 413, "{\"code\":\"quota_exceeded\"}", FALSE },
    { 429, "{\"code\":\"bus_full\"}", FALSE },
  };

  for (gsize i = 0; i < G_N_ELEMENTS (answers); i++)
    {
      g_autoptr (GError) error = hw_failure_from_json (answers[i].status, answers[i].body);

      g_assert_cmpint (hw_failure_of (error)->is_overload, ==, answers[i].is_overload);
    }
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/lib/error/each-name-has-its-code-on-both-transports",
                   test_each_name_has_its_code_on_both_transports);
  g_test_add_func ("/lib/error/message-bus-speaks-for-headwayd",
                   test_message_bus_speaks_for_headwayd);
  g_test_add_func ("/lib/error/unknown-route-is-no-unknown-job",
                   test_unknown_route_is_no_unknown_job);
  g_test_add_func ("/lib/error/status-stands-in-for-a-code", test_status_stands_in_for_a_code);
  g_test_add_func ("/lib/error/wait-is-told-and-bounded", test_wait_is_told_and_bounded);
  g_test_add_func ("/lib/error/only-a-refusal-for-load-is-an-overload",
                   test_only_a_refusal_for_load_is_an_overload);
  return g_test_run ();
}
