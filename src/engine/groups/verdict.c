/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/verdict.h"

#include "engine/groups/counters.h"
#include "engine/groups/receipt.h"
#include "engine/groups/setbacks.h"
#include "engine/groups/unmatched.h"

#include <string.h>

/* The numbers with which a baseline begins. An Entry for each group follows. */
enum
{
  EPOCH, /* a hash, which is never 0; see HW_BASELINE_UNKNOWN */
  NONCE,
  UNCLAIMED_HIGH,
  UNCLAIMED_LOW,
  DISCARDS, /* the token of unmatched.h; its lowest bit is set if a topic may concern the caller */
  N_HEADER_NUMBERS
};

typedef struct
{
  guint32 identity; /* differs for a later group of the same name */
  guint32 last_serial;
  guint32 loss_token;
} Entry;

static constexpr guint ENTRY_NUMBERS = sizeof (Entry) / sizeof (guint32);
static constexpr gsize NUMBER_DIGITS = 8;
static constexpr guint32 N_ROUNDS = 6;
/* A message names at most this many causes. */
static constexpr guint CAUSES_MAX = 8;

static_assert (HW_BASELINE_BYTES_MAX ==
               NUMBER_DIGITS * (N_HEADER_NUMBERS + HW_GROUPS_MAX * ENTRY_NUMBERS));

/* --- Baselines ------------------------------------------------------------------------------- */

static guint32 *
get_numbers (const HwBaseline *self)
{
  return &g_array_index (self, guint32, 0);
}

static guint32
hash_epoch (const HwGroups *groups)
{
  return g_str_hash (groups->log->epoch) | 1;
}

/* No job has the id 0, so this is not the signature of any receipt. */
static guint32
sign (const HwBaseline *self, const HwGroup *group, guint32 number)
{
  return (guint32) hw_receipt_sign (group->key, 0,
                                    (guint64) number << 32 | get_numbers (self)[NONCE]);
}

/* Encrypts a serial number with a Feistel network, or with @undoes decrypts it. A mere mask would
 * let a caller count the cancellations of others, by lowering the number until its verdict changes.
 */
static guint32
scramble (const HwBaseline *self, const HwGroup *group, guint32 serial, gboolean undoes)
{
  for (guint32 i = 1; i <= N_ROUNDS; i++)
    {
      guint32 step = undoes ? N_ROUNDS + 1 - i : i, shift = step % 2 * 16;
      guint32 half = serial >> shift & G_MAXUINT16;

      serial ^= (sign (self, group, step << 16 | half) & G_MAXUINT16) << (16 - shift);
    }
  return serial;
}

/* Gets how @group stood when the wait began. @entry: (out): zero for an unknown group. Returns:
 * whether the wait has seen the group. */
static gboolean
find_entry (const HwBaseline *self, const HwGroup *group, Entry *entry)
{
  guint32 identity = sign (self, group, 0);

  for (guint i = N_HEADER_NUMBERS; i < self->len; i += ENTRY_NUMBERS)
    if (get_numbers (self)[i] == identity)
      {
        memcpy (entry, get_numbers (self) + i, sizeof *entry);
        entry->last_serial = scramble (self, group, entry->last_serial, TRUE);
        return TRUE;
      }
  *entry = (Entry){};
  return FALSE;
}

static void
add_entry (HwBaseline *self, const HwGroup *group, const HwSetbacks *start)
{
  const Entry entry = { sign (self, group, 0), scramble (self, group, start->last_serial, FALSE),
                        start->loss_token };

  g_array_append_vals (self, &entry, ENTRY_NUMBERS);
}

/* Whether the caller may know the name of @topic, by its permissions. */
static gboolean
may_work (const HwVerdictScope *scope, const HwUnmatchedTopic *topic)
{
  return scope->caller.standing == NULL ||
         hw_rights_check_topic (scope->selection->rights, &scope->caller, HW_VERB_WORK,
                                scope->groups->log->name,
                                *topic->topic != '\0' ? topic->topic : NULL, NULL);
}

static gboolean
is_concerned (const HwVerdictScope *scope, const HwUnmatchedTopic *topic)
{
  return scope->selection != NULL &&
         (*topic->topic == '\0' || hw_selection_has_topic (scope->selection, topic->topic)) &&
         (may_work (scope, topic) || hw_unmatched_topic_is_of (topic, scope->caller.principal));
}

HwBaseline *
hw_baseline_new (const HwVerdictScope *scope)
{
  const HwUnmatched *unmatched = scope->groups->unmatched;
  guint32 header[N_HEADER_NUMBERS] = { hash_epoch (scope->groups), g_random_int (),
                                       [DISCARDS] = unmatched->discard_token << 1 };
  HwBaseline *self;

  for (guint i = 0; i < unmatched->topics->len && unmatched->is_of_queue; i++)
    if (is_concerned (scope, &g_array_index (unmatched->topics, HwUnmatchedTopic, i)))
      header[DISCARDS] |= 1;
  if (unmatched->is_of_queue && unmatched->reviewed_id < unmatched->end_id)
    header[DISCARDS] |= 1;
  self =
    g_array_append_vals (g_array_new (FALSE, FALSE, sizeof (guint32)), header, N_HEADER_NUMBERS);
  for (guint i = 0; i < scope->n_judged; i++)
    add_entry (self, scope->judged[i], scope->judged[i]->setbacks);
  return self;
}

void
hw_baseline_add_groups (HwBaseline *self, const HwVerdictScope *scope)
{
  for (guint i = 0; i < scope->n_judged && self->len * NUMBER_DIGITS < HW_BASELINE_BYTES_MAX; i++)
    if (!find_entry (self, scope->judged[i], &(Entry){}))
      add_entry (self, scope->judged[i], &(HwSetbacks){});
}

HwBaseline *
hw_baseline_parse (const char *text, GError **error)
{
  gsize length = strspn (text, "0123456789abcdef"), n = length / NUMBER_DIGITS;
  HwBaseline *self;

  if (text[length] != '\0' || length % NUMBER_DIGITS != 0 || n < N_HEADER_NUMBERS ||
      (n - N_HEADER_NUMBERS) % ENTRY_NUMBERS != 0)
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                           "invalid value for \"baseline\"; expected that of an earlier answer");
      return NULL;
    }
  self = g_array_set_size (g_array_new (FALSE, TRUE, sizeof (guint32)), (guint) n);
  for (gsize i = 0; i < length; i++)
    get_numbers (self)[i / NUMBER_DIGITS] =
      get_numbers (self)[i / NUMBER_DIGITS] << 4 | (guint32) g_ascii_xdigit_value (text[i]);
  return self;
}

char *
hw_baseline_print (const HwBaseline *self)
{
  GString *text = g_string_sized_new (self->len * NUMBER_DIGITS);

  for (guint i = 0; i < self->len; i++)
    g_string_append_printf (text, "%08x", get_numbers (self)[i]);
  return g_string_free (text, FALSE);
}

void
hw_baseline_set_unclaimed (HwBaseline *self, guint64 id)
{
  get_numbers (self)[UNCLAIMED_HIGH] = (guint32) (id >> 32);
  get_numbers (self)[UNCLAIMED_LOW] = (guint32) id;
}

static guint64
get_unclaimed (const HwBaseline *self)
{
  return (guint64) get_numbers (self)[UNCLAIMED_HIGH] << 32 | get_numbers (self)[UNCLAIMED_LOW];
}

char *
hw_group_dup_baseline (HwGroup *self)
{
  g_autoptr (GArray) baseline = hw_baseline_new (&(HwVerdictScope){ self->groups, &self, 1 });

  return hw_baseline_print (baseline);
}

/* --- Causes ---------------------------------------------------------------------------------- */

typedef struct
{
  const HwVerdictScope *scope;
  const HwBaseline *baseline;
  const char *bus;
  HwReply *reply;
  GString *message;
  guint n_causes;
} Judgment;

[[gnu::format (printf, 3, 4)]]
static void
add_cause (Judgment *self, HwWaitVerdict verdict, const char *format, ...)
{
  va_list arguments;

  self->reply->verdict = MAX (self->reply->verdict, verdict);
  if (++self->n_causes > CAUSES_MAX)
    return;
  g_string_append (self->message, self->message->len > 0 ? ". Also, " : "");
  va_start (arguments, format);
  g_string_append_vprintf (self->message, format, arguments);
  /* NOLINTNEXTLINE(clang-analyzer-security.VAList): it does not know the va_start() of C23 */
  va_end (arguments);
}

/* @group: (nullable): NULL for the events that wait for the first group. */
static gboolean
is_tracked (const Judgment *self, const HwGroup *group)
{
  const HwSelection *selection = self->scope->selection;

  return selection != NULL && g_ptr_array_find (selection->tracked, group, NULL);
}

/* Returns: whether the groups of the baseline are still there. */
static gboolean
judge_identity (Judgment *self)
{
  const HwVerdictScope *scope = self->scope;
  guint n_missing = (self->baseline->len - N_HEADER_NUMBERS) / ENTRY_NUMBERS;
  gboolean has_loss = FALSE;

  HW_FOR_EACH_GROUP (group, scope->groups)
    if (find_entry (self->baseline, group, &(Entry){}))
      {
        n_missing--;
        has_loss |= hw_setbacks_has_loss (group->setbacks);
      }
  /* The crash of a bus in memory changes its epoch too, and judge_losses() reports that. */
  if (get_numbers (self->baseline)[EPOCH] != hash_epoch (scope->groups) && !has_loss)
    add_cause (self, HW_WAIT_REPLACED,
               "bus \"%s\" was closed, replaced or restored, or went through a crash, so its jobs "
               "may not be done; see \"headway jobs %s\"",
               self->bus, self->bus);
  else if (n_missing > 0)
    {
      self->reply->is_group_replaced = TRUE;
      add_cause (self, HW_WAIT_REPLACED,
                 "a group of bus \"%s\" was deleted, so its jobs may not be done; see \"headway "
                 "group list %s\"",
                 self->bus, self->bus);
    }
  return self->reply->verdict != HW_WAIT_REPLACED;
}

static void
judge_failures (Judgment *self)
{
  const HwVerdictScope *scope = self->scope;
  gboolean is_whole_bus = scope->selection != NULL && scope->selection->is_whole_bus;
  g_autofree char *selector = is_whole_bus ? g_strdup_printf ("%s --state=failed", self->bus)
                                           : g_strdup_printf ("%s --state=failed --group=%s",
                                                              self->bus, scope->judged[0]->name);
  guint64 n = scope->n_own_failed;

  for (guint i = 0; i < scope->n_judged; i++)
    if (!is_tracked (self, scope->judged[i]))
      n += hw_group_count (scope->judged[i], HW_JOB_FAILED);
  self->reply->n_failed = n;
  if (n > 0)
    add_cause (self, HW_WAIT_FAILED,
               "%" G_GUINT64_FORMAT " %s failed; \"headway jobs %s\" shows %s; then run \"headway "
               "retry %s\" or \"headway cancel %s\"",
               n, n == 1 ? "job has" : "jobs have", self->bus, n == 1 ? "it" : "them", selector,
               selector);
}

/* @start: (nullable): how the group stood when the wait began. */
static void
judge_losses (Judgment *self, const HwGroup *group, const Entry *start)
{
  const HwSetbacks *setbacks = group->setbacks;
  g_autofree char *loss = NULL;

  if (setbacks->n_lost == 0)
    loss = g_strdup ("may have lost jobs");
  else if (is_tracked (self, group) || setbacks->has_unknown_loss)
    loss = g_strdup ("has lost jobs");
  else
    loss = g_strdup_printf ("has lost %" G_GUINT64_FORMAT " job%s", setbacks->n_lost,
                            setbacks->n_lost == 1 ? "" : "s");
  if (hw_setbacks_has_loss (setbacks))
    add_cause (self, HW_WAIT_LOST,
               "group \"%s\" of bus \"%s\" %s; to accept that, run: headway group discard %s %s",
               group->name, self->bus, loss, self->bus, group->name);
  else if (start != NULL && start->loss_token != setbacks->loss_token)
    add_cause (self, HW_WAIT_LOST,
               "group \"%s\" of bus \"%s\" may have lost jobs, whose loss was discarded meanwhile; "
               "see \"headway group list %s\"",
               group->name, self->bus, self->bus);
}

static void
judge_cancellations (Judgment *self, const HwGroup *group, const Entry *start)
{
  const HwPrincipal *principal = is_tracked (self, group) ? self->scope->caller.principal : NULL;

  if (hw_serial_is_after (hw_setbacks_get_last_cancelled (group->setbacks, principal),
                          start->last_serial))
    add_cause (self, HW_WAIT_CANCELLED,
               "jobs of group \"%s\" were cancelled or discarded meanwhile; \"headway jobs %s "
               "--state=cancelled\" shows them",
               group->name, self->bus);
}

/* Judges the event that was waiting for the first group when the wait began. Returns: FALSE if no
 * group has got it. */
static gboolean
judge_unclaimed (Judgment *self)
{
  guint64 id = get_unclaimed (self->baseline);
  gboolean is_skipped = FALSE;

  HW_FOR_EACH_GROUP (group, self->scope->groups)
    {
      if (group->start_id < id)
        return TRUE;
      is_skipped |= group->options.from == HW_FROM_NOW;
    }
  if (id > 0 && is_skipped)
    add_cause (self, HW_WAIT_UNMATCHED,
               "no group of bus \"%s\" has taken the events that were waiting, so they have not "
               "run; \"headway work\" starts a group for them",
               self->bus);
  else if (id > 0)
    add_cause (self, HW_WAIT_LOST,
               "bus \"%s\" has lost events that no worker had taken; a queue keeps them, see "
               "\"headway create --queue\"",
               self->bus);
  return id == 0;
}

/* Any group can discard the unmatched events of its bus. */
static const char *
name_a_group (const Judgment *self)
{
  return self->scope->n_judged > 0 ? self->scope->judged[0]->name : "GROUP";
}

/* Returns: FALSE if the first group has passed over topics that concern the caller. */
static gboolean
judge_topics (Judgment *self)
{
  const HwUnmatched *unmatched = self->scope->groups->unmatched;
  guint32 discards = get_numbers (self->baseline)[DISCARDS];
  gboolean had_events = get_unclaimed (self->baseline) > 0;
  g_autoptr (GString) names = g_string_new (NULL);

  for (guint i = 0; i < unmatched->topics->len && (unmatched->is_of_queue || had_events); i++)
    {
      const HwUnmatchedTopic *entry = &g_array_index (unmatched->topics, HwUnmatchedTopic, i);
      /* In a full list of principals, the topic may belong to others. */
      gboolean is_named =
        *entry->topic != '\0' &&
        (entry->n_principals < HW_UNMATCHED_PRINCIPALS_MAX || may_work (self->scope, entry));

      if (is_concerned (self->scope, entry))
        g_string_append_printf (names, "%s %s", names->len > 0 ? "," : ":",
                                is_named ? entry->topic : "…");
    }
  if (names->len > 0)
    add_cause (self, HW_WAIT_UNMATCHED,
               "no group of bus \"%s\" has taken some events that were waiting, so they have not "
               "run%s; start a group that takes them, or give them up with \"headway group discard "
               "%s %s\"",
               self->bus, g_str_equal (names->str, ": …") ? "" : names->str, self->bus,
               name_a_group (self));
  else if ((had_events || (discards & 1) != 0) && (discards & ~1u) != unmatched->discard_token << 1)
    add_cause (
      self, HW_WAIT_CANCELLED,
      "events of bus \"%s\" that no group had taken were discarded meanwhile; \"headway log "
      "%s\" shows the events",
      self->bus, self->bus);
  else
    return TRUE;
  return FALSE;
}

/* A caller that may not work learns nothing of the events of others, so only an event of its own
 * that was waiting at the start counts. */
static void
judge_idleness (Judgment *self)
{
  const HwGroups *groups = self->scope->groups;
  gboolean has_events = hw_log_get_first_id (groups->log) > 0 &&
                        groups->log->last_id > groups->unmatched->discarded_id &&
                        self->scope->selection->tracked->len == 0;

  if ((has_events || get_unclaimed (self->baseline) > 0) && !hw_groups_have_had_a_job (groups))
    add_cause (self, HW_WAIT_UNMATCHED,
               "no group of bus \"%s\" has had a job, although the bus has events; compare their "
               "topics and types with \"headway group list %s --json\", or give them up with "
               "\"headway group discard %s %s\"",
               self->bus, self->bus, self->bus, name_a_group (self));
}

/* @is_known: FALSE if the baseline does not say how the wait began. */
static void
judge_jobs (Judgment *self, gboolean is_known)
{
  const HwVerdictScope *scope = self->scope;

  judge_failures (self);
  for (guint i = 0; i < scope->n_judged; i++)
    {
      Entry start;

      find_entry (self->baseline, scope->judged[i], &start);
      judge_losses (self, scope->judged[i], is_known ? &start : NULL);
      if (is_known)
        judge_cancellations (self, scope->judged[i], &start);
    }
  if (scope->selection != NULL && scope->selection->is_whole_bus && judge_unclaimed (self) &&
      judge_topics (self))
    judge_idleness (self);
}

char *
hw_verdict_give (const HwVerdictScope *scope, const HwBaseline *baseline, HwReply *reply)
{
  Judgment self = { scope, baseline, scope->groups->log->name, reply, g_string_new (NULL) };
  gboolean is_known = get_numbers (baseline)[EPOCH] != 0;

  reply->verdict = is_known ? HW_WAIT_DONE : HW_WAIT_UNJUDGED;
  if (!is_known || judge_identity (&self))
    judge_jobs (&self, is_known);
  if (self.n_causes > CAUSES_MAX)
    g_string_append_printf (self.message, ". %u further causes are not shown",
                            self.n_causes - CAUSES_MAX);
  if (reply->verdict == HW_WAIT_DONE)
    g_string_append (self.message, "all jobs are done");
  if (reply->verdict == HW_WAIT_UNJUDGED)
    g_string_append (self.message, HW_NO_VERDICT_MESSAGE);
  reply->message = self.message->str;
  return g_string_free (self.message, FALSE);
}

char *
hw_verdict_rule_out (const HwVerdictScope *scope, HwReply *reply)
{
  g_autoptr (GArray) baseline = hw_baseline_new (scope);
  Judgment self = { scope, baseline, scope->groups->log->name, reply, g_string_new (NULL) };

  for (guint i = 0; i < scope->n_judged; i++)
    judge_losses (&self, scope->judged[i], NULL);
  if (scope->selection->is_whole_bus)
    judge_topics (&self);
  if (self.n_causes == 0)
    g_string_append (self.message, "no job is known to be missing");
  reply->message = self.message->str;
  return g_string_free (self.message, FALSE);
}
