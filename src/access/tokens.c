/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "access/tokens.h"

#include "access/accounts.h"
#include "access/caller.h"
#include "access/lifetime.h"
#include "access/makers.h"
#include "access/rules.h"
#include "access/secret.h"
#include "access/tickets.h"
#include "base/clock.h"
#include "base/error.h"
#include "engine/token-events.h"

#include <string.h>
#include <unistd.h>

#define OWN_NAME ""

static constexpr gint64 CHECK_US = G_TIME_SPAN_MINUTE;

/* Tokens of one maker. The list of all tokens has to fit into one answer. */
#define TOKENS_MAX          64
#define TOKENS_OF_OWNER_MAX 4096
#define RIGHTS_LENGTH_MAX   1024

/* Expiry, lifetime, digest, rights, names of the maker, id, and the confirmed and the remaining
 * names of the maker. Format 11 lacks the last two, and format 3 also the id. */
#define RECORD_TYPE    "(xxssastmasmas)"
#define RECORD_TYPE_11 "(xxssast)"
#define RECORD_TYPE_3  "(xxssas)"

typedef struct
{
  char *name;           /* owned */
  char *digest;         /* owned */
  char *rights;         /* owned, nullable: headwayd's own token has none */
  HwStanding *standing; /* owned */
  gint64 lifetime_us;   /* 0: no end */
  gboolean is_saving;
  gboolean is_displaced; /* it has left its place to a token that is being saved */
} Token;

struct _HwTokens
{
  GObject parent_instance;

  HwEngine *engine;      /* owned */
  HwTokenSave save;      /* nullable */
  gpointer save_data;    /* borrowed */
  char *own_file;        /* owned, nullable */
  GTree *by_name;        /* owned: name (borrowed) → Token (owned) */
  GHashTable *by_digest; /* owned: digest (borrowed) → Token (borrowed) */
  GHashTable *declared; /* owned: digest (borrowed) → Token (owned), which is in neither of those */
  HwTickets *tickets;   /* owned */
  guint timer_id;
  gint64 next_check_us; /* monotonic: of the makers */
  gboolean is_checking;
  char *expiries; /* owned; NULL while no token expires: see hw_engine_tell_token_expiries() */
  guint
    expiries_version; /* counts renewals, from 1; a new token tells its expiry as it schedules */
  gboolean has_new_expiry;
};

G_DEFINE_FINAL_TYPE (HwTokens, hw_tokens, G_TYPE_OBJECT)

/* --- Tokens in memory ------------------------------------------------------------------------- */

static void
token_free (Token *token)
{
  g_free (token->name);
  g_free (token->digest);
  g_free (token->rights);
  hw_standing_unref (token->standing);
  g_free (token);
}

G_DEFINE_AUTOPTR_CLEANUP_FUNC (Token, token_free)

/* @principal: (transfer full). Returns: (transfer full): a token without a digest. */
static Token *
token_alloc (const char *name, char *principal)
{
  Token *token = g_new0 (Token, 1);

  token->name = g_strdup (name);
  token->standing = hw_standing_new (g_new0 (char *, 2));
  token->standing->names[0] = principal;
  token->standing->proof = HW_PROOF_TOKEN;
  return token;
}

/* The token has no digest yet. Returns: (transfer full) (nullable): NULL if @rights is no rule. */
static Token *
token_new (const char *name, const char *rights, char **maker, GError **error)
{
  g_autoptr (Token) token = token_alloc (name, g_strconcat (HW_TOKEN_NAME_PREFIX, name, NULL));

  token->rights = g_strdup (rights);
  token->standing->issuer = hw_standing_new (g_strdupv (maker));
  return hw_rules_parse_grant (rights, &token->standing->grant, error) ? g_steal_pointer (&token)
                                                                       : NULL;
}

/* @token: (nullable). */
static HwTicketSigner
as_signer (const Token *token)
{
  if (token == NULL)
    return (HwTicketSigner){ 0 };
  return (HwTicketSigner){ token->name, token->digest, token->standing };
}

/* @caller: (nullable). */
static void
tell_journal (const char *name, const char *change, const HwCaller *caller)
{
  g_log_structured (G_LOG_DOMAIN, G_LOG_LEVEL_MESSAGE, "HEADWAY_TOKEN_NAME", name,
                    "HEADWAY_TOKEN_CHANGE", change, "MESSAGE", "token %s: %s%s%s",
                    *name != '\0' ? name : "of headwayd's user",
                    g_str_equal (change, "made") ? "created" : change, caller != NULL ? " by " : "",
                    caller != NULL ? hw_standing_get_name (caller->standing) : "");
}

/* --- Ends ------------------------------------------------------------------------------------ */

static void on_timer (gpointer user_data);

/* The next two return whether the validity has changed. */

static gboolean
update_token (HwTokens *self, Token *token)
{
  if (token->standing->validity != HW_VALID ||
      !hw_lifetime_watch (token->standing->expires_us, &self->timer_id, on_timer, self))
    return FALSE;
  token->standing->validity = HW_EXPIRED;
  tell_journal (token->name, "expired", NULL);
  return TRUE;
}

static gboolean
update_tokens (HwTokens *self)
{
  gboolean has_change = FALSE;
  GHashTableIter iter;
  gpointer token;

  g_hash_table_iter_init (&iter, self->by_digest);
  while (g_hash_table_iter_next (&iter, NULL, &token))
    has_change = update_token (self, token) || has_change;
  return has_change;
}

/* Brings all validities up to date, ends the readers of what has ended, and forgets unused tickets.
 * @has_change: a token has ended. */
static void
sweep (HwTokens *self, gboolean has_change)
{
  has_change = update_tokens (self) || has_change;
  hw_tickets_sweep (self->tickets);
  if (has_change)
    hw_engine_review_rights (self->engine, hw_clock_now ());
  hw_tickets_expire (self->tickets);
}

static void
on_timer (gpointer user_data)
{
  HwTokens *self = user_data;

  self->timer_id = 0;
  if (update_tokens (self))
    sweep (self, TRUE);
}

static void
end_token (HwTokens *self, Token *token)
{
  token->standing->validity = HW_REVOKED;
  g_hash_table_remove (self->by_digest, token->digest);
  sweep (self, TRUE);
}

/* @token: (transfer full): ends an earlier one of its name. */
static void
put (HwTokens *self, Token *token)
{
  Token *old = g_tree_lookup (self->by_name, token->name);

  if (old != NULL)
    end_token (self, old);
  g_tree_replace (self->by_name, token->name, token);
  g_hash_table_replace (self->by_digest, token->digest, token);
  self->has_new_expiry |= token->standing->expires_us > 0;
}

/* --- Requests -------------------------------------------------------------------------------- */

/* @token: (nullable). Returns: @token, with its validity up to date. */
static Token *
refresh (HwTokens *self, Token *token)
{
  if (token != NULL && update_token (self, token))
    sweep (self, TRUE);
  return token;
}

/* Returns: (transfer none) (nullable): one of the secrets of the declared token @name. */
static Token *
find_declared (HwTokens *self, const char *name)
{
  GHashTableIter iter;
  gpointer token;

  g_hash_table_iter_init (&iter, self->declared);
  while (g_hash_table_iter_next (&iter, NULL, &token))
    if (g_str_equal (((Token *) token)->name, name))
      return token;
  return NULL;
}

/* A ticket names its signer, but several secrets can have that name. Returns: FALSE if none of them
 * has signed @text. */
static gboolean
add_ticket (HwTokens *self, const char *text, const char *digest)
{
  g_autofree char *name = hw_secret_get_signer (text);
  Token *local = name != NULL ? refresh (self, g_tree_lookup (self->by_name, name)) : NULL;
  GHashTableIter iter;
  gpointer token;

  if (local != NULL && hw_tickets_add (self->tickets, as_signer (local), text, digest))
    return TRUE;
  g_hash_table_iter_init (&iter, self->declared);
  while (name != NULL && g_hash_table_iter_next (&iter, NULL, &token))
    if (g_str_equal (((Token *) token)->name, name) &&
        hw_tickets_add (self->tickets, as_signer (token), text, digest))
      return TRUE;
  return FALSE;
}

HwStanding *
hw_tokens_identify (HwTokens *self, const char *text, const char **origin)
{
  /* The time of a look-up tells something about digests only, which lead to no token. */
  g_autofree char *digest = hw_secret_digest (text);
  Token *declared =
    hw_token_is_generated (text) ? g_hash_table_lookup (self->declared, digest) : NULL;
  Token *token =
    declared != NULL ? declared : refresh (self, g_hash_table_lookup (self->by_digest, digest));
  HwStanding *standing;

  *origin = NULL;
  if (token != NULL)
    return token->standing;
  standing = hw_tickets_lookup (self->tickets, digest, origin);
  if (standing == NULL && add_ticket (self, text, digest))
    standing = hw_tickets_lookup (self->tickets, digest, origin);
  return standing;
}

static HwStanding *
find_token (gpointer tokens, const char *name, gboolean is_declared)
{
  HwTokens *self = tokens;
  Token *token =
    is_declared ? find_declared (self, name) : refresh (self, g_tree_lookup (self->by_name, name));

  return token != NULL ? token->standing : NULL;
}

HwStanding *
hw_tokens_lookup (HwTokens *self, const char *name)
{
  return find_token (self, name, g_tree_lookup (self->by_name, name) == NULL);
}

/* --- Checks ---------------------------------------------------------------------------------- */

/* Whether @caller may create tokens for the buses of @grant, and do all that it allows. */
static gboolean
check_grant (HwTokens *self, const HwCaller *caller, const HwGrant *grant, GError **error)
{
  /* Without topics the one question is about NULL, which stands for every topic. */
  guint n_questions = MAX (g_strv_length (grant->topics), 1);

  if (!hw_engine_check_right (self->engine, caller, grant->bus, HW_RIGHT_TOKEN, hw_clock_now (),
                              error))
    return FALSE;
  for (guint verb = 0; verb < HW_N_VERBS; verb++)
    for (guint i = 0; (grant->verbs & 1u << verb) != 0 && i < n_questions; i++)
      if (!hw_engine_check_topic (self->engine, caller, verb, grant->bus, grant->topics[i], error))
        return FALSE;
  return grant->next == NULL || check_grant (self, caller, grant->next, error);
}

static gboolean
is_maker (const HwCaller *caller, const Token *token)
{
  const HwStanding *maker = token->standing->issuer;

  return maker != NULL && g_strv_contains ((const char *const *) caller->standing->names,
                                           hw_standing_get_name (maker));
}

static gboolean
may_change (const HwCaller *caller, const Token *token)
{
  return caller->may_all ? !g_str_equal (token->name, OWN_NAME) : is_maker (caller, token);
}

static gboolean
check_undeclared (HwTokens *self, const char *name, GError **error)
{
  if (find_declared (self, name) == NULL)
    return TRUE;
  g_set_error (
    error, HW_ERROR, HW_ERROR_INVALID_NAME,
    "token \"%s\" is declared in the group [tokens] of the settings, and can only be changed there",
    name);
  return FALSE;
}

static gboolean
check_unused_name (HwTokens *self, const char *name, GError **error)
{
  if (g_tree_lookup (self->by_name, name) == NULL)
    return TRUE;
  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_NAME,
               "token \"%s\" already exists; revoke it or choose another name", name);
  return FALSE;
}

/* Returns: (transfer none) (nullable): the token @name, if @caller may change it now. */
static Token *
find_to_change (HwTokens *self, const HwCaller *caller, const char *name, GError **error)
{
  Token *token = g_tree_lookup (self->by_name, name);

  if (!hw_token_name_check (name, error) ||
      (token == NULL && !check_undeclared (self, name, error)))
    return NULL;
  if (token == NULL || !may_change (caller, token))
    g_set_error (error, HW_ERROR, HW_ERROR_INVALID_NAME,
                 "%s has no token named \"%s\" (see \"headway token list\")",
                 hw_standing_get_name (caller->standing), name);
  else if (token->is_saving)
    g_set_error (error, HW_ERROR, HW_ERROR_BUSY,
                 "the previous change to token \"%s\" is still being saved; try again", name);
  else
    return token;
  return NULL;
}

/* --- Changes --------------------------------------------------------------------------------- */

/* A change on its way to the disk. Each token has at most one. */
typedef struct
{
  HwTokens *tokens;  /* owned */
  Token *token;      /* borrowed: `is_saving` keeps it in the table */
  char *text;        /* owned, nullable: the new token; NULL: a revocation */
  Token *displaced;  /* borrowed, nullable: an expired token that goes once this one is saved */
  gboolean is_first; /* the disk has no earlier token of this name */
  HwCaller revoker;  /* owns its pointers; has no standing unless a caller revokes the token */
  char *name;        /* owned */
  HwTokenDone done;
  gpointer user_data;
} Change;

static void revoke_token (
  HwTokens *self, const HwCaller *caller, Token *token, HwTokenDone done, gpointer user_data);

/* A failure to save is in the journal, and the token that it leaves behind has expired. */
static void
ignore_outcome (const char *text, const GError *error, gpointer user_data)
{
}

static void
end_change (Change *self, const GError *error)
{
  self->done (error == NULL ? self->text : NULL, error, self->user_data);
  hw_caller_clear (&self->revoker);
  g_object_unref (self->tokens);
  g_free (self->name);
  g_free (self->text);
  g_free (self);
}

static void
on_cancelled (const GError *cause, gpointer user_data)
{
  Change *change = user_data;
  g_autoptr (GError) error = NULL;

  if (cause != NULL)
    g_set_error (&error, HW_ERROR, HW_ERROR_UNAVAILABLE,
                 "the token is revoked, but its scheduled events on a cluster bus may still be "
                 "published; cancel them with \"headway scheduled BUS --cancel-all "
                 "--owner=" HW_TOKEN_NAME_PREFIX "%s\": %s",
                 change->name, cause->message);
  end_change (change, error);
}

static void
tell_expiries (HwTokens *self)
{
  if (self->has_new_expiry)
    {
      GString *text = g_string_new ("0");

      for (GTreeNode *at = g_tree_node_first (self->by_name); at != NULL;
           at = g_tree_node_next (at))
        {
          const HwStanding *standing = ((Token *) g_tree_node_value (at))->standing;
          g_autofree char *identity = hw_standing_dup_token_identity (standing);

          if (standing->expires_us > 0)
            g_string_append_printf (text, " %s %" G_GINT64_FORMAT, identity, standing->expires_us);
        }
      g_free (self->expiries);
      self->expiries = g_string_free (text, FALSE);
      self->has_new_expiry = FALSE;
    }
  if (self->expiries != NULL && !self->engine->is_shut_down)
    hw_engine_tell_token_expiries (self->engine, self->expiries, self->expiries_version);
}

static void
on_saved (const GError *error, gpointer user_data)
{
  Change *change = user_data;
  HwTokens *self = change->tokens;
  const char *text = change->text;
  g_autofree char *owner = g_strconcat (HW_TOKEN_NAME_PREFIX, change->name, NULL);
  g_autoptr (GError) failure = NULL;
  Token *token = change->token;

  token->is_saving = FALSE;
  if (error != NULL)
    {
      end_token (self, token);
      g_set_error (&failure, HW_ERROR, HW_ERROR_UNAVAILABLE, "token \"%s\" %s: %s", token->name,
                   change->is_first ? "could not be saved"
                                    : "is no longer valid, but this could not be saved and a "
                                      "restart may restore it; try again",
                   error->message);
      g_warning ("%s", failure->message);
    }
  /* The store tries again by itself, and must not keep a token that nobody has got. */
  if (error != NULL && change->is_first)
    self->save (token->name, NULL, NULL, NULL, self->save_data);
  /* The name stays as long as the disk has it, so that a second try finds the token. */
  if (error != NULL ? change->is_first : text == NULL)
    g_tree_remove (self->by_name, token->name);
  if (change->displaced != NULL)
    change->displaced->is_saving = change->displaced->is_displaced = FALSE;
  if (change->displaced != NULL && error == NULL)
    revoke_token (self, NULL, change->displaced, ignore_outcome, NULL);
  if (error == NULL && text != NULL && !change->is_first)
    {
      self->expiries_version++;
      tell_expiries (self);
    }
  if (error == NULL && change->revoker.standing != NULL)
    hw_engine_cancel_token_events (self->engine, &change->revoker, owner, on_cancelled, change);
  else
    end_change (change, failure);
}

/* @names: (nullable). */
static GVariant *
save_names (char **names)
{
  return g_variant_new_maybe (G_VARIANT_TYPE_STRING_ARRAY,
                              names != NULL ? g_variant_new_strv ((const char *const *) names, -1)
                                            : NULL);
}

static char **
load_names (GVariant *record, gsize index)
{
  g_autoptr (GVariant) maybe = g_variant_get_child_value (record, index);
  g_autoptr (GVariant) names = g_variant_get_maybe (maybe);

  return names != NULL ? g_variant_dup_strv (names, NULL) : NULL;
}

/* Returns: (transfer full). */
static GVariant *
make_record (const Token *token)
{
  const HwStanding *maker = token->standing->issuer;

  return g_variant_ref_sink (
    g_variant_new ("(xxss^ast@mas@mas)", token->standing->expires_us, token->lifetime_us,
                   token->digest, token->rights, maker->names, token->standing->token_id,
                   save_names (maker->confirmed_names), save_names (maker->remaining_names)));
}

/* Takes the text of @wanted. */
static void
save_change (HwTokens *self, Change wanted)
{
  Change *change = g_memdup2 (&wanted, sizeof wanted);
  Token *token = change->token;
  g_autoptr (GVariant) record = make_record (token);

  change->tokens = g_object_ref (self);
  change->name = g_strdup (token->name);
  token->is_saving = TRUE;
  if (change->displaced != NULL)
    change->displaced->is_saving = change->displaced->is_displaced = TRUE;
  if (self->save != NULL)
    self->save (token->name, change->text != NULL ? record : NULL, on_saved, change,
                self->save_data);
  else
    on_saved (NULL, change);
}

static void
revoke_token (
  HwTokens *self, const HwCaller *caller, Token *token, HwTokenDone done, gpointer user_data)
{
  Change change = { .token = token, .done = done, .user_data = user_data };

  if (caller != NULL)
    hw_caller_copy (&change.revoker, caller);
  end_token (self, token);
  tell_journal (token->name, "revoked", caller);
  save_change (self, change);
}

/* --- Makers ---------------------------------------------------------------------------------- */

static gboolean
has_maker (const Token *token)
{
  return token->standing->issuer != NULL && token->standing->validity != HW_REVOKED;
}

static void
on_confirmed (GObject *source, GAsyncResult *result, gpointer user_data)
{
  g_autoptr (HwTokens) self = user_data;
  g_autoptr (GHashTable) table = g_task_propagate_pointer (G_TASK (result), NULL);
  gboolean has_change = FALSE;

  self->is_checking = FALSE;
  for (GTreeNode *at = g_tree_node_first (self->by_name); at != NULL; at = g_tree_node_next (at))
    {
      Token *token = g_tree_node_value (at);
      g_autoptr (GVariant) record = NULL;
      gboolean must_save;

      if (!has_maker (token) || self->engine->is_shut_down)
        continue;
      if (hw_maker_update (token->standing->issuer, table, &must_save))
        {
          has_change = must_save = TRUE;
          g_message (token->standing->issuer->remaining_names != NULL
                       ? "token %s: the user database lacks the account or a group of its maker"
                       : "token %s: the user database has all names of its maker again",
                     token->name);
        }
      if (must_save && self->save != NULL)
        self->save (token->name, record = make_record (token), NULL, NULL, self->save_data);
    }
  if (!has_change)
    return;
  hw_engine_set_rules (self->engine, self->engine->rights.decide, self->engine->rights.rules);
  sweep (self, TRUE);
}

void
hw_tokens_check_makers (HwTokens *self)
{
  g_autoptr (GHashTable) table = NULL;

  self->next_check_us = self->is_checking ? 0 : g_get_monotonic_time () + CHECK_US;
  if (self->is_checking)
    return;
  table = hw_accounts_new_table ();
  for (GTreeNode *at = g_tree_node_first (self->by_name); at != NULL; at = g_tree_node_next (at))
    if (has_maker (g_tree_node_value (at)))
      hw_maker_enter (((Token *) g_tree_node_value (at))->standing->issuer, table);
  self->is_checking = g_hash_table_size (table) > 0;
  if (self->is_checking)
    hw_accounts_confirm (g_steal_pointer (&table), on_confirmed, g_object_ref (self));
}

void
hw_tokens_tick (HwTokens *self)
{
  sweep (self, FALSE);
  tell_expiries (self);
  if (!self->is_checking && g_get_monotonic_time () >= self->next_check_us)
    hw_tokens_check_makers (self);
}

/* --- Creating and renewing ------------------------------------------------------------------- */

static int
compare_expiries (gconstpointer a, gconstpointer b)
{
  gint64 difference =
    (*(Token *const *) a)->standing->expires_us - (*(Token *const *) b)->standing->expires_us;

  return (difference > 0) - (difference < 0);
}

/* @expired: Token. Returns: (transfer none) (nullable): the longest expired that owns nothing. */
static Token *
find_dispensable (HwTokens *self, GPtrArray *expired)
{
  g_autoptr (GPtrArray) standings = g_ptr_array_new ();
  int index;

  g_ptr_array_sort (expired, compare_expiries);
  for (guint i = 0; i < expired->len; i++)
    g_ptr_array_add (standings, ((Token *) expired->pdata[i])->standing);
  index = expired->len > 0 ? hw_engine_find_unused_token (self->engine, standings) : -1;
  return index >= 0 ? expired->pdata[index] : NULL;
}

/* @displaced: (out) (transfer none) (nullable): at the limit, the token that has to make room. */
static gboolean
check_room (HwTokens *self, const HwCaller *caller, Token **displaced, GError **error)
{
  guint max = caller->may_all ? TOKENS_OF_OWNER_MAX : TOKENS_MAX;
  g_autoptr (GPtrArray) expired = g_ptr_array_new ();
  guint n = 0;

  for (GTreeNode *at = g_tree_node_first (self->by_name); at != NULL; at = g_tree_node_next (at))
    {
      Token *token = g_tree_node_value (at);

      if (!is_maker (caller, token) || token->is_displaced ||
          (token->is_saving && token->standing->validity == HW_REVOKED))
        continue;
      n++;
      if (!token->is_saving && token->standing->expires_us != 0 &&
          token->standing->expires_us <= g_get_real_time ())
        g_ptr_array_add (expired, token);
    }
  if (n < max)
    return TRUE;
  *displaced = find_dispensable (self, expired);
  if (*displaced == NULL)
    hw_set_error_with_limit (
      error, HW_ERROR_QUOTA_EXCEEDED, max,
      "%s already has %u tokens, and the limit is %u; revoke one first%s",
      hw_standing_get_name (caller->standing), n, max,
      expired->len > 0
        ? " (those that have expired may still own groups, reports or scheduled events)"
        : "");
  return *displaced != NULL;
}

/* Gives @token, (transfer full), its text and its expiry. */
static void
issue (HwTokens *self,
       const HwCaller *caller,
       Token *token,
       Token *displaced,
       HwTokenDone done,
       gpointer user_data)
{
  const Change change = {
    .token = token,
    .text = hw_token_generate (),
    .displaced = displaced,
    .is_first = g_tree_lookup (self->by_name, token->name) == NULL,
    .done = done,
    .user_data = user_data,
  };

  token->digest = hw_secret_digest (change.text);
  token->standing->expires_us =
    token->lifetime_us > 0 ? g_get_real_time () + token->lifetime_us : 0;
  put (self, token);
  tell_journal (token->name, change.is_first ? "made" : "renewed", caller);
  hw_tokens_check_makers (self);
  save_change (self, change);
}

void
hw_tokens_create (HwTokens *self,
                  const HwCaller *caller,
                  const char *name,
                  const char *rights,
                  const char *expires,
                  HwTokenDone done,
                  gpointer user_data)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (Token) token = NULL;
  Token *displaced = NULL;

  /* A named token must not have offspring that outlive it. */
  g_return_if_fail (caller->standing->proof == HW_PROOF_PROCESS ||
                    (caller->standing->proof == HW_PROOF_TOKEN && caller->may_all));

  if (hw_token_name_check (name, &error) &&
      hw_secret_check_length ("the permissions", rights, RIGHTS_LENGTH_MAX, &error))
    token = token_new (name, rights, caller->standing->names, &error);
  if (token != NULL)
    token->standing->token_id = (guint64) g_get_real_time ();
  if (token != NULL && hw_lifetime_parse (expires, &token->lifetime_us, &error) &&
      check_grant (self, caller, &token->standing->grant, &error) &&
      check_undeclared (self, name, &error) && check_unused_name (self, name, &error) &&
      check_room (self, caller, &displaced, &error))
    issue (self, caller, g_steal_pointer (&token), displaced, done, user_data);
  else
    done (NULL, error, user_data);
}

static void
renew_own (
  HwTokens *self, const HwCaller *caller, const char *expires, HwTokenDone done, gpointer user_data)
{
  g_autoptr (GError) error = NULL;
  g_autofree char *text = NULL;

  if (!caller->may_all)
    g_set_error_literal (&error, HW_ERROR, HW_ERROR_NOT_AUTHORIZED,
                         "only root and the user that runs headwayd can renew that user's token");
  else if (self->own_file == NULL)
    g_set_error_literal (&error, HW_ERROR, HW_ERROR_INVALID_NAME,
                         "this headwayd was started with --token-file or without tokens; to renew "
                         "the token, replace that file");
  else if (*expires != '\0')
    g_set_error_literal (&error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                         "only named tokens can have an expiry time");
  else
    text = hw_secret_write_token (self->own_file, &error);
  if (text != NULL)
    hw_tokens_set_own (self, text);
  done (text, error, user_data);
}

void
hw_tokens_renew (HwTokens *self,
                 const HwCaller *caller,
                 const char *name,
                 const char *expires,
                 HwTokenDone done,
                 gpointer user_data)
{
  g_autoptr (GError) error = NULL;
  Token *old, *token;

  if (g_str_equal (name, OWN_NAME))
    {
      renew_own (self, caller, expires, done, user_data);
      return;
    }
  old = find_to_change (self, caller, name, &error);
  if (old == NULL || !hw_lifetime_parse (expires, &old->lifetime_us, &error))
    {
      done (NULL, error, user_data);
      return;
    }
  token = token_new (name, old->rights,
                     (caller->may_all ? old->standing->issuer : caller->standing)->names, NULL);
  g_assert (token != NULL);
  hw_maker_inherit (token->standing->issuer, old->standing->issuer);
  token->lifetime_us = old->lifetime_us;
  token->standing->token_id = old->standing->token_id;
  issue (self, caller, token, NULL, done, user_data);
}

void
hw_tokens_revoke (
  HwTokens *self, const HwCaller *caller, const char *name, HwTokenDone done, gpointer user_data)
{
  g_autoptr (GError) error = NULL;
  Token *token = find_to_change (self, caller, name, &error);

  if (token == NULL)
    done (NULL, error, user_data);
  else
    revoke_token (self, caller, token, done, user_data);
}

gboolean
hw_tokens_count_scheduled (
  HwTokens *self, const HwCaller *caller, const char *name, guint *count, GError **error)
{
  const Token *token = find_to_change (self, caller, name, error);

  if (token != NULL)
    *count = hw_engine_count_scheduled (self->engine, token->standing);
  return token != NULL;
}

/* Returns: (transfer none) (nullable): the named token of @standing, or else that of headwayd's
 * user. */
static const Token *
find_signer (HwTokens *self, const HwStanding *standing)
{
  const char *name = standing->names[0];
  GHashTableIter iter;
  gpointer token;

  standing = hw_standing_get_token (standing);
  if (!standing->is_declared)
    return g_tree_lookup (self->by_name, g_str_has_prefix (name, HW_TOKEN_NAME_PREFIX)
                                           ? name + strlen (HW_TOKEN_NAME_PREFIX)
                                           : OWN_NAME);
  g_hash_table_iter_init (&iter, self->declared);
  while (g_hash_table_iter_next (&iter, NULL, &token))
    if (((Token *) token)->standing == standing)
      return token;
  return NULL;
}

gint64
hw_tokens_get_expiry_before (HwTokens *self, const HwCaller *caller, gint64 at_ms)
{
  const Token *token = caller->standing != NULL ? find_signer (self, caller->standing) : NULL;

  return token != NULL && token->standing->expires_us / 1000 <= at_ms
           ? token->standing->expires_us / 1000
           : 0;
}

GVariant *
hw_tokens_list (HwTokens *self, const HwCaller *caller)
{
  GVariantBuilder list;

  g_variant_builder_init (&list, G_VARIANT_TYPE ("a(sssx)"));
  for (GTreeNode *at = g_tree_node_first (self->by_name); at != NULL; at = g_tree_node_next (at))
    {
      const Token *token = g_tree_node_value (at);

      /* The time is cut to milliseconds, which is all that HTTP reports. */
      if (may_change (caller, token))
        g_variant_builder_add (&list, "(sssx)", token->name, token->rights,
                               hw_standing_get_name (token->standing->issuer),
                               token->standing->expires_us / 1000 * 1000);
    }
  return g_variant_builder_end (&list);
}

/* --- Tickets --------------------------------------------------------------------------------- */

char *
hw_tokens_issue_ticket (HwTokens *self,
                        const HwCaller *caller,
                        const char *bus,
                        const char *const *topics,
                        const char *origin,
                        const char *expires,
                        GError **error)
{
  return hw_tickets_issue (self->tickets, as_signer (find_signer (self, caller->standing)), caller,
                           bus, topics, origin, expires, error);
}

char *
hw_tokens_issue_page_ticket (HwTokens *self,
                             const HwCaller *caller,
                             gint64 lifetime_us,
                             GError **error)
{
  return hw_tickets_issue_for_page (self->tickets, as_signer (find_signer (self, caller->standing)),
                                    caller, lifetime_us, error);
}

char *
hw_tokens_prove (HwTokens *self, const char *stub, const char *challenge)
{
  return hw_tickets_prove (self->tickets, as_signer (g_tree_lookup (self->by_name, OWN_NAME)), stub,
                           challenge);
}

/* --- Construction ---------------------------------------------------------------------------- */

void
hw_tokens_restore (HwTokens *self, const char *name, GVariant *record)
{
  gboolean has_check = g_variant_is_of_type (record, G_VARIANT_TYPE (RECORD_TYPE));
  gboolean has_id = has_check || g_variant_is_of_type (record, G_VARIANT_TYPE (RECORD_TYPE_11));
  g_auto (GStrv) maker = NULL;
  const char *rights = NULL;
  Token *token = NULL;

  if (has_id || g_variant_is_of_type (record, G_VARIANT_TYPE (RECORD_TYPE_3)))
    {
      g_variant_get_child (record, 3, "&s", &rights);
      g_variant_get_child (record, 4, "^as", &maker);
    }
  if (maker != NULL && maker[0] != NULL && hw_token_name_check (name, NULL))
    token = token_new (name, rights, maker, NULL);
  if (token == NULL)
    {
      g_warning ("a stored token is corrupt and is no longer valid");
      return;
    }
  g_variant_get_child (record, 0, "x", &token->standing->expires_us);
  g_variant_get_child (record, 1, "x", &token->lifetime_us);
  g_variant_get_child (record, 2, "s", &token->digest);
  if (has_id)
    g_variant_get_child (record, 5, "t", &token->standing->token_id);
  if (has_check && !hw_maker_is_exempt (token->standing->issuer))
    {
      token->standing->issuer->confirmed_names = load_names (record, 6);
      token->standing->issuer->remaining_names = load_names (record, 7);
      token->standing->issuer->awaits_check = token->standing->issuer->confirmed_names != NULL;
    }
  put (self, token);
}

gboolean
hw_tokens_is_same_record (const char *first, const char *second)
{
  g_autoptr (GVariant) a = g_variant_parse (NULL, first, NULL, NULL, NULL);
  g_autoptr (GVariant) b = g_variant_parse (NULL, second, NULL, NULL, NULL);
  const char *digests[2] = { first, second };

  if (a != NULL && b != NULL && g_str_has_prefix (g_variant_get_type_string (a), "(xxs") &&
      g_str_has_prefix (g_variant_get_type_string (b), "(xxs"))
    {
      g_variant_get_child (a, 2, "&s", &digests[0]);
      g_variant_get_child (b, 2, "&s", &digests[1]);
    }
  return g_str_equal (digests[0], digests[1]);
}

static gboolean
revoke_undeclared (gpointer digest, gpointer value, gpointer wanted)
{
  Token *token = value;

  if (g_strcmp0 (g_hash_table_lookup (wanted, digest), token->name) == 0)
    return FALSE;
  token->standing->validity = HW_REVOKED;
  tell_journal (token->name, "revoked", NULL);
  return TRUE;
}

void
hw_tokens_declare (HwTokens *self, GHashTable *wanted)
{
  gboolean has_ended = g_hash_table_foreach_remove (self->declared, revoke_undeclared, wanted) > 0;
  GHashTableIter iter;
  gpointer digest, name;

  g_hash_table_iter_init (&iter, wanted);
  while (g_hash_table_iter_next (&iter, &digest, &name))
    if (!g_hash_table_contains (self->declared, digest))
      {
        Token *token = token_alloc (name, g_strconcat (HW_TOKEN_NAME_PREFIX, name, NULL));

        token->digest = g_strdup (digest);
        token->standing->is_declared = TRUE;
        g_hash_table_insert (self->declared, token->digest, token);
        if (g_tree_lookup (self->by_name, name) != NULL)
          g_message ("token \"%s\" is declared, but a token of that name was also created here; "
                     "both work, as different owners, until you revoke that one",
                     token->name);
      }
  sweep (self, has_ended);
}

void
hw_tokens_set_keys (HwTokens *self, const char *key, const char *page_key)
{
  hw_tickets_set_keys (self->tickets, key, page_key);
}

void
hw_tokens_set_own (HwTokens *self, const char *text)
{
  g_autoptr (Token) token = token_alloc (OWN_NAME, g_strdup_printf ("uid:%u", (guint) getuid ()));

  token->digest = hw_secret_digest (text);
  if (g_hash_table_contains (self->by_digest, token->digest))
    return;
  put (self, g_steal_pointer (&token));
  if (self->own_file != NULL)
    tell_journal (OWN_NAME, "renewed", NULL);
}

gboolean
hw_tokens_read_own (HwTokens *self, const char *path, GError **error)
{
  g_autofree char *text = hw_secret_ensure (path, NULL, error);

  if (text == NULL)
    return FALSE;
  hw_tokens_set_own (self, text);
  g_free (self->own_file);
  self->own_file = g_strdup (path);
  return TRUE;
}

static void
hw_tokens_finalize (GObject *object)
{
  HwTokens *self = HW_TOKENS (object);

  g_clear_handle_id (&self->timer_id, g_source_remove);
  hw_tickets_free (self->tickets);
  g_hash_table_unref (self->by_digest);
  g_hash_table_unref (self->declared);
  g_tree_unref (self->by_name);
  g_free (self->own_file);
  g_free (self->expiries);
  self->engine->find_token = NULL;
  g_object_unref (self->engine);
  G_OBJECT_CLASS (hw_tokens_parent_class)->finalize (object);
}

static void
hw_tokens_class_init (HwTokensClass *klass)
{
  G_OBJECT_CLASS (klass)->finalize = hw_tokens_finalize;
}

static int
compare_names (gconstpointer a, gconstpointer b, gpointer user_data)
{
  return strcmp (a, b);
}

static void
hw_tokens_init (HwTokens *self)
{
  self->by_name = g_tree_new_full (compare_names, NULL, NULL, (GDestroyNotify) token_free);
  self->by_digest = g_hash_table_new (g_str_hash, g_str_equal);
  self->expiries_version = 1;
  self->declared =
    g_hash_table_new_full (g_str_hash, g_str_equal, NULL, (GDestroyNotify) token_free);
}

HwTokens *
hw_tokens_new (HwEngine *engine, HwTokenSave save, gpointer user_data)
{
  HwTokens *self = g_object_new (HW_TYPE_TOKENS, NULL);
  g_autofree char *unknown = hw_token_generate ();

  self->engine = g_object_ref (engine);
  engine->find_token = find_token;
  engine->tokens = self;
  self->tickets = hw_tickets_new (engine);
  self->save = save;
  self->save_data = user_data;
  /* Without a token file, a token that nobody knows signs the tickets of local processes. */
  hw_tokens_set_own (self, unknown);
  return self;
}
