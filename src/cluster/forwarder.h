/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/leader.h"

G_BEGIN_DECLS

/**
 * HwForwarder:
 *
 * Sends the requests of this machine's callers to the leaders of their buses, and passes the
 * replies back. Each request in progress is a *call*. A call is sent again only if it has come back
 * unserved. HwCoordinator embeds this struct.
 *
 * Requests travel through an unlogged table, so machines need neither addresses nor secrets of each
 * other. They carry the owner and the permitted topics of the caller, because each machine has its
 * own access rules.
 *
 * A request that cancels or retries a selection of jobs must not affect jobs that were added after
 * it arrived. So the forwarder first asks the database for a *mark*, which consists of the last
 * event id, the last row of the inbox and a snapshot of the committed transactions. The mark
 * travels with the request.
 */
typedef struct
{
  HwMailbox *mailbox;    /* borrowed */
  GQueue unsent;         /* Call (owned), see forwarder.c: waiting for a leader */
  GQueue unmarked;       /* Call (owned): waiting for HW_QUERY_MARK */
  guint64 marked_number; /* `last_number` when that query was last sent */
  GHashTable *sent;      /* owned: number → Call (owned) that waits for its reply */
  GHashTable *workers; /* owned: connection → GPtrArray of the HwLeader (owned) that it has used */
  char *suffix;        /* owned: tells the connections of this process from those of others */
  guint64 last_number;
  gint64 bytes; /* the memory that all calls use */
} HwForwarder;

void hw_forwarder_init (HwForwarder *self, HwMailbox *mailbox);
/* Precondition: no call is left. */
void hw_forwarder_clear (HwForwarder *self);

/* These functions implement HwRouter. */
gpointer hw_forwarder_request (HwForwarder *self,
                               HwLeader *leader,
                               const HwCaller *caller,
                               const HwRequest *request,
                               HwReplyFunc done,
                               gpointer user_data);
void hw_forwarder_cancel (HwForwarder *self, gpointer call);
void hw_forwarder_leave (gpointer call);
void hw_forwarder_schedule (HwForwarder *self,
                            HwLeader *leader,
                            const HwCaller *caller,
                            HwBatch *batch);
void hw_forwarder_abandon (HwForwarder *self, const char *connection);
void hw_forwarder_review_callers (HwForwarder *self);

/* Returns: (transfer full) (nullable): the query for the mark of the calls that wait for one on the
 * bus of @leader. */
HwQuery *hw_forwarder_ask_mark (HwForwarder *self, HwLeader *leader);
void hw_forwarder_take_mark (HwForwarder *self, HwLeader *leader, const PGresult *result);

void hw_forwarder_receive (HwForwarder *self, const HwMail *mail);
/* Sends the waiting calls whose bus has a leader by now. @claimed: (nullable): has just got the
 * answer to its claim. If its bus needs no leader, its read-only calls are answered locally. */
void hw_forwarder_flush (HwForwarder *self, HwLeader *claimed);
/* Fails the calls that will get no reply or have waited too long, and tries again to find a leader
 * for the others. @trouble: (nullable): why the database is unavailable. */
void hw_forwarder_review (HwForwarder *self, const GError *trouble);

static inline gboolean
hw_forwarder_is_idle (const HwForwarder *self)
{
  return self->unsent.length + self->unmarked.length + g_hash_table_size (self->sent) == 0;
}

G_END_DECLS
