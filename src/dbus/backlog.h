/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/connection.h"

G_BEGIN_DECLS

/* The most bytes that one connection may have waiting, counted as they came from the message
 * bus. */
#define HW_DBUS_BACKLOG_BYTES (32 * 1024 * 1024)
/* The memory for the waiting messages of all connections. One account may use at most twice as much
 * as remains free. */
#define HW_DBUS_BACKLOG_TOTAL (96 * 1024 * 1024)

/**
 * HwDBusBacklog:
 *
 * Reads the messages that arrive from the message bus, and lets their senders take turns before the
 * messages are parsed, so that one sender cannot delay all others. Messages are handled in the
 * order of arrival until the budget of a main loop iteration is used up. Further messages wait in
 * the queue of their sender. The accounts then take turns, one message each, and so do the queues
 * within an account.
 *
 * A queue keeps its order, except that replies overtake a call that @may_go holds back. A large
 * message is parsed in a thread, and its account gets no further turn until that is done.
 */
typedef struct _HwDBusBacklog HwDBusBacklog;
typedef struct _HwDBusTurn HwDBusTurn;

/* The waiting messages of one connection. It is embedded in HwDBusPeer, which may read `blobs` and
 * `bytes`. */
typedef struct
{
  HwDBusBacklog *backlog; /* borrowed, NULL once the queue is closed */
  HwDBusTurn *turn;       /* owned; shared with the other queues of the account */
  GQueue blobs;           /* HwDBusBlob (owned) */
  GQueue replies;         /* HwDBusBlob (borrowed): the replies among `blobs` */
  gsize bytes;
  gsize memory;
  HwDBusBlob *parsed; /* owned, nullable: the message that a thread is parsing */
  gboolean has_begun; /* a message of this queue has been parsed */
  GList link;         /* in `turn->ready`, while `data` is set */
} HwDBusQueue;

/**
 * HwDBusBacklogFuncs:
 * @find: returns the queue of the connection @name. If @calls is FALSE, the message is a reply, and
 *   the result is NULL for a connection without a queue
 * @may_go: whether @call may be handled now; if not, the owner of the queue must call
 *   hw_dbus_queue_wake() or hw_dbus_queue_step() once it may
 * @handle: handles the parsed @call, (transfer full)
 * @refuse: refuses @call. @error says why it cannot be parsed, or is NULL if it exceeds a limit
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

/* Starts reading the input of @connection. @funcs, @user_data: borrowed, outlive the result. */
HwDBusBacklog *hw_dbus_backlog_new (HwDBusConnection *connection,
                                    const HwDBusBacklogFuncs *funcs,
                                    gpointer user_data);
/* Stops reading input, and puts the messages that threads were parsing back into their queues. */
void hw_dbus_backlog_stop (HwDBusBacklog *self);
/* Precondition: the backlog has been stopped, and all queues are closed. */
void hw_dbus_backlog_free (HwDBusBacklog *self);
/* Whether any message is being parsed, or is ready and only waits for its turn. */
gboolean hw_dbus_backlog_is_busy (HwDBusBacklog *self);

/* Until hw_dbus_queue_join(), the queue shares its turn and its memory with no other queue. */
void hw_dbus_queue_init (HwDBusQueue *self, HwDBusBacklog *backlog);
/* Precondition: the queue is empty. */
void hw_dbus_queue_close (HwDBusQueue *self);
/* Makes the queue share its turn and its memory limit with the other queues of @account. */
void hw_dbus_queue_join (HwDBusQueue *self, guint32 account);
gboolean hw_dbus_queue_is_empty (const HwDBusQueue *self);
/* Makes the queue take turns again, so that `may_go` is asked again about its first call. */
void hw_dbus_queue_wake (HwDBusQueue *self);
/* Handles the first message without asking `may_go`. */
void hw_dbus_queue_step (HwDBusQueue *self);
/* Removes the first call from the queue. Any replies before it are dropped, and the calls of
 * headwayd that they answer fail. Returns: (transfer full) (nullable): the removed call. */
HwDBusBlob *hw_dbus_queue_drop (HwDBusQueue *self);

G_END_DECLS
