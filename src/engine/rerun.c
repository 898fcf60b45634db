/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/rerun.h"

#include "base/clock.h"

typedef struct
{
  HwEngine *engine; /* borrowed */
  HwCaller caller;  /* owns its pointers */
  HwBus *bus;       /* owned */
  HwReplyTo step;
  HwReplyTo *reply_to; /* borrowed */
} Rerun;

/* @batch: (nullable) with @error. */
static void
finish (HwBatch *batch, const GError *error, gpointer user_data)
{
  g_autofree Rerun *self = user_data;
  const HwReply reply = { .id = error == NULL ? batch->first_id : 0 };

  self->reply_to->func (error == NULL ? &reply : NULL, error, self->reply_to->user_data);
  hw_caller_clear (&self->caller);
  g_object_unref (self->bus);
}

static void
on_found (const HwReply *reply, const GError *error, gpointer user_data)
{
  Rerun *self = user_data;
  g_autoptr (HwBus) bus = g_object_ref (self->bus);
  g_autoptr (HwPrincipal) principal = NULL;
  HwCaller caller;
  HwInstant now = hw_clock_now ();
  HwBatch *batch;

  if (error != NULL)
    {
      finish (NULL, error, self);
      return;
    }
  /* A publish may end before it returns, and go on using its caller. */
  hw_caller_copy (&caller, &self->caller);
  principal = hw_engine_choose_principal (self->engine, &caller, bus->log->name, FALSE, NULL, NULL);
  batch = hw_batch_new (1, finish, self);
  hw_batch_add (batch, hw_event_new_restamped (g_array_index (reply->items, HwScheduled, 0).event,
                                               principal, now, 0));
  hw_engine_publish (self->engine, &caller, bus, batch, now);
  hw_caller_clear (&caller);
}

void
hw_engine_run_scheduled (HwEngine *self,
                         const HwCaller *caller,
                         HwBus *bus,
                         const HwRequest *request,
                         HwInstant now,
                         HwReplyTo *reply_to)
{
  Rerun *rerun = g_new (Rerun, 1);
  HwRequest get = *request;

  *rerun =
    (Rerun){ self, .bus = g_object_ref (bus), .step = { on_found, rerun }, .reply_to = reply_to };
  hw_caller_copy (&rerun->caller, caller);
  get.operation = HW_OPERATION_GET_SCHEDULED;
  hw_engine_request (self, caller, bus, &get, now, &rerun->step);
}
