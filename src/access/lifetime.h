/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* How long tokens and tickets last, and when their expiry needs a timer. */

/* An empty @text leaves @lifetime_us as it is. Errors: INVALID_OPTION. */
gboolean hw_lifetime_parse (const char *text, gint64 *lifetime_us, GError **error);
/* Returns whether the expiry has come. If it is near and *@timer_id is 0, this starts a timer for
 * @on_timer, which has to reset the id and ask again. @expires_us: since 1970; 0: never. */
gboolean hw_lifetime_watch (gint64 expires_us,
                            guint *timer_id,
                            GSourceOnceFunc on_timer,
                            gpointer user_data);

G_END_DECLS
