/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/ingester.h"

#include "base/clock.h"
#include "base/error.h"

#define LOG_INTERVAL_US ((gint64) 60 * G_USEC_PER_SEC)

/* The rows of one principal from one answer. No further ones are taken until all have ended. */
typedef struct
{
  const char *name; /* borrowed: its key in `lanes` */
  guint n_rows;
  guint blocked_from; /* later rows would overtake one that has to wait */
  gboolean is_filling;
  gboolean has_progress;
} Lane;

typedef struct
{
  HwLeader *leader; /* owned */
  Lane *lane;       /* borrowed */
  guint n_terms;
  guint place; /* in the answer */
} Row;

void
hw_ingester_wake (HwLeader *leader)
{
  leader->ingester.is_wanted = TRUE;
  if (leader->term != NULL)
    hw_member_wake (leader->member);
}

HwQuery *
hw_ingester_ask (HwLeader *leader)
{
  HwIngester *self = &leader->ingester;
  HwLog *log = leader->member->log;
  HwQuery *query;

  if (!self->is_wanted || leader->step != HW_LEADER_LEADING ||
      leader->member->step != HW_MEMBER_FOLLOWING || log->bus->is_closing)
    return NULL;
  self->is_wanted = FALSE;
  query = hw_query_new (HW_QUERY_FETCH_INBOX, log);
  hw_query_add (query, self->next != NULL ? self->next : "");
  hw_query_add_number (query, leader->member->machine->engine->limits.event_max_bytes);
  return query;
}

/* --- The end of a row ------------------------------------------------------------------------ */

/* Rows that have to wait are tried again after the next look at the inboxes. */
static void
review_lane (HwLeader *leader, Lane *lane)
{
  if (lane->n_rows > 0 || lane->is_filling)
    return;
  if (lane->has_progress)
    hw_ingester_wake (leader);
  g_hash_table_remove (leader->ingester.lanes, lane->name);
}

/* @error: (nullable): the row is still there. */
static void
end_row (const GError *error, gpointer user_data)
{
  g_autofree Row *self = user_data;

  self->lane->n_rows--;
  if (error != NULL)
    self->lane->blocked_from = MIN (self->lane->blocked_from, self->place);
  self->lane->has_progress |= self->place < self->lane->blocked_from;
  review_lane (self->leader, self->lane);
  hw_leader_unref (self->leader);
}

static void
set_aside (Row *self, const char *name, const GError *error)
{
  HwLeader *leader = self->leader;
  const char *word = hw_error_table[error->code].word;

  hw_leader_put_record (leader, name, g_strdup_printf ("%s: %s", word, error->message));
  hw_leader_commit (leader, end_row, self);
  if (g_get_monotonic_time () < leader->ingester.next_log_us)
    return;
  leader->ingester.next_log_us = g_get_monotonic_time () + LOG_INTERVAL_US;
  g_warning ("a row in the inbox of bus \"%s\" was set aside with the error %s; the table "
             "headway.inbox has the reason",
             leader->member->log->name, word);
}

static gboolean
is_wanted (HwBatch *batch, HwLog *log)
{
  const Row *self = batch->user_data;

  return self->n_terms == self->leader->n_terms && self->place < self->lane->blocked_from;
}

static void
on_published (HwBatch *batch, const GError *error, gpointer user_data)
{
  Row *self = user_data;

  if (error != NULL && !hw_error_is_temporary (error) && self->n_terms == self->leader->n_terms)
    set_aside (self, batch->ends_record, error);
  else
    end_row (error, self);
}

/* --- Publishing ------------------------------------------------------------------------------ */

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
publish (HwLeader *leader, Lane *lane, const HwAnswer *answer)
{
  HwEngine *engine = leader->member->machine->engine;
  HwBus *bus = leader->member->log->bus;
  g_autofree char *account = g_strconcat ("sql:", answer->facts, NULL);
  g_autoptr (GError) error = NULL;
  HwEvent *event = make_event (engine, answer, &error);
  HwCaller caller = { hw_account_of_name (account), event != NULL ? event->principal : NULL, NULL,
                      TRUE };
  Row *row = g_new (Row, 1);
  HwBatch *batch = hw_batch_new (1, on_published, row);
  gint64 wait_us;

  *row = (Row){ g_rc_box_acquire (leader), lane, leader->n_terms, (guint) answer->next };
  lane->n_rows++;
  batch->ends_record = g_strdup_printf (" inbox %" G_GUINT64_FORMAT, answer->id);
  batch->is_wanted = is_wanted;
  if (event == NULL)
    {
      hw_batch_finish (batch, error);
      return;
    }
  hw_batch_add (batch, event);
  wait_us = hw_engine_get_wait_us (engine, &caller, bus, batch, hw_clock_now ());
  if (wait_us == 0 || wait_us == HW_RATE_NEVER)
    {
      hw_engine_publish (engine, &caller, bus, batch, hw_clock_now ());
      return;
    }
  lane->blocked_from = row->place;
  hw_batch_finish (batch, NULL);
}

/* Returns: (nullable): NULL if rows of that principal are still in progress. */
static Lane *
open_lane (HwIngester *self, const char *name)
{
  Lane *lane;

  if (g_hash_table_contains (self->lanes, name))
    return NULL;
  lane = g_new (Lane, 1);
  *lane = (Lane){ g_strdup (name), 0, G_MAXUINT, TRUE };
  g_hash_table_insert (self->lanes, (char *) lane->name, lane);
  return lane;
}

void
hw_ingester_take_answer (HwLeader *leader, const PGresult *result)
{
  HwIngester *self = &leader->ingester;
  HwAnswer more = { result, "more" }, at = { result, "row" };
  gboolean has_row = hw_answer_next (&at);

  if (leader->step != HW_LEADER_LEADING || leader->member->step != HW_MEMBER_FOLLOWING)
    return;
  hw_answer_next (&more);
  self->is_wanted |= self->next != NULL && !has_row && more.text == NULL;
  g_free (self->next);
  self->next = g_strdup (more.text);
  while (has_row)
    {
      g_autofree char *prefix = g_strndup (at.text, strcspn (at.text, " ") + 1);
      Lane *lane = open_lane (self, prefix);

      for (; has_row && g_str_has_prefix (at.text, prefix); has_row = hw_answer_next (&at))
        if (lane != NULL && lane->blocked_from == G_MAXUINT)
          publish (leader, lane, &at);
      if (lane == NULL)
        continue;
      lane->is_filling = FALSE;
      review_lane (leader, lane);
    }
}
