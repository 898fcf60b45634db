/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Evaluates If-Match and If-None-Match (RFC 9110, section 13.1) for requests that write. Nothing
 * has an entity tag, so a condition can only ask whether its target exists. */
#pragma once

#include "http/request.h"

G_BEGIN_DECLS

/* Refuses a write whose condition cannot hold in any state. A condition must not hide a 404 (RFC
 * 9110, section 13.2.1), so call this once the route is found. @needs_bus: the route fails if its
 * bus is missing. Returns: FALSE if it is answered. */
gboolean hw_http_condition_check (HwHttpRequest *request, gboolean needs_bus);

/* The condition of a PUT that has passed that check. */
HwCondition hw_http_condition_get (const HwHttpRequest *request);

/* Refuses such a PUT if its condition contradicts @exists. Nothing may create or delete the target
 * between this check and the write. Returns: FALSE if it is answered. */
gboolean hw_http_condition_check_target (HwHttpRequest *request, gboolean exists);

G_END_DECLS
