/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/types.h"

G_BEGIN_DECLS

/* The grammar of all names: buses, topics, patterns, types, principals, clients (docs/dbus-api.md,
 * Values). FALSE sets the error of that name, whose message tells the fault and the limit. @text
 * need not end in NUL. */
gboolean hw_bus_name_check (const char *text, gsize length, GError **error);
/* Also accepts a prefix of bus names, as in `session.*`. */
gboolean hw_bus_scope_check (const char *text, GError **error);
gboolean hw_topic_check (const char *text, gsize length, GError **error);
gboolean hw_pattern_check (const char *text, gsize length, GError **error);
gboolean hw_type_check (const char *text, gsize length, GError **error);
gboolean hw_principal_check (const char *text, gsize length, GError **error);
/* FALSE with INVALID_PRINCIPAL for names that only headwayd gives (decision 62). */
gboolean hw_principal_check_named (const char *text, GError **error);
/* For originatorClientId. Sets HW_ERROR_INVALID_OPTION. */
gboolean hw_client_check (const char *text, gsize length, GError **error);

/* TRUE for types that publishers cannot use, so that subscribers can trust them. `open` and `error`
 * are among them because an EventSource raises them itself. */
gboolean hw_type_is_reserved (const char *type, gsize length);

/* Readers, filters and handlers all use this matcher (decision 41). Precondition: both texts have
 * passed their checks. */
gboolean hw_topic_matches (const char *pattern, const char *topic);
/* TRUE if @outer matches every topic that @inner matches. @inner may be a topic. */
gboolean hw_pattern_covers (const char *outer, const char *inner);

G_END_DECLS
