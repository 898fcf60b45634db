/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/caller.h"

G_BEGIN_DECLS

/* By HwVerb, ended by NULL. */
extern const char *const hw_verb_names[];

/* Actions that a caller needs a right for. The right is checked before the bus is looked up, so
 * that a refusal does not reveal whether the bus exists. */
typedef enum
{
  HW_RIGHT_USE,       /* know that the bus exists: any right is enough */
  HW_RIGHT_PUBLISH,   /* some topic is enough */
  HW_RIGHT_SUBSCRIBE, /* likewise */
  HW_RIGHT_READ_ALL,  /* read the snapshot, or metrics on the bus `headway` */
  HW_RIGHT_SNAPSHOT,  /* set the snapshot */
  HW_RIGHT_CREATE,
  HW_RIGHT_CLOSE,
  HW_RIGHT_CHANGE, /* set storage and retention */
  HW_RIGHT_SEED,   /* publish seed events (decision 38) */
  HW_RIGHT_DECIDE, /* register handlers of phase `pre` (decision 35) */
  HW_RIGHT_LIST,   /* see the subscriptions of others */
  HW_RIGHT_NAME,   /* publish for other principals, see hw_engine_choose_principal() */
  HW_RIGHT_TOKEN,  /* make tokens */
  HW_RIGHT_WORK,   /* take jobs; some topic is enough, and each group checks its own topics */
  HW_RIGHT_MANAGE_GROUPS,
  HW_RIGHT_TRACK, /* some topic is enough */
  HW_RIGHT_MONITOR,
} HwRight;

/* hw_rules_decide() of access/. */
typedef void (*HwDecide) (
  gconstpointer rules, const char *const *names, HwVerb verb, const char *bus, HwReach *reach);

/**
 * HwRights:
 * @decide: (nullable): NULL: nobody may do anything, but for callers who may do everything
 * @rules: borrowed
 * @generation: changes with @rules
 *
 * The rules in use. What they say is kept with each standing for the bus that it used last.
 */
typedef struct
{
  HwDecide decide;
  gconstpointer rules;
  guint generation;
} HwRights;

/* @names: (transfer full): see HwStanding. */
HwStanding *hw_standing_new (char **names);
HwStanding *hw_standing_ref (HwStanding *self);
void hw_standing_unref (HwStanding *self);
/* The first name that is proved, which a `prog:` name is not. */
const char *hw_standing_get_name (const HwStanding *self);
/* The account of a token or application that is called @name. */
guint32 hw_account_of_name (const char *name);
/* @self has no references yet. */
void hw_caller_copy (HwCaller *self, const HwCaller *from);
void hw_caller_clear (HwCaller *self);
/* TRUE for the ticket of a visitor, but not for that of the live page. */
gboolean hw_caller_has_ticket (const HwCaller *self);
gboolean hw_caller_is_sandboxed (const HwCaller *self);
guint32 hw_caller_get_account (const HwCaller *self);
/* Returns: (transfer full) (nullable): its standing; NULL for a caller that never loses a right. */
HwStanding *hw_caller_ref_revocable (const HwCaller *self);

/* Ends the identity of a declared token, which is the same for all its secrets and machines. */
#define HW_DECLARED_SUFFIX "/declared"

/* Returns: (transfer none): the token that a ticket stands for, or else its issuer or @self. */
const HwStanding *hw_standing_get_token (const HwStanding *self);
/* Whether @self is a named token, or a ticket of one, that was created after @time_ms. */
gboolean hw_standing_is_later (const HwStanding *self, gint64 time_ms);
/* Returns: (transfer full) (nullable): for a named token and its tickets, a text that no other
 * token has, not even a later one of the same name. */
char *hw_standing_dup_token_identity (const HwStanding *self);
/* Returns: (transfer full) (nullable): the name of the token, if @identity is such a text. */
char *hw_token_identity_dup_name (const char *identity);

/* Returns: (transfer full): what is needed to find the standing of @self again after a restart:
 * its names, separated by newlines, or the identity of its token. */
char *hw_caller_dup_names (const HwCaller *self);

/* The uid, `may_all`, those names and the principal. */
#define HW_SAVED_CALLER_TYPE "(ubss)"

/* Returns: (transfer floating). */
GVariant *hw_caller_save (const HwCaller *self);
/* Returns: (transfer full). */
HwPrincipal *hw_saved_caller_dup_principal (GVariant *saved, HwPrincipalTable *principals);

/* The user, application or token that has created a group or scheduled an event. Several owners can
 * share an account. */
typedef struct
{
  guint32 account;
  char *name; /* owned GRefString; NULL if version 0.2 stored it, which knew only the account */
} HwOwner;

/* Both return (transfer full). */
HwOwner hw_owner_of_caller (const HwCaller *caller);
HwOwner hw_owner_copy (const HwOwner *self);
void hw_owner_clear (HwOwner *self);
/* Whether @caller, a result of hw_owner_of_caller(), is the owner @self. */
gboolean hw_owner_matches (const HwOwner *self, const HwOwner *caller);
/* Whether @self is called @name, such as `token:web`, which stands for all tokens of that name. */
gboolean hw_owner_has_name (const HwOwner *self, const char *name);

void hw_grant_clear (HwGrant *self);
/* Whether the first line of @grant applies to @bus. */
gboolean hw_grant_is_about (const HwGrant *grant, const char *bus);
/* Adds to @reach what @self allows. */
void hw_grant_widen (const HwGrant *self, HwVerb verb, const char *bus, HwReach *reach);

/* Returns: valid until the next call for the same standing. */
const HwReach *hw_rights_ask (const HwRights *self,
                              const HwCaller *caller,
                              HwVerb verb,
                              const char *bus);
/* Whether @self has every topic that @pattern matches, which may be a topic. */
gboolean hw_reach_covers (const HwReach *self, const char *pattern);

/* HW_N_VERBS: any verb is enough. */
HwVerb hw_right_get_verb (HwRight right);
/* FALSE with NOT_AUTHORIZED. */
gboolean hw_rights_check (
  const HwRights *self, const HwCaller *caller, HwRight right, const char *bus, GError **error);
/* The same for one topic or pattern. @topic: (nullable): NULL: every topic. */
gboolean hw_rights_check_topic (const HwRights *self,
                                const HwCaller *caller,
                                HwVerb verb,
                                const char *bus,
                                const char *topic,
                                GError **error);
/* The same for all of @topics, (nullable), of which none stands for every topic. */
gboolean hw_rights_check_topics (const HwRights *self,
                                 const HwCaller *caller,
                                 HwVerb verb,
                                 const char *bus,
                                 const char *const *topics,
                                 GError **error);

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwOwner, hw_owner_clear)
G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwStanding, hw_standing_unref)

G_END_DECLS
