/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/tickets.h"

#include "base/error.h"
#include "http/members.h"

#define BODY_BYTES_MAX (16 * 1024)

/* The members of the body. */
typedef struct
{
  char *bus;     /* owned, nullable */
  char *origin;  /* owned, nullable */
  char *expires; /* owned, nullable */
  char **topics; /* owned, nullable */
} Order;

static void
order_clear (Order *self)
{
  g_free (self->bus);
  g_free (self->origin);
  g_free (self->expires);
  g_strfreev (self->topics);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (Order, order_clear)

static gboolean
read_order (Order *self, HwHttpRequest *request, GError **error)
{
  const HwMember members[] = {
    { "bus", HW_MEMBER_STRING, &self->bus },
    { "origin", HW_MEMBER_STRING, &self->origin },
    { "topics", HW_MEMBER_STRINGS, &self->topics },
    { "expires", HW_MEMBER_STRING, &self->expires },
    { NULL },
  };

  if (!hw_http_members_read (request, members, error) ||
      !hw_http_members_check_filter ("topics", self->topics, error) ||
      !hw_http_members_check_expires (self->expires, error))
    return FALSE;
  if (self->bus != NULL && self->origin != NULL)
    return TRUE;
  g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                       "the members \"bus\" and \"origin\" are required");
  return FALSE;
}

static void
on_body (HwHttpRequest *request)
{
  static const char *const no_topics[] = { NULL };
  g_auto (Order) order = { 0 };
  g_autoptr (GError) error = NULL;
  g_autofree char *ticket = NULL;
  GString *json;

  if (read_order (&order, request, &error))
    ticket =
      hw_tokens_issue_ticket (request->context->settings.tokens, &request->caller, order.bus,
                              order.topics != NULL ? (const char *const *) order.topics : no_topics,
                              order.origin, order.expires != NULL ? order.expires : "", &error);
  if (ticket == NULL)
    {
      hw_http_request_answer_error (request, error);
      return;
    }
  json = g_string_new (NULL);
  g_string_printf (json, "{\"ticket\":\"%s\"}", ticket);
  hw_http_request_add_header (request, "Cache-Control", "no-store");
  hw_http_request_answer (request, 200, json);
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
