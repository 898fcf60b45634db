/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/limits.h"

#include "base/error.h"
#include "base/names.h"
#include "base/units.h"

#include <string.h>

#define OFFSET(field) G_STRUCT_OFFSET (HwBusOptions, field)

const char *const hw_when_full_names[] = { "drop", "refuse", NULL };

static const HwBusOptionSpec bus_option_specs[] = {
  { "ring-size", "ringSize", OFFSET (ring_size), FALSE, 1, HW_RING_SIZE_MAX },
  { "ring-max-bytes", "ringMaxBytes", OFFSET (ring_max_bytes), TRUE, 1, HW_ID_MAX },
  { "max-subscribers", "maxSubscribers", OFFSET (max_subscribers), FALSE, 1, G_MAXUINT32 },
  { "max-queued-bytes", "maxQueuedBytes", OFFSET (max_queued_bytes), TRUE, 1, HW_ID_MAX },
  { "channel-capacity", "channelCapacity", OFFSET (channel_capacity), FALSE, 1, HW_RING_SIZE_MAX },
  { "replay-budget-bytes", "replayBudgetBytes", OFFSET (replay_budget_bytes), TRUE, 0, HW_ID_MAX },
  { "storage", "storage", OFFSET (storage), FALSE, 0, HW_STORAGE_CLUSTER, hw_storage_names },
  { "keep-bytes", "keepBytes", OFFSET (keep_bytes), TRUE, HW_KEEP_BYTES_MIN, HW_KEEP_BYTES_MAX },
  { "keep-seconds", "keepSeconds", OFFSET (keep_seconds), TRUE, 0, G_MAXUINT32 },
  { "when-full", "whenFull", OFFSET (when_full), FALSE, 0, HW_WHEN_FULL_REFUSE,
    hw_when_full_names },
  { NULL },
};

void
hw_limits_init (HwLimits *limits)
{
  g_return_if_fail (limits != NULL);

  *limits = (HwLimits){
    .bus = {
      .ring_size = 65536,
      .ring_max_bytes = 32 * 1024 * 1024,
      .max_subscribers = HW_MAX_SUBSCRIBERS_DEFAULT,
      .max_queued_bytes = 2 * 1024 * 1024,
      .channel_capacity = 1024,
      .replay_budget_bytes = 0,
      .keep_bytes = 32 * 1024 * 1024,
      .is_unreserved = TRUE,
    },
    .auto_create_buses = TRUE,
    .max_buses = 16384,
    .memory_max_bytes = 512 * 1024 * 1024,
    .max_sockets = G_MAXUINT,
    .store_max_bytes = G_GUINT64_CONSTANT (4) << 30,
    .bus_expire_seconds = 7 * 24 * 60 * 60,
    .key_seconds = 10 * 60,
    .values_max = 10000,
    .values_max_bytes = 8 * 1024 * 1024,
    .event_max_bytes = 1024 * 1024,
    .route_budget_bytes = 1024 * 1024,
    .route_quantum_bytes = 4096,
    .route_principal_messages = 16384,
    .route_messages = 65536,
    .route_principals = 10000,
    .principal_bytes_per_second = 10 * 1024 * 1024,
    .principal_events_per_second = 20000,
    .uid_bytes_per_second = 100 * 1024 * 1024,
    .uid_events_per_second = 200000,
    .handler_queue = 64,
    .handler_principals = 10000,
    .handler_idle_grace_ms = 60000,
  };
}

const HwBusOptionSpec *
hw_bus_option_specs (void)
{
  return bus_option_specs;
}

gboolean
hw_bus_options_set (HwBusOptions *options,
                    const HwBusOptionSpec *spec,
                    guint64 value,
                    GError **error)
{
  g_return_val_if_fail (options != NULL, FALSE);
  g_return_val_if_fail (spec != NULL && spec->key != NULL, FALSE);

  if (value < spec->minimum || value > spec->maximum)
    {
      HwUnit unit = hw_unit_from_name (spec->key);
      g_autofree char *given = hw_unit_format (value, unit);
      g_autofree char *from = hw_unit_format (spec->minimum, unit);
      g_autofree char *to = hw_unit_format (spec->maximum, unit);

      g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                   "%s %s is out of range; expected %s to %s", spec->key, given, from, to);
      return FALSE;
    }

  if (spec->is_uint64)
    G_STRUCT_MEMBER (guint64, options, spec->offset) = value;
  else
    G_STRUCT_MEMBER (guint, options, spec->offset) = (guint) value;
  if (spec->offset == OFFSET (keep_bytes))
    options->is_unreserved = FALSE;

  return TRUE;
}

guint64
hw_bus_options_get (const HwBusOptions *options, const HwBusOptionSpec *spec)
{
  g_return_val_if_fail (options != NULL, 0);
  g_return_val_if_fail (spec != NULL && spec->key != NULL, 0);

  if (spec->is_uint64)
    return G_STRUCT_MEMBER (guint64, options, spec->offset);

  return G_STRUCT_MEMBER (guint, options, spec->offset);
}

char *
hw_bus_options_to_text (const HwBusOptions *options)
{
  GString *text = g_string_new (NULL);

  for (const HwBusOptionSpec *spec = bus_option_specs; spec->key != NULL; spec++)
    g_string_append_printf (text, "%s%s=%" G_GUINT64_FORMAT, text->len > 0 ? " " : "", spec->key,
                            hw_bus_options_get (options, spec));
  return g_string_free (text, FALSE);
}

gboolean
hw_bus_options_from_text (HwBusOptions *options, const char *text)
{
  g_auto (GStrv) words = g_strsplit (text, " ", -1);
  HwLimits limits;

  hw_limits_init (&limits);
  *options = limits.bus;
  for (char **word = words; *word != NULL; word++)
    {
      const HwBusOptionSpec *spec = bus_option_specs;
      char *value = strchr (*word, '=');
      guint64 number;

      if (value == NULL)
        return FALSE;
      *value++ = '\0';
      while (spec->key != NULL && strcmp (spec->key, *word) != 0)
        spec++;
      if (spec->key == NULL)
        continue;
      if (!g_ascii_string_to_unsigned (value, 10, 0, G_MAXUINT64, &number, NULL) ||
          !hw_bus_options_set (options, spec, number, NULL))
        return FALSE;
    }
  return TRUE;
}
