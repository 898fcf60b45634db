/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/timed/entry.h"

#include "base/zone.h"
#include "engine/log/log.h"

#include <string.h>

/* A record is a line with the text of a GVariant, and then the event. The line has the time, the
 * key, whether the key is a name, the caller, the owner, and the time and reason of a refusal.
 * Format 3 of the database has only the line, which ends with the event instead of the owner's name
 * and the refusal.
 *
 * The record of a recurring event begins with its period and a space, or with the line "cron ZONE
 * EXPRESSION". */
#define CALENDAR_WORD "cron "
#define LINE_TYPE     "(xmsbuubsmsxms)"
#define LINE_TYPE_3   "(xmsbuubss)"

/* The bytes that an entry takes beside its strings: in the trees of the schedule, in its record,
 * and for a period or a calendar. */
#define MEMORY_EXTRA   256
#define RECORD_EXTRA   100
#define PERIOD_EXTRA   12
#define CALENDAR_EXTRA 64

/* When it is due, a retained event turns into a retained value and an idempotency key, each with
 * overhead of its own. That is charged in advance, so that they need no further room then. */
#define VALUE_EXTRA 192

void
hw_schedule_entry_set_caller (HwScheduleEntry *self, const HwCaller *caller)
{
  g_autofree char *names = hw_caller_dup_names (caller);

  self->owner = hw_owner_of_caller (caller);
  self->uid = caller->uid;
  self->may_all = caller->may_all;
  self->names = g_ref_string_new_intern (names);
}

gboolean
hw_schedule_entry_set_calendar (HwScheduleEntry *self,
                                const char *cron,
                                const char *zone,
                                HwZones *zones)
{
  g_autofree char *text = hw_cron_normalize (cron);
  HwCron parsed;

  if (!hw_cron_parse (&parsed, text, NULL) || !hw_zone_check_name (zone, NULL))
    return FALSE;
  self->calendar = g_malloc (sizeof (HwCalendar) + strlen (text) + 1);
  self->calendar->cron = parsed;
  self->calendar->zone = hw_zones_acquire (zones, zone, self->owner.account);
  memcpy (self->calendar->text, text, strlen (text) + 1);
  return TRUE;
}

gboolean
hw_schedule_entry_recurs_like (const HwScheduleEntry *self, const HwScheduleEntry *other)
{
  if (self->calendar == NULL || other->calendar == NULL)
    return self->every_ms > 0 && self->every_ms == other->every_ms;
  return self->calendar->zone == other->calendar->zone &&
         memcmp (&self->calendar->cron, &other->calendar->cron, sizeof (HwCron)) == 0;
}

void
hw_schedule_entry_clear (HwScheduleEntry *self)
{
  if (self->calendar != NULL)
    hw_zone_release (self->calendar->zone, self->owner.account);
  g_clear_pointer (&self->calendar, g_free);
  g_clear_pointer (&self->event, hw_event_unref);
  g_clear_pointer (&self->key, g_free);
  g_clear_pointer (&self->reason, g_ref_string_release);
  g_clear_pointer (&self->names, g_ref_string_release);
  hw_owner_clear (&self->owner);
}

static gsize
get_length (const char *text)
{
  return text != NULL ? strlen (text) : 0;
}

HwCost
hw_schedule_entry_measure (const HwScheduleEntry *self)
{
  gint64 event = (gint64) hw_event_get_weight (self->event);
  gsize own = get_length (self->key) + get_length (self->reason);

  if (self->calendar != NULL)
    own += CALENDAR_EXTRA + strlen (self->calendar->text) + strlen (self->calendar->zone->name);
  if (hw_event_is_retained (self->event))
    own += VALUE_EXTRA + strlen (hw_event_get_topic (self->event)) +
           strlen (self->event->principal->name);
  return (HwCost){
    .memory = event + MEMORY_EXTRA + (gint64) own,
    .events = event,
    .disk = hw_measure_records (1, hw_event_get_size (self->event) + RECORD_EXTRA + own +
                                     (self->every_ms > 0 ? PERIOD_EXTRA : 0) +
                                     get_length (self->names) + get_length (self->owner.name)),
  };
}

gint64
hw_schedule_entry_get_next_ms (const HwScheduleEntry *self, HwInstant now)
{
  gint64 late_ms = MAX (now.real_us / 1000 - self->at_ms, 0);

  if (self->calendar != NULL)
    return hw_cron_get_next_ms (&self->calendar->cron, self->calendar->zone->rules,
                                self->at_ms + late_ms);
  return self->at_ms + (late_ms / self->every_ms + 1) * self->every_ms;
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
  g_autoptr (GVariant) value =
    g_variant_ref_sink (g_variant_new (LINE_TYPE, self->at_ms, self->key, self->is_named,
                                       self->owner.account, self->uid, self->may_all, self->names,
                                       self->owner.name, self->refused_ms, self->reason));
  g_autofree char *line = g_variant_print (value, FALSE);

  if (self->calendar != NULL)
    return g_strdup_printf (CALENDAR_WORD "%s %s\n%s\n%s", self->calendar->zone->name,
                            self->calendar->text, line, event);
  if (self->every_ms > 0)
    return g_strdup_printf ("%" G_GINT64_FORMAT " %s\n%s", self->every_ms, line, event);
  return g_strconcat (line, "\n", event, NULL);
}

/* Parses a record without its "cron" line. If @text begins with no period, `every_ms` becomes 0 and
 * nothing is skipped. A @text without a newline is in format 3. */
static gboolean
parse_without_calendar (HwScheduleEntry *self,
                        const char *name,
                        const char *text,
                        HwPrincipalTable *principals)
{
  char *line = NULL;
  guint64 every_ms = g_ascii_strtoull (text, &line, 10);
  const char *end = strchr (text, '\n');
  g_autoptr (GVariant) value =
    g_variant_parse (G_VARIANT_TYPE (end != NULL ? LINE_TYPE : LINE_TYPE_3), line, end, NULL, NULL);
  g_autofree char *names = NULL;
  g_autofree char *owner = NULL;
  g_autofree char *reason = NULL;
  g_autofree char *event = NULL;

  if (!g_ascii_string_to_unsigned (name + strlen (HW_SCHEDULE_RECORD), 10, 1, G_MAXINT64,
                                   &self->number, NULL) ||
      value == NULL || every_ms > HW_SCHEDULE_MS_MAX)
    return FALSE;
  self->every_ms = (gint64) every_ms;
  if (end != NULL)
    g_variant_get (value, LINE_TYPE, &self->at_ms, &self->key, &self->is_named,
                   &self->owner.account, &self->uid, &self->may_all, &names, &owner,
                   &self->refused_ms, &reason);
  else
    g_variant_get (value, LINE_TYPE_3, &self->at_ms, &self->key, &self->is_named,
                   &self->owner.account, &self->uid, &self->may_all, &names, &event);
  self->names = g_ref_string_new_intern (names);
  self->owner.name = owner != NULL ? g_ref_string_new_intern (owner) : NULL;
  self->reason = reason != NULL ? g_ref_string_new_intern (reason) : NULL;
  self->event = hw_event_from_record (end != NULL ? end + 1 : event, principals);
  return self->event != NULL;
}

gboolean
hw_schedule_entry_parse (HwScheduleEntry *self,
                         const char *name,
                         const char *text,
                         HwPrincipalTable *principals,
                         HwZones *zones)
{
  const char *end = g_str_has_prefix (text, CALENDAR_WORD) ? strchr (text, '\n') : NULL;
  g_autofree char *line = end != NULL ? g_strndup (text, (gsize) (end - text)) : NULL;
  g_auto (GStrv) words = line != NULL ? g_strsplit (line, " ", 3) : NULL;

  return parse_without_calendar (self, name, end != NULL ? end + 1 : text, principals) &&
         (words == NULL ||
          (words[2] != NULL && hw_schedule_entry_set_calendar (self, words[2], words[1], zones)));
}
