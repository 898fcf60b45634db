/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The HTTP routes of the operations on consumer groups and scheduled events. */
#pragma once

#include "http/request.h"

G_BEGIN_DECLS

/* Serves the routes of base/operations.h, and answers 404 for any other path below a bus. */
void hw_http_operations_handle (HwHttpRequest *request);

G_END_DECLS
