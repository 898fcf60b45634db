/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Serves `GET /backup`, which downloads the database of the durable buses. */
#pragma once

#include "http/request.h"

G_BEGIN_DECLS

/* Responds with a copy of the database. The copy is complete before its first byte is sent, so a
 * failure is an ordinary error response. This is a `serve` function of HwHttpRoute. */
gboolean hw_http_backup_serve (HwHttpRequest *request, GError **error);

G_END_DECLS
