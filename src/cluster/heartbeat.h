/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/link.h"
#include "cluster/member.h"

G_BEGIN_DECLS

/**
 * HwHeartbeat:
 *
 * Keeps the `session` of the machine alive. It has a connection of its own, because the other one
 * may wait for a bus that a frozen machine has locked (decision 210). The cluster embeds it.
 */
typedef struct
{
  HwMachine *machine;   /* borrowed */
  HwLink *link;         /* owned */
  char *asked;          /* owned, nullable: the last session that was begun */
  gboolean is_beating;  /* a beat has no answer yet */
  gboolean has_expired; /* so the other connection is no use any more */
  gint64 next_us;       /* of the next beat; later only once that has succeeded */
  gint64 next_open_us;
  gint64 asked_us;          /* when the last query was made */
  gboolean has_wrong_clock; /* the journal has been told */
} HwHeartbeat;

void hw_heartbeat_init (HwHeartbeat *self, HwMachine *machine);
void hw_heartbeat_clear (HwHeartbeat *self);

/* Returns: (transfer full) (nullable): a query for the other connection, which begins a session, or
 * beats if there is no second connection. */
HwQuery *hw_heartbeat_ask (HwHeartbeat *self);
void hw_heartbeat_take_answer (HwHeartbeat *self, HwQueryKind kind, const PGresult *result);
/* Call this several times a second. */
void hw_heartbeat_tick (HwHeartbeat *self, const HwClusterSettings *settings);
/* The other connection has got an answer. */
void hw_heartbeat_note_contact (HwHeartbeat *self);
/* The next session ends this one in the database. */
void hw_heartbeat_end_session (HwHeartbeat *self);

G_END_DECLS
