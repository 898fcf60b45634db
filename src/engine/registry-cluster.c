/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/registry-cluster.h"

#include "base/error.h"
#include "base/position.h"

/* Whether only the cluster can tell what a position of @epoch, (nullable), means. */
static gboolean
is_foreign_position (HwEngine *self, const char *name, const char *epoch)
{
  const HwBusEntry *entry;
  const HwLog *log;

  if (!hw_epoch_is_valid (epoch) || !hw_registry_may_be_in_cluster (self, name))
    return FALSE;
  entry = g_hash_table_lookup (self->entries, name);
  if (entry == NULL)
    return TRUE;
  log = entry->bus->log;
  if (entry->state >= HW_BUS_ENTRY_OPEN || hw_epoch_equal (log->epoch, epoch))
    return FALSE;
  return entry->state == HW_BUS_ENTRY_AWAITED || hw_log_is_in_cluster (log) ||
         log->options.may_join;
}

gboolean
hw_engine_wait_for_lookup (HwEngine *self, const char *name, const HwLookupWait *wait)
{
  const HwBusEntry *entry = g_hash_table_lookup (self->entries, name);

  if (self->is_shut_down || (entry != NULL && entry->state >= HW_BUS_ENTRY_OPEN))
    return FALSE;
  return (hw_registry_may_seek (self, name) || is_foreign_position (self, name, wait->epoch)) &&
         hw_engine_may_use (self, wait->caller, name) &&
         HW_STORE_GET_IFACE (self->store)->seek (self->store, name, wait);
}

/* The bus of @entry counts on from the closed one, also on a machine that never had that. */
static void
await_successor (HwEngine *self, HwBusEntry *entry, const HwLookup *lookup)
{
  HwLog *log = entry->bus->log;
  g_autofree char *epoch = hw_lineage_new_epoch (&self->lineage, lookup->closed_epoch);

  entry->closed_id = lookup->closed_id;
  if (lookup->closed_id >= log->last_id)
    hw_bus_set_epoch (entry->bus, epoch, lookup->closed_id);
  hw_log_succeed_closed (log);
  /* hw_engine_run() removes it again if nobody subscribes. */
  hw_registry_request_run (entry);
}

gboolean
hw_engine_admit_reader (HwEngine *self,
                        const HwCaller *caller,
                        const char *name,
                        const char *epoch,
                        const HwLookup *lookup,
                        HwInstant now,
                        GError **error)
{
  if (lookup->outcome == HW_LOOKUP_MISSING)
    {
      HwBusEntry *entry = g_hash_table_lookup (self->entries, name);

      if (lookup->closed_id == 0 || self->is_shut_down)
        return TRUE;
      if (entry == NULL)
        await_successor (self, hw_registry_await (self, name, now), lookup);
      /* Others may have begun to wait while the database was silent. */
      else if (entry->state == HW_BUS_ENTRY_AWAITED &&
               lookup->closed_id > entry->bus->log->last_id && hw_registry_may_seek (self, name) &&
               is_foreign_position (self, name, epoch))
        await_successor (self, entry, lookup);
      return TRUE;
    }
  /* A caller without any right gets its usual refusal. */
  if (!is_foreign_position (self, name, epoch) || !hw_engine_may_use (self, caller, name))
    return TRUE;
  if (lookup->outcome == HW_LOOKUP_FOUND)
    return HW_REFUSE (error, HW_ERROR_UNAVAILABLE,
                      "this machine has not joined the cluster bus \"%s\" yet; to join it, create "
                      "it here with --storage=cluster",
                      name);
  return HW_REFUSE (error, HW_ERROR_UNAVAILABLE,
                    "this machine has no bus \"%s\", and cannot resume from a position until the "
                    "database in the setting cluster says whether it has one",
                    name);
}

void
hw_engine_note_missing (HwEngine *self, const char *name, const HwLookup *lookup, HwInstant now)
{
  HwBusEntry *entry = g_hash_table_lookup (self->entries, name);
  HwBusOptions options;
  HwBus *bus;

  if (entry == NULL || entry->state != HW_BUS_ENTRY_AWAITED ||
      lookup->closed_id <= entry->closed_id)
    return;
  entry->closed_id = lookup->closed_id;
  bus = entry->bus;
  if (lookup->closed_us < entry->awaited_us || bus->subscriptions->len == 0)
    return;
  /* The bus is open only for its last event, which no store has to keep. */
  self->now_us = now.monotonic_us;
  options = bus->log->options;
  options.storage = HW_STORAGE_MEMORY;
  hw_log_configure (bus->log, &options);
  hw_registry_open (entry);
  hw_bus_skip (bus, MAX (lookup->closed_id - 1, bus->log->last_id + lookup->n_events));
  hw_bus_start_closing (bus, now);
}
