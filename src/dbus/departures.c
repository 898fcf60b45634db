/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/departures.h"

/* The longest wait. A program that floods headwayd and exits delays the new connections of its user
 * by at most this. */
#define WAIT_US (2 * G_TIME_SPAN_SECOND)
/* A connection also stops waiting when it has queued this much, which is long before the backlog
 * would refuse its further calls. A single call does not end the wait, however large it is, because
 * HW_DBUS_BACKLOG_BYTES does not apply to a queue with only one message. */
#define HELD_BYTES_MAX (HW_DBUS_BACKLOG_BYTES / 4)

void
hw_dbus_stay_init (HwDBusStay *self,
                   HwDBusDepartures *all,
                   HwDBusQueue *queue,
                   const HwCaller *caller)
{
  *self = (HwDBusStay){ .all = all,
                        .queue = queue,
                        .caller = caller,
                        .arrival = all->count,
                        .departed_link.data = self,
                        .waiting_link.data = self };
}

void
hw_dbus_stay_depart (HwDBusStay *self)
{
  if (self->departure != 0)
    return;
  self->departure = ++self->all->count;
  g_queue_push_tail_link (&self->all->departed, &self->departed_link);
}

static void
end_wait (HwDBusStay *self)
{
  if (self->timer != 0)
    g_queue_unlink (&self->all->waiting, &self->waiting_link);
  g_clear_handle_id (&self->timer, g_source_remove);
  self->arrival = 0;
}

void
hw_dbus_stay_clear (HwDBusStay *self)
{
  end_wait (self);
  if (self->departure == 0)
    return;
  g_queue_unlink (&self->all->departed, &self->departed_link);
  for (GList *at = self->all->waiting.head; at != NULL; at = at->next)
    {
      const HwDBusStay *other = at->data;

      if (other->arrival >= self->departure)
        hw_dbus_queue_wake (other->queue);
    }
}

/* Whether a connection of the same user had left before @self arrived, and still has calls. A
 * connection that has not been identified yet has HW_UID_NOBODY, so no user waits for it. */
static gboolean
has_predecessor (const HwDBusStay *self)
{
  for (GList *at = self->all->departed.head; at != NULL; at = at->next)
    {
      const HwDBusStay *other = at->data;

      if (other->departure > self->arrival)
        return FALSE;
      if (other->caller->uid == self->caller->uid)
        return TRUE;
    }
  return FALSE;
}

static void
on_timeout (gpointer user_data)
{
  HwDBusStay *self = user_data;

  end_wait (self);
  hw_dbus_queue_wake (self->queue);
}

gboolean
hw_dbus_stay_hold (HwDBusStay *self, const HwDBusBlob *call)
{
  gint64 left_us;

  if (!has_predecessor (self) ||
      (self->queue->blobs.length > 1 && self->queue->bytes > HELD_BYTES_MAX))
    {
      end_wait (self);
      return FALSE;
    }
  if (self->timer != 0)
    return TRUE;
  left_us = call->arrival_us + WAIT_US - g_get_monotonic_time ();
  self->timer = g_timeout_add_once ((guint) (MAX (left_us, 0) / 1000), on_timeout, self);
  g_queue_push_tail_link (&self->all->waiting, &self->waiting_link);
  return TRUE;
}
