/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "access/caller.h"
#include "dbus/departures.h"
#include "dbus/meter.h"
#include "engine/event/presence.h"

G_BEGIN_DECLS

/* The pending publishes of a peer may have HW_DBUS_BACKLOG_BYTES too. Each beyond the first
 * HW_DBUS_BACKLOG_CALLS also counts for the memory that an empty one takes. */
#define HW_DBUS_BACKLOG_CALLS    1024
#define HW_DBUS_BACKLOG_OVERHEAD 2048

#define HW_DBUS_TYPE_PEERS (hw_dbus_peers_get_type ())
G_DECLARE_FINAL_TYPE (HwDBusPeers, hw_dbus_peers, HW_DBUS, PEERS, GObject)

/* The things that a peer can have waiting here. */
typedef enum
{
  HW_DBUS_CHARGE_SUBSCRIPTION,
  HW_DBUS_CHARGE_HANDLER,
  HW_DBUS_CHARGE_CALL,    /* waits for its answer */
  HW_DBUS_CHARGE_PUBLISH, /* waits for its turn */
  HW_DBUS_CHARGE_PUBLISHER,
  HW_DBUS_CHARGE_SHORTCUT, /* a publisher with `as-calls`, which does not keep headwayd running */
  HW_DBUS_CHARGE_WORKER,   /* its jobs come back when it leaves */
  HW_DBUS_CHARGE_WATCHER,  /* it gets PropertiesChanged */
  HW_DBUS_CHARGE_MONITOR,
  HW_DBUS_CHARGE_SEARCH, /* for the listener of a monitor */
  HW_DBUS_N_CHARGES
} HwDBusChargeKind;

/**
 * HwDBusPeer:
 * @name: the unique name of its connection
 * @caller: its uid is HW_UID_NOBODY until the message bus has told the user; without a principal
 *   the process might be a sandboxed one, and its calls are to be refused
 * @account: the answers that the peer has not been seen to read
 *
 * A connection that has called us, until it leaves the message bus. Reference-counted.
 */
typedef struct
{
  char *name; /* owned */
  HwCaller caller;
  HwDBusAccount account;
  guint counts[HW_DBUS_N_CHARGES];
  guint64 publish_bytes;
  GQueue charges;    /* HwDBusCharge (borrowed) */
  GQueue promises;   /* HwDBusPromise (borrowed) */
  gboolean is_known; /* `caller` is complete */
  gboolean has_left;
  HwPresence *presence; /* owned, nullable */
  /* Its publishers with `as-calls` (borrowed). Their lines are read before each of its calls, which
   * could otherwise overtake them. */
  GQueue shortcuts;
  void (*read_shortcuts) (GQueue *shortcuts);

  /* For HwDBusPeers alone. */
  HwDBusPeers *peers; /* borrowed, nullable: outlives the peer's time in it */
  HwDBusQueue queue;
  HwDBusStay stay;
  gboolean is_leaving; /* its connection is gone, but some of its calls still wait */
  GArray *refused;     /* owned: guint32: serials of calls that are to be refused */
  HwDBusWaiter held_waiter;
  HwDBusWaiter refused_waiter;
} HwDBusPeer;

typedef struct _HwDBusCharge HwDBusCharge;

/**
 * HwDBusCharge:
 * @peer_left: (nullable): the peer has left the message bus, and the charge is released already
 *
 * Something that a peer has waiting here. Embedded in the thing itself.
 */
struct _HwDBusCharge
{
  HwDBusPeer *peer; /* owned, NULL while nothing is charged */
  HwDBusChargeKind kind;
  guint64 bytes;
  GList link;
  void (*peer_left) (HwDBusCharge *self);
};

HwDBusPeer *hw_dbus_peer_new (const char *name);
HwDBusPeer *hw_dbus_peer_ref (HwDBusPeer *self);
void hw_dbus_peer_unref (HwDBusPeer *self);
/* Releases all charges, and calls their @peer_left. */
void hw_dbus_peer_leave (HwDBusPeer *self);

/* Returns: (transfer full): what the transient values of the peer end with. */
HwPresence *hw_dbus_peer_ref_presence (HwDBusPeer *self);

/* The serial to answer @message by; 0 if its sender expects no answer. */
guint32 hw_dbus_peer_get_serial (GDBusMessage *message);

/**
 * hw_dbus_peer_answer:
 * @serial: from hw_dbus_peer_get_serial()
 * @error_name: (nullable): the D-Bus name of an error, whose text is in @body
 * @body: (transfer floating) (nullable): a tuple
 * @fds: (nullable)
 *
 * Answers a call of the peer, and charges its account for the answer.
 */
void hw_dbus_peer_answer (HwDBusPeer *self,
                          HwDBusConnection *connection,
                          guint32 serial,
                          const char *error_name,
                          GVariant *body,
                          GUnixFDList *fds);

/* Sends a signal to the peer alone, and counts it as an unread reply. @body: (transfer floating).
 * Returns: FALSE if the peer has no room for it. */
gboolean hw_dbus_peer_emit (
  HwDBusPeer *self, const char *path, const char *interface, const char *member, GVariant *body);

/* Reports to the journal and the metrics that the peer has reached a limit that the engine does not
 * report itself. */
void hw_dbus_peer_report (HwDBusPeer *self, const GError *error);

/* @bytes: for HW_DBUS_CHARGE_PUBLISH. HW_ERROR_QUOTA_EXCEEDED if the peer has enough. */
gboolean hw_dbus_charge_take (HwDBusCharge *self,
                              HwDBusPeer *peer,
                              HwDBusChargeKind kind,
                              guint64 bytes,
                              void (*peer_left) (HwDBusCharge *self),
                              GError **error);
/* Idempotent. */
void hw_dbus_charge_release (HwDBusCharge *self);

/* Handles a call of @peer. @message: (transfer full). */
typedef void (*HwDBusHandle) (HwDBusPeer *peer, GDBusMessage *message, gpointer user_data);

/**
 * HwDBusPeers:
 *
 * The peers by name. At the first call of a connection, HwDBusPeers asks the message bus for its
 * process, looks for the name of that, and watches the connection until it leaves.
 *
 * @handle gets the calls of a peer in the order in which they were sent, each in its turn
 * (HwDBusBacklog). They are held until the peer is known, behind peers that left before it came
 * (HwDBusDepartures), and while it leaves too much unread (HwDBusMeter). Those of a peer that has
 * left still come, under the name that hw_identity_of_ended() gives if it left too soon.
 */
HwDBusPeers *hw_dbus_peers_new (HwDBusConnection *connection,
                                gboolean is_session,
                                HwPrincipalTable *principals,
                                HwSecurityMonitor *security,
                                HwDBusHandle handle,
                                gpointer user_data);

/* Returns: (transfer none): the peer with the unique @name, which is identified unless it has
 * called before. Later it either `is_known` or `has_left`. */
HwDBusPeer *hw_dbus_peers_ensure (HwDBusPeers *self, const char *name);

/* Takes calls from now on. */
void hw_dbus_peers_open (HwDBusPeers *self);

/* TRUE if no peer has anything here. */
gboolean hw_dbus_peers_is_idle (HwDBusPeers *self);
/* Whether a peer has a call or a publish that waits for its turn. */
gboolean hw_dbus_peers_has_calls (HwDBusPeers *self);
/* Whether a call waits for nothing but its turn. */
gboolean hw_dbus_peers_has_backlog (HwDBusPeers *self);
/* Returns: (nullable): the peer with the most waiting calls, if those are many. */
const HwDBusPeer *hw_dbus_peers_find_flooder (HwDBusPeers *self);
guint hw_dbus_peers_get_size (HwDBusPeers *self);

/* Refuses the calls that wait until their peer reads. */
void hw_dbus_peers_end_held (HwDBusPeers *self);

/* Takes no further calls, and forgets all peers as if they had left. */
void hw_dbus_peers_clear (HwDBusPeers *self);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwDBusPeer, hw_dbus_peer_unref)

G_END_DECLS
