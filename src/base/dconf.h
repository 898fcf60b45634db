/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Works around side effects of dconf, which GSettings and GIO's proxy resolver load into a process
 * that has not asked for it. */
#pragma once

#include <glib-object.h>

G_BEGIN_DECLS

/* Keeps GLib's shared D-Bus connections, which dconf opens, from raising SIGTERM when their message
 * bus ends. This does not open a connection itself. Call it only from programs and not from the
 * library, because an application may rely on that signal. @type: G_TYPE_DBUS_CONNECTION. */
void hw_dconf_outlive_message_bus (GType type);

/* Without a writable runtime or cache directory, dconf logs a critical warning for each key,
 * although it can still read them. This GLogWriterFunc logs the first such warning as an ordinary
 * message and drops the rest. Everything else goes to the default writer. */
GLogWriterOutput hw_dconf_write_log (GLogLevelFlags level,
                                     const GLogField *fields,
                                     gsize n_fields,
                                     gpointer unused);

G_END_DECLS
