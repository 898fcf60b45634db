/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "http/request.h"

G_BEGIN_DECLS

/* Serves the routes that administer headwayd without D-Bus: tokens, links to the live page, backups
 * and questions about access. Returns: FALSE for another path. */
gboolean hw_http_admin_handle (HwHttpRequest *request);

G_END_DECLS
