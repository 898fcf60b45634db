/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <gio/gunixfdlist.h>

G_BEGIN_DECLS

/* The fixed start of a message, which tells its size, and two numbers in it. */
#define HW_DBUS_START_BYTES      16
#define HW_DBUS_BODY_SIZE_OFFSET 4
#define HW_DBUS_SERIAL_OFFSET    8

/**
 * HwDBusHeader:
 * @first_string: the first argument, if that is a string
 *
 * What can be read of a blob without parsing it. The strings are borrowed from the blob, and NULL
 * where the message has none.
 */
typedef struct
{
  GDBusMessageType type;
  GDBusMessageFlags flags;
  guint32 serial;
  guint32 reply_serial;
  guint32 n_fds;
  const char *sender;
  const char *path;
  const char *member;
  const char *signature;
  const char *first_string;
} HwDBusHeader;

/**
 * HwDBusBlob:
 * @link: for the queue that it is in
 * @n_discarded: the bytes after @data that were not kept, because the message is too large
 *
 * A D-Bus message as it came from the message bus. Parsing one takes about as long as its sender
 * needs to write several, and the result takes ten times the memory.
 */
typedef struct
{
  GList link;
  GUnixFDList *fds;     /* owned, nullable */
  HwDBusHeader *header; /* owned, nullable: see hw_dbus_blob_cache_header() */
  gint64 arrival_us;
  guint32 size;
  guint32 n_discarded;
  guint8 data[];
} HwDBusBlob;

/* Cuts a stream of bytes into blobs. Zeroed at first. */
typedef struct
{
  guint8 start[HW_DBUS_START_BYTES];
  HwDBusBlob *blob; /* owned, nullable: the begun one, once its size is known */
  gsize filled;
} HwDBusCutter;

/* Appends to @blobs the messages that @bytes complete. FALSE: the stream is not D-Bus. */
gboolean hw_dbus_cutter_feed (HwDBusCutter *self, const guint8 *bytes, gsize length, GQueue *blobs);

void hw_dbus_blob_free (HwDBusBlob *self);
/* Closes @fds, (transfer full), in another thread. Any peer can send a descriptor whose last close
 * blocks, such as a socket that lingers or a file of FUSE. */
void hw_dbus_close_fds (gpointer fds);
/* Returns: a copy of the descriptor @handle of @fds, (nullable), or -1. A sender can name any
 * handle, and the kernel drops descriptors that the receiver has no room for. */
int hw_dbus_dup_fd (GUnixFDList *fds, gint32 handle);

/* FALSE if the header is malformed. It need not notice every fault. */
gboolean hw_dbus_blob_read_header (const HwDBusBlob *self, HwDBusHeader *header);
/* The same, but later calls of that function take little time. dbus-broker passes on any number of
 * unknown fields, so reading a header can take seconds. */
gboolean hw_dbus_blob_cache_header (HwDBusBlob *self, HwDBusHeader *header);
/* Returns: (transfer full) (nullable): the message, which gets the descriptors of @self. One with
 * too many bytes or values is HW_ERROR_TOO_LARGE. */
GDBusMessage *hw_dbus_blob_parse (HwDBusBlob *self, GError **error);
/* The memory of @self. A descriptor counts as a large amount, so that no limit is needed for
 * those. */
gsize hw_dbus_blob_weigh (const HwDBusBlob *self);

static inline gboolean
hw_dbus_blob_is_call (const HwDBusBlob *self)
{
  return self->data[1] == G_DBUS_MESSAGE_TYPE_METHOD_CALL;
}

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwDBusBlob, hw_dbus_blob_free)

G_END_DECLS
