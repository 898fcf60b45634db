/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-store.h"

#include "base/error.h"
#include "engine/event/batch.h"

struct _TestStore
{
  GObject parent_instance;

  GHashTable *marks; /* name (owned) → guint64 (owned) */
  HwLog *last_log;   /* owned, nullable */
  guint64 last_request;
  guint n_requests;
  guint n_forgotten;
  GQueue batches; /* HwBatch (owned) */
  guint64 read_after;
  HwStoreReadDone read_done; /* nullable: nobody waits */
  gpointer read_data;
};

static void test_store_iface_init (HwStoreInterface *iface);

G_DEFINE_FINAL_TYPE_WITH_CODE (TestStore,
                               test_store,
                               G_TYPE_OBJECT,
                               G_IMPLEMENT_INTERFACE (HW_TYPE_STORE, test_store_iface_init))

static guint64
iface_get_mark (HwStore *store, const char *name)
{
  return test_store_get_mark (TEST_STORE (store), name);
}

static void
iface_reserve (HwStore *store, HwLog *log, guint64 up_to)
{
  TestStore *self = TEST_STORE (store);

  g_clear_pointer (&self->last_log, hw_log_unref);
  self->last_log = hw_log_ref (log);
  self->last_request = up_to;
  self->n_requests++;
}

static gboolean
iface_append (HwStore *store, HwLog *log, HwBatch *batch, GError **error)
{
  TestStore *self = TEST_STORE (store);

  if (self->batches.length == TEST_STORE_BATCHES_MAX)
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_RATE_LIMITED, "too much waits");
      return FALSE;
    }
  g_queue_push_tail (&self->batches, batch);
  return TRUE;
}

static guint
iface_read (HwStore *store,
            HwLog *log,
            guint64 after,
            gsize max_bytes,
            HwStoreReadDone done,
            gpointer user_data)
{
  TestStore *self = TEST_STORE (store);

  g_assert_null (self->read_done);
  self->read_after = after;
  self->read_done = done;
  self->read_data = user_data;
  return 1;
}

static void
iface_cancel (HwStore *store, guint read)
{
  TEST_STORE (store)->read_done = NULL;
}

static void
iface_save_snapshot (HwStore *store, HwLog *log)
{
}

static void
iface_forget (HwStore *store, HwLog *log)
{
  TestStore *self = TEST_STORE (store);

  self->n_forgotten++;
  test_store_set_mark (self, log->name, log->last_id);
}

static void
test_store_iface_init (HwStoreInterface *iface)
{
  iface->get_mark = iface_get_mark;
  iface->reserve = iface_reserve;
  iface->append = iface_append;
  iface->read = iface_read;
  iface->cancel = iface_cancel;
  iface->save_snapshot = iface_save_snapshot;
  iface->forget = iface_forget;
}

static void
test_store_finalize (GObject *object)
{
  TestStore *self = TEST_STORE (object);

  g_clear_pointer (&self->last_log, hw_log_unref);
  g_hash_table_unref (self->marks);
  g_queue_clear_full (&self->batches, (GDestroyNotify) hw_batch_free);
  G_OBJECT_CLASS (test_store_parent_class)->finalize (object);
}

static void
test_store_class_init (TestStoreClass *klass)
{
  G_OBJECT_CLASS (klass)->finalize = test_store_finalize;
}

static void
test_store_init (TestStore *self)
{
  self->marks = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, g_free);
}

HwBatch *
test_store_take_batch (TestStore *self)
{
  g_assert_false (g_queue_is_empty (&self->batches));
  return g_queue_pop_head (&self->batches);
}

gboolean
test_store_is_reading (TestStore *self, guint64 after)
{
  return self->read_done != NULL && self->read_after == after;
}

void
test_store_answer_read (TestStore *self, HwEvent **events, guint n)
{
  g_autoptr (GPtrArray) answer = g_ptr_array_new_with_free_func ((GDestroyNotify) hw_event_unref);
  HwStoreReadDone done = g_steal_pointer (&self->read_done);

  for (guint i = 0; i < n; i++)
    g_ptr_array_add (answer, hw_event_ref (events[i]));
  done (answer, self->read_data);
}

TestStore *
test_store_new (void)
{
  return g_object_new (TEST_TYPE_STORE, NULL);
}

void
test_store_set_mark (TestStore *self, const char *name, guint64 mark)
{
  g_hash_table_replace (self->marks, g_strdup (name), g_memdup2 (&mark, sizeof mark));
}

guint64
test_store_get_mark (TestStore *self, const char *name)
{
  guint64 *mark = g_hash_table_lookup (self->marks, name);

  return mark != NULL ? *mark : 0;
}

guint
test_store_get_n_requests (TestStore *self)
{
  return self->n_requests;
}

guint64
test_store_get_last_request (TestStore *self)
{
  return self->last_request;
}

HwLog *
test_store_get_last_log (TestStore *self)
{
  return self->last_log;
}

guint
test_store_get_n_forgotten (TestStore *self)
{
  return self->n_forgotten;
}
