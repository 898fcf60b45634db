/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/rights.h"

G_BEGIN_DECLS

/**
 * HwRules:
 *
 * Rules say who may do what on which bus (docs/access.md). They only allow, so that their order
 * means nothing.
 */
typedef struct _HwRules HwRules;

/* @owner: headwayd's own user. */
HwRules *hw_rules_new (guint32 owner);
void hw_rules_free (HwRules *self);

/* Adds the rule @text, `WHO VERBS BUS [TOPIC …]`. @place: where it stands, for explanations.
 * FALSE with INVALID_OPTION, and nothing is added. */
gboolean hw_rules_add (HwRules *self, const char *place, const char *text, GError **error);
/* Reads lines that are rules without their WHO. @grant: all zero; the caller clears it on failure
 * as well. */
gboolean hw_rules_parse_grant (const char *text, HwGrant *grant, GError **error);
/* Adds the hashes in @text, which may be none, to the token @name. FALSE with INVALID_NAME or
 * INVALID_OPTION. */
gboolean hw_rules_declare_token (HwRules *self, const char *name, const char *text, GError **error);
/* Returns: (transfer none): digest → name. */
GHashTable *hw_rules_get_tokens (const HwRules *self);
/* Finds rules that are valid but do not mean what they look like. Looks up users and groups, so it
 * may block. Returns: (transfer full): one `PLACE: text` for each problem. */
char **hw_rules_list_warnings (const HwRules *self);
/* Newer rules could not be read. hw_rules_describe() says so from now on. */
void hw_rules_mark_stale (HwRules *self);
/* Whether any rule is for one of @names. */
gboolean hw_rules_mention (const HwRules *self, const char *const *names);
guint hw_rules_get_size (const HwRules *self);

/**
 * hw_rules_decide:
 * @self: HwRules
 * @names: of the caller, as in HwStanding
 * @bus: a name, or `*` for all buses together
 * @reach: (out): the caller frees its patterns
 *
 * Says what the rules allow, from its arguments alone. engine/rights.c cuts that down for tokens.
 */
void hw_rules_decide (
  gconstpointer self, const char *const *names, HwVerb verb, const char *bus, HwReach *reach);

/* Whether @names are of root or of @owner, who may do everything without a rule. */
gboolean hw_rules_is_owner (const char *const *names, guint32 owner);

/* Lists the rules for @names, a line each, "" where there are none. (transfer full) */
char *hw_rules_describe (const HwRules *self, const char *const *names);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwRules, hw_rules_free)

G_END_DECLS
