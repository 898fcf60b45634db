/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/**
 * HwTrimmer:
 *
 * Returns free memory to the kernel with malloc_trim(). By itself, glibc only returns the memory at
 * the end of the heap. Asking glibc how much is free walks the whole heap, as a trim does, so the
 * trimmer estimates the amount instead. A struct of zeros is a valid initial state.
 */
typedef struct
{
  guint64 taken;   /* bytes in use at the last trim, plus all that were added since */
  guint64 faulted; /* the bytes of all page faults up to the last tick */
  guint pause;     /* ticks until the next trim may come */
  guint64 lowest;  /* the least anonymous memory since hw_trimmer_enforce() last trimmed */
} HwTrimmer;

/* Trims the heap if that is due. Call this once a second. Does nothing without glibc. @used: the
 * bytes in use, roughly. */
void hw_trimmer_tick (HwTrimmer *self, guint64 used);

/* Updates the estimate for hw_trimmer_tick(). @faulted: the bytes of all page faults so far, which
 * reveal memory that was allocated and freed between two ticks. Returns: whether to trim now. */
gboolean hw_trimmer_advance (HwTrimmer *self, guint64 used, guint64 faulted);

/* Trims at once if the anonymous memory of headwayd exceeds @max_bytes, and is at least 16 MiB
 * above `lowest`. Events of slightly different sizes cannot reuse each other's freed blocks, so the
 * heap can grow twice as fast as its contents. */
void hw_trimmer_enforce (HwTrimmer *self, guint64 max_bytes);
/* Returns: whether hw_trimmer_enforce() should trim. Also updates `lowest`. @anonymous: the bytes
 * that headwayd has in RAM, without those that belong to files. */
gboolean hw_trimmer_exceeds (HwTrimmer *self, guint64 anonymous, guint64 max_bytes);

/* Returns: bytes in RAM; 0 where /proc does not tell. @anonymous: (out) (optional): those of them
 * that belong to no file. */
guint64 hw_trimmer_get_resident_bytes (guint64 *anonymous);

G_END_DECLS
