/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-history.h"

#include <string.h>

/* --- The store ------------------------------------------------------------------------------- */

typedef struct
{
  guint number;
  guint64 after;
  HwStoreReadDone done;
  gpointer user_data;
} Read;

static void test_disk_iface_init (HwStoreInterface *iface);

G_DEFINE_FINAL_TYPE_WITH_CODE (TestDisk,
                               test_disk,
                               G_TYPE_OBJECT,
                               G_IMPLEMENT_INTERFACE (HW_TYPE_STORE, test_disk_iface_init))

static guint
disk_read (HwStore *store,
           HwLog *log,
           guint64 after,
           gsize max_bytes,
           HwStoreReadDone done,
           gpointer user_data)
{
  TestDisk *self = TEST_DISK (store);
  const Read read = {
    .number = ++self->last_read, .after = after, .done = done, .user_data = user_data
  };

  g_array_append_val (self->reads, read);
  return read.number;
}

static void
disk_cancel (HwStore *store, guint number)
{
  GArray *reads = TEST_DISK (store)->reads;

  for (guint i = 0; i < reads->len; i++)
    if (g_array_index (reads, Read, i).number == number)
      g_array_remove_index (reads, i);
}

static guint64
id_at (const GPtrArray *events, guint index)
{
  return ((const HwEvent *) g_ptr_array_index (events, index))->id;
}

static void
disk_answer (TestDisk *self)
{
  g_autoptr (GPtrArray) piece = g_ptr_array_new_with_free_func ((GDestroyNotify) hw_event_unref);
  Read read = g_array_index (self->reads, Read, 0);
  guint first = 0;

  g_array_remove_index (self->reads, 0);
  for (guint end = self->events->len; first < end;)
    if (id_at (self->events, (first + end) / 2) <= read.after)
      first = (first + end) / 2 + 1;
    else
      end = (first + end) / 2;
  for (guint i = first; i < self->events->len && piece->len < self->piece_events &&
                        id_at (self->events, i) == id_at (self->events, first) + piece->len;
       i++)
    g_ptr_array_add (piece, hw_event_ref (g_ptr_array_index (self->events, i)));
  self->n_answered++;
  read.done (piece, read.user_data);
}

static void
test_disk_iface_init (HwStoreInterface *iface)
{
  iface->read = disk_read;
  iface->cancel = disk_cancel;
}

static void
test_disk_finalize (GObject *object)
{
  TestDisk *self = TEST_DISK (object);

  g_assert_cmpuint (self->reads->len, ==, 0);
  g_ptr_array_unref (self->events);
  g_array_unref (self->reads);
  G_OBJECT_CLASS (test_disk_parent_class)->finalize (object);
}

static void
test_disk_class_init (TestDiskClass *klass)
{
  G_OBJECT_CLASS (klass)->finalize = test_disk_finalize;
}

static void
test_disk_init (TestDisk *self)
{
  self->events = g_ptr_array_new_with_free_func ((GDestroyNotify) hw_event_unref);
  self->reads = g_array_new (FALSE, FALSE, sizeof (Read));
  self->piece_events = 1000;
}

/* --- The bus --------------------------------------------------------------------------------- */

TestHistory
test_history_new (guint ring_size, gboolean is_durable)
{
  TestHistory self = { .t = TEST_BUS (.ring_size = ring_size) };

  hw_limits_init (&self.limits);
  if (!is_durable)
    return self;
  self.disk = g_object_new (TEST_TYPE_DISK, NULL);
  hw_log_set_store (self.t.bus->log, HW_STORE (self.disk), HW_ID_MAX);
  hw_log_set_first (self.t.bus->log, 1);
  return self;
}

void
test_history_clear (TestHistory *self)
{
  g_clear_object (&self->disk);
  test_bus_clear (&self->t);
}

HwEvent *
test_history_add (TestHistory *self, HwEvent *event)
{
  HwBatch *batch = hw_batch_new (1, NULL, NULL);

  if (self->disk != NULL)
    g_ptr_array_add (self->disk->events, hw_event_ref (event));
  hw_batch_add (batch, event);
  /* The event is on the disk already, so the bus need not wait for the store. */
  self->t.bus->log->options.storage = HW_STORAGE_MEMORY;
  hw_bus_publish (self->t.bus, batch, self->t.now);
  if (self->disk != NULL)
    self->t.bus->log->options.storage = HW_STORAGE_DURABLE;
  return event;
}

HwEvent *
test_history_publish (TestHistory *self,
                      const char *principal,
                      const char *topic,
                      const char *value)
{
  g_autoptr (HwPrincipal) who = hw_principal_table_intern (self->t.principals, principal, NULL);
  const char *data = value != NULL ? value : "1";
  const HwPublication publication = {
    .topic = topic,
    .principal = who,
    .data = data,
    .data_length = strlen (data),
    .is_retained = value != NULL,
  };

  return test_history_add (self, hw_event_new (&publication, HW_EVENT_CEILING, self->t.now, NULL));
}

void
test_history_skip (TestHistory *self, guint64 n)
{
  HwLog *log = self->t.bus->log;

  hw_log_jump (log, log->last_id + n);
  log->start_id = log->last_id;
}

HwSubscription *
test_history_subscribe (TestHistory *self, const char *options, ...)
{
  g_auto (HwSubscribeRequest) request = { 0 };
  g_autoptr (GVariant) dictionary = NULL;
  g_autoptr (GError) error = NULL;
  g_autofree char *text = NULL;
  va_list arguments;

  va_start (arguments, options);
  text = g_strdup_vprintf (options, arguments);
  va_end (arguments);
  dictionary = g_variant_parse (G_VARIANT_TYPE_VARDICT, text, NULL, NULL, &error);
  g_assert_no_error (error);
  hw_subscribe_request_init (&request, HW_READ_SUBSCRIBE, &self->limits);
  /* The row `patterns` of the other calls saves the tests an argument. */
  request.call |= HW_READ_VALUES;
  if (hw_subscribe_request_set_dict (&request, dictionary, &error))
    hw_subscribe_request_finish (&request, self->t.principals, &error);
  g_assert_no_error (error);
  return test_subscribe (&self->t, &request.options);
}

gboolean
test_history_next (TestHistory *self, HwSubscription *subscription, HwDelivery *delivery)
{
  while (hw_subscription_take (subscription, self->t.now, 1, G_MAXSIZE, G_MAXUINT64, delivery) == 0)
    {
      if (hw_subscription_is_ready (subscription))
        continue;
      if (self->disk == NULL || self->disk->reads->len == 0)
        return FALSE;
      disk_answer (self->disk);
    }
  return TRUE;
}

char *
test_history_read (TestHistory *self, HwSubscription *subscription, guint n)
{
  GString *text = g_string_new (NULL);
  HwDelivery delivery;

  for (; n > 0 && test_history_next (self, subscription, &delivery); n--)
    {
      g_autoptr (HwEvent) event = delivery.event;
      gsize length;
      const char *data = hw_event_get_data (event, &length);

      if (text->len > 0)
        g_string_append_c (text, ' ');
      if (event->id > 0)
        g_string_append_printf (text, "#%" G_GUINT64_FORMAT, event->id);
      else
        g_string_append_printf (text, "%s%.*s", hw_event_get_type (event), (int) length, data);
      if (delivery.resume_id != event->id)
        g_string_append_printf (text, "@%" G_GUINT64_FORMAT, delivery.resume_id);
    }
  g_string_replace (text, "\"", "", 0);
  return g_string_free (text, FALSE);
}

gboolean
test_notice_has (const HwEvent *event, const char *text)
{
  gsize length;
  const char *data = hw_event_get_data (event, &length);

  return event->id == 0 && g_strstr_len (data, (gssize) length, text) != NULL;
}
