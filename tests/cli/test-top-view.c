/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "scale.h"

#include "cli/top-view.h"

#include <string.h>

static GPtrArray *
create_reports (void)
{
  static const char *const texts[] = {
    "{'bus':'calm','events':1,'readers':[{'number':1,'principal':'a','state':'live','lag':90}],"
    "'principals':7,'handlers':[7]}",
    "{'bus':'wild','events':50,'principals':[{'principal':'a:\\u202e','floods':true}],"
    "'readers':[{'number':7,'principal':'\\u001b[2J\\u009b','state':'slow','lag':2},{'more':4900}]"
    "}",
    "null",
    "{'buses':2}",
  };
  GPtrArray *reports = g_ptr_array_new_with_free_func (g_free);

  for (guint i = 0; i < G_N_ELEMENTS (texts); i++)
    g_ptr_array_add (reports, g_strdelimit (g_strdup (texts[i]), "'", '"'));
  return reports;
}

static void
assert_screen_of (GPtrArray *reports, guint height, const char *pattern)
{
  g_autoptr (GPtrArray) lines = hw_cli_top_view_create_lines (reports, 80, height, FALSE);
  g_autofree char *text = NULL;

  g_ptr_array_add (lines, NULL);
  text = g_strjoinv ("\n", (char **) lines->pdata);
  if (!g_regex_match_simple (pattern, text, 0, 0))
    g_assert_cmpstr (text, ==, pattern);
}

static void
assert_screen (guint height, const char *pattern)
{
  g_autoptr (GPtrArray) reports = create_reports ();

  assert_screen_of (reports, height, pattern);
}

static void
test_worst_first (void)
{
  assert_screen (0, "BUS.*\nwild .*\ncalm .*\n\n");
  assert_screen (0, "SUBSCRIPTION.*\nwild/7 .*slow\ncalm/1 a");
}

static void
test_hidden_rows (void)
{
  assert_screen (0, "calm/1 .*\n… 4900 more");
  assert_screen (15, "wild/7 .*\n… 4901 more");
}

static void
test_fair (void)
{
  g_autoptr (GPtrArray) reports = create_reports ();
  const char *report = "{'bus':'b','readers':["
                       "{'number':2,'principal':'p','state':'loses','lost':90,'fair':true,"
                       "'lostFrom':[{'principal':'noisy','lost':90}]},"
                       "{'number':3,'principal':'q','state':'loses','lost':8,'fair':true,"
                       "'lostFrom':[{'principal':'quiet','lost':5}]}]}";

  g_ptr_array_insert (reports, 0, g_strdelimit (g_strdup (report), "'", '"'));
  assert_screen_of (reports, 0, "SUBSCRIPTION.*\nb/3 q .*\nwild/7 .*\nb/2 p .*fair, losing");
  assert_screen_of (reports, 0,
                    "LOST BY.*\nb/2 p +90 noisy\nb/3 q +5 quiet\nb/3 q +3 \\(not known\\)");
}

static void
test_stalled (void)
{
  g_autoptr (GPtrArray) reports = create_reports ();
  const char *report = "{'bus':'b','readers':[{'number':2,'state':'slow','stalled':'never_read'},"
                       "{'number':4,'state':'replaying','stalled':'never_read'}],"
                       "'departed':[{'number':3,'state':'evicted','stalled':'not_acknowledged'}]}";

  g_ptr_array_insert (reports, 0, g_strdelimit (g_strdup (report), "'", '"'));
  assert_screen_of (reports, 0, "b/2 .* 0 +never read\n");
  assert_screen_of (reports, 0, "b/4 .* 0 +never read\n");
  assert_screen_of (reports, 0, "b/3 .* 0 +evicted, not acknowledged\n");
}

static void
test_lines_fit_and_are_harmless (void)
{
  g_autoptr (GPtrArray) reports = create_reports ();

  for (guint width = 1; width < 140; width += 139 / test_scale (139))
    {
      for (guint height = 0; height < 30; height++)
        {
          g_autoptr (GPtrArray) lines =
            hw_cli_top_view_create_lines (reports, width, height, FALSE);

          g_assert_true (height == 0 || lines->len <= height);
          for (guint i = 0; i < lines->len; i++)
            {
              const char *line = g_ptr_array_index (lines, i);

              g_assert_cmpint (g_utf8_strlen (line, -1), <=, width);
              g_assert_null (strpbrk (line, "\033\r\n"));
              g_assert_null (strstr (line, "\302\233"));
              g_assert_null (strstr (line, "\342\200\256"));
            }
        }
    }
}

static void
test_fitted (void)
{
  g_autoptr (GString) line = g_string_new (NULL);

  hw_cli_top_view_append_fitted (line, "ab", 4, FALSE);
  hw_cli_top_view_append_fitted (line, "ab", 4, TRUE);
  hw_cli_top_view_append_fitted (line, "abcde", 4, TRUE);
  hw_cli_top_view_append_fitted (line, "\303\244\346\274\242x", 3, FALSE);
  hw_cli_top_view_append_fitted (line, "x", 0, FALSE);
  g_assert_cmpstr (line->str, ==, "ab    ababc~\303\244~ ");
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/top-view/a-fair-subscriber-is-marked-and-losses-are-named", test_fair);
  g_test_add_func ("/cli/top/the-worst-rows-of-all-buses-come-first", test_worst_first);
  g_test_add_func ("/cli/top/hidden-rows-are-counted", test_hidden_rows);
  g_test_add_func ("/cli/top/lines-fit-and-are-harmless", test_lines_fit_and_are_harmless);
  g_test_add_func ("/cli/top/fitted-text", test_fitted);
  g_test_add_func ("/top-view/a-stalled-subscriber-is-not-called-slow", test_stalled);
  return g_test_run ();
}
