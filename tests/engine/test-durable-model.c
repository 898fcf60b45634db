/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-bus.h"

#include "base/error.h"

/* A bus on an invented store, which delays, reorders and refuses at random, and whose reads repeat
 * events. Publishers repeat their keys. The array of accepted events is the model. */

#define N_READERS 5
#define N_STEPS   (100000 / TEST_SLOWDOWN)

typedef struct
{
  guint64 after;
  HwStoreReadDone done; /* nullable: the slot is free */
  gpointer user_data;
} Read;

typedef struct
{
  GObject parent_instance;

  TestBus t;
  GQueue batches; /* HwBatch (owned): without an answer */
  Read reads[64];
  GPtrArray *accepted; /* owned, of HwEvent: by id, from 1 */
  GHashTable *keys;    /* owned: those of the accepted batches */
  guint n_open;        /* publishes without an answer */
  guint n_repeated;
  guint n_gaps;
} Model;

typedef GObjectClass ModelClass;

static gboolean
model_append (HwStore *store, HwLog *log, HwBatch *batch, GError **error)
{
  g_queue_push_tail (&((Model *) store)->batches, batch);
  return TRUE;
}

static guint
model_read (
  HwStore *store, HwLog *log, guint64 after, gsize max_bytes, HwStoreReadDone done, gpointer data)
{
  Read *reads = ((Model *) store)->reads;
  guint slot = 0;

  while (reads[slot].done != NULL)
    slot++;
  reads[slot] = (Read){ after, done, data };
  return slot + 1;
}

static void
model_cancel (HwStore *store, guint read)
{
  ((Model *) store)->reads[read - 1].done = NULL;
}

static void
model_iface_init (HwStoreInterface *iface)
{
  iface->append = model_append;
  iface->read = model_read;
  iface->cancel = model_cancel;
}

static GType model_get_type (void);
G_DEFINE_FINAL_TYPE_WITH_CODE (Model,
                               model,
                               G_TYPE_OBJECT,
                               G_IMPLEMENT_INTERFACE (HW_TYPE_STORE, model_iface_init))

static void
model_class_init (ModelClass *klass)
{
}

static void
model_init (Model *self)
{
  self->t = TEST_BUS (.storage = HW_STORAGE_DURABLE, .ring_size = 4);
  self->accepted = g_ptr_array_new_with_free_func ((GDestroyNotify) hw_event_unref);
  self->keys = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL);
  hw_log_set_store (self->t.bus->log, (HwStore *) self, HW_ID_MAX);
  hw_log_set_first (self->t.bus->log, 1);
}

static void
model_free (Model *self)
{
  g_ptr_array_unref (self->accepted);
  g_hash_table_unref (self->keys);
  test_bus_clear (&self->t);
  g_object_unref (self);
}

static guint
below (guint n)
{
  return (guint) g_test_rand_int_range (0, (int) n);
}

static void
on_answer (HwBatch *batch, const GError *error, gpointer user_data)
{
  Model *self = user_data;

  self->n_open--;
  self->n_repeated += batch->is_repetition ? 1 : 0;
  if (error == NULL)
    g_assert_cmpuint (batch->first_id, ==,
                      GPOINTER_TO_UINT (g_hash_table_lookup (self->keys, batch->key)));
}

static void
publish (Model *self, guint key, const char *data)
{
  HwBatch *batch = hw_batch_new (1, on_answer, self);

  batch->key = g_strdup_printf ("%u", key);
  for (guint i = 0; i <= key % 3; i++)
    hw_batch_add (batch, test_event (self->t.principals->system, data));
  self->n_open++;
  if (hw_keys_claim (self->t.bus->log->keys, batch, NULL, 600, self->t.now, NULL))
    hw_bus_publish (self->t.bus, batch, self->t.now);
}

static void
answer_batch (Model *self, gboolean is_refused)
{
  HwBatch *batch = g_queue_pop_nth (&self->batches, below (self->batches.length));
  g_autoptr (GError) error = hw_error_new_unstored (HW_STORE_DISK_FULL, "invented");

  if (is_refused)
    {
      hw_log_refused (self->t.bus->log, batch, error);
      return;
    }
  g_assert_true (g_hash_table_insert (self->keys, g_strdup (batch->key),
                                      GUINT_TO_POINTER (self->accepted->len + 1)));
  for (guint i = 0; i < batch->events->len; i++)
    g_ptr_array_add (self->accepted, hw_event_ref (g_ptr_array_index (batch->events, i)));
  hw_log_accepted (self->t.bus->log, batch);
}

/* Answers with @n new events, behind @n_repeated that the reader has already. */
static void
answer_read (Model *self, Read *read, guint n_repeated, guint n)
{
  g_autoptr (GPtrArray) events = g_ptr_array_new ();
  const HwLog *log = self->t.bus->log;
  HwStoreReadDone done = g_steal_pointer (&read->done);
  guint64 after = MAX (read->after, log->first_id - 1);

  for (guint64 i = after - MIN (after, n_repeated); i < MIN (after + n, log->last_id); i++)
    g_ptr_array_add (events, g_ptr_array_index (self->accepted, i));
  if (done != NULL)
    done (events, read->user_data);
}

static HwSubscription *
subscribe (Model *self, guint64 after)
{
  HwSubscribeOptions options;

  hw_subscribe_options_init (&options);
  options.cursor = (HwCursor){ TRUE, after, self->t.bus->log->epoch, .is_silent = TRUE };
  return test_subscribe (&self->t, &options);
}

/* A reader gets the next accepted event, or a gap for events that retention has removed. */
static void
take (Model *self, HwSubscription *reader, guint64 *last_id)
{
  HwDelivery got[8];
  guint n = hw_subscription_take (reader, self->t.now, 1 + below (8), G_MAXSIZE, G_MAXUINT64, got);

  for (guint i = 0; i < n; i++)
    {
      if (g_str_equal (hw_event_get_type (got[i].event), "gap"))
        {
          g_assert_cmpuint (got[i].resume_id, >, *last_id);
          g_assert_cmpuint (got[i].resume_id, <, self->t.bus->log->first_id);
          self->n_gaps++;
        }
      else
        g_assert_true (got[i].event == g_ptr_array_index (self->accepted, *last_id));
      *last_id = got[i].resume_id;
      hw_event_unref (got[i].event);
    }
}

static void
step (Model *self, guint number, HwSubscription **reader, guint64 *last_id)
{
  guint choice = below (100);

  if (choice < 15)
    publish (self, number / 4 + below (3), "1");
  else if (choice < 35 && self->batches.length > 0)
    answer_batch (self, below (4) == 0);
  else if (choice < 45)
    hw_bus_run (self->t.bus, self->t.now);
  else if (choice < 70)
    answer_read (self, &self->reads[below (N_READERS)], below (3), 1 + below (16));
  else if (choice < 98)
    take (self, *reader, last_id);
  else if (choice < 99)
    hw_log_set_first (self->t.bus->log, MAX (self->accepted->len, 40) - below (40));
  else
    {
      g_object_unref (*reader);
      *reader = subscribe (self, *last_id);
    }
}

static void
test_random_store (void)
{
  Model *self = g_object_new (model_get_type (), NULL);
  HwSubscription *readers[N_READERS];
  guint64 last_ids[N_READERS] = { 0 };

  for (guint i = 0; i < N_READERS; i++)
    readers[i] = subscribe (self, 0);
  for (guint i = 0; i < N_STEPS; i++)
    step (self, i, &readers[i % N_READERS], &last_ids[i % N_READERS]);
  while (self->batches.length > 0)
    answer_batch (self, FALSE);
  test_run (&self->t);
  for (guint i = 0; i < N_READERS; i++)
    {
      for (guint turn = 0; turn < 5000; turn++)
        {
          answer_read (self, &self->reads[turn % N_READERS], 0, 16);
          take (self, readers[i], &last_ids[i]);
        }
      g_assert_cmpuint (last_ids[i], ==, self->accepted->len);
      g_object_unref (readers[i]);
    }
  g_assert_cmpuint (self->n_open, ==, 0);
  g_assert_cmpuint (MIN (self->n_repeated, self->n_gaps), >, 0);
  g_assert_cmpuint (self->t.bus->log->pieces->weight, ==, 0);
  model_free (self);
}

static void
test_stalled_readers (void)
{
  Model *self = g_object_new (model_get_type (), NULL);
  g_autofree char *data = test_string (1000000);
  HwSubscription *readers[50];
  guint64 last_id = 0;

  for (guint i = 0; i < 3; i++)
    {
      publish (self, i, data);
      answer_batch (self, FALSE);
    }
  test_run (&self->t);
  for (guint i = 0; i < G_N_ELEMENTS (readers); i++)
    {
      readers[i] = subscribe (self, 0);
      take (self, readers[i], &last_id);
      answer_read (self, &self->reads[0], 0, 1);
      g_assert_cmpuint (self->t.bus->log->pieces->weight, <=, 32 << 20);
    }
  /* The first reader has lost its piece, and gets it again. */
  take (self, readers[0], &last_id);
  answer_read (self, &self->reads[0], 0, 1);
  take (self, readers[0], &last_id);
  g_assert_cmpuint (last_id, ==, 1);
  for (guint i = 0; i < G_N_ELEMENTS (readers); i++)
    g_object_unref (readers[i]);
  model_free (self);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);

  g_test_add_func ("/durable/model/readers-get-what-a-random-store-accepts", test_random_store);
  g_test_add_func ("/durable/model/stalled-readers-hold-32-mib-at-most", test_stalled_readers);

  return g_test_run ();
}
