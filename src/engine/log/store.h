/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/position.h"
#include "engine/caller.h"
#include "engine/log/log.h"

G_BEGIN_DECLS

#define HW_TYPE_STORE (hw_store_get_type ())
G_DECLARE_INTERFACE (HwStore, hw_store, HW, STORE, GObject)

/* @events: of HwEvent, with consecutive ids unless they are held. They may begin earlier than asked
 * for. If they begin later, the events in between are lost. An empty array means that the store has
 * lost the rest. */
typedef void (*HwStoreReadDone) (GPtrArray *events, gpointer user_data);

/* A read that wants only the events of some topics. */
typedef struct
{
  guint64 after;
  gsize max_bytes;
  guint64 until_id; /* no later event is wanted */
  GBytes *keys;     /* borrowed; see postings.h */
} HwStoreSearch;

/* @events has all that was wanted up to @searched_id, and maybe more. If @searched_id is 0, the
 * store has done an ordinary read instead. */
typedef void (*HwStoreSearchDone) (GPtrArray *events, guint64 searched_id, gpointer user_data);

/* @error: (nullable). */
typedef void (*HwStoreDone) (const GError *error, gpointer user_data);

typedef enum
{
  HW_LOOKUP_UNANSWERED,
  HW_LOOKUP_MISSING,
  HW_LOOKUP_FOUND,
} HwLookupOutcome;

/* What the cluster has said about the name of a bus. */
typedef struct
{
  HwLookupOutcome outcome;
  guint64 closed_id; /* the last id of the latest closed bus of that name; 0: there is none */
  guint64 n_events;  /* of that bus, without the one that has closed it */
  gint64 closed_us;
  char closed_epoch[HW_EPOCH_MAX + 1];
} HwLookup;

typedef void (*HwLookupDone) (const HwLookup *lookup, gpointer user_data);

/* A request that wants to wait for the lookup of a bus. */
typedef struct
{
  const HwCaller *caller; /* borrowed for the call */
  HwLookupDone done;
  gpointer user_data;
} HwLookupWait;

/* Where the store keeps a record that the engine attaches to a bus. */
typedef enum
{
  HW_RECORD_OF_BUS, /* with the options of the bus, whatever its storage */
  HW_RECORD_OF_LOG, /* with the events of a durable bus; ignored for other buses */
} HwRecordKind;

/**
 * HwStoreInterface:
 * @check: (nullable): FALSE with NOT_SUPPORTED if the store cannot keep a bus with @options
 * @get_mark: returns the last id that an earlier bus of that name may have used
 * @dup_expired_options: (nullable): returns the `expired_options` of the last log of that name,
 *   (nullable), for as long as it remembers the name and no other bus has taken it
 * @reserve: makes ids up to @up_to safe to use, off the main loop. The store answers later with
 *   hw_engine_ids_granted() or hw_engine_ids_refused(), never from within this call
 * @append: writes @batch, (transfer full), of a durable bus, all or nothing. The store answers
 *   later with hw_log_accepted() or hw_log_refused(). FALSE, and nothing taken, with RATE_LIMITED:
 *   too much waits already
 * @read: reads events behind the id @after, up to @max_bytes but at least one, and then calls @done
 * @search: (nullable): like @read. Returns 0 if the store has no index for such a bus
 * @cancel: @done of that read or search is not called any more
 * @change: gives @log other options, and moves its events if the storage differs. No batch of @log
 *   is under way until @done
 * @save_snapshot: the snapshot of @log has changed
 * @put_record: adds a record to the next transaction, without starting one. @text is
 *   (transfer full); NULL deletes the record. A failed transaction leaves the change pending
 * @put_held: likewise moves the event @id from the `held` of @log into the store
 * @release: lets that transaction or a later one delete these events, once retention has passed
 * them
 * @commit: starts a transaction. @done, (nullable), is called when all records so far
 *   are on the disk or the transaction has failed, never from within this call
 * @back_up: copies all durable buses into the regular file @fd, which stays open until @done. FALSE
 *   with BUSY: a copy is being made already
 * @forget: the bus of @log is closed for good; its last id becomes the mark of its name
 * @seek: (nullable): see hw_engine_wait_for_lookup(), or hw_engine_seek() if @wait is NULL
 *
 * A store keeps buses and their last ids over the end of headwayd (decisions 3, 4), and the events
 * of durable buses (decision 100). The engine calls these functions, and `src/store` implements
 * them with SQLite.
 */
struct _HwStoreInterface
{
  GTypeInterface parent;
  gboolean (*check) (HwStore *self, const HwBusOptions *options, GError **error);
  guint64 (*get_mark) (HwStore *self, const char *name);
  HwBusOptions *(*dup_expired_options) (HwStore *self, const char *name);
  void (*reserve) (HwStore *self, HwLog *log, guint64 up_to);
  gboolean (*append) (HwStore *self, HwLog *log, HwBatch *batch, GError **error);
  guint (*read) (HwStore *self,
                 HwLog *log,
                 guint64 after,
                 gsize max_bytes,
                 HwStoreReadDone done,
                 gpointer user_data);
  guint (*search) (HwStore *self,
                   HwLog *log,
                   const HwStoreSearch *search,
                   HwStoreSearchDone done,
                   gpointer user_data);
  void (*cancel) (HwStore *self, guint read);
  void (*change) (
    HwStore *self, HwLog *log, const HwBusOptions *options, HwStoreDone done, gpointer user_data);
  void (*save_snapshot) (HwStore *self, HwLog *log);
  void (*put_record) (HwStore *self, HwLog *log, HwRecordKind kind, const char *name, char *text);
  void (*put_held) (HwStore *self, HwLog *log, guint64 id);
  void (*release) (HwStore *self, HwLog *log, HwIdRange range);
  void (*commit) (HwStore *self, HwLog *log, HwStoreDone done, gpointer user_data);
  gboolean (*back_up) (HwStore *self, int fd, HwStoreDone done, gpointer user_data, GError **error);
  void (*forget) (HwStore *self, HwLog *log);
  gboolean (*seek) (HwStore *self, const char *name, const HwLookupWait *wait);
};

/* @self: (nullable). */
gboolean hw_store_check (HwStore *self, const HwBusOptions *options, GError **error);
/* @self: (nullable). */
HwBusOptions *hw_store_dup_expired_options (HwStore *self, const char *name);
guint64 hw_store_get_mark (HwStore *self, const char *name);
gboolean hw_store_append (HwStore *self, HwLog *log, HwBatch *batch, GError **error);
guint hw_store_read (HwStore *self,
                     HwLog *log,
                     guint64 after,
                     gsize max_bytes,
                     HwStoreReadDone done,
                     gpointer user_data);
guint hw_store_search (HwStore *self,
                       HwLog *log,
                       const HwStoreSearch *search,
                       HwStoreSearchDone done,
                       gpointer user_data);
void hw_store_cancel (HwStore *self, guint read);
void hw_store_reserve (HwStore *self, HwLog *log, guint64 up_to);
void hw_store_change (
  HwStore *self, HwLog *log, const HwBusOptions *options, HwStoreDone done, gpointer user_data);
void hw_store_save_snapshot (HwStore *self, HwLog *log);
void hw_store_put_record (
  HwStore *self, HwLog *log, HwRecordKind kind, const char *name, char *text);
void hw_store_put_held (HwStore *self, HwLog *log, guint64 id);
void hw_store_release (HwStore *self, HwLog *log, HwIdRange range);
void hw_store_commit (HwStore *self, HwLog *log, HwStoreDone done, gpointer user_data);
gboolean hw_store_back_up (
  HwStore *self, int fd, HwStoreDone done, gpointer user_data, GError **error);
void hw_store_forget (HwStore *self, HwLog *log);

/* FALSE with TOO_LARGE if @batch exceeds the part of store-max-bytes that one publish may use. */
gboolean hw_store_check_weight (const HwBatch *batch, const HwLimits *limits, GError **error);

/* Commits the records that were put for a change in memory. If that fails, @done, (nullable), must
 * undo the change and put the former records. Later changes may build on it, so their @done gets
 * the error first. On a bus in memory, @done is called at once. */
void hw_log_commit (HwLog *self, HwStoreDone done, gpointer user_data);

G_END_DECLS
