/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/**
 * hw_timestamp_parse:
 * @now_us: the current time, in microseconds since 1970
 * @zone: (nullable): the user's time zone. A server does not know it and passes NULL.
 * @time_us: (out): microseconds since 1970. Earlier times become 1, so that 0 can mean "not set".
 *
 * Parses a duration ago (`10m`, `-10m`, `10 min ago`) or ahead (`+10m`), `now`, RFC 3339 with an
 * offset, or `@SECONDS`. With @zone it also parses `today`, `yesterday`, `tomorrow`, `2026-12-24`,
 * `2026-12-24 18:00[:00]`, `18:00[:00]` and `6[:00]pm`.
 *
 * Returns: FALSE with HW_ERROR_INVALID_OPTION. The message starts with "expected" and shows valid
 *   forms. The caller prefixes the name and the text.
 */
gboolean hw_timestamp_parse (
  const char *text, gint64 now_us, GTimeZone *zone, gint64 *time_us, GError **error);

G_END_DECLS
