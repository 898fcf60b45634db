/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A leader publishes the rows of the table headway.inbox. Each goes the normal way, in an append
 * that deletes it (decision 214). */
#pragma once

#include "cluster/leader.h"

G_BEGIN_DECLS

/* The inbox may have rows that are due. */
void hw_ingester_wake (HwLeader *leader);
/* Returns: (transfer full) (nullable). */
HwQuery *hw_ingester_ask (HwLeader *leader);
void hw_ingester_take_answer (HwLeader *leader, const PGresult *result);

G_END_DECLS
