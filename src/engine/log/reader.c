/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/log/reader.h"

#include "base/error.h"
#include "engine/log/store.h"

/* Bytes of envelopes that a read asks for. The events then take up to 256 KiB of memory. */
#define PIECE_BYTES (128 * 1024)

/* Weight of the pieces of all readers. */
#define PIECES_MAX (32 * 1024 * 1024)

static guint64
get_first_id (const GPtrArray *piece)
{
  return ((const HwEvent *) g_ptr_array_index (piece, 0))->id;
}

static guint64
get_last_id (const GPtrArray *piece)
{
  return ((const HwEvent *) g_ptr_array_index (piece, piece->len - 1))->id;
}

/* @piece: (nullable). Returns: (transfer none) (nullable): its first event from @id on. Only held
 * events and those of a search have holes between them. */
static HwEvent *
seek (const GPtrArray *piece, guint64 id)
{
  guint low = 0, high;

  if (piece == NULL || piece->len == 0 || id > get_last_id (piece))
    return NULL;
  high = (guint) MIN (id - MIN (id, get_first_id (piece)), piece->len - 1);
  if (((HwEvent *) piece->pdata[high])->id == id)
    return piece->pdata[high];
  while (low < high)
    if (((HwEvent *) piece->pdata[(low + high) / 2])->id < id)
      low = (low + high) / 2 + 1;
    else
      high = (low + high) / 2;
  return piece->pdata[low];
}

static gboolean
covers (const GPtrArray *piece, HwIdRange covered, guint64 id)
{
  return piece != NULL && id >= covered.first_id && id <= covered.last_id;
}

static HwEvent *
find (const GPtrArray *piece, guint64 id)
{
  HwEvent *event = seek (piece, id);

  return event != NULL && event->id == id ? event : NULL;
}

/* --- The bound of all pieces ----------------------------------------------------------------- */

static gsize
weigh (const GPtrArray *piece)
{
  gsize weight = 0;

  for (guint i = 0; piece != NULL && i < piece->len; i++)
    weight += hw_event_get_weight (g_ptr_array_index (piece, i));
  return weight;
}

static void
drop_piece (HwLogReader *self, GPtrArray **piece)
{
  self->log->pieces->weight -= weigh (*piece);
  g_clear_pointer (piece, g_ptr_array_unref);
}

static void
drop_pieces (HwLogReader *self)
{
  if (g_steal_pointer (&self->link.data) == NULL)
    return;
  g_queue_unlink (&self->log->pieces->readers, &self->link);
  drop_piece (self, &self->piece);
  drop_piece (self, &self->next_piece);
}

/* The slowest readers give up their pieces and ask again later. So they hold up nobody else. */
static void
hold (HwLogReader *self, GPtrArray *piece, HwIdRange covered)
{
  HwPieces *pieces = self->log->pieces;

  if (self->link.data != NULL)
    g_queue_unlink (&pieces->readers, &self->link);
  self->next_piece = g_ptr_array_ref (piece);
  self->next_covered = covered;
  pieces->weight += weigh (piece);
  while (pieces->weight > PIECES_MAX && pieces->readers.length > 0)
    drop_pieces (g_queue_peek_head (&pieces->readers));
  self->link.data = self;
  g_queue_push_tail_link (&pieces->readers, &self->link);
}

/* --- Reading --------------------------------------------------------------------------------- */

void
hw_log_reader_init (HwLogReader *self,
                    HwLog *log,
                    void (*ready) (gpointer user_data),
                    gpointer user_data)
{
  *self = (HwLogReader){ .log = log, .ready = ready, .user_data = user_data };
}

void
hw_log_reader_clear (HwLogReader *self)
{
  if (self->read != 0 && self->log->store != NULL)
    hw_store_cancel (self->log->store, self->read);
  self->read = 0;
  self->is_waiting = FALSE;
  drop_pieces (self);
}

static void
on_searched (GPtrArray *events, guint64 searched_id, gpointer user_data)
{
  HwLogReader *self = user_data;
  const HwRing *ring = &self->log->ring;
  HwIdRange covered = { self->end_id + 1, 0 };

  if (searched_id > 0)
    covered = (HwIdRange){ self->asked_id, searched_id };
  else if (events->len > 0)
    covered = (HwIdRange){ get_first_id (events), get_last_id (events) };
  self->read = 0;
  if (covered.last_id > 0)
    hold (self, events, covered);
  if (!self->is_waiting)
    return;
  self->is_waiting = FALSE;
  self->first_id = covered.first_id;
  if (ring->length > 0)
    self->first_id = MIN (self->first_id, ring->first_id);
  /* Retention has overtaken the read, and the reserve may have some of those events. */
  if (hw_log_reader_reads_reserve (self) && self->first_id <= self->log->first_id)
    self->first_id = 0;
  self->ready (self->user_data);
}

static void
on_read (GPtrArray *events, gpointer user_data)
{
  on_searched (events, 0, user_data);
}

/* @keys: (nullable). */
static void
ask (HwLogReader *self, guint64 id, GBytes *keys, guint64 until_id)
{
  HwLog *log = self->log;

  if (self->read != 0 || id > until_id || hw_log_lookup (log, id) != NULL)
    return;
  self->asked_id = id;
  self->end_id = log->last_id;
  if (log->ring.length > 0)
    until_id = MIN (until_id, log->ring.first_id - 1);
  if (keys != NULL)
    self->read =
      hw_store_search (log->store, log, &(HwStoreSearch){ id - 1, PIECE_BYTES, until_id, keys },
                       on_searched, self);
  if (self->read == 0)
    self->read = hw_store_read (log->store, log, id - 1, PIECE_BYTES, on_read, self);
}

/* Goes on to the next piece. FALSE: that lacks @id too, so the reader waits. */
static gboolean
turn_to (HwLogReader *self, guint64 id, GBytes *keys, guint64 until_id)
{
  if (keys != NULL ? !covers (self->next_piece, self->next_covered, id)
                   : find (self->next_piece, id) == NULL)
    {
      /* The answer to a read further ahead would look like the loss of @id. */
      if (self->asked_id != id)
        hw_log_reader_clear (self);
      drop_pieces (self);
      self->is_waiting = TRUE;
      ask (self, id, keys, until_id);
      return FALSE;
    }
  drop_piece (self, &self->piece);
  self->piece = g_steal_pointer (&self->next_piece);
  self->covered = self->next_covered;
  if (self->log->pieces->weight < PIECES_MAX / 2)
    ask (self, self->covered.last_id + 1, keys, until_id);
  return TRUE;
}

static gboolean
is_expired (const HwLogReader *self, const HwEvent *event)
{
  return event != NULL && !self->reads_held &&
         hw_event_get_timestamp (event) <= self->log->expired_us;
}

guint64
hw_log_reader_skip_losses (const HwLogReader *self, guint64 id)
{
  guint64 first_id = hw_log_get_start (self->log);

  if (id < first_id && hw_log_reader_reads_reserve (self))
    first_id = MIN (first_id, hw_losses_get_floor (self->log->losses, self->patterns) + 1);
  return MAX (id, first_id);
}

guint64
hw_log_reader_find_start (const HwLogReader *self, guint64 id)
{
  guint64 whole_id = hw_log_reader_skip_losses (self, id);
  const HwEvent *event =
    self->accepts_holes && id < whole_id ? hw_reserve_next (self->log->reserve, id) : NULL;

  return event != NULL ? MIN (event->id, whole_id) : whole_id;
}

guint64
hw_log_reader_skip_hole (const HwLogReader *self, guint64 id)
{
  const HwEvent *event;

  if (!hw_log_reader_reads_reserve (self) || id >= hw_log_get_start (self->log))
    return id;
  event = hw_reserve_next (self->log->reserve, id);
  return event != NULL ? MIN (event->id, hw_log_get_start (self->log))
                       : hw_log_get_start (self->log);
}

gboolean
hw_log_reader_is_stale (const HwLogReader *self, const HwEvent *event)
{
  const HwLog *log = self->log;
  const HwEvent *value;

  if (!hw_event_is_retained (event) || event->id >= hw_log_get_start (self->log))
    return FALSE;
  value = hw_values_get (log->values, hw_event_get_topic (event));
  if (value != NULL ? value->id == event->id : hw_value_is_removal (event))
    return FALSE;
  /* A reader of values has to end with the right ones, so for it every doubt counts. */
  if (!hw_log_reader_reads_reserve (self))
    return self->patterns == NULL;
  /* The reader gets the present value too. */
  if (value != NULL && (value->id >= hw_log_get_start (self->log) ||
                        hw_reserve_lookup (log->reserve, value->id) != NULL))
    return FALSE;
  return hw_losses_get_floor (log->losses, (const char *[]){ hw_event_get_topic (event), NULL }) >
         event->id;
}

HwEvent *
hw_log_reader_get (HwLogReader *self, guint64 id)
{
  HwEvent *event = hw_log_lookup (self->log, id);

  if (event == NULL && hw_log_reader_reads_reserve (self))
    event = hw_reserve_lookup (self->log->reserve, id);
  if (event != NULL)
    {
      if (self->link.data != NULL || self->read != 0)
        hw_log_reader_clear (self);
      return event;
    }
  event = find (self->piece, id);
  if (event == NULL && turn_to (self, id, NULL, self->log->last_id))
    event = find (self->piece, id);
  if (!is_expired (self, event))
    return event;
  /* A store removes old events some time after they have expired. */
  while (is_expired (self, find (self->piece, id)))
    id++;
  hw_log_set_first (self->log, id);
  return NULL;
}

HwEvent *
hw_log_reader_next (HwLogReader *self, guint64 *id)
{
  HwEvent *event = NULL;

  while (event == NULL && !self->is_waiting)
    {
      if (self->reads_held && self->log->first_id > 0)
        *id = MAX (*id, 1);
      else
        *id = hw_log_reader_skip_hole (self, hw_log_reader_find_start (self, *id));
      /* Ids that a new epoch has skipped never belonged to an event. */
      if (self->first_id > MAX (MAX (*id, self->log->first_id), self->log->start_id + 1))
        self->damaged_id = self->first_id - 1;
      *id = MAX (*id, self->first_id);
      if (self->reads_held && *id < self->log->first_id &&
          covers (self->piece, self->covered, *id) && (event = seek (self->piece, *id)) != NULL)
        *id = event->id;
      if (*id > self->log->last_id)
        return NULL;
      event = hw_log_reader_get (self, *id);
    }
  *id += event != NULL ? 1 : 0;
  return event;
}

/* Stops after the last loss, so that a gap does not grow beyond it. */
static guint64
skip_in_reserve (HwLogReader *self, GBytes *keys, guint64 id, guint *looks)
{
  guint64 whole_id = hw_log_reader_skip_losses (self, id);
  guint64 next_id = hw_reserve_skip (self->log->reserve, keys, id, looks);

  return MIN (next_id, whole_id > id ? whole_id : hw_log_get_start (self->log));
}

gboolean
hw_log_reader_skip (HwLogReader *self, GBytes *keys, guint64 *id, guint64 until_id, guint *looks)
{
  guint64 first_id = hw_log_get_first_id (self->log);
  guint64 next_id = *id;

  /* The last event may be session_closed, which passes every filter. */
  until_id = MIN (until_id, self->log->last_id - 1);
  if (keys == NULL || *id > until_id)
    return FALSE;
  if (*id < hw_log_get_start (self->log) && self->log->reserve != NULL &&
      hw_log_reader_reads_reserve (self))
    next_id = skip_in_reserve (self, keys, *id, looks);
  else if (first_id == 0 || *id < MAX (first_id, self->first_id))
    return FALSE;
  else if (hw_log_lookup (self->log, *id) != NULL)
    next_id = hw_log_skip (self->log, keys, *id, looks);
  else if (covers (self->piece, self->covered, *id) || turn_to (self, *id, keys, until_id))
    {
      const HwEvent *event = seek (self->piece, *id);

      next_id = event != NULL ? event->id : self->covered.last_id + 1;
    }
  if (next_id == *id)
    return FALSE;
  *id = MIN (next_id, until_id + 1);
  *looks -= MIN (*looks, 1);
  return TRUE;
}

gboolean
hw_log_reader_check (const HwLogReader *self, GError **error)
{
  if (self->is_waiting && self->log->is_unreadable)
    {
      g_propagate_error (error, hw_error_new_unstored (self->log->store_state == HW_STORE_AWAY
                                                         ? HW_STORE_AWAY
                                                         : HW_STORE_IO_ERROR,
                                                       "the stored events cannot be read"));
      return FALSE;
    }
  if (self->damaged_id == 0)
    return TRUE;
  g_set_error (error, HW_ERROR, HW_ERROR_UNAVAILABLE,
               "stored event %" G_GUINT64_FORMAT " of bus \"%s\" is damaged; try again when "
               "retention (--keep-bytes, --keep-seconds) has removed it",
               self->damaged_id, self->log->name);
  return FALSE;
}
