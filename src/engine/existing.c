/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/existing.h"

#include "base/error.h"
#include "engine/admission.h"

/* A request that waits for a change of its bus, as when several programs start together. */
typedef struct
{
  HwChangeWaiter waiter;
  HwEngine *engine; /* borrowed */
  HwCaller caller;  /* owns its pointers */
  HwBus *bus;       /* borrowed: the change holds it */
  HwBusOptions asked;
  HwStoreDone done;
  gpointer user_data;
} Request;

static gboolean
is_given (const HwBusOptions *asked, const HwField *spec)
{
  return (asked->given & hw_field_get_bit (spec, hw_bus_option_fields)) != 0;
}

/* Returns: @asked, with the storage that it means for @bus. */
static HwBusOptions
complete (HwEngine *engine, const HwBus *bus, HwBusOptions asked)
{
  if (hw_admission_complete_options (engine, NULL, &asked).may_join)
    asked.storage = HW_STORAGE_PERSISTENT;
  return hw_admission_complete_options (engine, bus, &asked);
}

/* Returns: (nullable): a given option that @bus lacks, and that the request does not change. */
static const HwField *
find_difference (HwEngine *engine, const HwBus *bus, const HwBusOptions *asked)
{
  const HwBusOptions wanted = complete (engine, bus, *asked);
  gboolean converts = asked->asks_for_queue && bus->log->options.is_automatic;

  for (const HwField *at = hw_bus_option_fields; at->key != NULL; at++)
    if (is_given (asked, at) && !(converts && hw_bus_option_is_of_storage (at)) &&
        hw_bus_options_get (&bus->log->options, at) != hw_bus_options_get (&wanted, at))
      return at;
  return NULL;
}

gboolean
hw_engine_takes_over (HwEngine *self, const HwBus *bus, const HwBusOptions *asked)
{
  return bus->log->options.is_automatic && asked->asks_for_storage &&
         asked->storage != HW_STORAGE_MEMORY && find_difference (self, bus, asked) == NULL;
}

static void
repeat (HwChangeWaiter *waiter)
{
  g_autofree Request *self = (Request *) waiter;

  hw_engine_accept_existing (self->engine, &self->caller, self->bus, &self->asked,
                             self->engine->tasks.now, self->done, self->user_data);
  hw_caller_clear (&self->caller);
}

void
hw_engine_accept_existing (HwEngine *self,
                           const HwCaller *caller,
                           HwBus *bus,
                           const HwBusOptions *asked,
                           HwInstant now,
                           HwStoreDone done,
                           gpointer user_data)
{
  const HwField *difference = find_difference (self, bus, asked);
  const HwBusOptions wanted = complete (self, bus, *asked);
  HwBusOptions options = bus->log->options;
  g_autoptr (GError) error = NULL;

  if (difference != NULL)
    g_set_error (&error, HW_ERROR, HW_ERROR_BUS_EXISTS,
                 "bus \"%s\" already exists with another %s; PATCH or \"headway set\" changes the "
                 "options of storage",
                 bus->log->name, difference->key);
  if (error != NULL || !hw_engine_takes_over (self, bus, asked))
    {
      done (error, user_data);
      return;
    }
  if (bus->change != NULL)
    {
      Request request = { { repeat }, self, {}, bus, *asked, done, user_data };

      hw_caller_copy (&request.caller, caller);
      hw_bus_await_change (bus, g_memdup2 (&request, sizeof request));
      return;
    }
  if (asked->asks_for_queue)
    options.keep_bytes = MAX (options.is_capped ? options.keep_bytes : 0, wanted.keep_bytes);
  for (const HwField *at = hw_bus_option_fields; at->key != NULL; at++)
    if (is_given (asked, at))
      hw_field_set_number (at, &options, hw_bus_options_get (&wanted, at));
  hw_bus_options_reserve (&options, asked->given);
  hw_engine_set_storage (self, caller, bus, &options, now, done, user_data);
}
