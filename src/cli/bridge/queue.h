/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <headway.h>

G_BEGIN_DECLS

/**
 * HwBridgeQueue:
 *
 * Everything that the bridge has yet to publish. Each source, which is the name of a service, has a
 * queue of its own, and the queues are served round-robin. A value waits at most once, with its
 * newest data, so it is never lost. Events that do not fit are dropped and reported.
 */
typedef struct _HwBridgeQueue HwBridgeQueue;

/* Called when publishing can never succeed, such as for lack of permission. */
typedef void (*HwBridgeFailed) (const GError *error, gpointer user_data);

HwBridgeQueue *hw_bridge_queue_new (HeadwayClient *client,
                                    const char *bus,
                                    HwBridgeFailed failed,
                                    gpointer user_data);
/* Stops publishing. Events that are still waiting are reported as lost when @self is freed. */
void hw_bridge_queue_stop (HwBridgeQueue *self);
void hw_bridge_queue_free (HwBridgeQueue *self);

/* Publishes a transient value if it has changed. @data: (nullable): JSON; NULL removes the value.
 * @meta: (nullable): a JSON object. @origin: (nullable): where the value comes from, in words for
 * the user. A topic belongs to the first origin that sets it, until that origin removes the
 * value. */
void hw_bridge_queue_set (HwBridgeQueue *self,
                          const char *source,
                          const char *topic,
                          const char *data,
                          const char *meta,
                          const char *origin);
/* Publishes an event. */
void hw_bridge_queue_emit (
  HwBridgeQueue *self, const char *source, const char *topic, const char *data, const char *meta);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwBridgeQueue, hw_bridge_queue_free)

G_END_DECLS
