/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/publisher.h"

#include "base/clock.h"
#include "base/digits.h"
#include "base/text.h"
#include "engine/culprits.h"
#include "wire/line-publisher.h"

#include <errno.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define FORMAT "ndjson"

/* Bytes of answers that may wait for the client; beyond these no further line is taken from it. */
#define ANSWERS_MAX (64 * 1024)
/* Fewer may wait once the bodies, lines and answers of the account take this many bytes. */
#define CROWDED_BYTES       (4 * 1024 * 1024)
#define CROWDED_ANSWERS_MAX 4096
/* A larger buffer for them is freed once it is empty. */
#define IDLE_ANSWERS_BYTES (8 * 1024)
/* Most publishers send little, so their buffer is small until a read fills it. */
#define FIRST_READ_BYTES 512
#define READ_BYTES       (64 * 1024)
/* Bytes that are still read of a client that has left: more than its socket holds. */
#define LEFT_BYTES (1024 * 1024)

/* A client can do without a socket with `as-calls`. So it ends after this long without an answer,
 * and is refused unless this many more sockets would be granted. */
#define IDLE_US       (2 * G_TIME_SPAN_SECOND)
#define SPARE_SOCKETS 64
/* Turns of its publishers before a call. They suffice for the lines that libheadway sends ahead. */
#define CATCH_UP_TURNS 8

typedef struct
{
  HwDBusCharge charge;    /* first: leads back here */
  HwDBusDoor *door;       /* owned */
  HwDBusPeer *peer;       /* owned: has the caller that `lines` borrows */
  GList link;             /* in `publishers` of the door */
  HwLinePublisher *lines; /* owned */
  HwClaim socket;
  HwClaim unsent; /* bytes of `answers` */
  HwClaim input;  /* bytes of a line that is not complete */

  int fd;           /* owned */
  GString *answers; /* owned */
  gsize left_bytes; /* still to read, at most, of a client that has left */
  gboolean has_left;
  gboolean sends_much;
  gboolean is_full; /* lines wait until the client has read answers */
  gboolean is_deaf; /* the client reads no answers any more */
  gboolean is_over; /* the bound of bodies has ended the input */

  gboolean as_calls;
  gboolean has_said_end;
  HwPolled idle_check;
  gint64 used_us;
} Publisher;

/* --- Answers -------------------------------------------------------------------------------- */

static void
drop_answers (Publisher *self)
{
  g_string_truncate (self->answers, 0);
  if (self->answers->allocated_len <= IDLE_ANSWERS_BYTES)
    return;
  g_string_free (self->answers, TRUE);
  self->answers = g_string_new (NULL);
}

/* Sends as much as the socket takes. If the client has closed its end, its lines are still
 * published. */
static void
flush (Publisher *self)
{
  while (self->answers->len > 0)
    {
      gssize n =
        send (self->fd, self->answers->str, self->answers->len, MSG_NOSIGNAL | MSG_DONTWAIT);

      if (n < 0 && errno == EINTR)
        continue;
      if (n < 0 && errno == EAGAIN)
        return;
      if (n < 0)
        {
          self->is_deaf = TRUE;
          break;
        }
      g_string_erase (self->answers, 0, n);
    }
  drop_answers (self);
}

/* Appends `{"id":n}` and a line feed. */
static void
append_id (GString *answers, guint64 id)
{
  static const char head[] = "{\"id\":";
  char text[sizeof head + HW_DIGITS_MAX + 2];
  char *end = text + sizeof text;
  char *at = hw_digits_write_before (end - 2, id) - strlen (head);

  memcpy (at, head, strlen (head));
  memcpy (end - 2, "}\n", 2);
  g_string_append_len (answers, at, end - at);
}

/* --- The user of the line publisher --------------------------------------------------------- */

static gboolean
read_input (HwLinePublisher *lines, gpointer user_data)
{
  Publisher *self = user_data;
  HwLineBuffer *input = hw_line_publisher_get_input (lines);
  gsize room;
  char *to;
  gssize n;

  if (!self->has_left && !hw_polled_take_readable (hw_line_publisher_get_polled (lines)))
    return FALSE;
  to = hw_line_buffer_reserve (input, self->sends_much ? READ_BYTES : FIRST_READ_BYTES, &room);
  do
    n = recv (self->fd, to, room, MSG_DONTWAIT);
  while (n < 0 && errno == EINTR);
  self->sends_much |= n == (gssize) room;
  if (n > 0)
    hw_line_buffer_commit (input, (gsize) n);
  else if (n == 0 || errno != EAGAIN)
    hw_line_publisher_end (lines, !self->as_calls);
  else if (!self->has_left)
    return FALSE;
  if (!self->has_left)
    return TRUE;

  /* The last line of a client that has left may be half a line. */
  self->left_bytes -= MIN (self->left_bytes, (gsize) MAX (n, 0));
  if (n < 0 || self->left_bytes == 0)
    hw_line_publisher_end (lines, FALSE);
  return TRUE;
}

static gsize
get_answers_max (Publisher *self)
{
  return self->answers->len >= CROWDED_ANSWERS_MAX &&
             hw_ledger_get (self->door->engine->memory.bodies,
                            hw_caller_get_account (&self->peer->caller)) > CROWDED_BYTES
           ? CROWDED_ANSWERS_MAX
           : ANSWERS_MAX;
}

static gboolean
has_room (gpointer user_data)
{
  Publisher *self = user_data;
  gsize max = get_answers_max (self);

  if (self->answers->len >= max)
    flush (self);
  /* Lines of a client that has left do not wait until it reads. */
  if (self->answers->len >= max && self->has_left)
    {
      self->is_deaf = TRUE;
      drop_answers (self);
    }
  self->is_full = self->answers->len >= max;
  return !self->is_full;
}

static void
note_use (Publisher *self)
{
  if (!self->as_calls)
    return;
  self->door->n_calls++;
  self->used_us = g_get_monotonic_time ();
}

static void
check_idle (gpointer user_data)
{
  Publisher *self = user_data;

  if (g_get_monotonic_time () >= self->used_us + IDLE_US)
    hw_line_publisher_drain (self->lines);
  else
    hw_polled_set_due (&self->idle_check, self->used_us + IDLE_US);
}

static void
add_call_error (Publisher *self, guint64 line, const GError *error)
{
  g_autofree char *text = hw_dbus_door_explain (self->door, self->peer, error);
  g_autoptr (GString) json = hw_error_json_begin_text (hw_error_json_get_code (error), text);
  int code = error->domain == HW_ERROR ? error->code : HW_ERROR_INVALID_OPTION;

  g_string_append_printf (self->answers, "%s,\"name\":\"%s\",\"line\":%" G_GUINT64_FORMAT "}\n",
                          json->str, hw_error_table[code].dbus_name, line);
}

static void
add_answer (
  gpointer user_data, guint64 line, guint64 id, gboolean is_repetition, const GError *error)
{
  Publisher *self = user_data;
  g_autoptr (GString) json = NULL;
  g_autoptr (GError) told = NULL;
  guint64 last_line;

  note_use (self);
  if (self->is_deaf)
    return;
  if (error == NULL)
    {
      if (is_repetition)
        g_string_append_printf (self->answers,
                                "{\"id\":%" G_GUINT64_FORMAT ",\"duplicate\":true}\n", id);
      else
        append_id (self->answers, id);
      return;
    }
  if (self->as_calls)
    {
      add_call_error (self, line, error);
      return;
    }
  told = hw_culprits_disclose (self->door->engine, &self->peer->caller, error);
  json = hw_error_json_begin (told, NULL);
  g_string_append_len (self->answers, json->str, (gssize) json->len);
  last_line = hw_line_publisher_get_last_line (self->lines);
  if (last_line > 0)
    g_string_append_printf (self->answers, ",\"lastLine\":%" G_GUINT64_FORMAT, last_line);
  g_string_append_printf (self->answers, ",\"line\":%" G_GUINT64_FORMAT "}\n", line);
}

static void
add_scheduled (gpointer user_data, gint64 at_ms, gboolean is_repetition, gboolean is_volatile)
{
  Publisher *self = user_data;

  note_use (self);
  if (!self->is_deaf)
    g_string_append_printf (self->answers, "{\"at\":%" G_GINT64_FORMAT "%s%s}\n", at_ms,
                            is_volatile ? ",\"inMemory\":true" : "",
                            is_repetition ? ",\"duplicate\":true" : "");
}

/* Unread input in a closed socket would reset it. The client would find an error behind the last
 * answer, in place of the end. */
static void
close_socket (int fd)
{
  char scratch[4096];
  gsize dropped = 0;
  gssize n;

  shutdown (fd, SHUT_RDWR);
  while (dropped < LEFT_BYTES && (n = recv (fd, scratch, sizeof scratch, MSG_DONTWAIT)) > 0)
    dropped += (gsize) n;
  close (fd);
}

/* Lines and answers that wait count as bodies do over HTTP. Beyond their bound the socket ends. */
static void
charge_input (Publisher *self)
{
  const HwLineBuffer *input = hw_line_publisher_get_input (self->lines);

  if (self->answers->len != self->unsent.amount)
    hw_claim_set (&self->unsent, self->door->engine->memory.bodies,
                  hw_caller_get_account (&self->peer->caller), self->answers->len);
  if (!self->is_over && !hw_memory_claim_body (&self->door->engine->memory, &self->peer->caller,
                                               &self->input, input->end - input->start))
    {
      self->is_over = TRUE;
      if (self->as_calls)
        hw_line_publisher_drain (self->lines);
      else
        {
          hw_line_publisher_stop (self->lines, hw_line_publisher_new_shortage_error ());
          /* An unfinished line gets that refusal too, so that the client learns the reason. */
          hw_line_publisher_end (self->lines, TRUE);
        }
    }
}

static void
publisher_close (Publisher *self)
{
  hw_dbus_charge_release (&self->charge);
  g_queue_unlink (&self->door->publishers, &self->link);
  g_queue_remove (&self->peer->shortcuts, self);
  if (self->as_calls)
    hw_polled_clear (&self->idle_check);
  hw_line_publisher_free (self->lines);
  close_socket (self->fd);
  hw_claim_clear (&self->socket);
  hw_claim_clear (&self->input);
  hw_claim_clear (&self->unsent);
  g_string_free (self->answers, TRUE);
  hw_dbus_peer_unref (self->peer);
  hw_dbus_door_unref (self->door);
  g_free (self);
}

static void
turn_done (gpointer user_data, HwLinesState state)
{
  Publisher *self = user_data;
  GIOCondition condition = 0;

  if (state == HW_LINES_FINISHED && self->as_calls && !self->has_said_end)
    {
      self->has_said_end = TRUE;
      g_string_append (self->answers, "{\"end\":true}\n");
    }
  flush (self);
  if (state == HW_LINES_FINISHED && (self->answers->len == 0 || self->has_left))
    {
      publisher_close (self);
      return;
    }
  if (!self->peer->caller.may_all)
    charge_input (self);
  if (state == HW_LINES_HUNGRY || state == HW_LINES_BUSY)
    condition |= G_IO_IN;
  if (self->answers->len > 0 || self->is_full)
    condition |= G_IO_OUT;
  hw_polled_watch (hw_line_publisher_get_polled (self->lines), condition);
}

static const HwLinePublisherClass publisher_class = { read_input, has_room, add_answer, turn_done,
                                                      add_scheduled };

/* Lines that the client has sent are still published, as far as the rates allow at once (decision
 * 13). */
static void
on_peer_left (HwDBusCharge *charge)
{
  Publisher *self = (Publisher *) charge;

  self->has_left = TRUE;
  self->left_bytes = LEFT_BYTES;
  hw_line_publisher_hurry (self->lines);
}

static gboolean
has_lines (Publisher *self)
{
  const HwLineBuffer *input = hw_line_publisher_get_input (self->lines);
  int n = 0;

  return input->start < input->end || (ioctl (self->fd, FIONREAD, &n) == 0 && n > 0);
}

/* A turn may close any publisher, so each one takes its place at the end before it runs. */
static void
read_shortcuts (GQueue *shortcuts)
{
  for (guint n_turns = 0, n_idle = 0; n_turns < CATCH_UP_TURNS && n_idle < shortcuts->length;)
    {
      Publisher *self = g_queue_peek_head (shortcuts);

      g_queue_push_tail_link (shortcuts, g_queue_pop_head_link (shortcuts));
      n_idle = has_lines (self) ? 0 : n_idle + 1;
      if (n_idle > 0)
        continue;
      n_turns++;
      hw_line_publisher_get_polled (self->lines)->is_ready = TRUE;
      hw_line_publisher_run (self->lines);
    }
}

/* --- OpenPublisher() ------------------------------------------------------------------------ */

typedef struct
{
  const char *principal;
  const char *client;
  guint on_limit; /* index in `on_limit_words` */
  HwRefusal on_error;
  gboolean as_calls;
} OpenOptions;

static const char *const on_limit_words[] = { "wait", "refuse", NULL };
static const char *const on_error_words[] = {
  [HW_REFUSAL_SKIPS] = "continue",
  [HW_REFUSAL_STOPS] = "stop",
  NULL,
};

static const HwField specs[] = {
  /* The engine checks the name, with an error of its own. */
  { "principal", HW_FIELD_STRING, G_STRUCT_OFFSET (OpenOptions, principal), 0, G_MAXUINT32 },
  { "client", HW_FIELD_STRING, G_STRUCT_OFFSET (OpenOptions, client), 1, HW_CLIENT_MAX,
    "A-Z a-z 0-9 . _ : -" },
  { "on-limit", HW_FIELD_WORD, G_STRUCT_OFFSET (OpenOptions, on_limit), 0, 0, NULL,
    on_limit_words },
  { "on-error", HW_FIELD_WORD, G_STRUCT_OFFSET (OpenOptions, on_error), 0, 0, NULL,
    on_error_words },
  { "as-calls", HW_FIELD_BOOLEAN, G_STRUCT_OFFSET (OpenOptions, as_calls) },
  { NULL },
};

static gboolean
check_format (const char *format, GError **error)
{
  g_autofree char *shown = NULL;

  if (strcmp (format, FORMAT) == 0)
    return TRUE;
  shown = hw_text_quote (format, -1);
  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION, "unknown format %s; expected " FORMAT,
               shown);
  return FALSE;
}

static gboolean
check_open (HwDBusDoor *door, HwBus *bus, GError **error)
{
  if (bus->is_closing)
    {
      g_set_error (error, HW_ERROR, HW_ERROR_CLOSED, "bus \"%s\" is closed", bus->log->name);
      return FALSE;
    }
  if (!hw_dbus_connection_can_pass_fds (door->connection))
    {
      g_set_error_literal (
        error, HW_ERROR, HW_ERROR_NOT_SUPPORTED,
        "this message bus cannot pass file descriptors; use PublishMany() or HTTP instead");
      return FALSE;
    }
  return TRUE;
}

/* @principal: (out) (transfer full) (nullable): that of the options. */
static gboolean
choose_principal (HwDBusDoor *door,
                  const HwDBusPeer *peer,
                  HwBus *bus,
                  const OpenOptions *values,
                  HwPrincipal **principal,
                  GError **error)
{
  if (values->principal == NULL)
    return TRUE;
  *principal = hw_engine_choose_principal (door->engine, &peer->caller, bus->log->name, TRUE,
                                           values->principal, error);
  return *principal != NULL;
}

/* @fds: (out): ours, and the client's. */
static gboolean
make_pair (int fds[2], GError **error)
{
  if (socketpair (AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) == 0)
    return TRUE;
  g_set_error (error, HW_ERROR, HW_ERROR_UNAVAILABLE, "cannot create a socket pair: %s",
               g_strerror (errno));
  return FALSE;
}

static gboolean
check_spare_sockets (HwDBusDoor *door, HwDBusPeer *peer, GError **error)
{
  HwClaim claim = { 0 };
  gboolean has_spare =
    hw_engine_claim_sockets (door->engine, &peer->caller, &claim, SPARE_SOCKETS + 1, error);

  hw_claim_clear (&claim);
  return has_spare;
}

/* @client_fd: (out) (transfer full): the client's end of the socket. */
static gboolean
open_publisher (HwDBusDoor *door,
                HwDBusPeer *peer,
                const HwLinePublisherOptions *options,
                int *client_fd,
                GError **error)
{
  Publisher *self = g_new0 (Publisher, 1);
  int fds[2];

  self->as_calls = options->refusal == HW_REFUSAL_CALLS;
  if ((self->as_calls && !check_spare_sockets (door, peer, error)) ||
      !hw_dbus_charge_take (&self->charge, peer,
                            self->as_calls ? HW_DBUS_CHARGE_SHORTCUT : HW_DBUS_CHARGE_PUBLISHER, 0,
                            on_peer_left, error) ||
      !hw_dbus_door_claim_socket (door, peer, &self->socket, error) || !make_pair (fds, error))
    {
      hw_claim_clear (&self->socket);
      hw_dbus_charge_release (&self->charge);
      g_free (self);
      return FALSE;
    }
  self->door = hw_dbus_door_ref (door);
  self->peer = hw_dbus_peer_ref (peer);
  self->link.data = self;
  g_queue_push_tail_link (&door->publishers, &self->link);
  self->fd = fds[0];
  self->answers = g_string_new (NULL);
  self->lines = hw_line_publisher_new (options, &publisher_class, self);
  if (self->as_calls)
    {
      g_queue_push_tail (&peer->shortcuts, self);
      peer->read_shortcuts = read_shortcuts;
      hw_polled_init (&self->idle_check, check_idle, self);
      hw_polled_set_due (&self->idle_check, g_get_monotonic_time () + IDLE_US);
    }
  if (!hw_polled_set_socket (hw_line_publisher_get_polled (self->lines), self->fd, error))
    {
      publisher_close (self);
      close (fds[1]);
      return FALSE;
    }
  *client_fd = fds[1];
  return TRUE;
}

void
hw_dbus_publisher_open (HwDBusCall *call, HwBus *bus)
{
  HwDBusDoor *door = call->door;
  g_autoptr (GVariant) options = NULL;
  g_autoptr (HwPrincipal) principal = NULL;
  OpenOptions values = { 0 };
  HwLinePublisherOptions wanted = {
    .engine = door->engine, .bus = bus, .caller = &call->peer->caller, .origin = call->peer
  };
  const char *format;
  GError *error = NULL;
  int fd = -1;

  g_variant_get (call->arguments, "(&s@a{sv})", &format, &options);
  if (!check_format (format, &error) || !hw_fields_parse (options, specs, &values, NULL, &error) ||
      !check_open (door, bus, &error) ||
      !choose_principal (door, call->peer, bus, &values, &principal, &error) ||
      !hw_engine_check_right (door->engine, &call->peer->caller, bus->log->name, HW_RIGHT_PUBLISH,
                              hw_clock_now (), &error))
    {
      hw_dbus_call_fail (call, error);
      return;
    }
  wanted.principal = principal;
  wanted.is_dbus = TRUE;
  wanted.client = values.client;
  wanted.refusal = values.as_calls ? HW_REFUSAL_CALLS : values.on_error;
  wanted.refuses_over_rate = values.on_limit != 0;
  if (open_publisher (door, call->peer, &wanted, &fd, &error))
    hw_dbus_call_return_fd (call, fd);
  else
    hw_dbus_call_fail (call, error);
}

void
hw_dbus_publisher_stop_all (HwDBusDoor *door)
{
  for (GList *at = door->publishers.head; at != NULL; at = at->next)
    hw_line_publisher_stop (((Publisher *) at->data)->lines, hw_error_new_stopping ());
}

void
hw_dbus_publisher_close_all (HwDBusDoor *door)
{
  while (!g_queue_is_empty (&door->publishers))
    publisher_close (g_queue_peek_head (&door->publishers));
}
