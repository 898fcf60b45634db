/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/settings-watch.h"
#include "daemon/settings.h"

#include <fcntl.h>
#include <glib/gstdio.h>
#include <string.h>
#include <unistd.h>

static char *
write_file (const char *text)
{
  g_autoptr (GError) error = NULL;
  char *path = g_build_filename (g_get_user_runtime_dir (), "headway.conf", NULL);

  g_assert_cmpint (g_mkdir_with_parents (g_get_user_runtime_dir (), 0700), ==, 0);
  g_file_set_contents (path, text, -1, &error);
  g_assert_no_error (error);
  return path;
}

static HwSettings *
load_text (const char *text)
{
  g_autofree char *path = write_file (text);
  g_autoptr (GError) error = NULL;
  HwSettings *settings = hw_settings_load (path, FALSE, &error);

  g_assert_no_error (error);
  return settings;
}

/* @words: behind the path of the file. */
static void
assert_refused (const char *text, const char *words)
{
  g_autofree char *path = write_file (text);
  g_autofree char *message = g_strconcat (path, words, NULL);
  g_autoptr (GError) error = NULL;

  g_assert_null (hw_settings_load (path, FALSE, &error));
  g_assert_nonnull (error);
  g_assert_cmpstr (error->message, ==, message);
}

static void
test_key_file (void)
{
  g_autoptr (HwSettings) settings =
               load_text ("# Comment\n\n[headway]\nring-size = 12\nevent-max-bytes=uint64 5242880\n"
                          "auto-create-buses=false\nroute-budget-bytes=5242880\n"
                          "http-addresses=['127.0.0.1:0']\n");
  g_auto (GStrv) addresses = hw_settings_get_strv (settings, "http-addresses");
  HwLimits limits;

  hw_settings_get_limits (settings, &limits);
  g_assert_cmpuint (limits.bus.ring_size, ==, 12);
  g_assert_cmpuint (limits.event_max_bytes, ==, 5242880);
  g_assert_false (limits.auto_create_buses);
  g_assert_cmpuint (limits.max_buses, ==, 1024);
  g_assert_cmpstr (addresses[0], ==, "127.0.0.1:0");
}

/* The budget of a route is never below what one event may cost (decision 9). */
static void
test_a_budget_under_one_event (void)
{
  g_autoptr (HwSettings) settings = NULL;
  HwLimits limits;

  g_test_expect_message (G_LOG_DOMAIN, G_LOG_LEVEL_WARNING,
                         "*route-budget-bytes (1999) is less than event-max-bytes (2000)*");
  settings = load_text ("[headway]\nevent-max-bytes=2000\nroute-budget-bytes=1999\n");
  g_test_assert_expected_messages ();
  hw_settings_get_limits (settings, &limits);
  g_assert_cmpuint (limits.route_budget_bytes, ==, 2000);
}

static void
test_bad_lines (void)
{
  assert_refused ("[headway]\nring-sise=12\n", ":2: there is no setting \"ring-sise\"");
  assert_refused ("[headwy]\nring-size=12\n", ":2: there is no group [headwy]");
  assert_refused ("[headway]\n\nring-size\n",
                  ":3: this is neither [group] nor key=value, and no comment behind #");
  assert_refused ("ring-size=12\n", ":1: a group has to come first, such as [headway]");
  assert_refused ("[headway]\nmax-buses=1\nmax-buses=2\n", ":3: max-buses is set a second time");
}

static void
test_bad_values (void)
{
  assert_refused ("[headway]\nring-size=0\n", ":2: ring-size=0 is not allowed, 1 to 1000000 is");
  assert_refused ("[headway]\nevent-max-bytes=5242881\n",
                  ":2: event-max-bytes=5242881 is not allowed, 1 to 5242880 is");
  assert_refused ("[headway]\nmax-buses='many'\n",
                  ":2: max-buses='many' is not allowed, 1 to 4294967295 is");
  assert_refused ("[headway]\nstorage=durable\n", ":2: storage=durable needs quotes: 'durable'");
  assert_refused ("[headway]\nmax-buses=010\n",
                  ":2: max-buses=010 begins with 0, which would make it octal");
  assert_refused ("[headway]\nhttp-addresses=['127.0.0.1:80', '127.0.0.1:80']\n",
                  ":2: the address \"127.0.0.1:80\" is given twice");
  assert_refused ("[headway]\nauto-create-buses=1\n",
                  ":2: auto-create-buses=1 is not allowed, a value of type b is");
}

static void
test_half_a_file (void)
{
  assert_refused ("", ": the file is empty, so it may be half-written; one comment line is enough");
  assert_refused ("[headway]\nring-size=12",
                  ": the last line has no line end, so it may be half-written");
  assert_refused ("[headway]\n# \xff\n", ": the file is not UTF-8");
}

static void
test_missing_file (void)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (HwSettings) defaults = hw_settings_load ("/nonexistent/headway.conf", TRUE, NULL);

  g_assert_nonnull (defaults);
  g_assert_null (hw_settings_load ("/nonexistent/headway.conf", FALSE, &error));
  g_assert_nonnull (error);
}

static void
test_changes (void)
{
  g_autoptr (HwSettings) old = load_text ("[headway]\nring-size=12\nmax-buses=3\n");
  g_autoptr (HwSettings) new = load_text ("[headway]\nring-size=12\nmax-buses=4\n");
  g_autofree char *changes = hw_settings_describe_changes (new, old);
  g_autofree char *none = hw_settings_describe_changes (new, new);

  g_assert_cmpstr (changes, ==, "max-buses=4");
  g_assert_cmpstr (none, ==, "");
}

/* --- Watching ------------------------------------------------------------------------------- */

static void
on_changed (gpointer user_data)
{
  ++*(guint *) user_data;
}

static void
wait_for_change (guint *n_changes)
{
  *n_changes = 0;
  while (*n_changes == 0)
    g_main_context_iteration (NULL, TRUE);
}

static void
test_first_file (void)
{
  g_autofree char *path = write_file ("[headway]\n");
  g_autoptr (HwSettingsWatch) watch = NULL;
  guint n_changes;

  g_assert_cmpint (g_remove (path), ==, 0);
  watch = hw_settings_watch_new (path, on_changed, &n_changes);
  g_free (write_file ("[headway]\nmax-buses=4\n"));
  wait_for_change (&n_changes);
  g_assert_true (hw_settings_watch_confirm (watch));
}

static void
write_text (int fd, const char *text)
{
  g_assert_cmpint (write (fd, text, strlen (text)), ==, (gssize) strlen (text));
}

static void
test_file_in_writing (void)
{
  g_autofree char *path = write_file ("[headway]\nmax-buses=3\n");
  guint n_changes = 0;
  g_autoptr (HwSettingsWatch) watch = hw_settings_watch_new (path, on_changed, &n_changes);
  int fd = open (path, O_WRONLY | O_TRUNC | O_CLOEXEC);

  write_text (fd, "[headway]\n");
  g_assert_false (hw_settings_watch_confirm (watch));
  while (g_main_context_iteration (NULL, FALSE))
    ;
  g_assert_cmpuint (n_changes, ==, 0);
  g_assert_false (hw_settings_watch_confirm (watch));

  write_text (fd, "max-buses=4\n");
  close (fd);
  wait_for_change (&n_changes);
  g_assert_true (hw_settings_watch_confirm (watch));
}

/* --- Defaults ------------------------------------------------------------------------------- */

#define assert_same(a, b, field) g_assert_cmpuint ((a)->field, ==, (b)->field)

/* Member by member: what lies between them is anything. */
static void
assert_same_limits (const HwLimits *a, const HwLimits *b)
{
  for (const HwBusOptionSpec *spec = hw_bus_option_specs (); spec->key != NULL; spec++)
    g_assert_cmpuint (hw_bus_options_get (&a->bus, spec), ==, hw_bus_options_get (&b->bus, spec));
  assert_same (a, b, auto_create_buses);
  assert_same (a, b, max_buses);
  assert_same (a, b, bus_expire_seconds);
  assert_same (a, b, event_max_bytes);
  assert_same (a, b, route_budget_bytes);
  assert_same (a, b, route_quantum_bytes);
  assert_same (a, b, route_principal_messages);
  assert_same (a, b, route_messages);
  assert_same (a, b, route_principals);
  assert_same (a, b, principal_bytes_per_second);
  assert_same (a, b, principal_events_per_second);
  assert_same (a, b, uid_bytes_per_second);
  assert_same (a, b, uid_events_per_second);
  assert_same (a, b, handler_queue);
  assert_same (a, b, handler_principals);
  assert_same (a, b, handler_idle_grace_ms);
}

static void
test_defaults_agree_with_the_schema (void)
{
  g_autoptr (HwSettings) settings = hw_settings_load (NULL, FALSE, NULL);
  HwLimits from_schema, built_in;

  hw_settings_get_limits (settings, &from_schema);
  hw_limits_init (&built_in);
  assert_same_limits (&from_schema, &built_in);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, G_TEST_OPTION_ISOLATE_DIRS, NULL);

  g_test_add_func ("/settings/key-file", test_key_file);
  g_test_add_func ("/settings/a-budget-under-one-event-is-raised", test_a_budget_under_one_event);
  g_test_add_func ("/settings/a-bad-line-is-named", test_bad_lines);
  g_test_add_func ("/settings/a-bad-value-is-named-with-what-is-allowed", test_bad_values);
  g_test_add_func ("/settings/half-a-file-is-refused", test_half_a_file);
  g_test_add_func ("/settings/only-the-default-file-may-be-missing", test_missing_file);
  g_test_add_func ("/settings/changes-are-told", test_changes);
  g_test_add_func ("/settings/watch/the-first-file-that-appears-is-seen", test_first_file);
  g_test_add_func ("/settings/watch/a-file-in-writing-is-left-alone", test_file_in_writing);
  g_test_add_func ("/settings/defaults-agree-with-the-schema", test_defaults_agree_with_the_schema);

  return g_test_run ();
}
