/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Answers a request to create a bus that exists already, so that a program can make the same
 * request at each of its starts. */
#pragma once

#include "engine/engine.h"

G_BEGIN_DECLS

/* Whether a request with the options @asked takes over @bus. Nobody has chosen the options of an
 * automatic bus, so it becomes the queue that is asked for, and a durable one ceases to expire. */
gboolean hw_engine_takes_over (HwEngine *self, const HwBus *bus, const HwBusOptions *asked);

/* Succeeds if @bus has the options that were given in @asked, or once the request has taken it
 * over. Otherwise it fails with BUS_EXISTS. @done is called exactly once, maybe before this
 * returns. */
void hw_engine_accept_existing (HwEngine *self,
                                const HwCaller *caller,
                                HwBus *bus,
                                const HwBusOptions *asked,
                                HwInstant now,
                                HwStoreDone done,
                                gpointer user_data);

G_END_DECLS
