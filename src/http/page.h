/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "http/request.h"

G_BEGIN_DECLS

/* The routes of the live page: its files from data/page, and its tickets (decision 187). */

/* Returns: (transfer full) (nullable): the code for a link; NULL with NOT_AUTHORIZED. */
char *hw_http_page_create_code (HwHttpContext *context, const HwCaller *caller, GError **error);

/* Whether a browser asks for the path of @request before it has a ticket. */
gboolean hw_http_page_is_public (const HwHttpRequest *request);
/* Returns: FALSE, without an answer, if the path does not belong to the page. */
gboolean hw_http_page_handle (HwHttpRequest *request);

G_END_DECLS
