/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/random.h"

#include <errno.h>
#include <sys/random.h>

void
hw_random_fill (gpointer bytes, gsize length)
{
  /* The kernel gives up to 256 bytes whole. Only a signal during early boot interrupts it. */
  while (getrandom (bytes, length, 0) < 0)
    g_assert_cmpint (errno, ==, EINTR);
}
