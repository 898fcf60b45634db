/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/event/notice.h"

#include "base/error.h"

#include <string.h>

static const char *const closed_reasons[] = {
  [HW_CLOSED_BUS] = "bus",     [HW_CLOSED_STOP] = "stop",     [HW_CLOSED_DEAD] = "dead",
  [HW_CLOSED_LIMIT] = "limit", [HW_CLOSED_ACCESS] = "access", [HW_CLOSED_EXPIRED] = "expired",
  [HW_CLOSED_END] = "end",
};

static void
append_levels (GString *data, const HwQueueLevels *levels)
{
  g_string_append_printf (data,
                          "\"queueSize\":%u,\"maxQueued\":%u,\"queuedBytes\":%" G_GUINT64_FORMAT
                          ",\"maxQueuedBytes\":%" G_GUINT64_FORMAT,
                          levels->queued, levels->max_queued, levels->queued_bytes,
                          levels->max_queued_bytes);
}

static void
append_replay_complete (GString *data, const HwNotice *self)
{
  g_string_append_c (data, '{');
  if (self->replay_complete.last_replayed_id > 0)
    g_string_append_printf (data,
                            "\"lastReplayedEventId\":%" G_GUINT64_FORMAT
                            ",\"lastEventId\":%" G_GUINT64_FORMAT ",",
                            self->replay_complete.last_replayed_id,
                            self->replay_complete.last_replayed_id);
  g_string_append_printf (data, "\"replayedCount\":%" G_GUINT64_FORMAT "%s%s}",
                          self->replay_complete.replayed_count,
                          self->replay_complete.is_filtered ? ",\"filtered\":true" : "",
                          self->replay_complete.is_truncated ? ",\"truncated\":true" : "");
}

static void
append_warning (GString *data, const HwNotice *self)
{
  const HwQueueLevels *levels = &self->warning.levels;
  const char *threshold = "frames";

  if (self->warning.is_over_bytes)
    threshold = self->warning.is_over_frames ? "frames_and_bytes" : "bytes";
  g_string_append_printf (data,
                          "{\"queueSize\":%u,\"maxQueued\":%u,\"lastEventId\":%" G_GUINT64_FORMAT
                          ",\"queuedBytes\":%" G_GUINT64_FORMAT
                          ",\"maxQueuedBytes\":%" G_GUINT64_FORMAT ",\"threshold\":\"%s\"}",
                          levels->queued, levels->max_queued, self->warning.last_event_id,
                          levels->queued_bytes, levels->max_queued_bytes, threshold);
}

static void
append_overflow (GString *data, const HwNotice *self)
{
  g_string_append_printf (data, "{\"reason\":\"%s\",\"droppedAfter\":%" G_GUINT64_FORMAT ",",
                          self->overflow.is_over_bytes ? "queue_bytes_overflow" : "queue_overflow",
                          self->overflow.dropped_id);
  append_levels (data, &self->overflow.levels);
  if (self->overflow.is_over_bytes)
    g_string_append_printf (data, ",\"eventBytes\":%" G_GSIZE_FORMAT, self->overflow.event_bytes);
}

static void
append_idle_writer (GString *data, const HwNotice *self)
{
  g_string_append_printf (
    data,
    "{\"reason\":\"writer_idle_timeout\",\"errorKind\":\"writer_idle_timeout\","
    "\"idleForMs\":%" G_GINT64_FORMAT ",\"timeoutMs\":%" G_GINT64_FORMAT,
    self->idle_writer.idle_ms, self->idle_writer.timeout_ms);
}

static void
append_last_delivered (GString *data, guint64 last_delivered_id)
{
  g_string_append_printf (data, ",\"lastDeliveredId\":%" G_GUINT64_FORMAT "}", last_delivered_id);
}

static void
append_closed (GString *data, const HwNotice *self)
{
  g_string_append_printf (data, "{\"reason\":\"%s\"", closed_reasons[self->closed]);
  if (self->message != NULL)
    {
      g_string_append (data, ",\"message\":");
      hw_json_append_string (data, self->message, strlen (self->message));
    }
  g_string_append_c (data, '}');
}

HwEvent *
hw_notice_to_event (const HwNotice *self,
                    guint64 last_delivered_id,
                    HwPrincipal *system,
                    HwInstant now)
{
  g_autoptr (GString) data = g_string_sized_new (HW_NOTICE_SIZE_MAX);
  const char *type = NULL;

  switch (self->kind)
    {
    case HW_NOTICE_REPLAY_COMPLETE:
      type = "replay_complete";
      append_replay_complete (data, self);
      break;
    case HW_NOTICE_SLOW_CLIENT_WARNING:
      type = "slow_client_warning";
      append_warning (data, self);
      break;
    case HW_NOTICE_EVICTED_OVERFLOW:
      type = "client_evicted";
      append_overflow (data, self);
      append_last_delivered (data, last_delivered_id);
      break;
    case HW_NOTICE_EVICTED_IDLE_WRITER:
      type = "client_evicted";
      append_idle_writer (data, self);
      append_last_delivered (data, last_delivered_id);
      break;
    case HW_NOTICE_POSITION:
      type = "position";
      g_string_append (data, "{}");
      break;
    case HW_NOTICE_VALUES_COMPLETE:
      type = "position";
      g_string_append (data, "{\"valuesComplete\":true}");
      break;
    case HW_NOTICE_TRUNCATED:
      type = "position";
      g_string_append (data, "{\"truncated\":true}");
      break;
    case HW_NOTICE_CLOSED:
      type = "closed";
      append_closed (data, self);
      break;
    default:
      g_assert_not_reached ();
    }
  return hw_event_new_synthetic (type, data->str, data->len, system, now);
}

/* --- Snapshots ------------------------------------------------------------------------------ */

/* Every snapshot has these members. */
static const char *const snapshot_members[] = { "sessionId", "currentModelId",
                                                "currentApprovalMode" };

static gboolean
is_snapshot_member (const HwJson *name)
{
  for (guint i = 0; i < G_N_ELEMENTS (snapshot_members); i++)
    if (hw_json_string_equals (name, snapshot_members[i]))
      return TRUE;
  return FALSE;
}

HwEvent *
hw_notice_snapshot (const char *bus_name, const HwJson *object, HwPrincipal *system, HwInstant now)
{
  g_autoptr (GString) data = g_string_new ("{");
  HwJsonIter iter;
  HwJson name, value;

  for (guint i = 0; i < G_N_ELEMENTS (snapshot_members); i++)
    {
      g_string_append_printf (data, "%s\"%s\":", i > 0 ? "," : "", snapshot_members[i]);
      if (object != NULL && hw_json_get_member (object, snapshot_members[i], &value))
        g_string_append_len (data, value.text, (gssize) value.length);
      else if (i == 0)
        g_string_append_printf (data, "\"%s\"", bus_name);
      else
        g_string_append (data, "null");
    }
  if (object != NULL)
    {
      hw_json_iter_init (&iter, object);
      while (hw_json_iter_next (&iter, &name, &value))
        if (!is_snapshot_member (&name))
          g_string_append_printf (data, ",%.*s:%.*s", (int) name.length, name.text,
                                  (int) value.length, value.text);
    }
  g_string_append_c (data, '}');
  return hw_event_new_synthetic ("session_snapshot", data->str, data->len, system, now);
}
