/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/error.h"
#include "engine/groups/private.h"

#include <string.h>

#define SCAN_EVENTS_PER_TURN 2048

/* Publishes wait this long for the backlogs to be counted. */
#define DEFER_US ((gint64) 20 * G_USEC_PER_SEC)

static HwGroup *
group_at (const HwGroups *self, guint index)
{
  return g_ptr_array_index (self->list, index);
}

/* --- The scan -------------------------------------------------------------------------------- */

/* Returns: the first event that a group or the quota has yet to examine. */
static guint64
get_scan_start (const HwGroups *self)
{
  guint64 id = self->quota.next_id;

  for (guint i = 0; i < self->list->len; i++)
    id = MIN (id, group_at (self, i)->next_id);
  return id;
}

/* Passes @event to those who wait for it. They have come as far as @from_id, and the log has no
 * event in between. */
static void
feed (HwGroups *self, HwEvent *event, guint64 from_id)
{
  for (guint i = 0; i < self->list->len; i++)
    if (group_at (self, i)->next_id >= from_id && group_at (self, i)->next_id <= event->id)
      hw_group_feed (group_at (self, i), event);
  if (self->quota.next_id >= from_id && self->quota.next_id <= event->id)
    hw_quota_feed (self, event);
}

static void
on_scanner_ready (gpointer self)
{
  hw_groups_wake (self);
}

static void
end_scan (HwGroups *self)
{
  for (guint i = 0; i < self->list->len; i++)
    if (group_at (self, i)->is_scanning || group_at (self, i)->next_id <= self->log->last_id)
      hw_group_end_scan (group_at (self, i));
  if (self->quota.backlogs != NULL)
    self->quota.next_id = self->log->last_id + 1;
  g_clear_pointer (&self->quota.counted, g_hash_table_unref);
  hw_log_reader_clear (&self->scanner);
  self->scan_id = G_MAXUINT64;
}

/* One pass over the log serves all who are behind. Returns: TRUE if it needs another turn. */
static gboolean
scan (HwGroups *self)
{
  guint64 id = get_scan_start (self);

  if (id < self->scan_id)
    {
      hw_log_reader_clear (&self->scanner);
      hw_log_reader_init (&self->scanner, self->log, on_scanner_ready, self);
    }
  self->scan_id = id;
  self->scanner.reads_held = self->is_durable;
  for (guint n = 0; id <= self->log->last_id; n++)
    {
      HwEvent *event;

      if (n == SCAN_EVENTS_PER_TURN)
        return TRUE;
      event = hw_log_reader_next (&self->scanner, &id);
      if (event == NULL && hw_log_reader_is_waiting (&self->scanner))
        return FALSE;
      if (event != NULL)
        feed (self, event, 0);
    }
  end_scan (self);
  return FALSE;
}

/* --- Running --------------------------------------------------------------------------------- */

/* Returns: the id below which retention has removed all events. */
static guint64
get_first_kept (const HwGroups *self)
{
  guint64 first_id = hw_log_get_first_id (self->log);

  return first_id > 0 ? first_id : self->log->last_id + 1;
}

static void
on_work (gpointer owner, HwInstant now)
{
  HwGroups *self = g_rc_box_acquire (owner);
  gboolean has_more = scan (self);

  hw_groups_fit_copies (self);
  for (guint i = 0; i < self->list->len; i++)
    {
      HwGroup *group = group_at (self, i);

      hw_group_dispatch (group);
      if (!group->is_scanning)
        has_more |= hw_group_evacuate (group, get_first_kept (self));
    }
  /* A publisher's callback may close the bus. */
  has_more |= hw_quota_resume (self, now);
  /* A task that is not due yet runs only after the main loop has had a turn. */
  if (has_more && !self->is_closed)
    hw_tasks_add (self->tasks, &self->work, now.monotonic_us + 1, on_work, self);
  hw_groups_unref (self);
}

void
hw_groups_wake (HwGroups *self)
{
  if (!hw_timer_is_set (&self->work.timer) && !self->is_closed)
    hw_tasks_add (self->tasks, &self->work, 0, on_work, self);
}

void
hw_groups_offer (HwGroups *self, HwEvent *event, gboolean is_seed, HwInstant now)
{
  self->tasks->now = now;
  if (!is_seed)
    feed (self, event, event->id);
  for (guint i = 0; is_seed && i < self->list->len; i++)
    if (group_at (self, i)->next_id == event->id)
      group_at (self, i)->next_id++;
  if (self->is_durable && self->log->first_id > self->log->hold_id && self->list->len > 0)
    hw_groups_wake (self);
}

void
hw_groups_rescue (HwGroups *self, HwEvent *event)
{
  feed (self, event, 0);
  for (guint i = 0; i < self->list->len; i++)
    while (hw_group_evacuate (group_at (self, i), event->id + 1))
      continue;
}

void
hw_groups_tick (HwGroups *self, HwInstant now)
{
  self->tasks->now = now;
  for (guint i = 0; i < self->list->len; i++)
    {
      HwGroup *group = group_at (self, i);

      hw_group_log_losses (group, now);
      if (group->next_id - 1 > group->seen_id)
        hw_group_touch (group);
      if (!group->has_used_cache && !hw_log_reader_is_waiting (&group->cache.reader))
        hw_log_cache_clear (&group->cache);
      group->has_used_cache = FALSE;
    }
  if (self->list->len > 0 && get_first_kept (self) > hw_groups_get_first_needed (self))
    hw_groups_wake (self);
  if (self->quota.deferred.length > 0)
    {
      g_autoptr (GError) error =
          g_error_new (HW_ERROR, HW_ERROR_UNAVAILABLE,
                       "the backlog of bus \"%s\" is still being read from the disk; try again",
                       self->log->name);

      hw_quota_refuse (&self->quota, now.monotonic_us - DEFER_US, error);
    }
}

guint64
hw_groups_get_first_needed (const HwGroups *self)
{
  guint64 id = G_MAXUINT64;

  /* Until a queue has a group, all its events are jobs of the group to come. */
  if (self->list->len == 0 && self->log->options.when_full == HW_WHEN_FULL_REFUSE)
    return 1;
  for (guint i = 0; i < self->list->len; i++)
    id = MIN (id, hw_group_get_first_needed (group_at (self, i)));
  return id;
}

void
hw_groups_configure (HwGroups *self, const HwBusOptions *options)
{
  gboolean is_durable =
    self->log->options.storage == HW_STORAGE_DURABLE && self->log->store != NULL;
  gboolean has_quota = self->log->options.when_full == HW_WHEN_FULL_REFUSE;

  if (is_durable != self->is_durable)
    {
      self->is_durable = is_durable;
      for (guint i = 0; i < self->list->len; i++)
        hw_group_touch_all (group_at (self, i));
    }
  if (has_quota != (self->quota.backlogs != NULL))
    hw_quota_recount (self);
  hw_groups_flush (self);
  /* The store applies a new retention before the change has ended. */
  if (options->when_full == HW_WHEN_FULL_REFUSE && self->list->len == 0)
    self->log->hold_id = 1;
  hw_groups_wake (self);
}

/* --- The groups ------------------------------------------------------------------------------ */

const GPtrArray *
hw_groups_list (const HwGroups *self)
{
  return self->list;
}

HwGroup *
hw_groups_find (const HwGroups *self, const char *name)
{
  for (guint i = 0; i < self->list->len; i++)
    if (strcmp (group_at (self, i)->name, name) == 0)
      return group_at (self, i);
  return NULL;
}

void
hw_groups_insert (HwGroups *self, HwGroup *group)
{
  guint index = 0;

  while (index < self->list->len && strcmp (group_at (self, index)->name, group->name) < 0)
    index++;
  g_ptr_array_insert (self->list, (gint) index, group);
}

HwGroup *
hw_groups_add (
  HwGroups *self, const char *name, const HwGroupOptions *options, guint32 account, HwInstant now)
{
  HwGroup *group = hw_group_new (self, name, options);
  guint64 first_id = get_first_kept (self);

  self->tasks->now = now;
  if (self->list->len == 0)
    first_id = MIN (first_id, hw_groups_get_first_needed (self));
  group->account = account;
  group->seen_id = self->log->last_id;
  group->start_id = group->floor =
    group->options.from == HW_FROM_NOW ? self->log->last_id : first_id - 1;
  group->next_id = group->floor + 1;
  hw_groups_insert (self, group);
  hw_quota_recount (self);
  hw_group_save_definition (group);
  /* A short log is counted before the creator sees the group. */
  scan (self);
  return group;
}

void
hw_groups_delete (HwGroups *self, HwGroup *group, HwInstant now)
{
  g_autoptr (GError) error =
               g_error_new (HW_ERROR, HW_ERROR_NO_SUCH_GROUP,
                            "group \"%s\" of bus \"%s\" was deleted", group->name, self->log->name);

  self->tasks->now = now;
  hw_group_end_takes (group, error);
  hw_group_delete_records (group);
  g_ptr_array_remove (self->list, group);
  hw_group_free (group);
  hw_quota_recount (self);
  hw_groups_flush (self);
}

void
hw_groups_resume (HwGroups *self, HwInstant now)
{
  self->tasks->now = now;
  for (guint i = 0; i < self->list->len; i++)
    {
      HwGroup *group = group_at (self, i);

      group->next_id = hw_group_get_first_needed (group);
      if (!group->has_progress)
        hw_group_count_unknown_loss (group);
    }
  hw_groups_configure (self, &self->log->options);
}

/* --- Construction ---------------------------------------------------------------------------- */

HwGroups *
hw_groups_new (HwLog *log,
               HwTasks *tasks,
               HwMetrics *metrics,
               void (*publish) (HwBus *bus, HwBatch *batch, HwInstant now))
{
  HwGroups *self = g_rc_box_new0 (HwGroups);

  self->log = hw_log_ref (log);
  self->tasks = tasks;
  self->metrics = metrics;
  self->publish = publish;
  self->list = g_ptr_array_new ();
  self->is_durable = log->options.storage == HW_STORAGE_DURABLE && log->store != NULL;
  hw_copies_init (&self->copies);
  hw_quota_init (&self->quota);
  hw_log_reader_init (&self->scanner, log, on_scanner_ready, self);
  return self;
}

/* The groups stay until the bus goes, because a stop saves those in memory later. */
void
hw_groups_close (HwGroups *self, const GError *error, gboolean is_kept)
{
  g_autoptr (GError) stopping =
               g_error_new_literal (HW_ERROR, HW_ERROR_UNAVAILABLE, "headwayd is stopping");

  if (self->is_closed)
    return;
  for (guint i = 0; i < self->list->len; i++)
    {
      HwGroup *group = group_at (self, i);

      hw_group_end_takes (group, is_kept ? stopping : error);
      group->next_log_us = 0;
      hw_group_log_losses (group, self->tasks->now);
      group->is_dirty |= group->next_id - 1 > group->seen_id;
    }
  if (is_kept)
    hw_groups_flush (self);
  self->is_closed = TRUE;
  for (guint i = 0; i < self->list->len; i++)
    hw_group_suspend (group_at (self, i));
  hw_tasks_cancel (self->tasks, &self->work);
  hw_tasks_cancel (self->tasks, &self->flush);
  hw_log_reader_clear (&self->scanner);
  hw_quota_refuse (&self->quota, G_MAXINT64, error);
}

static void
groups_clear (gpointer data)
{
  HwGroups *self = data;

  for (guint i = 0; i < self->list->len; i++)
    hw_group_free (group_at (self, i));
  g_ptr_array_unref (self->list);
  hw_copies_clear (&self->copies);
  hw_quota_clear (&self->quota);
  hw_log_unref (self->log);
}

void
hw_groups_unref (HwGroups *self)
{
  g_rc_box_release_full (self, groups_clear);
}
