/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The time zones that the calendar events of one bus use. The engine reads no files, so the daemon
 * loads each zone for it. A zone stays for as long as an event uses it. */
#pragma once

#include "engine/limits/budget.h"

G_BEGIN_DECLS

/* @rules: (transfer full) (nullable): NULL if there is no such zone. */
typedef void (*HwZoneDone) (GTimeZone *rules, HwInstant now, gpointer user_data);
/* Loads the zone @name. It calls @done exactly once, and only after it has returned. */
typedef void (*HwZoneLoader) (const char *name, HwZoneDone done, gpointer user_data);

typedef struct _HwZones HwZones;

typedef struct
{
  HwZones *zones;   /* borrowed; NULL after hw_zones_clear() */
  char *name;       /* owned */
  GTimeZone *rules; /* owned, nullable */
  char *trouble;    /* owned, nullable: a message, set if the last attempt to load it has failed */
  gboolean is_loading;
  gboolean is_logged;
  GHashTable *users; /* owned: account → how often it has acquired the zone; each one pays for it */
} HwZone;

struct _HwZones
{
  GHashTable *by_name; /* owned: name (borrowed) → HwZone (borrowed from its users) */
  HwLog *log;          /* borrowed, outlives self */
  HwZoneLoader load;   /* nullable: without it, only UTC is available */
  void (*loaded) (gpointer owner, HwInstant now); /* is also called after a failure */
  gpointer owner;                                 /* borrowed */
  gint64 next_retry_us;
};

void hw_zones_clear (HwZones *self);
/* Finds the zone @name, or begins to load it. Returns: (transfer full). */
HwZone *hw_zones_acquire (HwZones *self, const char *name, guint32 account);
void hw_zone_release (HwZone *self, guint32 account);
/* Tells the journal of missing zones, and tries them again now and then. Call this about once a
 * second. */
void hw_zones_tick (HwZones *self, HwInstant now);

/* Whether the zone is still being loaded for the first time, so that nobody knows yet if it
 * exists. */
static inline gboolean
hw_zone_is_pending (const HwZone *self)
{
  return self->rules == NULL && self->trouble == NULL;
}

G_END_DECLS
