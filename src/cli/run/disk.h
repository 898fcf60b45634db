/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Output and stored input leave a reserve on their disk, which is usually that of headwayd too. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Whether @n_bytes more in the file @fd would use the reserve. */
gboolean hw_run_disk_is_exhausted_by (int fd, gsize n_bytes);
/* Whether the disk of the queues has too little room for a command to start. */
gboolean hw_run_disk_is_short (void);
/* Returns: (transfer none): the translated words for that. */
const char *hw_run_disk_explain (void);

G_END_DECLS
