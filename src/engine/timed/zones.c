/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/timed/zones.h"

#include "base/zone.h"
#include "engine/log/log.h"

#define RETRY_US ((gint64) 5 * G_USEC_PER_SEC)

/* A zone is this large because GLib lists the changes of daylight saving time for the next thousand
 * years. */
static const HwCost rules_cost = { .memory = 48 * 1024 };

/* Precondition: no event uses a zone any more. The zones that are left are still being loaded, and
 * free themselves when that ends. */
void
hw_zones_clear (HwZones *self)
{
  GHashTableIter iter;
  HwZone *zone;

  g_hash_table_iter_init (&iter, self->by_name);
  while (g_hash_table_iter_next (&iter, NULL, (gpointer *) &zone))
    zone->zones = NULL;
  g_hash_table_unref (self->by_name);
}

static gboolean
is_utc (const HwZone *self)
{
  return g_str_equal (self->name, HW_ZONE_UTC);
}

static void
free_if_unused (HwZone *self)
{
  if (self->is_loading || g_hash_table_size (self->users) > 0)
    return;
  if (self->zones != NULL)
    g_hash_table_remove (self->zones->by_name, self->name);
  g_clear_pointer (&self->rules, g_time_zone_unref);
  g_hash_table_unref (self->users);
  g_free (self->trouble);
  g_free (self->name);
  g_free (self);
}

/* Returns: the new number of uses of @account. */
static int
count_uses (HwZone *self, guint32 account, int sign)
{
  gpointer key = GUINT_TO_POINTER (account);
  int n = GPOINTER_TO_INT (g_hash_table_lookup (self->users, key)) + sign;

  if (n > 0)
    g_hash_table_insert (self->users, key, GINT_TO_POINTER (n));
  else
    g_hash_table_remove (self->users, key);
  return n;
}

void
hw_zone_release (HwZone *self, guint32 account)
{
  if (count_uses (self, account, -1) == 0 && self->zones != NULL && !is_utc (self))
    hw_usage_refund (&self->zones->log->usage, account, rules_cost);
  free_if_unused (self);
}

static void
set_missing (HwZone *self)
{
  if (self->trouble == NULL)
    self->trouble = g_strdup_printf (
      "the time zone %s is missing; install tzdata, or tzdata-legacy for an older name",
      self->name);
}

static void
on_loaded (GTimeZone *rules, HwInstant now, gpointer user_data)
{
  HwZone *self = user_data;

  self->rules = rules;
  if (rules != NULL)
    g_clear_pointer (&self->trouble, g_free);
  else
    set_missing (self);
  if (self->zones != NULL)
    self->zones->loaded (self->zones->owner, now);
  self->is_loading = FALSE;
  free_if_unused (self);
}

static void
load (HwZone *self)
{
  if (self->zones->load == NULL)
    {
      set_missing (self);
      return;
    }
  self->is_loading = TRUE;
  self->zones->load (self->name, on_loaded, self);
}

HwZone *
hw_zones_acquire (HwZones *self, const char *name, guint32 account)
{
  HwZone *zone = g_hash_table_lookup (self->by_name, name);

  if (zone == NULL)
    {
      zone = g_new (HwZone, 1);
      *zone = (HwZone){ self, g_strdup (name), .users = g_hash_table_new (NULL, NULL) };
      g_hash_table_insert (self->by_name, zone->name, zone);
      if (is_utc (zone))
        zone->rules = g_time_zone_new_utc ();
      else
        load (zone);
    }
  if (count_uses (zone, account, 1) == 1 && !is_utc (zone))
    hw_usage_charge (&self->log->usage, account, rules_cost);
  return zone;
}

void
hw_zones_tick (HwZones *self, HwInstant now)
{
  gboolean is_retry_due = now.monotonic_us > self->next_retry_us;
  GHashTableIter iter;
  HwZone *zone;

  if (is_retry_due)
    self->next_retry_us = now.monotonic_us + RETRY_US;
  g_hash_table_iter_init (&iter, self->by_name);
  while (g_hash_table_iter_next (&iter, NULL, (gpointer *) &zone))
    {
      if (zone->rules != NULL || zone->is_loading)
        continue;
      if (!zone->is_logged)
        g_warning ("calendar events of bus \"%s\" wait, because %s", self->log->name,
                   zone->trouble);
      zone->is_logged = TRUE;
      if (is_retry_due)
        load (zone);
    }
}
