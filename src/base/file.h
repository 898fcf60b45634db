/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* The limits for the files that a user names, in MiB. A bundle of authorities can be large. */
#define HW_TEXT_FILE_MIB 1
#define HW_CA_FILE_MIB   16

/* Like g_file_get_contents(), and with its error domain, but fails as soon as it has read more than
 * @max_mib MiB. It does not ask for the size, because the file may be a pipe. */
gboolean hw_file_read (
  const char *path, guint max_mib, char **contents, gsize *length, GError **error);
/* Returns: (transfer full): the text of a file of at most HW_TEXT_FILE_MIB, without a byte order
 * mark. Fails as hw_file_read() or hw_encoding_check() does, with a message that starts with @path.
 */
char *hw_file_read_text (const char *path, GError **error);

G_END_DECLS
