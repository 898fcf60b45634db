/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "access/tokens.h"

G_BEGIN_DECLS

/**
 * hw_key_files_read:
 * @key_file: (nullable): the setting `ticket-key-file`, which is only read
 *
 * Reads or creates the two keys that sign tickets. That of the live page is in @runtime_dir, so its
 * tickets end at a reboot. The other one is in @key_file, or else in @state_dir. May be called
 * again: the tickets of a key that has changed end. On failure both keys stay as they are.
 */
gboolean hw_key_files_read (HwTokens *tokens,
                            const char *runtime_dir,
                            const char *state_dir,
                            const char *key_file,
                            GError **error);

G_END_DECLS
