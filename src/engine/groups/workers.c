/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/workers.h"

HwWorker *
hw_worker_get (HwGroup *group, const char *name)
{
  HwWorker *self = name != NULL ? g_hash_table_lookup (group->workers->by_name, name) : NULL;

  if (self == NULL)
    {
      self = g_new (HwWorker, 1);
      *self = (HwWorker){ .group = group, .name = g_strdup (name) };
      group->workers->n++;
      if (name != NULL)
        g_hash_table_insert (group->workers->by_name, self->name, self);
    }
  self->ref_count++;
  return self;
}

void
hw_worker_set_draining (HwWorker *self, gboolean is_draining)
{
  self->group->workers->n_draining += is_draining - self->is_draining;
  self->is_draining = is_draining;
}

void
hw_worker_unref (HwWorker *self)
{
  if (--self->ref_count > 0)
    return;
  self->group->workers->n--;
  self->group->workers->last_seen_us = hw_groups_get_time (self->group->groups).monotonic_us;
  hw_worker_set_draining (self, FALSE);
  if (self->name != NULL)
    g_hash_table_remove (self->group->workers->by_name, self->name);
  g_free (self->name);
  g_free (self->label);
  g_free (self);
}

/* @suspect: (nullable). */
static void
set_suspect (HwWorker *self, GList *suspect)
{
  if (self->name != NULL)
    self->group->workers->n_isolating += (suspect != NULL) - (self->suspect != NULL);
  self->suspect = suspect;
}

void
hw_worker_add_job (HwWorker *self, GList *link, gboolean is_suspect)
{
  self->ref_count++;
  self->has_held_several = self->jobs.length > 0;
  g_queue_push_tail_link (&self->jobs, link);
  if (is_suspect)
    set_suspect (self, link);
}

void
hw_worker_remove_job (HwWorker *self, GList *link)
{
  g_queue_unlink (&self->jobs, link);
  if (self->suspect == link)
    set_suspect (self, NULL);
  hw_worker_unref (self);
}

void
hw_worker_set_label (HwWorker *self, const HwCaller *caller, const HwRequest *request)
{
  if (self->label == NULL && caller->principal != NULL)
    self->label =
      g_strjoin (" ", caller->principal->name,
                 request->connection != NULL ? request->connection : request->worker, NULL);
}
