/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Empties the inbox of a bus: publishes the rows that are ready, and hands the others to the
 * schedule. */
#pragma once

#include "cluster/member.h"

G_BEGIN_DECLS

typedef enum
{
  HW_ROWS_READY,
  HW_ROWS_FUTURE,
  HW_N_ROW_KINDS
} HwRowKind;

/* What a pass over all principals has found. Rows are named by their numbers. */
typedef struct
{
  guint64 number;         /* of the pass */
  guint64 newest;         /* 0: it has found none */
  guint64 oldest_moving;  /* on its way out of the inbox; G_MAXUINT64: none, as for the next */
  guint64 oldest_blocked; /* waits for room */
  guint64 blocked_roles;  /* of such rows: a set of hw_inbox_hash_role() */
} HwInboxPass;

typedef struct
{
  gboolean is_wanted;
  char *next;      /* owned, nullable: the principal with which `current` goes on */
  guint64 awaited; /* the passes up to this one follow each other without a pause */
  HwInboxPass current;
  HwInboxPass last;
} HwInboxScan;

typedef struct
{
  guint64 id;
  guint64 row;
  guint64 transaction;
} HwInboxEvent;

/* A leader embeds it. */
typedef struct
{
  HwInboxScan scans[HW_N_ROW_KINDS];
  HwRowKind asked;
  GHashTable *lanes;   /* owned: name of a principal → the struct in ingester.c (owned) */
  GHashTable *skipped; /* owned: the keys for fetch_inbox() in inbox.sql */
  guint64 oldest_skipped;
  gint64 skipped_until_us;
  guint n_handing;   /* rows that the schedule has, and the next commit deletes */
  GArray *published; /* owned: HwInboxEvent, for all such events after `forgotten_id` */
  guint64 forgotten_id;
  guint64 n_forgotten; /* elements that were removed from the start of `published` */
  guint n_readers;     /* of `published`, which may grow longer meanwhile */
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
  *self = (HwIngester){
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

/* A term begins at the event @last_id. */
static inline void
hw_ingester_reset (HwIngester *self, guint64 last_id)
{
  self->forgotten_id = last_id;
  for (guint i = 0; i < HW_N_ROW_KINDS; i++)
    g_clear_pointer (&self->scans[i].next, g_free);
  self->scans[HW_ROWS_READY].is_wanted = TRUE;
}

/* The inbox may have rows of @kind. */
void hw_ingester_wake (HwLeader *leader, HwRowKind kind);
/* Returns: the number of a pass that begins after this call. */
guint64 hw_ingester_await_pass (HwLeader *leader, HwRowKind kind);
/* Call this several times a second. */
void hw_ingester_tick (HwLeader *leader);

/* Returns: (transfer full) (nullable). */
HwQuery *hw_ingester_ask (HwLeader *leader);
void hw_ingester_take_answer (HwLeader *leader, const PGresult *result);

G_END_DECLS
