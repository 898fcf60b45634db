/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The time zones that the calendar events of one bus use. The engine reads no file, so each is
 * loaded by its host, and stays for as long as somebody uses it. */
#pragma once

#include "engine/limits/budget.h"

G_BEGIN_DECLS

/* @rules: (transfer full) (nullable): NULL if there is no such zone. */
typedef void (*HwZoneDone) (GTimeZone *rules, HwInstant now, gpointer user_data);
/* Calls @done exactly once, and not before it returns. */
typedef void (*HwZoneLoader) (const char *name, HwZoneDone done, gpointer user_data);

typedef struct _HwZones HwZones;

typedef struct
{
  HwZones *zones;   /* borrowed; NULL after hw_zones_clear() */
  char *name;       /* owned */
  GTimeZone *rules; /* owned, nullable */
  char *trouble;    /* owned, nullable: the last attempt to load it has failed */
  gboolean is_loading;
  gboolean is_logged;
  GHashTable *users; /* owned: account → how often it has acquired the zone; each one pays for it */
} HwZone;

struct _HwZones
{
  GHashTable *by_name; /* owned: name (borrowed) → HwZone (borrowed from its users) */
  HwLog *log;          /* borrowed, outlives self */
  HwZoneLoader load;   /* nullable: there is only UTC */
  void (*loaded) (gpointer owner, HwInstant now); /* also after a failure */
  gpointer owner;                                 /* borrowed */
  gint64 next_retry_us;
};

void hw_zones_clear (HwZones *self);
/* Begins to load a new one. Returns: (transfer full). */
HwZone *hw_zones_acquire (HwZones *self, const char *name, guint32 account);
void hw_zone_release (HwZone *self, guint32 account);
/* Tells the journal of missing zones, and tries them again now and then. Call this about once a
 * second. */
void hw_zones_tick (HwZones *self, HwInstant now);

/* Whether nobody can tell yet if it exists. */
static inline gboolean
hw_zone_is_pending (const HwZone *self)
{
  return self->rules == NULL && self->trouble == NULL;
}

G_END_DECLS
