/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/log/early-drops.h"

#include "engine/log/log.h"

/* The journal gets at most one message about a bus in this time. */
#define QUIET_US G_TIME_SPAN_HOUR

/* The database of a cluster expires events by its own clock, which this machine knows only to
 * within this time. An event that goes this shortly before keep-seconds may thus have expired, and
 * is not counted. */
#define CLUSTER_SLACK_US ((gint64) 2 * G_USEC_PER_SEC)

static const char *
name_limit (const HwBusOptions *options)
{
  if (options->storage == HW_STORAGE_MEMORY)
    return "its ring-size and ring-max-bytes, or make it durable";
  return hw_bus_options_is_lifted (options) ? "the setting store-max-bytes" : "its keep-bytes";
}

static void
tell_journal (const HwLog *log, guint64 n, gint64 age_us)
{
  g_message ("bus \"%s\" has dropped %" G_GUINT64_FORMAT " events after %" G_GINT64_FORMAT
             " s instead of %" G_GUINT64_FORMAT " s (keep-seconds), because it has no room; "
             "raise %s",
             log->name, n, age_us / G_USEC_PER_SEC, log->options.keep_seconds,
             name_limit (&log->options));
}

/* The dropped events are gone, so only the age of the oldest one is known. If that event was too
 * young to expire, so were all later ones. Otherwise nothing is counted for this tick, even if some
 * later events were dropped early. The count can therefore be too low. */
guint64
hw_early_drops_tick (HwLog *log, const HwTasks *tasks, HwInstant now)
{
  HwEarlyDrops *self = &log->early_drops;
  gint64 now_us = hw_log_get_time (log, tasks, now).real_us;
  gint64 age_us = now_us - self->first_us;
  gint64 keep_us = (gint64) log->options.keep_seconds * G_USEC_PER_SEC;
  guint64 first_id, n = 0;

  if (keep_us == 0 || log->purge.end_id > 0)
    {
      hw_early_drops_skip (self);
      return 0;
    }
  first_id = hw_log_get_first_id (log) > 0 ? hw_log_get_first_id (log) : log->last_id + 1;
  /* The other machines of a cluster can tell a purge only by the room that it has left. */
  if (self->first_id > 0 && first_id > self->first_id &&
      (!hw_log_is_in_cluster (log) || log->stored_bytes > log->options.keep_bytes / 4) &&
      age_us + (hw_log_is_in_cluster (log) ? CLUSTER_SLACK_US : 0) < keep_us)
    n = first_id - self->first_id;
  self->count += n;
  self->first_id = first_id;
  self->first_us = first_id <= log->last_id ? hw_log_get_first_time (log) : now_us;
  if (n > 0 && now.monotonic_us >= self->quiet_until_us)
    {
      self->quiet_until_us = now.monotonic_us + QUIET_US;
      tell_journal (log, n, age_us);
    }
  return n;
}
