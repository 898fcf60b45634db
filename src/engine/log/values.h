/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/event/batch.h"
#include "engine/limits/budget.h"

G_BEGIN_DECLS

/**
 * HwValues:
 *
 * The value of a topic is its last retained event. Values stay when ring and disk
 * drop their events. The log owns the values of its bus.
 */
typedef struct _HwValues HwValues;

/* @usage: borrowed, outlives the values. */
HwValues *hw_values_new (HwUsage *usage);
void hw_values_free (HwValues *self);

/* Reserves room for the retained events of @batch, because a batch may wait before it is
 * published. @limits: (nullable): NULL for no bound. FALSE with QUOTA_EXCEEDED. */
gboolean hw_values_reserve (HwValues *self,
                            const HwBatch *batch,
                            const HwLimits *limits,
                            GError **error);
/* Fails as hw_values_reserve() would, but reserves nothing. */
gboolean hw_values_check (HwValues *self,
                          const HwBatch *batch,
                          const HwLimits *limits,
                          GError **error);
/* Ends the reservation, once @batch is published or refused. */
void hw_values_release (HwValues *self, const HwBatch *batch);

/* Returns: (transfer none) (nullable): the value of @topic. */
HwEvent *hw_values_get (HwValues *self, const char *topic);
/* Precondition: @topic has a value. Returns: the account that pays for it. */
guint32 hw_values_get_account (HwValues *self, const char *topic);
/* The retained events of @topic that are waiting to be published. @counts_all: also transient
 * values and removals. */
guint hw_values_count_waiting (HwValues *self, const char *topic, gboolean counts_all);
/* Whether a value that is transient or has a time to live is waiting to be published. */
gboolean hw_values_awaits_expiring (const HwValues *self);

/* Makes @event, which has its id, the value of its topic. @account: pays for it, unless it had a
 * reservation. */
void hw_values_put (HwValues *self, HwEvent *event, guint32 account);
/* Removes all values. Reservations stay. */
void hw_values_clear (HwValues *self);
/* Returns: (transfer none) (nullable): the value with the lowest id above @after. */
HwEvent *hw_values_next (HwValues *self, guint64 after);

/* Estimates the bytes of memory: of the @tables here, and of the @events. */
void hw_values_measure (const HwValues *self, guint64 *tables, guint64 *events);

/* Whether a retained event removes the value of its topic, as data `null` does. */
gboolean hw_value_is_removal (const HwEvent *event);
/* FALSE with QUOTA_EXCEEDED if the retained @event would not even fit on a bus without values. */
gboolean hw_value_check_size (const HwEvent *event, const HwLimits *limits, GError **error);

G_END_DECLS
