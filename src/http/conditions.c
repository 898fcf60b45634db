/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/conditions.h"

static gboolean
has_star (const HwHttpRequest *request, const char *name)
{
  return soup_message_headers_header_contains (request->header.fields, name, "*");
}

/* Returns: FALSE. */
static gboolean
refuse (HwHttpRequest *request, const char *message)
{
  hw_http_request_answer_text (request, 412, "precondition_failed", "%s", message);
  return FALSE;
}

/* Returns: (nullable): why the condition cannot hold in any state. */
static const char *
find_contradiction (const HwHttpRequest *request)
{
  gboolean has_match = hw_http_request_get_header (request, "If-Match") != NULL;

  if (has_match && !has_star (request, "If-Match"))
    return "If-Match cannot hold, because headwayd has no entity tags; omit the header, or use "
           "If-Match: *";
  if (hw_http_request_is_method (request, "POST") || !has_star (request, "If-None-Match"))
    return NULL;
  if (has_match)
    return "If-Match and If-None-Match: * cannot both hold; omit one of them";
  if (!hw_http_request_is_method (request, "PUT") ||
      hw_http_request_is_below_bus (request, "topics"))
    return "If-None-Match: * can only hold for the PUT of a bus, group, snapshot or presence; omit "
           "the header";
  return NULL;
}

gboolean
hw_http_condition_check (HwHttpRequest *request, gboolean needs_bus)
{
  const char *reason =
    hw_http_request_is_get (request) || hw_http_request_is_method (request, "OPTIONS")
      ? NULL
      : find_contradiction (request);

  if (reason != NULL && (!needs_bus || hw_http_request_lookup (request) != NULL))
    refuse (request, reason);
  return reason == NULL;
}

HwCondition
hw_http_condition_get (const HwHttpRequest *request)
{
  if (has_star (request, "If-None-Match"))
    return HW_IF_ABSENT;
  return has_star (request, "If-Match") ? HW_IF_PRESENT : HW_UNCONDITIONAL;
}

gboolean
hw_http_condition_check_target (HwHttpRequest *request, gboolean exists)
{
  if (hw_http_condition_get (request) != (exists ? HW_IF_ABSENT : HW_IF_PRESENT))
    return TRUE;
  return refuse (request, exists ? "the resource already exists, so If-None-Match: * does not hold"
                                 : "the resource does not exist; omit If-Match to create it");
}
