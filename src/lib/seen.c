/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/seen.h"

/* The set is a sorted array. Ids come nearly in order, so most are appended at the end. The
 * low-water mark forgets many at once from the front. */
struct _HwSeen
{
  GArray *ids; /* guint64 (owned), rising */
  guint start; /* ids before it are forgotten */
  guint limit;
};

HwSeen *
hw_seen_new (guint limit)
{
  HwSeen *self = g_new0 (HwSeen, 1);

  self->ids = g_array_new (FALSE, FALSE, sizeof (guint64));
  self->limit = limit;
  return self;
}

void
hw_seen_free (HwSeen *self)
{
  g_array_unref (self->ids);
  g_free (self);
}

void
hw_seen_clear (HwSeen *self)
{
  g_array_set_size (self->ids, 0);
  self->start = 0;
}

/* The place of the first id that is not below @id. */
static guint
find (HwSeen *self, guint64 id)
{
  guint low = self->start;
  guint high = self->ids->len;

  if (low == high || g_array_index (self->ids, guint64, high - 1) < id)
    return high;
  while (low < high)
    {
      guint middle = low + (high - low) / 2;

      if (g_array_index (self->ids, guint64, middle) < id)
        low = middle + 1;
      else
        high = middle;
    }
  return low;
}

gboolean
hw_seen_contains (HwSeen *self, guint64 id)
{
  guint place = find (self, id);

  return place < self->ids->len && g_array_index (self->ids, guint64, place) == id;
}

static void
drop_forgotten (HwSeen *self)
{
  if (self->start == 0 || self->start < self->ids->len / 2)
    return;
  g_array_remove_range (self->ids, 0, self->start);
  self->start = 0;
}

void
hw_seen_add (HwSeen *self, guint64 id)
{
  guint place = find (self, id);

  if (place < self->ids->len && g_array_index (self->ids, guint64, place) == id)
    return;
  g_array_insert_val (self->ids, place, id);
  if (self->ids->len - self->start > self->limit)
    self->start++;
  drop_forgotten (self);
}

void
hw_seen_forget_up_to (HwSeen *self, guint64 id)
{
  self->start = id < G_MAXUINT64 ? find (self, id + 1) : self->ids->len;
  drop_forgotten (self);
}
