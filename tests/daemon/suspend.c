/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A machine that has been suspended, for LD_PRELOAD. The size of the file $HEADWAY_SUSPENDED is the
 * number of seconds that the monotonic clock has left out. */
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

__attribute__ ((visibility ("default"))) int
clock_gettime (clockid_t clock, struct timespec *time)
{
  int result = (int) syscall (SYS_clock_gettime, clock, time);
  const char *path = getenv ("HEADWAY_SUSPENDED");
  struct stat status;

  if (clock == CLOCK_MONOTONIC && path != NULL && stat (path, &status) == 0)
    time->tv_sec -= status.st_size;
  return result;
}
