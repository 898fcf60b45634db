/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/header.h"

#include <string.h>

gsize
hw_http_find_block (const char *text, gsize length)
{
  const char *end = text + length;
  const char *at = text;

  while (at < end && (at = memchr (at, '\n', (gsize) (end - at))) != NULL)
    {
      at++;
      if (at < end && *at == '\n')
        return (gsize) (at + 1 - text);
      if (end - at >= 2 && at[0] == '\r' && at[1] == '\n')
        return (gsize) (at + 2 - text);
    }
  return 0;
}

/* --- Framing -------------------------------------------------------------------------------- */

static gboolean
is_blank (char byte)
{
  return byte == ' ' || byte == '\t';
}

/* Whether a line begins with a blank, or has one before its colon. libsoup joins the former to the
 * line before it and skips the latter. A proxy that does not would see another body. */
static gboolean
is_ambiguous (const char *block, gsize length)
{
  const char *end = block + length;
  const char *line = memchr (block, '\n', length);

  while (line != NULL && ++line < end)
    {
      const char *next = memchr (line, '\n', (gsize) (end - line));
      const char *colon = memchr (line, ':', (gsize) ((next != NULL ? next : end) - line));

      if (is_blank (*line) || (colon != NULL && colon > line && is_blank (colon[-1])))
        return TRUE;
      line = next;
    }
  return FALSE;
}

/* 19 digits overflow in some parsers. */
static gboolean
parse_length (const char *text, guint64 *length)
{
  return strlen (text) <= 18 && g_ascii_string_to_unsigned (text, 10, 0, G_MAXINT64, length, NULL);
}

/* Returns: 0, or a status if the length of the body is uncertain. */
static guint
read_framing (HwHttpHeader *self)
{
  /* libsoup joins repeated fields with commas, and no number has one. */
  const char *length = soup_message_headers_get_list (self->fields, "Content-Length");
  const char *coding = soup_message_headers_get_list (self->fields, "Transfer-Encoding");

  if (coding == NULL)
    return length == NULL || parse_length (length, &self->body_length) ? 0
                                                                       : SOUP_STATUS_BAD_REQUEST;
  if (length != NULL)
    return SOUP_STATUS_BAD_REQUEST;

  self->is_chunked = g_ascii_strcasecmp (coding, "chunked") == 0;
  if (self->is_chunked)
    return 0;
  return g_ascii_strcasecmp (coding, "chunked, chunked") == 0 ? SOUP_STATUS_BAD_REQUEST
                                                              : SOUP_STATUS_NOT_IMPLEMENTED;
}

/* --- Target --------------------------------------------------------------------------------- */

/* Splits `/path?query` or `http://host:port/path?query`. GUri would refuse any target with a bad
 * escape, and some of these have an answer of their own. */
static void
read_target (HwHttpHeader *self, const char *target)
{
  static const char scheme[] = "http://";
  gsize length;

  if (g_ascii_strncasecmp (target, scheme, strlen (scheme)) == 0)
    {
      target += strlen (scheme);
      length = strcspn (target, "/?#");
      self->authority = g_strndup (target, length);
      target += length;
    }
  else if (*target != '/')
    {
      return;
    }
  length = strcspn (target, "?#");
  self->path = g_strndup (target, length);
  if (target[length] == '?')
    self->query = g_strndup (target + length + 1, strcspn (target + length + 1, "#"));
}

/* --- Fields ---------------------------------------------------------------------------------- */

/* The fields that headwayd reads. libsoup sees no other, so a fault of its parsers there is out of
 * reach. */
static const char *const known_fields[] = {
  "Host:",
  "Content-Type:",
  "Content-Length:",
  "Authorization:",
  "Access-Control-Request-Method:",
  "Connection:",
  "Content-Encoding:",
  "Expect:",
  "Idempotency-Key:",
  "Last-Event-ID:",
  "Origin:",
  "Sec-Fetch-Site:",
  "Transfer-Encoding:",
  "X-Qwen-Client-Id:",
  "X-Qwen-Event-Epoch:",
};

static gboolean
is_known (const char *line, gsize length)
{
  const char *colon = memchr (line, ':', length);

  for (guint i = 0; colon != NULL && i < G_N_ELEMENTS (known_fields); i++)
    if (strlen (known_fields[i]) == (gsize) (colon + 1 - line) &&
        g_ascii_strncasecmp (line, known_fields[i], strlen (known_fields[i])) == 0)
      return TRUE;
  return FALSE;
}

/* Returns: (transfer full): the first line of @block, its known fields, and its last line. */
static GString *
keep_known (const char *block, gsize length)
{
  GString *kept = g_string_sized_new (length);
  const char *end = block + length;
  const char *next;

  for (const char *line = block; line < end; line = next)
    {
      next = memchr (line, '\n', (gsize) (end - line));
      next = next != NULL ? next + 1 : end;
      if (line == block || next == end || is_known (line, (gsize) (next - line)))
        g_string_append_len (kept, line, next - line);
    }
  return kept;
}

/* --- The whole block ------------------------------------------------------------------------ */

guint
hw_http_header_parse (HwHttpHeader *self, const char *block, gsize length)
{
  g_autofree char *target = NULL;
  g_autoptr (GString) kept = keep_known (block, length);
  SoupHTTPVersion version;
  guint status;

  /* libsoup drops U+0000 and joins what stands around it. */
  if (memchr (block, '\0', length) != NULL || is_ambiguous (block, length))
    return SOUP_STATUS_BAD_REQUEST;

  self->fields = soup_message_headers_new (SOUP_MESSAGE_HEADERS_REQUEST);
  status = soup_headers_parse_request (kept->str, (int) kept->len, self->fields, &self->method,
                                       &target, &version);
  if (status != SOUP_STATUS_OK)
    return status;
  /* libsoup looks for the end of method and target on the next lines as well. */
  if (strpbrk (self->method, "\r\n") != NULL || strpbrk (target, "\r\n") != NULL)
    return SOUP_STATUS_BAD_REQUEST;

  self->is_old = version == SOUP_HTTP_1_0;
  /* HTTP/1.1 demands a Host. */
  if (self->is_old || soup_message_headers_get_one (self->fields, "Host") != NULL)
    read_target (self, target);
  return read_framing (self);
}

void
hw_http_header_clear (HwHttpHeader *self)
{
  g_clear_pointer (&self->fields, soup_message_headers_unref);
  g_clear_pointer (&self->method, g_free);
  g_clear_pointer (&self->authority, g_free);
  g_clear_pointer (&self->path, g_free);
  g_clear_pointer (&self->query, g_free);
}

const char *
hw_http_get_phrase (guint status)
{
  switch (status)
    {
    case 429:
      return "Too Many Requests";
    case 431:
      return "Request Header Fields Too Large";
    default:
      return soup_status_get_phrase (status);
    }
}
