/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Serves the subscribe routes with a SoupServer. It reads only requests that have passed the checks
 * of the connection and the entrance, and works on memory instead of the socket (decision 191).
 * It only dispatches the request and formats the response header. */
#pragma once

#include "http/request.h"

G_BEGIN_DECLS

/**
 * HwSoupHandler:
 * @response: the header fields to fill in
 *
 * Returns: TRUE for a response with the status 200; FALSE if the handler has answered @request
 *   itself, in which case the output of the SoupServer is discarded.
 */
typedef gboolean (*HwSoupHandler) (HwHttpRequest *request, SoupMessageHeaders *response);

/* Lets a SoupServer read a copy of @request and call @handler, before this function returns.
 * Returns: (transfer full) (nullable): the response header, which the caller has to send to the
 * client; NULL if @request has already been answered. */
GString *hw_soup_serve (HwHttpRequest *request, HwSoupHandler handler);

G_END_DECLS
