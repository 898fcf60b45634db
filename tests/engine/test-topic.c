/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/event/topic.h"

#include "base/error.h"
#include "base/limits.h"

#include <string.h>

/* The grammar of names, topics and patterns, and the matcher (decision 41). */

typedef gboolean (*Check) (const char *text, gsize length, GError **error);

typedef struct
{
  const char *pattern;
  const char *topic;
} Pair;

typedef struct
{
  const char *name;
  Check check;
  HwError code;
  gsize maximum;
  const char *marks; /* allowed beside letters and digits */
} Word;

static const Word words[] = {
  { "bus-name", hw_bus_name_check, HW_ERROR_INVALID_NAME, 255, "._~-" },
  { "type", hw_type_check, HW_ERROR_INVALID_TYPE, 128, "._:/-" },
  { "principal", hw_principal_check, HW_ERROR_INVALID_PRINCIPAL, 128, "._:@/-" },
  { "client", hw_client_check, HW_ERROR_INVALID_OPTION, 128, "._:-" },
};

static void
assert_accepted (Check check, const char *text)
{
  g_autoptr (GError) error = NULL;

  g_assert_true (check (text, strlen (text), &error));
  g_assert_no_error (error);
}

static void
assert_refused (Check check, HwError code, const char *text, gsize length)
{
  g_autoptr (GError) error = NULL;

  g_assert_false (check (text, length, &error));
  g_assert_error (error, HW_ERROR, (int) code);
  g_assert_true (g_utf8_validate (error->message, -1, NULL));
  g_assert_cmpuint (strlen (error->message), <, 500);
  g_assert_true (g_ascii_islower (error->message[0]));
  g_assert_false (g_str_has_suffix (error->message, "."));
}

static char *
make_segments (guint n)
{
  g_autoptr (GString) text = g_string_new ("s0");

  for (guint i = 1; i < n; i++)
    g_string_append_printf (text, ".s%u", i);

  return g_string_free (g_steal_pointer (&text), FALSE);
}

static void
test_match_true (void)
{
  static const Pair pairs[] = {
    { "a.b.c", "a.b.c" },
    { "a.*", "a.b" },
    { "a.*", "a.b.c" },
    { "a.*.c", "a.b.c" },
    { "*.b", "a.b" },
    { "*", "a" },
    { "*.*", "a.b" },
    { "*.*", "a.b.c" },
    { "a.*.*", "a.b.c" },
    { "a.*.*", "a.b.c.d" },
    { "astrid.v1.admin.*", "astrid.v1.admin.auth.pair.issue" },
    { "a*", "a*" },
  };

  for (gsize i = 0; i < G_N_ELEMENTS (pairs); i++)
    {
      g_test_message ("%s against %s", pairs[i].pattern, pairs[i].topic);
      g_assert_true (hw_topic_matches (pairs[i].pattern, pairs[i].topic));
    }
}

static void
test_match_false (void)
{
  static const Pair pairs[] = {
    { "a.*", "a" },         { "*", "a.b" },
    { "*.*", "a" },         { "a.*.*", "a.b" },
    { "a.*.c", "a.b.x.c" }, { "a.*.c", "a.b.d" },
    { "*.b", "b" },         { "a*", "ab" },
    { "a.b*", "a.bc" },     { "**", "a" },
    { "a.**", "a.b" },      { "A.b", "a.b" },
    { "a.b", "a.*" },       { "tool.*.result", "tool.a.b.result" },
  };

  for (gsize i = 0; i < G_N_ELEMENTS (pairs); i++)
    {
      g_test_message ("%s against %s", pairs[i].pattern, pairs[i].topic);
      g_assert_false (hw_topic_matches (pairs[i].pattern, pairs[i].topic));
    }
}

static void
test_match_subtree_needs_one_more_segment (void)
{
  g_assert_false (hw_topic_matches ("a.b.*", "a.b"));
  g_assert_true (hw_topic_matches ("a.b.*", "a.b.c"));
  g_assert_true (hw_topic_matches ("a.b.*", "a.b.c.d.e"));
}

static void
test_match_depth (void)
{
  g_autofree char *deepest = make_segments (20);
  g_autofree char *too_deep = make_segments (21);

  g_assert_true (hw_topic_matches ("s0.*", deepest));
  g_assert_true (hw_topic_matches (deepest, deepest));
  g_assert_false (hw_topic_matches ("s0.*", too_deep));
  g_assert_false (hw_topic_matches (too_deep, too_deep));
}

static void
test_match_pattern_depth_is_not_limited (void)
{
  g_autofree char *topic = make_segments (20);
  g_autofree char *pattern = g_strconcat (topic, ".*", NULL);

  g_assert_false (hw_topic_matches (pattern, topic));
}

static void
test_match_raw_empty_segments (void)
{
  g_assert_true (hw_topic_matches ("a.*", "a."));
  g_assert_true (hw_topic_matches ("a.*", "a.."));
  g_assert_true (hw_topic_matches (".*", ".a"));
  g_assert_false (hw_topic_matches (".*", "a"));
  g_assert_true (hw_topic_matches ("*", ""));
  g_assert_true (hw_topic_matches ("", ""));
  g_assert_true (hw_topic_matches ("a.*.b", "a..b"));
  g_assert_true (hw_topic_matches ("*.*", "."));
}

static void
test_check_empty_segments (void)
{
  static const char *const texts[] = { "", ".", "..", "a..b", ".a", "a.", "a...b" };

  for (gsize i = 0; i < G_N_ELEMENTS (texts); i++)
    {
      assert_refused (hw_topic_check, HW_ERROR_INVALID_TOPIC, texts[i], strlen (texts[i]));
      assert_refused (hw_pattern_check, HW_ERROR_INVALID_PATTERN, texts[i], strlen (texts[i]));
    }
}

static void
test_check_topics_have_no_star (void)
{
  static const char *const texts[] = { "a.*", "*", "*.a", "a.*.b" };
  static const char *const inner[] = { "a*", "*a", "a.**.b", "a.b*c" };

  for (gsize i = 0; i < G_N_ELEMENTS (texts); i++)
    {
      assert_refused (hw_topic_check, HW_ERROR_INVALID_TOPIC, texts[i], strlen (texts[i]));
      assert_accepted (hw_pattern_check, texts[i]);
    }
  for (gsize i = 0; i < G_N_ELEMENTS (inner); i++)
    assert_refused (hw_topic_check, HW_ERROR_INVALID_TOPIC, inner[i], strlen (inner[i]));
  assert_accepted (hw_topic_check, "a.#.>.+");
}

/* Other brokers write these, and here they would match nothing. */
static void
test_check_patterns_of_other_brokers_name_the_right_one (void)
{
  static const struct
  {
    const char *pattern;
    const char *meant;
  } cases[] = {
    { "weather.#", "\"weather.*\"" },  { "weather.>", "\"weather.*\"" },
    { "weather.**", "\"weather.*\"" }, { "weather*", "\"weather.*\"" },
    { "a.wea*r.b", "\"a.wea.*\"" },    { "a.*.#", "\"a.*.*\"" },
    { "a.**.b", "\"a.*\"" },           { "#", "omit the pattern" },
    { ">", "omit the pattern" },       { "**", "omit the pattern" },
    { "*.b*", "\"*.b.*\"" },           { "*b", "omit the pattern" },
    { "sensors/*", "dots divide" },    { "a.b/c*/d", "dots divide" },
    { "a/b.#", "\"a/b.*\"" },
  };

  for (gsize i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      g_autoptr (GError) error = NULL;

      assert_refused (hw_pattern_check, HW_ERROR_INVALID_PATTERN, cases[i].pattern,
                      strlen (cases[i].pattern));
      g_assert_false (hw_pattern_check (cases[i].pattern, strlen (cases[i].pattern), &error));
      g_test_message ("%s", error->message);
      g_assert_nonnull (strstr (error->message, cases[i].meant));
    }
  assert_accepted (hw_pattern_check, "a#.b>.+.c#d");
  g_assert_true (hw_pattern_check ("a.b#", 3, NULL));
  g_assert_true (hw_pattern_check ("a.b*", 3, NULL));
}

static void
test_check_length (void)
{
  g_autofree char *longest = g_strnfill (256, 'a');
  g_autofree char *too_long = g_strnfill (257, 'a');

  assert_accepted (hw_topic_check, longest);
  assert_accepted (hw_pattern_check, longest);
  assert_refused (hw_topic_check, HW_ERROR_INVALID_TOPIC, too_long, 257);
  assert_refused (hw_pattern_check, HW_ERROR_INVALID_PATTERN, too_long, 257);
}

static void
test_check_segments (void)
{
  g_autofree char *deepest = make_segments (20);
  g_autofree char *too_deep = make_segments (21);

  assert_accepted (hw_topic_check, deepest);
  assert_accepted (hw_pattern_check, deepest);
  assert_refused (hw_topic_check, HW_ERROR_INVALID_TOPIC, too_deep, strlen (too_deep));
  assert_refused (hw_pattern_check, HW_ERROR_INVALID_PATTERN, too_deep, strlen (too_deep));
}

static void
test_match_one_shorter (void)
{
  g_assert_false (hw_topic_matches ("a.b.c", "a.b"));
  g_assert_false (hw_topic_matches ("a.b", "a.b.c"));
}

/* An access list is a list of patterns, and a request for a pattern is judged as if it were a
 * topic. */
static gboolean
is_allowed (const char *const *list, const char *request)
{
  for (; *list != NULL; list++)
    {
      if (hw_topic_matches (*list, request))
        return TRUE;
    }

  return FALSE;
}

static void
test_match_access_lists (void)
{
  static const char *const below_a[] = { "a.*", NULL };
  static const char *const a_b[] = { "a.b", NULL };
  static const char *const one_segment[] = { "*", NULL };
  static const char *const nothing[] = { NULL };

  g_assert_true (is_allowed (below_a, "a.b"));
  g_assert_true (is_allowed (below_a, "a.*"));
  g_assert_true (is_allowed (below_a, "a.b.*"));
  g_assert_false (is_allowed (below_a, "a"));
  g_assert_false (is_allowed (below_a, "*"));
  g_assert_false (is_allowed (below_a, "b.*"));
  g_assert_false (is_allowed (a_b, "a.*"));
  g_assert_false (is_allowed (one_segment, "a.b"));
  g_assert_true (is_allowed (one_segment, "x"));
  g_assert_false (is_allowed (nothing, "a"));
  g_assert_false (is_allowed (nothing, "*"));
}

static char *
random_path (GRand *random, gboolean is_pattern)
{
  static const char *const segments[] = { "a", "b", "c" };
  g_autoptr (GString) path = g_string_new (NULL);
  gint32 n = g_rand_int_range (random, 1, 5);

  for (gint32 i = 0; i < n; i++)
    {
      if (i > 0)
        g_string_append_c (path, '.');
      if (is_pattern && g_rand_int_range (random, 0, 3) == 0)
        g_string_append_c (path, '*');
      else
        g_string_append (path, segments[g_rand_int_range (random, 0, 3)]);
    }

  return g_string_free (g_steal_pointer (&path), FALSE);
}

static void
test_match_access_is_sound (void)
{
  g_autoptr (GRand) random = g_rand_new_with_seed (g_test_rand_int ());
  guint accepted = 0;

  for (guint i = 0; i < 300000; i++)
    {
      g_autofree char *entry = random_path (random, TRUE);
      g_autofree char *request = random_path (random, TRUE);
      g_autofree char *topic = random_path (random, FALSE);

      if (!hw_topic_matches (entry, request) || !hw_topic_matches (request, topic))
        continue;
      accepted++;
      if (!hw_topic_matches (entry, topic))
        g_test_fail_printf ("%s allows %s, whose %s it does not match", entry, request, topic);
    }
  g_assert_cmpuint (accepted, >, 1000);
}

static void
test_match_properties (void)
{
  g_autoptr (GRand) random = g_rand_new_with_seed (g_test_rand_int ());

  for (guint i = 0; i < 20000; i++)
    {
      g_autofree char *path = random_path (random, FALSE);
      g_autofree char *below = g_strconcat (path, ".*", NULL);
      g_autofree char *one_more = g_strconcat (path, ".x", NULL);
      g_autofree char *two_more = g_strconcat (path, ".x.y", NULL);
      g_auto (GStrv) segments = g_strsplit (path, ".", -1);
      guint n = g_strv_length (segments);

      g_assert_true (hw_topic_matches (path, path));
      g_assert_false (hw_topic_matches (below, path));
      g_assert_true (hw_topic_matches (below, one_more));
      g_assert_true (hw_topic_matches (below, two_more));
      if (n >= 3)
        {
          guint inner = (guint) g_rand_int_range (random, 1, (gint32) n - 1);
          g_autofree char *starred = NULL;

          g_free (segments[inner]);
          segments[inner] = g_strdup ("*");
          starred = g_strjoinv (".", segments);
          g_assert_true (hw_topic_matches (starred, path));
          g_assert_false (hw_topic_matches (starred, one_more));
        }
    }
}

static void
test_match_bytes (void)
{
  g_assert_true (hw_topic_matches ("ä.b", "ä.b"));
  g_assert_false (hw_topic_matches ("\xc3\xa4.b", "a\xcc\x88.b"));
  g_assert_false (hw_topic_matches ("Ä.b", "ä.b"));
  assert_accepted (hw_topic_check, "ä.b");
}

static void
test_check_controls_are_refused (void)
{
  static const char *const around[] = { "a\x20z", "a\x7ez", "a\xc2\xa0z" };

  for (gunichar character = 0; character <= 0x9f; character++)
    {
      char text[16] = "a.";
      gsize length = 2 + (gsize) g_unichar_to_utf8 (character, text + 2);

      if (character >= 0x20 && character < 0x7f)
        continue;
      assert_refused (hw_topic_check, HW_ERROR_INVALID_TOPIC, text, length);
      assert_refused (hw_pattern_check, HW_ERROR_INVALID_PATTERN, text, length);
    }
  for (gsize i = 0; i < G_N_ELEMENTS (around); i++)
    assert_accepted (hw_topic_check, around[i]);
}

static void
test_check_invalid_utf8_is_refused (void)
{
  static const char *const texts[] = {
    "\xff",    "a\x80", "\xc3", "\xc0\xaf", "\xe0\x80\xaf", "\xed\xa0\x80", "\xf4\x90\x80\x80",
    "a.\xc3.b"
  };

  for (gsize i = 0; i < G_N_ELEMENTS (texts); i++)
    {
      assert_refused (hw_topic_check, HW_ERROR_INVALID_TOPIC, texts[i], strlen (texts[i]));
      assert_refused (hw_pattern_check, HW_ERROR_INVALID_PATTERN, texts[i], strlen (texts[i]));
    }
}

static void
test_check_topics_of_headway_are_reserved (void)
{
  assert_refused (hw_topic_check, HW_ERROR_INVALID_TOPIC, "headway.x", 9);
  assert_accepted (hw_topic_check, "headway");
  assert_accepted (hw_topic_check, "headways.x");
  assert_accepted (hw_topic_check, "Headway.x");
  assert_accepted (hw_topic_check, "a.headway.x");
  assert_accepted (hw_pattern_check, "headway.*");
}

static void
test_check_reads_no_further_than_the_length (void)
{
  g_assert_true (hw_topic_check ("a.b..", 3, NULL));
  g_assert_true (hw_type_check ("ok no", 2, NULL));
}

static void
test_message_names_value_and_limit (void)
{
  g_autofree char *too_long = g_strnfill (300, 'q');
  g_autofree char *shown = g_strnfill (64, 'q');
  g_autofree char *expected =
    g_strdup_printf ("topic \"%s…\" is 300 bytes long; the limit is 256", shown);
  g_autoptr (GError) error = NULL;

  g_assert_false (hw_topic_check (too_long, 300, &error));
  g_assert_cmpstr (error->message, ==, expected);
}

static void
test_message_escapes_what_is_no_text (void)
{
  g_autoptr (GError) error = NULL;

  g_assert_false (hw_topic_check ("\"\\ä\n\xff\0\xc2\x85", 9, &error));
  g_assert_cmpstr (error->message, ==,
                   "topic \"\\\"\\\\ä\\u000a\\xff\\u0000\\u0085\" has a control character");
}

static void
test_message_cuts_between_characters (void)
{
  g_autoptr (GString) text = g_string_new (NULL);
  g_autoptr (GError) error = NULL;

  for (guint i = 0; i < 200; i++)
    g_string_append (text, "€");
  g_assert_false (hw_topic_check (text->str, text->len, &error));
  g_assert_true (g_utf8_validate (error->message, -1, NULL));
  g_assert_nonnull (strstr (error->message, "€…\" is 600 bytes"));
}

static void
test_word_length (gconstpointer data)
{
  const Word *word = data;
  g_autofree char *text = g_strnfill (word->maximum + 1, 'a');

  g_assert_true (word->check ("a", 1, NULL));
  g_assert_true (word->check (text, word->maximum, NULL));
  assert_refused (word->check, word->code, text, word->maximum + 1);
  assert_refused (word->check, word->code, "", 0);
  assert_refused (word->check, word->code, NULL, 0);
}

static void
test_word_characters (gconstpointer data)
{
  const Word *word = data;

  for (guint byte = 0; byte < 256; byte++)
    {
      char text[] = { 'a', (char) byte, 'b' };
      gboolean good = byte < 128 && byte != 0 &&
                      (g_ascii_isalnum ((char) byte) || strchr (word->marks, (int) byte) != NULL);

      if (good)
        g_assert_true (word->check (text, sizeof text, NULL));
      else
        assert_refused (word->check, word->code, text, sizeof text);
    }
}

static void
test_name_dots_are_no_names (void)
{
  assert_refused (hw_bus_name_check, HW_ERROR_INVALID_NAME, ".", 1);
  assert_refused (hw_bus_name_check, HW_ERROR_INVALID_NAME, "..", 2);
  assert_accepted (hw_bus_name_check, "...");
  assert_accepted (hw_bus_name_check, ".a");
  assert_accepted (hw_bus_name_check, "a.");
}

static void
test_type_reserved (void)
{
  static const char *const reserved[] = { "state_resync_required",
                                          "replay_complete",
                                          "slow_client_warning",
                                          "client_evicted",
                                          "stream_error",
                                          "session_snapshot",
                                          "gap",
                                          "session_closed",
                                          "position",
                                          "closed",
                                          "open",
                                          "error",
                                          "headway.",
                                          "headway.x" };
  static const char *const others[] = {
    "",    "message", "session_died", "gaps",      "ga",
    "Gap", "headway", "headwa",       "headway_x", "x.headway.y"
  };

  for (gsize i = 0; i < G_N_ELEMENTS (reserved); i++)
    g_assert_true (hw_type_is_reserved (reserved[i], strlen (reserved[i])));
  for (gsize i = 0; i < G_N_ELEMENTS (others); i++)
    g_assert_false (hw_type_is_reserved (others[i], strlen (others[i])));
  g_assert_true (hw_type_is_reserved ("gaps", 3));
}

static void
test_type_check_is_grammar_alone (void)
{
  assert_accepted (hw_type_check, "gap");
  assert_accepted (hw_type_check, "headway.x");
}

static void
add_words (void)
{
  for (gsize i = 0; i < G_N_ELEMENTS (words); i++)
    {
      g_autofree char *length = g_strdup_printf ("/topic/word/length/%s", words[i].name);
      g_autofree char *characters = g_strdup_printf ("/topic/word/characters/%s", words[i].name);

      g_test_add_data_func (length, &words[i], test_word_length);
      g_test_add_data_func (characters, &words[i], test_word_characters);
    }
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);

  g_test_add_func ("/topic/match/true", test_match_true);
  g_test_add_func ("/topic/match/false", test_match_false);
  g_test_add_func ("/topic/match/subtree-needs-one-more-segment",
                   test_match_subtree_needs_one_more_segment);
  g_test_add_func ("/topic/match/depth", test_match_depth);
  g_test_add_func ("/topic/match/pattern-depth-is-not-limited",
                   test_match_pattern_depth_is_not_limited);
  g_test_add_func ("/topic/match/raw-empty-segments", test_match_raw_empty_segments);
  g_test_add_func ("/topic/match/one-shorter", test_match_one_shorter);
  g_test_add_func ("/topic/match/access-lists", test_match_access_lists);
  g_test_add_func ("/topic/match/access-is-sound", test_match_access_is_sound);
  g_test_add_func ("/topic/match/properties", test_match_properties);
  g_test_add_func ("/topic/match/bytes", test_match_bytes);
  g_test_add_func ("/topic/check/empty-segments", test_check_empty_segments);
  g_test_add_func ("/topic/check/topics-have-no-star", test_check_topics_have_no_star);
  g_test_add_func ("/topic/check/patterns-of-other-brokers-name-the-right-one",
                   test_check_patterns_of_other_brokers_name_the_right_one);
  g_test_add_func ("/topic/check/length", test_check_length);
  g_test_add_func ("/topic/check/segments", test_check_segments);
  g_test_add_func ("/topic/check/controls-are-refused", test_check_controls_are_refused);
  g_test_add_func ("/topic/check/invalid-utf8-is-refused", test_check_invalid_utf8_is_refused);
  g_test_add_func ("/topic/check/headway-is-reserved", test_check_topics_of_headway_are_reserved);
  g_test_add_func ("/topic/check/reads-no-further-than-the-length",
                   test_check_reads_no_further_than_the_length);
  g_test_add_func ("/topic/message/names-value-and-limit", test_message_names_value_and_limit);
  g_test_add_func ("/topic/message/escapes-what-is-no-text", test_message_escapes_what_is_no_text);
  g_test_add_func ("/topic/message/cuts-between-characters", test_message_cuts_between_characters);
  add_words ();
  g_test_add_func ("/topic/name/dots-are-no-names", test_name_dots_are_no_names);
  g_test_add_func ("/topic/type/reserved", test_type_reserved);
  g_test_add_func ("/topic/type/check-is-grammar-alone", test_type_check_is_grammar_alone);

  return g_test_run ();
}
