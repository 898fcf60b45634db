/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/reading/request.h"
#include "http/request.h"

G_BEGIN_DECLS

/**
 * HwHttpDialect:
 * @root: first segment of the paths
 * @allowed_headers: of a request, that pages of other origins may set
 * @allows_any_header: they may also set those that their preflight asks for
 * @exposed_headers: of an answer, that pages of other origins may read
 * @is_strict: unknown parameters are refused, else ignored
 * @unpacks: the body of a publish may be compressed
 * @max_queued: of a reader that does not say; 0: it has no queue (decision 70)
 * @formats: of a stream with chunks, and without
 * @offers_data: a stream takes the parameters `format` and `event`
 * @waits: a stream may begin before its bus is made (decision 91)
 * @tells_position: a stream of new events begins with its position, or a browser that reconnects
 *   before its first event would miss events. A truncated replay begins with a `position` that
 *   says so
 * @names_encoding: a stream has `Content-Encoding: identity` if the client accepts encodings
 * @names_charset: a stream for a client that is no browser has a charset in its type
 * @forbids_storing_errors: an error has `Cache-Control: no-store`
 * @tells_refusals: a stream that is refused for now has an event that says so (decision 87)
 * @omitted, @omitted_in_memory: (nullable): the fields that the description of a bus leaves out
 * @read_parameter: sets the subscribe option of a parameter that the query has
 * @read_resumption: reads the headers of a client that reconnects. Both fail with INVALID_OPTION
 * @append_headers: those of a stream that say where the bus is
 *
 * The routes under `/bus/` and `/session/` have the same code, but for these members. `/session/`
 * never changes, because the programs that know it do not (decision 85).
 */
struct _HwHttpDialect
{
  const char *root;
  const char *allowed_headers;
  const char *exposed_headers;
  gboolean allows_any_header;
  gboolean is_strict;
  gboolean unpacks;
  guint max_queued;
  HwStreamFormat formats[2];
  gboolean offers_data;
  gboolean waits;
  gboolean tells_position;
  gboolean names_encoding;
  gboolean names_charset;
  gboolean forbids_storing_errors;
  gboolean tells_refusals;
  const char *const *omitted;
  const char *const *omitted_in_memory;
  gboolean (*read_parameter) (HwHttpRequest *request,
                              const char *name,
                              HwInstant now,
                              HwSubscribeRequest *reading,
                              GError **error);
  gboolean (*read_resumption) (HwHttpRequest *request, HwSubscribeRequest *reading, GError **error);
  void (*append_headers) (SoupMessageHeaders *headers, const HwLog *log);
};

/* The dialect of a path whose first segment is @root. Any other path has that of `/session/`. */
const HwHttpDialect *hw_http_dialect_get (const char *root);

/* @position: (out) (transfer none) (nullable): from which a stream under `/bus/` resumes; it may be
 * empty or invalid. */
gboolean hw_http_find_last_event_id (const HwHttpRequest *request,
                                     const char **position,
                                     GError **error);

G_END_DECLS
