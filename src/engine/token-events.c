/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/token-events.h"

#include "base/clock.h"
#include "base/error.h"

/* A GRcBox, to which each request has a reference. */
typedef struct
{
  HwCaller caller; /* owns its pointers */
  GVariant *dict;  /* owned: the strings of the request point into it */
  GError *error;   /* owned, nullable */
  HwStoreDone done;
  gpointer user_data;
} Round;

typedef struct
{
  Round *round; /* owned */
  HwBus *bus;   /* owned */
  HwReplyTo reply_to;
} Visit;

static void
end_round (gpointer data)
{
  Round *self = data;

  self->done (self->error, self->user_data);
  hw_caller_clear (&self->caller);
  g_clear_error (&self->error);
  g_variant_unref (self->dict);
}

static void
on_reply (const HwReply *reply, const GError *error, gpointer user_data)
{
  g_autofree Visit *self = user_data;

  if (error != NULL && error->code != HW_ERROR_NOT_AUTHORIZED && error->code != HW_ERROR_CLOSED &&
      self->round->error == NULL)
    self->round->error = g_error_new (HW_ERROR, HW_ERROR_UNAVAILABLE, "bus \"%s\": %s",
                                      self->bus->log->name, error->message);
  g_object_unref (self->bus);
  g_rc_box_release_full (self->round, end_round);
}

static void
visit_all (HwEngine *engine, const HwCaller *caller, HwOperationId operation, Round wanted)
{
  g_autoptr (GPtrArray) buses = hw_engine_list (engine, caller);
  Round *self = g_rc_box_dup (sizeof wanted, &wanted);
  g_auto (HwRequest) request = {};

  hw_caller_copy (&self->caller, caller);
  hw_request_init (&request, operation, NULL);
  hw_fields_parse (g_variant_ref_sink (self->dict), hw_operations[operation].request, &request,
                   &request.given, NULL);
  for (guint i = 0; i < buses->len; i++)
    if (hw_log_is_in_cluster (((HwBus *) buses->pdata[i])->log))
      {
        Visit *visit = g_new (Visit, 1);

        *visit =
          (Visit){ g_rc_box_acquire (self), g_object_ref (buses->pdata[i]), { on_reply, visit } };
        hw_engine_request (engine, &self->caller, visit->bus, &request, hw_clock_now (),
                           &visit->reply_to);
      }
  g_rc_box_release_full (self, end_round);
}

void
hw_engine_renew_token_events (HwEngine *self,
                              const HwCaller *caller,
                              HwStoreDone done,
                              gpointer user_data)
{
  visit_all (self, caller, HW_OPERATION_RENEW_SCHEDULED,
             (Round){
               .dict = g_variant_new ("a{sv}", NULL), .done = done, .user_data = user_data });
}

void
hw_engine_cancel_token_events (
  HwEngine *self, const HwCaller *caller, const char *owner, HwStoreDone done, gpointer user_data)
{
  visit_all (self, caller, HW_OPERATION_CANCEL_SCHEDULED,
             (Round){ .dict = g_variant_new_parsed ("{'all': <true>, 'owner': <%s>}", owner),
                      .done = done,
                      .user_data = user_data });
}
