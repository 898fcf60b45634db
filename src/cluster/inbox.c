/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/inbox.h"

#include "base/clock.h"
#include "base/error.h"

#define LOG_INTERVAL_US ((gint64) 60 * G_USEC_PER_SEC)

/* A row on its way into the log. */
typedef struct
{
  HwLeader *leader; /* owned */
  guint n_terms;
  guint place; /* in the answer, from 1 */
} Row;

HwQuery *
hw_inbox_ask (HwLeader *leader)
{
  HwInbox *self = &leader->inbox;
  HwLog *log = leader->member->log;
  HwQuery *query;

  if (!self->is_wanted || self->n_publishing > 0 || leader->step != HW_LEADER_LEADING ||
      leader->member->step != HW_MEMBER_FOLLOWING || log->bus->is_closing)
    return NULL;
  self->is_wanted = FALSE;
  query = hw_query_new (HW_QUERY_FETCH_INBOX, log);
  hw_query_add (query, self->next != NULL ? self->next : "");
  hw_query_add_number (query, leader->member->machine->engine->limits.event_max_bytes);
  return query;
}

static void
set_aside (HwLeader *leader, const char *name, const GError *error)
{
  HwInbox *self = &leader->inbox;
  const char *word = hw_error_table[error->code].word;

  hw_leader_put_record (leader, name, g_strdup_printf ("%s: %s", word, error->message));
  hw_leader_commit (leader, NULL, NULL);
  self->is_wanted = TRUE;
  if (g_get_monotonic_time () < self->next_log_us)
    return;
  self->next_log_us = g_get_monotonic_time () + LOG_INTERVAL_US;
  g_warning ("a row in the inbox of bus \"%s\" was set aside with the error %s; the table "
             "headway.inbox has the reason",
             leader->member->log->name, word);
}

static gboolean
is_blocked (const HwInbox *self, const HwPrincipal *principal, guint place)
{
  guint first = GPOINTER_TO_UINT (g_hash_table_lookup (self->blocked, principal));

  return first > 0 && place >= first;
}

/* The later rows of the principal would overtake the one that has to wait. */
static void
block (HwInbox *self, HwPrincipal *principal, guint place)
{
  if (!is_blocked (self, principal, place))
    g_hash_table_insert (self->blocked, hw_principal_ref (principal), GUINT_TO_POINTER (place));
}

static gboolean
is_wanted (HwBatch *batch, HwLog *log)
{
  const Row *row = batch->user_data;

  return row->n_terms == row->leader->n_terms &&
         !is_blocked (&row->leader->inbox, hw_batch_get_principal (batch), row->place);
}

static void
on_published (HwBatch *batch, const GError *error, gpointer user_data)
{
  g_autofree Row *row = user_data;
  g_autoptr (HwLeader) leader = row->leader;
  HwInbox *self = &leader->inbox;

  self->n_publishing--;
  if (row->n_terms != leader->n_terms || leader->member->step == HW_MEMBER_GONE)
    return;
  if (error == NULL)
    self->is_wanted |= !batch->is_skipped;
  else if (hw_error_is_temporary (error))
    block (self, hw_batch_get_principal (batch), row->place);
  else
    set_aside (leader, batch->ends_record, error);
  hw_machine_wake (leader->member->machine);
}

/* Returns: (transfer full) (nullable). */
static HwEvent *
make_event (HwEngine *engine, const HwAnswer *answer, GError **error)
{
  g_auto (GStrv) words = g_strsplit (answer->text, " ", 3);
  HwPublication publication = { .data = answer->data, .data_length = answer->length };
  g_autoptr (HwPrincipal) principal = NULL;

  if (answer->number > engine->limits.event_max_bytes)
    {
      hw_set_error_with_limit (error, HW_ERROR_TOO_LARGE, (gint64) engine->limits.event_max_bytes,
                               "the data is %" G_GUINT64_FORMAT
                               " bytes long; the limit is %" G_GUINT64_FORMAT
                               " bytes (setting event-max-bytes)",
                               answer->number, engine->limits.event_max_bytes);
      return NULL;
    }
  publication.topic = words[2];
  publication.type = words[1];
  publication.principal = principal =
    *words[0] != '\0' ? hw_principal_table_intern (engine->principals, words[0], error)
                      : hw_principal_ref (engine->principals->system);
  return principal != NULL
           ? hw_event_new (&publication, engine->limits.event_max_bytes, hw_clock_now (), error)
           : NULL;
}

/* The database has checked the permission, and each role has the rate limits of an account. */
static void
publish (HwLeader *leader, const HwAnswer *answer)
{
  HwEngine *engine = leader->member->machine->engine;
  HwBus *bus = leader->member->log->bus;
  g_autofree char *account = g_strconcat ("sql:", answer->facts, NULL);
  g_autoptr (HwBatch) batch = hw_batch_new (1, on_published, NULL);
  g_autoptr (GError) error = NULL;
  guint place = (guint) answer->next;
  HwEvent *event = make_event (engine, answer, &error);
  HwCaller caller = { hw_account_of_name (account), event != NULL ? event->principal : NULL, NULL,
                      TRUE };

  batch->ends_record = g_strdup_printf (" inbox %" G_GUINT64_FORMAT, answer->id);
  if (event == NULL)
    {
      set_aside (leader, batch->ends_record, error);
      return;
    }
  hw_batch_add (batch, event);
  if (is_blocked (&leader->inbox, event->principal, place))
    return;
  if (hw_engine_get_wait_us (engine, &caller, bus, batch, hw_clock_now ()) > 0)
    {
      block (&leader->inbox, event->principal, place);
      return;
    }
  batch->user_data =
    g_memdup2 (&(Row){ g_rc_box_acquire (leader), leader->n_terms, place }, sizeof (Row));
  batch->is_wanted = is_wanted;
  leader->inbox.n_publishing++;
  hw_engine_publish (engine, &caller, bus, g_steal_pointer (&batch), hw_clock_now ());
}

/* Rows that have to wait are tried again after the next look at the inboxes. */
void
hw_inbox_take_answer (HwLeader *leader, const PGresult *result)
{
  HwInbox *self = &leader->inbox;
  HwAnswer more = { result, "more" };

  if (leader->step != HW_LEADER_LEADING || leader->member->step != HW_MEMBER_FOLLOWING)
    return;
  hw_answer_next (&more);
  self->is_wanted |= self->next != NULL && !hw_answer_has (result, "row") && more.text == NULL;
  g_free (self->next);
  self->next = g_strdup (more.text);
  g_hash_table_remove_all (self->blocked);
  for (HwAnswer at = { result, "row" }; hw_answer_next (&at);)
    publish (leader, &at);
}
