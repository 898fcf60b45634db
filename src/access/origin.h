/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Checks the origin in a setting or ticket. Browsers write each origin in one way, so that no other
 * text ever matches. Returns: FALSE with INVALID_OPTION, whose message has the right spelling. */
gboolean hw_origin_check (const char *text, GError **error);

G_END_DECLS
