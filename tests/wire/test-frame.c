/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "wire/frame.h"

#include <string.h>

static HwEvent *
new_event (HwPrincipalTable *principals, const char *type, const char *data)
{
  HwPublication publication = {
    .type = type,
    .principal = principals->system,
    .data = data,
    .data_length = strlen (data),
    .meta = "{\"serverTimestamp\":1}",
    .meta_length = strlen ("{\"serverTimestamp\":1}"),
  };

  return hw_event_new (&publication, 1024 * 1024, (HwInstant){ 1, 1 }, NULL);
}

static void
assert_frame (const HwFrame *frame, const char *body)
{
  g_autofree char *chunk =
    g_strdup_printf ("%" G_GSIZE_MODIFIER "x\r\n%s\r\n", strlen (body), body);

  g_assert_cmpmem (frame->bytes, frame->length, chunk, strlen (chunk));
  g_assert_cmpmem (frame->bytes + frame->body_offset, frame->body_length, body, strlen (body));
}

static void
test_golden_sample (void)
{
  g_autoptr (HwPrincipalTable) principals = hw_principal_table_new ();
  g_autoptr (HwEvent) event = new_event (principals, "foo", "1");
  g_autoptr (HwFrame) frame = NULL;
  g_autoptr (HwFrame) resumed = NULL;

  hw_event_set_id (event, 1);
  frame = hw_frame_new (event, 1, NULL);
  assert_frame (
    frame, "id: 1\nevent: foo\ndata: "
           "{\"id\":1,\"v\":1,\"type\":\"foo\",\"data\":1,\"_meta\":{\"serverTimestamp\":1}}\n\n");
  g_assert_false (frame->is_last);
  resumed = hw_frame_new (event, HW_ID_MAX, NULL);
  g_assert_nonnull (g_strstr_len (resumed->bytes, (gssize) resumed->length,
                                  "\r\nid: 9007199254740991\nevent: foo\n"));
}

static void
test_a_position_in_place_of_the_type (void)
{
  g_autoptr (HwPrincipalTable) principals = hw_principal_table_new ();
  g_autoptr (HwEvent) event = new_event (principals, "foo", "1");
  g_autoptr (HwFrame) frame = NULL;

  hw_event_set_id (event, 1);
  frame = hw_frame_new (event, 1, "0123abcd-4567");
  assert_frame (
    frame,
    "data: {\"id\":1,\"v\":1,\"type\":\"foo\",\"data\":1,\"_meta\":{\"serverTimestamp\":1}}\n"
    "id: 1@0123abcd\n\n");
}

/* Checks the bytes of each format; @body is that of SSE. */
static void
assert_pieces (const HwFrame *frame, const char *body)
{
  g_autofree char *chunk =
    g_strdup_printf ("%" G_GSIZE_MODIFIER "x\r\n%s\r\n", strlen (body), body);
  const char *envelope = strchr (body, '{');
  g_autofree char *line = g_strndup (envelope, strcspn (envelope, "\n") + 1);
  const char *texts[] = { chunk, chunk, chunk, body, body, body, line };

  for (int format = 0; format < HW_N_STREAM_FORMATS; format++)
    {
      struct iovec pieces[HW_FRAME_PIECES];
      guint n = hw_frame_get_pieces (frame, (HwStreamFormat) format, pieces);
      g_autoptr (GString) whole = g_string_new (NULL);

      for (guint i = 0; i < n; i++)
        g_string_append_len (whole, pieces[i].iov_base, (gssize) pieces[i].iov_len);
      g_assert_cmpstr (whole->str, ==, texts[format]);
      g_assert_cmpuint (whole->len, ==, hw_frame_get_length (frame, (HwStreamFormat) format));
    }
}

/* A routed stream tells what to resume from in a head of its own (decision 32). */
static void
test_a_head_of_its_own (void)
{
  static const char rest[] =
    ",\"v\":1,\"type\":\"foo\",\"data\":1,\"_meta\":{\"serverTimestamp\":1}}\n\n";
  g_autoptr (HwPrincipalTable) principals = hw_principal_table_new ();
  g_autoptr (HwEvent) event = new_event (principals, "foo", "1");
  g_autoptr (HwFrame) shared = NULL;
  g_autoptr (HwFrame) first = NULL;
  g_autoptr (HwFrame) last = NULL;
  g_autofree char *with_id =
    g_strconcat ("id: 7\nevent: foo\ndata: {\"id\":7,\"seq\":12", rest, NULL);
  g_autofree char *without_id = g_strconcat ("event: foo\ndata: {\"seq\":12", rest, NULL);

  hw_event_set_id (event, 12);
  shared = hw_frame_new (event, 12, NULL);
  first = hw_frame_new_headed (shared, event, 0, NULL);
  last = hw_frame_new_headed (shared, event, 7, NULL);
  assert_pieces (first, without_id);
  assert_pieces (last, with_id);
  g_assert_cmpuint (shared->ref, ==, 3);
  assert_pieces (
    shared,
    "id: 12\nevent: foo\ndata: "
    "{\"id\":12,\"v\":1,\"type\":\"foo\",\"data\":1,\"_meta\":{\"serverTimestamp\":1}}\n\n");
}

static void
test_an_id_line_of_its_own (void)
{
#define REST ",\"v\":1,\"type\":\"foo\",\"data\":1,\"_meta\":{\"serverTimestamp\":1}}\n"
  static const struct
  {
    guint64 resume_id;
    const char *body;
  } cases[] = {
    { 0, "data: {\"seq\":12" REST "\n" },
    { 7, "data: {\"id\":7,\"seq\":12" REST "id: 7@c0ffee12\n\n" },
    { 12, "data: {\"id\":12,\"seq\":12" REST "id: 12@c0ffee12\n\n" },
    { HW_RESUME_FROM_START, "data: {\"seq\":12" REST "id: 0@c0ffee12\n\n" },
  };
  g_autoptr (HwPrincipalTable) principals = hw_principal_table_new ();
  g_autoptr (HwEvent) event = new_event (principals, "foo", "1");
  g_autoptr (HwFrame) shared = NULL;
  g_autoptr (HwFrame) value = NULL;

  hw_event_set_id (event, 12);
  shared = hw_frame_new (event, 12, "c0ffee12");
  assert_pieces (shared, "data: {\"id\":12" REST "id: 12@c0ffee12\n\n");
  value = hw_frame_new_with_epoch (shared, event, "c0ffee12_90");
  assert_pieces (value, "data: {\"id\":12" REST "id: 12@c0ffee12_90\n\n");
  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      g_autoptr (HwFrame) frame =
        hw_frame_new_headed (shared, event, cases[i].resume_id, "c0ffee12");

      assert_pieces (frame, cases[i].body);
      g_assert_true (frame->rest == shared);
    }
#undef REST
}

static void
test_synthetic_events_have_no_id_line (void)
{
  g_autoptr (HwPrincipalTable) principals = hw_principal_table_new ();
  HwPrincipal *system = principals->system;
  g_autoptr (HwEvent) event = hw_event_new_synthetic ("replay_complete", "{\"replayedCount\":0}",
                                                      19, system, (HwInstant){ 1, 5000 });
  g_autoptr (HwFrame) frame = hw_frame_new (event, 0, NULL);

  assert_pieces (frame, "event: replay_complete\ndata: "
                        "{\"v\":1,\"type\":\"replay_complete\",\"data\":{\"replayedCount\":0},"
                        "\"_meta\":{\"serverTimestamp\":5}}\n\n");
  assert_frame (frame, "event: replay_complete\ndata: "
                       "{\"v\":1,\"type\":\"replay_complete\",\"data\":{\"replayedCount\":0},"
                       "\"_meta\":{\"serverTimestamp\":5}}\n\n");
  g_assert_false (frame->is_last);
}

/* An EventSource moves by the `id:` line, and who reads lines of JSON by `resumeId`. */
static void
test_synthetic_events_say_where_to_resume (void)
{
  g_autoptr (HwPrincipalTable) principals = hw_principal_table_new ();
  HwPrincipal *system = principals->system;
  g_autoptr (HwEvent) event =
    hw_event_new_synthetic ("position", "{}", 2, system, (HwInstant){ 1, 5000 });
  g_autoptr (HwFrame) frame = hw_frame_new (event, 70, NULL);

  assert_frame (frame, "id: 70\nevent: position\ndata: {\"resumeId\":70,\"v\":1,"
                       "\"type\":\"position\",\"data\":{},\"_meta\":{\"serverTimestamp\":5}}\n\n");
}

static void
test_the_end_of_a_bus_is_marked (void)
{
  g_autoptr (HwPrincipalTable) principals = hw_principal_table_new ();
  HwPrincipal *system = principals->system;
  g_autoptr (HwEvent) event = hw_event_new_session_closed ("b", system, (HwInstant){ 1, 1 });
  g_autoptr (HwFrame) frame = NULL;

  hw_event_set_id (event, 3);
  frame = hw_frame_new (event, 3, NULL);
  g_assert_true (frame->is_last);
}

static void
test_text_and_raw (void)
{
  g_autoptr (HwFrame) beat = hw_frame_new_text (": heartbeat\n\n", 13);
  g_autoptr (HwFrame) raw = hw_frame_new_raw ("0\r\n\r\n", 5);

  assert_frame (beat, ": heartbeat\n\n");
  g_assert_cmpmem (raw->bytes, raw->length, "0\r\n\r\n", 5);
  g_assert_cmpuint (raw->body_offset, ==, 0);
  g_assert_cmpuint (raw->body_length, ==, 5);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/wire/sse-frame/golden-sample", test_golden_sample);
  g_test_add_func ("/wire/sse-frame/a-position-in-place-of-the-type",
                   test_a_position_in_place_of_the_type);
  g_test_add_func ("/wire/sse-frame/a-head-of-its-own", test_a_head_of_its_own);
  g_test_add_func ("/wire/sse-frame/an-id-line-of-its-own", test_an_id_line_of_its_own);
  g_test_add_func ("/wire/sse-frame/synthetic-events-have-no-id-line",
                   test_synthetic_events_have_no_id_line);
  g_test_add_func ("/frame/synthetic-events-say-where-to-resume",
                   test_synthetic_events_say_where_to_resume);
  g_test_add_func ("/wire/sse-frame/the-end-of-a-bus-is-marked", test_the_end_of_a_bus_is_marked);
  g_test_add_func ("/wire/sse-frame/text-and-raw", test_text_and_raw);
  return g_test_run ();
}
