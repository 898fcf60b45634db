/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Lets a machine that does not lead a cluster queue refuse a topic that no group takes. The leader
 * shares the patterns of its groups, but they may be outdated, so a publish that matches none waits
 * until the leader has confirmed that. If no leader answers in time, the publish is accepted. */
#pragma once

#include "engine/bus.h"

G_BEGIN_DECLS

/* Whether the cluster queue @bus may refuse a topic of @batch. FALSE for any other bus. */
gboolean hw_bus_doubts_topics (const HwBus *bus, const HwBatch *batch);
/* The hook `defer` of a bus. Later batches of the same principal wait too, to keep their order. */
gboolean hw_topic_inquiry_defer (HwBus *bus, HwBatch *batch, HwInstant now);

G_END_DECLS
