/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/engine.h"

G_BEGIN_DECLS

#define HW_TYPE_TOKENS (hw_tokens_get_type ())
G_DECLARE_FINAL_TYPE (HwTokens, hw_tokens, HW, TOKENS, GObject)

/* Keeps @record under @name for the next start, and calls @done, (nullable), when it is on the
 * disk. @record: (nullable) (transfer none): NULL deletes. */
typedef void (*HwTokenSave) (
  const char *name, GVariant *record, HwStoreDone done, gpointer done_data, gpointer user_data);

/**
 * HwTokens:
 *
 * The tokens of a daemon, and the tickets that they have signed (decisions 150, 151). Of a token
 * only the digest is kept, and of a ticket nothing while it is not in use. The token of headwayd's
 * own user has the name "" and lies in a file. The daemon and both adapters hold references.
 *
 * @save: (nullable): NULL: the tokens end with the process
 * @user_data: borrowed, for @save
 */
HwTokens *hw_tokens_new (HwEngine *engine, HwTokenSave save, gpointer user_data);
/* Takes a record of the last run. A damaged one gives no right, and a warning. */
void hw_tokens_restore (HwTokens *self, const char *name, GVariant *record);
/* Whether two printed records are of one token, which has not been renewed between them. */
gboolean hw_tokens_is_same_record (const char *first, const char *second);
/* Replaces the declared tokens by @wanted, digest → name. Those that go end with their streams and
 * tickets. A declared token has only the rights that rules give it. */
void hw_tokens_declare (HwTokens *self, GHashTable *wanted);
/* Replaces both random keys of tickets. */
void hw_tokens_set_keys (HwTokens *self, const char *key, const char *page_key);
/* Makes @token that of headwayd's own user. An earlier one ends, with its streams and tickets. */
void hw_tokens_set_own (HwTokens *self, const char *token);
/* The same with the token in the file @path; writes a new one where there is none. */
gboolean hw_tokens_read_own (HwTokens *self, const char *path, GError **error);
/* Starts to ask the user database about the makers of the tokens; see makers.h. */
void hw_tokens_check_makers (HwTokens *self);
/* Call this once a second or so: it ends the tokens and tickets that expire, and checks the makers
 * once a minute. */
void hw_tokens_tick (HwTokens *self);

/* --- Requests -------------------------------------------------------------------------------- */

/**
 * hw_tokens_identify:
 * @text: a token or a ticket
 * @origin: (out) (transfer none): that the ticket is for; "" for a page ticket, NULL for a token
 *
 * Returns: (transfer none) (nullable): the standing of its bearer, which may have expired; NULL if
 *   headwayd does not know @text.
 */
HwStanding *hw_tokens_identify (HwTokens *self, const char *text, const char **origin);
/* The standing of the local token @name, or else of a declared one, (transfer none) (nullable). */
HwStanding *hw_tokens_lookup (HwTokens *self, const char *name);

/* --- Tokens ---------------------------------------------------------------------------------- */

/* @token: (nullable): the new token; NULL with @error, and for a revocation. Called exactly once,
 * when the change is on the disk or refused, maybe before the function returns. */
typedef void (*HwTokenDone) (const char *token, const GError *error, gpointer user_data);

/* @rights: `VERBS BUS [TOPIC …]`. @expires: such as "90d"; "": never. Errors: INVALID_NAME,
 * INVALID_OPTION, INVALID_PATTERN, NOT_AUTHORIZED, QUOTA_EXCEEDED, UNAVAILABLE. */
void hw_tokens_create (HwTokens *self,
                       const HwCaller *caller,
                       const char *name,
                       const char *rights,
                       const char *expires,
                       HwTokenDone done,
                       gpointer user_data);
/* Puts a new token with the same rights in the place of the old one. @expires: "": the new one
 * lasts as long as the old one did. Errors: INVALID_NAME, INVALID_OPTION, BUSY, UNAVAILABLE. */
void hw_tokens_renew (HwTokens *self,
                      const HwCaller *caller,
                      const char *name,
                      const char *expires,
                      HwTokenDone done,
                      gpointer user_data);
/* The token ends at once, even if the disk fails. Its scheduled events on cluster buses are
 * cancelled. Errors: INVALID_NAME, BUSY, UNAVAILABLE. */
void hw_tokens_revoke (
  HwTokens *self, const HwCaller *caller, const char *name, HwTokenDone done, gpointer user_data);
/* @count: (out): the waiting scheduled events of the token @name. Errors: INVALID_NAME, BUSY. */
gboolean hw_tokens_count_scheduled (
  HwTokens *self, const HwCaller *caller, const char *name, guint *count, GError **error);
/* Returns: when the named token of @caller expires, or 0 unless that is by @at_ms. Both times are
 * in milliseconds since 1970. */
gint64 hw_tokens_get_expiry_before (HwTokens *self, const HwCaller *caller, gint64 at_ms);
/* Returns: (transfer floating): the `a(sssx)` of ListTokens(): those that @caller may revoke. */
GVariant *hw_tokens_list (HwTokens *self, const HwCaller *caller);

/* --- Tickets --------------------------------------------------------------------------------- */

/* @topics: empty: all that @caller may read. @expires: "": 12 hours. Returns: (transfer full)
 * (nullable): NULL with INVALID_NAME, INVALID_PATTERN, INVALID_OPTION, NOT_AUTHORIZED, TOO_LARGE.
 */
char *hw_tokens_issue_ticket (HwTokens *self,
                              const HwCaller *caller,
                              const char *bus,
                              const char *const *topics,
                              const char *origin,
                              const char *expires,
                              GError **error);
/* A page ticket may do what @caller may, from headwayd's own origin only. The bearer of a page
 * ticket may ask for the next one. Returns: (transfer full) (nullable): as above. */
char *hw_tokens_issue_page_ticket (HwTokens *self,
                                   const HwCaller *caller,
                                   gint64 lifetime_us,
                                   GError **error);
/* Proves that headwayd knows a page ticket, and does not tell it. @stub: the ticket without its
 * signature. Returns: (transfer full): the SHA-256 of the ticket, a blank and @challenge. */
char *hw_tokens_prove (HwTokens *self, const char *stub, const char *challenge);

G_END_DECLS
