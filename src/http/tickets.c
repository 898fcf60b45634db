/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/tickets.h"

#include "http/json-answer.h"

#define BODY_BYTES_MAX (16 * 1024)

/* The members of the body. */
typedef struct
{
  const char *bus;
  const char *origin;
  const char *expires;
  const char **topics; /* owned array, nullable */
} Order;

static const HwField fields[] = {
  { "bus", HW_FIELD_STRING, G_STRUCT_OFFSET (Order, bus), .flags = HW_FIELD_REQUIRED },
  { "origin", HW_FIELD_STRING, G_STRUCT_OFFSET (Order, origin), .flags = HW_FIELD_REQUIRED },
  { "topics", HW_FIELD_STRV, G_STRUCT_OFFSET (Order, topics), .flags = HW_FIELD_NOT_EMPTY },
  { "expires", HW_FIELD_STRING, G_STRUCT_OFFSET (Order, expires), .flags = HW_FIELD_NOT_EMPTY },
  { NULL },
};

static void
on_body (HwHttpRequest *request)
{
  static const char *const no_topics[] = { NULL };
  Order order = { .expires = "" };
  g_autoptr (GError) error = NULL;
  g_autoptr (GPtrArray) strings =
    hw_http_request_parse_body (request, fields, &order, NULL, &error);
  g_autofree char *ticket = NULL;

  if (strings != NULL)
    ticket = hw_tokens_issue_ticket (request->context->settings.tokens, &request->caller, order.bus,
                                     order.topics != NULL ? order.topics : no_topics, order.origin,
                                     order.expires, &error);
  hw_fields_clear (fields, &order);
  if (ticket == NULL)
    {
      hw_http_request_answer_error (request, error);
      return;
    }
  hw_http_request_add_header (request, "Cache-Control", "no-store");
  hw_http_request_answer (request, 200, hw_json_answer_format_text ("ticket", ticket));
}

void
hw_http_tickets_handle (HwHttpRequest *request)
{
  static const HwHttpRequestClass klass = { NULL, on_body };

  if (!hw_http_request_is_method (request, "POST"))
    hw_http_request_answer_method (request, "POST");
  else if (!hw_http_request_is_type (request, "application/json"))
    hw_http_request_answer_text (request, 415, "unsupported_media_type",
                                 "Content-Type must be application/json");
  else
    hw_http_request_collect (request, BODY_BYTES_MAX, &klass);
}
