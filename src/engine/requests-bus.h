/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The requests to close or change a bus, which may have to wait for an answer from its groups. */
#pragma once

#include "engine/engine.h"

G_BEGIN_DECLS

/* Like hw_engine_close(), but lets the groups of the bus send their waiting reports first. @done is
 * called exactly once, maybe before this returns. */
void hw_engine_request_close (HwEngine *self,
                              const HwCaller *caller,
                              HwBus *bus,
                              HwInstant now,
                              HwStoreDone done,
                              gpointer user_data);

/* Like hw_engine_set_storage(), but asks the leader of a cluster bus first whether the change could
 * drop jobs. */
void hw_engine_request_change (HwEngine *self,
                               const HwCaller *caller,
                               HwBus *bus,
                               const HwBusOptions *options,
                               HwInstant now,
                               HwStoreDone done,
                               gpointer user_data);

G_END_DECLS
