/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/changes.h"

#include "engine/groups/costs.h"
#include "engine/log/store.h"

#include <string.h>

/* A record counts once more toward the limit of a slice for each RECORD_BYTES of its text. */
#define RECORD_BYTES 256

void
hw_groups_schedule_flush (HwGroups *self, gint64 delay_us)
{
  if (!self->is_stopped)
    hw_groups_schedule (self, &self->flush, self->tasks->now.monotonic_us + delay_us);
}

guint64
hw_groups_await_flush (HwGroups *self, gint64 delay_us)
{
  hw_groups_schedule_flush (self, delay_us);
  return self->flushes->awaited = self->flushes->n_begun + 1;
}

gboolean
hw_groups_poll_commit (HwGroups *self, guint64 flush)
{
  if (flush <= self->flushes->n_committed)
    return TRUE;
  if (self->flushes->awaited < flush || self->flushes->awaited <= self->flushes->n_answered)
    hw_groups_await_flush (self, HW_FLUSH_US);
  return FALSE;
}

gboolean
hw_groups_may_slice (const HwGroups *self)
{
  return self->flushes->n_answered >= self->flushes->slice;
}

void
hw_groups_end_slice (HwGroups *self)
{
  self->flushes->slice = self->flushes->n_begun + 1;
  /* With a delay of 1 µs the flush is not due yet, so the main loop gets a turn before it. */
  hw_groups_schedule_flush (self, 1);
}

void
hw_group_touch (HwGroup *self)
{
  HwChanges *changes = self->changes;
  gboolean is_large = MIN (changes->job_ids->len, self->costs->n[HW_COST_JOBS]) +
                        changes->records.length + self->groups->flushes->obsolete->len >=
                      HW_SLICE_JOBS;

  changes->is_dirty = TRUE;
  hw_groups_schedule_flush (self->groups, is_large && self->groups->is_durable ? 1 : HW_FLUSH_US);
}

static gboolean
has_records (const HwGroup *self)
{
  return (self->groups->is_durable || self->groups->flushes->is_saving) && !self->groups->is_closed;
}

void
hw_group_touch_record (HwGroup *self, HwGroupRecord *record)
{
  if (record->dirty_link.data == NULL && record->kind != NULL && has_records (self))
    {
      record->dirty_link.data = record;
      g_queue_push_tail_link (&self->changes->records, &record->dirty_link);
    }
  hw_group_touch (self);
}

gboolean
hw_group_touch_job (HwGroup *self, guint64 id)
{
  if (!has_records (self) || self->is_deleted)
    return FALSE;
  g_array_append_val (self->changes->job_ids, id);
  return TRUE;
}

void
hw_group_load_record (HwGroup *self, HwGroupRecord *record)
{
  if (g_steal_pointer (&record->dirty_link.data) != NULL)
    g_queue_unlink (&self->changes->records, &record->dirty_link);
  record->is_saved = self->groups->is_durable;
}

/* Returns: (transfer full). */
static char *
name_record (const HwGroup *self, const HwGroupRecord *record)
{
  const HwGroupRecordKind *kind = record->kind;
  g_autofree char *key = kind->print_key != NULL
                           ? kind->print_key (record)
                           : g_strdup_printf ("%" G_GUINT64_FORMAT, record->number);

  return g_strconcat (self->name, *kind->name == '+' ? "" : " ", kind->name, " ", key, NULL);
}

void
hw_group_delete_record (HwGroup *self, HwGroupRecord *record)
{
  if (record->dirty_link.data != NULL)
    g_queue_unlink (&self->changes->records, &record->dirty_link);
  if (record->is_saved && has_records (self))
    g_ptr_array_add (self->groups->flushes->obsolete, name_record (self, record));
}

void
hw_group_delete_named (HwGroup *self, char *name)
{
  if (has_records (self))
    g_ptr_array_add (self->groups->flushes->obsolete, g_strjoin (" ", self->name, name, NULL));
  g_free (name);
}

void
hw_group_delete_head (HwGroup *self)
{
  hw_group_delete_named (self, g_strdup ("head"));
  if (!has_records (self))
    return;
  g_ptr_array_add (self->groups->flushes->obsolete, g_strconcat (self->name, HW_MORE_RECORD, NULL));
  g_ptr_array_add (self->groups->flushes->obsolete,
                   g_strconcat (self->name, HW_SETBACKS_RECORD, NULL));
}

/* The store may delete an event only in the commit that records its jobs as finished. The range is
 * therefore kept until the next flush. */
void
hw_groups_release_range (HwGroups *self, HwIdRange range)
{
  GArray *released = self->flushes->released;
  HwIdRange *last =
    released->len > 0 ? &g_array_index (released, HwIdRange, released->len - 1) : NULL;

  hw_log_release (self->log, range);
  if (!self->is_durable || self->is_closed)
    return;
  if (last != NULL && last->last_id + 1 == range.first_id)
    last->last_id = range.last_id;
  else
    g_array_append_val (released, range);
  hw_groups_schedule_flush (self, HW_FLUSH_US);
}

void
hw_groups_set_saving (HwGroups *self, gboolean is_saving)
{
  self->flushes->is_saving = is_saving;
  if (!is_saving && !self->is_durable)
    g_ptr_array_set_size (self->flushes->obsolete, 0);
}

gboolean
hw_groups_save_deletions (HwGroups *self, HwRecordFunc put, gpointer user_data)
{
  GPtrArray *names = self->flushes->obsolete;
  guint n = names->len;

  for (guint i = 0; i < n; i++)
    put (names->pdata[i], NULL, user_data);
  g_ptr_array_set_size (names, 0);
  return n > 0;
}

/* The store deletes whole rows below `hold_id` by itself, so it is told of releases only if
 * `hold_id` is below @examined_id. */
gboolean
hw_groups_put_releases (HwGroups *self, guint64 examined_id)
{
  HwLog *log = self->log;
  guint n = self->is_durable && log->jobs.hold_id < examined_id ? self->flushes->released->len : 0;

  for (guint i = 0; i < n; i++)
    {
      HwIdRange range = g_array_index (self->flushes->released, HwIdRange, i);

      if (range.first_id < log->jobs.hold_id)
        range = (HwIdRange){ 1, MAX (range.last_id, log->jobs.hold_id - 1) };
      hw_store_release (log->store, log, range);
    }
  g_array_set_size (self->flushes->released, 0);
  return n > 0;
}

void
hw_group_save_records (HwGroup *self, guint *budget, HwRecordFunc put, gpointer user_data)
{
  while (*budget > 0 && self->changes->records.length > 0)
    {
      HwGroupRecord *record =
        g_steal_pointer (&g_queue_pop_head_link (&self->changes->records)->data);
      g_autofree char *name = name_record (self, record);
      char *text = record->kind->print (record);

      *budget -= MIN (*budget, 1 + (guint) strlen (text) / RECORD_BYTES);
      put (name, text, user_data);
      record->is_saved = TRUE;
    }
}

guint64
hw_changes_pop_job (HwChanges *self)
{
  guint n = self->job_ids->len;
  guint64 id = n > 0 ? g_array_index (self->job_ids, guint64, n - 1) : 0;

  g_array_set_size (self->job_ids, n - MIN (n, 1));
  return id;
}

gboolean
hw_changes_pop_head (HwChanges *self)
{
  gboolean was_dirty = self->is_dirty;

  self->is_dirty = FALSE;
  return was_dirty;
}

typedef struct
{
  HwGroups *groups; /* owned */
  guint64 flush;
} Commit;

/* After an error, `n_committed` stays as it is. The takes of ordered groups that wait for this
 * flush then time out, and their workers ask again. */
static void
on_committed (const GError *error, gpointer user_data)
{
  g_autofree Commit *commit = user_data;
  HwGroups *groups = commit->groups;

  groups->flushes->n_answered = MAX (groups->flushes->n_answered, commit->flush);
  if (error == NULL)
    groups->flushes->n_committed = commit->flush;
  hw_groups_wake (groups);
  hw_groups_release (groups);
}

void
hw_groups_commit (HwGroups *self, gboolean has_changes)
{
  gboolean is_stored = self->is_durable && !self->is_closed;
  Commit commit = { self, ++self->flushes->n_begun };
  gboolean is_awaited =
    self->flushes->slice == commit.flush || self->flushes->awaited == commit.flush;
  Commit *awaited = is_awaited ? g_memdup2 (&commit, sizeof commit) : NULL;

  if (is_awaited)
    g_rc_box_acquire (self);
  if (is_stored && (has_changes || is_awaited))
    hw_store_commit (self->log->store, self->log, is_awaited ? on_committed : NULL, awaited);
  else if (is_awaited)
    on_committed (NULL, awaited);
}
