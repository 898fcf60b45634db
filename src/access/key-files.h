/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reads and creates the files that hold the keys with which tickets are signed. */
#pragma once

#include "access/tokens.h"

G_BEGIN_DECLS

/**
 * hw_key_files_read:
 * @key_file: (nullable): the setting `ticket-key-file`, which is only read
 *
 * Reads or creates the two keys that sign tickets. The key for the live page is in @runtime_dir, so
 * its tickets become invalid at a reboot. The key for all other tickets is in @key_file, or else in
 * @state_dir. If a later call finds that a key has changed, the tickets that the old key signed are
 * revoked. On failure both keys stay as they are.
 */
gboolean hw_key_files_read (HwTokens *tokens,
                            const char *runtime_dir,
                            const char *state_dir,
                            const char *key_file,
                            GError **error);

G_END_DECLS
