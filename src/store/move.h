/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/log/reader.h"
#include "engine/log/store.h"
#include "store/durable.h"

G_BEGIN_DECLS

typedef enum
{
  HW_MOVE_QUEUED,
  HW_MOVE_COPYING,   /* the events go to the disk, or into the ring */
  HW_MOVE_SWITCHING, /* the transaction under way has the new options */
  HW_MOVE_RELEASING, /* the log has them, and frees the held events that the disk has got */
  HW_MOVE_SWITCHED,  /* the log has them, and the next transaction applies its retention */
} HwMoveStep;

/**
 * HwMove:
 *
 * A change of storage (decision 108). The move reads the events of its log as any reader does,
 * wherever they are. The store owns it until hw_move_end().
 */
typedef struct
{
  HwLog *log; /* owned */
  HwBusOptions options;
  HwStoreDone done;
  gpointer user_data; /* borrowed */

  HwMoveStep step;
  gboolean is_under_way; /* the present transaction has worked on it */
  HwLogReader reader;
  guint64 next_id;    /* to copy */
  GQueue tail;        /* HwEvent (owned): the next ring of a bus that moves into memory */
  guint64 tail_bytes; /* size of these */
  guint64 ring_id;    /* the first event that the ring in memory can hold */
  GTree *held;        /* owned, nullable: the next `held` of that log */
  guint64 held_bytes; /* their size */

  /* How far a move to the disk has come after the ring. */
  guint64 held_id;
  HwLogRecordsCursor cursor;
} HwMove;

/* Puts the next events into @transaction, and the new options behind the last of them. @mark: of
 * the bus. */
void hw_move_fill (HwMove *self, HwDurable *durable, HwTransaction *transaction, guint64 mark);
/* Gives the log its options, which are on the disk now. */
void hw_move_switch (HwMove *self);
/* Answers and frees @self. @error: (nullable). */
void hw_move_end (HwMove *self, HwDurable *durable, const GError *error);

G_END_DECLS
