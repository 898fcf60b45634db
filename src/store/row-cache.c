/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/row-cache.h"

#include <string.h>

/* The entries together weigh at most WEIGHT_MAX, and at most memory-max-bytes / MEMORY_DIVISOR. */
#define WEIGHT_MAX     ((gsize) 16 * 1024 * 1024)
#define MEMORY_DIVISOR 32

/* The approximate overhead of an entry, including the headers of its strings and its array. */
#define ENTRY_BYTES 384

typedef struct
{
  HwRow row; /* owns `lines` and `facts`, and has no keys */
  guint32 checksum;
  /* The epoch is part of the key, so that two buses with equal rows do not share events. An event
   * caches its frame, and the frame contains the epoch. */
  char epoch[HW_EPOCH_MAX + 1];
  GPtrArray *events; /* owned, of HwEvent (owned) */
  gsize weight;
  GList link;
} Entry;

static guint
entry_hash (gconstpointer entry)
{
  return ((const Entry *) entry)->checksum;
}

/* This is faster than g_string_equal(), which compares one byte at a time. */
static gboolean
is_same (const GString *a, const GString *b)
{
  return a->len == b->len && memcmp (a->str, b->str, a->len) == 0;
}

static gboolean
entry_equal (gconstpointer one, gconstpointer other)
{
  const HwRow *a = &((const Entry *) one)->row;
  const HwRow *b = &((const Entry *) other)->row;

  return a->last_id == b->last_id && a->count == b->count && is_same (a->facts, b->facts) &&
         is_same (a->lines, b->lines) &&
         g_str_equal (((const Entry *) one)->epoch, ((const Entry *) other)->epoch);
}

static void
entry_free (gpointer data)
{
  Entry *self = data;

  g_string_free (self->row.lines, TRUE);
  g_string_free (self->row.facts, TRUE);
  g_ptr_array_unref (self->events);
  g_free (self);
}

void
hw_row_cache_clear (HwRowCache *self)
{
  g_clear_pointer (&self->entries, g_hash_table_unref);
  *self = (HwRowCache){ 0 };
}

/* Caches a copy of the row in @key. Its events are those in @events from the index @first on. */
static void
add (HwRowCache *self, const Entry *key, const GPtrArray *events, guint first)
{
  Entry *entry = g_memdup2 (key, sizeof *key);
  HwRow *row = &entry->row;

  row->lines = g_string_new_len (row->lines->str, (gssize) row->lines->len);
  row->facts = g_string_new_len (row->facts->str, (gssize) row->facts->len);
  row->keys = NULL;
  entry->events = g_ptr_array_new_full (events->len - first, (GDestroyNotify) hw_event_unref);
  entry->weight = ENTRY_BYTES + row->lines->allocated_len + row->facts->allocated_len;
  for (guint i = first; i < events->len; i++)
    {
      g_ptr_array_add (entry->events, hw_event_ref (events->pdata[i]));
      entry->weight += hw_event_get_weight (events->pdata[i]);
    }
  entry->link.data = entry;
  g_queue_push_tail_link (&self->order, &entry->link);
  g_hash_table_add (self->entries, entry);
  self->weight += entry->weight;
}

/* Appends the events of the row of @key to @events. FALSE: the cache lacks that row. */
static gboolean
reuse (HwRowCache *self, const Entry *key, GPtrArray *events)
{
  Entry *entry = g_hash_table_lookup (self->entries, key);

  if (entry == NULL)
    return FALSE;
  for (guint i = 0; i < entry->events->len; i++)
    g_ptr_array_add (events, hw_event_ref (entry->events->pdata[i]));
  g_queue_unlink (&self->order, &entry->link);
  g_queue_push_tail_link (&self->order, &entry->link);
  return TRUE;
}

/* Drops the least recently used entries until the cache is within its limit. @budget:
 * (nullable). */
static void
evict (HwRowCache *self, const HwBudget *budget)
{
  gsize max = WEIGHT_MAX;

  if (budget != NULL && budget->limits != NULL)
    max = MIN (max, budget->limits->memory_max_bytes / MEMORY_DIVISOR);
  while (self->weight > max)
    {
      Entry *entry = g_queue_pop_head_link (&self->order)->data;

      self->weight -= entry->weight;
      g_hash_table_remove (self->entries, entry);
    }
}

GPtrArray *
hw_row_cache_load (HwRowCache *self, const HwLog *log, const GArray *rows, gboolean keeps)
{
  GPtrArray *events;

  if (self->entries == NULL && !keeps)
    return hw_rows_load (rows, log->system->table);
  if (self->entries == NULL)
    self->entries = g_hash_table_new_full (entry_hash, entry_equal, entry_free, NULL);
  events = g_ptr_array_new_with_free_func ((GDestroyNotify) hw_event_unref);
  for (guint i = 0; i < rows->len; i++)
    {
      const HwRow *row = &g_array_index (rows, HwRow, i);
      Entry key = { *row, hw_row_compute_checksum (row) };
      guint first = events->len;

      g_strlcpy (key.epoch, log->epoch, sizeof key.epoch);
      if (reuse (self, &key, events))
        continue;
      if (!hw_row_load (row, events, log->system->table))
        break;
      if (keeps)
        add (self, &key, events, first);
    }
  evict (self, log->usage.budget);
  return events;
}
