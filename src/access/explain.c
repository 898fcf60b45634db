/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "access/explain.h"

#include "access/caller.h"
#include "access/rules.h"
#include "base/error.h"
#include "base/names.h"
#include "engine/event/topic.h"

#include <string.h>
#include <unistd.h>

#define TOKEN "token:"

static const struct
{
  const char *prefix;
  const char *proof;
} proofs[] = {
  { "app:", "identified by its sandbox; it has no other names" },
  { "unit:", "identified by its system unit" },
  { "uid:", "identified by the operating system" },
  { "prog:", "the user is identified by the operating system; the program name is only a label" },
};

/* Names of others are for those who may do everything. */
static gboolean
check_names (const HwCaller *caller, char **names, GError **error)
{
  for (guint i = 0; names[i] != NULL && !caller->may_all; i++)
    if (!g_strv_contains ((const char *const *) caller->standing->names, names[i]))
      {
        g_set_error (error, HW_ERROR, HW_ERROR_NOT_AUTHORIZED,
                     "%s is not allowed to query the permissions of others; only root and the user "
                     "that runs headwayd can",
                     caller->standing->names[0]);
        return FALSE;
      }
  return TRUE;
}

static gboolean
check_question (const char *verb, const char *bus, const char *topic, GError **error)
{
  if (hw_verb_names[hw_name_find (hw_verb_names, verb)] == NULL)
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                           "invalid verb; expected publish, subscribe, work, track or manage");
      return FALSE;
    }
  return hw_bus_name_check (bus, strlen (bus), error) &&
         (*topic == '\0' || hw_pattern_check (topic, strlen (topic), error));
}

/* Returns: (transfer full): who that is, and all rules for him. */
static char *
describe (const HwRules *rules, char **names)
{
  g_autofree char *lines = hw_rules_describe (rules, (const char *const *) names);
  g_autofree char *list = g_strjoinv (" ", names);
  GString *text = g_string_new (list);

  for (guint i = 0; i < G_N_ELEMENTS (proofs); i++)
    if (g_str_has_prefix (names[0], proofs[i].prefix))
      g_string_append_printf (text, ": %s", proofs[i].proof);
  if (hw_rules_is_owner ((const char *const *) names, (guint32) getuid ()))
    g_string_append (text, "\nmay do everything (root, or the user that runs headwayd)");
  else if (g_str_has_prefix (names[0], "app:"))
    g_string_append_printf (text, "\nmay do everything on the buses %s and %s.*", names[0] + 4,
                            names[0] + 4);
  if (*lines != '\0')
    g_string_append_printf (text, "\n%s", lines);
  return g_string_free (text, FALSE);
}

/* @token: (nullable). Returns: (transfer full). */
static char *
describe_token (const HwRules *rules, const char *who, const HwStanding *token)
{
  g_autofree char *lines = NULL;

  if (token == NULL || token->validity == HW_REVOKED)
    return g_strdup ("there is no such token; \"headway token list\" lists the existing ones");
  if (token->validity == HW_EXPIRED)
    return g_strdup_printf ("%s has expired; \"headway token renew\" replaces it", who);
  lines = hw_rules_describe (rules, (const char *const *) token->names);
  if (token->is_declared)
    return g_strdup_printf ("%s is declared, and has only the permissions of its rules\n%s", who,
                            lines);
  return g_strdup_printf ("%s has the permissions that \"headway token list\" shows, but never "
                          "more than its owner %s\n%s",
                          who, hw_standing_get_name (token->issuer), lines);
}

/* Returns: (transfer full): the decision in words. */
static char *
decide (HwEngine *engine,
        const HwCaller *caller,
        const char *verb,
        const char *bus,
        const char *topic,
        gboolean *is_allowed)
{
  g_autoptr (GError) refusal = NULL;

  *is_allowed = hw_engine_check_topic (engine, caller, (HwVerb) hw_name_find (hw_verb_names, verb),
                                       bus, *topic != '\0' ? topic : NULL, &refusal);
  if (!*is_allowed)
    return g_strconcat (refusal->message, "\n", NULL);
  return g_strdup_printf ("%s has the \"%s\" permission for %s on bus \"%s\"\n",
                          caller->standing->names[0], verb, *topic != '\0' ? topic : "all topics",
                          bus);
}

char *
hw_explain (HwEngine *engine,
            HwTokens *tokens,
            const HwCaller *asker,
            const char *who,
            const char *verb,
            const char *bus,
            const char *topic,
            gboolean *is_allowed,
            GError **error)
{
  g_autofree char *decision = NULL;
  g_autofree char *rules = NULL;
  g_auto (HwCaller) caller = { 0 };
  gboolean is_question, is_token;
  g_auto (GStrv) names = NULL;
  HwStanding *token;

  *is_allowed = TRUE;
  is_question = *verb != '\0' || *bus != '\0' || *topic != '\0';
  /* A ticket has the names of its creator, but not the permissions. */
  if (asker->standing == NULL || asker->standing->proof == HW_PROOF_TICKET)
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_NOT_AUTHORIZED,
                           "only a token or a local process can query permissions");
      return NULL;
    }
  if (*who == '\0' && g_str_has_prefix (asker->standing->names[0], TOKEN))
    who = asker->standing->names[0];
  names = *who != '\0' ? g_strsplit (who, " ", -1) : g_strdupv (asker->standing->names);
  is_token = g_str_has_prefix (who, TOKEN) && !g_str_equal (who, TOKEN);
  token = is_token ? hw_tokens_lookup (tokens, who + strlen (TOKEN)) : NULL;
  if (asker->standing->is_declared && g_str_equal (who, asker->standing->names[0]))
    token = asker->standing;
  /* Rules may name a token that nobody has made. Such a caller has no standing, and no right. */
  if (token != NULL || !is_token)
    caller.standing = is_token ? hw_standing_ref (token) : hw_standing_new (g_strdupv (names));
  if (!check_names (asker,
                    token != NULL && token != asker->standing && !token->is_declared
                      ? token->issuer->names
                      : names,
                    error) ||
      (is_question && !check_question (verb, bus, topic, error)))
    return NULL;
  if (is_question)
    decision = decide (engine, &caller, verb, bus, topic, is_allowed);
  rules = is_token ? describe_token (engine->rights.rules, who, token)
                   : describe (engine->rights.rules, names);
  return g_strchomp (g_strconcat (decision != NULL ? decision : "", rules, NULL));
}
