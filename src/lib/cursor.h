/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/digits.h"
#include "base/id-set.h"
#include "base/position.h"
#include "lib/event.h"

G_BEGIN_DECLS

/**
 * HwReadCursor:
 *
 * How far the application has read a bus. Ids never go back, so one id is enough in most modes. In
 * mode `routed` events come out of order, and the id is the low-water mark (decision 32). After a
 * break headwayd repeats the events above the mark, so the cursor remembers those.
 */
typedef struct
{
  gboolean is_set; /* FALSE: reading begins with new events */
  guint64 id;
  char epoch[HW_EPOCH_MAX + 1]; /* "": unknown */
  HwIdSet *seen;                /* owned, nullable: ids above `id` that the application has */

  gboolean is_held; /* a reconnect starts at the members below, not at `id` */
  gboolean held_is_set;
  guint64 held_id;
  char held_epoch[HW_EPOCH_MAX + 1];
} HwReadCursor;

/* Bytes of a position with its NUL. */
#define HW_POSITION_SIZE (HW_DIGITS_MAX + 1 + HW_EPOCH_MAX + 1)

/* @position: (nullable). Returns FALSE if it is none. */
gboolean hw_read_cursor_init (HwReadCursor *self, const char *position);
void hw_read_cursor_clear (HwReadCursor *self);

void hw_read_cursor_move (HwReadCursor *self, guint64 id, const char *epoch);
/* While headwayd resends values after a gap, a reconnect must start before that gap, or the
 * remaining values would never come. The cursor keeps moving, and remembers the events it passes.
 */
void hw_read_cursor_hold (HwReadCursor *self, gboolean is_held);
/* Returns to where the cursor is held, if it is. */
void hw_read_cursor_rewind (HwReadCursor *self);
/* Whether the application got @event before a break. */
gboolean hw_read_cursor_has_seen (HwReadCursor *self, HeadwayEvent *event);
/* Moves behind an event or a notice of a stream with @epoch. Returns: the events that a notice
 * tells as lost; -1: an unknown number. */
gint64 hw_read_cursor_pass (HwReadCursor *self, HeadwayEvent *event, const char *epoch);
/* @position: room for HW_POSITION_SIZE bytes. */
void hw_read_cursor_print (const HwReadCursor *self, char *position);

/* @data: of a `gap`. Returns: how many events are lost; -1: an unknown number. */
gint64 hw_count_gap (const char *data);

G_END_DECLS
