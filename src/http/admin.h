/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The HTTP routes that administer headwayd without D-Bus: tokens, links to the live page, backups
 * and questions about access. */
#pragma once

#include "http/request.h"

G_BEGIN_DECLS

/* Serves @request. Returns: FALSE if its path is not one of these routes. */
gboolean hw_http_admin_handle (HwHttpRequest *request);

G_END_DECLS
