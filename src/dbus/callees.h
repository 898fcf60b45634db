/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/caller.h"
#include "engine/handlers/dispatcher.h"

#include <gio/gio.h>

G_BEGIN_DECLS

/* Answers that all callees may owe together. The system bus lets one connection wait for 128
 * answers (decision 35). Beside the calls of the engine there is room for 32 overdue ones. */
#define HW_CALLEES_OWED_MAX (HW_CALLS_MAX + 32)
/* A callee may owe a quarter of the answers that are not overdue, and at least one answer. So its
 * share shrinks while others are dead. */
#define HW_CALLEES_SHARE 4
/* Calls that one handler may have under way. */
#define HW_HANDLER_PARALLEL_MAX (HW_CALLEES_OWED_MAX / HW_CALLEES_SHARE)

typedef struct _HwCallee HwCallee;

/**
 * HwCallees:
 * @callees: unique name → HwCallee (borrowed)
 * @owed: calls without an answer
 * @overdue: how many of these the engine has given up
 *
 * The connections whose handlers we call, and the answers that they owe. The message bus does not
 * bound what waits for a connection that does not read. It counts each
 * missing answer until the connection leaves. Reference-counted.
 */
typedef struct
{
  GHashTable *callees; /* owned */
  guint owed;
  guint overdue;
  guint64 owed_bytes;
} HwCallees;

HwCallees *hw_callees_new (void);
void hw_callees_unref (HwCallees *self);

/**
 * HwCalleeHandler:
 * @handler: (nullable): borrowed; NULL once it has ended
 * @owed_max: answers that it may owe
 * @owed: answers that it owes
 * @has_room: what hw_handler_set_room() was told last
 * @is_pre: it is of phase `pre`
 * @is_for_prefix: its principals are pairs of bus and principal
 * @asked: the principals (borrowed) of the owed calls, one for each call
 * @overdue: the principals (borrowed) of the owed calls that were given up, one for each call
 * @n_late: how many different principals these are
 *
 * A callee has an entry for each of its handlers. Embedded in the registration of the handler,
 * which outlives its calls.
 */
typedef struct
{
  HwHandler *handler;
  guint owed_max;
  guint owed;
  gboolean has_room;
  gboolean is_pre;
  gboolean is_for_prefix;
  GQueue asked;
  GQueue overdue;
  guint n_late;
} HwCalleeHandler;

/* A call whose answer is owed. The caller owns it, and sets `bytes` and `principal`. */
typedef struct
{
  gsize bytes;
  HwPrincipal *principal; /* owned, once the call has begun */
  gboolean is_extra;      /* it was made beyond the share of the connection */
  gboolean is_given_up;
} HwCalleeCall;

/**
 * HwCallee:
 *
 * A callee is a connection with all its handlers. Reference-counted.
 *
 * hw_callee_get() returns the callee with the unique @name, (transfer full).
 */
HwCallee *hw_callee_get (HwCallees *callees, const char *name, const HwCaller *caller);
void hw_callee_unref (HwCallee *self);

/* Tells @handler from now on whether it has room (hw_handler_set_room()). */
void hw_callee_add (HwCallee *self, HwCalleeHandler *entry, HwHandler *handler, HwInstant now);
/* The handler has ended. The calls may still end later. */
void hw_callee_remove (HwCallee *self, HwCalleeHandler *entry);

HwCallRoom hw_callee_get_room (const HwCallee *self,
                               const HwCalleeHandler *entry,
                               const HwPrincipal *principal,
                               gsize bytes);
/* Counts @call. FALSE: there is no room, and nothing has changed. */
gboolean hw_callee_begin_call (HwCallee *self,
                               HwCalleeHandler *entry,
                               HwCalleeCall *call,
                               HwInstant now);
/* The engine has given @call up. The application still owes the answer. */
void hw_callee_give_up_call (HwCallee *self,
                             HwCalleeHandler *entry,
                             HwCalleeCall *call,
                             HwInstant now);
void hw_callee_end_call (HwCallee *self,
                         HwCalleeHandler *entry,
                         const HwCalleeCall *call,
                         HwInstant now);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwCallee, hw_callee_unref)

G_END_DECLS
