/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Replaces a database that is damaged, or of an earlier format, by a new file with all that can
 * still be read (decision 110). A damaged file stays beside it as `….damaged`. Blocks.
 * Precondition: the file is closed. @cause: for the journal. FALSE: the file is as it was. */
gboolean hw_repair (const char *path, const char *cause, GError **error);

G_END_DECLS
