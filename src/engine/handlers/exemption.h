/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/handlers/dispatcher.h"

G_BEGIN_DECLS

/**
 * HwExemption:
 *
 * The `pre` handlers that a publish skips, because they belong to its own connection and may be
 * waiting for it (decision 221). It is fixed when the publish arrives, for each principal
 * separately, so that one event of a batch does not take the others past a guard.
 */
typedef struct _HwExemption HwExemption;

/* See hw_handler_is_busy(). */
typedef gboolean (*HwBusyFunc) (HwHandler *handler, HwPrincipal *principal, gsize size);

/* @requests: HwDispatcher.requests. @batch: borrowed while handlers are added.
 * Returns: (nullable): NULL if the connection of @batch has no open request. */
HwExemption *hw_exemption_new (const GQueue *requests, const HwBatch *batch);
/* Decides for one handler of the bus. Call it in the order of registration. */
void hw_exemption_add (HwExemption *self,
                       HwHandler *handler,
                       HwHandlerInfo info,
                       HwBusyFunc is_busy);
/* Whether the events of @principal skip the handler with @number. */
gboolean hw_exemption_skips (const HwExemption *self, const HwPrincipal *principal, guint number);
/* Whether the publish names an open request of its connection. */
gboolean hw_exemption_is_named (const HwExemption *self);
void hw_exemption_free (HwExemption *self);

/* @self is (nullable) in the functions below. */

/* Whether the events of @principal may overtake those that wait for the connection's handlers. */
gboolean hw_exemption_overtakes (const HwExemption *self, const HwPrincipal *principal);
/* The bytes of the list of handlers that @principal skips. */
gsize hw_exemption_get_cost (const HwExemption *self, const HwPrincipal *principal);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwExemption, hw_exemption_free)

G_END_DECLS
