/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/position.h"
#include "engine/log/jobs.h"

G_BEGIN_DECLS

/* How steadily this machine reaches the database of the cluster. Workers cannot extend their leases
 * during an outage, so that time does not count for them. */
typedef struct
{
  gint64 last_us;    /* monotonic: of the last answer */
  guint32 outage_ms; /* the sum of all longer gaps between answers; wraps around */
} HwContact;

#define HW_CONTACT_GAP_US (750 * G_TIME_SPAN_MILLISECOND)

/**
 * HwLogCluster:
 *
 * The part of a log that only the cluster needs, and that it changes. Without a cluster, all of it
 * is zero.
 */
typedef struct
{
  gboolean is_shared;       /* other machines append too, and may be ahead of this one */
  gboolean lacks_values;    /* the store has not brought them yet */
  const HwContact *contact; /* borrowed; NULL unless this machine is the leader */
  char *leader;             /* owned, nullable: the name of its machine; "" between leaders */
  GVariant *backlogs;       /* owned, nullable: from hw_groups_share_backlogs() on that machine */
  HwBacklogs unshared;      /* the later events, up to `unshared_id` */
  guint64 unshared_id;      /* 0 once `backlogs` has changed */
  guint64 n_inbox;          /* rows that wait in the inbox */
  guint64 n_inbox_refused;
  gboolean has_other_options; /* than those with which this machine has joined it */
  GArray *led_groups;         /* owned, nullable: HwGroupInfo without names, from the leader */
  const char *conflict; /* static, nullable: see the property Conflict; a local bus has it too */
  guint64 closed_id;    /* of a cluster bus that has just come and gone in its place, or else 0 */
  char closed_epoch[HW_EPOCH_MAX + 1]; /* of that bus */
  guint64 n_closed;                    /* the events of that bus, without `session_closed` */
} HwLogCluster;

static inline void
hw_log_cluster_clear (HwLogCluster *self)
{
  g_clear_pointer (&self->unshared.bytes, g_hash_table_unref);
  g_free (self->leader);
  g_clear_pointer (&self->led_groups, g_array_unref);
  g_clear_pointer (&self->backlogs, g_variant_unref);
}

G_END_DECLS
