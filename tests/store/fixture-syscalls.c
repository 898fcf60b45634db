/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-syscalls.h"

#include <dlfcn.h>
#include <errno.h>

static int n_calls;
static int first_failure;
static int end_of_failures;

void
test_syscalls_arm (int first, int count)
{
  g_atomic_int_set (&n_calls, 0);
  g_atomic_int_set (&first_failure, first);
  g_atomic_int_set (&end_of_failures, first + count);
}

int
test_syscalls_disarm (void)
{
  g_atomic_int_set (&end_of_failures, 0);
  return g_atomic_int_get (&n_calls);
}

static gboolean
must_fail (void)
{
  int n = g_atomic_int_add (&n_calls, 1);

  if (n < g_atomic_int_get (&first_failure) || n >= g_atomic_int_get (&end_of_failures))
    return FALSE;
  errno = EIO;
  return TRUE;
}

/* All these calls take at most four integers or pointers, which 64-bit ABIs pass alike. The label
 * gives the function the name of the call without a clash with the system headers. */
#define REPLACE(name, is_skipped)                                                                  \
  long fake_##name (long a, long b, long c, long d) __asm__ (#name);                               \
  __attribute__ ((visibility ("default"))) long fake_##name (long a, long b, long c, long d)       \
  {                                                                                                \
    long (*real) (long, long, long, long) = dlsym (RTLD_NEXT, #name);                              \
                                                                                                   \
    if (must_fail ())                                                                              \
      return -1;                                                                                   \
    return (is_skipped) ? 0 : real (a, b, c, d);                                                   \
  }

REPLACE (access, FALSE)
REPLACE (faccessat, FALSE)
REPLACE (fcntl64, FALSE)
REPLACE (fdatasync, TRUE)
REPLACE (flock, FALSE)
REPLACE (fstat64, FALSE)
REPLACE (fstatat64, FALSE)
REPLACE (fsync, TRUE)
REPLACE (ftruncate64, FALSE)
REPLACE (futimens, FALSE)
REPLACE (link, FALSE)
REPLACE (lstat64, FALSE)
REPLACE (mkdir, FALSE)
REPLACE (open64, FALSE)
REPLACE (openat64, FALSE)
REPLACE (pread64, FALSE)
REPLACE (pwrite64, FALSE)
REPLACE (rename, FALSE)
REPLACE (stat64, FALSE)
REPLACE (statvfs64, FALSE)
REPLACE (unlink, FALSE)
REPLACE (unlinkat, FALSE)
