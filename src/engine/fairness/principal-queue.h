/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The base class of the queues that HwScheduler serves, and a pool that reuses them. */
#pragma once

#include "engine/event/principal.h"

#include <glib-object.h>

G_BEGIN_DECLS

/* The statistics of one principal in a subscription. */
typedef struct
{
  HwPrincipal *principal; /* owned by the array */
  guint events;
  guint64 bytes;     /* cost */
  guint64 lost;      /* events that the reader has not been told of */
  guint64 oldest_id; /* 0: no event waits */
} HwPrincipalStat;

/**
 * HwPrincipalQueue:
 *
 * The events of one principal that wait in a subscription, or those of several principals that
 * could not get a queue of their own. This abstract class has what the scheduler needs. Its
 * subclasses HwRouteQueue and HwFairQueue store the events, and keep `cost` and `class` up to date.
 * A queue is in a scheduler exactly as long as it has an event, and then goes to its owner's
 * HwQueuePool.
 */
typedef struct
{
  GObject parent_instance;

  GList link;      /* in the scheduler or the pool; `data` is the queue itself */
  gsize cost;      /* of the next event */
  guint64 deficit; /* bytes that it may still send in its turn */
  gboolean is_in_turn;
  HwPrincipalClass class;
} HwPrincipalQueue;

typedef struct
{
  GObjectClass parent_class;

  /* The principal is borrowed, and NULL for a shared queue. Precondition: @self has an event. */
  HwPrincipalStat (*get_stat) (const HwPrincipalQueue *self);
} HwPrincipalQueueClass;

#define HW_TYPE_PRINCIPAL_QUEUE (hw_principal_queue_get_type ())
GType hw_principal_queue_get_type (void);

HwPrincipalStat hw_principal_queue_get_stat (const HwPrincipalQueue *self);

#define HW_QUEUE_POOL_MAX 64

/**
 * HwQueuePool:
 *
 * Keeps up to HW_QUEUE_POOL_MAX empty queues of one class for reuse. Queues come and go with single
 * events, and creating an object costs four times as much as routing an event. The owner of the
 * queues embeds this struct, which is empty when it is all zeros.
 */
typedef struct
{
  GList *first; /* HwPrincipalQueue (owned), singly linked by `link` */
  guint length;
} HwQueuePool;

/* Returns: (transfer full) (nullable): a queue with the members that it had when it was added. */
gpointer hw_queue_pool_take (HwQueuePool *self);
/* @queue: (transfer full): must be empty and in no scheduler. If the pool is full, it is freed. */
void hw_queue_pool_add (HwQueuePool *self, HwPrincipalQueue *queue);
/* Frees all but @length queues. */
void hw_queue_pool_trim (HwQueuePool *self, guint length);

G_END_DECLS
