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
  guint64 lowest;  /* anonymous memory since the last trim at the limit */
} HwTrimmer;

/* Trims if that is due. Does nothing without glibc. @used: the bytes in use, roughly. */
void hw_trimmer_tick (HwTrimmer *self, guint64 used);

/* The decision of one tick. @faulted: the bytes of all page faults so far, which reveal memory that
 * came and went between two ticks. Returns: whether to trim now. */
gboolean hw_trimmer_advance (HwTrimmer *self, guint64 used, guint64 faulted);

/* Trims at once if headwayd has grown beyond @max_bytes. Events of nearly the same size cannot use
 * each other's holes, so the heap can grow twice as fast as its contents. */
void hw_trimmer_enforce (HwTrimmer *self, guint64 max_bytes);
/* Its decision. @anonymous: the bytes that headwayd has in RAM. */
gboolean hw_trimmer_exceeds (HwTrimmer *self, guint64 anonymous, guint64 max_bytes);

/* Returns: bytes in RAM; 0 where /proc does not tell. @anonymous: (out) (optional): those of them
 * that belong to no file. */
guint64 hw_trimmer_get_resident_bytes (guint64 *anonymous);

G_END_DECLS
