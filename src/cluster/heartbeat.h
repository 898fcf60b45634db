/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/link.h"
#include "cluster/member.h"

G_BEGIN_DECLS

/**
 * HwHeartbeat:
 *
 * Begins the `session` of this machine in the database, and keeps it alive with periodic beats. The
 * heartbeat has a connection of its own, because the main connection may be blocked on a bus that a
 * frozen machine has locked (decision 210). The answers also bring the clock of the database and
 * the sizes of the inboxes. HwCoordinator embeds this struct.
 *
 * Cluster buses use the clock of the database, so that all machines agree on what is due. Local
 * buses keep the wall clock, because they have to work without the database.
 */
typedef struct
{
  HwMachine *machine;   /* borrowed */
  HwLink *link;         /* owned */
  char *asked;          /* owned, nullable: the name of the last session that was begun */
  gboolean is_beating;  /* a beat has no answer yet */
  gboolean has_expired; /* the session is over, so the main connection has to be closed */
  gint64 next_us;       /* when the next beat is due; only an answer advances it */
  gint64 next_open_us;
  gint64 asked_us;          /* when the last query was made */
  gboolean has_wrong_clock; /* a warning about the clock has been logged */
} HwHeartbeat;

void hw_heartbeat_init (HwHeartbeat *self, HwMachine *machine);
void hw_heartbeat_clear (HwHeartbeat *self);

/* Returns: (transfer full) (nullable): a query for the main connection. It begins a session, or is
 * a beat if the heartbeat's own connection is not up. */
HwQuery *hw_heartbeat_ask (HwHeartbeat *self);
void hw_heartbeat_take_answer (HwHeartbeat *self, HwQueryKind kind, const PGresult *result);
/* Call this several times a second. */
void hw_heartbeat_tick (HwHeartbeat *self, const HwClusterSettings *settings);
/* Updates the `contact` of the machine after an answer on the main connection. The answer does not
 * count while a beat is overdue. */
void hw_heartbeat_note_contact (HwHeartbeat *self);
/* Forgets the session. The database ends it when this machine begins the next one. */
void hw_heartbeat_end_session (HwHeartbeat *self);

G_END_DECLS
