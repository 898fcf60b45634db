/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "http/request.h"

G_BEGIN_DECLS

/**
 * hw_http_entrance_pass:
 *
 * Checks a request and fills in its caller: Host, Origin, CORS preflight, token or ticket or
 * process, the method of a ticket, and path, in the order of decision 50.
 *
 * Returns: FALSE if the request is answered.
 */
gboolean hw_http_entrance_pass (HwHttpRequest *request);

/* If the URL has a ticket, lets a page of any origin read the response, which must reveal nothing.
 */
void hw_http_entrance_share_refusal (HwHttpRequest *request);

/* Whether the Host header @host names @listener. */
gboolean hw_http_entrance_is_host (const char *host, const HwListenerKind *listener);

/* Checks an entry of the setting `http-host-names`. */
gboolean hw_http_entrance_check_host_name (const char *text, GError **error);

G_END_DECLS
