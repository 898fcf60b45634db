/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "wire/data-frame.h"

#include <string.h>

typedef struct
{
  HwPrincipalTable *principals;
  HwFrameCache *cache;
} Fixture;

static void
set_up (Fixture *self, gconstpointer data)
{
  self->principals = hw_principal_table_new ();
  self->cache = hw_frame_cache_new ();
}

static void
tear_down (Fixture *self, gconstpointer data)
{
  hw_frame_cache_free (self->cache);
  hw_principal_table_unref (self->principals);
}

static HwEvent *
new_event (Fixture *self, guint64 id, gsize size)
{
  g_autofree char *text = g_strnfill (size, 'x');
  g_autofree char *data = g_strdup_printf ("\"%s\"", text);
  HwPublication publication = {
    .type = "t",
    .principal = self->principals->system,
    .data = data,
    .data_length = strlen (data),
  };
  HwEvent *event = hw_event_new (&publication, 5 * 1024 * 1024, (HwInstant){ 1, 1 }, NULL);

  hw_event_set_id (event, id);
  return event;
}

static void
test_an_event_has_one_frame (Fixture *self, gconstpointer data)
{
  g_autoptr (HwEvent) event = new_event (self, 7, 10);
  g_autoptr (HwFrame) first = hw_frame_cache_get (self->cache, event, 7, NULL);
  g_autoptr (HwFrame) second = hw_frame_cache_get (self->cache, event, 7, NULL);
  g_autoptr (HwFrame) other = hw_frame_cache_get (self->cache, event, 6, NULL);

  g_assert_true (first == second);
  g_assert_true (first != other);
  g_assert_cmpuint (hw_frame_cache_get_built (self->cache), ==, 1);
  g_assert_nonnull (g_strstr_len (other->bytes, (gssize) other->length, "id: 6\n"));
}

static void
test_a_head_is_shared_by_those_who_keep_up (Fixture *self, gconstpointer data)
{
  g_autoptr (HwEvent) event = new_event (self, 7, 10);
  g_autoptr (HwFrame) first = hw_frame_cache_get_headed (self->cache, event, 7, NULL);
  g_autoptr (HwFrame) second = hw_frame_cache_get_headed (self->cache, event, 7, NULL);
  g_autoptr (HwFrame) behind = hw_frame_cache_get_headed (self->cache, event, 3, NULL);
  g_autoptr (HwFrame) plain = hw_frame_cache_get (self->cache, event, 7, NULL);

  g_assert_true (first == second);
  g_assert_true (first != behind);
  g_assert_true (first->rest == plain && behind->rest == plain);
  g_assert_cmpuint (hw_frame_cache_get_built (self->cache), ==, 3);
}

static void
test_many_events_push_each_other_out (Fixture *self, gconstpointer data)
{
  for (guint64 id = 1; id <= 5000; id++)
    {
      g_autoptr (HwEvent) event = new_event (self, id, 10);
      g_autofree char *line = g_strdup_printf ("id: %" G_GUINT64_FORMAT "\nevent: t\n", id);

      for (guint reader = 0; reader < 3; reader++)
        {
          g_autoptr (HwFrame) frame = hw_frame_cache_get (self->cache, event, id, NULL);
          g_assert_true (strncmp (frame->bytes + frame->body_offset, line, strlen (line)) == 0);
        }
    }
  g_assert_cmpuint (hw_frame_cache_get_built (self->cache), ==, 5000);
}

static void
test_large_events_are_let_go (Fixture *self, gconstpointer data)
{
  for (guint64 id = 1; id <= 30; id++)
    {
      g_autoptr (HwEvent) event = new_event (self, id, 1000000);
      g_autoptr (HwFrame) frame = hw_frame_cache_get (self->cache, event, id, NULL);
      g_autoptr (HwFrame) again = hw_frame_cache_get (self->cache, event, id, NULL);

      g_assert_true (frame == again);
      /* Ours, the cache's, and the one of `again`. */
      g_assert_cmpuint (frame->ref, ==, 3);
    }
  hw_frame_cache_clear (self->cache);
}

static void
test_plain_data_is_shared_and_names_are_not_kept (Fixture *self, gconstpointer data)
{
  g_autoptr (HwEvent) large = new_event (self, 7, (gsize) 3 * 1024 * 1024);
  g_autoptr (HwEvent) small = new_event (self, 8, 10);
  g_autoptr (HwFrame) first = hw_data_frame_get (self->cache, large, "c0ffee12");
  g_autoptr (HwFrame) second = hw_data_frame_get (self->cache, large, "c0ffee12");
  g_autoptr (HwFrame) named = hw_data_frame_new_headed (first, large, 7, "c0ffee12", "name");

  g_assert_true (first == second && named->rest == first);
  g_assert_cmpuint (named->ref, ==, 1);
  hw_frame_unref (hw_data_frame_get (self->cache, small, "c0ffee12"));
  g_clear_pointer (&second, hw_frame_unref);
  second = hw_data_frame_get (self->cache, large, "c0ffee12");
  g_assert_true (first == second);
  g_clear_pointer (&first, hw_frame_unref);
  g_clear_pointer (&second, hw_frame_unref);
  g_clear_pointer (&named, hw_frame_unref);
  hw_frame_unref (hw_data_frame_get (self->cache, large, "c0ffee12"));
  g_assert_cmpuint (hw_frame_cache_get_built (self->cache), ==, 3);
}

static char *
dup_text (const HwFrame *frame, HwStreamFormat format)
{
  GString *text = g_string_new (NULL);
  struct iovec pieces[HW_FRAME_PIECES];
  guint n = hw_frame_get_pieces (frame, format, pieces);

  for (guint i = 0; i < n; i++)
    g_string_append_len (text, pieces[i].iov_base, (gssize) pieces[i].iov_len);
  return g_string_free (text, FALSE);
}

static void
assert_held_frame_is_shared (Fixture *self, guint64 resume_id, const char *epoch)
{
  g_autoptr (HwEvent) event = new_event (self, 7, 20000);
  g_autoptr (HwEvent) reread = new_event (self, 7, 20000);
  g_autoptr (HwFrame) held = hw_frame_cache_get (self->cache, event, 7, epoch);
  g_autoptr (HwFrame) own = hw_frame_new (event, resume_id, epoch);
  g_autoptr (HwFrame) later = NULL;

  hw_frame_cache_clear (self->cache);
  later = hw_frame_cache_get (self->cache, reread, resume_id, epoch);
  g_assert_true (later == held || later->rest == held);
  for (guint format = 0; format < HW_N_STREAM_FORMATS; format++)
    {
      g_autofree char *found = dup_text (later, format);
      g_autofree char *expected = dup_text (own, format);

      g_assert_cmpstr (found, ==, expected);
    }
}

static void
test_stalled_readers_share_a_large_frame (Fixture *self, gconstpointer data)
{
  const guint64 resume_ids[] = { 7, 3, 0, HW_RESUME_FROM_START };

  for (guint i = 0; i < G_N_ELEMENTS (resume_ids); i++)
    {
      assert_held_frame_is_shared (self, resume_ids[i], "c0ffee12");
      assert_held_frame_is_shared (self, resume_ids[i], NULL);
    }
}

static void
test_only_equal_frames_are_shared (Fixture *self, gconstpointer data)
{
  g_autoptr (HwEvent) event = new_event (self, 7, 20000);
  g_autoptr (HwFrame) a = hw_frame_cache_add (self->cache, event, NULL, hw_frame_new_text ("a", 1));
  g_autoptr (HwFrame) b = hw_frame_cache_add (self->cache, event, NULL, hw_frame_new_text ("b", 1));
  g_autoptr (HwFrame) c = hw_frame_cache_add (self->cache, event, NULL, hw_frame_new_text ("a", 1));

  g_assert_true (a != b && a == c);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
#define ADD(name, function)                                                                        \
  g_test_add ("/stream/frame-cache/" name, Fixture, NULL, set_up, function, tear_down)
  ADD ("an-event-has-one-frame", test_an_event_has_one_frame);
  ADD ("a-head-is-shared-by-those-who-keep-up", test_a_head_is_shared_by_those_who_keep_up);
  ADD ("many-events-push-each-other-out", test_many_events_push_each_other_out);
  ADD ("large-events-are-let-go", test_large_events_are_let_go);
  ADD ("plain-data-is-shared-and-names-are-not-kept",
       test_plain_data_is_shared_and_names_are_not_kept);
  ADD ("stalled-readers-share-a-large-frame", test_stalled_readers_share_a_large_frame);
  ADD ("only-equal-frames-are-shared", test_only_equal_frames_are_shared);
#undef ADD
  return g_test_run ();
}
