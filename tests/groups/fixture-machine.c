/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-machine.h"

#include "base/error.h"
#include "engine/serialize.h"

#include <string.h>

#define BUS "jobs"

/* A read brings so few events that even small tests need several. */
#define EVENTS_PER_READ 50

typedef struct
{
  guint id;
  guint64 after;
  HwStoreReadDone done;
  gpointer user_data;
} Read;

typedef struct
{
  HwStoreDone done;
  gpointer user_data;
} Waiter;

struct _TestDisk
{
  GObject parent_instance;

  /* What a crash leaves. */
  HwBusOptions options;
  char epoch[HW_EPOCH_MAX + 1];
  GPtrArray *rows; /* the record of each event by id; NULL once it is deleted */
  GArray *sizes;   /* gsize, likewise */
  guint64 first_id;
  guint64 swept_id;
  guint64 bytes;
  GTree *records[2]; /* by HwRecordKind */

  HwLog *log; /* owned, because a test may close its bus */
  GTree *changes[2];
  GArray *released; /* HwIdRange */
  GQueue batches;
  GQueue waiters;
  GQueue reads;
  guint last_read;
  gboolean wants_commit;
};

typedef GObjectClass TestDiskClass;

static GType test_disk_get_type (void);
static void test_disk_iface_init (HwStoreInterface *iface);

G_DEFINE_FINAL_TYPE_WITH_CODE (TestDisk,
                               test_disk,
                               G_TYPE_OBJECT,
                               G_IMPLEMENT_INTERFACE (HW_TYPE_STORE, test_disk_iface_init))

/* --- The disk -------------------------------------------------------------------------------- */

static guint64
disk_get_mark (HwStore *store, const char *name)
{
  return 0;
}

static gboolean
disk_append (HwStore *store, HwLog *log, HwBatch *batch, GError **error)
{
  g_queue_push_tail (&((TestDisk *) store)->batches, batch);
  return TRUE;
}

static guint
disk_read (
  HwStore *store, HwLog *log, guint64 after, gsize max_bytes, HwStoreReadDone done, gpointer data)
{
  TestDisk *self = (TestDisk *) store;
  Read read = { .id = ++self->last_read, .after = after, .done = done, .user_data = data };

  g_queue_push_tail (&self->reads, g_memdup2 (&read, sizeof read));
  return read.id;
}

static void
disk_cancel (HwStore *store, guint id)
{
  TestDisk *self = (TestDisk *) store;

  for (GList *at = self->reads.head; at != NULL; at = at->next)
    if (((Read *) at->data)->id == id)
      {
        g_free (at->data);
        g_queue_delete_link (&self->reads, at);
        return;
      }
}

static void
disk_put_record (HwStore *store, HwLog *log, HwRecordKind kind, const char *name, char *text)
{
  if (log == ((TestDisk *) store)->log)
    g_tree_insert (((TestDisk *) store)->changes[kind], g_strdup (name), text);
  else
    g_free (text);
}

static void
disk_release (HwStore *store, HwLog *log, HwIdRange range)
{
  g_array_append_val (((TestDisk *) store)->released, range);
}

static void
disk_commit (HwStore *store, HwLog *log, HwStoreDone done, gpointer user_data)
{
  TestDisk *self = (TestDisk *) store;

  self->wants_commit = TRUE;
  if (done != NULL)
    g_queue_push_tail (&self->waiters, g_memdup2 (&(Waiter){ done, user_data }, sizeof (Waiter)));
}

static void
disk_forget (HwStore *store, HwLog *log)
{
}

static void
test_disk_iface_init (HwStoreInterface *iface)
{
  iface->get_mark = disk_get_mark;
  iface->append = disk_append;
  iface->read = disk_read;
  iface->cancel = disk_cancel;
  iface->put_record = disk_put_record;
  iface->release = disk_release;
  iface->commit = disk_commit;
  iface->forget = disk_forget;
}

static void
test_disk_finalize (GObject *object)
{
  TestDisk *self = (TestDisk *) object;

  g_ptr_array_unref (self->rows);
  g_array_unref (self->sizes);
  g_array_unref (self->released);
  for (guint i = 0; i < 2; i++)
    {
      g_tree_unref (self->records[i]);
      g_tree_unref (self->changes[i]);
    }
  G_OBJECT_CLASS (test_disk_parent_class)->finalize (object);
}

static void
test_disk_class_init (TestDiskClass *klass)
{
  klass->finalize = test_disk_finalize;
}

static int
compare_names (gconstpointer a, gconstpointer b, gpointer user_data)
{
  return strcmp (a, b);
}

static void
test_disk_init (TestDisk *self)
{
  self->rows = g_ptr_array_new_with_free_func (g_free);
  self->sizes = g_array_new (FALSE, TRUE, sizeof (gsize));
  self->released = g_array_new (FALSE, FALSE, sizeof (HwIdRange));
  g_ptr_array_set_size (self->rows, 1);
  g_array_set_size (self->sizes, 1);
  self->first_id = self->swept_id = 1;
  for (guint i = 0; i < 2; i++)
    {
      self->records[i] = g_tree_new_full (compare_names, NULL, g_free, g_free);
      self->changes[i] = g_tree_new_full (compare_names, NULL, g_free, g_free);
    }
}

static gboolean
apply_change (gpointer name, gpointer text, gpointer records)
{
  if (text != NULL)
    g_tree_insert (records, g_strdup (name), g_strdup (text));
  else
    g_tree_remove (records, name);
  return FALSE;
}

static void
add_row (TestDisk *self, const HwEvent *event)
{
  char *text = hw_event_to_record (event, self->rows->len);
  gsize size = strcspn (text, "\n") + 1;

  g_ptr_array_add (self->rows, text);
  g_array_append_val (self->sizes, size);
  self->bytes += size;
}

static void
add_batch (TestDisk *self, HwBatch *batch)
{
  if (hw_batch_skip_if_unwanted (batch, self->log))
    return;
  for (guint i = 0; i < batch->events->len; i++)
    add_row (self, batch->events->pdata[i]);
  if (batch->schedule.next_record != NULL)
    g_tree_insert (self->records[HW_RECORD_OF_LOG], g_strdup (batch->schedule.ends_record),
                   g_strdup (batch->schedule.next_record));
  else if (batch->schedule.ends_record != NULL)
    g_tree_remove (self->records[HW_RECORD_OF_LOG], batch->schedule.ends_record);
}

static void
answer_waiters (TestDisk *self, const GError *error)
{
  for (guint n = self->waiters.length; n > 0; n--)
    {
      g_autofree Waiter *waiter = g_queue_pop_head (&self->waiters);

      waiter->done (error, waiter->user_data);
    }
}

static void
delete_released (TestDisk *self)
{
  for (guint i = 0; i < self->released->len; i++)
    {
      HwIdRange range = g_array_index (self->released, HwIdRange, i);

      g_assert_cmpuint (range.last_id, <, self->first_id);
      for (guint64 id = MAX (range.first_id, self->swept_id); id <= range.last_id; id++)
        g_clear_pointer (&self->rows->pdata[id], g_free);
    }
  g_array_set_size (self->released, 0);
}

void
test_fail_commit (TestMachine *machine, guint n_refused)
{
  g_autoptr (GError) error = hw_error_new_unstored (HW_STORE_IO_ERROR, "the disk is broken");
  TestDisk *self = machine->disk;

  self->wants_commit = TRUE;
  for (guint n = MIN (n_refused, self->batches.length); n > 0; n--)
    hw_log_refused (self->log, g_queue_pop_head (&self->batches), error);
  answer_waiters (self, error);
}

void
test_overtake (TestMachine *machine)
{
  g_queue_push_head (&machine->disk->batches, g_queue_pop_tail (&machine->disk->batches));
}

gboolean
test_commit (TestMachine *machine)
{
  TestDisk *self = machine->disk;
  guint n_batches = self->batches.length;

  if (!self->wants_commit && n_batches == 0)
    return FALSE;
  self->wants_commit = FALSE;
  for (guint i = 0; i < 2; i++)
    {
      g_tree_foreach (self->changes[i], apply_change, self->records[i]);
      g_tree_remove_all (self->changes[i]);
    }
  for (GList *at = self->batches.head; at != NULL; at = at->next)
    add_batch (self, at->data);
  if (self->options.storage == HW_STORAGE_DURABLE)
    {
      while (self->bytes > self->log->options.keep_bytes)
        self->bytes -= g_array_index (self->sizes, gsize, self->first_id++);
      for (; self->swept_id < MIN (self->first_id, self->log->jobs.hold_id); self->swept_id++)
        g_clear_pointer (&self->rows->pdata[self->swept_id], g_free);
      delete_released (self);
      hw_log_set_first (self->log, self->first_id);
      self->log->stored_bytes = self->bytes;
    }
  for (; n_batches > 0; n_batches--)
    hw_log_accepted (self->log, g_queue_pop_head (&self->batches));
  answer_waiters (self, NULL);
  return TRUE;
}

/* Returns: (transfer full): up to @max events above @after, with holes only among held ones. */
static GPtrArray *
load_rows (TestMachine *machine, guint64 after, guint max)
{
  GPtrArray *events = g_ptr_array_new_with_free_func ((GDestroyNotify) hw_event_unref);
  const GPtrArray *rows = machine->disk->rows;

  for (guint64 id = after + 1; id < rows->len && events->len < max; id++)
    {
      if (rows->pdata[id] != NULL)
        g_ptr_array_add (events,
                         hw_event_from_record (rows->pdata[id], machine->engine->principals));
      else if (events->len > 0 && id >= machine->disk->first_id)
        break;
    }
  return events;
}

gboolean
test_read (TestMachine *machine)
{
  g_autofree Read *read = g_queue_pop_head (&machine->disk->reads);
  g_autoptr (GPtrArray) events = NULL;

  if (read == NULL)
    return FALSE;
  events = load_rows (machine, read->after, EVENTS_PER_READ);
  read->done (events, read->user_data);
  return TRUE;
}

void
test_damage (TestMachine *self, guint64 first_id, guint64 last_id)
{
  for (guint64 id = first_id; id <= last_id; id++)
    g_clear_pointer (&self->disk->rows->pdata[id], g_free);
}

guint
test_count_rows (const TestMachine *self)
{
  guint n = 0;

  for (guint64 id = self->disk->swept_id; id < self->disk->rows->len; id++)
    n += self->disk->rows->pdata[id] != NULL;
  return n;
}

static gboolean
add_record_size (gpointer name, gpointer text, gpointer bytes)
{
  *(guint64 *) bytes += 2 * (strlen (name) + strlen (text));
  return FALSE;
}

guint64
test_measure_beside_history (const TestMachine *self)
{
  const TestDisk *disk = self->disk;
  guint64 bytes = 0;

  for (guint64 id = disk->swept_id; id < disk->first_id; id++)
    bytes += disk->rows->pdata[id] != NULL ? g_array_index (disk->sizes, gsize, id) : 0;
  for (guint i = 0; i < 2; i++)
    g_tree_foreach (disk->records[i], add_record_size, &bytes);
  return bytes;
}

guint
test_count_records (const TestMachine *self)
{
  return (guint) (g_tree_nnodes (self->disk->records[0]) + g_tree_nnodes (self->disk->records[1]));
}

guint
test_count_reads (const TestMachine *self)
{
  return self->disk->last_read;
}

/* --- Start and stop -------------------------------------------------------------------------- */

static gboolean
load_record (gpointer name, gpointer text, gpointer bus)
{
  hw_bus_load_record (bus, name, text);
  return FALSE;
}

static void
start (TestMachine *self)
{
  TestDisk *disk = self->disk;

  self->engine = hw_engine_new (HW_STORE (disk));
  self->engine->limits.principal_events_per_second = self->engine->limits.uid_events_per_second = 0;
  self->engine->limits.principal_bytes_per_second = self->engine->limits.uid_bytes_per_second = 0;
  if (self->memory_max_bytes > 0)
    self->engine->limits.memory_max_bytes = self->memory_max_bytes;
  if (self->store_max_bytes > 0)
    self->engine->limits.store_max_bytes = self->store_max_bytes;
  self->bus = hw_engine_restore (self->engine, BUS, *disk->epoch != '\0' ? disk->epoch : NULL,
                                 disk->rows->len - 1, HW_ID_MAX, &disk->options, 0, self->now);
  disk->log = hw_log_ref (self->bus->log);
  g_strlcpy (disk->epoch, disk->log->epoch, sizeof disk->epoch);
  if (disk->options.storage == HW_STORAGE_DURABLE)
    hw_log_set_first (disk->log, disk->first_id);
  else
    {
      g_autoptr (GPtrArray) events = load_rows (self, 0, G_MAXUINT);

      while (events->len > 0 && ((HwEvent *) events->pdata[0])->id < disk->first_id)
        {
          hw_log_hold (disk->log, events->pdata[0]);
          g_ptr_array_remove_index (events, 0);
        }
      hw_log_fill (disk->log, events, &disk->log->options);
    }
  for (guint i = 0; i < 2; i++)
    g_tree_foreach (disk->records[i], load_record, self->bus);
  hw_bus_resume (self->bus, self->now);
}

static void
save_record (const char *name, char *text, gpointer records)
{
  g_tree_insert (records, g_strdup (name), text);
}

static void
save_ring (TestMachine *self, TestEnd end, guint n_kept)
{
  TestDisk *disk = self->disk;
  const HwLog *log = disk->log;

  g_ptr_array_set_size (disk->rows, 0);
  g_ptr_array_set_size (disk->rows, (int) log->last_id + 1);
  g_tree_remove_all (disk->records[HW_RECORD_OF_LOG]);
  if (end != TEST_STOP)
    {
      *disk->epoch = '\0';
      return;
    }
  while (log->ring.length + (guint) g_tree_nnodes (log->jobs.held) > n_kept &&
         hw_bus_shed (self->bus))
    continue;
  disk->first_id = log->last_id + 1 - log->ring.length;
  for (guint64 id = 1; id <= log->last_id; id++)
    {
      const HwEvent *event =
        id < disk->first_id ? g_tree_lookup (log->jobs.held, &id) : hw_log_lookup (log, id);

      disk->rows->pdata[id] = event != NULL ? hw_event_to_record (event, id) : NULL;
    }
  while (!hw_bus_save_records (self->bus, save_record, disk->records[HW_RECORD_OF_LOG]))
    continue;
}

static void
stop (TestMachine *self, TestEnd end, guint n_kept)
{
  g_autoptr (GError) error = hw_error_new_stopping ();
  HwBudget *budget = g_rc_box_acquire (self->engine->budget);
  TestDisk *disk = self->disk;

  hw_engine_shut_down (self->engine);
  disk->wants_commit = TRUE;
  if (end != TEST_CRASH)
    test_commit (self);
  if (disk->options.storage == HW_STORAGE_MEMORY)
    save_ring (self, end, n_kept);
  while (disk->batches.length > 0)
    hw_log_refused (disk->log, g_queue_pop_head (&disk->batches), error);
  answer_waiters (disk, error);
  for (guint i = 0; i < 2; i++)
    g_tree_remove_all (disk->changes[i]);
  g_array_set_size (disk->released, 0);
  g_clear_object (&self->engine);
  g_clear_pointer (&disk->log, hw_log_unref);
  /* Everything that was charged has been refunded. */
  g_assert_cmpuint (hw_budget_get_memory (budget) + hw_budget_get_overdraft (budget) +
                      budget->reserved,
                    ==, 0);
  g_assert_cmpint (budget->event_bytes, ==, 0);
  hw_budget_unref (budget);
  g_assert_true (g_queue_is_empty (&disk->reads));
}

void
test_restart (TestMachine *self, TestEnd end, guint n_kept)
{
  stop (self, end, n_kept);
  self->now.monotonic_us += self->downtime_ms * 1000;
  self->now.real_us += self->downtime_ms * 1000;
  start (self);
}

HwBus *
test_add_bus (TestMachine *self, const char *name)
{
  HwBus *bus = hw_engine_restore (self->engine, name, NULL, 0, HW_ID_MAX, &self->engine->limits.bus,
                                  0, self->now);

  hw_bus_resume (bus, self->now);
  return bus;
}

static void
count_warning (const char *domain, GLogLevelFlags level, const char *message, gpointer self)
{
  ((TestMachine *) self)->n_warnings++;
}

void
test_machine_init (TestMachine *self, HwBusOptions options)
{
  HwLimits defaults;

  hw_limits_init (&defaults);
  *self = (TestMachine){
    .disk = g_object_new (test_disk_get_type (), NULL),
    .now = { G_USEC_PER_SEC, G_GINT64_CONSTANT (1700000000) * G_USEC_PER_SEC },
    .caller.may_all = TRUE,
  };
  self->disk->options = defaults.bus;
  self->disk->options.storage = options.storage;
  self->disk->options.when_full = options.when_full;
  if (options.ring_size > 0)
    self->disk->options.ring_size = options.ring_size;
  if (options.keep_bytes > 0)
    self->disk->options.keep_bytes = self->disk->options.ring_max_bytes = options.keep_bytes;
  g_log_set_always_fatal (G_LOG_LEVEL_CRITICAL);
  g_log_set_default_handler (count_warning, self);
  start (self);
  test_settle (self);
}

void
test_machine_clear (TestMachine *self)
{
  stop (self, TEST_CRASH, 0);
  g_clear_object (&self->disk);
  g_clear_error (&self->refusal);
  g_log_set_default_handler (g_log_default_handler, NULL);
}

/* --- Time ------------------------------------------------------------------------------------ */

void
test_run (TestMachine *self)
{
  gboolean has_more = TRUE;

  while (has_more)
    {
      gint64 deadline_us;

      self->now.monotonic_us++;
      self->now.real_us += self->has_one_clock;
      has_more = hw_engine_run (self->engine, self->now);
      deadline_us = hw_tasks_get_deadline_us (&self->engine->tasks);
      has_more |= deadline_us >= 0 && deadline_us <= self->now.monotonic_us + 1;
    }
}

void
test_settle (TestMachine *self)
{
  do
    test_run (self);
  while (test_read (self) || test_commit (self));
}

void
test_pass (TestMachine *self, gint64 ms)
{
  self->now.monotonic_us += ms * 1000;
  self->now.real_us += ms * 1000;
  test_run (self);
  hw_engine_tick (self->engine, self->now, 0);
  test_run (self);
}

/* --- Publishers and workers ------------------------------------------------------------------ */

static void
on_published (HwBatch *batch, const GError *error, gpointer user_data)
{
  TestMachine *self = user_data;

  self->at_ms = batch->schedule.at_ms;
  g_clear_error (&self->refusal);
  self->refusal = error != NULL ? g_error_copy (error) : NULL;
}

HwBatch *
test_empty_batch (TestMachine *self)
{
  return hw_batch_new (1, on_published, self);
}

HwBatch *
test_batch (TestMachine *self, const char *principal, const char *topic, guint n, gsize size)
{
  g_autoptr (HwPrincipal) who =
    hw_principal_table_intern (self->engine->principals, principal, NULL);
  g_autofree char *data = g_strnfill (size, '1');
  const HwPublication publication = { .topic = topic,
                                      .type = NULL,
                                      .principal = who,
                                      .client = NULL,
                                      .data = data,
                                      .data_length = size,
                                      .priority = self->priority };
  HwBatch *batch = test_empty_batch (self);

  for (guint i = 0; i < n; i++)
    hw_batch_add (batch, hw_event_new (&publication, HW_EVENT_CEILING, self->now, NULL));
  return batch;
}

gboolean
test_publish (TestMachine *self, const char *principal, const char *topic, guint n)
{
  hw_engine_publish (self->engine, &self->caller, self->bus,
                     test_batch (self, principal, topic, n, 1), self->now);
  test_settle (self);
  return self->refusal == NULL;
}

static void
on_reply (const HwReply *reply, const GError *error, gpointer user_data)
{
  const TestCall *call = user_data;
  g_autoptr (GVariant) sent =
    g_variant_ref_sink (hw_reply_serialize (reply, call->operation, error));

  hw_reply_deserialize (sent, call->operation, call->principals, call->func, call->user_data);
}

void
test_request (TestMachine *self,
              HwOperationId operation,
              const char *group,
              GVariant *fields,
              TestCall *call,
              HwReplyFunc func,
              gpointer user_data)
{
  g_autoptr (GVariant) dict = g_variant_ref_sink (fields);
  g_autoptr (GVariant) sent = NULL;
  g_autoptr (GError) error = NULL;
  g_auto (HwRequest) request = { 0 };
  g_auto (HwRequest) received = { 0 };

  *call = (TestCall){ .reply_to = { on_reply, call },
                      .operation = operation,
                      .principals = self->engine->principals,
                      .func = func,
                      .user_data = user_data };
  hw_request_init (&request, operation, group);
  if (!hw_fields_parse (dict, hw_operations[operation].request, &request, &request.given, &error))
    {
      on_reply (NULL, error, call);
      return;
    }
  request.connection = request.worker;
  sent = g_variant_ref_sink (hw_request_serialize (&request));
  g_assert_true (hw_request_deserialize (&received, sent, NULL));
  hw_engine_request (self->engine, &self->caller, self->bus, &received, self->now, &call->reply_to);
}

static void
on_tried (const HwReply *reply, const GError *error, gpointer code)
{
  *(int *) code = error != NULL ? error->code : -1;
}

int
test_try (TestMachine *self, HwOperationId operation, const char *group, GVariant *fields)
{
  int code = HW_N_ERRORS;
  TestCall call;

  test_request (self, operation, group, fields, &call, on_tried, &code);
  if (code == HW_N_ERRORS)
    test_settle (self);
  g_assert_cmpint (code, !=, HW_N_ERRORS);
  return code;
}

/* Returns: (transfer floating). */
static GVariant *
parse_dict (const char *text)
{
  g_autofree char *typed = g_strconcat ("@a{sv} ", text, NULL);

  return g_variant_new_parsed (typed);
}

int
test_delete (TestMachine *self, const char *group)
{
  return test_try (self, HW_OPERATION_DELETE_GROUP, group, parse_dict ("{}"));
}

static void
on_resolved (const HwReply *reply, const GError *error, gpointer count)
{
  g_assert_no_error (error);
  *(guint64 *) count = reply->count;
}

guint64
test_resolve (TestMachine *self, HwOperationId operation, const char *group, const char *fields)
{
  guint64 count = G_MAXUINT64;
  TestCall call;

  test_request (self, operation, group, parse_dict (fields != NULL ? fields : "{'all': <true>}"),
                &call, on_resolved, &count);
  if (count == G_MAXUINT64)
    test_settle (self);
  g_assert_cmpuint (count, <, G_MAXUINT64);
  return count;
}

static void
on_listed (const HwReply *reply, const GError *error, gpointer user_data)
{
  TestLetters *result = user_data;

  g_assert_no_error (error);
  *result = (TestLetters){ TRUE, reply->items->len, reply->has_more };
  for (guint i = 0; i < reply->items->len; i++)
    {
      const HwJobInfo *letter = &g_array_index (reply->items, HwJobInfo, i);

      result->last_id = letter->event->id;
      result->attempts = letter->attempts;
      result->failed_at_ms = letter->finished_ms;
      g_strlcpy (result->reason, letter->reason, sizeof result->reason);
    }
}

TestLetters
test_list_failed (TestMachine *self, const char *group, guint64 after, guint limit)
{
  TestLetters result = { 0 };
  TestCall call;

  test_request (self, HW_OPERATION_LIST_FAILED, group,
                g_variant_new_parsed ("{'after': <%t>, 'limit': <%u>}", after, limit), &call,
                on_listed, &result);
  test_settle (self);
  g_assert_true (result.is_answered);
  return result;
}

HwGroup *
test_group (TestMachine *self, const char *name, const char *options)
{
  HwGroup *group = self->bus->groups != NULL ? hw_groups_find (self->bus->groups, name) : NULL;

  if (group != NULL && options == NULL)
    return group;
  g_assert_cmpint (test_try (self, HW_OPERATION_PUT_GROUP, name,
                             parse_dict (options != NULL ? options : "{}")),
                   ==, -1);
  return hw_groups_find (self->bus->groups, name);
}

HwGroupCounts
test_count (TestMachine *self, const char *group)
{
  return hw_group_get_counts (test_group (self, group, NULL), self->now);
}

static void
on_taken (const HwReply *taken, const GError *error, gpointer user_data)
{
  TestTake *result = user_data;

  g_assert_false (result->is_answered);
  result->is_answered = TRUE;
  result->answered_ms = result->clock->monotonic_us / 1000;
  result->error = error != NULL ? error->code : -1;
  if (taken == NULL)
    return;
  result->taken = *taken;
  for (; result->n < taken->items->len; result->n++)
    {
      const HwLeasedJob *from = &g_array_index (taken->items, HwLeasedJob, result->n);
      TestJob *job = &result->jobs[result->n];

      *job = (TestJob){ from->event->id, from->attempt };
      g_strlcpy (job->principal, from->event->principal->name, sizeof job->principal);
      g_strlcpy (job->receipt, from->receipt, sizeof job->receipt);
    }
}

/* @options: (transfer floating). */
static void
begin_take (TestMachine *self, const char *group, GVariant *options, TestTake *result)
{
  *result = (TestTake){ .clock = &self->now };
  test_group (self, group, NULL);
  test_request (self, HW_OPERATION_TAKE, group, options, &result->call, on_taken, result);
  g_assert_false (result->is_answered);
}

void
test_begin_take (TestMachine *self, const char *group, const char *options, TestTake *result)
{
  begin_take (self, group, parse_dict (options), result);
}

TestTake
test_take (TestMachine *self, const char *group, const char *worker, guint max)
{
  GVariant *options = g_variant_new_parsed ("{'max': <%u>, 'wait-ms': <@u 0>}", max);
  TestTake result;

  begin_take (self, group,
              worker != NULL ? hw_dict_add (options, "worker", g_variant_new_string (worker))
                             : options,
              &result);
  test_run (self);
  while (!result.is_answered && (test_read (self) || test_commit (self)))
    test_run (self);
  g_assert_true (result.is_answered);
  g_assert_cmpint (result.error, ==, -1);
  return result;
}

void
test_ack (TestMachine *self, const char *group, const TestJob *job)
{
  g_assert_cmpint (test_try (self, HW_OPERATION_ACK, group,
                             g_variant_new_parsed ("{'receipts': <[%s]>}", job->receipt)),
                   ==, -1);
}

void
test_nack (TestMachine *self, const char *group, const TestJob *job, TestNack options)
{
  GVariant *fields = g_variant_new_parsed ("{'receipts': <[%s]>, 'retry': <%b>, 'release': <%b>}",
                                           job->receipt, !options.is_final, options.is_release);

  if (options.reason != NULL)
    fields = hw_dict_add (fields, "reason", g_variant_new_string (options.reason));
  if (options.delay_ms != HW_UNSET)
    fields = hw_dict_add (fields, "delay-ms", g_variant_new_uint32 (options.delay_ms));
  g_assert_cmpint (test_try (self, HW_OPERATION_NACK, group, fields), ==, -1);
}
