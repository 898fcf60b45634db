/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/watches.h"

#include "engine/groups/counters.h"

void
hw_group_notify (HwGroup *self, guint64 id, HwJobStatus status)
{
  GList *watches = g_hash_table_size (self->watches->by_id) > 0
                     ? g_hash_table_lookup (self->watches->by_id, &id)
                     : NULL;
  gboolean has_news = self->groups->n_waiters > 0 && hw_group_count_unfinished (self) == 0;

  if (watches != NULL)
    g_hash_table_remove (self->watches->by_id, &id);
  for (GList *at = watches; at != NULL; at = at->next)
    {
      HwJobWatch *watch = at->data;

      watch->status = status;
      has_news |= --*watch->n_unfinished == 0;
    }
  self->groups->n_news += has_news;
  if (has_news)
    hw_groups_wake (self->groups);
}

/* Replaces the list of watches of the job @id. The entry is removed and inserted again, because its
 * key points into the first watch. */
static void
set_watches (HwGroup *self, guint64 id, GList *watches)
{
  g_hash_table_remove (self->watches->by_id, &id);
  if (watches != NULL)
    g_hash_table_insert (self->watches->by_id, &((HwJobWatch *) watches->data)->id, watches);
}

void
hw_job_watch_start (HwJobWatch *self)
{
  self->link.data = self;
  set_watches (self->group, self->id,
               g_list_concat (&self->link,
                              g_hash_table_lookup (self->group->watches->by_id, &self->id)));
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
