/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/inbox.h"

#include "base/names.h"

#include <gio/gunixfdmessage.h>
#include <sys/socket.h>

#define READ_BYTES (64 * 1024)
/* The thread stops reading while so much waits for the main loop. */
#define BYTES_MAX ((gsize) 4 * 1024 * 1024)

struct _HwDBusInbox
{
  GSocket *socket;       /* owned */
  GMainContext *context; /* owned: of the main loop */
  GThread *thread;       /* owned */

  /* For the main thread. */
  GQueue taken; /* HwDBusBlob (owned) */

  /* For the other thread. */
  HwDBusCutter cutter;
  GQueue fd_lists; /* GUnixFDList (owned): one for each begun message that has descriptors */

  /* For both, under the lock. */
  GMutex lock;
  GCond changed;
  GQueue blobs; /* HwDBusBlob (owned) */
  gsize bytes;
  gboolean is_freed;
  gboolean has_ended;
  int has_news; /* atomic: a blob or the end */
};

static void
clear_blobs (GQueue *blobs)
{
  while (!g_queue_is_empty (blobs))
    hw_dbus_blob_free (g_queue_pop_head_link (blobs)->data);
}

/* --- In the thread -------------------------------------------------------------------------- */

/* A message bus writes the descriptors of a message together with its first byte. Returns: the
 * number of bytes; 0 at the end. */
static gsize
receive (HwDBusInbox *self, GInputVector *buffer)
{
  g_autofree GSocketControlMessage **controls = NULL;
  g_autoptr (GError) error = NULL;
  int n_controls = 0, flags = 0;
  guint n_lists = self->fd_lists.length;
  gssize n;

  do
    {
      g_clear_error (&error);
      g_socket_condition_wait (self->socket, G_IO_IN, NULL, NULL);
      n = g_socket_receive_message (self->socket, NULL, buffer, 1, &controls, &n_controls, &flags,
                                    NULL, &error);
    }
  while (g_error_matches (error, G_IO_ERROR, G_IO_ERROR_WOULD_BLOCK));
  for (int i = 0; i < n_controls; i++)
    {
      g_autoptr (GSocketControlMessage) control = controls[i];

      if (G_IS_UNIX_FD_MESSAGE (control))
        g_queue_push_tail (&self->fd_lists,
                           g_object_ref (g_unix_fd_message_get_fd_list ((gpointer) control)));
    }
  /* A message whose descriptors the kernel has dropped must not get those of the next one. */
  if ((flags & MSG_CTRUNC) != 0 && self->fd_lists.length == n_lists)
    g_queue_push_tail (&self->fd_lists, g_unix_fd_list_new ());
  return (gsize) MAX (n, 0);
}

/* Gives @blob its descriptors, if headwayd has a use for them. FALSE: it is malformed. */
static gboolean
complete (HwDBusInbox *self, HwDBusBlob *blob, gint64 now_us)
{
  HwDBusHeader header;

  if (!hw_dbus_blob_cache_header (blob, &header))
    return FALSE;
  blob->arrival_us = now_us;
  if (header.n_fds > 0)
    blob->fds = g_queue_pop_head (&self->fd_lists);
  if (blob->fds != NULL && g_strcmp0 (header.member, "Backup") != 0 &&
      g_strcmp0 (header.sender, HW_DBUS_DRIVER_NAME) != 0)
    g_clear_pointer (&blob->fds, hw_dbus_close_fds);
  return TRUE;
}

/* Passes @blobs to the main loop, and waits for room. Returns: whether to read on. */
static gboolean
hand_over (HwDBusInbox *self, GQueue *blobs, gboolean is_last)
{
  gint64 now_us = g_get_monotonic_time ();
  GList *end = blobs->head;
  gboolean had_news;

  /* A large header takes long to read, and the main loop must not wait for the lock meanwhile. */
  while (end != NULL && complete (self, end->data, now_us))
    end = end->next;
  g_mutex_lock (&self->lock);
  while (blobs->head != end)
    {
      self->bytes += hw_dbus_blob_weigh (g_queue_peek_head (blobs));
      g_queue_push_tail_link (&self->blobs, g_queue_pop_head_link (blobs));
    }
  is_last |= !g_queue_is_empty (blobs) || self->is_freed;
  self->has_ended = is_last;
  had_news = g_atomic_int_exchange (&self->has_news, TRUE);
  g_cond_signal (&self->changed);
  g_mutex_unlock (&self->lock);
  if (!had_news)
    g_main_context_wakeup (self->context);

  g_mutex_lock (&self->lock);
  while (self->bytes >= BYTES_MAX && !self->is_freed)
    g_cond_wait (&self->changed, &self->lock);
  g_mutex_unlock (&self->lock);
  return !is_last;
}

static gpointer
run (gpointer data)
{
  HwDBusInbox *self = data;
  g_autofree guint8 *bytes = g_malloc (READ_BYTES);
  GQueue blobs = G_QUEUE_INIT;
  gboolean goes_on = TRUE;

  while (goes_on)
    {
      gsize n = receive (self, &(GInputVector){ bytes, READ_BYTES });

      goes_on = n > 0 && hw_dbus_cutter_feed (&self->cutter, bytes, n, &blobs);
      if (!goes_on || !g_queue_is_empty (&blobs))
        goes_on = hand_over (self, &blobs, !goes_on);
    }
  clear_blobs (&blobs);
  return NULL;
}

/* --- In the main thread --------------------------------------------------------------------- */

gboolean
hw_dbus_inbox_is_ready (HwDBusInbox *self)
{
  return !g_queue_is_empty (&self->taken) || g_atomic_int_get (&self->has_news);
}

gboolean
hw_dbus_inbox_wait (HwDBusInbox *self, gint64 until_us)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&self->lock);

  while (!hw_dbus_inbox_is_ready (self))
    if (!g_cond_wait_until (&self->changed, &self->lock, until_us))
      return FALSE;
  return TRUE;
}

HwDBusBlob *
hw_dbus_inbox_pop (HwDBusInbox *self)
{
  if (g_queue_is_empty (&self->taken))
    {
      g_mutex_lock (&self->lock);
      self->taken = self->blobs;
      g_queue_init (&self->blobs);
      self->bytes = 0;
      g_atomic_int_set (&self->has_news, self->has_ended);
      g_cond_signal (&self->changed);
      g_mutex_unlock (&self->lock);
    }
  return g_queue_is_empty (&self->taken) ? NULL : g_queue_pop_head_link (&self->taken)->data;
}

HwDBusInbox *
hw_dbus_inbox_new (GSocket *socket)
{
  HwDBusInbox *self = g_new0 (HwDBusInbox, 1);

  self->socket = g_object_ref (socket);
  self->context = g_main_context_ref_thread_default ();
  g_mutex_init (&self->lock);
  g_cond_init (&self->changed);
  self->thread = g_thread_new ("headway-dbus", run, self);
  return self;
}

void
hw_dbus_inbox_free (HwDBusInbox *self)
{
  g_mutex_lock (&self->lock);
  self->is_freed = TRUE;
  g_cond_signal (&self->changed);
  g_mutex_unlock (&self->lock);
  g_thread_join (self->thread);
  clear_blobs (&self->taken);
  clear_blobs (&self->blobs);
  g_clear_pointer (&self->cutter.blob, hw_dbus_blob_free);
  g_queue_clear_full (&self->fd_lists, hw_dbus_close_fds);
  g_cond_clear (&self->changed);
  g_mutex_clear (&self->lock);
  g_main_context_unref (self->context);
  g_object_unref (self->socket);
  g_free (self);
}
