/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/cursor.h"

static void
assert_passes (const char *before, const char *envelope, gint64 lost, const char *after)
{
  g_autoptr (HeadwayEvent) event = hw_received_from_envelope (hw_slice_of (envelope));
  char position[HW_POSITION_SIZE];
  HwReadCursor cursor;

  g_assert_true (hw_read_cursor_init (&cursor, before));
  g_assert_cmpint (hw_read_cursor_pass (&cursor, event, "newepoch"), ==, lost);
  hw_read_cursor_print (&cursor, position);
  g_assert_cmpstr (position, ==, after);
  hw_read_cursor_clear (&cursor);
}

static void
test_gap_counts_only_by_its_count (void)
{
  assert_passes ("5@newepoch", "{\"resumeId\":8,\"type\":\"gap\",\"data\":{\"count\":3}}", 3,
                 "8@newepoch");
  assert_passes ("5@oldepoch",
                 "{\"resumeId\":10000,\"type\":\"gap\",\"data\":{\"firstId\":6,\"lastId\":10000}}",
                 -1, "10000@newepoch");
}

static void
test_position_of_another_run_goes_back (void)
{
  assert_passes ("500@oldepoch", "{\"type\":\"gap\",\"data\":{\"reason\":\"unknown_position\"}}",
                 -1, "0@newepoch");
}

static void
test_last_word_hides_no_new_epoch (void)
{
  assert_passes ("5@oldepoch", "{\"resumeId\":5,\"type\":\"closed\",\"data\":{}}", 0, "5@oldepoch");
}

static void
test_overtaking_the_first_event_gives_a_position (void)
{
  assert_passes (NULL, "{\"seq\":2,\"type\":\"message\",\"data\":1}", 0, "0@newepoch");
}

static void
test_notice_does_not_move_back (void)
{
  assert_passes ("5@newepoch", "{\"resumeId\":2,\"type\":\"closed\",\"data\":{}}", 0, "5@newepoch");
  assert_passes ("5", "{\"type\":\"position\",\"data\":{\"truncated\":true}}", 0, "5");
}

static void
test_resync_without_a_hole_is_no_loss (void)
{
  assert_passes ("5@oldepoch",
                 "{\"type\":\"state_resync_required\",\"data\":{\"reason\":\"epoch_reset\","
                 "\"lastDeliveredId\":5,\"earliestAvailableId\":6}}",
                 0, "5@newepoch");
  assert_passes ("0",
                 "{\"type\":\"state_resync_required\",\"data\":{\"reason\":\"ring_evicted\","
                 "\"lastDeliveredId\":0,\"earliestAvailableId\":9}}",
                 0, "8@newepoch");
}

static void
test_routed_event_moves_to_its_mark (void)
{
  assert_passes ("1@newepoch", "{\"id\":3,\"seq\":7,\"type\":\"t\",\"data\":1}", 0, "3@newepoch");
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/lib/cursor/gap-counts-only-by-its-count", test_gap_counts_only_by_its_count);
  g_test_add_func ("/lib/cursor/position-of-another-run-goes-back",
                   test_position_of_another_run_goes_back);
  g_test_add_func ("/lib/cursor/last-word-hides-no-new-epoch", test_last_word_hides_no_new_epoch);
  g_test_add_func ("/lib/cursor/overtaking-the-first-event-gives-a-position",
                   test_overtaking_the_first_event_gives_a_position);
  g_test_add_func ("/lib/cursor/notice-does-not-move-back", test_notice_does_not_move_back);
  g_test_add_func ("/lib/cursor/resync-without-a-hole-is-no-loss",
                   test_resync_without_a_hole_is_no_loss);
  g_test_add_func ("/lib/cursor/routed-event-moves-to-its-mark",
                   test_routed_event_moves_to_its_mark);
  return g_test_run ();
}
