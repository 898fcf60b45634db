/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/tickets.h"

#include "base/error.h"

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

/* The next two refuse another type, and a member that comes twice. */

static gboolean
read_text (const HwJson *value, char **text)
{
  return *text == NULL && (*text = hw_json_dup_string (value, NULL)) != NULL;
}

static gboolean
read_texts (const HwJson *value, char ***texts)
{
  g_autoptr (GStrvBuilder) builder = g_strv_builder_new ();
  HwJsonIter iter;
  HwJson element;

  if (*texts != NULL || value->type != HW_JSON_ARRAY)
    return FALSE;
  hw_json_iter_init (&iter, value);
  while (hw_json_iter_next (&iter, NULL, &element))
    {
      g_autofree char *text = NULL;

      if (!read_text (&element, &text))
        return FALSE;
      g_strv_builder_add (builder, text);
    }
  *texts = g_strv_builder_end (builder);
  return TRUE;
}

/* An unknown member is refused, because a misspelt `topics` would open the whole bus. */
static gboolean
read_member (Order *self, const HwJson *name, const HwJson *value)
{
  if (hw_json_string_equals (name, "bus"))
    return read_text (value, &self->bus);
  if (hw_json_string_equals (name, "origin"))
    return read_text (value, &self->origin);
  if (hw_json_string_equals (name, "expires"))
    return read_text (value, &self->expires);
  return hw_json_string_equals (name, "topics") && read_texts (value, &self->topics);
}

/* On D-Bus an empty value stands for an omitted one. In JSON it is more likely a visitor's empty
 * list of topics or an unset variable, which must not result in a more powerful ticket. */
static gboolean
check_not_empty (const Order *self, GError **error)
{
  const char *fault = NULL;

  if (self->topics != NULL && self->topics[0] == NULL)
    fault = "\"topics\" is empty; list at least one pattern, or omit it to allow every topic";
  else if (self->expires != NULL && *self->expires == '\0')
    fault = "\"expires\" is empty; give a duration such as \"1h\", or omit it for the default";
  if (fault != NULL)
    g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_OPTION, fault);
  return fault == NULL;
}

static gboolean
read_order (Order *self, HwHttpRequest *request, GError **error)
{
  const char *text;
  gsize length;
  HwJson json, name, value;
  HwJsonIter iter;
  gboolean is_good;

  if (!hw_http_request_get_text (request, &text, &length, error) ||
      !hw_json_validate (text, length, HW_JSON_DEPTH_MAX, &json, error))
    return FALSE;
  is_good = json.type == HW_JSON_OBJECT;
  if (is_good)
    hw_json_iter_init (&iter, &json);
  while (is_good && hw_json_iter_next (&iter, &name, &value))
    is_good = read_member (self, &name, &value);
  if (is_good && self->bus != NULL && self->origin != NULL)
    return check_not_empty (self, error);
  g_set_error_literal (
    error, HW_ERROR, HW_ERROR_INVALID_OPTION,
    "expected an object with the strings \"bus\" and \"origin\", and optionally the string "
    "\"expires\" and the array of strings \"topics\"; other or repeated members are not allowed");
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
