/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/bus.h"
#include "engine/rights.h"

G_BEGIN_DECLS

/* Subscriptions and handlers outlive the call that made them. This file remembers the caller who
 * holds each, and ends them when his right ends (decision 152). */

/* @object: a new HwSubscription or HwHandler. */
void hw_holders_remember (gpointer object, const HwCaller *caller);

/* Ends the subscriptions and handlers of @bus that their holders could not make now. @maker: as for
 * hw_rights_ask(). */
void hw_holders_review (
  const HwRights *rights, HwDispatcher *dispatcher, HwBus *bus, guint32 maker, HwInstant now);

G_END_DECLS
