/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/line-buffer.h"

#include <string.h>

void
hw_line_buffer_clear (HwLineBuffer *self)
{
  g_free (self->bytes);
  *self = (HwLineBuffer){ 0 };
}

/* Moves the waiting bytes to the front. */
static void
tidy (HwLineBuffer *self)
{
  if (self->start == 0)
    return;
  memmove (self->bytes, self->bytes + self->start, self->end - self->start);
  self->end -= self->start;
  self->searched -= self->start;
  self->start = 0;
}

char *
hw_line_buffer_reserve (HwLineBuffer *self, gsize room, gsize *length)
{
  g_return_val_if_fail (room > 0, NULL);

  if (self->start == self->end || self->size - self->end < room)
    tidy (self);
  if (self->size - self->end < room)
    {
      self->size = MAX (self->end + room, self->end > 0 ? 2 * self->size : 0);
      self->bytes = g_realloc (self->bytes, self->size);
    }
  *length = self->size - self->end;
  return self->bytes + self->end;
}

void
hw_line_buffer_commit (HwLineBuffer *self, gsize length)
{
  g_return_if_fail (length <= self->size - self->end);

  self->end += length;
}

void
hw_line_buffer_append (HwLineBuffer *self, const char *bytes, gsize length)
{
  gsize room;

  if (length == 0)
    return;
  memcpy (hw_line_buffer_reserve (self, length, &room), bytes, length);
  hw_line_buffer_commit (self, length);
}

void
hw_line_buffer_end (HwLineBuffer *self)
{
  self->is_complete = TRUE;
}

static gboolean
is_blank (const char *text, gsize length)
{
  for (gsize i = 0; i < length; i++)
    {
      if (text[i] != ' ' && text[i] != '\t' && text[i] != '\r')
        return FALSE;
    }
  return TRUE;
}

/* A CR at the end does not count. Either it belongs to the line end, or another byte follows and
 * makes the line too long. */
static gboolean
is_too_long (const char *text, gsize length, gsize max)
{
  return length > max && (length - max > 1 || text[length - 1] != '\r');
}

static char
get_terminator (const HwLineBuffer *self)
{
  return self->uses_nul ? '\0' : '\n';
}

static void
move_to (HwLineBuffer *self, gsize at)
{
  self->start = self->searched = at;
}

/* FALSE: the end of the long line has not arrived. */
static gboolean
skip_rest (HwLineBuffer *self)
{
  const char *lf =
    memchr (self->bytes + self->start, get_terminator (self), self->end - self->start);

  move_to (self, lf != NULL ? (gsize) (lf - self->bytes) + 1 : self->end);
  self->is_skipping = lf == NULL;
  return lf != NULL;
}

/* Decides about the beginning of a line whose LF has not arrived. */
static HwLineKind
judge_beginning (HwLineBuffer *self, gsize max)
{
  self->searched = self->end;
  if (!is_too_long (self->bytes + self->start, self->end - self->start, max))
    return self->is_complete ? HW_LINE_TEXT : HW_LINE_NONE;
  self->line++;
  self->is_skipping = TRUE;
  move_to (self, self->end);
  return HW_LINE_TOO_LONG;
}

HwLineKind
hw_line_buffer_next (HwLineBuffer *self, gsize max, const char **text, gsize *length)
{
  const char *lf;
  gsize end;

  if (self->start == self->end || (self->is_skipping && !skip_rest (self)) ||
      self->start == self->end)
    return HW_LINE_NONE;

  lf = memchr (self->bytes + self->searched, get_terminator (self), self->end - self->searched);
  if (lf == NULL)
    {
      HwLineKind kind = judge_beginning (self, max);

      if (kind != HW_LINE_TEXT)
        return kind;
    }
  end = lf != NULL ? (gsize) (lf - self->bytes) : self->end;
  self->line++;
  self->last_start = self->start;
  move_to (self, MIN (end + 1, self->end));
  *text = self->bytes + self->last_start;
  *length = end - self->last_start;
  if (is_too_long (*text, *length, max))
    return HW_LINE_TOO_LONG;
  return is_blank (*text, *length) ? HW_LINE_BLANK : HW_LINE_TEXT;
}

gboolean
hw_line_buffer_has_several (const HwLineBuffer *self)
{
  return self->searched < self->end && memchr (self->bytes + self->searched, get_terminator (self),
                                               self->end - self->searched - 1) != NULL;
}

void
hw_line_buffer_give_back (HwLineBuffer *self)
{
  g_return_if_fail (self->line > 0 && self->last_start < self->start);

  move_to (self, self->last_start);
  self->line--;
}

void
hw_line_buffer_trim (HwLineBuffer *self)
{
  tidy (self);
  self->size = self->end;
  self->last_start = 0;
  self->bytes = g_realloc (self->bytes, self->size);
}
