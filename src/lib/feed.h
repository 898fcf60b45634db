/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "lib/cursor.h"
#include "lib/pump.h"

G_BEGIN_DECLS

/* Bytes that a feed reads at once. */
#define HW_FEED_BYTES (64 * 1024)

/* The properties of a HeadwaySubscription that say what it reads. */
typedef struct
{
  char *bus;       /* owned */
  char **patterns; /* owned, nullable, as are the members below */
  char **types;
  char *mode;
  char *scope;
  char *eviction;
  char *via;
  gboolean fair;
  gboolean values;
  guint max_queued;     /* 0: not given */
  guint64 budget_bytes; /* 0: not given, as for the four members below */
  guint64 last;
  gint64 since_us;
  gint64 until_us;
  guint64 before; /* an id; the end of a history that is being resumed */
  gboolean follow;
  gboolean is_resuming; /* the cursor has replaced `last` and `since_us` */
} HwFeedOptions;

static inline gboolean
hw_feed_options_follow (const HwFeedOptions *self)
{
  return self->follow && self->until_us == 0;
}

static inline gboolean
hw_feed_options_are_routed (const HwFeedOptions *self)
{
  return self->fair || g_strcmp0 (self->mode, "routed") == 0;
}

typedef struct _HwFeed HwFeed;

/**
 * HwFeed:
 *
 * The events of one subscription at one headwayd, until something breaks. A HeadwaySubscription
 * owns one feed after the other. The feed only fills these members while its pump runs; the
 * subscription looks at them afterwards.
 */
struct _HwFeed
{
  /* Reads one more piece. Idempotent. Precondition: the feed is open, empty and not over. */
  void (*read) (HwFeed *self);
  void (*close) (HwFeed *self);

  gboolean is_open;               /* headwayd has accepted, and the next three members are known */
  gboolean is_awaited;            /* nobody has made the bus yet */
  guint64 last_id;                /* of the bus */
  char epoch[HW_EPOCH_SHORT + 1]; /* "": unknown */

  GQueue events;       /* HeadwayEvent (owned): events and notices that have arrived */
  gboolean is_over;    /* no more will arrive */
  gboolean is_retired; /* headwayd has ended the subscription, and all of it is read */
  GError *error;       /* owned, nullable: why */
  gint64 retry_ms;     /* how long the server wants the next feed to wait; 0: it has not said */
};

/* Both subscribe behind @cursor. @pump and @options outlive the feed. @may_start: whether the
 * message bus may start headwayd. */
HwFeed *hw_dbus_feed_new (HwPump *pump,
                          const HwFeedOptions *options,
                          const HwReadCursor *cursor,
                          gboolean may_start);
HwFeed *hw_http_feed_new (HwPump *pump, const HwFeedOptions *options, const HwReadCursor *cursor);

static inline HwFeed *
hw_feed_new (HwPump *pump,
             const HwFeedOptions *options,
             const HwReadCursor *cursor,
             gboolean may_start)
{
  if (hw_link_is_http (hw_pump_get_link (pump)))
    return hw_http_feed_new (pump, options, cursor);
  return hw_dbus_feed_new (pump, options, cursor, may_start);
}

/* @error: (transfer full) (nullable). The first end counts. */
static inline void
hw_feed_end (HwFeed *self, GError *error)
{
  if (!self->is_over)
    self->error = g_steal_pointer (&error);
  self->is_over = TRUE;
  g_clear_error (&error);
}

static inline void
hw_feed_free (HwFeed *self)
{
  self->close (self);
  g_queue_clear_full (&self->events, g_object_unref);
  g_clear_error (&self->error);
  g_free (self);
}

G_END_DECLS
