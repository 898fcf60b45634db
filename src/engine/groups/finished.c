/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/finished.h"

#include "engine/groups/costs.h"
#include "engine/groups/held.h"

#include <string.h>

#define SWEPT_PER_TICK 1024

typedef struct _HwFinishedChunk
{
  HwGroupRecord record; /* its number is the first id */
  guint8 bits[HW_FINISHED_CHUNK_IDS / 4];
  guint n_ids;
  guint n_pinned; /* the marks whose jobs still have an entry in a backlog */
} Chunk;

/* Indexed by HwJobEnd. */
static const char letters[] = "-dcl";

static HwJobEnd
get_end (const Chunk *self, guint64 id)
{
  return self->bits[id % HW_FINISHED_CHUNK_IDS / 4] >> id % 4 * 2 & 3;
}

/* The text has one letter for each mark. The distance from the previous marked id precedes the
 * letter, unless it is 1. */
static char *
print_chunk (const HwGroupRecord *record)
{
  const Chunk *self = (const Chunk *) record;
  GString *text = g_string_new (NULL);

  for (guint i = 0, last = 0; i < HW_FINISHED_CHUNK_IDS; i++)
    if (get_end (self, i) != HW_END_NONE)
      {
        if (i - last != 1)
          g_string_append_printf (text, "%u", i - last);
        g_string_append_c (text, letters[get_end (self, i)]);
        last = i;
      }
  return g_string_free (text, FALSE);
}

static const HwGroupRecordKind chunk_kind = { "marks", print_chunk };

/* Returns: (nullable). */
static Chunk *
find (HwFinished *self, guint64 id)
{
  guint64 first_id = id - id % HW_FINISHED_CHUNK_IDS;

  if (self->last == NULL || self->last->record.number != first_id)
    self->last = g_tree_lookup (self->chunks, &first_id);
  return self->last;
}

HwJobEnd
hw_finished_get (HwFinished *self, guint64 id)
{
  const Chunk *chunk = find (self, id);

  return chunk != NULL ? get_end (chunk, id) : HW_END_NONE;
}

static HwGroupRecord *
add (HwGroup *group, guint64 id, HwJobEnd end)
{
  Chunk *chunk = find (group->finished, id);

  if (chunk == NULL)
    {
      chunk = g_new0 (Chunk, 1);
      chunk->record = (HwGroupRecord){ id - id % HW_FINISHED_CHUNK_IDS, &chunk_kind };
      g_tree_insert (group->finished->chunks, &chunk->record.number, chunk);
    }
  if (get_end (chunk, id) != HW_END_NONE)
    return &chunk->record;
  chunk->bits[id % HW_FINISHED_CHUNK_IDS / 4] |= (guint8) (end << id % 4 * 2);
  hw_costs_add (group->costs, HW_COST_CHUNKS, chunk->n_ids++ == 0, 1);
  return &chunk->record;
}

/* If the budget has no room for a mark that is not required, the outcome becomes unknown
 * instead. */
gboolean
hw_group_record_end (HwGroup *self, guint64 id, HwJobEnd end, HwNeed need)
{
  gboolean is_implied = end == (id > self->finished->unknown_id ? HW_END_DONE : HW_END_LOST);

  self->finished->last_id = MAX (self->finished->last_id, id);
  if (self->is_deleted || (is_implied && need == HW_NEED_NONE))
    return FALSE;
  if (need != HW_NEED_REQUIRED && find (self->finished, id) == NULL &&
      !hw_group_afford (self, HW_COST_CHUNKS, 1, 1, HW_PRIORITY_OPTIONAL, NULL))
    {
      hw_finished_doubt (self->finished, is_implied ? 0 : id);
      return FALSE;
    }
  hw_group_touch_record (self, add (self, id, end));
  return TRUE;
}

void
hw_finished_pin (HwFinished *self, guint64 id, int sign)
{
  find (self, id)->n_pinned += sign;
}

void
hw_finished_doubt (HwFinished *self, guint64 id)
{
  self->unknown_id = MAX (self->unknown_id, id);
}

/* @chunk: (nullable). */
static gboolean
remove_chunk (HwGroup *group, Chunk *chunk)
{
  if (chunk == NULL)
    return FALSE;
  hw_group_delete_record (group, &chunk->record);
  hw_group_touch (group);
  hw_costs_add (group->costs, HW_COST_CHUNKS, -1, -(gint64) chunk->n_ids);
  group->finished->last = NULL;
  return g_tree_remove (group->finished->chunks, &(guint64){ chunk->record.number });
}

gboolean
hw_group_remove_finished (HwGroup *self)
{
  return remove_chunk (self, hw_tree_peek (self->finished->chunks));
}

/* Whether @chunk has to stay although retention has passed its ids. Above the ack floor, a scan
 * would take an event without a mark for a job. The chunk can therefore go only when the store has
 * deleted all its events, which does not happen while another group holds one of them. */
static gboolean
is_needed (const HwGroups *groups, const Chunk *chunk, guint64 ack_floor)
{
  guint64 end_id = chunk->record.number + HW_FINISHED_CHUNK_IDS;

  if (chunk->n_pinned > 0)
    return TRUE;
  return end_id > ack_floor + 1 &&
         (end_id > MIN (groups->held->examined_id, groups->log->jobs.undeleted_id) ||
          groups->flushes->released->len > 0 ||
          hw_unfinished_next (&groups->unfinished, chunk->record.number).id < end_id);
}

void
hw_group_sweep_finished (HwGroup *self, guint64 ack_floor)
{
  guint64 first_kept = hw_groups_get_first_kept (self->groups);

  for (guint i = 0; i < SWEPT_PER_TICK; i++)
    {
      Chunk *chunk = hw_id_tree_next (self->finished->chunks, self->finished->swept_id);

      if (chunk == NULL || chunk->record.number + HW_FINISHED_CHUNK_IDS > first_kept)
        {
          self->finished->swept_id = 0;
          return;
        }
      self->finished->swept_id = chunk->record.number + 1;
      if (!is_needed (self->groups, chunk, ack_floor))
        remove_chunk (self, chunk);
    }
}

gboolean
hw_group_load_finished (HwGroup *self, guint64 first_id, const char *text)
{
  for (guint64 offset = 0; *text != '\0'; text++)
    {
      char *end = (char *) text;
      guint64 step = g_ascii_isdigit (*text) ? g_ascii_strtoull (text, &end, 10) : 1;
      const char *letter = *end != '\0' ? strchr (letters + 1, *end) : NULL;

      if (letter == NULL || step >= HW_FINISHED_CHUNK_IDS - offset)
        return FALSE;
      offset += step;
      hw_group_load_record (self, add (self, first_id + offset, (HwJobEnd) (letter - letters)));
      text = end;
    }
  return TRUE;
}
