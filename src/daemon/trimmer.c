/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/trimmer.h"

#include <sys/resource.h>
#include <unistd.h>

#ifdef __GLIBC__
#include <malloc.h>
#endif

/* A trim must be expected to free GAIN_MIN bytes. It takes longer in a larger heap, so it must also
 * free the bytes in use divided by GAIN_DIVISOR. */
#define GAIN_MIN     (4 * 1024 * 1024)
#define GAIN_DIVISOR 8

/* The minimum number of ticks between trims. A busy headwayd needs the returned pages again at
 * once, and pays a page fault for each. */
#define PAUSE_TICKS 5

/* Above the memory limit, hw_trimmer_enforce() trims only after this much growth. Otherwise it
 * would trim at every call for as long as trimming does not get headwayd below the limit. */
#define GROWTH_MAX ((guint64) 16 * 1024 * 1024)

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

guint64
hw_trimmer_get_resident_bytes (guint64 *anonymous)
{
  guint64 page_bytes = (guint64) sysconf (_SC_PAGESIZE), pages[3] = { 0 };
  g_autofree char *text = NULL;
  char *next = g_file_get_contents ("/proc/self/statm", &text, NULL, NULL) ? text : NULL;

  /* statm begins with three counts of pages: virtual, resident, and resident but not anonymous. */
  for (guint i = 0; next != NULL && i < G_N_ELEMENTS (pages); i++)
    pages[i] = g_ascii_strtoull (next, &next, 10);
  if (anonymous != NULL)
    *anonymous = (pages[1] - MIN (pages[1], pages[2])) * page_bytes;
  return pages[1] * page_bytes;
}

gboolean
hw_trimmer_exceeds (HwTrimmer *self, guint64 anonymous, guint64 max_bytes)
{
  self->lowest = MIN (self->lowest, anonymous);
  return anonymous > max_bytes && anonymous - self->lowest >= GROWTH_MAX;
}

void
hw_trimmer_enforce (HwTrimmer *self, guint64 max_bytes)
{
#ifdef __GLIBC__
  guint64 anonymous;

  hw_trimmer_get_resident_bytes (&anonymous);
  if (!hw_trimmer_exceeds (self, anonymous, max_bytes))
    return;
  malloc_trim (0);
  hw_trimmer_get_resident_bytes (&self->lowest);
#endif
}
