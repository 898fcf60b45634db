/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/connection.h"

G_BEGIN_DECLS

/* The bytes that one connection may have waiting, as they came from the message bus. */
#define HW_DBUS_BACKLOG_BYTES (32 * 1024 * 1024)
/* The memory of all connections. An account may take twice as much as remains free. */
#define HW_DBUS_BACKLOG_TOTAL (96 * 1024 * 1024)

/**
 * HwDBusBacklog:
 *
 * Takes the input of the connection, and lets its senders take turns before their messages are
 * parsed. Messages are handled in the order of arrival until a turn of the main loop is used up.
 * Further ones wait in the queue of their sender. The accounts then take turns, one message each,
 * and so do the queues within an account.
 *
 * A queue keeps its order, except that replies pass calls that may not go. A large message is
 * parsed in a thread, and the turn of its account lasts until then.
 */
typedef struct _HwDBusBacklog HwDBusBacklog;
typedef struct _HwDBusTurn HwDBusTurn;

/* The messages of one connection. Embedded in HwDBusPeer, which may read `blobs` and `bytes`. */
typedef struct
{
  HwDBusBacklog *backlog; /* borrowed, NULL once the queue is closed */
  HwDBusTurn *turn;       /* owned, with the other queues of the account */
  GQueue blobs;           /* HwDBusBlob (owned) */
  GQueue replies;         /* HwDBusBlob (borrowed): those among them that are no calls */
  gsize bytes;
  gsize memory;
  HwDBusBlob *parsed; /* owned, nullable: the one that a thread has */
  gboolean has_begun; /* a message has been taken up */
  GList link;         /* in its turn, while `data` is set */
} HwDBusQueue;

/**
 * HwDBusBacklogFuncs:
 * @find: the queue of a connection; unless it @calls, NULL if it has none
 * @may_go: whether @call may be handled now; if not, hw_dbus_queue_wake() or hw_dbus_queue_step()
 *   must follow when it may
 * @handle: @call: (transfer full)
 * @refuse: @error: (nullable): why @call cannot be parsed; NULL: it exceeds a limit
 * @drained: the queue has become empty, and may be closed
 */
typedef struct
{
  HwDBusQueue *(*find) (const char *name, gboolean calls, gpointer user_data);
  gboolean (*may_go) (HwDBusQueue *queue, const HwDBusBlob *call);
  void (*handle) (HwDBusQueue *queue, GDBusMessage *call);
  void (*refuse) (HwDBusQueue *queue, const HwDBusBlob *call, const GError *error);
  void (*drained) (HwDBusQueue *queue);
} HwDBusBacklogFuncs;

/* Begins to take the input. @funcs, @user_data: borrowed, outlive the result. */
HwDBusBacklog *hw_dbus_backlog_new (HwDBusConnection *connection,
                                    const HwDBusBacklogFuncs *funcs,
                                    gpointer user_data);
/* Takes no further input, and puts the messages of the threads back into their queues. */
void hw_dbus_backlog_stop (HwDBusBacklog *self);
/* Precondition: it has been stopped, and all queues are closed. */
void hw_dbus_backlog_free (HwDBusBacklog *self);
/* Whether messages wait for nothing but their turn. */
gboolean hw_dbus_backlog_is_busy (HwDBusBacklog *self);

/* The queue has an account of its own at first. */
void hw_dbus_queue_init (HwDBusQueue *self, HwDBusBacklog *backlog);
/* Precondition: it is empty. */
void hw_dbus_queue_close (HwDBusQueue *self);
/* From now on it shares its turn and its memory with the other queues of @account. */
void hw_dbus_queue_join (HwDBusQueue *self, guint32 account);
gboolean hw_dbus_queue_is_empty (const HwDBusQueue *self);
/* Has `may_go` asked again. */
void hw_dbus_queue_wake (HwDBusQueue *self);
/* Handles the first message without asking `may_go`. */
void hw_dbus_queue_step (HwDBusQueue *self);
/* Removes the first call. The calls of ours that the replies before it answer fail. Returns:
 * (transfer full) (nullable). */
HwDBusBlob *hw_dbus_queue_drop (HwDBusQueue *self);

G_END_DECLS
