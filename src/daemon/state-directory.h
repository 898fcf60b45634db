/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Chooses the state directory of a session instance, and maintains the file `autostart` in it. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Machines may share a home directory, so a session instance keeps its state in a subdirectory of
 * @parent that is named after the machine id. @parent itself is chosen if it already has the lock
 * file of a store, or if there is no machine id.
 *
 * Returns: (transfer full) (nullable): NULL with G_FILE_ERROR if the choice cannot be made, because
 * a wrong guess would start headwayd without its buses. */
char *hw_state_directory_choose (const char *parent, GError **error);

/* Logs each subdirectory of @parent, other than @own, that has the state of another machine id. A
 * container that is recreated may get a new id, and its buses would otherwise seem to have
 * vanished. */
void hw_state_directory_report_others (const char *parent, const char *own);

/* Creates or removes the file `autostart` in @own. While it exists, headwayd-autostart.service
 * starts headwayd at login. Blocks, and logs a failure. */
void hw_state_directory_set_autostart (const char *own, gboolean is_wanted);

G_END_DECLS
