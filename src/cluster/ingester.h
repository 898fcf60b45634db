/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The ingester empties the inbox of a bus, which is the table into which applications publish from
 * SQL. It runs on the leader, publishes the rows that are ready, and hands the rows with a future
 * time to the schedule.
 *
 * It reads each of these two kinds of rows in *passes*. A pass fetches the first rows of every
 * principal, and may take several queries. */
#pragma once

#include "cluster/member.h"

G_BEGIN_DECLS

typedef enum
{
  HW_ROWS_READY,
  HW_ROWS_FUTURE,
  HW_N_ROW_KINDS
} HwRowKind;

/* What one pass has found. Rows are identified by their numbers. */
typedef struct
{
  guint64 number;         /* of the pass */
  guint64 newest;         /* the highest row; 0: the pass has found none */
  guint64 oldest_moving;  /* the lowest row on its way out of the inbox; G_MAXUINT64: none */
  guint64 oldest_blocked; /* the lowest row that waits for room; G_MAXUINT64: none */
  guint64 blocked_roles;  /* the roles of the blocked rows, as bits from hw_inbox_hash_role() */
} HwInboxPass;

/* The passes over one kind of rows. */
typedef struct
{
  gboolean is_wanted;
  char *next;      /* owned, nullable: the principal at which `current` continues */
  guint64 awaited; /* passes follow each other without a pause up to this number */
  HwInboxPass current;
  HwInboxPass last;
} HwInboxScan;

/* An event that was published from the inbox, with its row and the transaction that inserted it. */
typedef struct
{
  guint64 id;
  guint64 row;
  guint64 transaction;
} HwInboxEvent;

/* HwLeader embeds this struct. */
typedef struct
{
  HwInboxScan scans[HW_N_ROW_KINDS];
  HwRowKind asked;     /* the kind of rows in the last query */
  GHashTable *lanes;   /* owned: name of a principal → Lane (owned), see ingester.c */
  GHashTable *skipped; /* owned: the topics that fetch_inbox() in inbox.sql is to skip */
  guint64 oldest_skipped;
  guint64 newest_searched; /* the highest row at the time when `skipped` got its first topic */
  gint64 skipped_until_us;
  guint n_handing;   /* rows handed to the schedule, which the next commit deletes */
  GArray *published; /* owned: HwInboxEvent, complete for the ids after `forgotten_id` */
  guint64 forgotten_id;
  guint64 n_forgotten; /* elements that were removed from the start of `published` */
  guint n_readers;     /* cancellations that read `published`, which raises its limit */
  gint64 next_future_us;
  gint64 next_log_us;
} HwIngester;

static inline guint64
hw_inbox_hash_role (const char *role)
{
  return (guint64) 1 << g_str_hash (role) % 64;
}

static inline void
hw_ingester_init (HwIngester *self)
{
  *self = (HwIngester) {
    .lanes = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, g_free),
    .skipped = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL),
    .published = g_array_new (FALSE, FALSE, sizeof (HwInboxEvent)),
  };
}

static inline void
hw_ingester_clear (HwIngester *self)
{
  for (guint i = 0; i < HW_N_ROW_KINDS; i++)
    g_free (self->scans[i].next);
  g_hash_table_unref (self->lanes);
  g_hash_table_unref (self->skipped);
  g_array_unref (self->published);
}

/* Prepares for a new term. @last_id: the last event of the log when the term begins. */
static inline void
hw_ingester_reset (HwIngester *self, guint64 last_id)
{
  self->forgotten_id = last_id;
  for (guint i = 0; i < HW_N_ROW_KINDS; i++)
    g_clear_pointer (&self->scans[i].next, g_free);
  self->scans[HW_ROWS_READY].is_wanted = TRUE;
}

/* Requests a pass, because the inbox may have rows of @kind. */
void hw_ingester_wake (HwLeader *leader, HwRowKind kind);
/* Requests a pass. Returns: the number of the first pass that begins after this call. */
guint64 hw_ingester_await_pass (HwLeader *leader, HwRowKind kind);
/* Call this several times a second. */
void hw_ingester_tick (HwLeader *leader);

/* Returns: (transfer full) (nullable). */
HwQuery *hw_ingester_ask (HwLeader *leader);
void hw_ingester_take_answer (HwLeader *leader, const PGresult *result);

G_END_DECLS
