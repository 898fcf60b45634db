/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* A weight tells how much waits in a queue. The queue embeds it, and keeps the first three
 * numbers. */
typedef struct
{
  guint64 bytes;        /* cost of all events */
  guint64 spared_bytes; /* cost of those that eviction spares */
  guint64 first_id;     /* of the oldest event; among equals, the queue with the lowest one counts
                           as heaviest */
  GList link;           /* `data` is the weight itself */
  gint power;           /* of two, of `bytes`: the list that holds `link`; -1: none */
  gpointer queue;       /* borrowed: owns this */
} HwWeight;

/**
 * HwWeights:
 *
 * An owner of queues finds the heaviest one here when it needs room. Each power of
 * two of queued bytes has a list. So a queue moves only when its bytes cross a power of two. All
 * zeros is empty. Plain, embedded in the owner of the queues.
 */
typedef struct
{
  GQueue lists[64]; /* HwWeight (borrowed), by link */
  guint64 used;     /* bit n: lists[n] is not empty */
} HwWeights;

/* @queue: the owner of @self. */
void hw_weight_init (HwWeight *self, gpointer queue);

/* Call this after each change of @weight's bytes. At 0 bytes it leaves. */
void hw_weights_update (HwWeights *self, HwWeight *weight);

/**
 * hw_weights_get_heaviest:
 * @share: bytes; only queues above it count
 * @except: (nullable): a queue to leave out
 * @wants_ordinary: only queues that hold something that eviction does not spare
 *
 * Looks at the first few of the highest list that has such a queue. So the answer is exact where
 * few queues compete, and within a power of two always.
 *
 * Returns: (transfer none) (nullable): the queue.
 */
gpointer hw_weights_get_heaviest (HwWeights *self,
                                  guint64 share,
                                  const HwWeight *except,
                                  gboolean wants_ordinary);

G_END_DECLS
