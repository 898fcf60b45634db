/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/lines.h"

#include "base/error.h"
#include "base/fields-json.h"
#include "wire/line-publisher.h"

/* A body of NDJSON. The lines are published as they arrive, and the first refused line ends the
 * body (decision 13). */
typedef struct
{
  HwHttpRequest *request;     /* borrowed: owns self */
  HwLinePublisher *publisher; /* owned */
  guint64 published;
  guint64 duplicates;
  guint64 scheduled; /* how many of `published` were scheduled for later */
  /* When the caller's token expires, if a scheduled line is due after that; else 0. */
  guint64 token_expires_ms;
  guint64 first_id;
  guint64 last_id;
  guint64 failed_line;
  GError *failure; /* owned, nullable */
  gboolean is_cut;
  gboolean is_volatile; /* a line was scheduled on a bus in memory */
} Lines;

static void
lines_free (gpointer data)
{
  Lines *self = data;

  hw_line_publisher_free (self->publisher);
  g_clear_error (&self->failure);
  g_free (self);
}

#define AT(member) G_STRUCT_OFFSET (Lines, member)

static const HwField success_fields[] = {
  { "firstId", HW_FIELD_UINT64, AT (first_id), .flags = HW_FIELD_OMIT_DEFAULT },
  { "lastId", HW_FIELD_UINT64, AT (last_id), .flags = HW_FIELD_OMIT_DEFAULT },
  { "count", HW_FIELD_UINT64, AT (published) },
  { "scheduled", HW_FIELD_UINT64, AT (scheduled), .flags = HW_FIELD_OMIT_DEFAULT },
  { "tokenExpiresAt", HW_FIELD_UINT64, AT (token_expires_ms), .flags = HW_FIELD_OMIT_DEFAULT },
  { "inMemory", HW_FIELD_BOOLEAN, AT (is_volatile), .flags = HW_FIELD_OMIT_DEFAULT },
  { "duplicates", HW_FIELD_UINT64, AT (duplicates), .flags = HW_FIELD_OMIT_DEFAULT },
  { NULL },
};

/* In an error response, these members follow those of the error. */
static const HwField failure_fields[] = {
  { "line", HW_FIELD_UINT64, AT (failed_line) },
  { "published", HW_FIELD_UINT64, AT (published) },
  { "firstId", HW_FIELD_UINT64, AT (first_id), .flags = HW_FIELD_OMIT_DEFAULT },
  { "lastId", HW_FIELD_UINT64, AT (last_id), .flags = HW_FIELD_OMIT_DEFAULT },
  { "scheduled", HW_FIELD_UINT64, AT (scheduled), .flags = HW_FIELD_OMIT_DEFAULT },
  { "tokenExpiresAt", HW_FIELD_UINT64, AT (token_expires_ms), .flags = HW_FIELD_OMIT_DEFAULT },
  { "inMemory", HW_FIELD_BOOLEAN, AT (is_volatile), .flags = HW_FIELD_OMIT_DEFAULT },
  { "duplicates", HW_FIELD_UINT64, AT (duplicates), .flags = HW_FIELD_OMIT_DEFAULT },
  { NULL },
};

static void
answer (Lines *self)
{
  gboolean has_failed = self->failure != NULL;
  GString *json =
    has_failed ? hw_http_request_begin_error (self->request, self->failure) : g_string_new ("{");

  hw_fields_append_members (json, has_failed ? failure_fields : success_fields, self,
                            &(HwJsonFormat){ 0 });
  hw_http_request_answer (self->request,
                          has_failed ? hw_http_error_get_status (self->failure) : 200,
                          g_string_append_c (json, '}'));
}

/* No line is published any more once the client has reset the connection. */
static gboolean
is_wanted (gpointer user_data)
{
  return hw_http_request_is_open (((Lines *) user_data)->request);
}

static void
add_answer (
  gpointer user_data, guint64 line, guint64 id, gboolean is_repetition, const GError *error)
{
  Lines *self = user_data;

  if (error != NULL)
    {
      self->failed_line = line;
      self->failure = g_error_copy (error);
      return;
    }
  if (self->first_id == 0)
    self->first_id = id;
  self->last_id = id;
  self->published++;
  self->duplicates += is_repetition ? 1 : 0;
}

static void
add_scheduled (gpointer user_data, gint64 at_ms, gboolean is_repetition, gboolean is_volatile)
{
  Lines *self = user_data;
  HwHttpRequest *request = self->request;

  if (self->token_expires_ms == 0)
    self->token_expires_ms =
      hw_tokens_get_expiry_before (request->context->settings.tokens, &request->caller, at_ms);
  self->published++;
  self->scheduled++;
  self->is_volatile |= is_volatile;
  self->duplicates += is_repetition ? 1 : 0;
}

/* Reads on, unless too much memory holds lines that are not complete. */
static void
ask_for_more (Lines *self)
{
  const HwLineBuffer *input = hw_line_publisher_get_input (self->publisher);

  if (hw_http_request_charge (self->request, input->end - input->start))
    hw_http_request_release (self->request);
  else
    hw_line_publisher_stop (self->publisher, hw_line_publisher_new_shortage_error ());
}

/* Returns: (transfer full): why the lines have ended before the body. */
static GError *
explain_early_end (Lines *self)
{
  if (self->request->context->is_stopping)
    return hw_error_new_stopping ();
  if (self->request->body_error != NULL)
    return g_error_copy (self->request->body_error);
  if (self->is_cut)
    return g_error_new_literal (HW_JSON_BODY_ERROR, HW_JSON_BODY_ERROR_INVALID_REQUEST,
                                "the connection was closed before the end of the request body");
  return hw_line_publisher_new_shortage_error ();
}

static void
turn_done (gpointer user_data, HwLinesState state)
{
  Lines *self = user_data;
  HwHttpRequest *request = self->request;

  if (!hw_http_request_is_open (request))
    return;
  if (state == HW_LINES_HUNGRY)
    {
      ask_for_more (self);
      return;
    }
  if (state != HW_LINES_FINISHED)
    {
      hw_http_request_hold (request);
      return;
    }
  if (self->failure == NULL && !request->is_body_complete)
    {
      self->failed_line = hw_line_publisher_get_input (self->publisher)->line + 1;
      self->failure = explain_early_end (self);
      hw_http_request_count_refusal (request, NULL, self->failure);
    }
  answer (self);
}

static const HwLinePublisherClass publisher_class = {
  .has_room = is_wanted, .answer = add_answer, .turn_done = turn_done, .scheduled = add_scheduled
};

static void
add_lines (HwHttpRequest *request, const char *bytes, gsize length)
{
  HwLinePublisher *publisher = ((Lines *) request->data)->publisher;

  hw_line_buffer_append (hw_line_publisher_get_input (publisher), bytes, length);
  hw_line_publisher_run (publisher);
}

static void
end_lines (HwHttpRequest *request)
{
  HwLinePublisher *publisher = ((Lines *) request->data)->publisher;

  hw_line_publisher_end (publisher, TRUE);
  hw_line_publisher_run (publisher);
}

static void
stop_lines (HwHttpRequest *request)
{
  hw_line_publisher_stop (((Lines *) request->data)->publisher, hw_error_new_stopping ());
}

static void
cut_lines (HwHttpRequest *request)
{
  Lines *self = request->data;

  self->is_cut = TRUE;
  hw_line_publisher_end (self->publisher, FALSE);
  hw_line_publisher_run (self->publisher);
}

static const HwHttpRequestClass lines_class = {
  .chunk = add_lines, .body = end_lines, .stop = stop_lines, .cut = cut_lines
};

void
hw_http_lines_read (HwHttpRequest *request)
{
  Lines *self = g_new0 (Lines, 1);
  HwLinePublisherOptions options = {
    .engine = request->context->engine,
    .bus_name = request->bus_name->str,
    .caller = &request->caller,
    .client = hw_http_request_get_header (request, HW_HTTP_CLIENT_HEADER),
    .origin = request,
    .refusal = HW_REFUSAL_ENDS,
  };

  self->request = request;
  self->publisher = hw_line_publisher_new (&options, &publisher_class, self);
  hw_http_request_set_data (request, self, lines_free);
  hw_http_request_forget_query (request);
  hw_http_request_read (request, &lines_class);
}
