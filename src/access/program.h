/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Determines the `prog:` name of a process, by the rules in docs/reference/access.md. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/**
 * hw_program_read_name:
 * @directory: a descriptor for the directory of the process in `/proc`
 * @file: (out) (transfer full) (nullable): the executable or script that the name comes from; NULL
 *   if it is not known for sure, or if the name is that of HEADWAY_PROGRAM or of a systemd unit.
 *   It serves only to warn when two different files publish under one name.
 *
 * May block, so only worker threads call it.
 *
 * Returns: (transfer full) (nullable): NULL if neither the executable nor the command line of the
 *   process can be read.
 */
char *hw_program_read_name (int directory, char **file);

G_END_DECLS
