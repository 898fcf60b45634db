/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Writes the answer to a request, and reports refusals to the journal. */
#include "config.h"

#include "http/request.h"

#include "access/secret.h"
#include "base/clock.h"
#include "base/digits.h"
#include "base/error.h"
#include "base/text.h"
#include "engine/culprits.h"
#include "engine/event/topic.h"
#include "http/dialect.h"
#include "wire/json-body.h"

#include <string.h>

/* All callers share so many bytes of unread answers, but each can always have the minimum. */
#define UNREAD_BYTES_MAX (128 * 1024 * 1024)
#define UNREAD_BYTES_MIN (2 * 1024 * 1024)
/* Beyond this, the pages of an account's tickets wait. That leaves room for their other answers,
 * which cannot wait and would be refused. */
#define TICKET_PAGES_BYTES_MAX (40 * 1024 * 1024)

#define CONTENT_TYPE "application/json; charset=utf-8"

/* Bytes of an error message that the journal shows. */
#define SHOWN_MAX 300

/* A message may quote only the start of a token, which is redacted from this length on. */
#define SECRET_PART_MIN 20

/* Whether the connection ends with the answer. */
static gboolean
is_last (const HwHttpRequest *self)
{
  const HwHttpHeader *header = &self->header;

  return self->is_last || !self->is_body_complete || self->context->is_stopping || header->is_old ||
         header->path == NULL ||
         soup_message_headers_header_contains (header->fields, "Connection", "close");
}

static void
append_field (GString *lines, const char *name, const char *value)
{
  g_string_append (lines, name);
  g_string_append_c (lines, ':');
  g_string_append_c (lines, ' ');
  g_string_append (lines, value);
  g_string_append_c (lines, '\r');
  g_string_append_c (lines, '\n');
}

void
hw_http_append_number (GString *text, const char *prefix, guint64 number)
{
  char digits[HW_DIGITS_MAX + 1] = "";

  g_string_append (text, prefix);
  g_string_append (text, hw_digits_write_before (digits + HW_DIGITS_MAX, number));
}

void
hw_http_request_add_header (HwHttpRequest *self, const char *name, const char *value)
{
  append_field (self->answer_headers, name, value);
}

/* Some webhook senders send their password only when asked, and read only the first scheme of a
 * line. A browser would prompt for it, but sends an Origin with every POST and PUT. */
gboolean
hw_http_request_is_offered_basic (const HwHttpRequest *self)
{
  return hw_http_request_is_below_bus (self, "topics") &&
         (hw_http_request_is_method (self, "POST") || hw_http_request_is_method (self, "PUT")) &&
         hw_http_request_get_header (self, "Origin") == NULL;
}

void
hw_http_request_add_challenges (HwHttpRequest *self)
{
  if (hw_http_request_is_offered_basic (self))
    hw_http_request_add_header (self, "WWW-Authenticate", "Basic realm=\"headway\"");
  hw_http_request_add_header (self, "WWW-Authenticate", "Bearer");
}

void
hw_http_request_answer_raw (HwHttpRequest *self, GString *answer)
{
  HwHttpConnection *connection = g_steal_pointer (&self->connection);

  if (connection != NULL)
    self->output->answer (connection, answer, is_last (self));
  else
    g_string_free (answer, TRUE);
}

/* @content_type: (nullable). */
static void
append_head (
  HwHttpRequest *self, GString *answer, guint status, const char *content_type, guint64 length)
{
  char digits[HW_DIGITS_MAX + 1] = "";

  /* printf() would take a tenth of the time of a publish here. */
  g_string_append (answer, self->header.is_old ? "HTTP/1.0 " : "HTTP/1.1 ");
  g_string_append (answer, hw_digits_write_before (digits + HW_DIGITS_MAX, status));
  g_string_append_c (answer, ' ');
  g_string_append (answer, hw_http_get_phrase (status));
  g_string_append (answer, "\r\n");
  append_field (answer, "Date", hw_http_context_get_date (self->context));
  g_string_append (answer, self->answer_headers->str);
  /* Chromium keeps a 410 for good, although a bus can be created again. */
  if (status >= SOUP_STATUS_BAD_REQUEST && self->dialect != NULL &&
      self->dialect->forbids_storing_errors && strstr (answer->str, "\nCache-Control:") == NULL)
    append_field (answer, "Cache-Control", "no-store");
  if (content_type != NULL)
    append_field (answer, "Content-Type", content_type);
  if (status != SOUP_STATUS_NO_CONTENT && !self->is_in_parts)
    append_field (answer, "Content-Length",
                  hw_digits_write_before (digits + HW_DIGITS_MAX, length));
  if (is_last (self))
    g_string_append (answer, "Connection: close\r\n");
  g_string_append (answer, "\r\n");
}

void
hw_http_file_free (gpointer file)
{
  g_input_stream_close_async (file, G_PRIORITY_DEFAULT, NULL, NULL, NULL);
  g_object_unref (file);
}

void
hw_http_request_answer_file (HwHttpRequest *self,
                             const char *content_type,
                             GInputStream *file,
                             guint64 size)
{
  GString *head = g_string_new (NULL);

  self->is_last = TRUE;
  append_head (self, head, 200, content_type, size);
  if (self->connection != NULL && !hw_http_request_is_method (self, "HEAD"))
    self->output->attach_file (self->connection, file);
  else
    hw_http_file_free (file);
  hw_http_request_answer_raw (self, head);
}

static gboolean
check_unread_share (const HwHttpRequest *self, const HwShare *share, GError **error)
{
  if (share->own < UNREAD_BYTES_MIN)
    return TRUE;
  if (hw_caller_has_ticket (&self->caller))
    return hw_share_check_ticket (*share, HW_ERROR_UNAVAILABLE, error);
  return hw_share_check (share, self->caller.may_all, HW_ERROR_UNAVAILABLE, error);
}

gboolean
hw_http_request_check_unread (const HwHttpRequest *self, gsize length, GError **error)
{
  const HwLedger *unread = self->context->unread;
  HwShare share = { .what = "bytes of unread answers",
                    .setting = "the limit for HTTP",
                    .max = UNREAD_BYTES_MAX };
  gsize counted = 0;

  if (length <= HW_HTTP_SMALL_ANSWER_MAX)
    return TRUE;
  /* Other callers may exceed their share by one answer, but a ticket would take the reserve of its
   * token that way. An answer that is larger than all that tickets may have is sent alone. */
  if (hw_caller_has_ticket (&self->caller))
    counted = MIN (length, hw_share_get_ticket_max (UNREAD_BYTES_MAX));
  hw_claim_foresee (&(HwClaim){ 0 }, unread, hw_caller_get_account (&self->caller), counted,
                    &share);
  return check_unread_share (self, &share, error) ||
         hw_holdings_blame (&unread->programs, HW_CULPRIT_CLIENT, "*", " bytes", error);
}

gboolean
hw_http_request_claim_room (const HwHttpRequest *self, HwClaim *claim, gsize length)
{
  const HwLedger *unread = self->context->unread;
  guint32 account = hw_caller_get_account (&self->caller);
  HwShare share = { .max = UNREAD_BYTES_MAX };
  gboolean has_ticket = hw_caller_has_ticket (&self->caller);
  gboolean is_alone;

  hw_claim_foresee (claim, self->context->growing, account, length, &share);
  is_alone = share.own == length;
  share.all += unread->total;
  share.own += hw_ledger_get (unread, account);
  if (has_ticket && share.own > TICKET_PAGES_BYTES_MAX)
    return FALSE;
  if (is_alone ? !hw_http_request_check_unread (self, length, NULL)
               : !check_unread_share (self, &share, NULL))
    return FALSE;
  hw_claim_set (claim, self->context->growing, account, length);
  return TRUE;
}

void
hw_http_request_answer_as (HwHttpRequest *self,
                           guint status,
                           const char *content_type,
                           GString *body)
{
  gsize length = body != NULL ? body->len : 0;
  g_autoptr (GError) error = NULL;
  GString *answer;

  /* Only a request that has changed nothing can be refused when its answer is ready. */
  if (status == SOUP_STATUS_OK && hw_http_request_is_method (self, "GET") &&
      !hw_http_request_check_unread (self, length, &error))
    {
      g_string_free (body, TRUE);
      hw_http_request_answer_error (self, error);
      return;
    }
  answer = g_string_sized_new (length + 256);
  append_head (self, answer, status, body != NULL ? content_type : NULL, length);
  if (body != NULL && !hw_http_request_is_method (self, "HEAD"))
    g_string_append_len (answer, body->str, (gssize) length);
  if (body != NULL)
    g_string_free (body, TRUE);
  hw_http_request_answer_raw (self, answer);
}

static void
begin_parts (HwHttpRequest *self, GString *answer, const char *content_type)
{
  self->is_in_parts = TRUE;
  /* nginx would otherwise collect the parts. */
  hw_http_request_add_header (self, "X-Accel-Buffering", "no");
  /* With HTTP/1.0, the end of the connection ends the answer. */
  if (!self->header.is_old)
    hw_http_request_add_header (self, "Transfer-Encoding", "chunked");
  append_head (self, answer, SOUP_STATUS_OK, content_type, 0);
}

void
hw_http_request_answer_part (HwHttpRequest *self,
                             const char *content_type,
                             GString *part,
                             gboolean is_final)
{
  GString *text;

  if (is_final && !self->is_in_parts)
    {
      hw_http_request_answer_as (self, SOUP_STATUS_OK, content_type, part);
      return;
    }
  text = g_string_sized_new (part->len + 256);
  if (!self->is_in_parts)
    begin_parts (self, text, content_type);
  if (!self->header.is_old)
    {
      g_string_append_printf (text, "%" G_GSIZE_MODIFIER "x\r\n", part->len);
      g_string_append (part, is_final ? "\r\n0\r\n\r\n" : "\r\n");
    }
  g_string_append_len (text, part->str, (gssize) part->len);
  g_string_free (part, TRUE);
  if (is_final || !hw_http_request_is_open (self))
    hw_http_request_answer_raw (self, text);
  else
    self->output->answer (self->connection, text, FALSE);
}

/* The operator cannot see the log of a webhook's sender. The entrance reports callers that it does
 * not know under other kinds, so that they cannot crowd out these reports. */
static gboolean
is_known_webhook (const HwHttpRequest *self)
{
  return self->caller.standing != NULL && hw_http_request_is_open (self) &&
         hw_http_request_is_below_bus (self, "topics");
}

/* The other refusals have kinds of their own, or pass when the sender tries again. */
static gboolean
is_invalid_publish (const HwHttpRequest *self, guint status)
{
  return (status == 400 || status == 413 || status == 415) && self->caller.standing != NULL &&
         hw_http_request_is_open (self) && hw_http_request_is_publish (self);
}

/* @bus: (nullable): NULL for that of the path. */
static void
report (HwHttpRequest *self,
        HwSecurityKind kind,
        const char *principal,
        const char *bus,
        const char *detail)
{
  gboolean names_bus =
    kind == HW_SECURITY_PUBLISH_REFUSED || hw_http_request_is_below_bus (self, "topics");
  g_autofree char *in_path = names_bus ? hw_http_request_dup_valid_bus (self) : NULL;

  hw_security_monitor_add_limit (self->context->engine->security, kind, self->caller.uid, principal,
                                 bus != NULL ? bus : in_path, detail, hw_clock_now ());
}

/* @cause: may quote the sender, who may have put a secret in the wrong place. */
static void
report_cause (HwHttpRequest *self, HwSecurityKind kind, const char *bus, const char *cause)
{
  const HwPrincipal *principal = self->caller.principal;
  g_autofree char *token = hw_http_request_dup_token (self);
  g_autofree char *redacted = hw_secret_redact (cause, SECRET_PART_MIN, token);
  g_autofree char *detail = hw_text_escape (redacted, -1);

  report (self, kind, principal != NULL ? principal->name : NULL, bus, detail);
}

static void
report_answer (
  HwHttpRequest *self, HwSecurityKind kind, const char *bus, guint status, const GString *answer)
{
  const HwJson json = { answer->str, answer->len, HW_JSON_OBJECT };
  g_autofree char *text = NULL;
  HwJson cause;
  /* The reason of a handler may quote the payload. */
  gboolean is_denied =
    hw_json_get_member (&json, "code", &cause) && hw_json_string_equals (&cause, "denied");

  if (!is_denied && !hw_json_get_member (&json, "error", &cause))
    return;
  /* The text keeps the escapes of JSON. */
  text = g_strdup_printf ("status %u: %.*s", status, (int) MIN (cause.length - 2, SHOWN_MAX),
                          cause.text + 1);
  report_cause (self, kind, bus, text);
}

void
hw_http_request_report_result (HwHttpRequest *self,
                               const char *bus,
                               guint status,
                               const GString *json)
{
  if (is_known_webhook (self))
    report_answer (self, HW_SECURITY_WEBHOOK_REFUSED, bus, status, json);
  else if (is_invalid_publish (self, status))
    report_answer (self, HW_SECURITY_PUBLISH_REFUSED, bus, status, json);
}

void
hw_http_request_answer (HwHttpRequest *self, guint status, GString *json)
{
  if (G_UNLIKELY (status >= 400))
    hw_http_request_report_result (self, NULL, status, json);
  hw_http_request_answer_as (self, status, CONTENT_TYPE, json);
}

void
hw_http_request_cut (HwHttpRequest *self)
{
  if (is_known_webhook (self))
    report_cause (self, HW_SECURITY_WEBHOOK_REFUSED, NULL,
                  "the connection ended in the middle of the body");
  hw_http_request_hold (self);
  if (self->klass->cut != NULL)
    self->klass->cut (self);
  else
    self->connection = NULL;
}

void
hw_http_request_count_refusal (HwHttpRequest *self, const char *bus, const GError *error)
{
  if (bus == NULL && self->bus_name != NULL)
    bus = self->bus_name->str;
  hw_security_monitor_add_refusal (self->context->engine->security, &self->caller, bus, error,
                                   hw_clock_now ());
}

void
hw_http_request_report (HwHttpRequest *self,
                        HwSecurityKind kind,
                        const char *principal,
                        const char *detail)
{
  report (self, kind, principal, NULL, detail);
}

guint
hw_http_error_get_status (const GError *error)
{
  if (g_error_matches (error, HW_ERROR, HW_ERROR_QUOTA_EXCEEDED) &&
      hw_error_get_details (error)->is_capacity)
    return 429;
  if (error->domain == HW_ERROR)
    return hw_error_table[error->code].http_status;
  return error->domain == HW_JSON_BODY_ERROR ? 400 : 500;
}

guint
hw_http_error_get_retry_after (const GError *error)
{
  const HwErrorDetails *details = hw_error_get_details (error);

  if (details == NULL)
    return 0;
  if (details->retry_after_ms < 0)
    return MAX (hw_error_table[error->code].retry_after_s, details->is_capacity ? 1 : 0);
  return (guint) MIN ((details->retry_after_ms + 999) / 1000, G_MAXINT);
}

GString *
hw_http_request_begin_error (HwHttpRequest *self, const GError *error)
{
  g_autoptr (GError) told = hw_culprits_disclose (self->context->engine, &self->caller, error);

  if (told->code == HW_ERROR_INVALID_DATA && strstr (told->message, HW_JSON_UTF8_HINT) != NULL)
    {
      GString *message = g_string_new (told->message);

      g_string_replace (message, HW_JSON_UTF8_HINT, HW_JSON_UTF8_HINT HW_HTTP_CHARSET_HINT, 1);
      g_free (told->message);
      told->message = g_string_free (message, FALSE);
    }
  return hw_error_json_begin (told, NULL);
}

void
hw_http_request_answer_refusal (HwHttpRequest *self, const GError *error, GString *json)
{
  guint retry_after_s = hw_http_error_get_retry_after (error);

  /* The engine ends a long poll in the same way whether its secret or its permission has ended. */
  if (g_error_matches (error, HW_ERROR, HW_ERROR_NOT_AUTHORIZED) &&
      !hw_http_request_check_validity (self))
    {
      g_string_free (json, TRUE);
      return;
    }
  if (retry_after_s > 0)
    g_string_append_printf (self->answer_headers, "Retry-After: %u\r\n", retry_after_s);
  hw_http_request_answer (self, hw_http_error_get_status (error), json);
}

void
hw_http_request_answer_error (HwHttpRequest *self, const GError *error)
{
  GString *json = hw_http_request_begin_error (self, error);

  hw_http_request_answer_refusal (self, error, g_string_append_c (json, '}'));
}

void
hw_http_request_answer_text (
  HwHttpRequest *self, guint status, const char *code, const char *format, ...)
{
  g_autofree char *text = NULL;
  GString *json;
  va_list args;

  va_start (args, format);
  text = g_strdup_vprintf (format, args);
  va_end (args);
  json = hw_error_json_begin_text (code, text);
  g_string_append_c (json, '}');
  hw_http_request_answer (self, status, json);
}

/* Only `GET /bus/NAME` tells where the next bus will begin. Returns: (transfer full) (nullable). */
static char *
dup_next_position (HwHttpRequest *self)
{
  if (!self->dialect->tells_position || !hw_http_request_is_get (self) ||
      g_strv_length (self->segments) != 2 ||
      !hw_bus_name_check (self->bus_name->str, self->bus_name->len, NULL))
    return NULL;
  return hw_engine_dup_next_position (self->context->engine, self->bus_name->str);
}

void
hw_http_request_answer_no_bus (HwHttpRequest *self)
{
  g_autofree char *quoted = hw_text_quote (self->bus_name->str, (gssize) self->bus_name->len);
  g_autofree char *message = g_strconcat ("no such bus: ", quoted, NULL);
  GString *json = hw_error_json_begin_text ("session_not_found", message);
  g_autofree char *position = dup_next_position (self);

  g_string_append (json, ",\"sessionId\":");
  hw_json_append_string (json, self->bus_name->str, self->bus_name->len);
  if (position != NULL)
    g_string_append_printf (json, ",\"position\":\"%s\"", position);
  g_string_append_c (json, '}');
  hw_http_request_answer (self, 404, json);
}

void
hw_http_request_answer_no_path (HwHttpRequest *self)
{
  hw_http_request_answer_text (self, 404, "not_found", "no such path");
}

void
hw_http_request_answer_method (HwHttpRequest *self, const char *allow)
{
  hw_http_request_add_header (self, "Allow", allow);
  hw_http_request_answer_text (self, 405, "method_not_allowed",
                               "method %s is not allowed for this path; allowed methods: %s",
                               self->header.method, allow);
}

gboolean
hw_http_request_check_validity (HwHttpRequest *self)
{
  if (self->caller.standing == NULL || self->caller.standing->validity == HW_VALID)
    return TRUE;
  hw_http_request_add_challenges (self);
  hw_http_request_answer_text (self, 401, NULL, "the %s expired or was revoked during the request",
                               hw_caller_has_ticket (&self->caller) ? "ticket" : "token");
  return FALSE;
}
