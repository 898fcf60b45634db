/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/tails.h"

/* The approximate memory of an empty tail and of an empty row. */
#define TAIL_OVERHEAD 512
#define ROW_OVERHEAD  256

static void
tail_free (gpointer data)
{
  HwTail *self = data;

  g_array_unref (self->rows);
  g_string_free (self->keys, TRUE);
  g_free (self);
}

void
hw_tails_init (HwTails *self)
{
  *self =
    (HwTails){ .by_number = g_hash_table_new_full (g_int64_hash, g_int64_equal, NULL, tail_free) };
}

void
hw_tails_clear (HwTails *self)
{
  g_clear_pointer (&self->by_number, g_hash_table_unref);
}

static void
add_weight (HwTails *self, HwTail *tail, gsize weight)
{
  tail->weight += weight;
  self->weight += weight;
}

HwTail *
hw_tails_add (
  HwTails *self, const HwHead *head, const HwRow *row, const GString *keys, guint64 position)
{
  HwTail *tail = hw_tails_lookup (self, head->number);

  if (tail == NULL)
    {
      tail = g_new (HwTail, 1);
      *tail = (HwTail){ .head = *head,
                        .rows = hw_rows_new (),
                        .keys = g_string_new (NULL),
                        .position = position,
                        .link.data = tail };
      g_hash_table_insert (self->by_number, &tail->head.number, tail);
      g_queue_push_tail_link (&self->by_age, &tail->link);
      add_weight (self, tail, TAIL_OVERHEAD);
    }
  tail->head = *head;
  tail->bytes += row->lines->len;
  tail->n_appends++;
  self->n_appends++;
  if (keys != NULL)
    {
      g_string_append_len (tail->keys, keys->str, (gssize) keys->len);
      add_weight (self, tail, keys->len);
    }
  return tail;
}

void
hw_tails_stage (HwTails *self, HwTail *tail, const HwRow *row, gint64 span_us)
{
  GArray *rows = tail->rows;

  add_weight (self, tail, row->lines->len + row->facts->len);
  if (rows->len > 0 && hw_row_merge (&g_array_index (rows, HwRow, rows->len - 1), row, span_us))
    return;
  hw_rows_insert_copy (rows, rows->len, row);
  add_weight (self, tail, ROW_OVERHEAD);
}

void
hw_tails_remove (HwTails *self, HwTail *tail)
{
  self->n_appends -= tail->n_appends;
  self->weight -= tail->weight;
  g_queue_unlink (&self->by_age, &tail->link);
  g_hash_table_remove (self->by_number, &tail->head.number);
}

/* As in hw_sqlite_read(), the rows end at a hole. */
void
hw_tails_read (const HwTails *self, HwRead *read)
{
  const HwTail *tail = hw_tails_lookup (self, read->number);
  guint64 after = read->after;
  gsize bytes = 0;

  for (guint i = 0; tail != NULL && i < tail->rows->len; i++)
    {
      const HwRow *row = &g_array_index (tail->rows, HwRow, i);

      if (row->last_id <= after)
        continue;
      if (bytes > 0 &&
          (bytes + row->lines->len > read->max_bytes || hw_row_get_first_id (row) != after + 1))
        break;
      hw_rows_insert_copy (read->rows, read->rows->len, row);
      after = row->last_id;
      bytes += row->lines->len;
    }
}
