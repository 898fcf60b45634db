/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reads the items of a batch from standard input as they arrive. */
#pragma once

#include "base/line-buffer.h"

G_BEGIN_DECLS

#define HW_RUN_ITEMS_PER_PUBLISH 256

/* Splits standard input into items. To initialize the struct, zero it and set `input.uses_nul` and
 * `pending`. */
typedef struct
{
  HwLineBuffer input;
  GPtrArray *pending; /* owned: read, but not queued yet */
  gboolean has_ended; /* nothing more is read */
  gboolean is_whole;  /* the input was read to its end, and no item was dropped */
  gboolean has_warned_of_cr;
  gboolean has_warned_of_blank;
} HwRunItems;

void hw_run_items_clear (HwRunItems *self);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwRunItems, hw_run_items_clear)

/* Takes the items that have arrived, without waiting. An error ends the reading. */
gboolean hw_run_items_read (HwRunItems *self, GError **error);
/* Ends the reading, and drops the pending items. */
void hw_run_items_abandon (HwRunItems *self);
/* Returns when there may be more to read, or after @timeout_ms or a signal. */
void hw_run_items_await (HwRunItems *self, int timeout_ms);

static inline gboolean
hw_run_items_has_more (const HwRunItems *self)
{
  return !self->has_ended || self->pending->len > 0;
}

G_END_DECLS
