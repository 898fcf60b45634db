/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/**
 * HwNameClashes:
 *
 * Detects different programs that publish as the same principal, and logs a hint once for each such
 * name. Unless HEADWAY_PROGRAM is set, a session instance names a program after the base name of
 * its executable or script. So `/a/run.sh` and `/b/run.sh` are both `prog:run.sh`, and share their
 * turns, rate limits and idempotency keys.
 *
 * The engine embeds this struct, which starts as all zeros.
 */
typedef struct
{
  GQueue names; /* owned entries, the oldest first */
} HwNameClashes;

/* Notes that a program publishes as the principal @name, such as `prog:run.sh`. The search for
 * @name is linear, so call this at most once for each connection.
 * @file: (transfer full): the real path of the program's executable or script. */
void hw_name_clashes_add (HwNameClashes *self, const char *name, char *file);
void hw_name_clashes_clear (HwNameClashes *self);

G_END_DECLS
