/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/topic-index.h"

/* Small segments are merged into large ones, so that a search has few to look at. A large segment
 * with more than WHOLE_MAX postings is stored in parts, by the high bits of the keys, so that a
 * search reads only the parts that can have its keys. */
#define SMALL_PER_LARGE 16
#define PART_SHIFT      28
#define WHOLE_MAX       256 /* postings */

static_assert (HW_SEGMENT_WHOLE == (G_MAXUINT32 >> PART_SHIFT) + 1);

/* A search may read this many times the bytes that it may return. Reading is cheap, because most of
 * those bytes are only copied. */
#define WORK_FACTOR 8
/* Each lookup of a row or a segment counts as this many bytes of that work. */
#define SEEK_BYTES 2048

/* Appends the row that contains the event @id to @rows. @row: (out) (nullable): that row, or NULL
 * if there is none. */
static gboolean
read_row (HwSqlite *sqlite, guint64 number, guint64 id, GArray *rows, HwRow **row, GError **error)
{
  guint n = rows->len;

  *row = NULL;
  if (!hw_sqlite_read (sqlite, number, id - 1, 0, rows, error))
    return FALSE;
  if (rows->len > n && hw_row_get_first_id (&g_array_index (rows, HwRow, n)) <= id)
    *row = &g_array_index (rows, HwRow, n);
  else
    g_array_set_size (rows, n);
  return TRUE;
}

/* --- Writing --------------------------------------------------------------------------------- */

/* Returns: the number of the span in which @row begins. */
static guint64
get_span (const HwRow *row, guint64 span_bytes)
{
  return (row->total - row->lines->len) / span_bytes;
}

/* Whether the postings of @segment could still address all its ids if it began at @first_id. */
static gboolean
has_room (const HwSegment *segment, guint64 first_id)
{
  return segment->ids.last_id - first_id < HW_POSTINGS_IDS;
}

/* Extends @segment backwards by @row. Returns FALSE if the row cannot be part of it, for example
 * because it is not adjacent or begins in another span. */
static gboolean
prepend_row (HwSegment *segment, const HwRow *row, guint64 span)
{
  if (row->last_id + 1 != segment->ids.first_id ||
      get_span (row, HW_TOPIC_INDEX_SEGMENT_BYTES) != span ||
      !has_room (segment, hw_row_get_first_id (row)) ||
      !hw_row_add_postings (row, segment->postings))
    return FALSE;
  segment->ids.first_id = hw_row_get_first_id (row);
  return TRUE;
}

/* Grows @segment backwards over the stored rows of @span, until a hole or the start of the log. */
static gboolean
add_stored_rows (
  HwSqlite *sqlite, const HwHead *head, guint64 span, HwSegment *segment, GError **error)
{
  g_auto (HwSegment) previous = { head->number, .postings = hw_postings_new () };

  /* If a segment ends just before this one, no row has to be read. That is the usual case in a log
   * of large events. */
  if (!hw_sqlite_read_segment (sqlite, segment->ids.first_id - 1, &previous, error))
    return FALSE;
  while (previous.ids.last_id == 0 && segment->ids.first_id > head->first_id)
    {
      g_autoptr (GArray) rows = hw_rows_new ();
      HwRow *row;

      if (!read_row (sqlite, head->number, segment->ids.first_id - 1, rows, &row, error))
        return FALSE;
      if (row == NULL || !prepend_row (segment, row, span))
        break;
    }
  return TRUE;
}

/* Grows @segment backwards over the small segments in front of it, and deletes them. */
static gboolean
absorb (HwSqlite *sqlite, HwSegment *segment, GError **error)
{
  for (guint i = 1; i < SMALL_PER_LARGE && segment->ids.first_id > 1; i++)
    {
      g_auto (HwSegment) small = { segment->number, .postings = hw_postings_new () };

      if (!hw_sqlite_read_segment (sqlite, segment->ids.first_id - 1, &small, error))
        return FALSE;
      if (small.ids.last_id != segment->ids.first_id - 1 || small.part != HW_SEGMENT_WHOLE ||
          !has_room (segment, small.ids.first_id))
        break;
      g_array_append_vals (segment->postings, small.postings->data, small.postings->len);
      segment->ids.first_id = small.ids.first_id;
    }
  return hw_sqlite_delete_segments (sqlite, segment->number, segment->ids, NULL, error);
}

/* Writes @segment in parts. Empty parts are written too, so that a search can tell a missing part
 * from one that has no match. */
static gboolean
write_parts (HwSqlite *sqlite, const HwSegment *segment, GError **error)
{
  const GArray *all = segment->postings;
  guint start = 0;

  for (guint part = 0; part < HW_SEGMENT_WHOLE; part++)
    {
      guint end =
        part + 1 < HW_SEGMENT_WHOLE ? hw_postings_bisect (all, (part + 1) << PART_SHIFT) : all->len;
      GArray postings = { (char *) &g_array_index (all, guint32, start), end - start };

      if (!hw_sqlite_write_segment (sqlite,
                                    &(HwSegment){ .number = segment->number,
                                                  .ids = segment->ids,
                                                  .part = part,
                                                  .postings = &postings },
                                    error))
        return FALSE;
      start = end;
    }
  return TRUE;
}

/* Adds the segment that ends with the last of the @n @rows. If that row completes a group of
 * SMALL_PER_LARGE spans, the segment becomes a large one and absorbs the small ones before it. */
static gboolean
add_segment (HwSqlite *sqlite, const HwHead *head, const HwRow *rows, guint n, GError **error)
{
  const HwRow *last = &rows[n - 1];
  guint64 span = get_span (last, HW_TOPIC_INDEX_SEGMENT_BYTES);
  gboolean is_large =
    span / SMALL_PER_LARGE < last->total / HW_TOPIC_INDEX_SEGMENT_BYTES / SMALL_PER_LARGE;
  g_auto (HwSegment) segment = { .number = head->number,
                                 .ids = { last->last_id + 1, last->last_id },
                                 .part = HW_SEGMENT_WHOLE,
                                 .postings = hw_postings_new () };

  while (n > 0 && prepend_row (&segment, &rows[n - 1], span))
    n--;
  if (segment.ids.first_id > segment.ids.last_id || last->last_id < head->first_id)
    return TRUE;
  if ((n == 0 && !add_stored_rows (sqlite, head, span, &segment, error)) ||
      (is_large && !absorb (sqlite, &segment, error)))
    return FALSE;
  hw_postings_sort (segment.postings);
  return is_large && segment.postings->len > WHOLE_MAX
           ? write_parts (sqlite, &segment, error)
           : hw_sqlite_write_segment (sqlite, &segment, error);
}

gboolean
hw_topic_index_catch_up (HwSqlite *sqlite, const HwHead *head, guint64 *deferred_id, GError **error)
{
  g_autoptr (GArray) rows = hw_rows_new ();
  guint64 id = *deferred_id;
  HwRow *row = NULL;

  *deferred_id = 0;
  if (id > 0 && id >= head->first_id && !read_row (sqlite, head->number, id, rows, &row, error))
    return FALSE;
  return row == NULL || add_segment (sqlite, head, row, 1, error);
}

/* A row completes a segment if it reaches the end of the span in which it begins. Only one segment
 * can be deferred, so an earlier deferred segment is written first. */
gboolean
hw_topic_index_extend (
  HwSqlite *sqlite, const HwHead *head, const GArray *rows, guint64 *deferred_id, GError **error)
{
  const HwRow *each = (const HwRow *) rows->data;
  guint64 bytes = each[rows->len - 1].total - (each->total - each->lines->len);

  for (guint i = 0; i < rows->len; i++)
    {
      if (get_span (&each[i], HW_TOPIC_INDEX_SEGMENT_BYTES) ==
          each[i].total / HW_TOPIC_INDEX_SEGMENT_BYTES)
        continue;
      if (!hw_topic_index_catch_up (sqlite, head, deferred_id, error))
        return FALSE;
      if (bytes < HW_TOPIC_INDEX_SEGMENT_BYTES / 2)
        *deferred_id = each[i].last_id;
      else if (!add_segment (sqlite, head, each, i + 1, error))
        return FALSE;
    }
  return TRUE;
}

/* --- Searching ------------------------------------------------------------------------------- */

typedef struct
{
  HwSqlite *sqlite; /* borrowed */
  HwRead *read;     /* borrowed */
  guint64 next_id;
  gssize work; /* bytes left to read */
  gssize room; /* bytes left to return */

  /* The last two members describe the segment that contains `next_id`. */
  guint64 last_id; /* 0: no segment covers `next_id` */
  HwBlockSet blocks;
} Search;

/* Reads the segment that contains `next_id`, and sets `blocks` to its blocks that may match. If the
 * segment or a needed part of it is missing or damaged, `last_id` becomes 0. */
static gboolean
open_segment (Search *self, GError **error)
{
  gsize size;
  const guint32 *keys = g_bytes_get_data (self->read->keys, &size);
  g_auto (HwSegment) segment = { self->read->number, .postings = hw_postings_new () };

  self->blocks = (HwBlockSet){ 0 };
  self->last_id = self->read->until_id;
  for (gsize i = 0; i < size / sizeof *keys && self->last_id > 0; i++)
    {
      if (i == 0 || (segment.part != HW_SEGMENT_WHOLE && segment.part != keys[i] >> PART_SHIFT))
        {
          segment.part = keys[i] >> PART_SHIFT;
          if (!hw_sqlite_read_segment (self->sqlite, self->next_id, &segment, error))
            return FALSE;
          self->work -= SEEK_BYTES + (gssize) (segment.postings->len * sizeof *keys);
        }
      self->last_id = MIN (self->last_id, segment.ids.last_id);
      hw_postings_select (segment.postings, keys[i], &self->blocks);
    }
  return TRUE;
}

/* Adds the row that contains `next_id` to the result, reduced to the blocks of ids that may match.
 * A missing row ends the search. */
static gboolean
take_row (Search *self, GError **error)
{
  HwIdRange ids = { self->next_id };
  HwRow *row;

  if (!read_row (self->sqlite, self->read->number, self->next_id, self->read->rows, &row, error))
    return FALSE;
  if (row == NULL)
    {
      self->work = 0;
      return TRUE;
    }
  ids.last_id = MIN (row->last_id, self->last_id);
  self->next_id = ids.last_id + 1;
  self->work -= SEEK_BYTES + (gssize) row->lines->len;
  hw_row_keep_blocks (row, &self->blocks, ids);
  self->room -= (gssize) row->lines->len;
  return TRUE;
}

gboolean
hw_topic_index_search (HwSqlite *sqlite, HwRead *read, GError **error)
{
  Search self = { .sqlite = sqlite,
                  .read = read,
                  .next_id = read->after + 1,
                  .work = (gssize) read->max_bytes * WORK_FACTOR,
                  .room = (gssize) read->max_bytes };

  while (self.next_id <= read->until_id && self.work > 0 && self.room > 0)
    {
      if (self.next_id > self.last_id && !open_segment (&self, error))
        return FALSE;
      if (self.last_id == 0)
        break;
      self.next_id = hw_block_set_next (&self.blocks, self.next_id, self.last_id);
      if (self.next_id <= self.last_id && !take_row (&self, error))
        return FALSE;
    }
  read->searched_id = self.next_id > read->after + 1 ? self.next_id - 1 : 0;
  return TRUE;
}
