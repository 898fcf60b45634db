/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/forwarder.h"
#include "cluster/heartbeat.h"
#include "cluster/responder.h"

G_BEGIN_DECLS

/**
 * HwCoordinator:
 *
 * Connects the parts that the jobs of cluster buses need on one machine: its session, its mail,
 * both ends of a request, and the leaders. The cluster embeds it, and carries their queries.
 */
typedef struct
{
  HwMachine *machine; /* borrowed */
  HwHeartbeat heartbeat;
  HwMailbox mailbox;
  HwResponder responder;
  HwForwarder forwarder;
  gboolean has_resigned; /* headwayd stops, and has left its buses to other leaders */
} HwCoordinator;

/* Its data is the coordinator. */
extern const HwRouter hw_coordinator_router;

void hw_coordinator_init (HwCoordinator *self, HwMachine *machine);
void hw_coordinator_clear (HwCoordinator *self);

/* Returns: (transfer full) (nullable): the next query of @member or of its leader, which take
 * turns. */
HwQuery *hw_coordinator_ask (HwCoordinator *self, HwMember *member);
/* Passes on the answer to that query. The last two arguments are those of HwLinkClass.answered().
 */
void hw_coordinator_take_answer (HwCoordinator *self,
                                 HwMember *member,
                                 HwQueryKind kind,
                                 const PGresult *result,
                                 const GError *refusal);
void hw_coordinator_take_exchange (HwCoordinator *self, const PGresult *result);

/* Delivers some mail, and serves some requests. */
void hw_coordinator_run (HwCoordinator *self);
/* Call this several times a second. */
void hw_coordinator_tick (HwCoordinator *self, const HwClusterSettings *settings);
/* All terms and all mail end with the session. */
void hw_coordinator_end_session (HwCoordinator *self);
/* As hw_cluster_drain(). @is_busy: a query has no answer yet. */
gboolean hw_coordinator_drain (HwCoordinator *self, gboolean is_busy);

G_END_DECLS
