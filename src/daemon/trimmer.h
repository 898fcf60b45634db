/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/**
 * HwTrimmer:
 *
 * Returns free memory to the kernel, which glibc does by itself only at the end of the heap. Asking
 * glibc how much is free walks the heap as a trim does, so this estimates it. Starts as all zeros.
 */
typedef struct
{
  guint64 taken;   /* bytes in use at the last trim, and all that were added since */
  guint64 faulted; /* at the last tick */
  guint pause;     /* ticks until the next trim may come */
} HwTrimmer;

/* Trims if that is due. Does nothing without glibc. @used: the bytes in use, roughly. */
void hw_trimmer_tick (HwTrimmer *self, guint64 used);

/* The decision of one tick. @faulted: the bytes of all page faults so far, which reveal memory that
 * came and went between two ticks. Returns: whether to trim now. */
gboolean hw_trimmer_advance (HwTrimmer *self, guint64 used, guint64 faulted);

G_END_DECLS
