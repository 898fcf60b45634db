/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/requests-bus.h"

#include "base/error.h"
#include "engine/requests.h"

/* A permitted request to close or change a bus, which waits for a reply from its groups. */
typedef struct
{
  HwEngine *engine;     /* borrowed */
  HwCaller caller;      /* its permission is checked again after the wait */
  HwBus *bus;           /* owned */
  HwBusOptions options; /* of a change */
  HwReplyTo reply_to;
  HwStoreDone done;
  gpointer user_data; /* borrowed */
} Deferred;

/* Sends the request @operation, and passes a copy of @deferred with the reply to @func. */
static void
defer (const Deferred *deferred, HwOperationId operation, HwReplyFunc func, HwInstant now)
{
  const HwCaller *caller = &deferred->caller;
  Deferred *self = g_memdup2 (deferred, sizeof *self);

  g_object_ref (self->bus);
  self->reply_to = (HwReplyTo){ func, self };
  self->caller.principal = caller->principal != NULL ? hw_principal_ref (caller->principal) : NULL;
  self->caller.standing = hw_caller_ref_revocable (caller);
  self->caller.may_all &= self->caller.standing == NULL;
  hw_engine_request (self->engine, caller, self->bus, &(HwRequest){ .operation = operation }, now,
                     &self->reply_to);
}

static void
deferred_free (Deferred *self)
{
  g_clear_pointer (&self->caller.principal, hw_principal_unref);
  g_clear_pointer (&self->caller.standing, hw_standing_unref);
  g_object_unref (self->bus);
  g_free (self);
}

G_DEFINE_AUTOPTR_CLEANUP_FUNC (Deferred, deferred_free)

/* The close of a durable bus is confirmed only once the database has it, because the bus would
 * otherwise be back after a crash, or remain on the other machines. */
static void
close_and_confirm (const Deferred *self, HwInstant now)
{
  HwBus *bus = self->bus;
  gboolean waits = hw_log_is_durable (bus->log) && !bus->is_closing;
  g_autoptr (GError) error = NULL;

  if (waits)
    {
      bus->on_closed = self->done;
      bus->closed_data = self->user_data;
    }
  if (hw_engine_close (self->engine, &self->caller, bus, now, &error) && waits)
    return;
  if (waits)
    bus->on_closed = NULL;
  self->done (error, self->user_data);
}

/* Closes the bus now that the wait for its reports has ended. */
static void
on_closable (const HwReply *result, const GError *failure, gpointer user_data)
{
  g_autoptr (Deferred) self = user_data;
  HwBus *bus = self->bus;
  g_autoptr (GError) error = NULL;

  if (bus->is_closing && !bus->is_stopping)
    error = hw_bus_new_closed_error (bus, " is closed");
  else if (g_error_matches (failure, HW_ERROR, HW_ERROR_BUSY) ||
           g_error_matches (failure, HW_ERROR, HW_ERROR_NOT_AUTHORIZED))
    error = g_error_copy (failure);
  else if (failure != NULL)
    error = g_error_new (HW_ERROR, HW_ERROR_UNAVAILABLE,
                         "bus \"%s\" stays open, because its groups may have reports to send; try "
                         "again, or clear their option report-to to discard those",
                         bus->log->name);
  if (error != NULL)
    self->done (error, self->user_data);
  else
    close_and_confirm (self, self->engine->tasks.now);
}

void
hw_engine_request_close (HwEngine *self,
                         const HwCaller *caller,
                         HwBus *bus,
                         HwInstant now,
                         HwStoreDone done,
                         gpointer user_data)
{
  const Deferred closing = {
    .engine = self, .caller = *caller, .bus = bus, .done = done, .user_data = user_data
  };
  const HwLog *log = bus->log;
  /* Only the leader of a cluster bus knows whether reports are waiting, and a new leader only once
   * it has loaded its groups, which are paused until then. */
  gboolean knows_reports =
    log->cluster.leader == NULL ||
    (hw_log_is_led_here (log) && bus->groups != NULL && !hw_groups_is_paused (bus->groups));
  gboolean may_have_reports = !knows_reports && log->store_state == HW_STORE_OK;
  guint n;
  HwGroup *const *groups = hw_bus_get_groups (bus, &n);

  while (n-- > 0)
    may_have_reports |= hw_bus_has_waiting_reports (bus, groups[n], now);
  if (!may_have_reports ||
      !hw_rights_check (&self->rights, caller, HW_RIGHT_CLOSE, log->name, NULL))
    close_and_confirm (&closing, now);
  else
    defer (&closing, HW_OPERATION_SEND_REPORTS, on_closable, now);
}

static void
on_measured (const HwReply *result, const GError *failure, gpointer user_data)
{
  g_autoptr (Deferred) self = user_data;
  HwBusOptions next = hw_admission_complete_options (self->engine, self->bus, &self->options);
  g_autoptr (GError) error = NULL;

  if (failure != NULL)
    self->done (failure, self->user_data);
  else if (!hw_groups_check_retention (self->bus->log, &next, &result->extent, &error))
    self->done (error, self->user_data);
  else
    hw_engine_set_storage (self->engine, &self->caller, self->bus, &self->options,
                           self->engine->tasks.now, self->done, self->user_data);
}

void
hw_engine_request_change (HwEngine *self,
                          const HwCaller *caller,
                          HwBus *bus,
                          const HwBusOptions *options,
                          HwInstant now,
                          HwStoreDone done,
                          gpointer user_data)
{
  const Deferred change = { .engine = self,
                            .caller = *caller,
                            .bus = bus,
                            .options = *options,
                            .done = done,
                            .user_data = user_data };
  const HwBusOptions next = hw_admission_complete_options (self, bus, options);
  const HwLog *log = bus->log;

  /* A bus can have jobs while it has no leader, so the request may have to elect one. The database
   * refuses to move a bus with jobs out of the cluster. */
  if (hw_log_is_in_cluster (log) && next.storage == HW_STORAGE_CLUSTER &&
      hw_groups_is_retention_lower (log, &next) &&
      hw_rights_check (&self->rights, caller, HW_RIGHT_CHANGE, log->name, NULL))
    defer (&change, HW_OPERATION_MEASURE_JOBS, on_measured, now);
  else
    hw_engine_set_storage (self, caller, bus, options, now, done, user_data);
}
