/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/event/batch.h"

static void
judge_clear (gpointer data)
{
  HwJudge *self = data;

  g_clear_pointer (&self->name, g_ref_string_release);
  g_clear_pointer (&self->program, hw_principal_unref);
}

GArray *
hw_judges_new (void)
{
  GArray *judges = g_array_new (FALSE, TRUE, sizeof (HwJudge));

  g_array_set_clear_func (judges, judge_clear);
  return judges;
}

HwBatch *
hw_batch_new (guint reserve, HwBatchDone done, gpointer user_data)
{
  /* calloc() would pass by the cache of freed blocks. */
  HwBatch *self = g_new (HwBatch, 1);

  *self = (HwBatch){ .done = done, .user_data = user_data };
  self->events = g_ptr_array_new_full (reserve, (GDestroyNotify) hw_event_unref);
  return self;
}

void
hw_batch_free (HwBatch *self)
{
  g_ptr_array_unref (self->events);
  g_clear_pointer (&self->judges, g_array_unref);
  g_clear_pointer (&self->presence, hw_presence_unref);
  g_clear_pointer (&self->queued_as, hw_principal_unref);
  g_clear_pointer (&self->schedule.ends_record, g_free);
  g_free (self->schedule.next_record);
  if (G_UNLIKELY (self->schedule.cron != NULL))
    {
      g_free (self->schedule.cron);
      g_free (self->schedule.time_zone);
    }
  g_free (self->key);
  g_free (self);
}

void
hw_batch_add (HwBatch *self, HwEvent *event)
{
  self->cost += hw_event_get_cost (event);
  self->weight += hw_event_get_weight (event);
  self->has_values |= hw_event_is_retained (event);
  self->has_expiring |= hw_event_expires (event);
  g_ptr_array_add (self->events, event);
}

void
hw_batch_replace (HwBatch *self, guint index, HwEvent *event)
{
  HwEvent *old = g_ptr_array_index (self->events, index);

  self->cost = self->cost - hw_event_get_cost (old) + hw_event_get_cost (event);
  self->weight = self->weight - hw_event_get_weight (old) + hw_event_get_weight (event);
  g_ptr_array_index (self->events, index) = hw_event_ref (event);
  hw_event_unref (old);
}

void
hw_batch_finish (HwBatch *self, const GError *error)
{
  if (self->claim != NULL)
    self->settled (self, error);
  if (self->done != NULL)
    self->done (self, error, self->user_data);
  hw_batch_free (self);
}

gboolean
hw_batch_has_transient (const HwBatch *self)
{
  for (guint i = 0; i < self->events->len; i++)
    if (hw_event_is_transient (g_ptr_array_index (self->events, i)))
      return TRUE;
  return FALSE;
}
