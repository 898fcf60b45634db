/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Refuses a new `report-to` whose bus is missing or forbidden, because the reports would be
 * dropped. The machine of the caller does this, because only it knows the caller's rights on that
 * bus. */
#pragma once

#include "engine/requests.h"

G_BEGIN_DECLS

typedef void (*HwServe) (HwEngine *engine,
                         const HwCaller *caller,
                         HwBus *bus,
                         const HwRequest *request,
                         HwInstant now,
                         HwReplyTo *reply_to);

/* For a group whose bus does not exist yet. It passes if only the cluster could tell. @target:
 * (nullable). */
gboolean hw_report_target_check_early (HwEngine *engine,
                                       const HwCaller *caller,
                                       const char *target,
                                       GError **error);
/* Answers @request with an error, or passes it to @serve, now or later. */
void hw_report_target_check (HwEngine *engine,
                             const HwCaller *caller,
                             HwBus *bus,
                             const HwRequest *request,
                             HwReplyTo *reply_to,
                             HwServe serve);

G_END_DECLS
