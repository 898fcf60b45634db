/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/blob.h"

#include "base/error.h"

#include <string.h>

/* The memory of the HwDBusBlob structure, and what malloc() adds to it. */
#define OVERHEAD_BYTES 64
#define FD_BYTES       ((gsize) 1024 * 1024)

/* Well above the nesting that the D-Bus specification allows, however that is counted. */
#define DEPTH_MAX 256

/* The most values that a message may have. GDBus takes about 140 bytes and a microsecond for each
 * value that it parses. The largest valid call has a little more than two thirds of this number. */
#define VALUES_MAX 300000

/* No valid call or reply is larger. The rest of a larger message is discarded as it arrives,
 * because dbus-broker disconnects a receiver whose replies pile up while it parses earlier ones. */
#define MESSAGE_BYTES_MAX (32 * 1024 * 1024)
/* This much of the body of an oversized message is kept, because its first argument may name the
 * bus for which the refusal is reported. */
#define KEPT_BODY_BYTES 1024
/* The specification allows 128 MiB, but a message bus adds the sender field after it has checked
 * that limit. */
#define RECEIVED_BYTES_MAX (129 * 1024 * 1024)

/* The header of a message up to this size is not cached but read again each time, which saves
 * memory in the backlog. */
#define UNCACHED_BYTES_MAX 4096

/* Threads that close the descriptors of peers. */
#define CLOSERS_MAX 16

/* --- Blobs ---------------------------------------------------------------------------------- */

/* Reads a number at @bytes, in the byte order that the first byte of @message announces. */
static guint32
load_uint32 (const guint8 *message, const guint8 *bytes)
{
  guint32 value;

  memcpy (&value, bytes, sizeof value);
  return *message == G_DBUS_MESSAGE_BYTE_ORDER_BIG_ENDIAN ? GUINT32_FROM_BE (value)
                                                          : GUINT32_FROM_LE (value);
}

static HwDBusBlob *
blob_new (const guint8 *start)
{
  guint64 fields_size = load_uint32 (start, start + HW_DBUS_SERIAL_OFFSET + 4);
  guint32 body_size = load_uint32 (start, start + HW_DBUS_BODY_SIZE_OFFSET);
  guint64 size = HW_DBUS_START_BYTES + (fields_size + 7) / 8 * 8 + body_size;
  guint32 n_discarded = size > MESSAGE_BYTES_MAX ? body_size - MIN (body_size, KEPT_BODY_BYTES) : 0;
  HwDBusBlob *self;

  if (size > RECEIVED_BYTES_MAX || (*start != G_DBUS_MESSAGE_BYTE_ORDER_BIG_ENDIAN &&
                                    *start != G_DBUS_MESSAGE_BYTE_ORDER_LITTLE_ENDIAN))
    return NULL;
  size -= n_discarded;
  self = g_malloc (sizeof *self + (gsize) size);
  *self = (HwDBusBlob){ .link.data = self, .size = (guint32) size, .n_discarded = n_discarded };
  memcpy (self->data, start, HW_DBUS_START_BYTES);
  return self;
}

gboolean
hw_dbus_cutter_feed (HwDBusCutter *self, const guint8 *bytes, gsize length, GQueue *blobs)
{
  for (const guint8 *end = bytes + length; bytes < end;)
    {
      gsize size = self->blob != NULL ? self->blob->size : HW_DBUS_START_BYTES;
      gboolean is_kept = self->blob == NULL || self->filled < size;
      gsize n;

      size += is_kept ? 0 : self->blob->n_discarded;
      n = MIN ((gsize) (end - bytes), size - self->filled);
      if (is_kept)
        memcpy ((self->blob != NULL ? self->blob->data : self->start) + self->filled, bytes, n);
      bytes += n;
      self->filled += n;
      if (self->filled < size)
        break;
      if (self->blob == NULL)
        self->blob = blob_new (self->start);
      if (self->blob == NULL)
        return FALSE;
      if (self->filled < self->blob->size + self->blob->n_discarded)
        continue;
      g_queue_push_tail_link (blobs, &self->blob->link);
      *self = (HwDBusCutter){ 0 };
    }
  return TRUE;
}

static void
close_fds (gpointer fds, gpointer user_data)
{
  g_object_unref (fds);
}

void
hw_dbus_close_fds (gpointer fds)
{
  static GThreadPool *closers;

  if (g_once_init_enter (&closers))
    g_once_init_leave (&closers, g_thread_pool_new (close_fds, NULL, CLOSERS_MAX, FALSE, NULL));
  g_thread_pool_push (closers, fds, NULL);
}

int
hw_dbus_dup_fd (GUnixFDList *fds, gint32 handle)
{
  if (fds == NULL || handle < 0 || handle >= g_unix_fd_list_get_length (fds))
    return -1;
  return g_unix_fd_list_get (fds, handle, NULL);
}

void
hw_dbus_blob_free (HwDBusBlob *self)
{
  g_clear_pointer (&self->fds, hw_dbus_close_fds);
  g_free (self->header);
  g_free (self);
}

gsize
hw_dbus_blob_weigh (const HwDBusBlob *self)
{
  gsize n_fds = self->fds != NULL ? (gsize) g_unix_fd_list_get_length (self->fds) : 0;

  return OVERHEAD_BYTES + self->size + n_fds * FD_BYTES;
}

/* --- Headers -------------------------------------------------------------------------------- */

/* A reading position in a blob. After a read has failed, all further reads return zeros and empty
 * strings. */
typedef struct
{
  const guint8 *data;
  gsize at;
  gsize end;
  gboolean has_failed;
  gboolean enters_arrays;
  guint n_values;
} Cursor;

/* Returns: (nullable): the next @size bytes. */
static const guint8 *
take (Cursor *self, gsize alignment, guint64 size)
{
  gsize start = (self->at + alignment - 1) & ~(alignment - 1);

  self->has_failed |= start + size > self->end;
  if (self->has_failed)
    return NULL;
  self->at = start + (gsize) size;
  return self->data + start;
}

static guint8
read_byte (Cursor *self)
{
  const guint8 *byte = take (self, 1, 1);

  return byte != NULL ? *byte : 0;
}

static guint32
read_uint32 (Cursor *self)
{
  const guint8 *bytes = take (self, 4, 4);

  return bytes != NULL ? load_uint32 (self->data, bytes) : 0;
}

/* @type: `s`, `o` or `g`. */
static const char *
read_string (Cursor *self, char type)
{
  guint64 length = type == 'g' ? read_byte (self) : read_uint32 (self);
  const char *text = (const char *) take (self, 1, length + 1);

  self->has_failed |= text != NULL && text[length] != '\0';
  return self->has_failed ? "" : text;
}

static gsize
get_alignment (char type)
{
  if (strchr ("ygv", type) != NULL)
    return 1;
  if (strchr ("nq", type) != NULL)
    return 2;
  return strchr ("biuhsoa", type) != NULL ? 4 : 8;
}

/* Skips a value of the first type in @signature. Returns: the rest of the signature. */
static const char *
skip (Cursor *self, const char *signature, guint depth) /* NOLINT(misc-no-recursion): bounded */
{
  const char *rest = NULL;
  char type = *signature;

  self->has_failed |= depth > DEPTH_MAX || (self->enters_arrays && ++self->n_values > VALUES_MAX) ||
                      !g_variant_type_string_scan (signature, NULL, &rest);
  if (self->has_failed)
    return "";
  if (type == 's' || type == 'o' || type == 'g')
    read_string (self, type);
  else if (type == 'v')
    skip (self, read_string (self, 'g'), depth + 1);
  else if (type == 'a')
    {
      guint64 size = read_uint32 (self), end;

      take (self, get_alignment (signature[1]), 0);
      end = self->at + size;
      while (self->enters_arrays && signature[1] != 'y' && !self->has_failed && self->at < end)
        skip (self, signature + 1, depth + 1);
      take (self, 1, end - MIN (end, self->at));
    }
  else if (type != '(' && type != '{')
    take (self, get_alignment (type), get_alignment (type));
  else
    for (take (self, 8, 0), signature++; !self->has_failed && signature < rest - 1;)
      signature = skip (self, signature, depth + 1);
  return rest;
}

static void
read_field (Cursor *self, HwDBusHeader *header)
{
  guint8 code = take (self, 8, 0) != NULL ? read_byte (self) : 0;
  const char *type = read_string (self, 'g');

  if (code == G_DBUS_MESSAGE_HEADER_FIELD_SENDER && *type == 's')
    header->sender = read_string (self, *type);
  else if (code == G_DBUS_MESSAGE_HEADER_FIELD_PATH && *type == 'o')
    header->path = read_string (self, *type);
  else if (code == G_DBUS_MESSAGE_HEADER_FIELD_MEMBER && *type == 's')
    header->member = read_string (self, *type);
  else if (code == G_DBUS_MESSAGE_HEADER_FIELD_SIGNATURE && *type == 'g')
    header->signature = read_string (self, *type);
  else if (code == G_DBUS_MESSAGE_HEADER_FIELD_REPLY_SERIAL && *type == 'u')
    header->reply_serial = read_uint32 (self);
  else if (code == G_DBUS_MESSAGE_HEADER_FIELD_NUM_UNIX_FDS && *type == 'u')
    header->n_fds = read_uint32 (self);
  else
    skip (self, type, 0);
}

gboolean
hw_dbus_blob_read_header (const HwDBusBlob *self, HwDBusHeader *header)
{
  Cursor cursor = { .data = self->data, .at = HW_DBUS_SERIAL_OFFSET, .end = self->size };
  guint64 fields_end;

  if (self->header != NULL)
    {
      *header = *self->header;
      return TRUE;
    }
  *header = (HwDBusHeader){ .type = self->data[1], .flags = self->data[2] };
  header->serial = read_uint32 (&cursor);
  fields_end = HW_DBUS_START_BYTES + (guint64) read_uint32 (&cursor);
  while (!cursor.has_failed && cursor.at < fields_end)
    read_field (&cursor, header);
  if (cursor.has_failed)
    return FALSE;
  if (header->signature != NULL && *header->signature == 's' && take (&cursor, 8, 0) != NULL)
    header->first_string = read_string (&cursor, 's');
  if (header->type == G_DBUS_MESSAGE_TYPE_METHOD_CALL || header->type == G_DBUS_MESSAGE_TYPE_SIGNAL)
    return header->path != NULL && header->member != NULL;
  return TRUE;
}

gboolean
hw_dbus_blob_cache_header (HwDBusBlob *self, HwDBusHeader *header)
{
  if (!hw_dbus_blob_read_header (self, header))
    return FALSE;
  if (self->size > UNCACHED_BYTES_MAX)
    self->header = g_memdup2 (header, sizeof *header);
  return TRUE;
}

/* --- Parsing -------------------------------------------------------------------------------- */

/* Counts the values in the header and the body, but stops soon after VALUES_MAX. */
static guint
count_values (const HwDBusBlob *self)
{
  Cursor cursor = {
    .data = self->data, .at = HW_DBUS_SERIAL_OFFSET + 4, .end = self->size, .enters_arrays = TRUE
  };
  HwDBusHeader header;

  hw_dbus_blob_read_header (self, &header);
  skip (&cursor, "a(yv)", 0);
  take (&cursor, 8, 0);
  for (const char *rest = header.signature; rest != NULL && *rest != '\0';)
    rest = skip (&cursor, rest, 0);
  return cursor.n_values;
}

GDBusMessage *
hw_dbus_blob_parse (HwDBusBlob *self, GError **error)
{
  GDBusMessage *message;

  if (self->size + self->n_discarded > MESSAGE_BYTES_MAX)
    {
      hw_set_error_with_limit (error, HW_ERROR_TOO_LARGE, MESSAGE_BYTES_MAX,
                               "the message is %u bytes long, but the limit is %d",
                               self->size + self->n_discarded, MESSAGE_BYTES_MAX);
      return NULL;
    }
  if (self->size > VALUES_MAX && count_values (self) > VALUES_MAX)
    {
      hw_set_error_with_limit (error, HW_ERROR_TOO_LARGE, VALUES_MAX,
                               "the message has more than %d values, which is the limit",
                               VALUES_MAX);
      return NULL;
    }
  message = g_dbus_message_new_from_blob (self->data, self->size,
                                          G_DBUS_CAPABILITY_FLAGS_UNIX_FD_PASSING, error);
  if (message == NULL || self->fds == NULL)
    return message;
  g_dbus_message_set_unix_fd_list (message, self->fds);
  /* The data of an object is released after its other members. So this reference to the descriptors
   * is the last one, and they are closed in another thread instead of the one that frees the
   * message. */
  g_object_set_data_full (G_OBJECT (message), "headway-fds", g_object_ref (self->fds),
                          hw_dbus_close_fds);
  g_clear_object (&self->fds);
  return message;
}
