/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/position.h"

static void
test_an_id_alone (void)
{
  const char *epoch;
  guint64 id;

  g_assert_true (hw_position_parse ("0", &id, &epoch));
  g_assert_cmpuint (id, ==, 0);
  g_assert_null (epoch);
  g_assert_true (hw_position_parse ("9007199254740991", &id, &epoch));
  g_assert_cmpuint (id, ==, HW_ID_MAX);
}

static void
test_an_id_of_an_epoch (void)
{
  const char *epoch;
  guint64 id;

  g_assert_true (hw_position_parse ("16.0@Az09_-xy", &id, &epoch));
  g_assert_cmpuint (id, ==, 16);
  g_assert_true (hw_position_parse ("17@Az09_-xy", &id, &epoch));
  g_assert_cmpuint (id, ==, 17);
  g_assert_cmpstr (epoch, ==, "Az09_-xy");
}

static void
test_other_text (void)
{
  static const char *const bad[] = { "",
                                     " 1",
                                     "-1",
                                     "+1",
                                     "1 ",
                                     "1.5",
                                     "x",
                                     "0x1",
                                     "1@",
                                     "1@a b",
                                     "@abc",
                                     "9007199254740992",
                                     "1@",
                                     "1,1",
                                     "1@a@",
                                     "1@1a2b3c4",
                                     "99999999999999999999999" };
  const char *epoch;
  guint64 id;

  g_assert_false (hw_position_parse (NULL, &id, &epoch));
  for (guint i = 0; i < G_N_ELEMENTS (bad); i++)
    g_assert_false (hw_position_parse (bad[i], &id, &epoch));
}

static void
test_epochs (void)
{
  g_autofree char *longest = g_strnfill (64, 'a');
  g_autofree char *too_long = g_strnfill (65, 'a');

  g_assert_true (hw_epoch_is_valid ("a"));
  g_assert_true (hw_epoch_is_valid ("Az09_-"));
  g_assert_true (hw_epoch_is_valid (longest));
  g_assert_false (hw_epoch_is_valid (too_long));
  g_assert_false (hw_epoch_is_valid (NULL));
  g_assert_false (hw_epoch_is_valid (""));
  g_assert_false (hw_epoch_is_valid ("bad token!"));
  g_assert_false (hw_epoch_is_valid ("\xc3\xa9"));
}

static void
test_eight_characters_are_enough (void)
{
  const char *epoch = "0123abcd-4567";

  g_assert_true (hw_epoch_equal (epoch, epoch));
  g_assert_true (hw_epoch_equal (epoch, "0123abcd"));
  g_assert_false (hw_epoch_equal (epoch, "0123abc"));
  g_assert_false (hw_epoch_equal (epoch, "0123abcd-"));
  g_assert_false (hw_epoch_equal (epoch, "0123ABCD"));
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/position/an-id-alone", test_an_id_alone);
  g_test_add_func ("/position/an-id-of-an-epoch", test_an_id_of_an_epoch);
  g_test_add_func ("/position/other-text-is-refused", test_other_text);
  g_test_add_func ("/epoch/has-64-characters-at-most", test_epochs);
  g_test_add_func ("/epoch/eight-characters-are-enough", test_eight_characters_are_enough);
  return g_test_run ();
}
