/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/callees.h"

#include "base/clock.h"
#include "base/names.h"
#include "engine/rights.h"

#include <string.h>

/* Bytes of calls that one connection may owe answers for. A single call may have more. */
#define OWED_BYTES_MAX (256 * 1024)

/* The same for all callees. With the unread replies it stays below the 127 MiB at which the system
 * dbus-daemon stops reading from headwayd. Small calls are bounded by their number alone. */
#define ALL_OWED_BYTES_MAX (24 * 1024 * 1024)
#define SMALL_CALL_BYTES   (32 * 1024)

/* A handler that owes no answer gets one call beyond the share of its connection, so that another
 * handler cannot disable it. A connection has at most this many such calls. */
#define EXTRA_CALLS_MAX 8

/* Half of them also serve handlers with a prefix or with overdue answers, so that one bus or
 * principal cannot disable those for the others. A handler without a prefix
 * that owes answers for more principals than this may be dead. */
#define EXTRA_PRINCIPALS_MAX 3

struct _HwCallee
{
  HwCallees *callees; /* owned */
  char *name;         /* owned */
  GPtrArray *entries; /* owned: HwCalleeHandler (borrowed) */
  guint32 account;    /* HW_UID_NOBODY: it has no quota */
  guint owed;
  guint64 owed_bytes;
  guint n_extra; /* calls with `is_extra` */
};

/* --- All callees ---------------------------------------------------------------------------- */

HwCallees *
hw_callees_new (void)
{
  HwCallees *self = g_rc_box_new0 (HwCallees);

  self->callees = g_hash_table_new (g_str_hash, g_str_equal);
  return self;
}

static void
callees_clear (gpointer data)
{
  HwCallees *self = data;

  g_assert (g_hash_table_size (self->callees) == 0);
  g_hash_table_unref (self->callees);
}

void
hw_callees_unref (HwCallees *self)
{
  g_rc_box_release_full (self, callees_clear);
}

/* How many answers one connection may owe once @n_more further ones are overdue. */
static guint
get_share (const HwCallees *self, guint n_more)
{
  guint overdue = MIN (self->overdue + n_more, HW_CALLEES_OWED_MAX);

  return MAX ((HW_CALLEES_OWED_MAX - overdue) / HW_CALLEES_SHARE, 1);
}

/* --- Construction --------------------------------------------------------------------------- */

HwCallee *
hw_callee_get (HwCallees *callees, const char *name, const HwCaller *caller)
{
  HwCallee *self = g_hash_table_lookup (callees->callees, name);

  if (self != NULL)
    return g_rc_box_acquire (self);
  self = g_rc_box_new0 (HwCallee);
  self->callees = g_rc_box_acquire (callees);
  self->name = g_strdup (name);
  self->account = caller->may_all ? HW_UID_NOBODY : hw_caller_get_account (caller);
  self->entries = g_ptr_array_new ();
  g_hash_table_insert (callees->callees, self->name, self);
  return self;
}

static void
callee_clear (gpointer data)
{
  HwCallee *self = data;

  g_assert (self->owed == 0 && self->entries->len == 0);
  g_hash_table_remove (self->callees->callees, self->name);
  g_ptr_array_unref (self->entries);
  g_free (self->name);
  hw_callees_unref (self->callees);
}

void
hw_callee_unref (HwCallee *self)
{
  g_rc_box_release_full (self, callee_clear);
}

/* --- Room ----------------------------------------------------------------------------------- */

static gboolean
has_room (const HwCallee *self)
{
  return self->owed < get_share (self->callees, 0) && self->owed_bytes < OWED_BYTES_MAX;
}

/* In phase `pre` the size does not count, or padding would take an event past a guard. */
static gboolean
fits_share (const HwCallee *self, const HwCalleeHandler *entry, gsize bytes)
{
  return has_room (self) &&
         (entry->is_pre || self->owed == 0 || self->owed_bytes + bytes <= OWED_BYTES_MAX);
}

/* How many further calls beyond the share @entry can get. */
static guint
count_extra (const HwCallee *self, const HwCalleeHandler *entry)
{
  guint n_open = entry->owed - entry->overdue.length;

  if (entry->owed == 0)
    return self->n_extra < EXTRA_CALLS_MAX ? 1 : 0;
  if (!entry->is_for_prefix &&
      (entry->n_late == 0 || entry->n_late + n_open > EXTRA_PRINCIPALS_MAX))
    return 0;
  return EXTRA_CALLS_MAX / 2 - MIN (self->n_extra, EXTRA_CALLS_MAX / 2);
}

/* Tells the handlers what has changed. They make calls and end meanwhile, so the loop runs until
 * nothing changes. */
static void
update (HwCallee *self, HwInstant now)
{
  g_autoptr (HwCallee) keep = g_rc_box_acquire (self);
  gboolean has_changed = TRUE;

  while (has_changed)
    {
      has_changed = FALSE;
      for (guint i = 0; i < self->entries->len; i++)
        {
          HwCalleeHandler *entry = g_ptr_array_index (self->entries, i);
          gboolean entry_has_room =
            (has_room (self) || count_extra (self, entry) > 0) && entry->owed < entry->owed_max;

          if (entry->has_room == entry_has_room)
            continue;
          entry->has_room = entry_has_room;
          has_changed = TRUE;
          hw_handler_set_room (entry->handler, entry_has_room, now);
        }
    }
}

void
hw_callee_add (HwCallee *self, HwCalleeHandler *entry, HwHandler *handler, HwInstant now)
{
  entry->handler = handler;
  entry->has_room = TRUE;
  entry->is_pre = hw_handler_get_info (handler).phase == HW_PHASE_PRE;
  entry->is_for_prefix = hw_bus_is_prefix (hw_handler_get_info (handler).bus->log->name);
  g_ptr_array_add (self->entries, entry);
  update (self, now);
}

void
hw_callee_remove (HwCallee *self, HwCalleeHandler *entry)
{
  entry->handler = NULL;
  g_ptr_array_remove (self->entries, entry);
}

/* --- Calls ---------------------------------------------------------------------------------- */

static void
add_owed (HwCallee *self, gint n, gint64 bytes)
{
  self->callees->owed += (guint) n;
  self->callees->owed_bytes += (guint64) bytes;
  self->owed += (guint) n;
  self->owed_bytes += (guint64) bytes;
}

/* An account may use half of what the others leave, however many connections it opens. That holds
 * for the calls that the message bus allows, and for those that the dispatcher has in flight. */
static gboolean
fits_message_bus (const HwCallee *self, gsize bytes)
{
  guint owed = self->callees->owed;
  guint64 owed_bytes = self->callees->owed_bytes;
  GHashTableIter iter;
  gpointer value;

  g_hash_table_iter_init (&iter, self->callees->callees);
  while (self->account != HW_UID_NOBODY && g_hash_table_iter_next (&iter, NULL, &value))
    {
      const HwCallee *other = value;

      owed += other->account == self->account ? other->owed : 0;
      owed_bytes += other->account == self->account ? other->owed_bytes : 0;
    }
  return owed < HW_CALLEES_OWED_MAX && owed - self->callees->overdue < HW_CALLS_MAX &&
         (bytes <= SMALL_CALL_BYTES || owed_bytes + bytes <= ALL_OWED_BYTES_MAX);
}

static gboolean
may_call (const HwCallee *self, const HwCalleeHandler *entry, gsize bytes)
{
  return entry->owed < entry->owed_max && fits_message_bus (self, bytes) &&
         (fits_share (self, entry, bytes) || count_extra (self, entry) > 0);
}

static gboolean
is_late_for (const HwCalleeHandler *entry, const HwPrincipal *principal)
{
  return g_list_find (entry->overdue.head, principal) != NULL;
}

/* Whether @entry owes an answer for the bus of @pair. */
static gboolean
owes_for_bus (const HwCalleeHandler *entry, const HwPrincipal *pair)
{
  gsize length = strcspn (pair->name, "/") + 1;

  for (const GList *at = entry->asked.head; at != NULL; at = at->next)
    if (strncmp (((const HwPrincipal *) at->data)->name, pair->name, length) == 0)
      return TRUE;
  return FALSE;
}

/* The calls that are left if one of @bytes is made and given up. Precondition: may_call(). */
static guint
count_left (const HwCallee *self, const HwCalleeHandler *entry, gsize bytes)
{
  guint share = get_share (self->callees, 1);
  guint n = count_extra (self, entry);

  if (!fits_share (self, entry, bytes))
    n--;
  else if (self->owed_bytes + bytes < OWED_BYTES_MAX)
    n += share - MIN (self->owed + 1, share);
  return MIN (n, entry->owed_max - entry->owed - 1);
}

/* Room is ample if the call leaves a quarter of each limit free. */
HwCallRoom
hw_callee_get_room (const HwCallee *self,
                    const HwCalleeHandler *entry,
                    const HwPrincipal *principal,
                    gsize bytes)
{
  guint n_left;

  if (!may_call (self, entry, bytes))
    return HW_CALL_ROOM_NONE;
  if (entry->owed == 0)
    return HW_CALL_ROOM_AMPLE;
  n_left = count_left (self, entry, bytes);
  if (n_left <= 1 && is_late_for (entry, principal))
    return n_left == 0 ? HW_CALL_ROOM_FOR_OTHERS : HW_CALL_ROOM_FOR_PROBE;
  if (n_left == 0 && entry->is_for_prefix && owes_for_bus (entry, principal))
    return HW_CALL_ROOM_FOR_OTHER_BUS;
  if (entry->owed >= entry->owed_max * 3 / 4 ||
      self->owed >= get_share (self->callees, 0) * 3 / 4 ||
      self->owed_bytes + bytes > OWED_BYTES_MAX * 3 / 4)
    return HW_CALL_ROOM_SCARCE;
  return HW_CALL_ROOM_AMPLE;
}

gboolean
hw_callee_begin_call (HwCallee *self, HwCalleeHandler *entry, HwCalleeCall *call, HwInstant now)
{
  if (!may_call (self, entry, call->bytes))
    return FALSE;
  call->is_extra = !fits_share (self, entry, call->bytes);
  self->n_extra += call->is_extra ? 1 : 0;
  add_owed (self, 1, (gint64) call->bytes);
  entry->owed++;
  g_queue_push_tail (&entry->asked, hw_principal_ref (call->principal));
  update (self, now);
  return TRUE;
}

void
hw_callee_give_up_call (HwCallee *self, HwCalleeHandler *entry, HwCalleeCall *call, HwInstant now)
{
  call->is_given_up = TRUE;
  entry->n_late += is_late_for (entry, call->principal) ? 0 : 1;
  g_queue_push_tail (&entry->overdue, call->principal);
  self->callees->overdue++;
  update (self, now);
}

void
hw_callee_end_call (HwCallee *self, HwCalleeHandler *entry, const HwCalleeCall *call, HwInstant now)
{
  g_queue_remove (&entry->asked, call->principal);
  if (call->is_given_up)
    {
      g_queue_remove (&entry->overdue, call->principal);
      entry->n_late -= is_late_for (entry, call->principal) ? 0 : 1;
      self->callees->overdue--;
    }
  add_owed (self, -1, -(gint64) call->bytes);
  entry->owed--;
  self->n_extra -= call->is_extra ? 1 : 0;
  update (self, now);
}
