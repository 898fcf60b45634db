/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/leader.h"

G_BEGIN_DECLS

/**
 * HwServer:
 *
 * Has the engine serve the requests for the buses that this machine leads, in their order, and
 * sends each reply after the next commit. The cluster embeds it.
 */
typedef struct
{
  HwMailbox *mailbox;     /* borrowed */
  GHashTable *long_polls; /* owned: the set of the struct in server.c (borrowed) */
  HwLedger *replies;      /* owned: bytes that have not left yet */
  GQueue busy;            /* HwLeader (owned): those with `requests` */
} HwServer;

void hw_server_init (HwServer *self, HwMailbox *mailbox);
void hw_server_clear (HwServer *self);

/* @mail: (transfer full). @leader: (nullable): of its bus. */
void hw_server_receive (HwServer *self, HwMail *mail, HwLeader *leader);
/* Serves some of the requests whose bus is ready for them. */
void hw_server_run (HwServer *self);
/* Ends the long polls of sessions that are not alive. */
void hw_server_review (HwServer *self);

G_END_DECLS
