/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/types.h"

G_BEGIN_DECLS

/**
 * HwTopicIndex:
 *
 * The index finds the values, such as subscriptions, whose patterns match a topic. A look-up costs
 * as much as what matches, however much is stored (decision 41). A value may stand under several
 * patterns. The same pair of pattern and value may be added twice, and is then removed twice.
 */
HwTopicIndex *hw_topic_index_new (void);
void hw_topic_index_free (HwTopicIndex *self);

/* Adds @value under each pattern of @filter. A filter without patterns wants every topic. @value is
 * borrowed and never NULL. */
void hw_topic_index_add_filter (HwTopicIndex *self, HwFilter *filter, gpointer value);
void hw_topic_index_remove_filter (HwTopicIndex *self, HwFilter *filter, gpointer value);

/* Appends to @matches (element: value) the values of each matching pattern, in any order. A value
 * with several matching patterns comes several times. Allocates nothing but the growth of
 * @matches. */
void hw_topic_index_match (HwTopicIndex *self, const char *topic, GPtrArray *matches);

/* Returns: the bytes of @filter, with its part of the nodes. @self: (nullable): NULL unless it has
 * @filter. */
gsize hw_topic_index_measure_filter (const HwTopicIndex *self, const HwFilter *filter);

/* How many pairs of a pattern and a value are stored. */
guint hw_topic_index_size (HwTopicIndex *self);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwTopicIndex, hw_topic_index_free)

G_END_DECLS
