/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Time that passes at once, for LD_PRELOAD. All clocks are ahead by as many seconds as the file
 * $HEADWAY_SHIFT has bytes. */
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

__attribute__ ((visibility ("default"))) int
clock_gettime (clockid_t clock, struct timespec *time)
{
  const char *path = getenv ("HEADWAY_SHIFT");
  struct stat status;

  if (syscall (SYS_clock_gettime, clock, time) < 0)
    return -1;
  if (path != NULL && stat (path, &status) == 0)
    time->tv_sec += status.st_size;
  return 0;
}

/* GLib reads the wall clock with this. */
__attribute__ ((visibility ("default"))) int
gettimeofday (struct timeval *time, void *zone)
{
  struct timespec now;

  if (clock_gettime (CLOCK_REALTIME, &now) < 0)
    return -1;
  *time = (struct timeval){ now.tv_sec, now.tv_nsec / 1000 };
  return 0;
}
