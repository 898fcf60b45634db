/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Serves JOIN_GROUP, with which a worker begins: it creates the queue and the group as far as the
 * caller may, and warns of what may surprise the user. A join consists of ordinary requests, so the
 * leader of a cluster bus needs to know nothing of it. */
#pragma once

#include "engine/requests.h"

G_BEGIN_DECLS

/* Like hw_engine_request(), for the bus @name, which need not exist. If the group is missing and
 * the caller may not create it, the error is NOT_AUTHORIZED with a time after which to ask again.
 */
void hw_engine_join (HwEngine *self,
                     const HwCaller *caller,
                     const char *name,
                     const HwRequest *request,
                     HwInstant now,
                     HwReplyTo *reply_to);

G_END_DECLS
