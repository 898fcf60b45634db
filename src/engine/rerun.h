/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Serves RUN_SCHEDULED, which publishes a copy of a scheduled event now. The event is fetched with
 * an ordinary request, and published on this machine. So the permissions, rates and guards of the
 * caller apply as for any other publish, also on a cluster bus. */
#pragma once

#include "engine/requests.h"

G_BEGIN_DECLS

/* Like hw_engine_request(). */
void hw_engine_run_scheduled (HwEngine *self,
                              const HwCaller *caller,
                              HwBus *bus,
                              const HwRequest *request,
                              HwInstant now,
                              HwReplyTo *reply_to);

G_END_DECLS
