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

G_END_DECLS
