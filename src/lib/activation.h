/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <gio/gio.h>

G_BEGIN_DECLS

/* Makes the user's own message bus read its service files again if it does not know headwayd.
 * Blocks. A failure is left to the call that follows. */
void hw_activation_prepare (GDBusConnection *connection);

G_END_DECLS
