/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/fields.h"

G_BEGIN_DECLS

/* Every path takes this parameter. */
#define HW_HTTP_TICKET "ticket"

/**
 * HwHttpQuery:
 *
 * The decoded parameters of a request, in their order. A key may stand there more than once, and is
 * case-sensitive.
 */
typedef struct _HwHttpQuery HwHttpQuery;

/* @query: (nullable): the text behind the question mark; `+` is a blank. */
HwHttpQuery *hw_http_query_new (const char *query);
void hw_http_query_free (HwHttpQuery *self);

/* Returns: how often @key stands there. */
guint hw_http_query_count (const HwHttpQuery *self, const char *key);

/* The value of the @nth @key, from 0. NULL without `=`, and for a value with a bad escape, U+0000,
 * or bytes that are not UTF-8. (transfer none) (nullable) */
const char *hw_http_query_get (const HwHttpQuery *self, const char *key, guint nth);

/* Reads an optional parameter, and fails with INVALID_OPTION if it is repeated or invalid. @text:
 * (out) (transfer none) (nullable). */
gboolean hw_http_query_get_text (const HwHttpQuery *self,
                                 const char *key,
                                 const char **text,
                                 GError **error);
/* Like hw_fields_parse(), but ignores other parameters. Strings are borrowed from @self. */
gboolean hw_http_query_parse (
  const HwHttpQuery *self, const HwField *fields, gpointer values, guint64 *given, GError **error);
/* The parameter `wait` of a long poll. @wait_us: (inout): has the default. */
gboolean hw_http_query_get_wait (const HwHttpQuery *self, gint64 *wait_us, GError **error);

/* Returns: (nullable) (transfer none): a key that is not in @known; "" if that is no text. */
const char *hw_http_query_find_unknown (const HwHttpQuery *self, const char *const *known);

/* The parameters of @query, (nullable), that are neither a ticket nor in @fields or @others, as a
 * JSON object. A repeated one is an array, and text that cannot be decoded keeps its escapes.
 * Tokens and tickets are redacted, and so is @token, (nullable), whatever its form.
 * Returns: (transfer full) (nullable): NULL if there is none. */
char *hw_http_dup_unknown_parameters (const char *query,
                                      const HwField *fields,
                                      const char *const *others,
                                      const char *token);

/* Returns: how many bytes at the start of @text are valid UTF-8, in which U+0000 is allowed. */
gsize hw_http_count_utf8 (const char *text, gsize length);

/**
 * hw_http_unescape:
 * @is_form: whether `+` is a blank
 *
 * Decodes percent-escapes once. Returns: (transfer full) (nullable): UTF-8, maybe with U+0000; NULL
 * for a bad escape or other bytes.
 */
GString *hw_http_unescape (const char *text, gsize length, gboolean is_form);

/* --- Values of a stream request -------------------------------------------------------------- */

#define HW_HTTP_MAX_QUEUED_LEAST 16
#define HW_HTTP_MAX_QUEUED_MOST  2048

/* @text: (nullable): `Last-Event-ID`. FALSE: the request counts as one without the header. */
gboolean hw_http_parse_last_event_id (const char *text, guint64 *id);
/* @text: (nullable): `maxQueued`. FALSE with INVALID_OPTION. */
gboolean hw_http_parse_max_queued (const char *text, guint *max_queued, GError **error);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwHttpQuery, hw_http_query_free)

G_END_DECLS
