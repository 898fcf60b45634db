/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Notifications to systemd and its journal, and sockets from it. Without systemd the first and the
 * last function do nothing, and the others write to standard error. */

/* "READY=1", "STOPPING=1", … */
void hw_service_manager_notify (const char *state);

/* Whether a service manager has started headwayd and waits for its notifications. */
gboolean hw_service_manager_is_present (void);

/* All log messages carry the identifier `headwayd`, by which people look for them in the journal.

 * With @is_plain, a warning outside the journal has no process id and time. */
void hw_service_manager_name_log (gboolean is_plain);

/* Tells why headwayd ends: an error in the journal, else a line for people. */
void hw_service_manager_tell_failure (const char *message);

/* Takes the sockets that systemd passes under the name `http` (headwayd.socket). Returns:
 * (element-type int) (transfer full): descriptors, close-on-exec. */
GArray *hw_service_manager_take_sockets (void);

G_END_DECLS
