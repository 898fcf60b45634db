/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/leader.h"

G_BEGIN_DECLS

/**
 * HwResponder:
 *
 * The leader's end of a forwarded request. The responder passes the requests for the buses that
 * this machine leads to the engine, in the order of their arrival, and sends each reply after the
 * next commit. HwCoordinator embeds it.
 */
typedef struct
{
  HwMailbox *mailbox;     /* borrowed */
  GHashTable *long_polls; /* owned: the unanswered long polls (Request, borrowed), by number */
  HwLedger *replies;      /* owned: the bytes of unsent replies, by account */
  GQueue busy;            /* HwLeader (owned): the leaders whose `requests` are not empty */
  GQueue barriers;        /* HwBarrier (borrowed) */
} HwResponder;

void hw_responder_init (HwResponder *self, HwMailbox *mailbox);
void hw_responder_clear (HwResponder *self);

/* Queues the request in @mail, (transfer full), or returns it to its sender if this machine does
 * not hold its term. @leader: (nullable): of the bus that @mail is for. */
void hw_responder_receive (HwResponder *self, HwMail *mail, HwLeader *leader);
/* Serves some of the requests whose bus is ready for them. */
void hw_responder_run (HwResponder *self);
/* Ends the long polls of machines whose session was not alive at the last poll of the mailbox. */
void hw_responder_review (HwResponder *self);

G_END_DECLS
