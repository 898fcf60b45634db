/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/meter.h"

#include "base/error.h"
#include "base/names.h"
#include "engine/caller.h"

#define STATS_INTERFACE "org.freedesktop.DBus.Debug.Stats"
#define ACCOUNTING_KEY  "org.bus1.DBus.Debug.Stats.PeerAccounting"
#define PEER_INTERFACE  "org.freedesktop.DBus.Peer"

/* The system dbus-daemon stops reading from a connection while it holds 127 MiB of its messages
 * (max_incoming_bytes). Handler calls take up to 28 MiB of that, and replies the rest, in three
 * steps.
 *
 * First, bytes that all peers together may leave unread in replies of any size. Each peer may leave
 * an eighth of what is free. A lone peer may leave 7 MiB, and several peers less each. */
#define UNREAD_MAX (64 * 1024 * 1024)
/* Then, up to RESERVE_MAX in all, each peer may leave UNREAD_MIN in replies of SMALL_REPLY. */
#define RESERVE_MAX (72 * 1024 * 1024)
#define UNREAD_MIN  (64 * 1024)
#define SMALL_REPLY (16 * 1024)
/* Beyond that, only a peer that has read everything gets a reply, which keeps readers going. The
 * 2048 connections of a system bus can add 8 MiB in this way. Every error fits. */
#define LAST_RESORT_REPLY (4 * 1024)

/* The system dbus-daemon stops reading from a connection while it holds 64 of its descriptors
 * (max_incoming_unix_fds). A user may fill half of what the others leave of FDS_MAX. Beyond
 * FDS_OF_USER each of its connections gets only one, so that one stalled client blocks no other. */
#define FDS_MAX     56
#define FDS_OF_USER 8
/* dbus-broker charges descriptors to the receiving user instead, who can have about 2000 from
 * headwayd. */
#define FDS_OF_BROKER_PEER 512

/* Unread bytes of one peer for which the meter asks at once. */
#define ASK_BYTES (1024 * 1024)
/* Between two questions about one peer. The pause doubles while the peer reads nothing. */
#define PAUSE_FIRST_US (10 * G_TIME_SPAN_MILLISECOND)
#define PAUSE_MAX_US   G_TIME_SPAN_SECOND
/* An answer about all peers takes time for each of them, so the pause after it grows with them. */
#define PAUSE_PER_PEER_US 200
/* A waiter expires when its peer has read nothing for so long. */
#define WAIT_US (20 * G_TIME_SPAN_SECOND)

/* How the meter learns what a peer has read. It tries these in order. */
typedef enum
{
  EVIDENCE_CONNECTION_STATS, /* dbus-daemon answers for one peer */
  EVIDENCE_PEER_ACCOUNTING,  /* dbus-broker answers only for all peers at once */
  EVIDENCE_PING,
} Evidence;

/* The sums of the accounts of one user. They own it together. */
struct _HwDBusUser
{
  guint32 uid;
  guint n_accounts;
  guint64 unread;
  guint64 unread_fds;
};

struct _HwDBusMeter
{
  GObject parent_instance;

  HwDBusConnection *connection; /* owned */
  GHashTable *accounts;         /* unique name (borrowed) → HwDBusAccount (borrowed) */
  GQueue waiting;               /* HwDBusAccount (borrowed): those with waiters, next first */
  guint64 unread;               /* of all accounts */
  guint64 unread_fds;           /* of all accounts */
  GHashTable *users;            /* uid → HwDBusUser (owned) */
  gboolean is_system;
  gboolean is_stopped;
  gboolean has_warned;
  Evidence evidence;
  GHashTable *survey; /* owned: name (borrowed) → Question (owned), which one GetStats() answers */
  gint64 survey_us;   /* when the next survey may begin; G_MAXINT64 while one is under way */
  guint run;          /* source: lets the next waiter go */
  GSource *tick;      /* owned: asks, ends what has waited too long */
};

/* A question to the message bus, or to a peer, that is under way. */
typedef struct
{
  HwDBusMeter *self; /* owned */
  char *name;        /* owned, nullable: of the peer; NULL: a survey */
  guint64 sent;      /* value of the account when the question was asked */
  guint64 fds_sent;  /* likewise */
  Evidence evidence;
} Question;

G_DEFINE_FINAL_TYPE (HwDBusMeter, hw_dbus_meter, G_TYPE_OBJECT)

static void
question_free (Question *question)
{
  g_object_unref (question->self);
  g_free (question->name);
  g_free (question);
}

G_DEFINE_AUTOPTR_CLEANUP_FUNC (Question, question_free)

/* --- Sums ----------------------------------------------------------------------------------- */

guint64
hw_dbus_account_get_unread (HwDBusAccount *self)
{
  return self->sent - self->read + self->collecting;
}

static void
add_unread (HwDBusAccount *account, gint64 bytes)
{
  account->meter->unread += (guint64) bytes;
  account->user->unread += (guint64) bytes;
}

/* What is left of @maximum for @account. On a system bus the other connections of its user count
 * twice, so that a user gets half of what the others leave, however many connections it opens. */
static guint64
get_free (HwDBusAccount *account, guint64 maximum)
{
  guint64 used = account->meter->unread;

  if (account->meter->is_system)
    used += account->user->unread - hw_dbus_account_get_unread (account);
  return maximum - MIN (used, maximum);
}

static guint64
get_allowance (HwDBusAccount *account)
{
  return get_free (account, UNREAD_MAX) / 8;
}

/* Whether @account may get a small reply, given that it may leave @limit bytes unread. */
static gboolean
has_reserve (HwDBusAccount *account, guint64 limit)
{
  guint64 unread = hw_dbus_account_get_unread (account);

  return unread == 0 || (unread < limit && get_free (account, RESERVE_MAX) > 0);
}

static gsize
get_small_reply (HwDBusMeter *self)
{
  return self->unread < RESERVE_MAX ? SMALL_REPLY : LAST_RESORT_REPLY;
}

gboolean
hw_dbus_account_is_held (HwDBusAccount *self)
{
  return self->meter != NULL &&
         (!g_queue_is_empty (&self->waiters) || hw_dbus_account_get_room (self, 0) == 0);
}

gsize
hw_dbus_account_get_room (HwDBusAccount *self, gsize first_bytes)
{
  guint64 room;
  gsize small;

  if (self->meter == NULL)
    return G_MAXSIZE;
  room = get_allowance (self);
  if (hw_dbus_connection_is_full (self->meter->connection) ||
      hw_dbus_account_get_unread (self) >= room)
    room = 0;
  small = get_small_reply (self->meter);
  if (room <= small && first_bytes <= small && has_reserve (self, UNREAD_MIN))
    room = small;
  return room;
}

gboolean
hw_dbus_account_can_take (HwDBusAccount *self, gsize bytes)
{
  return self->meter == NULL || bytes <= get_small_reply (self->meter) ||
         bytes <= get_free (self, UNREAD_MAX);
}

/* --- File descriptors ----------------------------------------------------------------------- */

static void
add_unread_fds (HwDBusAccount *account, gint64 n)
{
  account->meter->unread_fds += (guint64) n;
  account->user->unread_fds += (guint64) n;
}

gboolean
hw_dbus_account_has_fd_room (HwDBusAccount *self)
{
  guint64 own = self->fds_sent - self->fds_read;
  guint64 of_user;

  if (self->meter == NULL || !self->meter->is_system)
    return TRUE;
  if (self->meter->evidence != EVIDENCE_CONNECTION_STATS)
    return own < FDS_OF_BROKER_PEER;
  of_user = self->user->unread_fds;
  return self->meter->unread_fds + of_user < FDS_MAX && (own == 0 || of_user < FDS_OF_USER);
}

/* --- Running -------------------------------------------------------------------------------- */

static void
schedule (HwDBusMeter *self, gint64 at_us)
{
  gint64 present = g_source_get_ready_time (self->tick);

  if (present < 0 || at_us < present)
    g_source_set_ready_time (self->tick, at_us);
}

static gboolean
on_run (gpointer user_data)
{
  HwDBusMeter *self = user_data;

  /* Each turn of the loop lets one waiter go, and the accounts take turns. */
  for (guint i = g_queue_get_length (&self->waiting); i > 0; i--)
    {
      GList *link = g_queue_pop_head_link (&self->waiting);
      HwDBusAccount *account = link->data;
      HwDBusWaiter *waiter = g_queue_peek_head (&account->waiters);

      g_queue_push_tail_link (&self->waiting, link);
      if (hw_dbus_account_get_room (account, waiter->first_bytes) == 0 ||
          (waiter->needs_fd && !hw_dbus_account_has_fd_room (account)))
        continue;
      hw_dbus_waiter_cancel (waiter);
      waiter->go (waiter);
      return G_SOURCE_CONTINUE;
    }
  self->run = 0;
  return G_SOURCE_REMOVE;
}

/* Looks for waiters that have room now. */
static void
run (HwDBusMeter *self)
{
  if (self->run == 0 && !g_queue_is_empty (&self->waiting))
    self->run = g_idle_add_full (G_PRIORITY_DEFAULT, on_run, self, NULL);
}

/* --- Questions ------------------------------------------------------------------------------ */

static void
call (Question *question,
      const char *name,
      const char *interface,
      const char *method,
      GVariant *parameters,
      HwDBusAnswerFunc callback)
{
  hw_dbus_connection_call (question->self->connection, name, HW_DBUS_DRIVER_PATH, interface, method,
                           parameters, callback, question);
}

static Question *
question_new (HwDBusMeter *self, HwDBusAccount *account)
{
  Question *question = g_new0 (Question, 1);

  question->self = g_object_ref (self);
  question->name = account != NULL ? g_strdup (account->name) : NULL;
  question->sent = account != NULL ? account->sent : 0;
  question->fds_sent = account != NULL ? account->fds_sent : 0;
  question->evidence = self->evidence;
  return question;
}

/* When to ask about @account next; -1: never. */
static gint64
get_ask_time (HwDBusMeter *self, HwDBusAccount *account)
{
  guint64 unread = account->sent - account->read;
  gboolean has_fds = account->fds_sent > account->fds_read;

  if (account->is_asked || self->survey_us == G_MAXINT64 || (unread == 0 && !has_fds))
    return -1;
  /* Under dbus-daemon, unconfirmed descriptors take room from other peers. */
  if (unread >= ASK_BYTES || !g_queue_is_empty (&account->waiters) ||
      (has_fds && self->evidence == EVIDENCE_CONNECTION_STATS))
    return MAX (account->ask_us, self->survey_us);
  if (unread >= UNREAD_MIN || self->unread >= UNREAD_MAX / 4)
    return MAX (account->ask_us + PAUSE_MAX_US, self->survey_us);
  return -1;
}

static void
schedule_ask (HwDBusAccount *account)
{
  gint64 at_us = get_ask_time (account->meter, account);

  if (at_us >= 0)
    schedule (account->meter, at_us);
}

/* The peer has read the first @sent bytes, but for the last @left of these. */
static void
note_read (HwDBusAccount *account, guint64 sent, guint64 left)
{
  guint64 read = MAX (account->read, sent - MIN (left, sent));
  guint64 progress = read - account->read;

  account->read = read;
  add_unread (account, -(gint64) progress);
  account->pause_us = progress > 0 ? PAUSE_FIRST_US : MIN (account->pause_us * 2, PAUSE_MAX_US);
  account->ask_us = g_get_monotonic_time () + account->pause_us;
  if (progress > 0)
    account->progress_us = g_get_monotonic_time ();
}

/* The peer has received the first @sent descriptors, but for the last @left of these. */
static void
note_fds_read (HwDBusAccount *account, guint64 sent, guint64 left)
{
  guint64 read = MAX (account->fds_read, sent - MIN (left, sent));

  add_unread_fds (account, -(gint64) (read - account->fds_read));
  account->fds_read = read;
}

static void
warn_about_policy (HwDBusMeter *self)
{
  if (!self->has_warned)
    g_warning ("the message bus does not let headwayd call " PEER_INTERFACE
               ".Ping, so clients stall "
               "after %d MiB of replies; install the current " HW_DBUS_NAME ".conf",
               UNREAD_MAX / 9 / 1024 / 1024);
  self->has_warned = TRUE;
}

/* A question has brought no statistics. Unless the cause is temporary, @evidence is given up.
 * @error: (nullable). */
static void
fall_back (HwDBusMeter *self, Evidence evidence, const GError *error)
{
  if (error != NULL && (!g_dbus_error_is_remote_error (error) ||
                        g_error_matches (error, G_DBUS_ERROR, G_DBUS_ERROR_NAME_HAS_NO_OWNER) ||
                        g_error_matches (error, G_DBUS_ERROR, G_DBUS_ERROR_LIMITS_EXCEEDED)))
    return;
  if (self->evidence == evidence)
    self->evidence++;
}

/* Returns: (transfer full) (nullable): the `a{sv}` of a reply of STATS_INTERFACE. */
static GVariant *
get_stats (GVariant *reply)
{
  if (reply == NULL || !g_variant_is_of_type (reply, G_VARIANT_TYPE ("(a{sv})")))
    return NULL;
  return g_variant_get_child_value (reply, 0);
}

/* Returns: bytes that the message bus still holds for the peer; -1: it does not tell. @fds_left:
 * (inout): likewise, and unchanged if there are none or it does not tell. */
static gint64
get_left (Question *question, GVariant *reply, const GError *error, guint *fds_left)
{
  HwDBusMeter *self = question->self;
  g_autoptr (GVariant) stats = get_stats (reply);
  gboolean is_ping = question->evidence == EVIDENCE_PING;
  guint left;

  if (is_ping && g_error_matches (error, G_DBUS_ERROR, G_DBUS_ERROR_ACCESS_DENIED))
    warn_about_policy (self);
  /* A peer that answers Ping() with an error has read its answers too. */
  if (is_ping)
    return reply != NULL || g_error_matches (error, G_DBUS_ERROR, G_DBUS_ERROR_UNKNOWN_METHOD) ? 0
                                                                                               : -1;
  if (stats != NULL && g_variant_lookup (stats, "OutgoingBytes", "u", &left))
    {
      g_variant_lookup (stats, "OutgoingFDs", "u", fds_left);
      return left;
    }
  fall_back (self, EVIDENCE_CONNECTION_STATS, error);
  return -1;
}

/* @left, @fds_left: as from get_left(). */
static void
note_answer (const Question *question, gint64 left, guint fds_left)
{
  HwDBusAccount *account = g_hash_table_lookup (question->self->accounts, question->name);

  if (account == NULL)
    return;
  account->is_asked = FALSE;
  if (left >= 0)
    {
      note_fds_read (account, question->fds_sent, fds_left);
      note_read (account, question->sent, (guint64) left);
    }
  else
    note_read (account, account->read, 0);
  schedule_ask (account);
}

static void
on_peer_answer (GVariant *reply, GUnixFDList *fds, const GError *error, gpointer user_data)
{
  g_autoptr (Question) question = user_data;
  guint fds_left = 0;
  gint64 left;

  if (question->self->is_stopped)
    return;
  left = get_left (question, reply, error, &fds_left);
  note_answer (question, left, fds_left);
  run (question->self);
}

/* Answers the questions of the survey about @peers. Returns: FALSE if they lack the counters. */
static gboolean
read_accounting (HwDBusMeter *self, GVariant *peers)
{
  for (gsize i = 0; i < g_variant_n_children (peers); i++)
    {
      g_autoptr (GVariant) counters = NULL;
      g_autofree char *name = NULL;
      const Question *question;
      guint left, fds_left;

      g_variant_get_child (peers, i, "(s@a{sv}@a{su})", &name, NULL, &counters);
      question = g_hash_table_lookup (self->survey, name);
      if (question == NULL)
        continue;
      if (!g_variant_lookup (counters, "OutgoingBytes", "u", &left) ||
          !g_variant_lookup (counters, "OutgoingFds", "u", &fds_left))
        return FALSE;
      note_answer (question, left, fds_left);
      g_hash_table_remove (self->survey, name);
    }
  return TRUE;
}

static gboolean
leave_unanswered (gpointer name, gpointer question, gpointer user_data)
{
  note_answer (question, -1, 0);
  return TRUE;
}

static void
on_survey_answer (GVariant *reply, GUnixFDList *fds, const GError *error, gpointer user_data)
{
  g_autoptr (Question) question = user_data;
  HwDBusMeter *self = question->self;
  g_autoptr (GVariant) stats = get_stats (reply);
  g_autoptr (GVariant) peers = NULL;

  if (self->is_stopped)
    {
      g_hash_table_remove_all (self->survey);
      return;
    }
  if (stats != NULL)
    peers = g_variant_lookup_value (stats, ACCOUNTING_KEY, G_VARIANT_TYPE ("a(sa{sv}a{su})"));
  self->survey_us = g_get_monotonic_time ();
  if (peers != NULL && read_accounting (self, peers))
    self->survey_us += (gint64) g_variant_n_children (peers) * PAUSE_PER_PEER_US;
  else
    fall_back (self, EVIDENCE_PEER_ACCOUNTING, error);
  g_hash_table_foreach_remove (self->survey, leave_unanswered, NULL);
  /* Other accounts may have become due during the survey. */
  schedule (self, self->survey_us);
  run (self);
}

static void
send_survey (HwDBusMeter *self)
{
  if (self->survey_us == G_MAXINT64 || g_hash_table_size (self->survey) == 0)
    return;
  self->survey_us = G_MAXINT64;
  call (question_new (self, NULL), HW_DBUS_DRIVER_NAME, STATS_INTERFACE, "GetStats", NULL,
        on_survey_answer);
}

/* The caller then calls send_survey(). */
static void
ask (HwDBusAccount *account)
{
  HwDBusMeter *self = account->meter;
  Question *question = question_new (self, account);

  account->is_asked = TRUE;
  if (self->evidence == EVIDENCE_CONNECTION_STATS)
    call (question, HW_DBUS_DRIVER_NAME, STATS_INTERFACE, "GetConnectionStats",
          g_variant_new ("(s)", account->name), on_peer_answer);
  else if (self->evidence == EVIDENCE_PEER_ACCOUNTING)
    g_hash_table_insert (self->survey, question->name, question);
  else
    call (question, account->name, PEER_INTERFACE, "Ping", NULL, on_peer_answer);
}

static gboolean
on_tick (gpointer user_data)
{
  HwDBusMeter *self = user_data;
  gint64 now_us = g_get_monotonic_time ();
  GHashTableIter iter;
  gpointer value;
  HwDBusWaiter *late = NULL;

  g_source_set_ready_time (self->tick, -1);
  g_hash_table_iter_init (&iter, self->accounts);
  while (g_hash_table_iter_next (&iter, NULL, &value))
    {
      HwDBusAccount *account = value;
      HwDBusWaiter *waiter = g_queue_peek_head (&account->waiters);
      gint64 ask_us = get_ask_time (self, account);
      gint64 late_us;

      if (ask_us >= 0 && ask_us <= now_us)
        ask (account);
      else if (ask_us >= 0)
        schedule (self, ask_us);
      if (waiter == NULL)
        continue;
      late_us = MAX (waiter->since_us, account->progress_us) + WAIT_US;
      if (late_us > now_us)
        schedule (self, late_us);
      /* The error takes room too, and frees the peer to send the next call. */
      else if (has_reserve (account, G_MAXUINT64))
        late = waiter;
      else
        schedule (self, now_us + PAUSE_MAX_US);
    }
  send_survey (self);
  if (late == NULL)
    return G_SOURCE_CONTINUE;
  /* A turn of the loop expires one waiter, because that may change all queues. */
  schedule (self, now_us);
  hw_dbus_waiter_cancel (late);
  late->expire (late);
  return G_SOURCE_CONTINUE;
}

/* --- Accounts ------------------------------------------------------------------------------- */

static void
join_user (HwDBusAccount *account, guint32 uid)
{
  HwDBusUser *user = g_hash_table_lookup (account->meter->users, GUINT_TO_POINTER (uid));

  if (user == NULL)
    {
      user = g_new0 (HwDBusUser, 1);
      user->uid = uid;
      g_hash_table_insert (account->meter->users, GUINT_TO_POINTER (uid), user);
    }
  account->user = user;
  user->n_accounts++;
  add_unread (account, (gint64) hw_dbus_account_get_unread (account));
  add_unread_fds (account, (gint64) (account->fds_sent - account->fds_read));
}

static void
leave_user (HwDBusAccount *account)
{
  add_unread (account, -(gint64) hw_dbus_account_get_unread (account));
  add_unread_fds (account, -(gint64) (account->fds_sent - account->fds_read));
  if (--account->user->n_accounts == 0)
    g_hash_table_remove (account->meter->users, GUINT_TO_POINTER (account->user->uid));
  account->user = NULL;
}

void
hw_dbus_meter_add (HwDBusMeter *self, HwDBusAccount *account, const char *name)
{
  *account = (HwDBusAccount){ .meter = self, .name = name, .pause_us = PAUSE_FIRST_US };
  account->link.data = account;
  g_queue_init (&account->waiters);
  g_hash_table_insert (self->accounts, (char *) name, account);
  join_user (account, HW_UID_NOBODY);
}

void
hw_dbus_account_set_user (HwDBusAccount *self, guint32 uid)
{
  if (self->meter == NULL)
    return;
  leave_user (self);
  join_user (self, uid);
}

void
hw_dbus_account_close (HwDBusAccount *self)
{
  HwDBusMeter *meter = self->meter;

  if (meter == NULL)
    return;
  while (!g_queue_is_empty (&self->waiters))
    hw_dbus_waiter_cancel (g_queue_peek_head (&self->waiters));
  leave_user (self);
  g_hash_table_remove (meter->accounts, self->name);
  self->meter = NULL;
  run (meter);
}

void
hw_dbus_account_collect (HwDBusAccount *self, gssize bytes)
{
  if (self->meter == NULL)
    return;
  self->collecting += bytes;
  add_unread (self, bytes);
}

void
hw_dbus_account_send (HwDBusAccount *self, gsize bytes)
{
  if (self->meter == NULL)
    return;
  self->sent += bytes;
  add_unread (self, (gint64) bytes);
  /* The first unread byte is the earliest reason to ask. */
  if (self->sent - self->read == bytes)
    self->ask_us = MAX (self->ask_us, g_get_monotonic_time ());
  schedule_ask (self);
}

void
hw_dbus_account_send_fd (HwDBusAccount *self)
{
  if (self->meter == NULL || !self->meter->is_system)
    return;
  self->fds_sent++;
  add_unread_fds (self, 1);
  schedule_ask (self);
}

void
hw_dbus_account_claim (HwDBusAccount *self, guint64 sent)
{
  if (self->meter == NULL || self->meter->evidence != EVIDENCE_PING || sent <= self->read)
    return;
  note_read (self, sent, 0);
  run (self->meter);
}

GError *
hw_dbus_account_new_error (HwDBusAccount *self)
{
  GError *error = NULL;

  if (hw_dbus_account_get_unread (self) == 0)
    return g_error_new_literal (HW_ERROR, HW_ERROR_QUOTA_EXCEEDED,
                                "the message bus has no room for a large reply, because other "
                                "clients are not reading theirs; try again later");
  hw_set_error_with_limit (
    &error, HW_ERROR_QUOTA_EXCEEDED, UNREAD_MAX / 8,
    "connection %s has %" G_GUINT64_FORMAT
    " bytes of unread replies, and the limit is %d (less while other connections have many unread "
    "replies); it must read them, and answer org.freedesktop.DBus.Peer.Ping if the message bus "
    "provides no statistics",
    self->name != NULL ? self->name : "(disconnected)", hw_dbus_account_get_unread (self),
    UNREAD_MAX / 8);
  return error;
}

GError *
hw_dbus_account_new_fd_error (HwDBusAccount *self)
{
  return g_error_new (HW_ERROR, HW_ERROR_QUOTA_EXCEEDED,
                      "the message bus limits file descriptors in unread replies: connection %s "
                      "has %" G_GUINT64_FORMAT " and its user %" G_GUINT64_FORMAT
                      "; clients must read their replies, and answer " PEER_INTERFACE
                      ".Ping if the message bus provides no statistics",
                      self->name, self->fds_sent - self->fds_read, self->user->unread_fds);
}

/* --- Waiters -------------------------------------------------------------------------------- */

void
hw_dbus_waiter_wait (HwDBusWaiter *self, HwDBusAccount *account, gsize first_bytes, gint64 since_us)
{
  if (self->account != NULL || account->meter == NULL)
    return;
  self->account = account;
  self->first_bytes = first_bytes;
  self->since_us = since_us > 0 ? since_us : g_get_monotonic_time ();
  self->link = (GList){ self, NULL, NULL };
  if (g_queue_is_empty (&account->waiters))
    g_queue_push_tail_link (&account->meter->waiting, &account->link);
  g_queue_push_tail_link (&account->waiters, &self->link);
  schedule (account->meter, self->since_us + WAIT_US);
  schedule_ask (account);
  run (account->meter);
}

void
hw_dbus_waiter_cancel (HwDBusWaiter *self)
{
  HwDBusAccount *account = self->account;

  if (account == NULL)
    return;
  self->account = NULL;
  g_queue_unlink (&account->waiters, &self->link);
  if (g_queue_is_empty (&account->waiters))
    g_queue_unlink (&account->meter->waiting, &account->link);
}

/* --- Construction --------------------------------------------------------------------------- */

void
hw_dbus_meter_stop (HwDBusMeter *self)
{
  self->is_stopped = TRUE;
  g_source_set_ready_time (self->tick, -1);
  g_clear_handle_id (&self->run, g_source_remove);
}

static void
hw_dbus_meter_finalize (GObject *object)
{
  HwDBusMeter *self = HW_DBUS_METER (object);

  g_assert (g_hash_table_size (self->accounts) == 0);
  hw_dbus_meter_stop (self);
  g_source_destroy (self->tick);
  g_source_unref (self->tick);
  g_hash_table_unref (self->accounts);
  g_hash_table_unref (self->users);
  g_hash_table_unref (self->survey);
  g_object_unref (self->connection);
  G_OBJECT_CLASS (hw_dbus_meter_parent_class)->finalize (object);
}

static void
hw_dbus_meter_class_init (HwDBusMeterClass *klass)
{
  G_OBJECT_CLASS (klass)->finalize = hw_dbus_meter_finalize;
}

static gboolean
dispatch_tick (GSource *source, GSourceFunc callback, gpointer user_data)
{
  return callback (user_data);
}

static void
hw_dbus_meter_init (HwDBusMeter *self)
{
  static GSourceFuncs tick_funcs = { .dispatch = dispatch_tick };

  self->accounts = g_hash_table_new (g_str_hash, g_str_equal);
  self->users = g_hash_table_new_full (NULL, NULL, NULL, g_free);
  self->survey =
    g_hash_table_new_full (g_str_hash, g_str_equal, NULL, (GDestroyNotify) question_free);
  g_queue_init (&self->waiting);
  self->tick = g_source_new (&tick_funcs, sizeof (GSource));
  g_source_set_static_name (self->tick, "headway unread replies");
  g_source_set_callback (self->tick, on_tick, self, NULL);
  g_source_attach (self->tick, g_main_context_get_thread_default ());
}

HwDBusMeter *
hw_dbus_meter_new (HwDBusConnection *connection, gboolean is_system)
{
  HwDBusMeter *self = g_object_new (HW_DBUS_TYPE_METER, NULL);

  self->connection = g_object_ref (connection);
  self->is_system = is_system;
  g_signal_connect_object (connection, "writable", G_CALLBACK (run), self, G_CONNECT_SWAPPED);
  return self;
}
