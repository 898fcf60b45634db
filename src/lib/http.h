/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "lib/http-module.h"
#include "lib/pump.h"

G_BEGIN_DECLS

/* Sends @request to the headwayd of the pump. @callback runs as with hw_pump_track(), and its
 * source is the session. Returns: the module that finishes the request, or NULL. */
const HwWebModule *hw_web_send (HwPump *pump,
                                const HwWebRequest *request,
                                GCancellable *cancellable,
                                GAsyncReadyCallback callback,
                                gpointer user_data,
                                GError **error);
/* Returns: (nullable): the part of an `http+unix:` @address that names the socket. */
const char *hw_web_get_socket_path (const char *address);
/* Refuses the names that would lead to another route, also of a group or token. headwayd judges all
 * others. */
gboolean hw_web_check_bus (const char *bus, GError **error);
/* The path of a bus. @suffix: "" or "/events". */
char *hw_web_dup_bus_path (const char *bus, const char *suffix);
/* Append to the query of @path. @value, @values: (nullable). */
void hw_web_append_parameter (GString *path, const char *name, const char *value);
void hw_web_append_parameters (GString *path, const char *name, const char *const *values);
/* Turns an error of the network into one of HEADWAY_ERROR. */
GError *hw_web_convert_error (const GError *error);
/* Records that headwayd has answered, which proves the address of the client right. */
void hw_web_note_reached (HwPump *pump);
/* Turns a response whose @status is no success into an error of HEADWAY_ERROR. */
GError *hw_web_convert_refusal (HwPump *pump, guint status, const char *body);
/* The same for a stream that follows its bus, to which every 5xx of a proxy is an outage. */
GError *hw_web_convert_stream_refusal (HwPump *pump, guint status, const char *body);

G_END_DECLS
