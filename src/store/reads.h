/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/log/store.h"
#include "store/row-cache.h"

G_BEGIN_DECLS

/* A reader asks for events that the ring no longer has. */
typedef struct
{
  HwLog *log;     /* owned */
  guint64 number; /* of the log in its store */
  guint64 after;
  gsize max_bytes;
  HwStoreReadDone done;          /* nullable */
  gpointer user_data;            /* borrowed */
  HwStoreSearchDone search_done; /* nullable: takes the place of `done` */
  GBytes *keys;                  /* owned, nullable: of a search */
  guint64 until_id;

  guint id;
  guint64 last_id;       /* of the log when the reader asked */
  guint64 first_id;      /* likewise */
  gint64 failed_us;      /* when the first attempt failed; 0: none has */
  GArray *rows;          /* owned, of HwRow: the store fills this in */
  guint64 searched_id;   /* likewise, see HwStoreSearchDone */
  GList link;            /* in the queue of its bus, or in `failed` */
  gboolean is_postponed; /* it is in `failed` */
} HwRead;

static inline gboolean
hw_read_is_cancelled (const HwRead *self)
{
  return self->done == NULL && self->search_done == NULL;
}

/**
 * HwReads:
 *
 * The reads that wait for a store. They are served one at a time, so a commit waits for one of them
 * at most. Buses take turns, and the reads of one bus keep their order. The store embeds this
 * struct, filled with zeros.
 */
typedef struct
{
  GHashTable *by_id;  /* owned, nullable: id → HwRead (owned), for all but `current` */
  GHashTable *by_log; /* owned, nullable: HwLog → BusReads (owned), while it has waiting reads */
  GQueue buses;       /* the same BusReads, in turn */
  GQueue failed;      /* HwRead (borrowed): waiting for hw_reads_retry() */
  HwRowCache parsed;  /* emptied when no read is left */
  HwRead *current;    /* owned, nullable: under way */
  guint last_id;
} HwReads;

void hw_reads_clear (HwReads *self);

/* @read: has the members up to `until_id`, all borrowed. Returns: an id for hw_reads_cancel(). */
guint hw_reads_add (HwReads *self, const HwRead *read);
void hw_reads_cancel (HwReads *self, guint id);
/* Whether a read of @log still waits for its turn. */
gboolean hw_reads_has (const HwReads *self, const HwLog *log);

/* The same for any log. */
static inline gboolean
hw_reads_has_any (const HwReads *self)
{
  return self->buses.length > 0;
}

/* Sets `current`. FALSE: a read is under way already, or none waits. */
gboolean hw_reads_begin (HwReads *self);
/* Puts `current` aside after an error, so that it holds up no other read. */
void hw_reads_postpone (HwReads *self);
/* Lets the postponed reads wait in line again. */
void hw_reads_retry (HwReads *self);
/* Hands the rows of `current` to its reader, and tells the journal of missing ones. */
void hw_reads_finish (HwReads *self);

G_END_DECLS
