/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/storms.h"

#include <string.h>

/* Each window tells so many principals apart, so a peer that makes up principals cannot make it
 * grow. */
#define PRINCIPALS_MAX 1024

struct _HwStormMonitor
{
  guint64 threshold; /* events in a window */
  HwStormFunc func;
  gpointer user_data; /* borrowed, outlives self */

  gboolean is_open; /* a window has begun */
  gint64 start_us;
  guint64 events;
  guint64 other;
  GHashTable *principals; /* principal (owned) → guint64 (owned): events */
};

HwStormMonitor *
hw_storm_monitor_new (guint rate, HwStormFunc func, gpointer user_data)
{
  HwStormMonitor *self = g_new0 (HwStormMonitor, 1);

  g_assert (rate > 0 && func != NULL);
  self->threshold = (guint64) rate * HW_STORM_WINDOW_US / G_USEC_PER_SEC;
  self->func = func;
  self->user_data = user_data;
  self->principals = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, g_free);
  return self;
}

void
hw_storm_monitor_free (HwStormMonitor *self)
{
  g_hash_table_unref (self->principals);
  g_free (self);
}

/* Inserts @principal if it is among the busiest so far. */
static void
rank (HwStormReport *report, const char *principal, guint64 count)
{
  guint at = report->n_principals;

  if (count == 0)
    return;
  while (at > 0 && (report->principals[at - 1].count < count ||
                    (report->principals[at - 1].count == count &&
                     strcmp (report->principals[at - 1].principal, principal) > 0)))
    at--;
  if (at == HW_STORM_PRINCIPALS)
    return;
  report->n_principals = MIN (report->n_principals + 1, HW_STORM_PRINCIPALS);
  memmove (&report->principals[at + 1], &report->principals[at],
           (report->n_principals - 1 - at) * sizeof report->principals[0]);
  report->principals[at] = (HwStormPrincipal){ principal, count };
}

static void
tell (HwStormMonitor *self)
{
  HwStormReport report = { .events = self->events, .window_us = HW_STORM_WINDOW_US };
  GHashTableIter iter;
  gpointer principal, count;

  g_hash_table_iter_init (&iter, self->principals);
  while (g_hash_table_iter_next (&iter, &principal, &count))
    rank (&report, principal, *(guint64 *) count);
  rank (&report, HW_STORM_OTHER, self->other);
  self->func (&report, self->user_data);
}

void
hw_storm_monitor_tick (HwStormMonitor *self, HwInstant now)
{
  if (!self->is_open || now.monotonic_us - self->start_us < HW_STORM_WINDOW_US)
    return;
  if (self->events >= self->threshold)
    tell (self);
  g_hash_table_remove_all (self->principals);
  self->events = self->other = 0;
  self->is_open = FALSE;
}

void
hw_storm_monitor_add (HwStormMonitor *self, const char *principal, HwInstant now)
{
  guint64 *count;

  hw_storm_monitor_tick (self, now);
  if (!self->is_open)
    {
      self->is_open = TRUE;
      self->start_us = now.monotonic_us;
    }
  self->events++;
  count = g_hash_table_lookup (self->principals, principal);
  if (count == NULL && g_hash_table_size (self->principals) >= PRINCIPALS_MAX)
    {
      self->other++;
      return;
    }
  if (count == NULL)
    {
      count = g_new0 (guint64, 1);
      g_hash_table_insert (self->principals, g_strdup (principal), count);
    }
  (*count)++;
}
