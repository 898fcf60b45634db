/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/json.h"
#include "lib/call.h"
#include "lib/event.h"
#include <headway.h>

G_BEGIN_DECLS

/* 128 random bits in hexadecimal. */
char *hw_method_create_key (void);

/* Each function makes the call for one method of HeadwayClient. A result is the same over D-Bus and
 * HTTP. @options: (transfer floating) (nullable). */

/* Result: `t`, the first id; for a scheduled event, its time in milliseconds. */
HwCall *hw_method_publish (HwLink *link, const char *bus, const char *topic, const char *data);
HwCall *hw_method_publish_events (HwLink *link,
                                  const char *bus,
                                  HeadwayEvent **events,
                                  gsize n_events);
/* HTTP only. @json: (transfer full): an event, or an array of them. */
HwCall *hw_method_publish_json (HwLink *link, const char *bus, GString *json);

HwCall *hw_method_create_bus (const char *name, GVariant *options);
HwCall *hw_method_set_storage (const char *name, GVariant *options);
HwCall *hw_method_close_bus (const char *name);
/* Result: `a{sv}`. */
HwCall *hw_method_describe_bus (const char *name);
/* Result: `aa{sv}`. */
HwCall *hw_method_list_buses (void);
/* Result: `a{sv}`, the envelope (`s`) for each topic. */
HwCall *hw_method_get_values (const char *bus, const char *const *patterns);
/* Result: `s`. */
HwCall *hw_method_get_metrics (void);

/* --- Parts of calls, for the other files ------------------------------------------------------ */

/* @bus: (nullable): @path follows the path of this bus. */
HwCall *hw_call_new (const char *bus, const char *http_method, const char *path);
/* Returns @call. */
HwCall *hw_call_set_method (HwCall *call,
                            const char *interface,
                            const char *method,
                            GVariant *parameters,
                            const char *signature);
/* Makes the `a{sv}` @dict the JSON body of @call. @fields: (nullable). */
void hw_call_set_body (HwCall *call, const HwField *fields, GVariant *dict);

/* Gives @options, (transfer floating) (nullable), the keys and types of @fields wherever JSON would
 * not show the difference: `ringSize` for `ring-size`, or `t` for `u`. Drops the empty lists that
 * JSON refuses. headwayd judges the rest. Returns: (transfer floating). */
GVariant *hw_options_normalize (const HwField *fields, GVariant *options);

/* A missing member reads as 0, or a floating empty string. */
guint64 hw_answer_get_number (HwJson object, const char *name);
GVariant *hw_answer_get_text (HwJson object, const char *name);
/* @event: the string of an envelope, or the tuple of D-Bus. */
HeadwayEvent *hw_received_from_result (GVariant *event);

/* Reads the reply of GetAll() as an `a{sv}` with keys such as `last-event-id`. */
GVariant *hw_read_properties (GVariant *reply);

G_END_DECLS
