/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "scale.h"

#include "daemon/settings-watch.h"
#include "daemon/settings.h"

#include <fcntl.h>
#include <glib/gstdio.h>
#include <string.h>
#include <unistd.h>

#define SOURCE(file, is_optional) (&(HwSettingsSource){ (char *) (file), is_optional })

static char *
write_file (const char *text)
{
  g_autoptr (GError) error = NULL;
  char *path = g_build_filename (g_get_user_runtime_dir (), "headway.conf", NULL);

  g_assert_cmpint (g_mkdir_with_parents (g_get_user_runtime_dir (), 0700), ==, 0);
  g_file_set_contents_full (path, text, -1, G_FILE_SET_CONTENTS_CONSISTENT, 0600, &error);
  g_assert_no_error (error);
  return path;
}

static HwSettings *
load_text (const char *text)
{
  g_autofree char *path = write_file (text);
  g_autoptr (GError) error = NULL;
  HwSettings *settings = hw_settings_load (SOURCE (path, FALSE), &error);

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

  g_assert_null (hw_settings_load (SOURCE (path, FALSE), &error));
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
  g_assert_cmpuint (limits.max_buses, ==, 16384);
  g_assert_true (limits.bus.is_unreserved);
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
  assert_refused ("[headway]\nring-sise=12\n",
                  ":2: there is no setting \"ring-sise\"; see headwayd(8)");
  assert_refused ("[headway]\nRing_Size=12\n",
                  ":2: there is no setting \"Ring_Size\"; write ring-size");
  assert_refused ("[headway]\n\nring-size\n",
                  ":3: expected key=value, a group such as [headway], or a # comment");
  assert_refused ("ring-size=12\n", ":1: expected a group such as [headway] before the first key");
  assert_refused ("[access]\nr = everyone publish gr\xfcn\n", ":2: the rule is not valid UTF-8");
}

static void
test_bad_values (void)
{
  static const char *const cases[][2] = {
    { "ring-size=0", "expected a whole number from 1 to 1000000, such as 20" },
    { "event-max-bytes=5242881", "expected a size from 1 to 5M, such as 5M" },
    { "keep-bytes=7d", "expected a size from 1M to 1T, such as 64M" },
    { "key-seconds=250ms", "expected a duration in whole seconds from 1s to 7d, such as 5m" },
    { "max-buses='many'", "expected a whole number from 1 to 4294967295, such as 20" },
    { "max-buses=1,000", "expected a whole number from 1 to 4294967295, such as 20" },
    { "max-buses=", "expected a whole number from 1 to 4294967295, such as 20" },
    { "storage=disk", "expected one of memory, durable, cluster" },
    { "storage='durable", "expected a closing quote at the end of the value" },
    { "auto-create-buses=maybe", "expected true or false" },
    { "cluster-node=a.b", "expected at most 63 letters, digits and hyphens" },
    { "http-host-names=['a', 'b]", "expected a list with matching quotes, such as ['a', 'b']" },
    { "http-addresses=127.0.0.1:80 127.0.0.1:80", "the address \"127.0.0.1:80\" is given twice" },
  };

  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      g_autofree char *text = g_strdup_printf ("[headway]\n%s\n", cases[i][0]);
      g_autofree char *message = g_strdup_printf (":2: %s: %s", cases[i][0], cases[i][1]);

      assert_refused (text, message);
    }
  assert_refused ("[headway]\ncluster='password=secret\n",
                  ":2: cluster=…: expected a closing quote at the end of the value");
  assert_refused ("[headway]\naccess-rules=r = everyone publish b #a\n",
                  ":2: access-rules=r = everyone publish b: "
                  "expected quotes around a rule that is followed by a comment");
}

/* Returns: (transfer full): the settings in which @text differs from the defaults. */
static char *
describe (const char *text)
{
  g_autoptr (HwSettings) defaults = load_text ("");
  g_autoptr (HwSettings) settings = load_text (text);

  return hw_settings_describe_changes (settings, defaults);
}

static void
test_informal_values (void)
{
  static const char *const cases[][2] = {
    { "keep-bytes=1G", "keep-bytes=1073741824" },
    { "keep-bytes = \"512 MiB\"", "keep-bytes=536870912" },
    { "keep-seconds=7d # a week, isn't it", "keep-seconds=604800" },
    { "drain-window-ms=2s", "drain-window-ms=2000" },
    { "drain-window-ms=250", "drain-window-ms=250" },
    { "max-buses=0x10", "max-buses=16" },
    { "max-buses=09", "max-buses=9" },
    { "auto-create-buses=False", "auto-create-buses=false" },
    { "auto-create-buses=off", "auto-create-buses=false" },
    { "auto-create-buses=YES", "" },
    { "storage=Durable # gr\xfcn", "storage='durable'" },
    { "cluster-node=01", "cluster-node='01'" },
    { "cluster-node= # none", "" },
    { "cluster-password-file=/etc/a#b c", "cluster-password-file='/etc/a#b c'" },
    { "cluster-password-file='/a # b' # c", "cluster-password-file='/a # b'" },
    { "http-host-names=a.example", "http-host-names=['a.example']" },
    { "http-host-names=a, b c;d;", "http-host-names=['a', 'b', 'c', 'd']" },
    { "http-host-names='a', \"b\"", "http-host-names=['a', 'b']" },
    { "http-host-names=['a', b,] # c", "http-host-names=['a', 'b']" },
    { "http-host-names=\"a, b\"", "http-host-names=['a', 'b']" },
    { "http-host-names=[::1]", "http-host-names=['[::1]']" },
    { "http-host-names=[::1]:80, [::2]", "http-host-names=['[::1]:80', '[::2]']" },
    { "http-host-names=[[::1]:80, a]", "http-host-names=['[::1]:80', 'a']" },
    { "http-host-names=", "" },
    { "access-rules=r = everyone publish,subscribe b",
      "access-rules=['r = everyone publish,subscribe b']" },
  };

  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      g_autofree char *text = g_strdup_printf ("[headway]\n%s\n", cases[i][0]);
      g_autofree char *changes = describe (text);

      g_assert_cmpstr (changes, ==, cases[i][1]);
    }
}

static const char *
pick (const char *const *choices, gsize n)
{
  return choices[g_test_rand_int_range (0, (int) n)];
}

#define PICK(...)                                                                                  \
  pick ((const char *const[]){ __VA_ARGS__ }, G_N_ELEMENTS (((const char *const[]){ __VA_ARGS__ })))

static void
append_line (GString *text, const char *key, const char *value, const char *line_end)
{
  const char *quote = PICK ("", "", "'", "\"");

  g_string_append_printf (text, "%s%s", PICK ("", "  ", "# Gr\xf6\xdf"), line_end);
  g_string_append_printf (text, "%s%s%s%s%s%s%s%s", PICK ("", " ", "\t"), key,
                          PICK ("=", " = ", "\t=\t"), quote, value, quote,
                          PICK ("", "  ", " # it's \"so\"", "\t#\xe4"), line_end);
}

/* The seed of GTest chooses values and spellings. */
static void
test_any_spelling_means_the_same (void)
{
  for (guint round = 0; round < test_scale (200); round++)
    {
      const char *line_end = PICK ("\n", "\r\n", "\r");
      g_autoptr (GString) text = g_string_new (PICK ("", "\xef\xbb\xbf"));
      g_autoptr (HwSettings) settings = NULL;
      guint megabytes = g_test_rand_int_range (1, 1 << 20);
      guint minutes = g_test_rand_int_range (0, 1 << 20);
      gboolean is_on = g_test_rand_bit ();
      g_autofree char *size = g_strdup_printf ("%u%s", megabytes, PICK ("M", "m", " MiB", "MB"));
      g_autofree char *age = g_strdup_printf ("%u%s", minutes, PICK ("m", "min", " minutes"));
      HwLimits limits;

      g_string_append_printf (text, "%s%s", PICK ("[headway]", " [ headway ] # a"), line_end);
      append_line (text, "keep-bytes", size, line_end);
      append_line (text, "auto-create-buses",
                   is_on ? PICK ("true", "True", "yes", "ON", "1")
                         : PICK ("false", "No", "off", "0"),
                   line_end);
      append_line (text, "keep-seconds", age, line_end);
      g_string_truncate (text, text->len - (g_test_rand_bit () ? strlen (line_end) : 0));
      settings = load_text (text->str);
      hw_settings_get_limits (settings, &limits);
      g_assert_cmpuint (limits.bus.keep_bytes, ==, (guint64) megabytes << 20);
      g_assert_false (limits.bus.is_unreserved);
      g_assert_cmpuint (limits.bus.keep_seconds, ==, minutes * 60);
      g_assert_cmpint (limits.auto_create_buses, ==, is_on);
    }
}

static void
test_warnings (void)
{
  static const char *const cases[][3] = {
    { "[headway]\nmax-buses=none\nmax-buses=2\n", "*:3: max-buses is set more than once*",
      "max-buses=2" },
    { "[other]\nmax-buses=1\na=b\n[headway]\nring-size=2\n",
      "*:2: ignoring the unknown group [other]*", "ring-size=2" },
    { "[headway]\nstorage=cluster\n", "storage=cluster needs a database*", "storage='cluster'" },
    { "[access]\na = uid:1 publish b\na = uid:2 publish b\n", "*:3: *also named \"a\"*", "" },
    { "[headway]\nmax-buses=010\n", "*:2: max-buses=010 is octal and means 8*", "max-buses=8" },
    { "[headway]\n;max-buses=1\n[access]\n;r = everyone publish b\n",
      "*:4: this rule is in effect*", "" },
  };

  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      g_autofree char *changes = NULL;

      g_test_expect_message (G_LOG_DOMAIN, G_LOG_LEVEL_WARNING, cases[i][1]);
      changes = describe (cases[i][0]);
      g_test_assert_expected_messages ();
      g_assert_cmpstr (changes, ==, cases[i][2]);
    }
}

static gboolean
reloads (const char *before, const char *after, gboolean is_in_place)
{
  g_autoptr (HwSettings) old = load_text (before);
  g_autofree char *path = write_file (after);
  g_autoptr (GError) error = NULL;
  g_autoptr (HwSettings) settings =
    hw_settings_reload (old, SOURCE (path, FALSE), is_in_place, &error);

  g_assert_true (settings != NULL || strstr (error->message, "half-written") != NULL);
  return settings != NULL;
}

static void
test_half_a_file (void)
{
  const char *whole = "[headway]\nring-size=1200\n", *half = "[headway]\nring-size=12";

  g_assert_false (reloads (whole, "", FALSE));
  g_assert_false (reloads (whole, half, TRUE));
  g_assert_true (reloads (whole, half, FALSE));
  /* Another file has changed. */
  g_assert_true (reloads (half, half, TRUE));
  g_assert_true (reloads ("", "", TRUE));
  assert_refused (
    "[access]\nr = everyone publish b",
    ":2: the rule may be half-written, because it does not end with a newline; add one");
}

static void
test_size_limit (void)
{
  g_autofree char *text = g_strnfill (1024 * 1024 + 1, '#');
  g_autofree char *path = NULL;
  g_autoptr (GError) error = NULL;

  path = write_file (text);
  g_assert_null (hw_settings_load (SOURCE (path, FALSE), &error));
  g_assert_nonnull (strstr (error->message, "larger than 1 MiB"));
  g_clear_error (&error);
  g_free (path);
  hw_settings_free (load_text (text + 1));
  /* A sparse file that no machine could read into its memory. */
  path = write_file ("");
  g_assert_cmpint (truncate (path, (off_t) 1 << 40), ==, 0);
  g_assert_null (hw_settings_load (SOURCE (path, FALSE), &error));
  g_assert_nonnull (strstr (error->message, "1 MiB"));
}

static void
test_missing_file (void)
{
  g_autofree char *file = write_file ("");
  g_autofree char *below_file = g_build_filename (file, "headway.conf", NULL);
  g_autoptr (GError) error = NULL;
  g_autoptr (HwSettings) defaults =
    hw_settings_load (SOURCE ("/nonexistent/headway.conf", TRUE), NULL);

  g_assert_nonnull (defaults);
  g_assert_null (hw_settings_load (SOURCE ("/nonexistent/headway.conf", FALSE), &error));
  g_assert_nonnull (error);
  /* A file that cannot be read is not missing. */
  g_assert_null (hw_settings_load (SOURCE (below_file, TRUE), NULL));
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
  for (const HwField *spec = hw_bus_option_fields; spec->key != NULL; spec++)
    g_assert_cmpuint (hw_bus_options_get (&a->bus, spec), ==, hw_bus_options_get (&b->bus, spec));
  assert_same (a, b, bus.is_unreserved);
  assert_same (a, b, values_max_bytes);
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
  g_autoptr (HwSettings) settings = hw_settings_load (SOURCE (NULL, FALSE), NULL);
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
  g_test_add_func ("/settings/informal-values-mean-what-they-look-like", test_informal_values);
  g_test_add_func ("/settings/any-spelling-means-the-same", test_any_spelling_means_the_same);
  g_test_add_func ("/settings/a-doubtful-line-gets-a-warning", test_warnings);
  g_test_add_func ("/settings/a-file-has-at-most-1-mib", test_size_limit);
  g_test_add_func ("/settings/half-a-file-is-refused", test_half_a_file);
  g_test_add_func ("/settings/only-the-default-file-may-be-missing", test_missing_file);
  g_test_add_func ("/settings/changes-are-told", test_changes);
  g_test_add_func ("/settings/watch/the-first-file-that-appears-is-seen", test_first_file);
  g_test_add_func ("/settings/watch/a-file-in-writing-is-left-alone", test_file_in_writing);
  g_test_add_func ("/settings/defaults-agree-with-the-schema", test_defaults_agree_with_the_schema);

  return g_test_run ();
}
