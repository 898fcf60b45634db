/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What a log keeps on behalf of consumer groups. */
#pragma once

#include "engine/event/event.h"

G_BEGIN_DECLS

/* The size of some events, in all and for each principal. */
typedef struct
{
  GHashTable *bytes; /* owned, nullable: HwPrincipal (owned) → bytes */
  guint64 total;
} HwBacklogs;

/**
 * HwLogJobs:
 *
 * The part of a log that only consumer groups need. The groups and the store change these members
 * directly.
 *
 * The log holds on to the events of unfinished jobs after retention would have deleted them. Only a
 * reader with `reads_held` sees these held events. An event that retention has passed and that no
 * group needs is released, which allows its deletion.
 */
typedef struct
{
  /* The store keeps all events from this id on until they are released. G_MAXUINT64: nothing is
   * held. */
  guint64 hold_id;
  guint64 examined_id;  /* all events below this id are either needed or released */
  guint64 undeleted_id; /* the store has deleted the released events below this id */
  GTree *held;          /* owned: id → HwEvent (owned): the held events that no store has */
  guint64 held_bytes;   /* the size of the events in `held` */
  /* For a queue: the size of the unfinished events that retention has not passed yet. Trimming them
   * frees no space, because they would be held. */
  guint64 unfinished_bytes;
  /* The bus has a backlog that only the size of the store limits; see `keeps_backlog` of its
   * options. */
  gboolean lifts_size;
  gboolean is_restored; /* this run of headwayd has begun with a backup or an older copy of it */
  HwBacklogs reserved;  /* for a queue: the events that are accepted, but not yet in the log */
  /* Nullable: called just before an append, expiry, seed, shedding or a limit removes @event
   * from the ring of a memory bus. */
  void (*dropping) (HwBus *bus, HwEvent *event);
} HwLogJobs;

G_END_DECLS
