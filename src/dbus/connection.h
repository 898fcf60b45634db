/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* headwayd's connection to the message bus: it sends messages, and matches replies with calls. */
#pragma once

#include "dbus/blob.h"

G_BEGIN_DECLS

#define HW_DBUS_TYPE_CONNECTION (hw_dbus_connection_get_type ())
G_DECLARE_FINAL_TYPE (HwDBusConnection, hw_dbus_connection, HW_DBUS, CONNECTION, GObject)

/* @reply: (nullable): a tuple, or NULL with @error. @fds: (nullable). All are borrowed. */
typedef void (*HwDBusAnswerFunc) (GVariant *reply,
                                  GUnixFDList *fds,
                                  const GError *error,
                                  gpointer user_data);

/**
 * HwDBusConnection:
 *
 * The connection of headwayd to the message bus. A GDBusConnection parses every message in the
 * order of arrival, and more slowly than a sender writes. So GDBus only connects, authenticates and
 * converts messages, and this type reads and writes the socket.
 *
 * A GDBusConnection behind a socket pair would need all this code too, and sd-bus would still need
 * the queues of backlog.h. A second connection would help neither gdbus nor Qt.
 *
 * The main loop writes what has been sent before it sleeps. Input is handled only within
 * hw_dbus_connection_receive(). Signals:
 *
 * - `peer-left (name)`: a name has lost its owner
 * - `name-lost`: this connection has lost its well-known name
 * - `closed`: the message bus has closed the connection
 * - `writable`: hw_dbus_connection_is_full() has become FALSE
 *
 * @socket: authenticated. The constructor blocks until the message bus has answered Hello().
 */
HwDBusConnection *hw_dbus_connection_new (GSocket *socket,
                                          GDBusCapabilityFlags capabilities,
                                          GError **error);
/* Blocks until everything is written, disconnects, and fails all calls. Idempotent. */
void hw_dbus_connection_close (HwDBusConnection *self);
/* Blocks until everything is written. */
void hw_dbus_connection_flush (HwDBusConnection *self);

const char *hw_dbus_connection_get_name (HwDBusConnection *self);
gboolean hw_dbus_connection_can_pass_fds (HwDBusConnection *self);
gboolean hw_dbus_connection_is_closed (HwDBusConnection *self);
/* Whether so much output is waiting for the message bus to read it that callers should hold back
 * large messages. */
gboolean hw_dbus_connection_is_full (HwDBusConnection *self);

/* Does nothing once the connection is closed, like the next two functions. */
void hw_dbus_connection_send (HwDBusConnection *self, GDBusMessage *message);
/* Sends @bytes, (transfer full), a serialized message in the byte order of this machine. This
 * function fills in its serial. */
void hw_dbus_connection_send_bytes (HwDBusConnection *self, guint8 *bytes, gsize size);
/* @destination: (nullable). @arguments: (transfer floating) (nullable). */
void hw_dbus_connection_emit (HwDBusConnection *self,
                              const char *destination,
                              const char *path,
                              const char *interface,
                              const char *member,
                              GVariant *arguments);

/* Calls a method of the message bus or of a unique name, without a timeout.
 * @func: (nullable): called exactly once, and never from within this function. */
void hw_dbus_connection_call (HwDBusConnection *self,
                              const char *destination,
                              const char *path,
                              const char *interface,
                              const char *member,
                              GVariant *arguments,
                              HwDBusAnswerFunc func,
                              gpointer user_data);
/* Like hw_dbus_connection_call(), for a method of org.freedesktop.DBus on the message bus. */
void hw_dbus_connection_ask (HwDBusConnection *self,
                             const char *member,
                             GVariant *arguments,
                             HwDBusAnswerFunc func,
                             gpointer user_data);

gboolean hw_dbus_connection_has_input (HwDBusConnection *self);
/**
 * hw_dbus_connection_receive:
 * @peer: (out) (transfer none): the sender of a call, or for a reply, the destination of our call
 *
 * Takes the next message. Precondition: hw_dbus_connection_has_input().
 *
 * Returns: (transfer full) (nullable): a call, or a reply that the caller must pass to
 *   hw_dbus_connection_finish(); NULL for any other message, which has been handled
 */
HwDBusBlob *hw_dbus_connection_receive (HwDBusConnection *self, const char **peer);
/* Ends the call that @blob answers. @message: the parsed blob, or NULL with @error. */
void hw_dbus_connection_finish (HwDBusConnection *self,
                                const HwDBusBlob *blob,
                                GDBusMessage *message,
                                const GError *error);

G_END_DECLS
