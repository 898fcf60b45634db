/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/postgresql.h"

#include "base/clock.h"
#include "base/error.h"
#include "cluster/coordinator.h"
#include "cluster/lookups.h"
#include "cluster/topics.h"
#include "store/reads.h"

#include <string.h>

/* The cluster looks after deadlines at this interval. */
#define TICK_MS 200

/* The main loop cannot wait for less than a millisecond, so it does not after a quicker commit. */
#define GATHER_MIN_US 500

/* The pause between attempts to connect doubles up to the first limit while publishers may be
 * waiting, and up to the second otherwise. */
#define BACKOFF_MIN_US  (100 * G_TIME_SPAN_MILLISECOND)
#define BACKOFF_BUSY_US G_USEC_PER_SEC
#define BACKOFF_IDLE_US (5 * G_USEC_PER_SEC)

/* A publish waits this long for the database (decision 114). */
#define WAIT_US (15 * G_USEC_PER_SEC)

/* A database that answers nothing for this long counts as away. The engine waits longer for a new
 * bus, so `create` gets the message from here. */
#define SILENCE_US (4 * G_USEC_PER_SEC)

/* The kernel of a server that hangs keeps the connection alive, while another may have taken over.
 */
#define HANG_US (20 * G_USEC_PER_SEC)

/* The cluster asks for news at this interval, in case it has missed a notification. */
#define LOOK_US (30 * G_USEC_PER_SEC)

/* While expired rows are left, the next batch of them is deleted after this pause. */
#define SWEEP_US (200 * G_TIME_SPAN_MILLISECOND)

/* Members save their last ids at this interval. */
#define SAVE_US G_USEC_PER_SEC

/* A read may be what breaks each connection. So publishers get this time before it is repeated. */
#define REREAD_US G_USEC_PER_SEC

/* Marks the ids of own reads, which those of the local store never have. */
#define OWN_READ 0x80000000u

/* A query under way. */
typedef struct
{
  HwQueryKind kind;
  HwMember *member; /* owned, nullable: waits for the answer */
} Pending;

struct _HwCluster
{
  GObject parent_instance;

  HwClusterSettings settings;
  HwMachine machine;
  HwLink *link; /* owned */
  HwReads reads;
  HwLookups lookups;
  HwCoordinator coordinator;
  Pending
    pending[HW_LINK_QUERIES_MAX]; /* in the order of their answers; a free place has no member */
  guint n_pending;
  gboolean has_read;     /* the last query on this connection was a read */
  gboolean must_ask_all; /* also the members that are not active */
  guint n_choices;
  gboolean has_exchanged;  /* likewise */
  gboolean has_new_schema; /* the administrator has migrated it, so the next connection can lead */
  gint64 trouble_us;       /* when the database went away */
  gint64 wanted_us;        /* the same, or when a client last asked for it since */
  gint64 lost_us;          /* when the last connection or attempt failed */
  gint64 backoff_us;
  gint64 next_look_us;
  gint64 begun_us; /* of the first query in `pending` */
  gint64 next_read_us;
  gint64 next_save_us;
  guint tick_id;
  guint check_id;
  gboolean must_check;  /* whether a local bus has the name of a cluster bus */
  GHashTable *suspects; /* owned: the names of the buses that may have a `conflict` */
  char *node;           /* owned, nullable: the setting cluster-node */
};

static void store_iface_init (HwStoreInterface *iface);

G_DEFINE_FINAL_TYPE_WITH_CODE (HwCluster,
                               hw_cluster,
                               G_TYPE_OBJECT,
                               G_IMPLEMENT_INTERFACE (HW_TYPE_STORE, store_iface_init))

static void
wake (HwCluster *self)
{
  hw_machine_wake (&self->machine);
}

/* Unlike hw_polled_set_due(), this postpones no turn that is due. */
static void
wake_at (HwCluster *self, gint64 at_us)
{
  if (self->machine.work.link.data == NULL)
    hw_polled_set_due (&self->machine.work, at_us);
}

/* Returns: (nullable): NULL if @log is not in the cluster. */
static HwMember *
find_member (HwCluster *self, const HwLog *log)
{
  HwMember *member = g_hash_table_lookup (self->machine.by_name, log->name);

  return member != NULL && member->log == log && member->step < HW_MEMBER_DISCARDING ? member
                                                                                     : NULL;
}

/* @cause: (nullable): NULL if the database is there. */
static void
set_trouble (HwCluster *self, const char *cause)
{
  if (cause != NULL)
    hw_lookups_release (&self->lookups, NULL);
  /* The check of local buses is not worth a warning. */
  if (cause != NULL && self->machine.members.length == 0)
    {
      self->must_check = FALSE;
      g_hash_table_remove_all (self->lookups.names);
      return;
    }
  if (cause != NULL && self->machine.trouble == NULL)
    {
      g_warning ("cluster buses cannot accept events: %s (cluster_away)", cause);
      self->trouble_us = self->wanted_us = g_get_monotonic_time ();
    }
  if (cause == NULL)
    self->backoff_us = 0;
  if (cause == NULL && self->machine.trouble != NULL && self->machine.members.length > 0)
    g_message ("cluster buses accept events again");
  g_clear_error (&self->machine.trouble);
  if (cause != NULL)
    self->machine.trouble = hw_error_new_unstored (HW_STORE_AWAY, cause);
  hw_metrics_set (self->machine.engine->metrics, HW_METRIC_STORE_STATE + HW_STORE_AWAY,
                  cause != NULL ? 1 : 0);
  for (GList *at = self->machine.members.head; at != NULL; at = at->next)
    {
      HwLog *log = ((HwMember *) at->data)->log;

      if (log->options.storage != HW_STORAGE_CLUSTER)
        continue;
      if (cause != NULL)
        hw_log_note_outage (log, g_get_monotonic_time () - self->trouble_us >= WAIT_US);
      else
        hw_log_end_outage (log);
    }
}

/* --- The next query -------------------------------------------------------------------------- */

static HwQuery *
ask_search (const HwRead *read)
{
  HwQuery *query = hw_query_new (HW_QUERY_SEARCH, read->log);

  hw_query_add_number (query, read->after);
  hw_query_add_number (query, read->until_id);
  hw_query_add_number (query, read->max_bytes);
  hw_query_add_string (query, hw_topics_encode_patterns (read->keys), TRUE);
  return query;
}

/* A read that a lost connection has interrupted is still the current one. */
static HwQuery *
ask_read (HwCluster *self)
{
  const HwRead *read;
  HwQuery *query;

  hw_reads_begin (&self->reads);
  read = self->reads.current;
  if (read == NULL || g_get_monotonic_time () < self->next_read_us)
    return NULL;
  if (read->keys != NULL && self->machine.revision >= HW_SCHEMA_REVISION_TOPICS)
    return ask_search (read);
  query =
    hw_query_new (hw_log_is_led_here (read->log) ? HW_QUERY_READ_HELD : HW_QUERY_READ, read->log);
  hw_query_add_number (query, read->after);
  hw_query_add_number (query, G_MAXINT64);
  hw_query_add_number (query, read->max_bytes);
  return query;
}

static HwQuery *
ask_some (HwCluster *self, gboolean asks_all, HwMember **asker)
{
  gint64 now_us = g_get_monotonic_time ();

  for (guint n = self->machine.members.length; n > 0; n--)
    {
      HwMember *member = g_queue_peek_head (&self->machine.members);
      HwQuery *query;

      g_queue_push_tail_link (&self->machine.members,
                              g_queue_pop_head_link (&self->machine.members));
      if (!asks_all && now_us >= member->active_until_us)
        continue;
      query = member == self->pending[0].member ? hw_member_ask_ahead (member)
                                                : hw_coordinator_ask (&self->coordinator, member);
      if (query == NULL)
        continue;
      hw_member_activate (member);
      *asker = g_rc_box_acquire (member);
      return query;
    }
  self->must_ask_all &= !asks_all || self->n_pending > 0;
  return NULL;
}

/* Idle buses cost the busy ones little time, and are taken over after those that callers wait for.
 */
static HwQuery *
ask_members (HwCluster *self, HwMember **asker)
{
  HwQuery *query = ask_some (self, self->must_ask_all && ++self->n_choices % 4 == 0, asker);

  return query == NULL && self->must_ask_all ? ask_some (self, TRUE, asker) : query;
}

/* A look writes, so a machine that is connected only for lookups does without it. */
static gint64
get_look_us (const HwCluster *self)
{
  return self->machine.members.length > 0 || self->must_check ? self->next_look_us : G_MAXINT64;
}

/* When a query is due that no event announces. Later ones are left to the next tick. */
static gint64
get_due_us (const HwCluster *self)
{
  gint64 due_us = MIN (get_look_us (self), hw_lookups_get_due_us (&self->lookups));

  if (self->machine.session != NULL)
    due_us = MIN (due_us, self->coordinator.mailbox.next_look_us);
  return MIN (due_us, g_get_monotonic_time () + LOOK_US);
}

/* Mail, reads and members take turns, so that far replays hold up no publisher.
 * @asker: (out) (transfer full): set if the query is a member's. */
static HwQuery *
choose_query (HwCluster *self, HwMember **asker)
{
  HwQuery *query = self->n_pending == 0 ? hw_heartbeat_ask (&self->coordinator.heartbeat) : NULL;

  if (query != NULL)
    return query;
  if (g_get_monotonic_time () >= get_look_us (self))
    {
      self->next_look_us = g_get_monotonic_time () + LOOK_US;
      return hw_query_new (HW_QUERY_LOOK, NULL);
    }
  if (g_get_monotonic_time () >= hw_lookups_get_due_us (&self->lookups))
    return hw_lookups_ask (&self->lookups);
  if (!self->has_exchanged)
    query = hw_mailbox_ask (&self->coordinator.mailbox);
  if (query == NULL && !self->has_read)
    query = ask_read (self);
  if (query == NULL)
    query = ask_members (self, asker);
  if (query == NULL)
    query = ask_read (self);
  return query != NULL ? query : hw_mailbox_ask (&self->coordinator.mailbox);
}

/* With many publishers, a second query may follow a short append at once (decision 118). */
static gboolean
may_send (HwCluster *self)
{
  if (self->n_pending == 0)
    return hw_link_is_connected (self->link);
  return self->n_pending == 1 && self->pending[0].kind == HW_QUERY_EXTEND &&
         hw_turns_is_crowd_back (&self->machine.turns);
}

static void
send_next (HwCluster *self)
{
  g_autoptr (HwQuery) query = NULL;
  HwMember *asker = NULL;
  gint64 start_us = hw_turns_get_start_us (&self->machine.turns);

  if (start_us > g_get_monotonic_time ())
    wake_at (self, start_us);
  else if (may_send (self) && (query = choose_query (self, &asker)) != NULL)
    {
      if (self->n_pending == 0)
        self->begun_us = g_get_monotonic_time ();
      self->pending[self->n_pending++] = (Pending){ query->kind, asker };
      self->has_exchanged = query->kind == HW_QUERY_EXCHANGE;
      if (!self->has_exchanged)
        self->has_read = query->kind == HW_QUERY_READ || query->kind == HW_QUERY_READ_HELD ||
                         query->kind == HW_QUERY_SEARCH;
      hw_link_send (self->link, query);
    }
  else if (self->n_pending == 0 && hw_link_is_connected (self->link))
    wake_at (self, get_due_us (self));
}

static void
on_work (gpointer self)
{
  hw_coordinator_run (&((HwCluster *) self)->coordinator);
  send_next (self);
}

static void
forget_queries (HwCluster *self)
{
  hw_coordinator_end_session (&self->coordinator);
  while (self->n_pending > 0)
    g_clear_pointer (&self->pending[--self->n_pending].member, hw_member_unref);
  self->has_read = self->has_new_schema = FALSE;
  for (GList *at = self->machine.members.head; at != NULL; at = at->next)
    ((HwMember *) at->data)->must_enter = TRUE;
}

/* --- The link -------------------------------------------------------------------------------- */

static void
hear (HwCluster *self, const char *name, guint64 last_id)
{
  HwMember *member = g_hash_table_lookup (self->machine.by_name, name);

  if (member != NULL)
    hw_member_hear (member, last_id);
}

static void
on_notified (gpointer self, const char *text)
{
  g_autofree char *name = g_strndup (text, strcspn (text, " "));
  const char *id = text + strlen (name);

  if (!hw_mailbox_hear (&((HwCluster *) self)->coordinator.mailbox, text))
    hear (self, name, *id != '\0' ? g_ascii_strtoull (id, NULL, 10) : G_MAXUINT64);
}

/* The reader gets the rows up to the first hole. */
static void
take_read (HwCluster *self, const PGresult *result)
{
  HwRead *read = self->reads.current;
  HwAnswer bus = { result, "bus" };
  guint64 last_id = 0;

  if (hw_answer_next (&bus) && read->log->options.storage == HW_STORAGE_CLUSTER)
    hw_log_set_first (read->log, bus.number);
  for (HwAnswer at = { result, "commit" }; hw_answer_next (&at);)
    {
      const HwRow *row = hw_answer_take_row (&at, read->rows);

      if (row != NULL && read->rows->len > 1 && row->last_id - row->count != last_id)
        g_array_set_size (read->rows, read->rows->len - 1);
      else if (row != NULL || read->rows->len == 0)
        last_id = at.id;
    }
  for (HwAnswer at = { result, "held" }; hw_answer_next (&at); last_id = at.id)
    {
      g_autoptr (HwEvent) event = hw_event_from_record (at.data, read->log->system->table);

      if (event != NULL)
        hw_rows_add_held (read->rows, 0, event);
    }
  /* The read goes on behind rows that are all damaged. */
  if (read->rows->len == 0 && last_id > 0)
    read->after = last_id;
  else
    hw_reads_finish (&self->reads);
}

/* A search ends in front of missing or damaged rows. If it gets nowhere, it is repeated as an
 * ordinary read, which tells the reader of the gap. */
static void
take_search (HwCluster *self, const PGresult *result)
{
  HwRead *read = self->reads.current;
  HwAnswer searched = { result, "searched" };
  guint64 taken_id = 0;
  gsize bytes = 0;

  if (hw_answer_next (&searched) && searched.id > read->after)
    read->searched_id = searched.id;
  for (HwAnswer at = { result, "commit" }; hw_answer_next (&at); taken_id = at.id)
    {
      g_autoptr (GArray) whole = hw_rows_new ();
      const HwRow *row = bytes <= read->max_bytes ? hw_answer_take_row (&at, whole) : NULL;

      if (row == NULL)
        {
          read->searched_id = taken_id;
          break;
        }
      bytes += hw_topics_select (read->rows, row, read->keys);
    }
  if (read->searched_id > 0)
    hw_reads_finish (&self->reads);
  else
    g_clear_pointer (&read->keys, g_bytes_unref);
}

/* @is_split: whether the cluster has a bus @name. Returns: whether to check that name again. */
static gboolean
check_local_bus (HwCluster *self, const char *name, gboolean is_split)
{
  const HwBusEntry *entry = g_hash_table_lookup (self->machine.engine->entries, name);
  HwLog *log;

  if (entry == NULL)
    return FALSE;
  log = entry->bus->log;
  if (entry->state != HW_BUS_ENTRY_OPEN || entry->bus->is_closing ||
      find_member (self, log) != NULL)
    return TRUE;
  if (is_split && g_strcmp0 (log->cluster.conflict, "cluster-bus") != 0)
    g_warning ("bus \"%s\" is local to this machine, and shares nothing with the cluster bus of "
               "that name; to join that, close it and create it with --storage=cluster",
               log->name);
  log->cluster.conflict = is_split ? "cluster-bus" : NULL;
  return is_split;
}

/* Each new local bus causes a look, so this must not visit all local buses. */
static void
check_local_buses (HwCluster *self, const PGresult *result)
{
  g_autoptr (GHashTable) shared = g_hash_table_new (g_str_hash, g_str_equal);
  GHashTableIter iter;
  gpointer name;

  self->must_check = FALSE;
  for (HwAnswer at = { result, "bus" }; hw_answer_next (&at);)
    {
      g_hash_table_add (shared, (gpointer) at.text);
      g_hash_table_add (self->suspects, g_strdup (at.text));
    }
  g_hash_table_iter_init (&iter, self->suspects);
  while (g_hash_table_iter_next (&iter, &name, NULL))
    if (!check_local_bus (self, name, g_hash_table_contains (shared, name)))
      g_hash_table_iter_remove (&iter);
}

static void
take_look (HwCluster *self, const PGresult *result)
{
  HwAnswer schema = { result, "leads" };

  check_local_buses (self, result);
  for (HwAnswer at = { result, "bus" }; hw_answer_next (&at);)
    {
      const HwLeader *leader = hw_machine_find_leader (&self->machine, at.text);
      /* The database keeps what keep-seconds has passed until the leader knows of that. */
      gboolean is_stale =
        leader != NULL && leader->term != NULL && leader->member->log->first_id < at.number;

      hear (self, at.text, is_stale ? G_MAXUINT64 : at.id);
    }
  /* The schema of version 0.3 answers without a number. */
  self->has_new_schema = self->machine.revision < HW_SCHEMA_REVISION && hw_answer_next (&schema) &&
                         MAX (schema.id, HW_SCHEMA_REVISION_JOBS) > self->machine.revision;
  if (hw_answer_has (result, "more"))
    self->next_look_us = MIN (self->next_look_us, g_get_monotonic_time () + SWEEP_US);
}

static void
on_answered (gpointer data, const PGresult *result, const GError *refusal)
{
  HwCluster *self = data;
  g_autoptr (HwMember) asker = self->pending[0].member;
  HwQueryKind kind = self->pending[0].kind;
  gint64 now_us = g_get_monotonic_time ();
  gint64 took_us = now_us - self->begun_us;

  self->pending[0] = self->pending[1];
  self->pending[--self->n_pending].member = NULL;
  if (self->machine.trouble != NULL && (asker != NULL || self->machine.members.length == 0))
    set_trouble (self, NULL);
  if (kind == HW_QUERY_APPEND || kind == HW_QUERY_EXTEND)
    hw_turns_expect (&self->machine.turns, self->begun_us, now_us, GATHER_MIN_US);
  self->begun_us = now_us;
  if (asker != NULL)
    hw_coordinator_take_answer (&self->coordinator, asker, kind, result, refusal);
  else if (kind == HW_QUERY_READ || kind == HW_QUERY_READ_HELD)
    take_read (self, result);
  else if (kind == HW_QUERY_SEARCH)
    take_search (self, result);
  else if (kind == HW_QUERY_EXCHANGE)
    hw_coordinator_take_exchange (&self->coordinator, result);
  else if (kind == HW_QUERY_LOOK)
    take_look (self, result);
  else if (kind == HW_QUERY_FIND_BUSES)
    hw_lookups_take_answer (&self->lookups, result, self->machine.by_name, took_us);
  else
    hw_heartbeat_take_answer (&self->coordinator.heartbeat, kind, result);
  hw_heartbeat_note_contact (&self->coordinator.heartbeat);
  wake (self);
}

static void
on_connected (gpointer data)
{
  HwCluster *self = data;

  self->must_ask_all = TRUE;
  /* A lookup may have been lost with the last connection. */
  self->lookups.next_query_us = 0;
  if (hw_link_get_identity (self->link) != NULL)
    hw_lineage_set_cluster (&self->machine.engine->lineage, hw_link_get_identity (self->link));
  self->machine.revision = hw_link_get_revision (self->link);
  self->machine.is_outdated = self->machine.revision < HW_SCHEMA_REVISION_JOBS;
  wake (self);
}

static void
interrupt (HwCluster *self, const char *cause)
{
  set_trouble (self, cause);
  for (GList *at = self->machine.members.head; at != NULL; at = at->next)
    hw_member_interrupt (at->data, self->machine.trouble);
}

static void
on_lost (gpointer data, const GError *cause)
{
  HwCluster *self = data;

  if (self->has_read)
    self->next_read_us = g_get_monotonic_time () + REREAD_US;
  self->lost_us = g_get_monotonic_time ();
  self->backoff_us = CLAMP (2 * self->backoff_us, BACKOFF_MIN_US, BACKOFF_IDLE_US);
  if (g_error_matches (cause, HW_ERROR, HW_ERROR_NO_SUCH_BUS))
    hw_lookups_deny_all (&self->lookups);
  forget_queries (self);
  interrupt (self, cause->message);
}

static const HwLinkClass link_class = { on_connected, on_answered, on_notified, on_lost };

static void
disconnect (HwCluster *self)
{
  hw_link_close (self->link);
  forget_queries (self);
}

static void
ensure_link (HwCluster *self)
{
  gint64 now_us = g_get_monotonic_time ();
  gint64 limit_us = now_us - self->wanted_us < WAIT_US ? BACKOFF_BUSY_US : BACKOFF_IDLE_US;

  if (*self->settings.address == '\0')
    interrupt (self, "the setting cluster is empty");
  else if (now_us - self->lost_us >= MIN (self->backoff_us, limit_us))
    hw_link_open (self->link, &self->settings);
}

/* --- Deadlines ------------------------------------------------------------------------------- */

static void
remove_gone (HwCluster *self)
{
  for (GList *at = self->machine.members.head, *next; at != NULL; at = next)
    {
      HwMember *member = at->data;

      next = at->next;
      if (member->step != HW_MEMBER_GONE)
        continue;
      if (g_hash_table_lookup (self->machine.by_name, member->log->name) == member)
        g_hash_table_remove (self->machine.by_name, member->log->name);
      g_queue_delete_link (&self->machine.members, at);
      /* This machine has left a bus that it could not close, and that others must be able to lead.
       */
      if (member->row.session != NULL &&
          g_strcmp0 (member->row.session, self->machine.session) == 0)
        hw_coordinator_end_session (&self->coordinator);
      hw_leader_step_down (member->leader);
      hw_leader_fail_commits (member->leader);
      hw_leader_unref (member->leader);
      hw_member_unref (member);
    }
}

static void
refuse_overdue (HwCluster *self)
{
  gint64 queued_us = g_get_monotonic_time () - WAIT_US;

  for (GList *at = self->machine.members.head; at != NULL; at = at->next)
    hw_member_refuse (at->data, queued_us, self->machine.trouble);
  hw_turns_refuse (&self->machine.turns, queued_us, self->machine.trouble);
}

static void
save_members (HwCluster *self)
{
  if (g_get_monotonic_time () < self->next_save_us)
    return;
  self->next_save_us = g_get_monotonic_time () + SAVE_US;
  for (GList *at = self->machine.members.head; at != NULL; at = at->next)
    hw_member_save (at->data);
}

static gboolean
on_tick (gpointer user_data)
{
  HwCluster *self = user_data;

  remove_gone (self);
  if (self->machine.members.length == 0 && self->reads.current == NULL &&
      !hw_reads_has_any (&self->reads) && !self->must_check &&
      !hw_lookups_is_pending (&self->lookups))
    {
      disconnect (self);
      set_trouble (self, NULL);
      self->settings.may_migrate = FALSE;
      self->tick_id = 0;
      return G_SOURCE_REMOVE;
    }
  if (hw_link_get_wait_us (self->link) >= SILENCE_US)
    interrupt (self, "the database in the setting cluster is not responding; it may be waiting "
                     "for a standby in its synchronous_standby_names");
  if (hw_link_get_wait_us (self->link) >= HANG_US)
    disconnect (self);
  if (self->has_new_schema && self->n_pending == 0)
    disconnect (self);
  if (self->coordinator.heartbeat.has_expired)
    {
      disconnect (self);
      interrupt (self, "the heartbeat of this machine was late, so the others have given it up");
    }
  if (self->machine.trouble != NULL)
    refuse_overdue (self);
  hw_coordinator_tick (&self->coordinator, &self->settings);
  if (!hw_forwarder_is_idle (&self->coordinator.forwarder))
    self->wanted_us = g_get_monotonic_time ();
  self->must_ask_all = TRUE;
  save_members (self);
  ensure_link (self);
  hw_link_poll (self->link);
  wake (self);
  return G_SOURCE_CONTINUE;
}

/* A machine without a bus of the cluster connects only to look at the names of those, and leaves
 * the schema alone. */
static void
activate (HwCluster *self)
{
  self->wanted_us = g_get_monotonic_time ();
  wake (self);
  if (self->tick_id != 0)
    return;
  self->next_look_us = 0;
  self->tick_id = g_timeout_add (TICK_MS, on_tick, self);
  if (*self->settings.address != '\0')
    ensure_link (self);
}

static gboolean
on_check (gpointer user_data)
{
  HwCluster *self = user_data;

  if (self->machine.engine != NULL && hw_engine_count_buses (self->machine.engine) > 0)
    {
      self->must_check = TRUE;
      activate (self);
    }
  return G_SOURCE_CONTINUE;
}

static void
on_bus_added (HwCluster *self, HwBus *bus)
{
  hw_lookups_release (&self->lookups, bus->log->name);
  if (bus->log->cluster.conflict != NULL || hw_log_is_in_cluster (bus->log))
    g_hash_table_add (self->suspects, g_strdup (bus->log->name));
  if (self->check_id == 0 || hw_log_is_in_cluster (bus->log) || bus->log->store == NULL)
    return;
  self->next_look_us = MIN (self->next_look_us, g_get_monotonic_time () + SWEEP_US);
  on_check (self);
}

static HwMember *
add_member (HwCluster *self, HwLog *log, HwMemberStep step)
{
  HwMember *member = hw_member_new (&self->machine, log, step);

  if (!self->settings.may_migrate &&
      (!hw_link_is_connected (self->link) || self->machine.revision < HW_SCHEMA_REVISION))
    {
      disconnect (self);
      self->backoff_us = 0;
    }
  self->settings.may_migrate = TRUE;
  hw_leader_new (member, &self->coordinator.mailbox);
  g_queue_push_tail (&self->machine.members, member);
  g_hash_table_replace (self->machine.by_name, log->name, member);
  /* A new bus may yet be refused, so it waits for on_bus_added(). */
  if (step != HW_MEMBER_CREATING)
    g_hash_table_add (self->suspects, g_strdup (log->name));
  activate (self);
  return member;
}

/* --- HwStore --------------------------------------------------------------------------------- */

static HwStore *
get_local (HwStore *store)
{
  return HW_CLUSTER (store)->machine.local;
}

static gboolean
store_check (HwStore *store, const HwBusOptions *options, GError **error)
{
  if (options->storage != HW_STORAGE_CLUSTER || *HW_CLUSTER (store)->settings.address != '\0')
    return TRUE;
  g_set_error_literal (error, HW_ERROR, HW_ERROR_NOT_SUPPORTED,
                       "storage \"cluster\" needs a database in the setting cluster");
  return FALSE;
}

static guint64
store_get_mark (HwStore *store, const char *name)
{
  return hw_store_get_mark (get_local (store), name);
}

static HwBusOptions *
store_dup_expired_options (HwStore *store, const char *name)
{
  return hw_store_dup_expired_options (get_local (store), name);
}

static void
store_reserve (HwStore *store, HwLog *log, guint64 up_to)
{
  if (log->options.storage == HW_STORAGE_CLUSTER ||
      (log->options.may_join && *HW_CLUSTER (store)->settings.address != '\0'))
    add_member (HW_CLUSTER (store), log, HW_MEMBER_CREATING);
  else
    hw_store_reserve (get_local (store), log, up_to);
}

static gboolean
store_append (HwStore *store, HwLog *log, HwBatch *batch, GError **error)
{
  HwCluster *self = HW_CLUSTER (store);

  if (log->options.storage != HW_STORAGE_CLUSTER)
    return hw_store_append (self->machine.local, log, batch, error);
  if (batch->is_seed)
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_NOT_SUPPORTED,
                           "a cluster bus does not accept seed events");
      return FALSE;
    }
  if (!hw_turns_push (&self->machine.turns, log, batch, error))
    return FALSE;
  if (find_member (self, log) != NULL)
    hw_member_activate (find_member (self, log));
  if (self->machine.trouble != NULL)
    self->wanted_us = g_get_monotonic_time ();
  if (may_send (self))
    wake (self);
  return TRUE;
}

static guint
add_read (HwCluster *self, const HwRead *read)
{
  if (self->machine.engine != NULL)
    activate (self);
  return OWN_READ | hw_reads_add (&self->reads, read);
}

static guint
store_read (HwStore *store,
            HwLog *log,
            guint64 after,
            gsize max_bytes,
            HwStoreReadDone done,
            gpointer user_data)
{
  HwCluster *self = HW_CLUSTER (store);

  if (log->options.storage != HW_STORAGE_CLUSTER)
    return hw_store_read (self->machine.local, log, after, max_bytes, done, user_data);
  return add_read (self, &(HwRead){ log, 0, after, max_bytes, done, user_data });
}

static guint
store_search (HwStore *store,
              HwLog *log,
              const HwStoreSearch *search,
              HwStoreSearchDone done,
              gpointer user_data)
{
  const HwRead read = { .log = log,
                        .after = search->after,
                        .max_bytes = search->max_bytes,
                        .user_data = user_data,
                        .search_done = done,
                        .keys = search->keys,
                        .until_id = search->until_id };

  if (!hw_log_is_in_cluster (log))
    return hw_store_search (get_local (store), log, search, done, user_data);
  return add_read (HW_CLUSTER (store), &read);
}

static void
store_cancel (HwStore *store, guint read)
{
  if ((read & OWN_READ) != 0)
    hw_reads_cancel (&HW_CLUSTER (store)->reads, read & ~OWN_READ);
  else
    hw_store_cancel (get_local (store), read);
}

static void
store_change (
  HwStore *store, HwLog *log, const HwBusOptions *options, HwStoreDone done, gpointer user_data)
{
  HwCluster *self = HW_CLUSTER (store);
  HwMember *member = find_member (self, log);

  if (member == NULL && options->storage == HW_STORAGE_CLUSTER)
    member = add_member (self, log, HW_MEMBER_ARRIVING);
  if (member == NULL)
    {
      hw_store_change (self->machine.local, log, options, done, user_data);
      return;
    }
  activate (self);
  hw_member_change (member, options, done, user_data);
}

static void
store_save_snapshot (HwStore *store, HwLog *log)
{
  hw_store_save_snapshot (get_local (store), log);
}

static void
store_put_record (HwStore *store, HwLog *log, HwRecordKind kind, const char *name, char *text)
{
  HwLeader *leader = hw_machine_get_leader (&HW_CLUSTER (store)->machine, log);

  if (leader != NULL)
    hw_leader_put_record (leader, name, text);
  else
    hw_store_put_record (get_local (store), log, kind, name, text);
}

static void
store_put_held (HwStore *store, HwLog *log, guint64 id)
{
  hw_store_put_held (get_local (store), log, id);
}

static void
store_release (HwStore *store, HwLog *log, HwIdRange range)
{
  HwLeader *leader = hw_machine_get_leader (&HW_CLUSTER (store)->machine, log);

  if (leader != NULL)
    hw_leader_release (leader, range);
  else
    hw_store_release (get_local (store), log, range);
}

static void
store_commit (HwStore *store, HwLog *log, HwStoreDone done, gpointer user_data)
{
  HwLeader *leader = hw_machine_get_leader (&HW_CLUSTER (store)->machine, log);

  if (leader != NULL)
    hw_leader_commit (leader, done, user_data);
  else
    hw_store_commit (get_local (store), log, done, user_data);
}

static gboolean
store_back_up (HwStore *store, int fd, HwStoreDone done, gpointer user_data, GError **error)
{
  return hw_store_back_up (get_local (store), fd, done, user_data, error);
}

static void
store_forget (HwStore *store, HwLog *log)
{
  HwMember *member = find_member (HW_CLUSTER (store), log);
  g_autoptr (GError) error = hw_bus_new_closed_error (log->bus, " is closed");

  if (member != NULL)
    hw_member_end (member, error);
  hw_store_forget (get_local (store), log);
}

static gboolean
store_seek (HwStore *store, const char *name, const HwLookupWait *wait)
{
  HwCluster *self = HW_CLUSTER (store);
  gboolean is_waiting;

  if (self->check_id == 0 || self->machine.engine == NULL)
    return FALSE;
  hw_lookups_add (&self->lookups, name);
  is_waiting =
    wait != NULL && self->machine.trouble == NULL && hw_lookups_wait (&self->lookups, name, wait);
  activate (self);
  return is_waiting;
}

static void
store_iface_init (HwStoreInterface *iface)
{
  iface->check = store_check;
  iface->get_mark = store_get_mark;
  iface->dup_expired_options = store_dup_expired_options;
  iface->reserve = store_reserve;
  iface->append = store_append;
  iface->read = store_read;
  iface->search = store_search;
  iface->cancel = store_cancel;
  iface->change = store_change;
  iface->save_snapshot = store_save_snapshot;
  iface->put_record = store_put_record;
  iface->put_held = store_put_held;
  iface->release = store_release;
  iface->commit = store_commit;
  iface->back_up = store_back_up;
  iface->forget = store_forget;
  iface->seek = store_seek;
}

/* --- Start and end --------------------------------------------------------------------------- */

void
hw_cluster_configure (
  HwCluster *self, const char *address, const char *password_file, guint copies, const char *node)
{
  if (g_strcmp0 (node, self->node) == 0 && g_strcmp0 (address, self->settings.address) == 0 &&
      g_strcmp0 (password_file, self->settings.password_file) == 0 &&
      copies == self->settings.copies)
    return;
  hw_cluster_settings_clear (&self->settings);
  self->settings = (HwClusterSettings){ g_strdup (address), g_strdup (password_file), copies,
                                        .may_migrate = self->machine.members.length > 0 };
  g_free (self->node);
  self->node = g_strdup (node);
  self->backoff_us = 0;
  g_clear_handle_id (&self->check_id, g_source_remove);
  if (*address != '\0')
    self->check_id = g_timeout_add_seconds (LOOK_US / G_USEC_PER_SEC, on_check, self);
  disconnect (self);
  if (self->machine.members.length > 0)
    interrupt (self, "the setting cluster or cluster-node has changed");
}

void
hw_cluster_start (HwCluster *self, HwEngine *engine)
{
  g_autoptr (GPtrArray) buses = hw_engine_list_all (engine);
  g_autoptr (GPtrArray) logs = g_ptr_array_new_with_free_func ((GDestroyNotify) hw_log_unref);

  self->machine.engine = self->lookups.engine = engine;
  engine->cluster.router = &hw_coordinator_router;
  engine->cluster.router_data = &self->coordinator;
  g_signal_connect_object (engine, "bus-added", G_CALLBACK (on_bus_added), self, G_CONNECT_SWAPPED);
  if (self->check_id != 0)
    on_check (self);
  for (guint i = 0; i < buses->len; i++)
    {
      HwLog *log = ((HwBus *) g_ptr_array_index (buses, i))->log;

      if (log->options.storage != HW_STORAGE_CLUSTER)
        continue;
      add_member (self, log, HW_MEMBER_FOLLOWING);
      g_ptr_array_add (logs, hw_log_ref (log));
    }
  for (guint i = 0; i < logs->len; i++)
    {
      const HwLog *log = g_ptr_array_index (logs, i);

      while (log->cluster.lacks_values && log->store_state == HW_STORE_OK)
        g_main_context_iteration (NULL, TRUE);
    }
}

gboolean
hw_cluster_has_buses (const HwCluster *self)
{
  return self->machine.members.length > 0;
}

gboolean
hw_cluster_drain (HwCluster *self)
{
  hw_lookups_release (&self->lookups, NULL);
  return hw_coordinator_drain (&self->coordinator, self->n_pending > 0);
}

void
hw_cluster_close (HwCluster *self)
{
  /* Unlike the usual error of a stop, this one leaves open whether the database has the events. */
  g_autoptr (GError) error = hw_error_new_unstored (HW_STORE_AWAY, "headwayd is stopping");

  hw_lookups_stop (&self->lookups);
  disconnect (self);
  for (GList *at = self->machine.members.head; at != NULL; at = at->next)
    hw_member_end (at->data, error);
  remove_gone (self);
  hw_forwarder_review (&self->coordinator.forwarder, error);
  g_clear_handle_id (&self->tick_id, g_source_remove);
  g_clear_handle_id (&self->check_id, g_source_remove);
  if (self->machine.engine != NULL)
    self->machine.engine->cluster.router = NULL;
  self->machine.engine = NULL;
}

static void
hw_cluster_finalize (GObject *object)
{
  HwCluster *self = HW_CLUSTER (object);

  hw_cluster_close (self);
  hw_link_free (self->link);
  hw_coordinator_clear (&self->coordinator);
  hw_reads_clear (&self->reads);
  hw_turns_clear (&self->machine.turns);
  hw_polled_clear (&self->machine.work);
  g_object_unref (self->machine.local);
  g_hash_table_unref (self->machine.by_name);
  g_hash_table_unref (self->suspects);
  hw_lookups_clear (&self->lookups);
  g_free (self->node);
  g_clear_error (&self->machine.trouble);
  hw_cluster_settings_clear (&self->settings);
  G_OBJECT_CLASS (hw_cluster_parent_class)->finalize (object);
}

static void
hw_cluster_class_init (HwClusterClass *klass)
{
  G_OBJECT_CLASS (klass)->finalize = hw_cluster_finalize;
}

static void
hw_cluster_init (HwCluster *self)
{
  self->link = hw_link_new (&link_class, self);
  self->machine.by_name = g_hash_table_new (g_str_hash, g_str_equal);
  self->suspects = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL);
  hw_lookups_init (&self->lookups);
  hw_coordinator_init (&self->coordinator, &self->machine);
  hw_turns_init (&self->machine.turns);
  hw_polled_init (&self->machine.work, on_work, self);
}

HwCluster *
hw_cluster_new (HwStore *local)
{
  HwCluster *self = g_object_new (HW_TYPE_CLUSTER, NULL);

  self->machine.local = g_object_ref (local);
  return self;
}
