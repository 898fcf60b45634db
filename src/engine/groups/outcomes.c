/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A finished job counts as done unless the group has marked its id, so a plain success costs
 * nothing to remember. The marks are dropped with their events. A mark also tells a scan, and the
 * backlog, that a job has been cancelled ahead of its turn. */
#include "config.h"

#include "engine/groups/private.h"

#include <string.h>

#define SWEPT_PER_TICK 1024

/* Indexed by HwMark. */
static const char letters[] = "-dcl";

static HwMark
get_mark (const HwMarkChunk *self, guint64 id)
{
  return self->bits[id % HW_MARK_CHUNK_IDS / 4] >> id % 4 * 2 & 3;
}

/* The text has a letter for each mark, after its distance from the one before unless that is 1. */
static char *
print_chunk (const HwGroupRecord *record)
{
  const HwMarkChunk *self = (const HwMarkChunk *) record;
  GString *text = g_string_new (NULL);

  for (guint i = 0, last = 0; i < HW_MARK_CHUNK_IDS; i++)
    if (get_mark (self, i) != HW_MARK_NONE)
      {
        if (i - last != 1)
          g_string_append_printf (text, "%u", i - last);
        g_string_append_c (text, letters[get_mark (self, i)]);
        last = i;
      }
  return g_string_free (text, FALSE);
}

static const HwGroupRecordKind chunk_kind = { "marks", print_chunk };

HwMarkChunk *
hw_group_find_marks (HwGroup *self, guint64 id)
{
  guint64 first_id = id - id % HW_MARK_CHUNK_IDS;

  if (self->last_marks == NULL || self->last_marks->record.number != first_id)
    self->last_marks = g_tree_lookup (self->marks, &first_id);
  return self->last_marks;
}

HwMark
hw_group_get_mark (HwGroup *self, guint64 id)
{
  const HwMarkChunk *chunk = hw_group_find_marks (self, id);

  return chunk != NULL ? get_mark (chunk, id) : HW_MARK_NONE;
}

static HwMarkChunk *
add_mark (HwGroup *self, guint64 id, HwMark mark)
{
  HwMarkChunk *chunk = hw_group_find_marks (self, id);

  if (chunk == NULL)
    {
      chunk = g_new0 (HwMarkChunk, 1);
      chunk->record = (HwGroupRecord){ id - id % HW_MARK_CHUNK_IDS, &chunk_kind };
      g_tree_insert (self->marks, &chunk->record.number, chunk);
    }
  if (get_mark (chunk, id) != HW_MARK_NONE)
    return chunk;
  chunk->bits[id % HW_MARK_CHUNK_IDS / 4] |= (guint8) (mark << id % 4 * 2);
  chunk->n_marks++;
  self->n_marks++;
  return chunk;
}

/* Only a cancellation must be remembered. Without budget, other outcomes become unknown. */
void
hw_group_mark (HwGroup *self, guint64 id, HwMark mark)
{
  if (self->is_deleted || (mark == HW_MARK_DONE && id > self->unknown_id) ||
      (mark == HW_MARK_LOST && id <= self->unknown_id))
    return;
  if (mark == HW_MARK_CANCELLED || hw_group_find_marks (self, id) != NULL ||
      hw_group_afford (self, hw_group_measure_marks (self, 1, 1), HW_PRIORITY_OPTIONAL, NULL))
    hw_group_touch_record (self, &add_mark (self, id, mark)->record);
  else
    self->unknown_id = MAX (self->unknown_id, id);
}

void
hw_group_remove_marks (HwGroup *self, HwMarkChunk *chunk)
{
  hw_group_delete_record (self, &chunk->record);
  self->n_marks -= chunk->n_marks;
  self->last_marks = NULL;
  g_tree_remove (self->marks, &(guint64){ chunk->record.number });
}

/* Above the ack floor, a scan would take an unmarked event for a job. So the store must have
 * deleted all events of the chunk, which it has not while another group holds one. */
static gboolean
is_needed (const HwGroup *self, const HwMarkChunk *chunk)
{
  const HwGroups *groups = self->groups;
  guint64 end_id = chunk->record.number + HW_MARK_CHUNK_IDS;

  if (chunk->n_skipped > 0)
    return TRUE;
  return end_id > self->ack_floor + 1 &&
         (end_id > MIN (groups->examined_id, groups->log->undeleted_id) ||
          groups->released->len > 0 ||
          hw_unfinished_next (&groups->unfinished, chunk->record.number).id < end_id);
}

void
hw_group_sweep_marks (HwGroup *self)
{
  guint64 first_kept = hw_groups_get_first_kept (self->groups);

  for (guint i = 0; i < SWEPT_PER_TICK && !self->is_scanning; i++)
    {
      HwMarkChunk *chunk = hw_id_tree_next (self->marks, self->swept_id);

      if (chunk == NULL || chunk->record.number + HW_MARK_CHUNK_IDS > first_kept)
        {
          self->swept_id = 0;
          return;
        }
      self->swept_id = chunk->record.number + 1;
      if (!is_needed (self, chunk))
        hw_group_remove_marks (self, chunk);
    }
}

gboolean
hw_group_load_marks (HwGroup *self, guint64 first_id, const char *text)
{
  for (guint64 offset = 0; *text != '\0'; text++)
    {
      char *end = (char *) text;
      guint64 step = g_ascii_isdigit (*text) ? g_ascii_strtoull (text, &end, 10) : 1;
      const char *letter = *end != '\0' ? strchr (letters + 1, *end) : NULL;

      if (letter == NULL || step >= HW_MARK_CHUNK_IDS - offset)
        return FALSE;
      offset += step;
      add_mark (self, first_id + offset, (HwMark) (letter - letters))->record.is_saved =
        self->groups->is_durable;
      text = end;
    }
  return TRUE;
}

/* --- Waiting callers ------------------------------------------------------------------------- */

void
hw_group_notify (HwGroup *self, guint64 id, HwJobStatus status)
{
  GList *watches =
    g_hash_table_size (self->watches) > 0 ? g_hash_table_lookup (self->watches, &id) : NULL;

  if (watches != NULL)
    g_hash_table_remove (self->watches, &id);
  for (GList *at = watches; at != NULL; at = at->next)
    {
      HwJobWatch *watch = at->data;

      watch->status = status;
      if (--*watch->n_unfinished == 0)
        self->groups->has_news = TRUE;
    }
  self->groups->has_news |= self->groups->waiters.length > 0 && hw_group_is_empty (self);
  if (self->groups->has_news)
    hw_groups_wake (self->groups);
}

/* The key of an entry points into its first watch. */
static void
set_watches (HwGroup *self, guint64 id, GList *watches)
{
  g_hash_table_remove (self->watches, &id);
  if (watches != NULL)
    g_hash_table_insert (self->watches, &((HwJobWatch *) watches->data)->id, watches);
}

void
hw_job_watch_start (HwJobWatch *self)
{
  self->link.data = self;
  set_watches (self->group, self->id,
               g_list_concat (&self->link, g_hash_table_lookup (self->group->watches, &self->id)));
  (*self->n_unfinished)++;
}

void
hw_job_watch_stop (HwJobWatch *self)
{
  if (self->status >= HW_STATUS_DONE)
    return;
  if (self->link.prev == NULL)
    set_watches (self->group, self->id, self->link.next);
  self->link.next = g_list_remove_link (NULL, &self->link);
  self->status = HW_STATUS_UNKNOWN;
  (*self->n_unfinished)--;
}
