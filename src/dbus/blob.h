/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Cuts the byte stream from the message bus into blobs, which are unparsed D-Bus messages. It reads
 * their headers cheaply, and parses them within limits. */
#pragma once

#include <gio/gunixfdlist.h>

G_BEGIN_DECLS

/* The length of the fixed start of a message, which tells its size, and the offsets of two numbers
 * in that part. */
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
 * A D-Bus message as it came from the message bus. Messages wait in this form because parsing one
 * takes about as long as its sender needs to write several, and the result takes ten times the
 * memory.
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

/* Cuts a stream of bytes into blobs. Initialize it with zeros. */
typedef struct
{
  guint8 start[HW_DBUS_START_BYTES];
  HwDBusBlob *blob; /* owned, nullable: the incomplete message, once its size is known */
  gsize filled;
} HwDBusCutter;

/* Appends to @blobs the messages that @bytes complete. Returns: FALSE if the stream is not valid
 * D-Bus. */
gboolean hw_dbus_cutter_feed (HwDBusCutter *self, const guint8 *bytes, gsize length, GQueue *blobs);

void hw_dbus_blob_free (HwDBusBlob *self);
/* Closes @fds, (transfer full), in another thread. Any peer can send a descriptor whose last
 * close() blocks, such as a socket with SO_LINGER or a file on a FUSE mount. */
void hw_dbus_close_fds (gpointer fds);
/* Returns: a copy of the descriptor @handle of @fds, (nullable), or -1 if there is none. That can
 * happen because a sender can name any handle, and because the kernel drops descriptors that the
 * receiver has no room for. */
int hw_dbus_dup_fd (GUnixFDList *fds, gint32 handle);

/* Returns: FALSE if the header is malformed. This is not a full validation, so parsing the message
 * may still fail. */
gboolean hw_dbus_blob_read_header (const HwDBusBlob *self, HwDBusHeader *header);
/* Like hw_dbus_blob_read_header(), but keeps the result for a large message, so that later calls of
 * that function are fast. dbus-broker passes on any number of unknown header fields, so reading a
 * header can take seconds. */
gboolean hw_dbus_blob_cache_header (HwDBusBlob *self, HwDBusHeader *header);
/* Returns: (transfer full) (nullable): the message, which takes over the descriptors of @self.
 * Fails with HW_ERROR_TOO_LARGE if it has too many bytes or values. */
GDBusMessage *hw_dbus_blob_parse (HwDBusBlob *self, GError **error);
/* Returns the memory that @self is charged for. Each descriptor counts as a large number of bytes,
 * so that descriptors need no limit of their own. */
gsize hw_dbus_blob_weigh (const HwDBusBlob *self);

static inline gboolean
hw_dbus_blob_is_call (const HwDBusBlob *self)
{
  return self->data[1] == G_DBUS_MESSAGE_TYPE_METHOD_CALL;
}

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwDBusBlob, hw_dbus_blob_free)

G_END_DECLS
