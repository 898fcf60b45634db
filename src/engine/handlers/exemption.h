/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/handlers/dispatcher.h"

G_BEGIN_DECLS

/**
 * HwExemption:
 *
 * The `pre` handlers that a publish skips, because they belong to the publisher's own connection
 * and may be waiting for that publish (decision 221). An "open request" is a call of such a handler
 * that has been neither answered nor abandoned. A publish "names" a request if its option `request`
 * has the number of that call.
 *
 * The exemption is decided when the publish arrives. It is decided for each principal separately,
 * so that one exempt event does not let the other events of its batch bypass a guard.
 */
typedef struct _HwExemption HwExemption;

/* See hw_handler_is_busy(). */
typedef gboolean (*HwBusyFunc) (HwHandler *handler, HwPrincipal *principal, gsize size);

/* @requests: HwDispatcher.requests. @batch: borrowed while handlers are added.
 * Returns: (nullable): NULL if the connection of @batch has no open request. */
HwExemption *hw_exemption_new (const GQueue *requests, const HwBatch *batch);
/* Decides which principals of the batch skip @handler. Call this for the handlers of the bus in the
 * order of their registration, which keeps the lists of their numbers sorted. */
void hw_exemption_add (HwExemption *self,
                       HwHandler *handler,
                       HwHandlerInfo info,
                       HwBusyFunc is_busy);
/* Whether the events of @principal skip the handler with @number. */
gboolean hw_exemption_skips (const HwExemption *self, const HwPrincipal *principal, guint number);
/* Whether the publish names an open request of its connection. */
gboolean hw_exemption_is_named (const HwExemption *self);
void hw_exemption_free (HwExemption *self);

/* In the next two functions, @self is (nullable). */

/* Whether the events of @principal may overtake earlier publishes that are waiting for the handlers
 * of the connection. */
gboolean hw_exemption_overtakes (const HwExemption *self, const HwPrincipal *principal);
/* Returns: the size in bytes of the list of handlers that @principal skips. */
gsize hw_exemption_get_cost (const HwExemption *self, const HwPrincipal *principal);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwExemption, hw_exemption_free)

G_END_DECLS
