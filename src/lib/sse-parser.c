/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The event stream format of the HTML standard, section "Parsing an event stream". Lines end in LF,
 * CR LF or CR. So the byte behind a CR decides, even if it comes in the next piece. The end of the
 * stream drops an unfinished frame, as the standard wants. */
#include "config.h"

#include "lib/sse-parser.h"

#include <headway.h>

#include <glib/gi18n-lib.h>
#include <string.h>

struct _HwSseParser
{
  HwSseFunc func;
  gpointer user_data; /* borrowed, outlives self */
  GString *line;      /* owned: a line that has not ended yet */
  GString *data;      /* owned */
  GString *event;     /* owned */
  GString *id;        /* owned */
  gboolean has_id;
  gboolean has_data;
  gboolean after_cr;   /* an LF now belongs to the line end before */
  gboolean first_line; /* a byte order mark may come */
  guint64 n_comments;
  gint64 retry_ms;
};

HwSseParser *
hw_sse_parser_new (HwSseFunc func, gpointer user_data)
{
  HwSseParser *self = g_new0 (HwSseParser, 1);

  self->func = func;
  self->user_data = user_data;
  self->line = g_string_new (NULL);
  self->data = g_string_new (NULL);
  self->event = g_string_new (NULL);
  self->id = g_string_new (NULL);
  self->first_line = TRUE;
  self->retry_ms = -1;
  return self;
}

void
hw_sse_parser_free (HwSseParser *self)
{
  g_string_free (self->line, TRUE);
  g_string_free (self->data, TRUE);
  g_string_free (self->event, TRUE);
  g_string_free (self->id, TRUE);
  g_free (self);
}

static void
dispatch (HwSseParser *self)
{
  if (self->has_data)
    {
      const HwSseFrame frame = {
        .event = self->event->len > 0 ? self->event->str : "message",
        .data = self->data->str,
        .length = self->data->len,
        .id = self->has_id ? self->id->str : NULL,
      };

      self->func (&frame, self->user_data);
    }
  self->has_id = FALSE;
  self->has_data = FALSE;
  g_string_truncate (self->event, 0);
  g_string_truncate (self->data, 0);
}

static void
take_field (HwSseParser *self, const char *name, gsize name_length, const char *value, gsize length)
{
  if (name_length == 4 && memcmp (name, "data", 4) == 0)
    {
      if (self->has_data)
        g_string_append_c (self->data, '\n');
      g_string_append_len (self->data, value, (gssize) length);
      self->has_data = TRUE;
    }
  else if (name_length == 5 && memcmp (name, "event", 5) == 0)
    {
      g_string_truncate (self->event, 0);
      g_string_append_len (self->event, value, (gssize) length);
    }
  else if (name_length == 2 && memcmp (name, "id", 2) == 0 && memchr (value, '\0', length) == NULL)
    {
      g_string_truncate (self->id, 0);
      g_string_append_len (self->id, value, (gssize) length);
      self->has_id = TRUE;
    }
  else if (name_length == 5 && memcmp (name, "retry", 5) == 0)
    {
      g_autofree char *digits = g_strndup (value, length);
      guint64 retry_ms;

      if (g_ascii_string_to_unsigned (digits, 10, 0, G_MAXINT64, &retry_ms, NULL))
        self->retry_ms = (gint64) retry_ms;
    }
}

static void
take_line (HwSseParser *self, const char *line, gsize length)
{
  const char *colon;
  const char *value;

  if (self->first_line && length >= 3 && memcmp (line, "\357\273\277", 3) == 0)
    {
      line += 3;
      length -= 3;
    }
  self->first_line = FALSE;
  if (length == 0)
    {
      dispatch (self);
      return;
    }
  colon = memchr (line, ':', length);
  if (colon == line)
    {
      self->n_comments++;
      return;
    }
  if (colon == NULL)
    {
      take_field (self, line, length, "", 0);
      return;
    }
  value = colon + 1;
  if (value < line + length && *value == ' ')
    value++;
  take_field (self, line, (gsize) (colon - line), value, (gsize) (line + length - value));
}

/* @part: the last part of the line. A line that came in one piece is not copied. */
static void
end_line (HwSseParser *self, const char *part, gsize length)
{
  if (self->line->len == 0)
    {
      take_line (self, part, length);
      return;
    }
  g_string_append_len (self->line, part, (gssize) length);
  take_line (self, self->line->str, self->line->len);
  g_string_truncate (self->line, 0);
}

static const char *
find_line_end (const char *p, const char *end)
{
  const char *lf = memchr (p, '\n', (gsize) (end - p));
  const char *cr = memchr (p, '\r', (gsize) ((lf != NULL ? lf : end) - p));

  return cr != NULL ? cr : lf;
}

gboolean
hw_sse_parser_feed (HwSseParser *self, const char *bytes, gsize length, GError **error)
{
  const char *end = bytes + length;

  for (const char *p = bytes; p < end;)
    {
      const char *line_end;

      if (self->after_cr && *p == '\n')
        p++;
      self->after_cr = FALSE;
      if (p == end)
        break;
      line_end = find_line_end (p, end);
      if (self->line->len + self->data->len + (gsize) ((line_end != NULL ? line_end : end) - p) >
          HW_SSE_FRAME_MAX)
        {
          g_set_error (error, HEADWAY_ERROR, HEADWAY_ERROR_FAILED,
                       _ ("an event in the stream exceeds the limit of %d bytes"),
                       HW_SSE_FRAME_MAX);
          return FALSE;
        }
      if (line_end == NULL)
        {
          g_string_append_len (self->line, p, end - p);
          break;
        }
      end_line (self, p, (gsize) (line_end - p));
      self->after_cr = *line_end == '\r';
      p = line_end + 1;
    }
  return TRUE;
}

gint64
hw_sse_parser_get_retry_ms (HwSseParser *self)
{
  return self->retry_ms;
}

guint64
hw_sse_parser_get_n_comments (HwSseParser *self)
{
  return self->n_comments;
}
