/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/auto-storage.h"

#include "engine/admission.h"
#include "engine/timed/timed.h"

/* An attempt holds up the publishers of the bus, so the pause doubles with each failure. */
#define FIRST_PAUSE_US (2 * G_TIME_SPAN_SECOND)
#define PAUSE_MAX_US   (5 * G_TIME_SPAN_MINUTE)

typedef struct
{
  HwCaller caller; /* owns its pointers */
  HwAfterMove func;
  gpointer data;
} Waiter;

typedef struct
{
  HwEngine *engine; /* borrowed */
  HwBus *bus;       /* borrowed: its change holds a reference */
} Move;

static void
note_failure (HwBus *bus, const GError *error, HwInstant now)
{
  if (bus->auto_move.pause_us == 0)
    g_warning ("cannot move bus \"%s\" to the disk, so a crash or a reboot would lose its jobs and "
               "scheduled events; will try again: %s",
               bus->log->name, error->message);
  bus->auto_move.pause_us = CLAMP (2 * bus->auto_move.pause_us, FIRST_PAUSE_US, PAUSE_MAX_US);
  bus->auto_move.retry_us = now.monotonic_us + bus->auto_move.pause_us;
}

static void
on_moved (const GError *error, gpointer user_data)
{
  g_autofree Move *move = user_data;
  HwBus *bus = move->bus;
  g_autoptr (GArray) waiters = g_steal_pointer (&bus->auto_move.waiters);

  if (error == NULL)
    g_message ("moved bus \"%s\" to the disk, because it has a group or a scheduled event",
               bus->log->name);
  else if (!bus->is_closing)
    note_failure (bus, error, move->engine->tasks.now);
  for (guint i = 0; i < waiters->len; i++)
    {
      Waiter *waiter = &g_array_index (waiters, Waiter, i);

      waiter->func (move->engine, &waiter->caller, bus, waiter->data);
      hw_caller_clear (&waiter->caller);
    }
}

static gboolean
may_start (const HwBus *bus, HwInstant now)
{
  const HwLog *log = bus->log;

  return log->options.is_automatic && log->options.storage == HW_STORAGE_MEMORY &&
         log->store != NULL && log->store_state == HW_STORE_OK && !bus->is_closing &&
         bus->change == NULL && now.monotonic_us >= bus->auto_move.retry_us;
}

void
hw_auto_storage_start (HwEngine *engine, HwBus *bus, HwInstant now)
{
  const HwCaller system = { .principal = engine->principals->system, .may_all = TRUE };
  const Move move = { .engine = engine, .bus = bus };
  HwBusOptions options = bus->log->options;
  g_autoptr (GError) error = NULL;

  if (!may_start (bus, now))
    return;
  options.storage = HW_STORAGE_DURABLE;
  /* The setting keep-bytes still limits the bus, although no room is reserved for it. */
  options.is_capped |= !options.is_unreserved;
  options.is_unreserved = TRUE;
  options.keeps_backlog = TRUE;
  /* The move must not delete events. On the disk, each takes one more byte. */
  options.keep_bytes = MAX (options.keep_bytes, bus->log->ring.bytes + bus->log->ring.length);
  if (!options.is_capped)
    options.keep_bytes = MAX (options.keep_bytes, MIN (options.ring_max_bytes, HW_KEEP_BYTES_MAX));
  options.expire_seconds = engine->limits.bus_expire_seconds;
  if (!hw_store_check (engine->store, &options, &error) ||
      !hw_admission_check_change (engine, &system, bus, &options, &error))
    {
      note_failure (bus, error, now);
      return;
    }
  bus->auto_move.waiters = g_array_new (FALSE, FALSE, sizeof (Waiter));
  hw_bus_change (bus, &options, on_moved, g_memdup2 (&move, sizeof move));
}

void
hw_auto_storage_await (HwBus *bus, const HwCaller *caller, HwAfterMove func, gpointer data)
{
  Waiter waiter = { .func = func, .data = data };

  hw_caller_copy (&waiter.caller, caller);
  g_array_append_val (bus->auto_move.waiters, waiter);
}

static gboolean
needs_disk (HwBus *bus)
{
  guint n;
  HwGroup *const *groups = hw_bus_get_groups (bus, &n);

  while (n-- > 0)
    if (hw_group_get_options (groups[n])->from != HW_FROM_NOW)
      return TRUE;
  return hw_timed_count_waiting (bus) > 0;
}

void
hw_auto_storage_review (HwEngine *engine, HwBus *bus, HwInstant now)
{
  if (may_start (bus, now) && needs_disk (bus))
    hw_auto_storage_start (engine, bus, now);
}
