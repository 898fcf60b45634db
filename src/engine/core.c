/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Creates and emits the signals of the engine, and works out where a missing bus will begin. See
 * core.h. */
#include "config.h"

#include "engine/core.h"

static guint signals[HW_ENGINE_N_SIGNALS];

void
hw_engine_add_signals (HwEngineClass *klass)
{
  const struct
  {
    const char *name;
    GType argument; /* 0: none */
  } specs[HW_ENGINE_N_SIGNALS] = {
    [HW_ENGINE_BUS_AWAITED] = { "bus-awaited", HW_TYPE_BUS },
    [HW_ENGINE_BUS_ADDED] = { "bus-added", HW_TYPE_BUS },
    [HW_ENGINE_BUS_REMOVED] = { "bus-removed", HW_TYPE_BUS },
    [HW_ENGINE_WORK_PENDING] = { "work-pending" },
    [HW_ENGINE_COLLECT_METRICS] = { "collect-metrics" },
    [HW_ENGINE_SECURITY_REPORT] = { "security-report", G_TYPE_POINTER },
  };

  for (guint i = 0; i < HW_ENGINE_N_SIGNALS; i++)
    signals[i] =
      g_signal_new (specs[i].name, G_TYPE_FROM_CLASS (klass), G_SIGNAL_RUN_LAST, 0, NULL, NULL,
                    NULL, G_TYPE_NONE, specs[i].argument != 0 ? 1 : 0, specs[i].argument);
}

void
hw_engine_emit (HwEngine *self, HwEngineSignal signal, gconstpointer argument)
{
  g_signal_emit (self, signals[signal], 0, argument);
}

char *
hw_engine_dup_next_position (HwEngine *self, const char *name)
{
  const HwBusEntry *entry = g_hash_table_lookup (self->entries, name);
  g_autoptr (HwBus) bus = NULL;

  if (self->store == NULL || (entry != NULL && entry->state == HW_BUS_ENTRY_OPEN))
    return NULL;
  if (entry != NULL)
    bus = g_object_ref (entry->bus);
  else
    {
      /* Make a temporary bus. On the signal, the store gives it the epoch and the origin that a
       * waiting reader would get. */
      bus = hw_bus_new (name, "", hw_store_get_mark (self->store, name), &self->limits.bus,
                        self->principals);
      hw_engine_emit (self, HW_ENGINE_BUS_AWAITED, bus);
    }
  if (hw_log_get_position (bus->log, bus->log->last_id) == 0)
    return NULL;
  return g_strdup_printf ("%" G_GUINT64_FORMAT "@%.*s", bus->log->last_id, HW_EPOCH_SHORT,
                          bus->log->epoch);
}
