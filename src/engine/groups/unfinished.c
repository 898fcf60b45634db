/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/unfinished.h"

#include <string.h>

#define CHUNK_IDS 64
#define BUCKETS   HW_UNFINISHED_BUCKETS

/* The bytes of memory that a Chunk and a Backlog take, with all overhead. */
#define CHUNK_BYTES   112
#define BACKLOG_BYTES 192

typedef struct __attribute__ ((packed))
{
  guint64 size : HW_EVENT_SIZE_BITS;
  guint64 ref_count : 10;
  guint64 slot : 30;
  guint16 bucket;
} Entry;

/* The unfinished events among CHUNK_IDS consecutive ids. It has entries only for the ids that are
 * present, so that a single old job costs little. */
typedef struct
{
  guint64 first_id; /* a multiple of CHUNK_IDS */
  guint64 present;  /* a bit for each id */
  Entry *entries;   /* owned */
  guint capacity;
} Chunk;

/* The events of one principal. */
typedef struct
{
  HwPrincipal *principal; /* owned */
  HwHolding bytes;
  guint slot;
} Backlog;

static void
chunk_free (gpointer data)
{
  g_free (((Chunk *) data)->entries);
  g_free (data);
}

static void
backlog_free (gpointer data)
{
  hw_principal_unref (((Backlog *) data)->principal);
  g_free (data);
}

void
hw_unfinished_init (HwUnfinished *self)
{
  *self = (HwUnfinished){
    .chunks = hw_id_tree_new (chunk_free),
    .backlogs = g_hash_table_new_full (NULL, NULL, NULL, backlog_free),
    .slots = g_ptr_array_new (),
    .free_slots = g_array_new (FALSE, FALSE, sizeof (guint)),
  };
}

void
hw_unfinished_clear (HwUnfinished *self)
{
  g_tree_unref (self->chunks);
  hw_holdings_clear (&self->principals);
  g_hash_table_unref (self->backlogs);
  g_ptr_array_unref (self->slots);
  g_array_unref (self->free_slots);
  g_free (self->buckets);
}

const char *
hw_topic_get_lane (const char *topic, guint depth, char buffer[HW_TOPIC_MAX + 1])
{
  for (const char *at = topic; depth > 0 && (at = strchr (at, '.')) != NULL; at++)
    if (--depth == 0)
      {
        g_strlcpy (buffer, topic, MIN (at - topic, HW_TOPIC_MAX) + 1);
        return buffer;
      }
  return topic;
}

guint16
hw_unfinished_get_bucket (const char *topic, guint depth)
{
  char buffer[HW_TOPIC_MAX + 1];

  return g_str_hash (hw_topic_get_lane (topic, depth, buffer)) % BUCKETS;
}

void
hw_unfinished_set_depth (HwUnfinished *self, guint depth)
{
  self->depth = depth;
  self->has_had_depth |= depth > 0;
}

static void
count_in_bucket (HwUnfinished *self, const Entry *entry, int sign)
{
  if (self->buckets != NULL)
    self->buckets[entry->bucket] += (guint64) (sign * ((gint64) entry->size + 1));
}

static guint64
get_bit (guint64 id)
{
  return G_GUINT64_CONSTANT (1) << id % CHUNK_IDS;
}

/* Returns: where the entry of @id is, or would be. */
static Entry *
get_entry (const Chunk *self, guint64 id)
{
  return self->entries + __builtin_popcountll (self->present & (get_bit (id) - 1));
}

static guint
count_entries (const Chunk *self)
{
  return (guint) __builtin_popcountll (self->present);
}

static void
set_present (HwUnfinished *self, Chunk *chunk, guint64 present)
{
  self->n_runs -= (guint) __builtin_popcountll (chunk->present & ~(chunk->present << 1));
  self->n_runs += (guint) __builtin_popcountll (present & ~(present << 1));
  chunk->present = present;
}

static void
resize (Chunk *self, guint capacity)
{
  self->entries = g_renew (Entry, self->entries, capacity);
  self->capacity = capacity;
}

static Backlog *
ensure_backlog (HwUnfinished *self, HwPrincipal *principal)
{
  Backlog *backlog = g_hash_table_lookup (self->backlogs, principal);
  GArray *free_slots = self->free_slots;

  if (backlog != NULL)
    return backlog;
  backlog = g_new (Backlog, 1);
  *backlog = (Backlog){ hw_principal_ref (principal), { principal->name }, self->slots->len };
  if (free_slots->len > 0)
    {
      backlog->slot = g_array_index (free_slots, guint, free_slots->len - 1);
      g_array_set_size (free_slots, free_slots->len - 1);
      self->slots->pdata[backlog->slot] = backlog;
    }
  else
    g_ptr_array_add (self->slots, backlog);
  g_hash_table_insert (self->backlogs, principal, backlog);
  return backlog;
}

gboolean
hw_unfinished_ref (HwUnfinished *self, const HwEvent *event)
{
  guint64 first_id = event->id - event->id % CHUNK_IDS;
  Chunk *chunk = g_tree_lookup (self->chunks, &first_id);
  Backlog *backlog;
  Entry *entry;

  if (chunk == NULL)
    {
      chunk = g_new (Chunk, 1);
      *chunk = (Chunk){ .first_id = first_id, .entries = g_new (Entry, 4), .capacity = 4 };
      g_tree_insert (self->chunks, &chunk->first_id, chunk);
    }
  if ((chunk->present & get_bit (event->id)) != 0)
    {
      entry = get_entry (chunk, event->id);
      entry->ref_count++;
      count_in_bucket (self, entry, -1);
      entry->bucket = hw_unfinished_get_bucket (hw_event_get_topic (event), self->depth);
      count_in_bucket (self, entry, 1);
      return FALSE;
    }
  if (count_entries (chunk) == chunk->capacity)
    resize (chunk, chunk->capacity * 2);
  backlog = ensure_backlog (self, event->principal);
  entry = get_entry (chunk, event->id);
  memmove (entry + 1, entry,
           (gsize) (chunk->entries + count_entries (chunk) - entry) * sizeof *entry);
  *entry = (Entry){ .size = hw_event_get_size (event),
                    .ref_count = 1,
                    .slot = backlog->slot,
                    .bucket = hw_unfinished_get_bucket (hw_event_get_topic (event), self->depth) };
  count_in_bucket (self, entry, 1);
  set_present (self, chunk, chunk->present | get_bit (event->id));
  hw_holdings_set (&self->principals, &backlog->bytes,
                   backlog->bytes.amount + hw_event_get_size (event) + 1);
  self->bytes += hw_event_get_size (event);
  self->n_events++;
  return TRUE;
}

gboolean
hw_unfinished_unref (HwUnfinished *self, guint64 id, gsize *size)
{
  guint64 first_id = id - id % CHUNK_IDS;
  Chunk *chunk = g_tree_lookup (self->chunks, &first_id);
  Entry *entry = get_entry (chunk, id);
  Backlog *backlog = self->slots->pdata[entry->slot];

  g_assert ((chunk->present & get_bit (id)) != 0);
  *size = entry->size;
  if (--entry->ref_count > 0)
    return FALSE;
  count_in_bucket (self, entry, -1);
  set_present (self, chunk, chunk->present & ~get_bit (id));
  memmove (entry, entry + 1,
           (gsize) (chunk->entries + count_entries (chunk) - entry) * sizeof *entry);
  if (chunk->present == 0)
    g_tree_remove (self->chunks, &first_id);
  else if (count_entries (chunk) <= chunk->capacity / 8)
    resize (chunk, chunk->capacity / 4);
  self->n_events--;
  self->bytes -= *size;
  hw_holdings_set (&self->principals, &backlog->bytes, backlog->bytes.amount - *size - 1);
  if (backlog->bytes.amount > 0)
    return TRUE;
  g_array_append_val (self->free_slots, backlog->slot);
  g_hash_table_remove (self->backlogs, backlog->principal);
  return TRUE;
}

HwUnfinishedEvent
hw_unfinished_next (const HwUnfinished *self, guint64 id)
{
  const Chunk *chunk = hw_id_tree_next (self->chunks, id - id % CHUNK_IDS);
  const Entry *entry;

  if (chunk != NULL && chunk->first_id < id && chunk->present >> id % CHUNK_IDS == 0)
    chunk = hw_id_tree_next (self->chunks, id);
  if (chunk == NULL)
    return (HwUnfinishedEvent){ G_MAXUINT64 };
  id = MAX (id, chunk->first_id);
  id += (guint) __builtin_ctzll (chunk->present >> id % CHUNK_IDS);
  entry = get_entry (chunk, id);
  return (HwUnfinishedEvent){ .id = id,
                              .size = entry->size,
                              .principal =
                                ((const Backlog *) self->slots->pdata[entry->slot])->principal,
                              .bucket = entry->bucket };
}

guint64
hw_unfinished_previous (const HwUnfinished *self, guint64 id)
{
  const Chunk *chunk = hw_id_tree_previous (self->chunks, id);
  guint64 present = chunk != NULL ? chunk->present : 0;

  if (chunk != NULL && id - chunk->first_id < CHUNK_IDS)
    present &= (get_bit (id) << 1) - 1;
  if (chunk != NULL && present == 0)
    return chunk->first_id > 0 ? hw_unfinished_previous (self, chunk->first_id - 1) : 0;
  return chunk != NULL ? chunk->first_id + CHUNK_IDS - 1 - (guint) __builtin_clzll (present) : 0;
}

guint64
hw_unfinished_skip_down (const HwUnfinished *self, guint64 id, guint64 min_id, guint n_refs)
{
  const Chunk *chunk = NULL;

  for (; id > min_id; id--)
    {
      if (chunk == NULL || id < chunk->first_id)
        chunk = g_tree_lookup (self->chunks, &(guint64){ id - id % CHUNK_IDS });
      if (chunk == NULL || (chunk->present & get_bit (id)) == 0 ||
          get_entry (chunk, id)->ref_count < n_refs)
        break;
    }
  return id;
}

guint64
hw_unfinished_get_backlog (const HwUnfinished *self, const HwPrincipal *principal)
{
  const Backlog *backlog = g_hash_table_lookup (self->backlogs, principal);

  if (principal == NULL)
    return self->bytes + self->n_events;
  return backlog != NULL ? backlog->bytes.amount : 0;
}

const guint64 *
hw_unfinished_get_buckets (HwUnfinished *self)
{
  if (self->buckets != NULL)
    return self->buckets;
  self->buckets = g_new0 (guint64, BUCKETS);
  for (GTreeNode *at = g_tree_node_first (self->chunks); at != NULL; at = g_tree_node_next (at))
    {
      const Chunk *chunk = g_tree_node_value (at);

      for (guint i = 0, n = count_entries (chunk); i < n; i++)
        self->buckets[chunk->entries[i].bucket] += chunk->entries[i].size + 1;
    }
  return self->buckets;
}

guint64
hw_unfinished_measure (const HwUnfinished *self)
{
  return self->n_events * sizeof (Entry) + (guint64) g_tree_nnodes (self->chunks) * CHUNK_BYTES +
         (guint64) g_hash_table_size (self->backlogs) * BACKLOG_BYTES +
         (self->buckets != NULL ? BUCKETS * sizeof *self->buckets : 0);
}
