/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "wire/data-frame.h"

#define NOTICE_PREFIX "headway."
#define TOPIC_PREFIX  NOTICE_PREFIX "topic."

/* Bytes for an `event:` line and the beginning of a `data:` line. */
#define HEAD_MAX (sizeof "event: " TOPIC_PREFIX "\ndata: " + MAX (HW_TOPIC_MAX, HW_TYPE_MAX))

/* Writes all that stands before the data, and returns its length. @name needs no escaping, because
 * neither a topic nor a type can contain a line break. */
static gsize
write_head (char *head, const char *name)
{
  char *to = head;

  if (*name != '\0')
    {
      to = g_stpcpy (to, "event: ");
      /* An EventSource raises these itself, and a page could not tell them apart. */
      if (g_str_equal (name, "open") || g_str_equal (name, "error"))
        to = g_stpcpy (to, TOPIC_PREFIX);
      to = g_stpcpy (to, name);
      *to++ = '\n';
    }
  return (gsize) (g_stpcpy (to, "data: ") - head);
}

/* Starts a new `data:` line at everything that Server-Sent Events treat as a line break, so that
 * @text cannot inject a field. */
static void
append_lines (GString *body, const GString *text)
{
  const char *end = text->str + text->len;
  const char *line = text->str;

  for (const char *at = line; at < end; at++)
    {
      if (*at != '\r' && *at != '\n')
        continue;
      g_string_append_len (body, line, at - line);
      g_string_append (body, "\ndata: ");
      if (at[0] == '\r' && at[1] == '\n')
        at++;
      line = at + 1;
    }
  g_string_append_len (body, line, end - line);
}

/* Appends a JSON string as its decoded text, and any other value as JSON. An event stores its JSON
 * without line breaks, so only the decoded text may need several `data:` lines. */
static void
append_data (GString *body, const HwEvent *event)
{
  g_autoptr (GString) text = NULL;
  gsize length;
  const char *json = hw_event_get_data (event, &length);

  for (; g_ascii_isspace (*json); length--)
    json++;
  while (g_ascii_isspace (json[length - 1]))
    length--;
  if (*json != '"')
    {
      g_string_append_len (body, json, (gssize) length);
      return;
    }
  text = g_string_sized_new (length);
  hw_json_append_decoded (text, &(HwJson){ json, length, HW_JSON_STRING });
  append_lines (body, text);
}

HwFrame *
hw_data_frame_get (HwFrameCache *cache, HwEvent *event, const char *epoch)
{
  HwFrame *frame = hw_frame_cache_find (cache, event, epoch);
  g_autoptr (GString) body = NULL;
  char id_line[HW_FRAME_ID_LINE_MAX];
  gsize head_length, id_length;

  if (frame != NULL)
    return frame;
  body = g_string_sized_new (HEAD_MAX + sizeof id_line + hw_event_get_size (event));
  head_length = write_head (body->str, hw_event_get_topic (event));
  g_string_set_size (body, head_length);
  append_data (body, event);
  g_string_append_c (body, '\n');
  id_length = hw_frame_write_id_line (id_line, event->id, epoch);
  g_string_append_len (body, id_line, (gssize) id_length);
  g_string_append_c (body, '\n');
  frame = hw_frame_new_text (body->str, body->len);
  frame->id_length = (guint) id_length;
  frame->rest_offset = frame->body_offset + head_length;
  return hw_frame_cache_add (cache, event, epoch, frame);
}

HwFrame *
hw_data_frame_new_headed (
  HwFrame *shared, const HwEvent *event, guint64 resume_id, const char *epoch, const char *name)
{
  char head[HEAD_MAX];
  gsize length = write_head (head, name != NULL ? name : hw_event_get_topic (event));

  return hw_frame_new_sharing (shared, head, length, length, resume_id, epoch);
}

HwFrame *
hw_data_frame_new_notice (HwFrame *ordinary, const HwEvent *event)
{
  g_autoptr (GString) body = g_string_new (NULL);
  struct iovec pieces[HW_FRAME_PIECES];
  guint n = hw_frame_get_pieces (ordinary, HW_STREAM_FORMAT_SSE, pieces);
  HwFrame *frame;

  g_string_printf (body, "event: " NOTICE_PREFIX "%s\n", hw_event_get_type (event));
  /* The readers of a large notice, such as a snapshot, share its bytes to save memory. */
  if (event->id == 0 && hw_event_is_large (event))
    return hw_frame_new_sharing (ordinary, body->str, body->len, 0, 0, NULL);
  for (guint i = 0; i < n; i++)
    g_string_append_len (body, pieces[i].iov_base, (gssize) pieces[i].iov_len);
  frame = hw_frame_new_text (body->str, body->len);
  frame->is_last = ordinary->is_last;
  return frame;
}
