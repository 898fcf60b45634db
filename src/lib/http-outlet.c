/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* An outlet over HTTP: batches of lines. Each batch is one JSON array, which headwayd publishes
 * whole or not at all. A batch that is refused for one event is sent again by halves, until that
 * event is alone. Only one batch is under way, because a second one could overtake it. */
#include "config.h"

#include "lib/error.h"
#include "lib/event.h"
#include "lib/outlet.h"
#include "lib/methods.h"
#include "lib/transient.h"

#define BATCH_EVENTS_MAX 1024
#define BATCH_BYTES_MAX  (128 * 1024)

typedef struct
{
  HwOutlet outlet;
  HwCall *call;             /* owned, nullable: the batch under way */
  guint limit;              /* events of the next batch */
  gboolean is_scheduled;    /* the batch is one scheduled event, which gets no id */
  HwTransients *transients; /* owned; NULL before the first transient value */

  HwRetry retry;       /* while the bus or headwayd is full */
  gboolean is_waiting; /* the publisher has been told */
} Outlet;

static gboolean push (HwOutlet *outlet);

/* Whether other events of the same batch may be fine. */
static gboolean
is_about_one_event (const GError *error)
{
  const HeadwayError general[] = { HEADWAY_ERROR_FAILED,        HEADWAY_ERROR_IN_DOUBT,
                                   HEADWAY_ERROR_INVALID_NAME,  HEADWAY_ERROR_NO_SUCH_BUS,
                                   HEADWAY_ERROR_NOT_SUPPORTED, HEADWAY_ERROR_RATE_LIMITED };

  for (gsize i = 0; i < G_N_ELEMENTS (general); i++)
    if (hw_failure_is (error, general[i]))
      return FALSE;
  return !hw_failure_is_transient (error) &&
         g_strcmp0 (headway_error_get_name (error), "HTTP 401") != 0;
}

static void
report_waiting (Outlet *self, const GError *reason)
{
  if (self->is_waiting)
    return;
  self->is_waiting = TRUE;
  self->outlet.waiting (self->outlet.publisher, reason);
}

/* A rate limit only slows the publisher down, so it is not reported. */
static void
on_retrying (const GError *reason, gpointer user_data)
{
  if (hw_failure_is (reason, HEADWAY_ERROR_UNAVAILABLE))
    report_waiting (user_data, reason);
}

/* A smaller batch fits sooner, and may fit at once. */
static void
wait_for_room (Outlet *self, const GError *error)
{
  guint n_sent = hw_line_window_get_n_sent (self->outlet.window);

  self->limit = MAX (n_sent / 2, 1);
  hw_line_window_rewind (self->outlet.window);
  if (n_sent > 1)
    return;
  hw_retry_schedule (&self->retry, error);
  if (g_get_monotonic_time () - self->retry.failed_us >=
      HW_FULL_NOTICE_MS * G_TIME_SPAN_MILLISECOND)
    report_waiting (self, error);
}

static void
on_answered (HwCall *call, gpointer user_data)
{
  Outlet *self = user_data;
  HwOutlet *outlet = &self->outlet;
  guint n_sent = hw_line_window_get_n_sent (outlet->window);

  if (call->error == NULL)
    {
      /* The key of the batch may have expired, or have been lost with a bus in memory. */
      if (self->is_waiting)
        outlet->resumed (outlet->publisher, call->is_in_doubt ? n_sent : 0);
      self->is_waiting = FALSE;
      hw_retry_reset (&self->retry);
      for (guint i = 0; i < n_sent; i++)
        hw_outlet_answer (outlet, self->is_scheduled ? 0 : g_variant_get_uint64 (call->result) + i,
                          NULL);
      self->limit = MIN (2 * self->limit, BATCH_EVENTS_MAX);
    }
  else if (hw_failure_pauses_stream (call->error))
    wait_for_room (self, call->error);
  else if (!is_about_one_event (call->error) || (n_sent == 1 && outlet->stop_on_error))
    {
      self->is_waiting = FALSE;
      hw_outlet_give_up (outlet, call->error);
    }
  else if (n_sent == 1)
    hw_outlet_answer (outlet, 0, call->error);
  else
    {
      self->limit = n_sent / 2;
      hw_line_window_rewind (outlet->window);
    }
  g_clear_pointer (&self->call, hw_call_free);
  push (outlet);
}

/* The key of a request is a header. headwayd refuses keys in an array, so halving isolates them. A
 * line that cannot be read back, such as one with a time out of range, is left to headwayd. */
static HwCall *
create_call (Outlet *self, const char *lines, gsize length, guint n_lines)
{
  HwLink *link = hw_pump_get_link (self->outlet.pump);
  g_autoptr (GString) json = g_string_append_len (g_string_new ("["), lines, (gssize) length);
  g_autoptr (HeadwayEvent) event =
    n_lines == 1 ? headway_event_new_from_json (json->str + 1, NULL, NULL) : NULL;

  self->is_scheduled = event != NULL && hw_draft_is_scheduled (event);
  if (event != NULL)
    return hw_method_publish_events (link, self->outlet.bus, &event, 1);
  json->str[json->len - 1] = ']';
  for (char *at = json->str; (at = strchr (at, '\n')) != NULL;)
    *at = ',';
  return hw_method_publish_json (link, self->outlet.bus, g_steal_pointer (&json));
}

static gboolean
push (HwOutlet *outlet)
{
  Outlet *self = (Outlet *) outlet;
  gsize length, taken = 0;
  const char *lines = hw_line_window_get_unsent (outlet->window, &length);
  guint n = 0;

  if (self->call != NULL || self->retry.timer != NULL || outlet->hold != NULL)
    return FALSE;
  if (length == 0)
    return TRUE;
  for (; n < self->limit && taken < MIN (length, BATCH_BYTES_MAX); n++)
    taken += strcspn (lines + taken, "\n") + 1;
  self->call = create_call (self, lines, taken, n);
  self->call->reports_full = TRUE;
  self->call->retrying = on_retrying;
  if (self->transients != NULL)
    hw_transients_prepare (self->transients, self->call);
  hw_line_window_add_sent (outlet->window, taken);
  hw_call_start (self->call, outlet->pump, on_answered, self);
  return FALSE;
}

static void
note_value (HwOutlet *outlet, const HeadwayEvent *draft)
{
  Outlet *self = (Outlet *) outlet;

  if (self->transients == NULL && draft->transient)
    self->transients = hw_transients_new (hw_pump_get_link (outlet->pump));
  if (self->transients != NULL)
    hw_transients_note (self->transients, outlet->bus, draft, draft->key);
}

static void
free_outlet (HwOutlet *outlet)
{
  g_clear_pointer (&((Outlet *) outlet)->transients, hw_transients_free);
  g_clear_pointer (&((Outlet *) outlet)->call, hw_call_free);
  hw_retry_stop (&((Outlet *) outlet)->retry);
  g_free (outlet);
}

HwOutlet *
hw_http_outlet_new (const HwOutlet *outlet)
{
  Outlet *self = g_new (Outlet, 1);

  *self = (Outlet){ .outlet = *outlet, .limit = BATCH_EVENTS_MAX };
  self->retry = (HwRetry){ outlet->pump, G_SOURCE_FUNC (push), self, HW_RETRY_SENDER_MS };
  self->outlet.note_value = note_value;
  self->outlet.push = push;
  self->outlet.free = free_outlet;
  return &self->outlet;
}
