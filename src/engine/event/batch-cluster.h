/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/types.h"

G_BEGIN_DECLS

/* The part of a batch that only the leader of a cluster bus needs. Events and requests can reach
 * the leader out of order. These numbers tell it whether the event was sent before a request to
 * cancel events or jobs, which must not remove later ones; see is_older() in timed/schedule.c. */
typedef struct
{
  /* If not 0, the event comes from the inbox, the table into which applications publish from SQL,
   * and this is the id of the PostgreSQL transaction that inserted its row. */
  guint64 transaction;
  /* If not 0, the event is to be scheduled, and this is the number of the call that forwarded it to
   * the leader. Each machine numbers its calls in ascending order. */
  guint64 delivery;
} HwBatchCluster;

G_END_DECLS
