/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* GSettings and GIO's proxy resolver load dconf into a process that has not asked for it. */
#pragma once

#include <glib-object.h>

G_BEGIN_DECLS

/* Keeps GLib's shared D-Bus connections, which dconf opens, from raising SIGTERM when their message
 * bus ends. It opens none itself. Only for programs: an application may count on that signal.
 * @type: G_TYPE_DBUS_CONNECTION. */
void hw_dconf_outlive_message_bus (GType type);

/* Without a writable runtime or cache directory, dconf logs a critical for each key, although it
 * can still read. This GLogWriterFunc lets the first one through, as a message, and is otherwise
 * the default one. */
GLogWriterOutput hw_dconf_write_log (GLogLevelFlags level,
                                     const GLogField *fields,
                                     gsize n_fields,
                                     gpointer unused);

G_END_DECLS
