/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "lib/pump.h"

G_BEGIN_DECLS

/**
 * HwFlusher:
 *
 * A thread that keeps a pump going while the application neither calls the library nor runs a main
 * loop. It polls instead of waiting for the pump's descriptors. That way it sleeps without the
 * pump's lock, which the next call of the application needs, and does not compete with the
 * application for every answer during a burst.
 */
typedef struct _HwFlusher HwFlusher;

typedef enum
{
  HW_FLUSH_DONE,
  HW_FLUSH_PROGRESS,
  HW_FLUSH_STALLED,
  HW_FLUSH_WATCHING, /* nothing is waiting, but a lost connection has to be noticed */
} HwFlushResult;

/* Runs in the thread, with the pump locked. */
typedef HwFlushResult (*HwFlushFunc) (gpointer data);

/* @pump: outlives the flusher. */
HwFlusher *hw_flusher_new (HwPump *pump, HwFlushFunc func, gpointer data);
void hw_flusher_free (HwFlusher *self);

/* Makes the thread call the flush function from time to time, until that returns HW_FLUSH_DONE.
 * @is_urgent: also ends the long pause that follows HW_FLUSH_WATCHING. Precondition: the pump is
 * locked. */
void hw_flusher_arm (HwFlusher *self, gboolean is_urgent);

G_END_DECLS
