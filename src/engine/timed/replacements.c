/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/timed/replacements.h"

#include "base/text.h"

#define INTERVAL_US G_TIME_SPAN_MINUTE
#define LINES_MAX   10

void
hw_replacements_flush (HwReplacements *self)
{
  if (self->count > LINES_MAX)
    g_message ("further scheduled events that were replaced by those of another principal and "
               "topic: %" G_GUINT64_FORMAT,
               self->count - LINES_MAX);
  self->count = 0;
}

void
hw_replacements_tick (HwReplacements *self, gint64 now_us)
{
  if (now_us >= self->end_us)
    hw_replacements_flush (self);
}

void
hw_replacements_note (HwReplacements *self,
                      const char *bus,
                      const HwEvent *old,
                      const HwScheduleEntry *entry,
                      gint64 now_us)
{
  const HwEvent *event = entry->event;
  g_autofree char *key = NULL;

  if (old->principal == event->principal ||
      g_str_equal (hw_event_get_topic (old), hw_event_get_topic (event)))
    return;
  hw_replacements_tick (self, now_us);
  if (self->count++ == 0)
    self->end_us = now_us + INTERVAL_US;
  if (self->count > LINES_MAX)
    return;
  key = hw_text_escape (entry->key, -1);
  g_message ("on bus \"%s\", the scheduled event \"%s\" of principal \"%s\" has replaced \"%s\" of "
             "principal \"%s\", because both have the key \"%s\"; use different keys to keep both",
             bus, hw_event_get_topic (event), event->principal->name, hw_event_get_topic (old),
             old->principal->name, key);
}
