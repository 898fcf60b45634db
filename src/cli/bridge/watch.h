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

/* @pattern: a D-Bus name, or a prefix followed by `.*`. @activates: asks the message bus once to
 * start the service, if @pattern is a name. @listener and @user_data outlive the watch. */
HwWatch *hw_watch_new (GDBusConnection *connection,
                       const char *pattern,
                       gboolean activates,
                       const HwMirrorListener *listener,
                       gpointer user_data);
void hw_watch_free (HwWatch *self);

typedef void (*HwWatchAbsent) (const char *pattern, gpointer user_data);
/* @absent is called once if no matching service is running at the start and none could be
 * activated. */
void hw_watch_set_absent_func (HwWatch *self, HwWatchAbsent absent);
/* Keeps the mirror of each service that exits. Otherwise, only those of systemd's services that
 * exit when they are idle are kept. */
void hw_watch_keep_all (HwWatch *self);

G_END_DECLS
