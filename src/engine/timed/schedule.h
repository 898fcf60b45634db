/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/bus.h"

G_BEGIN_DECLS

/**
 * HwSchedule:
 *
 * The events of one bus that wait for their time on the wall clock (docs/scheduled.md). The entry
 * of the bus owns it. A due event is published in the name of the caller that scheduled it.
 */
typedef struct _HwSchedule HwSchedule;

/* A schedule calls these functions of the engine. */
typedef struct
{
  /* Returns: (transfer none) (nullable): the standing that a named token has now. */
  HwStanding *(*find_token) (HwEngine *engine, const char *name);
  gint64 (*get_wait_us) (HwEngine *engine,
                         const HwCaller *caller,
                         HwBus *bus,
                         const HwBatch *batch);
  void (*publish) (
    HwEngine *engine, const HwCaller *caller, HwBus *bus, HwBatch *batch, HwInstant now);
} HwScheduleHost;

HwSchedule *hw_schedule_new (const HwScheduleHost *host, HwEngine *engine, HwBus *bus);
/* Due events that are on their way into the log keep it alive until they have their answer. */
void hw_schedule_free (HwSchedule *self);

/* Takes @batch, (transfer full), which has passed hw_schedule_check(). Answers it when the event is
 * as durable as the bus. */
void hw_schedule_add (HwSchedule *self, const HwCaller *caller, HwBatch *batch, HwInstant now);
/* FALSE with INVALID_OPTION if the members of @batch for scheduling do not go together. */
gboolean hw_schedule_check (const HwBatch *batch, HwInstant now, GError **error);

/* Lists at most @limit events and 1 MiB, but at least one. @account: (nullable): only its events.
 * @has_more: (out). Returns: (transfer full) (element-type HwScheduled). */
GArray *hw_schedule_list (HwSchedule *self,
                          const guint32 *account,
                          HwSchedulePosition after,
                          guint limit,
                          gboolean *has_more);
/* @key: (nullable): NULL cancels all. Calls @done once that is on the disk, maybe before this
 * returns. */
void hw_schedule_cancel (
  HwSchedule *self, const guint32 *account, const char *key, HwReplyFunc done, gpointer user_data);
/* @self: (nullable). */
guint hw_schedule_count (const HwSchedule *self);

/* Reports refusals to the journal. Call this about once a second. */
void hw_schedule_tick (HwSchedule *self, HwInstant now);

void hw_schedule_load (HwSchedule *self, const char *name, const char *text);
void hw_schedule_save (HwSchedule *self, HwRecordFunc put, gpointer user_data);

G_END_DECLS
