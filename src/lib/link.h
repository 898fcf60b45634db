/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <gio/gio.h>

G_BEGIN_DECLS

/* The subscriptions of one client that have no position yet. Private to placement.c. */
typedef struct
{
  int n_pending; /* atomic: the length of both lists */
  GQueue open;   /* HwPlacement (borrowed) */
  GQueue queued; /* HwPlacement (owned), by deadline */
  guint n_lookups;
  guint n_threads; /* includes those that are cleaning up after their lookup */
  int generation;
} HwPlacements;

/**
 * HwLink:
 *
 * The address of one headwayd, the token for it, and the connection to its message bus. The link
 * is a part of its HeadwayClient. Any thread may use it.
 */
typedef struct
{
  char *uri;        /* owned, nullable */
  char *token_file; /* owned, nullable */
  char *ca_file;    /* owned, nullable */
  guint retry_ms;
  gboolean has_own_retry; /* the application has set `retry_ms` */
  int is_unknown_to_bus;  /* atomic: a client without settings has found no headwayd to start */
  GCancellable *closed;   /* owned: cancelled when the client closes */
  int was_reached;        /* atomic: headwayd has answered a request */
  gboolean is_from_environment; /* `uri` is that of HEADWAY_ADDRESS */
  HwPlacements placements;

  GMutex lock;                /* guards the members below */
  char *token;                /* owned, nullable */
  guint scheduled_duplicates; /* see HeadwayClient:scheduled-duplicates */
  guint scheduled_twins;
  gint64 token_expires_at;     /* see HeadwayClient:token-expires-at */
  GHashTable *advice;          /* owned: the set of the warnings that advice.h has given */
  GDBusConnection *connection; /* owned, nullable */
  GMainContext *context;       /* owned: gets the signal `closed`; NULL for a given connection */
  int generation;              /* of the process that made the link or its connection */
  GSList *senders;             /* HwSender (borrowed) */
  gboolean was_used;           /* the connection has been handed out */
} HwLink;

/* Gives up after @patience_us without an answer, at first counted from @start_us. */
typedef void (*HwSenderFunc) (gpointer object, gint64 start_us, gint64 patience_us);

/* An object whose pending output the client's close() waits for. It is a part of that object. */
typedef struct
{
  GWeakRef object;
  HwSenderFunc flush;
} HwSender;

void hw_link_init (HwLink *self);
/* Takes HEADWAY_ADDRESS and HEADWAY_TOKEN, unless the application has chosen a headwayd. */
void hw_link_read_environment (HwLink *self);
/* Idempotent. */
void hw_link_close (HwLink *self);
void hw_link_clear (HwLink *self);

void hw_link_add_sender (HwLink *self, HwSender *sender, gpointer object, HwSenderFunc flush);
void hw_link_remove_sender (HwLink *self, HwSender *sender);
void hw_link_flush_senders (HwLink *self, gint64 start_us, gint64 patience_us);

/* Returns: `retry_ms`, or less if nothing shows that headwayd is installed. */
guint hw_link_get_retry_ms (HwLink *self);
gboolean hw_link_is_http (HwLink *self);
/* Fails with HEADWAY_ERROR_CLOSED once the client is closed. */
gboolean hw_link_check (HwLink *self, GError **error);
/* Returns: (transfer full). The first call waits for the greeting of the message bus. */
GDBusConnection *hw_link_connect (HwLink *self, GCancellable *cancellable, GError **error);
/* Whether hw_link_connect() replaces a connection that has closed; see base/reconnect.h. */
gboolean hw_link_reconnects (HwLink *self);
/* Returns: (transfer full): the token of this moment; "" if there is none. */
char *hw_link_dup_token (HwLink *self, GError **error);

G_END_DECLS
