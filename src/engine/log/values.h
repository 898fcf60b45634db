/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/event/batch.h"

G_BEGIN_DECLS

/**
 * HwValues:
 *
 * The value of a topic is its last retained event. Values stay when ring and disk
 * drop their events. The log owns the values of its bus.
 */
typedef struct _HwValues HwValues;

HwValues *hw_values_new (void);
void hw_values_free (HwValues *self);

/* Reserves room for the retained events of @batch, because a batch may wait before it is
 * published. @limits: (nullable): NULL for no bound. FALSE with QUOTA_EXCEEDED. */
gboolean hw_values_reserve (HwValues *self,
                            const HwBatch *batch,
                            const HwLimits *limits,
                            GError **error);
/* Ends the reservation, once @batch is published or refused. */
void hw_values_release (HwValues *self, const HwBatch *batch);

/* Returns: (transfer none) (nullable): the value of @topic. */
HwEvent *hw_values_get (HwValues *self, const char *topic);
/* Whether a retained event of @topic is waiting to be published. */
gboolean hw_values_is_changing (HwValues *self, const char *topic);

/* Makes @event, which has its id, the value of its topic. */
void hw_values_put (HwValues *self, HwEvent *event);
/* Removes all values. Reservations stay. */
void hw_values_clear (HwValues *self);
/* Returns: (transfer none) (nullable): the value with the lowest id above @after. */
HwEvent *hw_values_next (HwValues *self, guint64 after);

/* Estimates the bytes of memory: of the @tables here, and of the @events. */
void hw_values_measure (const HwValues *self, guint64 *tables, guint64 *events);

/* Whether a retained event removes the value of its topic, as data `null` does. */
gboolean hw_value_is_removal (const HwEvent *event);

G_END_DECLS
