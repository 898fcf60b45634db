/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The syntax of tokens and their names. It is here because `headway token generate` needs it
 * without a daemon. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

#define HW_TOKEN_PREFIX "hw_"

/* A file of access rules can declare a token by its hash, as in `web = sha256:HASH`. */
#define HW_TOKEN_DIGEST_PREFIX "sha256:"

/* Returns: (transfer full): HW_TOKEN_PREFIX and 43 random characters of base64url. */
char *hw_token_generate (void);
/* Whether @text has the form of a token from hw_token_generate(). */
gboolean hw_token_is_generated (const char *text);
/* Fails with INVALID_NAME unless @name is a valid name for a token. */
gboolean hw_token_name_check (const char *name, GError **error);

#define HW_TICKET_PREFIX "hwt_"

/* Whether @text looks like a token or ticket. */
gboolean hw_token_is_like_one (const char *text);

G_END_DECLS
