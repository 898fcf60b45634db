/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/types.h"

G_BEGIN_DECLS

/* A window has this length, and a storm at least this rate. A report names so many principals
 * (decision 48). */
#define HW_STORM_WINDOW_US  (5 * G_USEC_PER_SEC)
#define HW_STORM_RATE       100
#define HW_STORM_PRINCIPALS 5

/* Stands for the principals beyond those that the monitor tells apart. */
#define HW_STORM_OTHER "(other)"

typedef struct
{
  const char *principal;
  guint64 count;
} HwStormPrincipal;

/**
 * HwStormReport:
 * @principals: the busiest first, by name where they are equal
 */
typedef struct
{
  guint64 events;
  gint64 window_us;
  HwStormPrincipal principals[HW_STORM_PRINCIPALS];
  guint n_principals;
} HwStormReport;

typedef void (*HwStormFunc) (const HwStormReport *report, gpointer user_data);

/**
 * HwStormMonitor:
 *
 * Names the busiest principals when events come faster than a person would expect. A window begins
 * with an event. The end of the window brings a report, if the events came at @rate or faster.
 */
typedef struct _HwStormMonitor HwStormMonitor;

/* @rate: events a second, from 1. @func: called from within the functions below, which it must not
 * call. */
HwStormMonitor *hw_storm_monitor_new (guint rate, HwStormFunc func, gpointer user_data);
void hw_storm_monitor_free (HwStormMonitor *self);

void hw_storm_monitor_add (HwStormMonitor *self, const char *principal, HwInstant now);
/* Ends a window that is over, as the next event would. */
void hw_storm_monitor_tick (HwStormMonitor *self, HwInstant now);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwStormMonitor, hw_storm_monitor_free)

G_END_DECLS
