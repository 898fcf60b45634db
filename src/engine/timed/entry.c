/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/timed/entry.h"

#include "engine/log/log.h"
#include "engine/rights.h"

#include <string.h>

/* The record is the text of a GVariant: time, key, whether that is a name, the caller, the event.
 */
#define RECORD_TYPE "(xmsbuubss)"

void
hw_schedule_entry_set_caller (HwScheduleEntry *self, const HwCaller *caller)
{
  g_autofree char *names =
    caller->standing != NULL ? g_strjoinv ("\n", caller->standing->names) : NULL;

  self->account = hw_caller_get_account (caller);
  self->uid = caller->uid;
  self->may_all = caller->may_all;
  self->names = g_ref_string_new_intern (names != NULL ? names : "");
}

void
hw_schedule_entry_clear (HwScheduleEntry *self)
{
  g_clear_pointer (&self->event, hw_event_unref);
  g_clear_pointer (&self->key, g_free);
  g_clear_pointer (&self->names, g_ref_string_release);
}

char *
hw_schedule_entry_name (const HwScheduleEntry *self)
{
  return g_strdup_printf (HW_SCHEDULE_RECORD "%" G_GUINT64_FORMAT, self->number);
}

char *
hw_schedule_entry_print (const HwScheduleEntry *self)
{
  g_autofree char *event = hw_event_to_record (self->event, 0);
  g_autoptr (GVariant) value = g_variant_ref_sink (
    g_variant_new (RECORD_TYPE, self->at_ms, self->key, self->is_named, self->account, self->uid,
                   self->may_all, self->names, event));

  return g_variant_print (value, FALSE);
}

gboolean
hw_schedule_entry_parse (HwScheduleEntry *self,
                         const char *name,
                         const char *text,
                         HwPrincipalTable *principals)
{
  g_autoptr (GVariant) value =
               g_variant_parse (G_VARIANT_TYPE (RECORD_TYPE), text, NULL, NULL, NULL);
  g_autofree char *names = NULL;
  g_autofree char *event = NULL;

  if (value == NULL || !g_ascii_string_to_unsigned (name + strlen (HW_SCHEDULE_RECORD), 10, 1,
                                                    G_MAXINT64, &self->number, NULL))
    return FALSE;
  g_variant_get (value, RECORD_TYPE, &self->at_ms, &self->key, &self->is_named, &self->account,
                 &self->uid, &self->may_all, &names, &event);
  self->names = g_ref_string_new_intern (names);
  self->event = hw_event_from_record (event, principals);
  return self->event != NULL;
}
