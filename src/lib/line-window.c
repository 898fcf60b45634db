/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/line-window.h"

/* Enough to keep the socket full both ways. A larger window would only put more lines in doubt
 * after a break. */
#define WINDOW_LINES 8192
#define WINDOW_BYTES (1024 * 1024)

typedef struct
{
  guint64 number; /* of the event, from 1 */
  guint64 end;    /* bytes of all lines up to and with this one, since the beginning */
} Line;

struct _HwLineWindow
{
  GString *text;     /* owned: the lines, each with its LF */
  gsize text_start;  /* bytes of it that are answered */
  GArray *lines;     /* Line (owned), in order */
  guint lines_start; /* of them that are answered */
  guint n_sent;      /* behind lines_start, sent as a whole */
  guint64 dropped;   /* bytes that were before the text */
  guint64 sent;      /* as the end of a line */
};

HwLineWindow *
hw_line_window_new (void)
{
  HwLineWindow *self = g_new0 (HwLineWindow, 1);

  self->text = g_string_new (NULL);
  self->lines = g_array_new (FALSE, FALSE, sizeof (Line));
  return self;
}

void
hw_line_window_free (HwLineWindow *self)
{
  g_string_free (self->text, TRUE);
  g_array_unref (self->lines);
  g_free (self);
}

static Line *
get_line (HwLineWindow *self, guint place)
{
  return &g_array_index (self->lines, Line, self->lines_start + place);
}

GString *
hw_line_window_begin (HwLineWindow *self)
{
  return self->text;
}

void
hw_line_window_end (HwLineWindow *self, guint64 number)
{
  Line line = { .number = number };

  g_string_append_c (self->text, '\n');
  line.end = self->dropped + self->text->len;
  g_array_append_val (self->lines, line);
}

gboolean
hw_line_window_has_room (HwLineWindow *self)
{
  return self->lines->len - self->lines_start < WINDOW_LINES &&
         self->text->len - self->text_start < WINDOW_BYTES;
}

guint
hw_line_window_get_n_lines (HwLineWindow *self)
{
  return self->lines->len - self->lines_start;
}

guint64
hw_line_window_get_number (HwLineWindow *self)
{
  return hw_line_window_get_n_lines (self) > 0 ? get_line (self, 0)->number : 0;
}

const char *
hw_line_window_get_unsent (HwLineWindow *self, gsize *length)
{
  gsize offset = (gsize) (self->sent - self->dropped);

  *length = self->text->len - offset;
  return self->text->str + offset;
}

void
hw_line_window_add_sent (HwLineWindow *self, gsize length)
{
  self->sent += length;
  while (self->n_sent < hw_line_window_get_n_lines (self) &&
         get_line (self, self->n_sent)->end <= self->sent)
    self->n_sent++;
}

guint
hw_line_window_get_n_sent (HwLineWindow *self)
{
  return self->n_sent;
}

/* Removes many answered lines at once, because each removal moves the rest of the text. */
static void
forget_answered (HwLineWindow *self)
{
  if (self->text_start < WINDOW_BYTES / 4 && self->lines_start < self->lines->len)
    return;
  self->dropped += self->text_start;
  g_string_erase (self->text, 0, (gssize) self->text_start);
  self->text_start = 0;
  g_array_remove_range (self->lines, 0, self->lines_start);
  self->lines_start = 0;
}

gboolean
hw_line_window_pop (HwLineWindow *self)
{
  if (self->n_sent == 0)
    return FALSE;
  self->text_start = (gsize) (get_line (self, 0)->end - self->dropped);
  self->lines_start++;
  self->n_sent--;
  forget_answered (self);
  return TRUE;
}

void
hw_line_window_rewind (HwLineWindow *self)
{
  self->sent = self->dropped + self->text_start;
  self->n_sent = 0;
}
