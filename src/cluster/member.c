/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/member.h"

#include "base/clock.h"
#include "base/digits.h"
#include "base/error.h"
#include "cluster/migration.h"
#include "cluster/topics.h"
#include "engine/timed/timed.h"

#include <stdio.h>
#include <string.h>

/* An append takes no further batch once its events weigh so much. */
#define APPEND_BYTES (1024 * 1024)

/* A member fetches no further events while the bus has so many bytes left to publish. */
#define UNPUBLISHED_MAX (1024 * 1024)

/* A member that the database turns away asks again after this time. */
#define PAUSE_US (200 * 1000)

#define FULL_RETRY_MS 500

/* An append that has to wait for the leader is repeated at this interval, and for this long. */
#define BEHIND_PAUSE_US (20 * 1000)
#define BEHIND_US       (15 * G_USEC_PER_SEC)

#define IS_MOVING "another machine is moving the bus"

/* Follows the options of a bus in the database. Versions before 0.6 ignore it. */
#define ORIGIN_WORD " origin="

/* The row of kind `bus` in an answer. */
typedef struct
{
  char state[16];
  char epoch[HW_EPOCH_MAX + 1];
  guint64 start_id;
  guint64 origin_id;
  guint64 first_id;
  guint64 last_id;
  guint64 bytes;
  gint64 first_us;
  HwBusOptions options;
} SharedBus;

/* --- Construction ---------------------------------------------------------------------------- */

void
hw_member_wake (HwMember *self)
{
  hw_member_activate (self);
  if (self->step != HW_MEMBER_GONE)
    hw_machine_wake (self->machine);
}

static void
wake (gpointer self)
{
  hw_member_wake (self);
}

HwMember *
hw_member_new (HwMachine *machine, HwLog *log, HwMemberStep step)
{
  HwMember *self = g_rc_box_new0 (HwMember);

  self->machine = machine;
  self->log = hw_log_ref (log);
  self->step = step;
  self->last_id = self->saved_id = log->last_id;
  self->must_jump = TRUE;
  self->sender = g_uuid_string_random ();
  hw_log_reader_init (&self->reader, log, wake, self);
  wake (self);
  return self;
}

static void
clear_row (HwLeaderRow *row)
{
  g_free (row->session);
  g_free (row->term);
  g_free (row->backlogs);
}

static void
member_clear (gpointer data)
{
  HwMember *self = data;

  clear_row (&self->row);
  hw_log_unref (self->log);
  g_free (self->sender);
}

void
hw_member_unref (HwMember *self)
{
  g_rc_box_release_full (self, member_clear);
}

/* The local store opens a new bus once it has its record. */
static void
save_locally (HwMember *self)
{
  self->saved_id = self->log->last_id;
  hw_store_reserve (self->machine->local, self->log, HW_ID_MAX);
}

void
hw_member_save (HwMember *self)
{
  if (self->step == HW_MEMBER_FOLLOWING && self->saved_id != self->log->last_id)
    save_locally (self);
}

/* --- The leader ------------------------------------------------------------------------------ */

GError *
hw_machine_new_outdated_error (void)
{
  return g_error_new_literal (HW_ERROR, HW_ERROR_NOT_SUPPORTED,
                              "queues, groups and scheduled events on a cluster bus need a newer "
                              "schema; " HW_MIGRATION_ADVICE);
}

gboolean
hw_machine_check_calendars (const HwMachine *self, GError **error)
{
  return self->revision >= HW_SCHEMA_REVISION_CALENDARS ||
         HW_REFUSE (error, HW_ERROR_NOT_SUPPORTED,
                    "calendar events on a cluster bus need a newer schema; " HW_MIGRATION_ADVICE);
}

void
hw_member_take_leader (HwMember *self, const PGresult *result)
{
  HwAnswer at = { result, "leader" };
  g_auto (GStrv) words =
            result != NULL && hw_answer_next (&at) ? g_strsplit (at.text, " ", 3) : NULL;
  gboolean has_leader = words != NULL && g_strv_length (words) == 3;
  const char *backlogs = has_leader && at.length > 0 ? at.data : NULL;
  HwLog *log = self->log;

  if (g_strcmp0 (backlogs, self->row.backlogs) != 0)
    {
      g_clear_pointer (&log->cluster.backlogs, g_variant_unref);
      log->cluster.unshared_id = 0;
      if (backlogs != NULL)
        log->cluster.backlogs =
          g_variant_parse (G_VARIANT_TYPE (HW_BACKLOGS_TYPE), backlogs, NULL, NULL, NULL);
    }
  self->has_had_leader |= has_leader;
  clear_row (&self->row);
  g_free (log->cluster.leader);
  log->cluster.leader = g_strdup (has_leader ? words[2] : self->has_had_leader ? "" : NULL);
  self->row = has_leader ? (HwLeaderRow){ g_strdup (words[0]), g_strdup (words[1]),
                                          g_strdup (backlogs), at.id }
                         : (HwLeaderRow){ 0 };
}

guint64
hw_member_refresh (HwMember *self)
{
  hw_member_hear (self, G_MAXUINT64);
  return self->n_asked + 1;
}

gboolean
hw_member_has_caught_up (HwMember *self, guint64 refresh)
{
  /* The goal moves only when it is reached, or a busy bus would never reach it. */
  while (self->log->last_id >= self->awaited_id && self->reached_ask < self->known_ask)
    {
      self->reached_ask = self->awaited_ask;
      self->awaited_ask = self->known_ask;
      self->awaited_id = self->known_id;
    }
  if (self->reached_ask < refresh && self->log->last_id < self->last_id)
    wake (self);
  return self->reached_ask >= refresh;
}

static gboolean
is_fenced (const HwAppend *append)
{
  for (GList *at = append->entries.head; at != NULL; at = at->next)
    if (((HwTurnsEntry *) at->data)->batch->schedule.ends_record != NULL)
      return TRUE;
  return FALSE;
}

gboolean
hw_member_has_fenced_append (const HwMember *self)
{
  return is_fenced (&self->sent) || is_fenced (&self->next);
}

/* --- A change of storage --------------------------------------------------------------------- */

void
hw_member_change (HwMember *self, const HwBusOptions *options, HwStoreDone done, gpointer user_data)
{
  self->options = *options;
  self->done = done;
  self->user_data = user_data;
  wake (self);
}

/* The storage that the log has now decides how the member goes on. @error: (nullable). */
static void
end_change (HwMember *self, const GError *error)
{
  HwStoreDone done = g_steal_pointer (&self->done);

  hw_log_reader_clear (&self->reader);
  self->log->cluster.is_shared = self->log->options.storage == HW_STORAGE_CLUSTER;
  self->must_enter = TRUE;
  if (!self->log->cluster.is_shared && self->log->bus != NULL && self->log->bus->groups != NULL)
    hw_groups_unpause (self->log->bus->groups);
  if (self->step != HW_MEMBER_GONE)
    self->step = self->log->cluster.is_shared ? HW_MEMBER_FOLLOWING : HW_MEMBER_DISCARDING;
  wake (self);
  done (error, self->user_data);
}

static void
on_switched (const GError *error, gpointer user_data)
{
  g_autoptr (HwMember) self = user_data;
  g_autoptr (GError) moved =
               g_error_new_literal (HW_ERROR, HW_ERROR_UNAVAILABLE, "the bus has moved; try again");

  if (error == NULL && self->options.storage == HW_STORAGE_CLUSTER && self->log->bus != NULL)
    {
      hw_bus_unload (self->log->bus, moved);
      hw_log_release (self->log, (HwIdRange){ 1, G_MAXUINT64 });
    }
  /* Other machines can join a bus that has moved in only after the next `enter`. */
  if (error == NULL && self->step != HW_MEMBER_GONE && self->options.storage == HW_STORAGE_CLUSTER)
    {
      self->step = HW_MEMBER_ANNOUNCING;
      wake (self);
    }
  else
    end_change (self, error);
}

static void
switch_locally (HwMember *self)
{
  self->step = HW_MEMBER_SWITCHING;
  hw_store_change (self->machine->local, self->log, &self->options, on_switched,
                   g_rc_box_acquire (self));
}

/* --- Own events ------------------------------------------------------------------------------ */

/* @entry: (transfer full). */
static void
add_entry (HwAppend *append, HwTurnsEntry *entry)
{
  append->weight += entry->batch->weight;
  g_queue_push_tail_link (&append->entries, &entry->link);
}

/* Answers the batches of `sent`, and moves `next` up. @error: (nullable). */
static void
answer_sent (HwMember *self, const GError *error)
{
  GQueue sent = self->sent.entries;

  self->sent = self->next;
  self->next = (HwAppend){ 0 };
  while (sent.length > 0)
    hw_turns_answer (&self->machine->turns, hw_turns_entry_pop (&sent), error);
}

/* Hands the accepted batches to the bus, once it has all events in front of them. */
static void
publish_sent (HwMember *self)
{
  gboolean has_jumped = self->sent.first_id <= self->last_id;
  guint64 id = self->sent.first_id;

  if (self->sent.first_id == 0 || self->sent.first_id > self->last_id + 1)
    return;
  for (GList *at = self->sent.entries.head; at != NULL; at = at->next)
    {
      HwBatch *batch = ((HwTurnsEntry *) at->data)->batch;

      /* The bus numbers and publishes a batch without an id. After a jump it only answers, because
       * readers find these events in the database. */
      batch->first_id = has_jumped ? id : 0;
      id += batch->events->len;
    }
  if (!has_jumped)
    {
      self->last_id = id - 1;
      self->checksum = self->sent.checksum;
    }
  answer_sent (self, NULL);
}

/* Whether @result has a row of @kind for the batch at @place. @first_id: (out). */
static gboolean
find_key (const PGresult *result, const char *kind, guint64 place, guint64 *first_id)
{
  for (HwAnswer at = { result, kind }; hw_answer_next (&at);)
    if (at.number == place)
      {
        *first_id = at.id;
        return TRUE;
      }
  return FALSE;
}

/* Returns: (transfer full) (nullable): why @result rules out @batch, apart from its key. */
static GError *
find_refusal (HwMember *self, const PGresult *result, const HwBatch *batch)
{
  GError *error = NULL;

  if (batch->schedule.ends_record != NULL && hw_answer_has (result, "stale"))
    {
      self->is_in_doubt = TRUE;
      return g_error_new_literal (HW_ERROR, HW_ERROR_UNAVAILABLE,
                                  "the leader of the bus has changed");
    }
  if (hw_answer_has (result, "behind"))
    {
      self->paused_until_us = g_get_monotonic_time () + BEHIND_PAUSE_US;
      if (g_get_monotonic_time () - batch->queued_us >= BEHIND_US)
        return hw_error_new_unstored (HW_STORE_AWAY, "the bus is waiting for its leader");
    }
  if (!hw_answer_has (result, "full"))
    return NULL;
  hw_refuse_for_now (
    &error, HW_ERROR_BUS_FULL, (gint64) self->log->options.keep_bytes, FULL_RETRY_MS,
    "bus \"%s\" is full: it has twice its keep-bytes of events that its leader has not examined",
    self->log->name);
  return error;
}

/* The database has taken nothing, because it knew a key, the term is over, or the bus is full or
 * not open. The batches that this does not answer make one new append with those of `next`. */
static void
answer_known_keys (HwMember *self, const PGresult *result)
{
  GQueue sent = self->sent.entries;
  HwTurnsEntry *entry;
  guint64 place = 1;

  while (self->next.entries.length > 0)
    g_queue_push_tail_link (&sent, g_queue_pop_head_link (&self->next.entries));
  self->sent = (HwAppend){ .sequence = ++self->sequence };
  self->next = (HwAppend){ 0 };
  while ((entry = hw_turns_entry_pop (&sent)) != NULL)
    {
      g_autoptr (GError) error = NULL;
      HwBatch *batch = entry->batch;

      batch->is_repetition = find_key (result, "repeated", place, &batch->first_id);
      /* As on one machine, a due event goes without a key that is taken. */
      if (batch->schedule.is_due && find_key (result, "reused", place, &(guint64){ 0 }))
        hw_keys_release (batch);
      else if (find_key (result, "reused", place, &batch->first_id))
        error =
          g_error_new (HW_ERROR, HW_ERROR_KEY_REUSED,
                       "idempotency key \"%s\" was already used for different events", batch->key);
      place += batch->events->len;
      if (batch->first_id == 0)
        error = find_refusal (self, result, batch);
      if (batch->first_id > 0 || error != NULL)
        hw_turns_answer (&self->machine->turns, entry, error);
      else
        add_entry (&self->sent, entry);
    }
}

static void
refuse_all (HwMember *self, const GError *error)
{
  HwTurnsEntry *entry;

  while (self->sent.entries.length > 0)
    answer_sent (self, error);
  while ((entry = hw_turns_pop_of (&self->machine->turns, self->log)) != NULL)
    hw_turns_answer (&self->machine->turns, entry, error);
}

/* The database works, but takes no events of this bus for now. */
static void
pause_bus (HwMember *self, const char *cause)
{
  g_autoptr (GError) error = hw_error_new_unstored (HW_STORE_AWAY, cause);

  if (self->log->store_state == HW_STORE_OK)
    g_message ("bus \"%s\" cannot accept events: %s", self->log->name, cause);
  hw_log_note_outage (self->log, self->log->is_unreadable);
  self->is_in_doubt = TRUE;
  self->paused_until_us = g_get_monotonic_time () + PAUSE_US;
  refuse_all (self, error);
}

void
hw_member_refuse (HwMember *self, gint64 queued_us, const GError *error)
{
  for (GList *at = self->sent.entries.head; at != NULL; at = at->next)
    if (((HwTurnsEntry *) at->data)->batch->queued_us <= queued_us)
      {
        /* If the database has them after all, they come back as another machine's events do. */
        self->is_behind = TRUE;
        self->is_in_doubt |= is_fenced (&self->sent);
        answer_sent (self, error);
        return;
      }
}

static void
stay_local (HwMember *self)
{
  self->step = HW_MEMBER_GONE;
  hw_log_stay_local (self->log, hw_clock_now ());
}

void
hw_member_interrupt (HwMember *self, const GError *error)
{
  self->must_enter = TRUE;
  /* The append is sent again, because the next server may not have it. */
  self->sent.first_id = 0;
  if (self->step == HW_MEMBER_CREATING && !hw_log_is_in_cluster (self->log))
    {
      g_warning ("the new bus \"%s\" is local to this machine, because the database could not be "
                 "asked for a cluster bus of that name",
                 self->log->name);
      self->log->cluster.conflict = HW_CONFLICT_UNCHECKED;
      stay_local (self);
    }
  else if (self->step == HW_MEMBER_CREATING)
    hw_engine_refuse_bus (self->machine->engine, self->log, error);
  else if (self->done != NULL && self->step != HW_MEMBER_SWITCHING && self->step != HW_MEMBER_GONE)
    end_change (self, self->step == HW_MEMBER_ANNOUNCING ? NULL : error);
}

void
hw_member_end (HwMember *self, const GError *error)
{
  gboolean has_change = self->done != NULL && self->step != HW_MEMBER_SWITCHING;

  if (self->step == HW_MEMBER_GONE)
    return;
  wake (self);
  self->step = HW_MEMBER_GONE;
  if (has_change)
    end_change (self, error);
  refuse_all (self, error);
}

/* --- Queries --------------------------------------------------------------------------------- */

/* Begins a call of enter() or change(), which have the same first arguments. */
static HwQuery *
begin_call (HwMember *self, HwQueryKind kind, const HwBusOptions *options)
{
  HwQuery *query = hw_query_new (kind, self->log);
  g_autofree char *words = hw_bus_options_to_text (options);
  GString *text = g_string_new (words);

  if (self->log->origin_id > 0)
    g_string_append_printf (text, ORIGIN_WORD "%" G_GUINT64_FORMAT, self->log->origin_id);
  hw_query_add (query, self->sender);
  hw_query_add_number (query, ++self->n_calls);
  hw_query_add (query, self->machine->engine->limits.node);
  hw_query_add_string (query, text, FALSE);
  return query;
}

static HwQuery *
ask_enter (HwMember *self, const char *purpose, const HwBusOptions *options, guint64 seen)
{
  HwQuery *query = begin_call (self, HW_QUERY_ENTER, options);

  hw_query_add (query, purpose);
  hw_query_add_number (query, self->log->start_id);
  hw_query_add_number (query, seen);
  hw_query_add_number (query, self->checksum);
  hw_query_add_number (query, self->must_jump);
  return query;
}

static HwQuery *
ask_change (HwMember *self, const char *state)
{
  HwQuery *query = begin_call (self, HW_QUERY_CHANGE, &self->options);

  hw_query_add (query, state);
  return query;
}

static HwQuery *
ask_find (HwMember *self)
{
  HwQuery *query = hw_query_new (HW_QUERY_FIND_BUSES, NULL);

  hw_query_add (query, self->log->name);
  return query;
}

static HwQuery *
ask_follow (HwMember *self)
{
  HwQuery *query = hw_query_new (HW_QUERY_FOLLOW, self->log);

  hw_query_add_number (query, self->last_id);
  hw_query_add_number (query, self->sent.first_id > 0 ? self->sent.first_id : G_MAXINT64);
  return query;
}

/* @events: those of @rows. */
static HwQuery *
ask_append (HwMember *self,
            guint64 n,
            const GArray *rows,
            const GPtrArray *events,
            HwRecords *records,
            const char *new_state)
{
  HwQuery *query = hw_query_new (HW_QUERY_APPEND, self->log);

  hw_query_add_number (query, self->last_id);
  hw_query_add (query, self->sender);
  hw_query_add_number (query, self->sent.sequence);
  hw_query_add_number (query, n);
  hw_query_add_events (query, rows, records);
  hw_query_add_number (query, self->machine->engine->limits.key_seconds);
  hw_query_add (query, self->step == HW_MEMBER_IMPORTING ? "importing" : "open");
  hw_query_add (query, new_state);
  if (self->machine->revision >= HW_SCHEMA_REVISION_TOPICS)
    hw_query_add_string (query, hw_topics_encode_rows (rows, events), TRUE);
  return query;
}

/* Returns: (nullable): NULL while the reader waits for the disk, or if the move has failed. */
static HwQuery *
ask_import (HwMember *self)
{
  g_autoptr (GArray) rows = hw_rows_new ();
  g_autoptr (HwRecords) records = hw_records_new ();
  g_autoptr (GError) error = NULL;
  g_autoptr (GPtrArray) events = NULL;
  HwHead head = { .omits_ids = TRUE };
  gboolean is_last = self->import == HW_IMPORT_DONE;

  if (self->import == HW_IMPORT_COPYING)
    return NULL;
  if (hw_rows_copy (rows, &head, &self->reader, &self->next_id, APPEND_BYTES) && !is_last)
    self->import = HW_IMPORT_COPYING;
  /* The local events are deleted after the move, so the copy must not lack any. */
  if (!hw_log_reader_check (&self->reader, &error))
    {
      end_change (self, error);
      return NULL;
    }
  if (is_last)
    hw_log_records_put_all (&(HwLogRecords){ records, 0 }, self->log);
  else if (rows->len == 0 && self->import == HW_IMPORT_WAITING)
    return NULL;
  self->sent.sequence = ++self->sequence;
  events = hw_rows_load (rows, self->machine->engine->principals);
  return ask_append (self, head.last_id, rows, events, records, is_last ? "imported" : "importing");
}

/* The event `session_closed` ends a bus. No other event ignores filters, and it always comes last.
 */
static gboolean
closes_bus (const HwAppend *append)
{
  const HwTurnsEntry *last = append->entries.tail->data;

  return hw_event_ignores_filters (g_ptr_array_index (last->batch->events, 0));
}

/* Fills @rows and @records. Returns: whether `extend` can take them (decision 118). */
static gboolean
write_rows (HwAppend *append, GArray *rows, HwRecords *records)
{
  HwHead head = { .omits_ids = TRUE, .expected = append->weight };

  for (GList *at = append->entries.head; at != NULL; at = at->next)
    hw_rows_add_batch (rows, &head, records, ((HwTurnsEntry *) at->data)->batch);
  append->count = head.last_id;
  append->checksum = hw_query_compute_checksum (&g_array_index (rows, HwRow, rows->len - 1));
  return rows->len == 1 && g_tree_nnodes (records) == 0 && !closes_bus (append);
}

/* Returns: (transfer container). */
static GPtrArray *
list_events (const HwAppend *append)
{
  GPtrArray *events = g_ptr_array_sized_new ((guint) append->count);

  for (GList *at = append->entries.head; at != NULL; at = at->next)
    g_ptr_array_extend (events, ((HwTurnsEntry *) at->data)->batch->events, NULL, NULL);
  return events;
}

static HwQuery *
ask_extend (HwMember *self, HwAppend *append, const HwRow *row)
{
  g_autoptr (GPtrArray) events = list_events (append);
  HwQuery *query = hw_query_new (HW_QUERY_EXTEND, NULL);
  guint64 after = self->last_id + (append == &self->next ? self->sent.count : 0);
  char digits[HW_DIGITS_MAX + 1] = "";
  const char *last = hw_digits_write_before (digits + HW_DIGITS_MAX, after + row->count);

  append->after = after;
  /* The lines have the id 0, and keep-bytes counts the further digits of their real ids too. */
  append->bytes = row->lines->len + row->count * (strlen (last) - 1);
  hw_query_add (query, self->log->name);
  hw_query_add (query, self->sender);
  hw_query_add_number (query, append->sequence - 1);
  hw_query_add_number (query, after);
  hw_query_add (query, last);
  hw_query_add_number (query, append->bytes);
  hw_query_add_number (query, row->count);
  hw_query_add_number (query, (guint64) row->time_us);
  hw_query_add_number (query, append->checksum);
  hw_query_add_row (query, row);
  if (self->machine->revision >= HW_SCHEMA_REVISION_TOPICS)
    hw_query_add_string (query, hw_topics_encode_row (events), TRUE);
  query->news = g_strconcat (self->log->name, " ", last, NULL);
  return query;
}

static HwQuery *
ask_publish (HwMember *self)
{
  g_autoptr (GArray) rows = hw_rows_new ();
  g_autoptr (HwRecords) records = hw_records_new ();
  g_autoptr (GPtrArray) events = NULL;

  if (is_fenced (&self->sent))
    hw_records_put (records, g_strdup (self->term != NULL ? self->term : ""),
                    HW_QUERY_RECORDS "term");
  if (write_rows (&self->sent, rows, records) && self->may_extend &&
      self->log->options.keep_seconds == 0 && !self->is_behind)
    return ask_extend (self, &self->sent, &g_array_index (rows, HwRow, 0));
  events = list_events (&self->sent);
  return ask_append (self, self->sent.count, rows, events, records,
                     closes_bus (&self->sent) ? "closed" : "open");
}

/* Fills @append, which is empty. FALSE: no batch waits. */
static gboolean
take_batches (HwMember *self, HwAppend *append)
{
  gboolean is_only_writer = self->may_extend || append == &self->next;
  guint max = is_only_writer ? hw_turns_get_group_max (&self->machine->turns) : G_MAXUINT;
  HwTurnsEntry *entry;

  while (append->weight < APPEND_BYTES && append->entries.length < max &&
         (entry = hw_turns_pop_of (&self->machine->turns, self->log)) != NULL)
    if (hw_batch_skip_if_unwanted (entry->batch, self->log))
      hw_turns_answer (&self->machine->turns, entry, NULL);
    else
      add_entry (append, entry);
  if (append->weight > 0)
    append->sequence = ++self->sequence;
  return append->weight > 0;
}

/* Whether the bus has published all that it has got. */
static gboolean
is_settled (const HwMember *self)
{
  return self->log->last_id == self->last_id;
}

static HwQuery *
ask_while_following (HwMember *self)
{
  if (self->unpublished > UNPUBLISHED_MAX || (self->must_jump && !is_settled (self)))
    return NULL;
  if (self->must_enter || self->must_jump)
    return ask_enter (self, "return", &self->log->options, self->last_id);
  if (self->done != NULL)
    {
      self->step =
        self->options.storage == HW_STORAGE_CLUSTER ? HW_MEMBER_SETTING : HW_MEMBER_LEAVING;
      return ask_change (self, self->step == HW_MEMBER_SETTING ? "open" : "left");
    }
  if (self->sent.entries.length == 0)
    take_batches (self, &self->sent);
  /* No row is fetched while the fate of an append is unknown, because the row might be its own. */
  if (self->sent.entries.length > 0 && self->sent.first_id == 0)
    return ask_publish (self);
  return self->is_behind ? ask_follow (self) : NULL;
}

/* Whether the member is about to give the database something that only a newer schema can keep. */
static gboolean
needs_leader (const HwMember *self)
{
  const HwBusOptions *options = self->done != NULL ? &self->options : &self->log->options;
  guint n_groups = 0;

  if (self->step == HW_MEMBER_ARRIVING)
    hw_bus_get_groups (self->log->bus, &n_groups);
  else if (self->step != HW_MEMBER_CREATING &&
           (self->step != HW_MEMBER_FOLLOWING || self->done == NULL))
    return FALSE;
  return options->storage == HW_STORAGE_CLUSTER &&
         (options->when_full == HW_WHEN_FULL_REFUSE || n_groups > 0 ||
          hw_timed_has_events (self->log->bus));
}

static HwQuery *
choose_query (HwMember *self)
{
  guint64 first_id = hw_log_get_first_id (self->log);
  g_autoptr (GError) error = NULL;

  if (self->machine->is_outdated && needs_leader (self))
    error = hw_machine_new_outdated_error ();
  else if (self->step == HW_MEMBER_ARRIVING && needs_leader (self) &&
           hw_schedule_has_calendars (hw_timed_get_schedule (self->log->bus)))
    hw_machine_check_calendars (self->machine, &error);
  if (error != NULL)
    {
      hw_member_interrupt (self, error);
      return NULL;
    }
  switch (self->step)
    {
    case HW_MEMBER_CREATING:
      if (!hw_log_is_in_cluster (self->log))
        return ask_find (self);
      return ask_enter (self, self->only_joins ? "join" : "create", &self->log->options,
                        self->last_id);
    case HW_MEMBER_FOLLOWING:
    case HW_MEMBER_ANNOUNCING:
      return ask_while_following (self);
    case HW_MEMBER_ARRIVING:
      return ask_enter (self, "import", &self->options,
                        first_id > 0 ? first_id - 1 : self->last_id);
    case HW_MEMBER_IMPORTING:
      return ask_import (self);
    case HW_MEMBER_DRAINING:
      if (is_settled (self) && self->is_behind)
        return ask_follow (self);
      if (is_settled (self))
        switch_locally (self);
      return NULL;
    case HW_MEMBER_DISCARDING:
      return ask_change (self, "closed");
    case HW_MEMBER_SETTING:
    case HW_MEMBER_LEAVING:
    case HW_MEMBER_SWITCHING:
    case HW_MEMBER_GONE:
    default:
      return NULL;
    }
}

HwQuery *
hw_member_ask (HwMember *self)
{
  HwQuery *query = g_get_monotonic_time () < self->paused_until_us ? NULL : choose_query (self);

  if (query == NULL)
    return NULL;
  self->n_asked++;
  self->asked = query->kind;
  self->asked_in = self->step;
  self->asked_sequence = self->sent.sequence;
  self->is_behind = self->may_extend = FALSE;
  return query;
}

/* `asked` and `asked_in` hold for both queries. */
HwQuery *
hw_member_ask_ahead (HwMember *self)
{
  g_autoptr (GArray) rows = hw_rows_new ();
  g_autoptr (HwRecords) records = hw_records_new ();

  if (self->must_enter || self->is_behind || self->sent.entries.length == 0 ||
      self->next.entries.length > 0)
    return NULL;
  /* Batches that need a whole append stay in `next` until `sent` is answered. */
  if (!take_batches (self, &self->next) || !write_rows (&self->next, rows, records))
    return NULL;
  return ask_extend (self, &self->next, &g_array_index (rows, HwRow, 0));
}

/* --- Answers --------------------------------------------------------------------------------- */

void
hw_member_hear (HwMember *self, guint64 last_id)
{
  if (last_id <= self->last_id)
    return;
  self->is_behind = TRUE;
  wake (self);
}

static gboolean
read_bus (const PGresult *result, SharedBus *bus)
{
  HwAnswer row = { result, "bus" };
  const char *origin;
  int length = 0;

  if (!hw_answer_next (&row))
    return FALSE;
  origin = strstr (row.text, ORIGIN_WORD);
  bus->origin_id = origin != NULL ? g_ascii_strtoull (origin + strlen (ORIGIN_WORD), NULL, 10) : 0;
  bus->first_id = row.number;
  bus->last_id = row.id;
  return sscanf (row.text,
                 "%15s %64s %" G_GUINT64_FORMAT " %" G_GUINT64_FORMAT " %" G_GINT64_FORMAT " %n",
                 bus->state, bus->epoch, &bus->start_id, &bus->bytes, &bus->first_us,
                 &length) == 5 &&
         hw_bus_options_from_text (&bus->options, row.text + length);
}

/* Returns: (nullable): an option in which @own differs from both @shared and @tolerated. */
static const HwField *
find_difference (const HwBusOptions *own, const HwBusOptions *shared, const HwBusOptions *tolerated)
{
  for (const HwField *spec = hw_bus_option_fields; spec->key != NULL; spec++)
    if (hw_bus_options_get (own, spec) != hw_bus_options_get (shared, spec) &&
        hw_bus_options_get (own, spec) != hw_bus_options_get (tolerated, spec))
      return spec;
  return NULL;
}

/* Options that the caller has left at their defaults take the values of the cluster. */
static gboolean
check_options (HwMember *self, const SharedBus *bus, GError **error)
{
  HwBusOptions defaults = self->machine->engine->limits.bus;
  const HwField *spec;

  if (self->log->options.when_full == HW_WHEN_FULL_REFUSE &&
      self->log->options.keep_bytes == HW_QUEUE_KEEP_BYTES)
    defaults.keep_bytes = HW_QUEUE_KEEP_BYTES;
  spec = find_difference (&self->log->options, &bus->options, &defaults);
  self->log->cluster.has_other_options = spec != NULL;
  if (spec == NULL || self->log->options.may_join)
    return TRUE;
  g_set_error (error, HW_ERROR, HW_ERROR_BUS_EXISTS,
               "bus \"%s\" already exists in the cluster with %s=%" G_GUINT64_FORMAT
               "; omit that option to join it",
               self->log->name, spec->key, hw_bus_options_get (&bus->options, spec));
  return FALSE;
}

/* Goes on at the end of the log, with its values. Readers fetch the events in between. */
static void
jump (HwMember *self, const SharedBus *bus, const PGresult *result)
{
  HwLog *log = self->log;

  if (self->step != HW_MEMBER_CREATING && strcmp (log->epoch, bus->epoch) != 0)
    g_warning (
      "the database has lost events of bus \"%s\"; the bus continues after id %" G_GUINT64_FORMAT,
      log->name, bus->start_id);
  hw_bus_set_epoch (log->bus, bus->epoch, bus->start_id);
  hw_bus_skip (log->bus, bus->last_id);
  hw_values_clear (log->values);
  hw_answer_load_records (result, log);
  hw_log_adopt_shared (log, &bus->options, bus->origin_id, bus->first_id);
  self->must_jump = FALSE;
  self->is_in_doubt = TRUE;
  self->last_id = log->last_id;
  self->checksum = 0;
  save_locally (self);
}

static void
on_published (HwBatch *batch, const GError *error, gpointer user_data)
{
  g_autoptr (HwMember) self = user_data;

  self->unpublished -= batch->weight;
  if (self->is_behind || self->step != HW_MEMBER_FOLLOWING)
    wake (self);
}

/* Hands the events of other machines to the bus. FALSE: they do not follow its last id. */
static gboolean
publish_row (HwMember *self, const HwAnswer *answer)
{
  g_autoptr (GArray) rows = hw_rows_new ();
  g_autoptr (GPtrArray) events = NULL;
  HwRow *row = hw_answer_take_row (answer, rows);
  HwBatch *batch;

  if (row == NULL || row->last_id - row->count != self->last_id)
    return FALSE;
  /* The bus gives the same ids again. */
  row->last_id = 0;
  events = hw_rows_load (rows, self->machine->engine->principals);
  if (events->len != row->count)
    return FALSE;
  batch = hw_batch_new (events->len, on_published, g_rc_box_acquire (self));
  for (guint i = 0; i < events->len; i++)
    hw_batch_add (batch, hw_event_ref (g_ptr_array_index (events, i)));
  self->unpublished += batch->weight;
  self->last_id = answer->id;
  self->checksum = answer->number;
  hw_bus_take_foreign (self->log->bus, batch);
  return TRUE;
}

static void
publish_rows (HwMember *self, const SharedBus *bus, const PGresult *result)
{
  guint64 before = self->last_id;

  self->must_jump |= strcmp (self->log->epoch, bus->epoch) != 0;
  for (HwAnswer at = { result, "commit" }; !self->must_jump && hw_answer_next (&at);)
    self->must_jump = !publish_row (self, &at);
  publish_sent (self);
  /* The rows that this machine lacks are deleted. */
  if (self->last_id == before && before < bus->last_id &&
      (self->asked == HW_QUERY_FOLLOW || before + 1 < bus->first_id))
    self->must_jump = TRUE;
  self->is_behind |= self->last_id < bus->last_id;
}

static void
update_log (HwMember *self, const SharedBus *bus, const PGresult *result)
{
  HwAnswer accepted = { result, "accepted" };
  /* The append that was asked may have been refused meanwhile. */
  gboolean is_of_sent =
    self->asked == HW_QUERY_APPEND && self->asked_sequence == self->sent.sequence;
  HwLog *log = self->log;

  if (is_of_sent && hw_answer_next (&accepted))
    self->sent.first_id = accepted.id;
  else if (is_of_sent)
    answer_known_keys (self, result);
  self->may_extend = is_of_sent && self->sent.first_id == self->last_id + 1;
  if (self->step == HW_MEMBER_GONE)
    return;
  if (self->asked == HW_QUERY_ENTER && self->must_jump)
    jump (self, bus, result);
  self->must_enter &= self->asked != HW_QUERY_ENTER;
  if (find_difference (&log->options, &bus->options, &bus->options) != NULL)
    {
      hw_log_configure (log, &bus->options);
      save_locally (self);
      hw_bus_apply_options (log->bus);
    }
  hw_member_take_leader (self, result);
  self->known_ask = self->n_asked;
  self->known_id = bus->last_id;
  hw_log_take_stored (log, bus->first_id, bus->bytes, bus->first_us,
                      g_str_equal (bus->state, "open") ? HW_STORE_OK : log->store_state);
  publish_rows (self, bus, result);
}

/* Another machine has closed the bus, or taken it out of the cluster. */
static void
close_bus (HwMember *self)
{
  g_autoptr (HwBus) bus = g_object_ref (self->log->bus);
  g_autoptr (GError) error = hw_bus_new_closed_error (bus, " is closed");

  g_message ("cluster bus \"%s\" was closed", self->log->name);
  hw_bus_close (bus);
  hw_member_end (self, error);
}

/* This machine has missed a move out, and the copy that comes back is not complete. The batches are
 * refused first, because the error `closed` would claim that the database does not have them. */
static void
close_after_missed_move (HwMember *self)
{
  pause_bus (self, IS_MOVING);
  if (self->step != HW_MEMBER_GONE)
    close_bus (self);
}

static gboolean
go_on_importing (HwMember *self, const SharedBus *bus, GError **error)
{
  if (g_str_equal (bus->state, "imported"))
    switch_locally (self);
  else if (g_str_equal (bus->state, "importing"))
    self->step = HW_MEMBER_IMPORTING;
  else
    g_set_error_literal (error, HW_ERROR, HW_ERROR_UNAVAILABLE,
                         "the move into the cluster timed out; try again");
  return *error == NULL;
}

static gboolean
take_result (HwMember *self, const PGresult *result, GError **error)
{
  SharedBus bus;

  if (!read_bus (result, &bus))
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_UNAVAILABLE,
                           "cannot parse the row of this bus in the table headway.bus");
      return FALSE;
    }
  if (self->step == HW_MEMBER_ARRIVING || self->step == HW_MEMBER_IMPORTING)
    return go_on_importing (self, &bus, error);
  if (self->step == HW_MEMBER_FOLLOWING && g_str_equal (bus.state, "importing"))
    {
      close_after_missed_move (self);
      return TRUE;
    }
  if (self->step == HW_MEMBER_CREATING && !check_options (self, &bus, error))
    return FALSE;
  self->is_closed_everywhere = g_str_equal (bus.state, "closed");
  update_log (self, &bus, result);
  if (self->step == HW_MEMBER_CREATING)
    self->step = HW_MEMBER_FOLLOWING;
  else if (self->step == HW_MEMBER_SETTING || self->step == HW_MEMBER_ANNOUNCING)
    end_change (self, NULL);
  else if (self->step == HW_MEMBER_LEAVING)
    {
      hw_answer_load_records (result, self->log);
      self->step = HW_MEMBER_DRAINING;
    }
  else if (self->step == HW_MEMBER_DRAINING && self->must_jump)
    g_set_error_literal (error, HW_ERROR, HW_ERROR_UNAVAILABLE,
                         "this machine is too far behind the cluster to move the bus; try again");
  else if (self->step == HW_MEMBER_FOLLOWING && self->sent.first_id == 0 &&
           (g_str_equal (bus.state, "left") || g_str_equal (bus.state, "imported")))
    pause_bus (self, IS_MOVING);
  else if (self->step == HW_MEMBER_FOLLOWING && self->is_closed_everywhere &&
           self->last_id >= bus.last_id)
    close_bus (self);
  return *error == NULL;
}

/* If the database has added no row, the batches stay, and the next query is a whole append. */
static void
take_extension (HwMember *self, const PGresult *result)
{
  /* An append that was sent ahead has the next sequence, and gets the next answer. */
  guint64 sequence = self->asked_sequence++;

  /* Batches that were refused meanwhile come back as another machine's events do. They keep their
   * ids, so `sent` need not follow `last_id`. */
  self->may_extend = hw_answer_has_inserted (result) && sequence == self->sent.sequence;
  if (!self->may_extend)
    return;
  hw_log_count_stored (self->log, self->sent.bytes);
  self->sent.first_id = self->sent.after + 1;
  publish_sent (self);
}

/* Joins the bus if the cluster has it, and otherwise leaves it to the local store. */
static void
take_lookup (HwMember *self, const PGresult *result)
{
  HwBusOptions joining = self->log->options;

  joining.storage = HW_STORAGE_CLUSTER;
  if (hw_answer_has (result, "open"))
    hw_log_configure (self->log, &joining);
  else
    stay_local (self);
}

/* The bus was closed after its lookup. It is created anew only if a client waits for that too. */
static void
give_up_joining (HwMember *self)
{
  g_autoptr (GError) error = hw_error_new_closed (self->log->name);

  self->only_joins = FALSE;
  if (hw_engine_count_creators (self->machine->engine, self->log) == 1)
    hw_member_interrupt (self, error);
}

void
hw_member_take_answer (HwMember *self, const PGresult *result, const GError *refusal)
{
  g_autoptr (GError) error = NULL;

  /* The member has given up the step that asked. */
  if (self->step != self->asked_in)
    return;
  if (self->step == HW_MEMBER_DISCARDING)
    self->step = HW_MEMBER_GONE;
  else if (self->asked == HW_QUERY_FIND_BUSES)
    take_lookup (self, result);
  else if (self->asked == HW_QUERY_EXTEND)
    take_extension (self, result);
  else if (refusal == NULL && self->step == HW_MEMBER_CREATING && !hw_answer_has (result, "bus"))
    give_up_joining (self);
  else if (refusal != NULL || !take_result (self, result, &error))
    {
      const GError *cause = refusal != NULL ? refusal : error;

      if (self->step == HW_MEMBER_FOLLOWING)
        pause_bus (self, cause->message);
      hw_member_interrupt (self, cause);
    }
}
