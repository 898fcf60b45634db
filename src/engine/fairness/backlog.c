/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/fairness/backlog.h"

#include <string.h>

/* An encoded entry consists of three numbers of up to ten bytes each. */
#define ENTRY_BYTES_MAX 30

static void
write_number (HwBacklog *self, guint64 number)
{
  for (; number >= 0x80; number >>= 7)
    self->bytes[self->end++] = (guint8) (number | 0x80);
  self->bytes[self->end++] = (guint8) number;
}

static guint64
read_number (HwBacklog *self)
{
  guint64 number = 0;

  for (guint shift = 0;; shift += 7)
    {
      guint8 byte = self->bytes[self->start++];

      number |= (guint64) (byte & 0x7f) << shift;
      if (byte < 0x80)
        return number;
    }
}

/* Decodes the next entry into `first`. It changes neither `length` nor the contents of `bytes`, so
 * a shallow copy of a backlog can serve as an iterator. */
static void
advance (HwBacklog *self)
{
  self->first.id += read_number (self);
  self->first.size = read_number (self);
  self->first.time_ms = (gint64) ((guint64) self->first.time_ms + read_number (self));
}

/* Drops the bytes that have been read, and leaves room for half as many again as remain. */
static void
resize (HwBacklog *self)
{
  gsize used = self->end - self->start;

  if (used > 0)
    memmove (self->bytes, self->bytes + self->start, used);
  self->start = 0;
  self->end = used;
  self->capacity = used + used / 2 + ENTRY_BYTES_MAX;
  self->bytes = g_realloc (self->bytes, self->capacity);
}

void
hw_backlog_clear (HwBacklog *self)
{
  g_free (self->bytes);
  *self = (HwBacklog){ 0 };
}

void
hw_backlog_push (HwBacklog *self, HwBacklogEntry entry)
{
  if (self->length++ == 0)
    self->first = entry;
  else
    {
      if (self->capacity - self->end < ENTRY_BYTES_MAX)
        resize (self);
      write_number (self, entry.id - self->last.id);
      write_number (self, entry.size);
      /* If the clock was set back, the difference wraps around, and advance() wraps it back. */
      write_number (self, (guint64) entry.time_ms - (guint64) self->last.time_ms);
    }
  self->last = entry;
}

gboolean
hw_backlog_has_within (const HwBacklog *self, guint64 id, guint64 n)
{
  HwBacklog rest = *self;

  for (n = MIN (n, self->length); n > 1 && rest.first.id < id; n--)
    advance (&rest);
  return n > 0 && rest.first.id == id;
}

void
hw_backlog_pop (HwBacklog *self)
{
  g_return_if_fail (self->length > 0);

  if (--self->length == 0)
    {
      hw_backlog_clear (self);
      return;
    }
  advance (self);
  /* Shrinking only after most of the buffer has been read keeps the amortized cost constant. */
  if (self->start > self->capacity / 4 * 3)
    resize (self);
}
