/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Parses the lifetimes of tokens and tickets, and notices when they expire. */

/* An empty @text leaves @lifetime_us as it is. Errors: INVALID_OPTION. */
gboolean hw_lifetime_parse (const char *text, gint64 *lifetime_us, GError **error);
/* Returns whether the time @expires_us has come, which is in microseconds since 1970, or 0 for
 * never. If that time is near and *@timer_id is 0, this starts a timer that calls @on_timer. The
 * callback must reset *@timer_id to 0 and call this function again. */
gboolean hw_lifetime_watch (gint64 expires_us,
                            guint *timer_id,
                            GSourceOnceFunc on_timer,
                            gpointer user_data);

G_END_DECLS
