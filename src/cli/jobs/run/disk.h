/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Checks the free disk space. The output and the stored input of commands must leave a reserve of
 * free space, because headwayd usually keeps its database on the same disk. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Whether writing @n_bytes to the file @fd would leave less free space than the reserve. */
gboolean hw_run_disk_is_exhausted_by (int fd, gsize n_bytes);
/* Whether the disk of the queues has too little room for a command to start. */
gboolean hw_run_disk_is_short (void);
/* Returns: (transfer none): the translated message that the disk is too full to start commands. */
const char *hw_run_disk_explain (void);

G_END_DECLS
