/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/handlers/misses.h"

static GQueue *
get_list (HwMisses *self, const HwMissRecord *record)
{
  return record->count == HW_MISSES_MAX ? &self->suspended : &self->warned;
}

HwMissRecord *
hw_misses_add (HwMisses *self, HwHandler *handler, HwPrincipal *principal)
{
  HwMissRecord *record = hw_misses_find (self, principal);

  if (self->records == NULL)
    self->records = g_hash_table_new (NULL, NULL);
  if (record == NULL)
    {
      record = g_new0 (HwMissRecord, 1);
      record->handler = handler;
      record->principal = hw_principal_ref (principal);
      record->link.data = record->try.owner = record;
      g_hash_table_insert (self->records, principal, record);
    }
  else
    g_queue_unlink (get_list (self, record), &record->link);
  record->count = MIN (record->count + 1, HW_MISSES_MAX);
  g_queue_push_tail_link (get_list (self, record), &record->link);
  return record;
}

static void
drop_passed (HwMisses *self, HwMissRecord *record)
{
  if (record->passed != NULL)
    self->bytes -= hw_event_get_cost (record->passed);
  g_clear_pointer (&record->passed, hw_event_unref);
}

void
hw_misses_remove (HwMisses *self, HwMissRecord *record)
{
  drop_passed (self, record);
  g_queue_unlink (get_list (self, record), &record->link);
  g_hash_table_remove (self->records, record->principal);
  if (g_hash_table_size (self->records) == 0)
    g_clear_pointer (&self->records, g_hash_table_unref);
  hw_principal_unref (record->principal);
  g_free (record);
}

HwMissRecord *
hw_misses_get_excess (const HwMisses *self, guint max)
{
  if (self->warned.length + self->suspended.length <= max)
    return NULL;
  return self->warned.head != NULL ? self->warned.head->data : self->suspended.head->data;
}

void
hw_misses_keep (HwMisses *self, HwMissRecord *record, HwEvent *event, guint64 bytes_max)
{
  drop_passed (self, record);
  record->is_copied = FALSE;
  if (self->bytes + hw_event_get_cost (event) > bytes_max)
    return;
  record->passed = hw_event_ref (event);
  self->bytes += hw_event_get_cost (event);
}

void
hw_misses_note_copy (HwMisses *self, const HwPrincipal *principal, const HwEvent *event)
{
  HwMissRecord *record = hw_misses_find (self, principal);

  if (record == NULL || record->passed != event)
    return;
  drop_passed (self, record);
  record->is_copied = TRUE;
}

void
hw_misses_take_back (HwMisses *self, HwMissRecord *record)
{
  g_queue_unlink (&self->suspended, &record->link);
  record->count--;
  g_queue_push_tail_link (&self->warned, &record->link);
}

gboolean
hw_misses_add_silent (HwMisses *self, HwPrincipal *principal)
{
  gboolean is_new = self->n_silent < HW_MISSES_MAX;

  for (guint i = 0; i < self->n_silent; i++)
    is_new = is_new && self->silent[i] != principal;
  if (is_new)
    self->silent[self->n_silent++] = hw_principal_ref (principal);
  return self->n_silent == HW_MISSES_MAX;
}

void
hw_misses_end_silence (HwMisses *self)
{
  while (self->n_silent > 0)
    hw_principal_unref (self->silent[--self->n_silent]);
}
