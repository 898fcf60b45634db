/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/connection.h"

G_BEGIN_DECLS

/* Bytes that an answer is charged for beside its arguments. */
#define HW_DBUS_CALL_BYTES 256

/* The structure of @type whose @member is at @pointer. */
#define HW_DBUS_OWNER(pointer, type, member)                                                       \
  ((type *) ((char *) (pointer) - G_STRUCT_OFFSET (type, member)))

#define HW_DBUS_TYPE_METER (hw_dbus_meter_get_type ())
G_DECLARE_FINAL_TYPE (HwDBusMeter, hw_dbus_meter, HW_DBUS, METER, GObject)

typedef struct _HwDBusUser HwDBusUser;
typedef struct _HwDBusWaiter HwDBusWaiter;

/**
 * HwDBusAccount:
 * @name: (nullable): unique name of the peer; NULL: the account is closed, and everything is
 * allowed
 *
 * The bytes that one peer was sent and has not been seen to read. Embedded in HwDBusPeer.
 */
typedef struct
{
  HwDBusMeter *meter; /* borrowed, outlives the account's time in it */
  const char *name;   /* borrowed from the peer */
  HwDBusUser *user;   /* borrowed from the meter */
  guint64 sent;       /* bytes so far */
  guint64 read;       /* of these, as far as the meter has evidence */
  guint64 collecting; /* of answers that are being put together */
  guint64 fds_sent;   /* file descriptors so far */
  guint64 fds_read;   /* of these, as far as the meter has evidence */
  gboolean is_asked;  /* a question for evidence is under way */
  gint64 ask_us;      /* when to ask next, at the earliest */
  gint64 pause_us;    /* between two questions */
  gint64 progress_us; /* when it was last seen to read */
  GQueue waiters;     /* HwDBusWaiter (borrowed) */
  GList link;         /* in the queue of the meter, while there are waiters */
} HwDBusAccount;

/**
 * HwDBusWaiter:
 * @go: there may be room; the waiter may wait again
 * @expire: the peer has read nothing for 20 s, and there is room for an error
 *
 * A waiter waits until its peer reads. Embedded in the thing that waits, and zeroed at first.
 * Either function ends the wait.
 */
struct _HwDBusWaiter
{
  HwDBusAccount *account; /* borrowed, NULL while it does not wait */
  gsize first_bytes;
  gboolean needs_fd; /* set by its owner: the answer will carry a file descriptor */
  gint64 since_us;
  GList link;
  void (*go) (HwDBusWaiter *self);
  void (*expire) (HwDBusWaiter *self);
};

/**
 * HwDBusMeter:
 *
 * Counts the answers that peers have not read. The message bus takes whatever we send, without a
 * bound for each peer. A message bus whose own bound is reached stops reading us, for all peers.
 *
 * The statistics of the message bus tell what a peer has read. Where it tells none, the peer must
 * answer a Ping() behind its answers. Programs without a main loop do not.
 *
 * @is_system: whether several users share the message bus, which then has a low limit on unread
 *   file descriptors
 */
HwDBusMeter *hw_dbus_meter_new (HwDBusConnection *connection, gboolean is_system);
/* Asks no further questions, and calls no waiter. */
void hw_dbus_meter_stop (HwDBusMeter *self);
void hw_dbus_meter_add (HwDBusMeter *self, HwDBusAccount *account, const char *name);

/* Moves the account to the user of the peer, once that is known. */
void hw_dbus_account_set_user (HwDBusAccount *self, guint32 uid);
/* The peer has left: cancels its waiters. Idempotent. */
void hw_dbus_account_close (HwDBusAccount *self);
guint64 hw_dbus_account_get_unread (HwDBusAccount *self);
/* TRUE: further calls must wait, so that they stay in order. */
gboolean hw_dbus_account_is_held (HwDBusAccount *self);
/* How large an answer that begins with @first_bytes may be; 0: it must wait. */
gsize hw_dbus_account_get_room (HwDBusAccount *self, gsize first_bytes);
/* Whether an answer may carry a file descriptor now. */
gboolean hw_dbus_account_has_fd_room (HwDBusAccount *self);
/* FALSE if an answer of @bytes could make the message bus stop reading from headwayd. */
gboolean hw_dbus_account_can_take (HwDBusAccount *self, gsize bytes);
/* An answer that is being put together has grown by @bytes, which may be negative. */
void hw_dbus_account_collect (HwDBusAccount *self, gssize bytes);
/* @bytes have been sent to the peer. */
void hw_dbus_account_send (HwDBusAccount *self, gsize bytes);
/* A file descriptor has been sent to the peer. */
void hw_dbus_account_send_fd (HwDBusAccount *self);
/* The peer says that it has read all up to @sent, a former value of the account. Counts only where
 * the message bus tells no statistics, because a peer can lie. */
void hw_dbus_account_claim (HwDBusAccount *self, guint64 sent);
/* HW_ERROR_QUOTA_EXCEEDED, with advice. Returns: (transfer full). */
GError *hw_dbus_account_new_error (HwDBusAccount *self);
/* The same for a call that has waited in vain for hw_dbus_account_has_fd_room(). */
GError *hw_dbus_account_new_fd_error (HwDBusAccount *self);

/* Waits behind the other waiters of the peer, until there is room for @first_bytes. @since_us: when
 * the wait began; 0: now. */
void hw_dbus_waiter_wait (HwDBusWaiter *self,
                          HwDBusAccount *account,
                          gsize first_bytes,
                          gint64 since_us);
/* Idempotent. */
void hw_dbus_waiter_cancel (HwDBusWaiter *self);

G_END_DECLS
