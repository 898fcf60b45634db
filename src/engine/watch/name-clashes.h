/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/**
 * HwNameClashes:
 *
 * Detects two different program files that publish under the same automatic `prog:` name, and logs
 * this once for each name. The engine embeds this struct, which starts as all zeros.
 */
typedef struct
{
  GQueue names; /* owned entries, the oldest first */
} HwNameClashes;

/* Notes that @file, (transfer full), publishes as @name. */
void hw_name_clashes_add (HwNameClashes *self, const char *name, char *file);
void hw_name_clashes_clear (HwNameClashes *self);

G_END_DECLS
