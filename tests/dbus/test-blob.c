/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Fuzzes the cutter and the reader of headers, with GDBus as the reference. */
#include "config.h"

#include "../scale.h"
#include "dbus/blob.h"

#include <string.h>

#define CHOOSE(array) ((array)[g_test_rand_int_range (0, G_N_ELEMENTS (array))])

static const char *const values[] = {
  "byte 1",
  "true",
  "int16 2",
  "uint32 3",
  "int64 4",
  "2.5",
  "''",
  "'text'",
  "objectpath '/a'",
  "signature 'a{sv}'",
  "@at []",
  "[int64 1, 2]",
  "<<'x'>>",
  "(byte 1, ('a', int64 2), <int16 3>)",
  "{'a': <['b', 'c']>}",
};

static GVariant *
new_value (void)
{
  return g_variant_new_parsed (CHOOSE (values));
}

static GBytes *
new_message (void)
{
  static const char *const names[] = { "a", "Publish", "AVeryLongNameOfAMember" };
  g_autoptr (GDBusMessage) message = g_dbus_message_new ();
  g_autofree char *path = g_strconcat ("/", CHOOSE (names), NULL);
  g_autofree char *sender = g_strdup_printf (":1.%d", g_test_rand_int_range (0, 2000));
  GDBusMessageType type = g_test_rand_int_range (1, 5);
  GVariant *arguments[3];
  guint n = (guint) g_test_rand_int_range (0, 4);
  guint8 *bytes;
  gsize size;

  g_dbus_message_set_byte_order (message, g_test_rand_bit () ? 'l' : 'B');
  g_dbus_message_set_message_type (message, type);
  g_dbus_message_set_flags (message, g_test_rand_int_range (0, 8));
  g_dbus_message_set_serial (message, (guint32) g_test_rand_int () | 1);
  if (type == G_DBUS_MESSAGE_TYPE_METHOD_CALL || type == G_DBUS_MESSAGE_TYPE_SIGNAL)
    {
      g_dbus_message_set_path (message, path);
      g_dbus_message_set_interface (message, "a.b");
      g_dbus_message_set_member (message, CHOOSE (names));
    }
  else
    g_dbus_message_set_reply_serial (message, (guint32) g_test_rand_int () | 1);
  if (type == G_DBUS_MESSAGE_TYPE_ERROR)
    g_dbus_message_set_error_name (message, "a.Error");
  if (g_test_rand_bit ())
    g_dbus_message_set_sender (message, sender);
  if (g_test_rand_bit ())
    {
      g_autoptr (GUnixFDList) fds = g_unix_fd_list_new ();

      for (int i = g_test_rand_int_range (1, 3); i > 0; i--)
        g_unix_fd_list_append (fds, 1, NULL);
      g_dbus_message_set_unix_fd_list (message, fds);
    }
  /* The specification wants unknown fields to be skipped. */
  while (g_test_rand_bit ())
    g_dbus_message_set_header (message, g_test_rand_int_range (20, 40), new_value ());
  for (guint i = 0; i < n; i++)
    arguments[i] = new_value ();
  if (n > 0)
    g_dbus_message_set_body (message, g_variant_new_tuple (arguments, n));
  bytes = g_dbus_message_to_blob (message, &size, G_DBUS_CAPABILITY_FLAGS_UNIX_FD_PASSING, NULL);
  g_assert_nonnull (bytes);
  return g_bytes_new_take (bytes, size);
}

static void
assert_same (const HwDBusHeader *header, GDBusMessage *message)
{
  const char *signature = g_dbus_message_get_signature (message);

  g_assert_cmpint (header->type, ==, g_dbus_message_get_message_type (message));
  g_assert_cmpint (header->flags, ==, g_dbus_message_get_flags (message));
  g_assert_cmpuint (header->serial, ==, g_dbus_message_get_serial (message));
  g_assert_cmpuint (header->reply_serial, ==, g_dbus_message_get_reply_serial (message));
  g_assert_cmpuint (header->n_fds, ==, g_dbus_message_get_num_unix_fds (message));
  g_assert_cmpstr (header->sender, ==, g_dbus_message_get_sender (message));
  g_assert_cmpstr (header->path, ==, g_dbus_message_get_path (message));
  g_assert_cmpstr (header->member, ==, g_dbus_message_get_member (message));
  g_assert_cmpstr (header->signature != NULL ? header->signature : "", ==, signature);
  g_assert_cmpstr (header->first_string, ==,
                   *signature == 's' ? g_dbus_message_get_arg0 (message) : NULL);
}

static void
test_stream (void)
{
  g_autoptr (GPtrArray) sent = g_ptr_array_new_with_free_func ((GDestroyNotify) g_bytes_unref);
  g_autoptr (GByteArray) stream = g_byte_array_new ();
  HwDBusCutter cutter = { 0 };
  GQueue blobs = G_QUEUE_INIT;

  for (guint i = 0; i < test_scale (20000); i++)
    {
      GBytes *bytes = new_message ();

      g_ptr_array_add (sent, bytes);
      g_byte_array_append (stream, g_bytes_get_data (bytes, NULL), g_bytes_get_size (bytes));
    }
  for (guint at = 0, n; at < stream->len; at += n)
    {
      n = (guint) g_test_rand_int_range (0, g_test_rand_bit () ? 20 : 600);
      n = MIN (n, stream->len - at);
      g_assert_true (hw_dbus_cutter_feed (&cutter, stream->data + at, n, &blobs));
    }
  g_assert_cmpuint (blobs.length, ==, sent->len);
  for (guint i = 0; i < sent->len; i++)
    {
      g_autoptr (HwDBusBlob) blob = g_queue_pop_head_link (&blobs)->data;
      g_autoptr (GDBusMessage) message = hw_dbus_blob_parse (blob, NULL);
      GBytes *bytes = g_ptr_array_index (sent, i);
      HwDBusHeader header;

      g_assert_cmpmem (blob->data, blob->size, g_bytes_get_data (bytes, NULL),
                       g_bytes_get_size (bytes));
      g_assert_true (hw_dbus_blob_read_header (blob, &header));
      assert_same (&header, message);
    }
}

/* GDBus accepts some faults that no message bus would pass on, and writes such a message
 * differently. Its getters also abort at a field of the wrong type. */
static gboolean
is_well_formed (GDBusMessage *message, const HwDBusBlob *blob)
{
  static const char *const types[] = { "", "o", "s", "s", "s", "u", "s", "s", "g", "u" };
  g_autoptr (GUnixFDList) fds = g_unix_fd_list_new ();
  g_autoptr (GDBusMessage) copy = NULL;
  g_autofree guint8 *bytes = NULL;
  gsize size = 0;

  for (guint i = 1; i < G_N_ELEMENTS (types); i++)
    {
      GVariant *value = g_dbus_message_get_header (message, i);

      if (value != NULL && !g_str_equal (g_variant_get_type_string (value), types[i]))
        return FALSE;
    }
  if (g_dbus_message_get_num_unix_fds (message) > 2)
    return FALSE;
  for (guint i = 0; i < g_dbus_message_get_num_unix_fds (message); i++)
    g_unix_fd_list_append (fds, 1, NULL);
  copy = g_dbus_message_copy (message, NULL);
  g_dbus_message_set_byte_order (copy, g_dbus_message_get_byte_order (message));
  if (g_unix_fd_list_get_length (fds) > 0)
    g_dbus_message_set_unix_fd_list (copy, fds);
  bytes = g_dbus_message_to_blob (copy, &size, G_DBUS_CAPABILITY_FLAGS_UNIX_FD_PASSING, NULL);
  return bytes != NULL && size == blob->size && memcmp (bytes, blob->data, size) == 0;
}

static gboolean
is_not_fatal (const char *domain, GLogLevelFlags level, const char *text, gpointer user_data)
{
  return FALSE;
}

static void
ignore (const char *domain, GLogLevelFlags level, const char *text, gpointer user_data)
{
}

/* Returns: (transfer full) (nullable). */
static HwDBusBlob *
new_damaged_blob (void)
{
  static const guint8 likely[] = { 0, 1, 2, 8, 0xff, 'a', 's', 'v', '(', ')', '{', 'g', 'o', 'u' };
  gsize size;
  g_autofree guint8 *bytes = g_bytes_unref_to_data (new_message (), &size);
  HwDBusCutter cutter = { 0 };
  GQueue blobs = G_QUEUE_INIT;

  do
    bytes[g_test_rand_int_range (0, (int) size)] =
      g_test_rand_bit () ? CHOOSE (likely) : (guint8) g_test_rand_int ();
  while (g_test_rand_bit ());
  hw_dbus_cutter_feed (&cutter, bytes, size, &blobs);
  g_clear_pointer (&cutter.blob, hw_dbus_blob_free);
  while (blobs.length > 1)
    hw_dbus_blob_free (g_queue_pop_tail_link (&blobs)->data);
  return g_queue_peek_head (&blobs);
}

static void
test_damage (void)
{
  guint n_compared = 0, n_refused = 0;

  /* GDBus complains about some of what it refuses. */
  g_test_log_set_fatal_handler (is_not_fatal, NULL);
  g_log_set_handler ("GLib-GIO", G_LOG_LEVEL_MASK | G_LOG_FLAG_FATAL, ignore, NULL);
  g_log_set_handler ("GLib", G_LOG_LEVEL_MASK | G_LOG_FLAG_FATAL, ignore, NULL);
  for (guint i = 0; i < test_scale (50000); i++)
    {
      g_autoptr (HwDBusBlob) blob = new_damaged_blob ();
      g_autoptr (GDBusMessage) message = blob != NULL ? hw_dbus_blob_parse (blob, NULL) : NULL;
      HwDBusHeader header;
      gboolean is_read = blob != NULL && hw_dbus_blob_read_header (blob, &header);

      n_refused += blob != NULL && !is_read ? 1 : 0;
      if (message == NULL || !is_well_formed (message, blob))
        continue;
      g_assert_true (is_read);
      assert_same (&header, message);
      n_compared++;
    }
  g_assert_cmpuint (n_compared, >, 100);
  g_assert_cmpuint (n_refused, >, 100);
}

/* The main loop reads a header several times, and must not walk through its fields each time. */
static void
test_cache (void)
{
  g_autoptr (GDBusMessage) message = g_dbus_message_new_method_call (NULL, "/a", NULL, "A");
  g_autofree char *text = g_strnfill (5000, 'x');
  g_autofree guint8 *bytes = NULL;
  g_autoptr (HwDBusBlob) blob = NULL;
  GQueue blobs = G_QUEUE_INIT;
  HwDBusHeader header;
  gsize size;

  g_dbus_message_set_serial (message, 1);
  g_dbus_message_set_header (message, 20, g_variant_new_string (text));
  bytes = g_dbus_message_to_blob (message, &size, G_DBUS_CAPABILITY_FLAGS_NONE, NULL);
  g_assert_true (hw_dbus_cutter_feed (&(HwDBusCutter){ 0 }, bytes, size, &blobs));
  blob = g_queue_pop_head_link (&blobs)->data;
  g_assert_true (hw_dbus_blob_cache_header (blob, &header));
  /* With this size of the fields, a walk would fail. */
  memset (blob->data + HW_DBUS_SERIAL_OFFSET + 4, 0xff, 4);
  g_assert_true (hw_dbus_blob_read_header (blob, &header));
  assert_same (&header, message);
}

int
main (int argc, char *argv[])
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/dbus/blob/any-stream-is-cut-and-read-as-by-gdbus", test_stream);
  g_test_add_func ("/dbus/blob/damaged-messages-are-read-as-by-gdbus", test_damage);
  g_test_add_func ("/dbus/blob/a-large-header-is-read-once", test_cache);
  return g_test_run ();
}
