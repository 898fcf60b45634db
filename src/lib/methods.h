/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "lib/call.h"
#include <headway.h>

G_BEGIN_DECLS

/* Each function makes the call for one method of HeadwayClient. A result is the same over D-Bus and
 * HTTP. @options: (transfer floating) (nullable). */

/* Result: `t`, the first id. */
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

G_END_DECLS
