/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cli/bridge/mirror.h"

G_BEGIN_DECLS

/**
 * HwWatch:
 *
 * Keeps a HwMirror for each running service whose name matches, as services start and exit.
 */
typedef struct _HwWatch HwWatch;

/* @pattern: a bus name, or a prefix and `.*`. @activates: asks the message bus once to start the
 * service, if @pattern is a name. @listener and @user_data outlive the watch. */
HwWatch *hw_watch_new (GDBusConnection *connection,
                       const char *pattern,
                       gboolean activates,
                       const HwMirrorListener *listener,
                       gpointer user_data);
void hw_watch_free (HwWatch *self);

G_END_DECLS
