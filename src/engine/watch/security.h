/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/caller.h"
#include "engine/watch/metrics.h"

G_BEGIN_DECLS

/* Refusals, and how the journal hears of them without being flooded (decision 48). */

/**
 * HwSecurityReport:
 * @count: events that the report stands for
 * @is_summary: FALSE: the first event of its kind; TRUE: those that followed
 * @interval_us: of a summary: the time since the last report of this kind
 * @uid: G_MAXUINT32 where it is not known; of a summary, that of the first event
 * @principal: (nullable): of the same event as @uid
 * @bus: (nullable): of the same event as @uid
 * @detail: (nullable): of the same event: the limit or header behind the refusal, and its setting,
 *   or the reason of a loss
 * @lost: of a loss: the published events that were lost in all of @count
 * @reader: (nullable): of a loss that is no summary: "subscriber" or "handler"
 *
 * The journal gets one line for each report. Names have passed their checks, and any other text
 * of a peer is escaped and bounded.
 */
typedef struct
{
  HwSecurityKind kind;
  guint64 count;
  gboolean is_summary;
  gint64 interval_us;
  guint32 uid;
  const char *principal;
  const char *bus;
  const char *detail;
  guint64 lost;
  const char *reader;
} HwSecurityReport;

typedef void (*HwSecurityFunc) (const HwSecurityReport *report, gpointer user_data);

/**
 * HwSecurityMonitor:
 *
 * Reports security events, without flooding the journal (decision 48). The first event of a kind
 * has a report of its own. Those that follow share summaries: the first after a second, each next
 * one after twice the time, up to an hour. A kind that has been quiet for a minute starts over.
 * A limited number of tokens are reported separately. Every event is in exactly one report.
 */
typedef struct _HwSecurityMonitor HwSecurityMonitor;

/* @metrics: counts each event at once.
 * @func: called from within the functions below, which it must not call. */
HwSecurityMonitor *hw_security_monitor_new (HwMetrics *metrics,
                                            HwSecurityFunc func,
                                            gpointer user_data);
HwSecurityMonitor *hw_security_monitor_ref (HwSecurityMonitor *self);
void hw_security_monitor_unref (HwSecurityMonitor *self);
/* Reports events that still wait. Later events are only counted. */
void hw_security_monitor_close (HwSecurityMonitor *self);

/* @principal, @bus: (nullable): only names that have passed their checks. */
void hw_security_monitor_add (HwSecurityMonitor *self,
                              HwSecurityKind kind,
                              guint32 uid,
                              const char *principal,
                              const char *bus,
                              HwInstant now);

/* The same for a limit. @detail: (nullable): see HwSecurityReport. */
void hw_security_monitor_add_limit (HwSecurityMonitor *self,
                                    HwSecurityKind kind,
                                    guint32 uid,
                                    const char *principal,
                                    const char *bus,
                                    const char *detail,
                                    HwInstant now);

/* The general form. @event: describes one occurrence, so its `count` is 1. */
void hw_security_monitor_add_event (HwSecurityMonitor *self,
                                    const HwSecurityReport *event,
                                    HwInstant now);

/* Reports @error if it says that a limit was reached. @principal: (nullable). */
void hw_security_monitor_add_error (HwSecurityMonitor *self,
                                    guint32 uid,
                                    const HwPrincipal *principal,
                                    const char *bus,
                                    const GError *error,
                                    HwInstant now);

/* Counts a refused publish, and reports it if @error is of interest here. The engine does this for
 * each batch that it refuses, and adapters do it for what they could not read. */
void hw_security_monitor_add_refusal (HwSecurityMonitor *self,
                                      const HwCaller *caller,
                                      const char *bus,
                                      const GError *error,
                                      HwInstant now);

/* Once a second or so: reports the summaries that are due. Returns: monotonic microseconds at which
 * the next one is due; -1: nothing waits. */
gint64 hw_security_monitor_tick (HwSecurityMonitor *self, HwInstant now);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwSecurityMonitor, hw_security_monitor_unref)

G_END_DECLS
