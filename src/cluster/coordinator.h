/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/forwarder.h"
#include "cluster/heartbeat.h"
#include "cluster/responder.h"

G_BEGIN_DECLS

/**
 * HwCoordinator:
 *
 * Connects the parts that one machine needs for the jobs of cluster buses: the heartbeat of its
 * session, the mailbox, the forwarder that sends requests, the responder that serves them, and the
 * HwLeader of each bus. HwCluster embeds it, and sends the queries of these parts.
 */
typedef struct
{
  HwMachine *machine; /* borrowed */
  HwHeartbeat heartbeat;
  HwMailbox mailbox;
  HwResponder responder;
  HwForwarder forwarder;
  gboolean has_resigned; /* headwayd is stopping, and has given up its terms */
} HwCoordinator;

/* The functions of this router take the HwCoordinator as their data. */
extern const HwRouter hw_coordinator_router;

void hw_coordinator_init (HwCoordinator *self, HwMachine *machine);
void hw_coordinator_clear (HwCoordinator *self);

/* Returns: (transfer full) (nullable): the next query of @member or of its HwLeader. The two take
 * turns, so that neither starves the other. */
HwQuery *hw_coordinator_ask (HwCoordinator *self, HwMember *member);
/* Passes on the answer to a query from hw_coordinator_ask(). @result and @refusal are those of
 * HwLinkClass.answered(). */
void hw_coordinator_take_answer (HwCoordinator *self,
                                 HwMember *member,
                                 HwQueryKind kind,
                                 const PGresult *result,
                                 const GError *refusal);
/* Handles the answer to a query of the mailbox. */
void hw_coordinator_take_exchange (HwCoordinator *self, const PGresult *result);

/* Delivers received mail and serves waiting requests, as much as fits into one turn of the main
 * loop. */
void hw_coordinator_run (HwCoordinator *self);
/* Call this several times a second. */
void hw_coordinator_tick (HwCoordinator *self, const HwClusterSettings *settings);
/* Ends the session of this machine, and with it all terms that it holds and all pending mail. */
void hw_coordinator_end_session (HwCoordinator *self);
/* As hw_cluster_drain(). @is_busy: a query has no answer yet. */
gboolean hw_coordinator_drain (HwCoordinator *self, gboolean is_busy);

G_END_DECLS
