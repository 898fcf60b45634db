/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A new group, and each group after a start, finds its jobs by reading the log. */
#include "config.h"

#include "engine/groups/private.h"

static guint64
get_next_id (const HwGroups *self)
{
  guint64 id = self->counts_unclaimed ? self->unclaimed_id : G_MAXUINT64;

  for (guint i = 0; i < self->list->len; i++)
    id = MIN (id, ((const HwGroup *) self->list->pdata[i])->next_id);
  return id;
}

guint64
hw_groups_get_scan_start (const HwGroups *self)
{
  return MIN (get_next_id (self), self->unclaimed_id);
}

gboolean
hw_groups_need (const HwGroups *self, guint64 id)
{
  return id >= hw_groups_get_scan_start (self) ||
         hw_unfinished_next (&self->unfinished, id).id == id;
}

guint64
hw_groups_next_held (const HwGroups *self, guint64 id, guint64 *end_id)
{
  *end_id = MIN (hw_groups_get_first_kept (self), hw_groups_get_scan_start (self));
  return MIN (hw_unfinished_next (&self->unfinished, id).id, *end_id);
}

void
hw_groups_feed (HwGroups *self, HwEvent *event, guint64 from_id)
{
  for (guint i = 0; i < self->list->len; i++)
    {
      HwGroup *group = self->list->pdata[i];

      if (group->next_id >= from_id && group->next_id <= event->id)
        hw_group_feed (group, event);
    }
  if (self->counts_unclaimed && self->unclaimed_id >= from_id && self->unclaimed_id <= event->id)
    {
      self->unclaimed_id = event->id + 1;
      hw_groups_ref_event (self, event);
    }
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
    {
      HwGroup *group = self->list->pdata[i];

      if (group->is_scanning || group->next_id <= self->log->last_id)
        hw_group_end_scan (group);
    }
  if (self->counts_unclaimed)
    self->unclaimed_id = self->log->last_id + 1;
  self->is_scanning = FALSE;
  hw_log_reader_clear (&self->scanner);
  self->scan_id = G_MAXUINT64;
}

gboolean
hw_groups_scan (HwGroups *self)
{
  gboolean is_durable = hw_log_is_durable (self->log);
  guint64 id = get_next_id (self);

  if (id > self->log->last_id && !self->is_scanning)
    return FALSE;
  /* A reader cannot go back. */
  if (id < self->scan_id)
    {
      hw_log_reader_clear (&self->scanner);
      hw_log_reader_init (&self->scanner, self->log, on_scanner_ready, self);
    }
  self->scan_id = id;
  self->scanner.reads_held = is_durable;
  for (guint n = 0; id <= self->log->last_id; n += self->list->len / 8 + 1)
    {
      HwEvent *event = is_durable ? NULL : hw_log_next_held (self->log, id);

      if (n >= HW_SLICE_JOBS)
        return TRUE;
      if (event == NULL)
        event = hw_log_reader_next (&self->scanner, &id);
      if (event == NULL && hw_log_reader_is_waiting (&self->scanner))
        return FALSE;
      if (event == NULL)
        continue;
      hw_groups_feed (self, event, 0);
      self->scan_id = id = get_next_id (self);
    }
  end_scan (self);
  return FALSE;
}
