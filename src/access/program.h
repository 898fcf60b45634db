/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Determines the `prog:` name of a process, by the rules in docs/reference/access.md. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/**
 * hw_program_read_name:
 * @directory: of the process in `/proc`
 * @file: (out) (transfer full) (nullable): the executable or script that the name comes from; NULL
 *   if it is not known for sure, or if the name comes from elsewhere
 *
 * May block, so only worker threads call it.
 *
 * Returns: (transfer full) (nullable).
 */
char *hw_program_read_name (int directory, char **file);

G_END_DECLS
