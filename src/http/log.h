/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "http/request.h"

G_BEGIN_DECLS

/* The routes that read a bus and answer with one JSON response instead of a stream. */

/* Serves `GET /bus/{bus}/log` with one page of stored events. */
void hw_http_log_handle (HwHttpRequest *request);
/* Serves `GET …/{bus}/values` with an array of envelopes. */
void hw_http_values_handle (HwHttpRequest *request);

G_END_DECLS
