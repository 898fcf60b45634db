/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/id-ranges.h"

#include "base/limits.h"

typedef struct
{
  guint64 first;
  guint64 last;
} Range;

struct _HwCliIdRanges
{
  GArray *ranges; /* of Range, in ascending order */
};

HwCliIdRanges *
hw_cli_id_ranges_new (void)
{
  HwCliIdRanges *self = g_new (HwCliIdRanges, 1);

  self->ranges = g_array_new (FALSE, FALSE, sizeof (Range));
  return self;
}

void
hw_cli_id_ranges_free (HwCliIdRanges *self)
{
  g_array_unref (self->ranges);
  g_free (self);
}

static Range *
get_range (const HwCliIdRanges *self, guint place)
{
  return &g_array_index (self->ranges, Range, place);
}

/* Returns the index of the first range that does not end below @id. */
static guint
find (const HwCliIdRanges *self, guint64 id)
{
  guint place = self->ranges->len;

  while (place > 0 && get_range (self, place - 1)->last >= id)
    place--;
  return place;
}

/* Joins @range to the previous range if they touch, but never to the next one. So the ranges of a
 * set can be adjacent, but do not overlap. */
static void
insert (HwCliIdRanges *self, guint place, Range range)
{
  if (place > 0 && get_range (self, place - 1)->last + 1 == range.first)
    get_range (self, place - 1)->last = range.last;
  else
    g_array_insert_val (self->ranges, place, range);
  if (self->ranges->len > HW_CLI_ID_RANGES_MAX)
    g_array_remove_index (self->ranges, 0);
}

gboolean
hw_cli_id_ranges_add (HwCliIdRanges *self, guint64 id)
{
  guint place = find (self, id);

  if (place < self->ranges->len && get_range (self, place)->first <= id)
    return FALSE;
  insert (self, place, (Range){ id, id });
  return TRUE;
}

void
hw_cli_id_ranges_forget_up_to (HwCliIdRanges *self, guint64 id)
{
  guint n = find (self, id + 1);

  if (n > 0)
    g_array_remove_range (self->ranges, 0, n);
}

void
hw_cli_id_ranges_print (const HwCliIdRanges *self, GString *text)
{
  for (guint i = 0; i < self->ranges->len; i++)
    g_string_append_printf (text, "\n%" G_GUINT64_FORMAT "-%" G_GUINT64_FORMAT,
                            get_range (self, i)->first, get_range (self, i)->last);
}

gboolean
hw_cli_id_ranges_parse_line (HwCliIdRanges *self, const char *line)
{
  g_auto (GStrv) ends = g_strsplit (line, "-", 2);
  Range range;

  if (g_strv_length (ends) != 2 ||
      !g_ascii_string_to_unsigned (ends[0], 10, 1, HW_ID_MAX, &range.first, NULL) ||
      !g_ascii_string_to_unsigned (ends[1], 10, range.first, HW_ID_MAX, &range.last, NULL) ||
      find (self, range.first) < self->ranges->len)
    return FALSE;
  insert (self, self->ranges->len, range);
  return TRUE;
}
