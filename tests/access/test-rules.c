/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "access/rules.h"

#include "base/error.h"
#include "engine/event/topic.h"

#include <string.h>

#define OWNER 990

/* Combinations of rules, pattern and topic. */
#define ROUNDS 1000000

/* --- Decisions ------------------------------------------------------------------------------ */

/* @topic: (nullable): NULL: the whole bus. */
static gboolean
may (const HwRules *rules, const char *names, HwVerb verb, const char *bus, const char *topic)
{
  g_auto (GStrv) list = g_strsplit (names, " ", -1);
  HwReach reach;
  gboolean is_allowed;

  hw_rules_decide (rules, (const char *const *) list, verb, bus, &reach);
  is_allowed = topic != NULL ? hw_reach_covers (&reach, topic) : reach.is_all;
  g_strfreev (reach.patterns);
  return is_allowed;
}

static guint n_comparisons;

/* A definition in the program takes the place of that in GLib. Matching a rule with the names of a
 * caller comes here, so this counts the rules that are searched instead of being looked up. */
gboolean
g_strv_contains (const char *const *strv, const char *text)
{
  n_comparisons++;
  while (*strv != NULL && strcmp (*strv, text) != 0)
    strv++;
  return *strv != NULL;
}

static void
test_rules_of_others_are_not_examined (void)
{
  g_autoptr (HwRules) rules = hw_rules_new (OWNER);

  for (guint i = 0; i < 2000; i++)
    {
      g_autofree char *line = g_strdup_printf ("token:t%u subscribe b%u", i, i);

      g_assert_true (hw_rules_add (rules, "here", line, NULL));
    }
  n_comparisons = 0;
  g_assert_true (may (rules, "token:t1999", HW_VERB_SUBSCRIBE, "b1999", NULL));
  g_assert_false (may (rules, "token:t1999", HW_VERB_SUBSCRIBE, "b7", NULL));
  g_assert_cmpuint (n_comparisons, <, 10);
}

static void
test_table (void)
{
  static const char *const lines[] = {
    "unit:sensord.service publish plant sensor.*",
    "token:wall subscribe plant sensor.* alarm",
    "group:engineers subscribe,manage plant*",
    "app:org.example.Player publish media",
    "everyone subscribe news",
    "uid:9 work jobs image.*",
  };
  static const struct
  {
    const char *names;
    HwVerb verb;
    const char *bus;
    const char *topic;
    gboolean is_allowed;
  } cases[] = {
    { "unit:sensord.service uid:7", HW_VERB_PUBLISH, "plant", "sensor.a", TRUE },
    { "unit:sensord.service uid:7", HW_VERB_PUBLISH, "plant", "sensor.a.b", TRUE },
    { "unit:sensord.service uid:7", HW_VERB_PUBLISH, "plant", "sensor", FALSE },
    { "unit:sensord.service uid:7", HW_VERB_PUBLISH, "plant", "alarm", FALSE },
    { "unit:sensord.service uid:7", HW_VERB_PUBLISH, "plant", NULL, FALSE },
    { "unit:sensord.service uid:7", HW_VERB_SUBSCRIBE, "plant", "sensor.a", FALSE },
    { "unit:sensord.service uid:7", HW_VERB_PUBLISH, "plants", "sensor.a", FALSE },
    { "unit:sensord uid:7", HW_VERB_PUBLISH, "plant", "sensor.a", FALSE },
    { "token:wall", HW_VERB_SUBSCRIBE, "plant", "alarm", TRUE },
    { "token:wall", HW_VERB_SUBSCRIBE, "plant", "sensor.*", TRUE },
    { "token:wall", HW_VERB_SUBSCRIBE, "plant", "*", FALSE },
    { "uid:8 group:engineers", HW_VERB_SUBSCRIBE, "plant", NULL, TRUE },
    { "uid:8 group:engineers", HW_VERB_MANAGE, "plant.two", NULL, TRUE },
    { "uid:8 group:engineers", HW_VERB_PUBLISH, "plant", "a", FALSE },
    { "uid:8 group:engineers", HW_VERB_MANAGE, "*", NULL, FALSE },
    { "uid:8", HW_VERB_SUBSCRIBE, "news", NULL, TRUE },
    { "uid:8", HW_VERB_PUBLISH, "news", "a", FALSE },
    { "uid:8", HW_VERB_SUBSCRIBE, "other", "a", FALSE },
    /* Working is a verb of its own, which managing includes. */
    { "uid:9", HW_VERB_WORK, "jobs", "image.new", TRUE },
    { "uid:9", HW_VERB_WORK, "jobs", NULL, FALSE },
    { "uid:9", HW_VERB_SUBSCRIBE, "jobs", "image.new", FALSE },
    { "uid:9", HW_VERB_MANAGE, "jobs", NULL, FALSE },
    { "uid:9", HW_VERB_WORK, "news", "a", FALSE },
    { "uid:8 group:engineers", HW_VERB_WORK, "plant", NULL, TRUE },
    /* Without a rule: root and headwayd's own user. */
    { "uid:0", HW_VERB_MANAGE, "*", NULL, TRUE },
    { "uid:990", HW_VERB_MANAGE, "other", NULL, TRUE },
    { "uid:9900", HW_VERB_MANAGE, "other", NULL, FALSE },
    /* A sandboxed application has no user, and its own buses. */
    { "app:org.example.Player", HW_VERB_MANAGE, "org.example.Player", NULL, TRUE },
    { "app:org.example.Player", HW_VERB_SUBSCRIBE, "org.example.Player.two", "a", TRUE },
    { "app:org.example.Player", HW_VERB_SUBSCRIBE, "org.example.Players", "a", FALSE },
    { "app:org.example.Player", HW_VERB_SUBSCRIBE, "org.example", "a", FALSE },
    { "app:org.example.Player", HW_VERB_PUBLISH, "media", "a", TRUE },
    { "app:org.example.Player", HW_VERB_SUBSCRIBE, "media", "a", FALSE },
  };
  g_autoptr (HwRules) rules = hw_rules_new (OWNER);

  for (guint i = 0; i < G_N_ELEMENTS (lines); i++)
    {
      g_autoptr (GError) error = NULL;

      hw_rules_add (rules, "here", lines[i], &error);
      g_assert_no_error (error);
    }
  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      g_test_message ("%s %d %s %s", cases[i].names, cases[i].verb, cases[i].bus, cases[i].topic);
      g_assert_cmpint (may (rules, cases[i].names, cases[i].verb, cases[i].bus, cases[i].topic), ==,
                       cases[i].is_allowed);
    }
}

/* --- Lines ---------------------------------------------------------------------------------- */

static void
test_bad_lines (void)
{
  static const struct
  {
    const char *line;
    const char *says;
  } cases[] = {
    { "", "0" },
    { "everyone publish", "WHO VERBS BUS" },
    { "prog:cat publish plant", "prog: name" },
    { "somebody publish plant", "everyone" },
    { "users:a publish plant", "users:a" },
    { "app: publish plant", "app:" },
    { "uid:alice publish plant", "user:" },
    { "everyone read plant", "\"read\"" },
    { "everyone publish,, plant", "stray comma" },
    { "everyone publish, subscribe plant", "publish,subscribe" },
    { "everyone Publish plant", "\"Publish\"" },
    { "everyone publish pl*nt", "pl*nt" },
    { "everyone publish **", "*" },
    { "everyone publish ..", ".." },
    { "everyone publish plant sensor.#", "sensor.*" },
    { "everyone publish plant 'sensor.*'", "without quotes" },
    { "everyone publish plant a.*, b", "with spaces" },
    { "everyone publish,manage plant sensor.*", "rule of its own" },
  };
  g_autoptr (HwRules) rules = hw_rules_new (OWNER);

  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      g_autoptr (GError) error = NULL;

      g_test_message ("%s", cases[i].line);
      g_assert_false (hw_rules_add (rules, "here", cases[i].line, &error));
      g_assert_nonnull (error);
      g_assert_nonnull (strstr (error->message, cases[i].says));
      for (HwVerb verb = 0; verb < HW_N_VERBS; verb++)
        g_assert_false (may (rules, "uid:8 group:a", verb, "plant", "a"));
    }
}

static void
test_warnings (void)
{
  static const struct
  {
    const char *line;
    const char *says; /* NULL: no warning */
  } cases[] = {
    { "user:root publish,subscribe plant a.* b", NULL },
    { "group:root work subscribe", NULL },
    { "uid:0 publish plant", NULL },
    { "unit:a@b.service publish plant", NULL },
    { "uid:8 publish plant other, only", "spaces: other only" },
    { "uid:8 publish plant a,b", "spaces: a b" },
    { "uid:8 publish plant 'other'", "spaces: other" },
    { "uid:8 publish plant \"a.b\" c", "spaces: a.b c" },
    { "uid:8 publish subscribe plant", "publish,subscribe" },
    { "user:headway-no-such-user publish plant", "\"headway-no-such-user\"" },
    { "group:headway-no-such-group publish plant", "\"headway-no-such-group\"" },
    { "uid:8 publish plant ; a note", "line of its own" },
    { "uid:007 publish plant", "leading zeros" },
    { "unit:sensord publish plant", "unit:sensord.service" },
  };

  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      g_autoptr (HwRules) rules = hw_rules_new (OWNER);
      g_auto (GStrv) warnings = NULL;

      g_test_message ("%s", cases[i].line);
      g_assert_true (hw_rules_add (rules, "f:1", cases[i].line, NULL));
      warnings = hw_rules_list_warnings (rules);
      g_assert_cmpuint (g_strv_length (warnings), ==, cases[i].says != NULL ? 1 : 0);
      if (cases[i].says == NULL)
        continue;
      g_assert_true (g_str_has_prefix (warnings[0], "f:1: "));
      g_assert_nonnull (strstr (warnings[0], cases[i].says));
    }
}

static void
test_describe (void)
{
  static const char *const names[] = { "uid:8", "group:a", NULL };
  g_autoptr (HwRules) rules = hw_rules_new (OWNER);
  g_autofree char *text = NULL;

  g_assert_true (hw_rules_add (rules, "f:1", "uid:8 publish a", NULL));
  g_assert_true (hw_rules_add (rules, "f:2", "uid:9 publish b", NULL));
  g_assert_true (hw_rules_add (rules, "f:3", "group:a manage c", NULL));
  text = hw_rules_describe (rules, names);
  g_assert_cmpstr (text, ==, "f:1: uid:8 publish a\nf:3: group:a manage c\n");
}

/* --- Any rules ------------------------------------------------------------------------------ */

/* 1 to 4 segments. */
static void
make_topic (GRand *random, char *text, gboolean is_pattern)
{
  static const char segments[] = "abc*";
  gint32 n = g_rand_int_range (random, 1, 5);

  for (gint32 i = 0; i < n; i++)
    {
      *text++ = segments[g_rand_int_range (random, 0, is_pattern ? 4 : 3)];
      *text++ = '.';
    }
  text[-1] = '\0';
}

/* A reader gets the events that match his pattern. Each must match the pattern of a rule too. */
static void
test_random (void)
{
  g_autoptr (GRand) random = g_rand_new_with_seed (g_test_rand_int ());
  guint n_allowed = 0;

  for (guint i = 0; i < ROUNDS; i++)
    {
      char first[16], second[16], pattern[16], topic[16];
      char *patterns[] = { first, second, NULL };
      const HwReach reach = { .patterns = patterns };
      gboolean is_matched;

      make_topic (random, first, TRUE);
      make_topic (random, second, TRUE);
      make_topic (random, pattern, TRUE);
      make_topic (random, topic, FALSE);
      is_matched = hw_topic_matches (first, topic) || hw_topic_matches (second, topic);
      /* Publishers are held to the same rules. */
      g_assert_cmpint (hw_reach_covers (&reach, topic), ==, is_matched);
      if (!hw_reach_covers (&reach, pattern) || !hw_topic_matches (pattern, topic))
        continue;
      n_allowed++;
      if (!is_matched)
        g_error ("rules %s and %s let %s read %s", first, second, pattern, topic);
    }
  g_assert_cmpuint (n_allowed, >, ROUNDS / 1000);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/rules/decide/allow-what-a-line-says-and-no-more", test_table);
  g_test_add_func ("/rules/decide/examine-no-rule-of-another-caller",
                   test_rules_of_others_are_not_examined);
  g_test_add_func ("/rules/add/refuses-bad-lines-and-adds-nothing", test_bad_lines);
  g_test_add_func ("/rules/warnings/show-the-right-form", test_warnings);
  g_test_add_func ("/rules/describe/lists-the-rules-of-a-caller", test_describe);
  g_test_add_func ("/rules/random/nobody-reads-more-than-a-rule-allows", test_random);
  return g_test_run ();
}
