/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/leader.h"

G_BEGIN_DECLS

/**
 * HwResponder:
 *
 * Has the engine serve the requests for the buses that this machine leads, in their order, and
 * sends each reply after the next commit. The cluster embeds it.
 */
typedef struct
{
  HwMailbox *mailbox;     /* borrowed */
  GHashTable *long_polls; /* owned: the set of the struct in responder.c (borrowed) */
  HwLedger *replies;      /* owned: bytes that have not left yet */
  GQueue busy;            /* HwLeader (owned): those with `requests` */
  GQueue barriers;        /* HwBarrier (borrowed) */
} HwResponder;

void hw_responder_init (HwResponder *self, HwMailbox *mailbox);
void hw_responder_clear (HwResponder *self);

/* @mail: (transfer full). @leader: (nullable): of its bus. */
void hw_responder_receive (HwResponder *self, HwMail *mail, HwLeader *leader);
/* Serves some of the requests whose bus is ready for them. */
void hw_responder_run (HwResponder *self);
/* Ends the long polls of sessions that are not alive. */
void hw_responder_review (HwResponder *self);

G_END_DECLS
