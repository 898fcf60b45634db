/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/trimmer.h"

#include <sys/resource.h>
#include <unistd.h>

#ifdef __GLIBC__
#include <malloc.h>
#endif

/* A trim takes longer in a larger heap, so it must also promise this fraction of what is in use. */
#define GAIN_MIN     (4 * 1024 * 1024)
#define GAIN_DIVISOR 8

/* A busy headwayd needs the pages again at once, and pays a page fault for each. */
#define PAUSE_TICKS 5

gboolean
hw_trimmer_advance (HwTrimmer *self, guint64 used, guint64 faulted)
{
  self->taken = MAX (used, self->taken + faulted - MIN (faulted, self->faulted));
  self->faulted = faulted;
  if (self->pause > 0)
    self->pause--;
  if (self->pause > 0 || self->taken - used < MAX (GAIN_MIN, used / GAIN_DIVISOR))
    return FALSE;
  self->taken = used;
  self->pause = PAUSE_TICKS;
  return TRUE;
}

void
hw_trimmer_tick (HwTrimmer *self, guint64 used)
{
#ifdef __GLIBC__
  struct rusage usage = { 0 };

  getrusage (RUSAGE_SELF, &usage);
  if (hw_trimmer_advance (self, used, (guint64) usage.ru_minflt * (guint64) sysconf (_SC_PAGESIZE)))
    malloc_trim (0);
#endif
}
