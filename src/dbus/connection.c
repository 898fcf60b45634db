/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/connection.h"

#include "base/names.h"
#include "dbus/inbox.h"

#include <gio/gunixfdmessage.h>
#include <string.h>

/* Unwritten bytes at which the connection is full. */
#define OUTPUT_MAX ((gsize) 2 * 1024 * 1024)
/* Messages are joined into one write up to this size, to save system calls. */
#define CHUNK_BYTES (64 * 1024)

/* The usual timeout of D-Bus. */
#define HELLO_US (25 * G_TIME_SPAN_SECOND)

/* A single match rule serves all peers, because a system message bus allows only 512. */
#define DEPARTURES                                                                                 \
  "type='signal',sender='" HW_DBUS_DRIVER_NAME "',member='NameOwnerChanged',arg2=''"

/* Messages that are written together. A message with descriptors has a chunk to itself, because the
 * descriptors are sent with the first byte of the chunk. */
typedef struct
{
  GByteArray *bytes; /* owned */
  gsize written;
  GSocketControlMessage *fds; /* owned, nullable */
} Chunk;

/* A call that headwayd has made, and whose callback has not run yet. */
typedef struct
{
  char *destination; /* owned */
  HwDBusAnswerFunc func;
  gpointer user_data;
  gboolean is_answered; /* its reply has arrived, and may still be waiting in the backlog */
} Call;

struct _HwDBusConnection
{
  GObject parent_instance;

  GSocket *socket;    /* owned */
  HwDBusInbox *inbox; /* owned, NULL once the connection is closed */
  char *name;         /* owned */
  GDBusCapabilityFlags capabilities;
  guint32 serial;    /* of the last message */
  GHashTable *calls; /* owned: serial → Call (owned) */
  GQueue chunks;     /* Chunk (owned) */
  gsize unwritten;
  GSource *writer;   /* owned */
  gpointer blocked;  /* nullable: the tag of the socket in `writer`, while the socket is full */
  gboolean was_full; /* the output has been full since `writable` was last emitted */
  gboolean has_lost_calls; /* the connection is closed, and fail_calls() has to run */
};

typedef struct
{
  GSource source;
  HwDBusConnection *connection; /* borrowed, outlives self */
} Writer;

G_DEFINE_FINAL_TYPE (HwDBusConnection, hw_dbus_connection, G_TYPE_OBJECT)

/* --- Output --------------------------------------------------------------------------------- */

static void
chunk_free (gpointer data)
{
  Chunk *chunk = data;

  g_byte_array_unref (chunk->bytes);
  g_clear_object (&chunk->fds);
  g_free (chunk);
}

static void
shut_down_socket (HwDBusConnection *self)
{
  /* The shutdown also ends the input of the inbox, which is how a failed write closes the
   * connection. */
  g_socket_shutdown (self->socket, TRUE, TRUE, NULL);
  g_queue_clear_full (&self->chunks, chunk_free);
  self->unwritten = 0;
}

/* Writes as much as possible. Returns: FALSE if the socket is full. */
static gboolean
write_chunks (HwDBusConnection *self)
{
  while (!g_queue_is_empty (&self->chunks))
    {
      Chunk *chunk = g_queue_peek_head (&self->chunks);
      GOutputVector rest = { chunk->bytes->data + chunk->written,
                             chunk->bytes->len - chunk->written };
      gsize n = 0;
      GPollableReturn result =
        g_socket_send_message_with_timeout (self->socket, NULL, &rest, 1, &chunk->fds,
                                            chunk->fds != NULL ? 1 : 0, 0, 0, &n, NULL, NULL);

      if (result == G_POLLABLE_RETURN_WOULD_BLOCK)
        return FALSE;
      g_clear_object (&chunk->fds);
      chunk->written += n;
      self->unwritten -= n;
      if (result == G_POLLABLE_RETURN_FAILED)
        shut_down_socket (self);
      else if (n == rest.size)
        chunk_free (g_queue_pop_head (&self->chunks));
    }
  return TRUE;
}

void
hw_dbus_connection_flush (HwDBusConnection *self)
{
  while (!write_chunks (self))
    g_socket_condition_wait (self->socket, G_IO_OUT, NULL, NULL);
}

gboolean
hw_dbus_connection_is_full (HwDBusConnection *self)
{
  return self->unwritten >= OUTPUT_MAX;
}

/* @bytes: (transfer full). @fds: (nullable). */
static void
append (HwDBusConnection *self, guint8 *bytes, gsize size, GUnixFDList *fds)
{
  Chunk *chunk = g_queue_peek_tail (&self->chunks);

  self->unwritten += size;
  self->was_full |= hw_dbus_connection_is_full (self);
  if (chunk != NULL && chunk->fds == NULL && fds == NULL && chunk->bytes->len + size <= CHUNK_BYTES)
    {
      g_byte_array_append (chunk->bytes, bytes, (guint) size);
      g_free (bytes);
      return;
    }
  chunk = g_new0 (Chunk, 1);
  chunk->bytes = g_byte_array_new_take (bytes, size);
  chunk->fds = fds != NULL ? g_unix_fd_message_new_with_fd_list (fds) : NULL;
  g_queue_push_tail (&self->chunks, chunk);
}

/* Chooses the serial of the next message, skipping those of unfinished calls. Returns: FALSE if the
 * connection is closed. */
static gboolean
advance_serial (HwDBusConnection *self)
{
  do
    self->serial++;
  while (self->serial == 0 || g_hash_table_contains (self->calls, GUINT_TO_POINTER (self->serial)));
  return !hw_dbus_connection_is_closed (self);
}

void
hw_dbus_connection_send (HwDBusConnection *self, GDBusMessage *message)
{
  g_autoptr (GError) error = NULL;
  guint8 *bytes;
  gsize size;

  if (!advance_serial (self))
    return;
  g_dbus_message_set_serial (message, self->serial);
  bytes = g_dbus_message_to_blob (message, &size, self->capabilities, &error);
  if (bytes != NULL)
    append (self, bytes, size, g_dbus_message_get_unix_fd_list (message));
  else
    g_critical ("cannot send a D-Bus message: %s", error->message);
}

void
hw_dbus_connection_send_bytes (HwDBusConnection *self, guint8 *bytes, gsize size)
{
  g_autofree guint8 *owned = bytes;

  if (!advance_serial (self))
    return;
  memcpy (owned + HW_DBUS_SERIAL_OFFSET, &self->serial, sizeof self->serial);
  append (self, g_steal_pointer (&owned), size, NULL);
}

void
hw_dbus_connection_emit (HwDBusConnection *self,
                         const char *destination,
                         const char *path,
                         const char *interface,
                         const char *member,
                         GVariant *arguments)
{
  g_autoptr (GDBusMessage) message = g_dbus_message_new_signal (path, interface, member);

  if (destination != NULL)
    g_dbus_message_set_destination (message, destination);
  g_dbus_message_set_body (message, arguments);
  hw_dbus_connection_send (self, message);
}

/* --- Calls ---------------------------------------------------------------------------------- */

void
hw_dbus_connection_call (HwDBusConnection *self,
                         const char *destination,
                         const char *path,
                         const char *interface,
                         const char *member,
                         GVariant *arguments,
                         HwDBusAnswerFunc func,
                         gpointer user_data)
{
  g_autoptr (GDBusMessage) message =
    g_dbus_message_new_method_call (destination, path, interface, member);
  Call *call;

  g_dbus_message_set_flags (message, G_DBUS_MESSAGE_FLAGS_NO_AUTO_START);
  g_dbus_message_set_body (message, arguments);
  hw_dbus_connection_send (self, message);
  if (func == NULL)
    return;
  call = g_new (Call, 1);
  *call = (Call){ .destination = g_strdup (destination), .func = func, .user_data = user_data };
  g_hash_table_insert (self->calls, GUINT_TO_POINTER (self->serial), call);
  self->has_lost_calls |= hw_dbus_connection_is_closed (self);
}

void
hw_dbus_connection_ask (HwDBusConnection *self,
                        const char *member,
                        GVariant *arguments,
                        HwDBusAnswerFunc func,
                        gpointer user_data)
{
  hw_dbus_connection_call (self, HW_DBUS_DRIVER_NAME, HW_DBUS_DRIVER_PATH, HW_DBUS_DRIVER_INTERFACE,
                           member, arguments, func, user_data);
}

/* Runs the callback of the call with @serial. @message: the reply, or NULL with @error. */
static void
end_call (HwDBusConnection *self, gpointer serial, GDBusMessage *message, const GError *error)
{
  g_autofree Call *call = g_hash_table_lookup (self->calls, serial);
  g_autoptr (GError) refusal = NULL;
  g_autoptr (GVariant) reply = NULL;

  g_hash_table_remove (self->calls, serial);
  g_free (call->destination);
  if (message == NULL || g_dbus_message_to_gerror (message, &refusal))
    {
      call->func (NULL, NULL, message == NULL ? error : refusal, call->user_data);
      return;
    }
  reply = g_dbus_message_get_body (message);
  reply = g_variant_ref_sink (reply != NULL ? reply : g_variant_new ("()"));
  call->func (reply, g_dbus_message_get_unix_fd_list (message), NULL, call->user_data);
}

void
hw_dbus_connection_finish (HwDBusConnection *self,
                           const HwDBusBlob *blob,
                           GDBusMessage *message,
                           const GError *error)
{
  HwDBusHeader header;

  hw_dbus_blob_read_header (blob, &header);
  end_call (self, GUINT_TO_POINTER (header.reply_serial), message, error);
}

/* Fails the calls that no reply can come for, now that the connection is closed. */
static void
fail_calls (HwDBusConnection *self)
{
  g_autoptr (GList) serials = g_hash_table_get_keys (self->calls);
  g_autoptr (GError) error =
    g_error_new_literal (G_IO_ERROR, G_IO_ERROR_CLOSED, "the connection is closed");

  self->has_lost_calls = FALSE;
  for (GList *at = serials; at != NULL; at = at->next)
    if (!((Call *) g_hash_table_lookup (self->calls, at->data))->is_answered)
      end_call (self, at->data, NULL, error);
}

/* --- Input ---------------------------------------------------------------------------------- */

static void
disconnect (HwDBusConnection *self)
{
  shut_down_socket (self);
  g_clear_pointer (&self->inbox, hw_dbus_inbox_free);
  self->has_lost_calls = TRUE;
}

static gboolean
is_driver (const char *name)
{
  return name == NULL || g_str_equal (name, HW_DBUS_DRIVER_NAME);
}

static void
handle_signal (HwDBusConnection *self, const HwDBusHeader *header)
{
  if (!is_driver (header->sender) || header->first_string == NULL)
    return;
  if (g_str_equal (header->member, "NameOwnerChanged"))
    g_signal_emit_by_name (self, "peer-left", header->first_string);
  else if (g_str_equal (header->member, "NameLost"))
    g_signal_emit_by_name (self, "name-lost");
}

/* Returns: (nullable): the call that @header answers. The sender is checked because a session bus
 * lets anybody send a reply. Besides the destination of the call, the message bus itself may
 * answer, which it does for a peer that has left. */
static Call *
find_call (HwDBusConnection *self, const HwDBusHeader *header)
{
  Call *call = g_hash_table_lookup (self->calls, GUINT_TO_POINTER (header->reply_serial));

  if (call == NULL || call->is_answered ||
      (header->type != G_DBUS_MESSAGE_TYPE_METHOD_RETURN &&
       header->type != G_DBUS_MESSAGE_TYPE_ERROR))
    return NULL;
  return is_driver (header->sender) || g_str_equal (header->sender, call->destination) ? call
                                                                                       : NULL;
}

gboolean
hw_dbus_connection_has_input (HwDBusConnection *self)
{
  return self->inbox != NULL && hw_dbus_inbox_is_ready (self->inbox);
}

HwDBusBlob *
hw_dbus_connection_receive (HwDBusConnection *self, const char **peer)
{
  g_autoptr (HwDBusBlob) blob = hw_dbus_inbox_pop (self->inbox);
  HwDBusHeader header;
  Call *call;

  if (blob == NULL)
    {
      disconnect (self);
      g_signal_emit_by_name (self, "closed");
      return NULL;
    }
  hw_dbus_blob_read_header (blob, &header);
  if (header.type == G_DBUS_MESSAGE_TYPE_METHOD_CALL && header.sender != NULL)
    {
      *peer = header.sender;
      return g_steal_pointer (&blob);
    }
  if (header.type == G_DBUS_MESSAGE_TYPE_SIGNAL)
    handle_signal (self, &header);
  call = find_call (self, &header);
  if (call == NULL)
    return NULL;
  call->is_answered = TRUE;
  *peer = call->destination;
  return g_steal_pointer (&blob);
}

/* --- The main loop -------------------------------------------------------------------------- */

static gboolean
prepare_writer (GSource *source, int *timeout_ms)
{
  HwDBusConnection *self = ((Writer *) source)->connection;

  *timeout_ms = -1;
  if (self->blocked == NULL && !write_chunks (self))
    self->blocked = g_source_add_unix_fd (source, g_socket_get_fd (self->socket), G_IO_OUT);
  return self->has_lost_calls || (self->was_full && !hw_dbus_connection_is_full (self));
}

static gboolean
dispatch_writer (GSource *source, GSourceFunc callback, gpointer user_data)
{
  HwDBusConnection *self = ((Writer *) source)->connection;

  if (self->blocked != NULL)
    g_source_remove_unix_fd (source, g_steal_pointer (&self->blocked));
  if (self->has_lost_calls)
    fail_calls (self);
  if (self->was_full && !hw_dbus_connection_is_full (self))
    {
      self->was_full = FALSE;
      g_signal_emit_by_name (self, "writable");
    }
  return G_SOURCE_CONTINUE;
}

/* --- Construction --------------------------------------------------------------------------- */

static gboolean
say_hello (HwDBusConnection *self, GError **error)
{
  g_autoptr (HwDBusBlob) blob = NULL;
  g_autoptr (GDBusMessage) reply = NULL;

  hw_dbus_connection_ask (self, "Hello", NULL, NULL, NULL);
  hw_dbus_connection_flush (self);
  if (hw_dbus_inbox_wait (self->inbox, g_get_monotonic_time () + HELLO_US))
    blob = hw_dbus_inbox_pop (self->inbox);
  if (blob == NULL)
    g_set_error_literal (error, G_IO_ERROR, G_IO_ERROR_FAILED, "no reply to Hello()");
  else
    reply = hw_dbus_blob_parse (blob, error);
  if (reply == NULL || g_dbus_message_to_gerror (reply, error))
    return FALSE;
  self->name = g_strdup (g_dbus_message_get_arg0 (reply));
  hw_dbus_connection_ask (self, "AddMatch", g_variant_new ("(s)", DEPARTURES), NULL, NULL);
  return TRUE;
}

HwDBusConnection *
hw_dbus_connection_new (GSocket *socket, GDBusCapabilityFlags capabilities, GError **error)
{
  g_autoptr (HwDBusConnection) self = g_object_new (HW_DBUS_TYPE_CONNECTION, NULL);

  self->socket = g_object_ref (socket);
  self->capabilities = capabilities;
  g_socket_set_blocking (self->socket, FALSE);
  self->inbox = hw_dbus_inbox_new (self->socket);
  return say_hello (self, error) ? g_steal_pointer (&self) : NULL;
}

const char *
hw_dbus_connection_get_name (HwDBusConnection *self)
{
  return self->name;
}

gboolean
hw_dbus_connection_can_pass_fds (HwDBusConnection *self)
{
  return (self->capabilities & G_DBUS_CAPABILITY_FLAGS_UNIX_FD_PASSING) != 0;
}

gboolean
hw_dbus_connection_is_closed (HwDBusConnection *self)
{
  return self->inbox == NULL;
}

void
hw_dbus_connection_close (HwDBusConnection *self)
{
  hw_dbus_connection_flush (self);
  if (self->inbox != NULL)
    disconnect (self);
  while (self->has_lost_calls)
    fail_calls (self);
}

static void
hw_dbus_connection_finalize (GObject *object)
{
  HwDBusConnection *self = HW_DBUS_CONNECTION (object);

  hw_dbus_connection_close (self);
  g_source_destroy (self->writer);
  g_source_unref (self->writer);
  g_hash_table_unref (self->calls);
  g_clear_object (&self->socket);
  g_free (self->name);
  G_OBJECT_CLASS (hw_dbus_connection_parent_class)->finalize (object);
}

static void
add_signal (const char *name, guint n_names)
{
  g_signal_new (name, HW_DBUS_TYPE_CONNECTION, G_SIGNAL_RUN_LAST, 0, NULL, NULL, NULL, G_TYPE_NONE,
                n_names, G_TYPE_STRING);
}

static void
hw_dbus_connection_class_init (HwDBusConnectionClass *klass)
{
  G_OBJECT_CLASS (klass)->finalize = hw_dbus_connection_finalize;
  add_signal ("peer-left", 1);
  add_signal ("name-lost", 0);
  add_signal ("closed", 0);
  add_signal ("writable", 0);
}

static void
hw_dbus_connection_init (HwDBusConnection *self)
{
  static GSourceFuncs funcs = { .prepare = prepare_writer, .dispatch = dispatch_writer };

  self->calls = g_hash_table_new (NULL, NULL);
  self->writer = g_source_new (&funcs, sizeof (Writer));
  ((Writer *) self->writer)->connection = self;
  g_source_set_static_name (self->writer, "headway D-Bus output");
  g_source_attach (self->writer, g_main_context_get_thread_default ());
}
