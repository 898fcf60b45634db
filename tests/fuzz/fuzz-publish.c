/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-envelope.h"
#include "fuzz.h"

#include "base/json.h"
#include "base/limits.h"
#include "engine/event/event.h"
#include "wire/frame.h"
#include "wire/json-body.h"

#include <stdlib.h>
#include <string.h>

/* A line as a publisher sends it, on its way to the frame that readers get. */

const char *const fuzz_seeds[] = {
  "{\"topic\":\"a.b\",\"data\":{\"x\":[1,2.5e3,\"\\u00e4\"]}}",
  "{\"type\":\"foo\",\"data\":null,\"principal\":\"agent.7\",\"originatorClientId\":\"c:1\"}",
  "{\"topic\":\"a\\\"b\\\\c\",\"data\":\"\xe2\x80\xa8\",\"_meta\":{\"serverTimestamp\":1e400,\"k\":"
  "1}}",
  "{ \"topic\" : \"t\" ,\r\n \"data\" : [ ],\n\"final\":true , \"_meta\":{}}",
  "{\"topic\":\"t\",\"type\":\"u\",\"data\":1,\"_meta\":{\"serverTimestamp\":-1.5,"
  "\"serverTimestamp\":\"x\"}}",
  NULL,
};

/* A frame is one chunk with exactly the lines `id:`, `event:` and `data:`. */
static void
check_frame (HwEvent *event)
{
  g_autoptr (HwFrame) frame = hw_frame_new (event, 7, NULL);
  g_autofree char *head = g_strdup_printf ("id: 7\nevent: %s\ndata: ", hw_event_get_type (event));
  const char *body = frame->bytes + frame->body_offset;
  gsize envelope_length;
  g_autofree char *envelope = test_dup_envelope (event, &envelope_length);
  char *end;

  g_assert_cmpuint (strtoul (frame->bytes, &end, 16), ==, frame->body_length);
  g_assert_true (end + 2 == body && memcmp (end, "\r\n", 2) == 0);
  g_assert_cmpuint (frame->length, ==, frame->body_offset + frame->body_length + 2);
  g_assert_true (memcmp (body + frame->body_length, "\r\n", 2) == 0);
  g_assert_cmpuint (frame->body_length, ==, strlen (head) + envelope_length + 2);
  g_assert_cmpmem (body, strlen (head), head, strlen (head));
  g_assert_cmpmem (body + strlen (head), envelope_length, envelope, envelope_length);
  g_assert_null (memchr (envelope, '\n', envelope_length));
  g_assert_null (memchr (envelope, '\r', envelope_length));
}

static void
check_envelope (HwEvent *event)
{
  gsize length;
  g_autofree char *envelope = test_dup_envelope (event, &length);
  HwJson json;
  GError *error = NULL;

  g_assert_true (hw_json_validate (envelope, length, HW_JSON_DEPTH_MAX + 2, &json, &error));
  g_assert_no_error (error);
  g_assert_cmpint (json.type, ==, HW_JSON_OBJECT);
  g_assert_true (g_str_has_prefix (envelope, "{\"id\":7,\"v\":1,\"type\":\""));
}

int
LLVMFuzzerTestOneInput (const uint8_t *data, size_t size)
{
  g_autoptr (HwPrincipalTable) principals = hw_principal_table_new ();
  g_auto (HwPublishBody) body = { 0 };
  HwInstant now = { .monotonic_us = 1, .real_us = 1000 };
  g_autoptr (HwEvent) event = NULL;
  g_autoptr (GError) error = NULL;
  HwJson json;

  if (!hw_json_validate ((const char *) data, size, HW_JSON_DEPTH_MAX + 1, &json, &error) ||
      !hw_publish_body_parse (&body, &json, &error))
    {
      g_assert_nonnull (error);
      return 0;
    }
  body.publication.principal = principals->system;
  event = hw_event_new (&body.publication, HW_EVENT_CEILING, now, &error);
  if (event == NULL)
    {
      g_assert_nonnull (error);
      return 0;
    }
  hw_event_set_id (event, 7);
  check_envelope (event);
  check_frame (event);
  return 0;
}
