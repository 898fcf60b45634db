/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds out whether the Flatpak sandbox hides headwayd from this process. */
#pragma once

#include <gio/gio.h>

G_BEGIN_DECLS

/* To a Flatpak application that may not talk to headwayd, it looks as if headwayd were not running.
 * Returns: (nullable): the option of Flatpak that this process lacks for the message bus @type. */
const char *hw_flatpak_find_missing_permission (GBusType type);

G_END_DECLS
