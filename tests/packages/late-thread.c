/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* For LD_PRELOAD: each thread begins late, as on a busy machine. The process aborts if it exits
 * before one has begun. */
#include <dlfcn.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#define DELAY_US 200000

typedef void *(*Routine) (void *);
typedef int (*Create) (pthread_t *, const pthread_attr_t *, Routine, void *);

typedef struct
{
  Routine routine;
  void *argument;
} Start;

static atomic_int n_starting;

static void *
begin_late (void *data)
{
  Start start = *(Start *) data;

  free (data);
  usleep (DELAY_US);
  n_starting--;
  return start.routine (start.argument);
}

__attribute__ ((visibility ("default"))) int
pthread_create (pthread_t *thread, const pthread_attr_t *attr, Routine routine, void *arg)
{
  Create create = (Create) dlsym (RTLD_NEXT, "pthread_create");
  Start *start = malloc (sizeof *start);

  *start = (Start){ routine, arg };
  n_starting++;
  return create (thread, attr, begin_late, start);
}

__attribute__ ((destructor)) static void
check_exit (void)
{
  if (n_starting > 0)
    abort ();
}
