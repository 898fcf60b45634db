/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/arrival.h"

#include "store/vfs.h"

#include <libdeflate.h>
#include <string.h>

/* Each row begins with these little-endian numbers, which its lines, facts and keys follow. */
enum
{
  WORD_NUMBER,
  WORD_LAST_ID,
  WORD_COUNT,
  WORD_TIME,
  WORD_TOTAL,
  WORD_LINES_BYTES,
  WORD_FACTS_BYTES,
  WORD_KEYS_BYTES,
  N_WORDS
};

static void
arrival_clear (gpointer data)
{
  g_string_free (((HwArrival *) data)->data, TRUE);
}

GArray *
hw_arrivals_new (void)
{
  GArray *arrivals = g_array_new (FALSE, FALSE, sizeof (HwArrival));

  g_array_set_clear_func (arrivals, arrival_clear);
  return arrivals;
}

gsize
hw_arrival_measure (const HwRow *row, const GString *keys)
{
  return N_WORDS * sizeof (guint64) + row->lines->len + row->facts->len + keys->len;
}

void
hw_arrival_add (HwArrival *self, const HwRow *row, const GString *keys)
{
  const guint64 words[N_WORDS] = {
    [WORD_NUMBER] = GUINT64_TO_LE (row->number),
    [WORD_LAST_ID] = GUINT64_TO_LE (row->last_id),
    [WORD_COUNT] = GUINT64_TO_LE (row->count),
    [WORD_TIME] = GUINT64_TO_LE (row->time_us),
    [WORD_TOTAL] = GUINT64_TO_LE (row->total),
    [WORD_LINES_BYTES] = GUINT64_TO_LE (row->lines->len),
    [WORD_FACTS_BYTES] = GUINT64_TO_LE (row->facts->len),
    [WORD_KEYS_BYTES] = GUINT64_TO_LE (keys->len),
  };

  g_string_append_len (self->data, (const char *) words, sizeof words);
  g_string_append_len (self->data, row->lines->str, (gssize) row->lines->len);
  g_string_append_len (self->data, row->facts->str, (gssize) row->facts->len);
  g_string_append_len (self->data, keys->str, (gssize) keys->len);
  self->size = self->data->len;
}

/* The envelopes and keys of different buses are much alike, so even the fastest level saves most
 * of the pages. */
void
hw_arrival_compress (HwArrival *self, struct libdeflate_compressor **compressor)
{
  g_autofree char *packed = NULL;
  gsize length;

  if (self->size < HW_PAGE_BYTES)
    return;
  if (*compressor == NULL && (*compressor = libdeflate_alloc_compressor (1)) == NULL)
    return;
  packed = g_malloc (self->size);
  length =
    libdeflate_deflate_compress (*compressor, self->data->str, self->size, packed, self->size - 1);
  if (length > 0)
    g_string_append_len (g_string_truncate (self->data, 0), packed, (gssize) length);
}

/* Returns: (transfer full) (nullable). */
static char *
decompress (const HwArrival *self)
{
  struct libdeflate_decompressor *decompressor = libdeflate_alloc_decompressor ();
  g_autofree char *data = g_malloc (self->size);
  enum libdeflate_result result;

  g_assert (decompressor != NULL);
  result = libdeflate_deflate_decompress (decompressor, self->data->str, self->data->len, data,
                                          self->size, NULL);
  libdeflate_free_decompressor (decompressor);
  return result == LIBDEFLATE_SUCCESS ? g_steal_pointer (&data) : NULL;
}

/* Returns: (transfer full): the next @length bytes at @at, (inout). */
static GString *
take_bytes (const char **at, guint64 length)
{
  *at += length;
  return g_string_new_len (*at - length, (gssize) length);
}

/* Appends the row at @at, (inout), to @rows. FALSE: it does not end before @end. */
static gboolean
take_row (const char **at, const char *end, GArray *rows)
{
  guint64 words[N_WORDS], left = (guint64) (end - *at);
  HwRow row;

  if (left < sizeof words)
    return FALSE;
  memcpy (words, *at, sizeof words);
  *at += sizeof words;
  left -= sizeof words;
  for (guint i = 0; i < N_WORDS; i++)
    words[i] = GUINT64_FROM_LE (words[i]);
  for (guint i = WORD_LINES_BYTES; i <= WORD_KEYS_BYTES; left -= words[i++])
    if (words[i] > left)
      return FALSE;
  row = (HwRow){ .number = words[WORD_NUMBER],
                 .last_id = words[WORD_LAST_ID],
                 .count = words[WORD_COUNT],
                 .time_us = (gint64) words[WORD_TIME],
                 .total = words[WORD_TOTAL] };
  row.lines = take_bytes (at, words[WORD_LINES_BYTES]);
  row.facts = take_bytes (at, words[WORD_FACTS_BYTES]);
  row.keys = take_bytes (at, words[WORD_KEYS_BYTES]);
  g_array_append_val (rows, row);
  return TRUE;
}

gboolean
hw_arrival_parse (const HwArrival *self, GArray *rows)
{
  g_autofree char *unpacked = NULL;
  const char *at = self->data->str;

  if (self->size > self->data->len && (at = unpacked = decompress (self)) == NULL)
    return FALSE;
  for (const char *end = at + self->size; at < end;)
    if (!take_row (&at, end, rows))
      return FALSE;
  return TRUE;
}

guint32
hw_arrival_compute_checksum (const HwArrival *self)
{
  const guint64 numbers[] = { GUINT64_TO_LE (self->position), GUINT64_TO_LE (self->previous),
                              GUINT64_TO_LE (self->size) };

  return libdeflate_crc32 (libdeflate_crc32 (0, numbers, sizeof numbers), self->data->str,
                           self->data->len);
}
