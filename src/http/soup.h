/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Serves the subscribe routes with a SoupServer. It reads only requests that have passed the checks
 * of the connection and the entrance, and works on memory instead of the socket (decision 191). */
#pragma once

#include "http/request.h"

G_BEGIN_DECLS

/**
 * HwSoupHandler:
 * @response: the header fields to fill in
 *
 * Returns: TRUE for a response with the status 200; FALSE if it has answered @request itself.
 */
typedef gboolean (*HwSoupHandler) (HwHttpRequest *request, SoupMessageHeaders *response);

/* Lets the SoupServer of the context read @request, call @handler and write the response header,
 * and then takes the connection away from the SoupServer. Returns: (transfer full) (nullable): the
 * response header; NULL if @request has already been answered. */
GString *hw_soup_serve (HwHttpRequest *request, HwSoupHandler handler);

G_END_DECLS
