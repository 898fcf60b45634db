/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/names.h"
#include "lib/pump.h"

G_BEGIN_DECLS

/* headwayd answers Receive after 20 s, and a handler may hold a publish for a minute. */
#define HW_CALL_TIMEOUT_MS 70000

/**
 * HwRemote:
 *
 * headwayd on the message bus, as one object of the library sees it. The remote is a part of that
 * object. All zeros is a closed remote. Callbacks run in the pump, and never after
 * hw_remote_close().
 */
typedef struct
{
  HwPump *pump;       /* borrowed, outlives self */
  const char *bus;    /* borrowed, outlives self; nullable */
  const char *group;  /* borrowed, outlives self; nullable: calls go to this group of the bus */
  gpointer user_data; /* of all callbacks */
  GDBusConnection *connection; /* owned */
  GCancellable *cancellable;   /* owned */
  gboolean may_start;          /* the message bus may start headwayd for a call */
  gboolean is_blocking;        /* see HwCall */
  int timeout_ms;

  /* The subscription or registration that headwayd has made for the caller. */
  char *daemon; /* owned, nullable: unique name of that headwayd */
  char *object; /* owned, nullable: path */

  /* hw_remote_watch() sets these. */
  char *new_owner;        /* owned: of the name; "": it has none; NULL: no change */
  gboolean is_gone;       /* the message bus has ended */
  int hangup_fd;          /* owned while there is its source */
  GSource *hangup_source; /* owned, nullable */
  GSList *listeners;      /* owned: of hw_remote_listen() */
} HwRemote;

gboolean hw_remote_open (
  HwRemote *self, HwPump *pump, const char *bus, gpointer user_data, GError **error);
/* Idempotent. */
void hw_remote_close (HwRemote *self);
/* Hears a signal. @sender, @arg0: (nullable). @rule: (nullable): the match rule; signals to this
 * connection alone need none. */
void hw_remote_listen (HwRemote *self,
                       const char *sender,
                       const char *path,
                       const char *signal,
                       const char *arg0,
                       const char *rule,
                       GDBusSignalCallback callback,
                       gpointer user_data);
/* Hears NameOwnerChanged for @name. */
void hw_remote_listen_for_owner (HwRemote *self,
                                 const char *name,
                                 GDBusSignalCallback callback,
                                 gpointer user_data);
/* Wakes the pump when @name changes its owner, and when the message bus ends. */
void hw_remote_watch (HwRemote *self, const char *name);

/* Calls headwayd. @interface chooses the object: the manager, the bus, or `object`.
 * @parameters: (transfer floating) (nullable). @callback: NULL asks for no reply. */
void hw_remote_call (HwRemote *self,
                     const char *interface,
                     const char *method,
                     GVariant *parameters,
                     GAsyncReadyCallback callback);
/* Returns: (transfer full): the reply, a tuple of @signature. */
GVariant *hw_remote_finish (HwRemote *self,
                            GAsyncResult *result,
                            const char *signature,
                            GError **error);
/* The same for a reply that begins with a new object. Sets `daemon` and `object`. */
GVariant *hw_remote_finish_object (HwRemote *self,
                                   GAsyncResult *result,
                                   const char *signature,
                                   GError **error);
/* Returns: the descriptor of the reply, or -1. */
int hw_remote_finish_fd (HwRemote *self, GAsyncResult *result, GError **error);
/* Waits up to 1 s while *@is_calling, for a call that makes an object. Without its reply nobody
 * could end that object. */
void hw_remote_await_object (HwRemote *self, const gboolean *is_calling);
/* Fails with HEADWAY_ERROR_NOT_SUPPORTED if the connection passes no descriptors. */
gboolean hw_remote_check_fds (HwRemote *self, GError **error);

G_END_DECLS
