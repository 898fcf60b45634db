/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/types.h"

#include <time.h>

G_BEGIN_DECLS

/* The engine reads no clock, so its callers pass this. */
static inline HwInstant
hw_clock_now (void)
{
  return (HwInstant) { .monotonic_us = g_get_monotonic_time (), .real_us = g_get_real_time () };
}

/* How long the machine has been suspended since its start. The monotonic clock leaves that out. */
static inline gint64
hw_clock_get_suspended_us (void)
{
  struct timespec boot;

  clock_gettime (CLOCK_BOOTTIME, &boot);
  return (gint64) boot.tv_sec * G_USEC_PER_SEC + boot.tv_nsec / 1000 - g_get_monotonic_time ();
}

G_END_DECLS
