/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* For LD_PRELOAD: adds OFFSET_SECONDS to the time of day. On armhf, libfaketime cannot go beyond
 * 2038. */
#include <sys/time.h>
#include <time.h>

#ifndef OFFSET_SECONDS
#define OFFSET_SECONDS 0
#endif

int
gettimeofday (struct timeval *tv, void *tz)
{
  struct timespec now;
  int status = clock_gettime (CLOCK_REALTIME, &now);

  *tv = (struct timeval){ now.tv_sec + OFFSET_SECONDS, now.tv_nsec / 1000 };
  return status;
}

time_t
time (time_t *timer)
{
  struct timeval now;

  gettimeofday (&now, NULL);
  if (timer != NULL)
    *timer = now.tv_sec;
  return now.tv_sec;
}
