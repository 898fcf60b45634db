/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "http/request.h"
#include "wire/json-body.h"

G_BEGIN_DECLS

/* Serves `POST /bus/{bus}/events`: publishes an object, an array of them, or NDJSON. */
void hw_http_publish_handle (HwHttpRequest *request);

/* The steps that other publishing routes share. */

/* Checks the bus name and the headers. Returns: FALSE if the request has been answered. */
gboolean hw_http_publish_check (HwHttpRequest *request);
/* The charset of Content-Type in upper case, unless it is UTF-8. (transfer full) (nullable) */
char *hw_http_publish_dup_foreign_charset (HwHttpRequest *request);
/* Publishes one event of at most @cost_max bytes as the caller, and responds. Replaces the route's
 * `data` of @request. */
void hw_http_publish_one (HwHttpRequest *request,
                          HwPublication *publication,
                          const HwBatchOptions *options,
                          guint64 cost_max);
/* Responds with @error and counts the refusal. */
void hw_http_publish_refuse (HwHttpRequest *request, const GError *error);

G_END_DECLS
