/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "access/rules.h"

#include "base/error.h"
#include "base/limits.h"
#include "base/names.h"
#include "engine/event/topic.h"

#include <string.h>

#define EVERYONE "everyone"

typedef struct
{
  char *place; /* owned */
  char *text;  /* owned */
  char *who;   /* owned */
  HwGrant grant;
} Rule;

struct _HwRules
{
  guint32 owner;
  gboolean is_stale;
  GArray *list; /* owned: Rule */
};

/* The beginnings of names that rules can have. */
static const char *const kinds[] = { "app:", "unit:", "uid:", "token:", "user:", "group:" };

/* --- Life ----------------------------------------------------------------------------------- */

static void
rule_clear (gpointer data)
{
  Rule *rule = data;

  g_free (rule->place);
  g_free (rule->text);
  g_free (rule->who);
  hw_grant_clear (&rule->grant);
}

HwRules *
hw_rules_new (guint32 owner)
{
  HwRules *self = g_new0 (HwRules, 1);

  self->owner = owner;
  self->list = g_array_new (FALSE, TRUE, sizeof (Rule));
  g_array_set_clear_func (self->list, rule_clear);
  return self;
}

void
hw_rules_free (HwRules *self)
{
  g_array_unref (self->list);
  g_free (self);
}

/* --- One line ------------------------------------------------------------------------------- */

static gboolean
refuse (GError **error, const char *word, const char *reason)
{
  g_autofree char *shown = g_utf8_make_valid (word, -1);

  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION, "\"%s\" %s", shown, reason);
  return FALSE;
}

static gboolean
parse_who (Rule *rule, const char *word, GError **error)
{
  const char *colon = strchr (word, ':');
  const char *name = colon != NULL ? colon + 1 : "";

  if (g_str_has_prefix (word, "prog:"))
    return refuse (error, word,
                   "is a label that any program can give itself, so no rule can have it");
  if (colon == NULL ? !g_str_equal (word, EVERYONE) : *name == '\0')
    return refuse (error, word,
                   "is nobody, it takes everyone or a name with app:, unit:, uid:, user:, group: "
                   "or token: in front");
  if (g_str_has_prefix (word, "uid:") && name[strspn (name, "0123456789")] != '\0')
    return refuse (error, word, "has no number, for a name it takes user:");
  for (guint i = 0; colon != NULL; i++)
    {
      if (i == G_N_ELEMENTS (kinds))
        return refuse (error, word,
                       "has an unknown beginning, it takes app:, unit:, uid:, user:, group: or "
                       "token:");
      if (g_str_has_prefix (word, kinds[i]))
        break;
    }
  rule->who = g_strdup (word);
  return hw_principal_check (word, strlen (word), error);
}

static gboolean
parse_verbs (HwGrant *grant, const char *word, GError **error)
{
  g_auto (GStrv) verbs = g_strsplit (word, ",", -1);

  for (guint i = 0; verbs[i] != NULL; i++)
    {
      guint verb = hw_name_find (hw_verb_names, verbs[i]);

      if (hw_verb_names[verb] == NULL)
        return refuse (error, verbs[i],
                       "is no verb, it takes publish, subscribe and manage, with commas between");
      grant->verbs |= 1u << verb;
    }
  return TRUE;
}

static gboolean
parse_bus (HwGrant *grant, const char *word, GError **error)
{
  grant->bus = g_strdup (word);
  return g_str_equal (word, "*") ||
         hw_bus_name_check (word, strlen (word) - (g_str_has_suffix (word, "*") ? 1 : 0), error);
}

/* The words of a comment behind a rule would be topics that the rule allows. */
static gboolean
check_topic (const char *word, GError **error)
{
  if (*word == '#')
    return refuse (error, word, "begins a comment, which needs a line of its own");
  return hw_pattern_check (word, strlen (word), error);
}

/* @words: at least two. */
static gboolean
parse_grant (HwGrant *grant, char **words, GError **error)
{
  if (!parse_verbs (grant, words[0], error) || !parse_bus (grant, words[1], error))
    return FALSE;
  grant->topics = g_strdupv (words + 2);
  for (guint i = 0; grant->topics[i] != NULL; i++)
    if (!check_topic (grant->topics[i], error))
      return FALSE;
  if (grant->topics[0] != NULL && (grant->verbs & 1u << HW_VERB_MANAGE) != 0)
    return refuse (error, hw_verb_names[HW_VERB_MANAGE],
                   "is about a whole bus and takes no topics, so it needs a rule of its own");
  return TRUE;
}

/* @form: names the @least words. Returns: (transfer full) (nullable). */
static char **
split_words (const char *text, guint least, const char *form, GError **error)
{
  g_auto (GStrv) parts = g_strsplit_set (text, " \t", -1);
  g_autoptr (GStrvBuilder) builder = g_strv_builder_new ();
  g_auto (GStrv) words = NULL;

  for (guint i = 0; parts[i] != NULL; i++)
    if (*parts[i] != '\0')
      g_strv_builder_add (builder, parts[i]);
  words = g_strv_builder_end (builder);
  if (g_strv_length (words) >= least)
    return g_steal_pointer (&words);
  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
               "a rule has at least %u words, %s, and this one has %u", least, form,
               g_strv_length (words));
  return NULL;
}

gboolean
hw_rules_parse_grant (const char *text, HwGrant *grant, GError **error)
{
  g_auto (GStrv) words = split_words (text, 2, "VERBS BUS", error);

  return words != NULL && parse_grant (grant, words, error);
}

gboolean
hw_rules_add (HwRules *self, const char *place, const char *text, GError **error)
{
  g_auto (GStrv) words = split_words (text, 3, "WHO VERBS BUS", error);
  Rule rule = { 0 };

  if (words == NULL || !parse_who (&rule, words[0], error) ||
      !parse_grant (&rule.grant, words + 1, error))
    {
      rule_clear (&rule);
      return FALSE;
    }
  rule.place = g_strdup (place);
  rule.text = g_strstrip (g_strdup (text));
  g_array_append_val (self->list, rule);
  return TRUE;
}

/* --- Decisions ------------------------------------------------------------------------------ */

/* `everyone` means local processes. A token that was made to read must not write by such a rule. */
static gboolean
is_for (const Rule *rule, const char *const *names)
{
  if (g_str_equal (rule->who, EVERYONE))
    return names[0] != NULL && !g_str_has_prefix (names[0], "token:");
  return g_strv_contains (names, rule->who);
}

/* A sandboxed application has no user among its names. */
static gboolean
is_user (const char *const *names, guint32 uid)
{
  g_autofree char *name = g_strdup_printf ("uid:%u", uid);

  return g_strv_contains (names, name);
}

gboolean
hw_rules_is_owner (const char *const *names, guint32 owner)
{
  return is_user (names, 0) || is_user (names, owner);
}

/* The buses of the application ID are ID and ID.* */
static gboolean
is_own_bus (const char *const *names, const char *bus)
{
  const char *id = names[0] != NULL && g_str_has_prefix (names[0], "app:") ? names[0] + 4 : NULL;
  gsize length = id != NULL ? strlen (id) : 0;

  return id != NULL && strncmp (bus, id, length) == 0 &&
         (bus[length] == '\0' || bus[length] == '.');
}

void
hw_rules_decide (gconstpointer data,
                 const char *const *names,
                 HwVerb verb,
                 const char *bus,
                 guint32 maker,
                 HwReach *reach)
{
  const HwRules *self = data;

  *reach = (HwReach){ .is_all = hw_rules_is_owner (names, self->owner) ||
                                (maker < HW_ACCOUNT_OF_NAMES && is_user (names, maker)) ||
                                is_own_bus (names, bus) };
  for (guint i = 0; i < self->list->len && !reach->is_all; i++)
    {
      const Rule *rule = &g_array_index (self->list, Rule, i);

      if ((rule->grant.verbs & 1u << verb) != 0 && is_for (rule, names))
        hw_grant_widen (&rule->grant, verb, bus, reach);
    }
}

void
hw_rules_mark_stale (HwRules *self)
{
  self->is_stale = TRUE;
}

gboolean
hw_rules_mention (const HwRules *self, const char *const *names)
{
  for (guint i = 0; i < self->list->len; i++)
    if (is_for (&g_array_index (self->list, Rule, i), names))
      return TRUE;
  return FALSE;
}

guint
hw_rules_get_size (const HwRules *self)
{
  return self->list->len;
}

char *
hw_rules_describe (const HwRules *self, const char *const *names)
{
  GString *lines = g_string_new (NULL);

  for (guint i = 0; i < self->list->len; i++)
    {
      const Rule *rule = &g_array_index (self->list, Rule, i);

      if (is_for (rule, names))
        g_string_append_printf (lines, "%s: %s\n", rule->place, rule->text);
    }
  if (self->is_stale)
    g_string_append (lines, "the last change of the settings has a mistake, so the old rules still "
                            "hold; the journal of headwayd names it\n");
  return g_string_free (lines, FALSE);
}
