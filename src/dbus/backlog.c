/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/backlog.h"

#include "base/error.h"
#include "base/types.h"

/* This much counts as part of the fixed memory of a connection, and is never refused. */
#define SMALL_BYTES ((gsize) 8 * 1024)
/* The first call of a connection has to wait until its sender is identified. Such calls may
 * therefore exceed HW_DBUS_BACKLOG_TOTAL by this much. */
#define FIRST_CALLS_BYTES ((gsize) 32 * 1024 * 1024)
/* The number of threads that parse large messages. One account can occupy only one of them. */
#define PARSERS 2
/* A larger message is parsed in a thread, because parsing can take half a microsecond per byte. */
#define LARGE_BYTES (32 * 1024)

/* One main loop iteration reads at most SORTED_MAX messages. It handles up to HW_DISPATCH_EVENTS of
 * them directly, and then as many from the queues. Each of the two phases handles messages for
 * about SLICE_US at most. After that, the first phase goes on reading, but queues the messages. */
#define SORTED_MAX 4096
#define SLICE_US   (2 * G_TIME_SPAN_MILLISECOND)
/* After this much work, the backlog skips one main loop iteration, so that the sources of a lower
 * priority can run. Those sources write to streams. */
#define BUSY_US (4 * G_TIME_SPAN_MILLISECOND)

/* What the queues of one account share. Reference-counted. */
struct _HwDBusTurn
{
  GHashTable *table; /* borrowed, nullable: the table that has this turn under `account` */
  guint32 account;
  gsize memory;
  guint n_parsed; /* its messages that threads are parsing */
  GQueue ready;   /* HwDBusQueue (borrowed): next first */
  GList link;     /* in `ready` of the backlog, while `data` is set */
};

struct _HwDBusBacklog
{
  GSource source;

  HwDBusConnection *connection; /* owned */
  const HwDBusBacklogFuncs *funcs;
  gpointer user_data;
  GHashTable *turns; /* owned: account → HwDBusTurn (borrowed) */
  GQueue ready;      /* HwDBusTurn (borrowed): next first */
  gsize memory;      /* of all queues */
  gint64 busy_us;    /* the time spent working since the backlog was last idle or paused */

  GThreadPool *parser;       /* owned: of GTask */
  GCancellable *cancellable; /* owned: of those tasks */
  GQueue parsing;            /* HwDBusQueue (borrowed): the queues whose `parsed` is set */
  gsize parsing_bytes;
};

/* --- Turns ---------------------------------------------------------------------------------- */

/* Adds @link to the end of @queue or removes it, unless it is already as @is_member says. */
static void
set_member (GQueue *queue, GList *link, gpointer data, gboolean is_member)
{
  if (link->data != NULL && !is_member)
    g_queue_unlink (queue, link);
  else if (link->data == NULL && is_member)
    g_queue_push_tail_link (queue, link);
  link->data = is_member ? data : NULL;
}

static void
set_ready (HwDBusQueue *queue, gboolean is_ready)
{
  HwDBusTurn *turn = queue->turn;

  set_member (&turn->ready, &queue->link, queue, is_ready);
  set_member (&queue->backlog->ready, &turn->link, turn,
              turn->ready.length > 0 && turn->n_parsed == 0);
}

void
hw_dbus_queue_wake (HwDBusQueue *self)
{
  set_ready (self, self->blobs.length > 0);
}

static void
turn_clear (gpointer data)
{
  HwDBusTurn *turn = data;

  if (turn->table != NULL)
    g_hash_table_remove (turn->table, GUINT_TO_POINTER (turn->account));
}

static void
leave_turn (HwDBusQueue *self)
{
  self->turn->memory -= self->memory;
  self->turn->n_parsed -= self->parsed != NULL ? 1 : 0;
  set_ready (self, FALSE);
  g_rc_box_release_full (g_steal_pointer (&self->turn), turn_clear);
}

/* --- Queues --------------------------------------------------------------------------------- */

void
hw_dbus_queue_init (HwDBusQueue *self, HwDBusBacklog *backlog)
{
  *self = (HwDBusQueue){ .backlog = backlog, .turn = g_rc_box_new0 (HwDBusTurn) };
}

gboolean
hw_dbus_queue_is_empty (const HwDBusQueue *self)
{
  return self->blobs.length == 0 && self->parsed == NULL;
}

void
hw_dbus_queue_close (HwDBusQueue *self)
{
  g_assert (hw_dbus_queue_is_empty (self));
  leave_turn (self);
  self->backlog = NULL;
}

/* Adds the size of @blob to the counters if @sign is 1, and subtracts it if @sign is -1. */
static void
charge (HwDBusQueue *self, const HwDBusBlob *blob, int sign)
{
  gsize memory = (gsize) sign * hw_dbus_blob_weigh (blob);

  self->bytes += (gsize) sign * blob->size;
  self->memory += memory;
  self->turn->memory += memory;
  self->backlog->memory += memory;
}

static void
push (HwDBusQueue *self, HwDBusBlob *blob)
{
  g_queue_push_tail_link (&self->blobs, &blob->link);
  if (!hw_dbus_blob_is_call (blob))
    g_queue_push_tail (&self->replies, blob);
  charge (self, blob, 1);
}

/* Removes @blob from the queue. Returns: (transfer full): @blob. */
static HwDBusBlob *
take (HwDBusQueue *self, HwDBusBlob *blob)
{
  g_queue_unlink (&self->blobs, &blob->link);
  if (!hw_dbus_blob_is_call (blob))
    g_queue_remove (&self->replies, blob);
  charge (self, blob, -1);
  return blob;
}

/* Discards @reply, (transfer full), and fails the call of headwayd that it answers. */
static void
drop_reply (HwDBusBacklog *self, HwDBusBlob *reply)
{
  g_autoptr (HwDBusBlob) owned = reply;
  g_autoptr (GError) error = g_error_new_literal (HW_ERROR, HW_ERROR_QUOTA_EXCEEDED,
                                                  "the reply was dropped with the calls before it");

  hw_dbus_connection_finish (self->connection, owned, NULL, error);
}

HwDBusBlob *
hw_dbus_queue_drop (HwDBusQueue *self)
{
  while (self->blobs.length > 0)
    {
      HwDBusBlob *blob = take (self, g_queue_peek_head (&self->blobs));

      if (hw_dbus_blob_is_call (blob))
        return blob;
      drop_reply (self->backlog, blob);
    }
  return NULL;
}

/* Whether @last, the newest message of @self, must be refused for lack of memory. A small reply is
 * always accepted, because there cannot be more replies than headwayd has made calls. */
static gboolean
exceeds_limit (HwDBusQueue *self, const HwDBusBlob *last)
{
  gsize room = HW_DBUS_BACKLOG_TOTAL - MIN (self->backlog->memory, HW_DBUS_BACKLOG_TOTAL);

  if ((hw_dbus_blob_is_call (last) ? self->memory : last->size) <= SMALL_BYTES)
    return FALSE;
  if (self->blobs.length == 1 && !self->has_begun)
    return self->backlog->memory > HW_DBUS_BACKLOG_TOTAL + FIRST_CALLS_BYTES;
  return (self->blobs.length > 1 && self->bytes > HW_DBUS_BACKLOG_BYTES) ||
         self->turn->memory > 2 * room;
}

static void
refuse (HwDBusQueue *self, HwDBusBlob *blob)
{
  take (self, blob);
  if (!hw_dbus_blob_is_call (blob))
    {
      drop_reply (self->backlog, blob);
      return;
    }
  self->backlog->funcs->refuse (self, blob, NULL);
  hw_dbus_blob_free (blob);
}

void
hw_dbus_queue_join (HwDBusQueue *self, guint32 account)
{
  GHashTable *table = self->backlog->turns;
  HwDBusTurn *turn;

  leave_turn (self);
  turn = g_hash_table_lookup (table, GUINT_TO_POINTER (account));
  self->turn = turn = turn != NULL ? g_rc_box_acquire (turn) : g_rc_box_new0 (HwDBusTurn);
  turn->table = table;
  turn->account = account;
  g_hash_table_insert (table, GUINT_TO_POINTER (account), turn);
  turn->memory += self->memory;
  turn->n_parsed += self->parsed != NULL ? 1 : 0;
  /* Refuse the newest calls that do not fit the account. Otherwise an account could exceed its
   * limit by making its calls on new connections, before they are identified. */
  while (self->blobs.length > 1 && hw_dbus_blob_is_call (self->blobs.tail->data) &&
         exceeds_limit (self, self->blobs.tail->data))
    refuse (self, self->blobs.tail->data);
  hw_dbus_queue_wake (self);
}

/* --- Handling ------------------------------------------------------------------------------- */

/* Passes a message to its handler. @message: (transfer full): the parsed @blob, or NULL with
 * @error. @queue may have been freed when this returns. */
static void
finish (HwDBusQueue *queue, const HwDBusBlob *blob, GDBusMessage *message, const GError *error)
{
  HwDBusBacklog *self = queue->backlog;
  g_autoptr (GDBusMessage) owned = message;

  if (!hw_dbus_blob_is_call (blob))
    hw_dbus_connection_finish (self->connection, blob, owned, error);
  else if (owned != NULL)
    self->funcs->handle (queue, g_steal_pointer (&owned));
  else
    self->funcs->refuse (queue, blob, error);
  hw_dbus_queue_wake (queue);
  if (hw_dbus_queue_is_empty (queue))
    self->funcs->drained (queue);
}

static void
parse_in_thread (gpointer data, gpointer user_data)
{
  g_autoptr (GTask) task = data;
  GError *error = NULL;
  GDBusMessage *message;

  if (g_task_return_error_if_cancelled (task))
    return;
  message = hw_dbus_blob_parse (g_task_get_task_data (task), &error);
  if (message != NULL)
    g_task_return_pointer (task, message, g_object_unref);
  else
    g_task_return_error (task, error);
}

/* Returns: (transfer full): the message that a thread was parsing for @queue. */
static HwDBusBlob *
end_parsing (HwDBusQueue *queue)
{
  g_queue_remove (&queue->backlog->parsing, queue);
  queue->backlog->parsing_bytes -= queue->parsed->size;
  queue->turn->n_parsed--;
  return g_steal_pointer (&queue->parsed);
}

static void
on_parsed (GObject *source, GAsyncResult *result, gpointer user_data)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (HwDBusBlob) blob = NULL;
  GDBusMessage *message = g_task_propagate_pointer (G_TASK (result), &error);

  if (g_error_matches (error, G_IO_ERROR, G_IO_ERROR_CANCELLED))
    return;
  blob = end_parsing (user_data);
  finish (user_data, blob, message, error);
}

static void
start (HwDBusQueue *queue, HwDBusBlob *blob)
{
  HwDBusBacklog *self = queue->backlog;
  g_autoptr (HwDBusBlob) owned = take (queue, blob);
  g_autoptr (GError) error = NULL;
  GTask *task;

  queue->has_begun = TRUE;
  if (owned->size <= LARGE_BYTES)
    {
      GDBusMessage *message = hw_dbus_blob_parse (owned, &error);

      finish (queue, owned, message, error);
      return;
    }
  self->parsing_bytes += owned->size;
  g_queue_push_tail (&self->parsing, queue);
  queue->parsed = g_steal_pointer (&owned);
  queue->turn->n_parsed++;
  set_ready (queue, FALSE);
  task = g_task_new (NULL, self->cancellable, on_parsed, queue);
  g_task_set_task_data (task, queue->parsed, NULL);
  g_thread_pool_push (self->parser, task, NULL);
}

void
hw_dbus_queue_step (HwDBusQueue *self)
{
  if (self->blobs.length > 0 && self->parsed == NULL)
    start (self, g_queue_peek_head (&self->blobs));
}

/* Returns: (nullable): the message of @queue that may be handled now. */
static HwDBusBlob *
choose (HwDBusQueue *queue)
{
  HwDBusBlob *first = g_queue_peek_head (&queue->blobs);

  if (first != NULL && hw_dbus_blob_is_call (first) &&
      !queue->backlog->funcs->may_go (queue, first))
    return g_queue_peek_head (&queue->replies);
  return first;
}

/* Gives the next account its turn. */
static void
serve (HwDBusBacklog *self)
{
  HwDBusTurn *turn = g_queue_peek_head (&self->ready);
  HwDBusQueue *queue = g_queue_peek_head (&turn->ready);
  HwDBusBlob *blob;

  set_member (&self->ready, &turn->link, turn, FALSE);
  set_ready (queue, FALSE);
  blob = choose (queue);
  if (blob != NULL)
    start (queue, blob);
}

/* Reads the next message from the connection, and either starts on it at once or leaves it in the
 * queue of its sender. Returns: whether it was handled, or passed to a thread for parsing. */
static gboolean
sort (HwDBusBacklog *self, gboolean has_time)
{
  const char *name = NULL;
  HwDBusBlob *blob = hw_dbus_connection_receive (self->connection, &name);
  g_autoptr (GDBusMessage) message = NULL;
  g_autoptr (GError) error = NULL;
  HwDBusQueue *queue;

  if (blob == NULL)
    return FALSE;
  queue = self->funcs->find (name, hw_dbus_blob_is_call (blob), self->user_data);
  /* A message without a queue is a reply from the message bus itself. */
  if (queue == NULL)
    {
      message = hw_dbus_blob_parse (blob, &error);
      hw_dbus_connection_finish (self->connection, blob, message, error);
      hw_dbus_blob_free (blob);
      return FALSE;
    }
  push (queue, blob);
  if (queue->blobs.length == 1 && queue->turn->ready.length == 0 && queue->turn->n_parsed == 0 &&
      (has_time || blob->size > LARGE_BYTES) && choose (queue) != NULL)
    {
      start (queue, blob);
      return TRUE;
    }
  if (exceeds_limit (queue, blob))
    refuse (queue, blob);
  else
    hw_dbus_queue_wake (queue);
  return FALSE;
}

/* --- The main loop -------------------------------------------------------------------------- */

gboolean
hw_dbus_backlog_is_busy (HwDBusBacklog *self)
{
  return self->ready.length > 0 || self->parsing.length > 0;
}

/* Whether more input can be read. The messages that exceeds_limit() always accepts can take the
 * memory beyond HW_DBUS_BACKLOG_TOTAL. Reading then pauses for as long as the backlog has messages
 * that it can work on. */
static gboolean
can_sort (HwDBusBacklog *self)
{
  return hw_dbus_connection_has_input (self->connection) &&
         (self->memory + self->parsing_bytes <= HW_DBUS_BACKLOG_TOTAL ||
          !hw_dbus_backlog_is_busy (self));
}

static gboolean
has_work (HwDBusBacklog *self)
{
  return self->ready.length > 0 || can_sort (self);
}

static gboolean
prepare (GSource *source, int *timeout_ms)
{
  HwDBusBacklog *self = (HwDBusBacklog *) source;

  *timeout_ms = self->busy_us >= BUSY_US ? 0 : -1;
  return self->busy_us < BUSY_US && has_work (self);
}

/* GLib calls this only if prepare() has returned FALSE, that is, when the backlog is idle or skips
 * an iteration. Both end a busy period. */
static gboolean
check (GSource *source)
{
  HwDBusBacklog *self = (HwDBusBacklog *) source;
  gboolean pauses = self->busy_us >= BUSY_US;

  self->busy_us = 0;
  return !pauses && has_work (self);
}

static gboolean
dispatch (GSource *source, GSourceFunc callback, gpointer user_data)
{
  HwDBusBacklog *self = (HwDBusBacklog *) source;
  gint64 start_us = g_get_monotonic_time ();
  gint64 end_us = start_us + SLICE_US;
  guint n_left = HW_DISPATCH_EVENTS;

  for (guint i = 0; i < SORTED_MAX && can_sort (self); i++)
    if (sort (self, n_left > 0) && n_left > 0)
      n_left = g_get_monotonic_time () < end_us ? n_left - 1 : 0;
  end_us = g_get_monotonic_time () + SLICE_US;
  for (n_left = HW_DISPATCH_EVENTS; n_left > 0 && self->ready.length > 0;)
    {
      serve (self);
      n_left = g_get_monotonic_time () < end_us ? n_left - 1 : 0;
    }
  self->busy_us += g_get_monotonic_time () - start_us;
  return G_SOURCE_CONTINUE;
}

HwDBusBacklog *
hw_dbus_backlog_new (HwDBusConnection *connection,
                     const HwDBusBacklogFuncs *funcs,
                     gpointer user_data)
{
  static GSourceFuncs source_funcs = { .prepare = prepare, .check = check, .dispatch = dispatch };
  HwDBusBacklog *self = (HwDBusBacklog *) g_source_new (&source_funcs, sizeof (HwDBusBacklog));

  self->connection = g_object_ref (connection);
  self->funcs = funcs;
  self->user_data = user_data;
  self->turns = g_hash_table_new (NULL, NULL);
  self->parser = g_thread_pool_new (parse_in_thread, NULL, PARSERS, FALSE, NULL);
  self->cancellable = g_cancellable_new ();
  g_source_set_static_name (&self->source, "headway D-Bus input");
  g_source_attach (&self->source, g_main_context_get_thread_default ());
  return self;
}

void
hw_dbus_backlog_stop (HwDBusBacklog *self)
{
  g_source_destroy (&self->source);
  g_cancellable_cancel (self->cancellable);
  g_thread_pool_free (g_steal_pointer (&self->parser), FALSE, TRUE);
  while (self->parsing.length > 0)
    {
      HwDBusQueue *queue = g_queue_peek_head (&self->parsing);

      push (queue, end_parsing (queue));
    }
}

void
hw_dbus_backlog_free (HwDBusBacklog *self)
{
  g_hash_table_unref (self->turns);
  g_object_unref (self->cancellable);
  g_object_unref (self->connection);
  g_source_unref (&self->source);
}
