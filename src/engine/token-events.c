/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/token-events.h"

#include "base/clock.h"
#include "base/error.h"

static constexpr gint64 RETRY_US = 10 * G_TIME_SPAN_SECOND;

/* One request to several buses. It is a GRcBox, to which each Visit has a reference. */
typedef struct
{
  HwCaller caller; /* owns its pointers */
  GVariant *dict;  /* owned: the strings of `request` point into it */
  HwRequest request;
  GError *error;    /* owned, nullable */
  HwStoreDone done; /* nullable */
  gpointer user_data;
} Round;

typedef struct
{
  Round *round; /* owned */
  HwBus *bus;   /* owned */
  HwReplyTo reply_to;
} Visit;

static Round *
begin_round (const HwCaller *caller, HwOperationId operation, GVariant *dict)
{
  Round *self = g_rc_box_new0 (Round);

  hw_caller_copy (&self->caller, caller);
  self->dict = g_variant_ref_sink (dict);
  hw_request_init (&self->request, operation, NULL);
  hw_fields_parse (dict, hw_operations[operation].request, &self->request, &self->request.given,
                   NULL);
  return self;
}

static void
end_round (gpointer data)
{
  Round *self = data;

  if (self->done != NULL)
    self->done (self->error, self->user_data);
  hw_caller_clear (&self->caller);
  hw_request_clear (&self->request);
  g_clear_error (&self->error);
  g_variant_unref (self->dict);
}

static void
on_reply (const HwReply *reply, const GError *error, gpointer user_data)
{
  g_autofree Visit *self = user_data;

  if (self->round->request.operation == HW_OPERATION_RENEW_SCHEDULED)
    {
      self->bus->expiries.version = error == NULL ? self->bus->expiries.version : 0;
      self->bus->expiries.retry_us = error == NULL ? 0 : hw_clock_now ().monotonic_us + RETRY_US;
    }
  else if (error != NULL && error->code != HW_ERROR_NOT_AUTHORIZED &&
           error->code != HW_ERROR_CLOSED && self->round->error == NULL)
    self->round->error = g_error_new (HW_ERROR, HW_ERROR_UNAVAILABLE, "bus \"%s\": %s",
                                      self->bus->log->name, error->message);
  g_object_unref (self->bus);
  g_rc_box_release_full (self->round, end_round);
}

static void
visit (Round *round, HwEngine *engine, HwBus *bus)
{
  Visit *self = g_new (Visit, 1);

  *self = (Visit){ g_rc_box_acquire (round), g_object_ref (bus), { on_reply, self } };
  hw_engine_request (engine, &round->caller, bus, &round->request, hw_clock_now (),
                     &self->reply_to);
}

/* A cluster bus never rests, and it has a leader if it has scheduled events. */
void
hw_engine_tell_token_expiries (HwEngine *self, const char *expiries, guint version)
{
  const HwCaller own = { .principal = self->principals->system, .may_all = TRUE };
  g_autoptr (GPtrArray) buses = hw_engine_list_awake (self);
  Round *round = NULL;

  for (guint i = 0; i < buses->len; i++)
    {
      HwBus *bus = buses->pdata[i];

      if (!hw_log_is_in_cluster (bus->log) || bus->log->cluster.leader == NULL)
        bus->expiries.version = 0;
      else if (bus->expiries.version != version &&
               hw_clock_now ().monotonic_us >= bus->expiries.retry_us)
        {
          if (round == NULL)
            round = begin_round (&own, HW_OPERATION_RENEW_SCHEDULED,
                                 g_variant_new_parsed ("{'expiries': <%s>}", expiries));
          bus->expiries.version = version;
          /* An older list must not overtake a newer one. */
          bus->expiries.retry_us = G_MAXINT64;
          visit (round, self, bus);
        }
    }
  if (round != NULL)
    g_rc_box_release_full (round, end_round);
}

void
hw_engine_cancel_token_events (
  HwEngine *self, const HwCaller *caller, const char *owner, HwStoreDone done, gpointer user_data)
{
  g_autoptr (GPtrArray) buses = hw_engine_list_awake (self);
  Round *round = begin_round (caller, HW_OPERATION_CANCEL_SCHEDULED,
                              g_variant_new_parsed ("{'all': <true>, 'owner': <%s>}", owner));

  round->done = done;
  round->user_data = user_data;
  for (guint i = 0; i < buses->len; i++)
    {
      HwBus *bus = buses->pdata[i];

      if (hw_log_is_in_cluster (bus->log) && hw_engine_may_use (self, caller, bus->log->name))
        visit (round, self, bus);
    }
  g_rc_box_release_full (round, end_round);
}
