/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Publishes a request body of NDJSON, which has one event on each line. */
#pragma once

#include "http/request.h"

G_BEGIN_DECLS

/* Publishes the NDJSON body of @request line by line as it arrives, and then responds. */
void hw_http_lines_read (HwHttpRequest *request);

G_END_DECLS
