/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Parses the subscribe options of the HTTP routes that read a bus. */
#pragma once

#include "engine/reading/request.h"
#include "http/request.h"

G_BEGIN_DECLS

/**
 * hw_http_reading_parse:
 * @own_parameters: (nullable): further parameters, which the route reads itself
 * @reading: (out caller-allocates): to be cleared, also after a failure
 *
 * Passes the query and the headers of @request to the engine's table of subscribe options.
 *
 * Returns: FALSE if the request has been answered.
 */
gboolean hw_http_reading_parse (HwHttpRequest *request,
                                HwReadCall call,
                                const char *const *own_parameters,
                                HwSubscribeRequest *reading);

G_END_DECLS
