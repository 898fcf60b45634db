/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What a log knows about its cluster. */
#pragma once

#include "base/position.h"
#include "engine/log/jobs.h"

G_BEGIN_DECLS

/* Records how steadily this machine reaches the database of the cluster. Workers cannot extend
 * their leases during an outage, so the time of an outage does not count against a lease. */
typedef struct
{
  gint64 last_us; /* monotonic time of the database's last answer */
  /* The sum of the gaps between answers that exceeded HW_CONTACT_GAP_US; wraps around. */
  guint32 outage_ms;
} HwContact;

#define HW_CONTACT_GAP_US (750 * G_TIME_SPAN_MILLISECOND)

/**
 * HwLogCluster:
 *
 * The part of a log that only the cluster needs. The code of the cluster changes these members
 * directly. Without a cluster, all of them are zero.
 */
typedef struct
{
  gboolean is_shared;       /* other machines append too, and may be ahead of this one */
  gboolean lacks_values;    /* the store has not brought them yet */
  const HwContact *contact; /* borrowed; NULL unless this machine is the leader */
  char *leader;        /* owned, nullable: the name of the leader's machine; "" between leaders */
  GVariant *backlogs;  /* owned, nullable: the leader's result of hw_groups_share_backlogs() */
  char **patterns;     /* owned, nullable: topics that the leader is known to accept; empty: all */
  HwBacklogs unshared; /* the size of the events after `backlogs`, up to `unshared_id` */
  guint64 unshared_id; /* is reset to 0 when `backlogs` changes */
  guint64 n_inbox;     /* rows in the database's inbox that wait to be published to this bus */
  guint64 n_inbox_refused; /* rows in that inbox that were refused */
  /* The bus has other options than this machine asked for when it joined. */
  gboolean has_other_options;
  /* Nobody has chosen the options of this new bus, so those of a closed one take their place. */
  gboolean is_implicit;
  /* Owned, nullable: HwGroupInfo without names, which a leader on another machine has reported for
   * the statistics; see cluster/survey.h. */
  GArray *led_groups;
  /* Static, nullable: the D-Bus property Conflict. A local bus can have a conflict too. */
  const char *conflict;
  /* The last id of a cluster bus of this name that has recently been closed; 0 if there is none. */
  guint64 closed_id;
  char closed_epoch[HW_EPOCH_MAX + 1]; /* the epoch of that closed bus */
  guint64 n_closed; /* the number of events of that closed bus, without `session_closed` */
} HwLogCluster;

static inline void
hw_log_cluster_clear (HwLogCluster *self)
{
  g_clear_pointer (&self->unshared.bytes, g_hash_table_unref);
  g_free (self->leader);
  g_strfreev (self->patterns);
  g_clear_pointer (&self->led_groups, g_array_unref);
  g_clear_pointer (&self->backlogs, g_variant_unref);
}

G_END_DECLS
