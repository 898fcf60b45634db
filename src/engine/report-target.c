/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/report-target.h"

#include "base/clock.h"
#include "base/error.h"
#include "engine/event/topic.h"
#include "engine/registry.h"
#include "engine/serialize.h"

#include <string.h>

typedef struct
{
  HwEngine *engine; /* borrowed */
  HwCaller caller;  /* owns its pointers */
  HwBus *bus;       /* owned */
  GVariant *text;   /* owned: the strings of `request` point into it */
  HwRequest request;
  gboolean is_forbidden;
  gboolean is_unknown; /* the cluster has not said whether it has the bus */
  HwServe serve;
  HwReplyTo step;
  HwReplyTo *reply_to; /* borrowed */
} Check;

/* @error: (nullable): NULL lets the request pass. */
static void
finish (Check *self, const GError *error)
{
  if (error != NULL)
    self->reply_to->func (NULL, error, self->reply_to->user_data);
  else
    self->serve (self->engine, &self->caller, self->bus, &self->request, hw_clock_now (),
                 self->reply_to);
  hw_caller_clear (&self->caller);
  hw_request_clear (&self->request);
  g_variant_unref (self->text);
  g_object_unref (self->bus);
  g_free (self);
}

static GError *
new_refusal (const char *target, gboolean is_forbidden, gboolean is_in_cluster)
{
  return g_error_new (
    HW_ERROR, HW_ERROR_INVALID_OPTION,
    is_forbidden ? "the caller may not publish to bus \"%s\", so the reports would be "
                   "dropped; grant that permission first"
    : is_in_cluster
      ? "the cluster has no bus \"%s\", so the reports would be dropped; create it first"
      : "there is no bus \"%s\", so the reports would be dropped; create it first",
    target);
}

gboolean
hw_report_target_check_early (HwEngine *engine,
                              const HwCaller *caller,
                              const char *target,
                              GError **error)
{
  gboolean is_forbidden;

  if (target == NULL || !hw_bus_name_check (target, strlen (target), NULL))
    return TRUE;
  is_forbidden = !hw_rights_check (&engine->rights, caller, HW_RIGHT_PUBLISH, target, NULL);
  if (!is_forbidden && (hw_engine_lookup (engine, NULL, target, NULL) != NULL ||
                        hw_registry_may_be_in_cluster (engine, target)))
    return TRUE;
  g_propagate_error (error, new_refusal (target, is_forbidden, FALSE));
  return FALSE;
}

/* A program that declares its group at each start must not fail while the other bus is away. */
static void
on_group (const HwReply *reply, const GError *cause, gpointer user_data)
{
  Check *self = user_data;
  const char *target = self->request.options.report_to;
  g_autoptr (GError) error = NULL;

  if (reply != NULL ? g_strcmp0 (reply->group.options.report_to, target) != 0
                    : cause->code == HW_ERROR_NO_SUCH_GROUP)
    error = self->is_unknown
              ? hw_error_new_unstored (HW_STORE_AWAY, "the bus of the reports cannot be looked up")
              : new_refusal (target, self->is_forbidden, hw_log_is_in_cluster (self->bus->log));
  finish (self, error != NULL ? error : cause);
}

static void
on_looked_up (const HwLookup *lookup, gpointer user_data)
{
  Check *self = user_data;

  self->is_unknown = lookup->outcome == HW_LOOKUP_UNANSWERED;
  if (lookup->outcome == HW_LOOKUP_FOUND)
    finish (self, NULL);
  else
    self->serve (self->engine, &self->caller, self->bus,
                 &(HwRequest){ .operation = HW_OPERATION_GET_GROUP, .group = self->request.group },
                 hw_clock_now (), &self->step);
}

void
hw_report_target_check (HwEngine *engine,
                        const HwCaller *caller,
                        HwBus *bus,
                        const HwRequest *request,
                        HwReplyTo *reply_to,
                        HwServe serve)
{
  const char *target = request->options.report_to;
  const HwBus *found = hw_engine_lookup (engine, NULL, target, NULL);
  gboolean is_forbidden =
    !hw_rights_check (&engine->rights, caller, HW_RIGHT_PUBLISH, target, NULL);
  Check *self;

  /* The request has better errors for a name that no bus can have, and for a local target. */
  if (!hw_bus_name_check (target, strlen (target), NULL) || g_str_equal (target, HW_RESERVED_BUS) ||
      (found != NULL && !is_forbidden))
    {
      serve (engine, caller, bus, request, engine->tasks.now, reply_to);
      return;
    }
  self = g_new (Check, 1);
  *self = (Check){ engine,
                   .bus = g_object_ref (bus),
                   .text = g_variant_ref_sink (hw_request_serialize (request)),
                   .is_forbidden = is_forbidden,
                   .serve = serve,
                   .step = { on_group, self },
                   .reply_to = reply_to };
  hw_caller_copy (&self->caller, caller);
  g_variant_get_data (self->text);
  hw_request_deserialize (&self->request, self->text, NULL);
  if (is_forbidden || !hw_registry_may_be_in_cluster (engine, target))
    on_looked_up (&(HwLookup){ HW_LOOKUP_MISSING }, self);
  else if (!hw_engine_wait_for_lookup (engine, target,
                                       &(HwLookupWait){ &self->caller, on_looked_up, self }))
    on_looked_up (&(HwLookup){ HW_LOOKUP_UNANSWERED }, self);
}
