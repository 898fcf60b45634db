/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/token.h"

G_BEGIN_DECLS

/* The text of tokens and tickets: how it is made, signed and read. tokens.h gives it a meaning. */

/* Of a generated token. A ticket is longer. */
#define HW_TOKEN_LENGTH 46

/* Returns: (transfer full): the SHA-256 of @token in hexadecimal digits. */
char *hw_secret_digest (const char *token);
/* Replaces in @text each token or ticket of at least @length_min characters, and @known,
 * (nullable), which may have any form. Returns: (transfer full). */
char *hw_secret_redact (const char *text, gsize length_min, const char *known);
/* Compares in a time that says nothing about where the two differ. */
gboolean hw_secret_equal (const char *secret, const char *given);
/* Fails with TOO_LARGE if @text, a ticket or the rights of a token, has more than @max bytes. */
gboolean hw_secret_check_length (const char *what, const char *text, gsize max, GError **error);

/* Reads the token or key in the file @path. Without one it does as hw_secret_write_token(), but a
 * missing file gets @initial, (nullable), if that is given. */
char *hw_secret_ensure (const char *path, const char *initial, GError **error);
/* Reads a secret that an administrator provides, and never writes the file. Returns: (transfer
 * full) (nullable): NULL with UNAVAILABLE, INVALID_DATA or INVALID_OPTION. */
char *hw_secret_read (const char *path, GError **error);
/* Writes a new token into the file @path, which only its owner may read. Returns: (transfer full)
 * (nullable): NULL with UNAVAILABLE. */
char *hw_secret_write_token (const char *path, GError **error);

/* Returns: (transfer full): a ticket, `hwt_SIGNER.CONTENT.SIGNATURE`, which needs no escapes in a
 * URL. Anybody can read @content there. @signer: the name of @key. @content: (transfer floating).
 */
char *hw_secret_sign (const char *signer, const char *key, GVariant *content);
/* Returns: (transfer full): @stub, a ticket up to its last dot, with its signature. */
char *hw_secret_complete (const char *stub, const char *key);
/* Returns: (transfer full) (nullable): the signer that @ticket claims; NULL if it is no ticket. */
char *hw_secret_get_signer (const char *ticket);
/* Returns: (transfer full) (nullable): the content of @ticket; NULL unless @key has signed it. */
GVariant *hw_secret_verify (const char *ticket, const char *key, const char *type);

G_END_DECLS
