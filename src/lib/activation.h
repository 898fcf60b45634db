/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Makes sure that the session bus can start headwayd through D-Bus activation. */
#pragma once

#include <gio/gio.h>

G_BEGIN_DECLS

/* Makes the user's own message bus read its service files again if it does not know headwayd.
 * Blocks. Errors are ignored, because the caller's next call to headwayd reports the problem.
 * Returns: FALSE if that message bus is known to neither have headwayd nor be able to start it. */
gboolean hw_activation_prepare (GDBusConnection *connection);

G_END_DECLS
