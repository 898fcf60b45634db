/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/leader.h"

G_BEGIN_DECLS

/**
 * HwForwarder:
 *
 * Sends the requests of this machine's callers to the leaders of their buses, and hands out the
 * replies. A request is sent again only if it has come back unserved (decision 212). The cluster
 * embeds it.
 */
typedef struct
{
  HwMailbox *mailbox;    /* borrowed */
  GQueue unsent;         /* of the struct in forwarder.c (owned): waiting for a leader */
  GQueue unmarked;       /* of the same: waiting for HW_QUERY_MARK */
  guint64 marked_number; /* the last call before that was asked */
  GHashTable *sent;      /* owned: number → the same (owned) */
  GHashTable *workers; /* owned: connection → GPtrArray of the HwLeader (owned) that it has used */
  char *suffix;        /* owned: tells the connections of this process from those of others */
  guint64 last_number;
  gint64 bytes; /* of all calls */
} HwForwarder;

void hw_forwarder_init (HwForwarder *self, HwMailbox *mailbox);
/* Precondition: no call is left. */
void hw_forwarder_clear (HwForwarder *self);

/* These serve HwRouter. */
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

/* Returns: (transfer full) (nullable): the query that tells which jobs are older than the calls. */
HwQuery *hw_forwarder_ask_mark (HwForwarder *self, HwLeader *leader);
void hw_forwarder_take_mark (HwForwarder *self, HwLeader *leader, const PGresult *result);

void hw_forwarder_receive (HwForwarder *self, const HwMail *mail);
/* Sends the calls whose bus has a leader by now. @claimed: (nullable): has just asked for one. */
void hw_forwarder_flush (HwForwarder *self, HwLeader *claimed);
/* Fails the calls that will get no reply, or have waited too long. @trouble: (nullable): why the
 * database is away. */
void hw_forwarder_review (HwForwarder *self, const GError *trouble);

static inline gboolean
hw_forwarder_is_idle (const HwForwarder *self)
{
  return self->unsent.length + self->unmarked.length + g_hash_table_size (self->sent) == 0;
}

G_END_DECLS
