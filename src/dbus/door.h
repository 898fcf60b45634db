/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "access/tokens.h"
#include "base/error.h"
#include "dbus/callees.h"
#include "dbus/peers.h"
#include "dbus/signals.h"
#include "engine/engine.h"
#include "wire/hub.h"

G_BEGIN_DECLS

/* Errors of D-Bus itself, for calls that no method of ours can answer. */
#define HW_DBUS_INVALID_ARGS   "org.freedesktop.DBus.Error.InvalidArgs"
#define HW_DBUS_UNKNOWN_METHOD "org.freedesktop.DBus.Error.UnknownMethod"

/* Returns: (transfer full) (nullable): the name of the bus at or above @path. */
char *hw_dbus_path_find_bus (const char *path);
/* Returns: (transfer full) (nullable): the name of the group at @path. */
char *hw_dbus_path_find_group (const char *path);
/* Returns: (transfer full) (nullable): the name that @element of a path stands for. */
char *hw_dbus_path_decode (const char *element);

typedef struct _HwDBusDoor HwDBusDoor;
typedef struct _HwDBusInterface HwDBusInterface;
typedef struct _HwDBusWatches HwDBusWatches;

/**
 * HwDBusObject:
 * @path: (nullable): its object path, NULL until hw_dbus_door_add()
 *
 * An object on the message bus. The structures of bus.c, handler.c, service.c and subscription.c
 * begin with it. Reference-counted: the door holds a reference while the object is exported.
 */
typedef struct
{
  const HwDBusInterface *interface;
  HwDBusDoor *door; /* owned */
  char *path;       /* owned, nullable */
} HwDBusObject;

/**
 * HwDBusCall:
 * @object: (nullable): NULL where a standard interface is called at a path without an object
 * @arguments: a tuple of the types that the interface declares
 *
 * A method call that is being handled. The answer frees it. A method that answers later, and needs
 * @arguments no longer after it has returned, sets them to NULL so that they can be freed.
 */
typedef struct
{
  HwDBusDoor *door;      /* owned */
  HwDBusPeer *peer;      /* owned */
  HwDBusObject *object;  /* owned, nullable */
  GDBusMessage *message; /* owned */
  GVariant *arguments;   /* borrowed from `message`, nullable where there are none */
} HwDBusCall;

/* Answers @call, (transfer full), now or later. */
typedef void (*HwDBusHandler) (HwDBusCall *call);

/**
 * HwDBusMethod:
 * @bytes_max: that the arguments may have; 0: 1 MiB
 * @begins: whether the method begins something new, so that it is refused once headwayd stops
 * @is_early: whether it may be called before there is an object; `call->object` is NULL then
 * @only_reads: whether `may_read` of its interface is enough to call it
 */
typedef struct
{
  const char *name;
  HwDBusHandler handle;
  gsize bytes_max;
  gboolean begins;
  gboolean is_early;
  gboolean only_reads;
} HwDBusMethod;

/**
 * HwDBusInterface:
 * @info: from gdbus-codegen
 * @methods: ended by an entry without a name, which handles any methods that are not listed
 * @check_caller: (nullable): sets @error if @peer may not call and read @object; NULL: all peers
 * may
 * @may_read: (nullable): whether @peer may read @object, even if @check_caller would refuse it
 * @load: (nullable): prepares the object of @call for @add_properties and then calls @then,
 *   or answers the call with an error
 * @add_properties: adds `{sv}` for each property, in the order of the XML
 * @may_watch: (nullable): whether @peer may still read the object at @path, which last had
 *   @properties and may be gone; NULL: the interface announces no changes
 * @fingerprint: (nullable): a cheap number that changes with the announced properties
 * @poll: (nullable): for an interface with @load: calls hw_dbus_watches_update(), now or later;
 *   FALSE if the last answer lacked the object
 * @final_state: (nullable): the value that is announced for `State` when an object is gone for good
 * @properties_bytes_max: for objects that can be watched before they exist: what such a watch is
 *   charged for their properties
 * @stop: (nullable): answers what waits, because headwayd stops
 * @clear: frees the members of an object
 * @is_managed: whether the ObjectManager tells of the objects
 *
 * Everything that the objects of one interface have in common.
 */
struct _HwDBusInterface
{
  const GDBusInterfaceInfo *info;
  const HwDBusMethod *methods;
  gboolean (*check_caller) (HwDBusObject *object, const HwDBusPeer *peer, GError **error);
  gboolean (*may_read) (HwDBusObject *object, const HwDBusPeer *peer);
  void (*load) (HwDBusCall *call, HwDBusHandler then);
  void (*add_properties) (HwDBusObject *object, GVariantBuilder *properties);
  gboolean (*may_watch) (HwDBusDoor *door,
                         const HwDBusPeer *peer,
                         const char *path,
                         GVariant *properties);
  guint64 (*fingerprint) (HwDBusObject *object);
  gboolean (*poll) (HwDBusObject *object);
  const char *final_state;
  gsize properties_bytes_max;
  void (*stop) (HwDBusObject *object);
  void (*clear) (HwDBusObject *object);
  gboolean is_managed;
};

/**
 * HwDBusDoor:
 * @publishers: the sockets of OpenPublisher(), of dbus/publisher (owned)
 * @takes: the calls of Take() that wait, of dbus/operations (owned)
 * @find_object: (nullable): makes an object for a path that is not in @objects; see
 *   hw_dbus_door_lookup()
 * @watches: (nullable): borrowed from the service, and NULL once that is gone
 * @is_shut_down: methods that begin something are refused
 * @linger_ms: how long an ended subscription stays that nobody reads out
 *
 * The one way from the message bus to our objects, and what these share. HwDBusPeers brings
 * the calls of each sender in order. The door then
 * finds the function for `interface.member`, checks the arguments, and calls it. Reference-counted.
 */
struct _HwDBusDoor
{
  HwDBusConnection *connection; /* owned */
  HwEngine *engine;             /* owned */
  HwStreamHub *hub;             /* owned */
  HwTokens *tokens;             /* owned */
  HwDBusPeers *peers;           /* owned */
  HwCallees *callees;           /* owned */
  GHashTable *methods;          /* owned: `interface.member` (owned) → Method (owned) */
  GHashTable *objects;          /* owned: object path (borrowed) → HwDBusObject (owned) */
  GQueue publishers;
  GQueue takes;
  HwDBusObject *(*find_object) (HwDBusDoor *self, const HwDBusPeer *peer, const char *path);
  HwDBusWatches *watches;
  HwDBusSignalBody last_signal;
  char *machine_id; /* owned, nullable: of dbus/standard */
  guint64 n_calls;  /* since the start, including refused ones */
  gboolean is_open;
  gboolean is_shut_down;
  gboolean is_session;
  guint linger_ms;
};

HwDBusDoor *hw_dbus_door_new (HwDBusConnection *connection,
                              HwEngine *engine,
                              HwStreamHub *hub,
                              HwTokens *tokens,
                              gboolean is_session);
HwDBusDoor *hw_dbus_door_ref (HwDBusDoor *self);
void hw_dbus_door_unref (HwDBusDoor *self);

/* Learns the methods of @info. @interface: (nullable): of the objects that have them; NULL: they
 * can be called at any path. */
void hw_dbus_door_learn (HwDBusDoor *self,
                         const GDBusInterfaceInfo *info,
                         const HwDBusMethod *methods,
                         const HwDBusInterface *interface);
/* Takes calls from now on. */
void hw_dbus_door_open (HwDBusDoor *self);
/* headwayd stops: refuses methods that begin something, and answers pending calls. Idempotent. */
void hw_dbus_door_stop (HwDBusDoor *self);
/* Takes no further calls, and lets go of all peers and objects. Idempotent. */
void hw_dbus_door_close (HwDBusDoor *self);

/* @size: of the structure that begins with the object; the rest of it is zeroed. */
gpointer hw_dbus_object_new (HwDBusDoor *door, const HwDBusInterface *interface, gsize size);
gpointer hw_dbus_object_ref (gpointer object);
void hw_dbus_object_unref (gpointer object);

/* Adds `{sv}` to @dict, whose value is made of @format as by g_variant_new(). */
void hw_dbus_add (GVariantBuilder *dict, const char *key, const char *format, ...);

/* Returns: (transfer full): its properties, an `a{sv}`. */
GVariant *hw_dbus_object_read (HwDBusObject *self);
/* Returns: (transfer floating): its interface and those @properties, an `a{sa{sv}}`. */
GVariant *hw_dbus_object_describe (HwDBusObject *self, GVariant *properties);
/* Whether @peer may read @self. A refusal is reported. */
gboolean hw_dbus_object_check_reader (HwDBusObject *self, const HwDBusPeer *peer, GError **error);

/* Returns: (transfer full) (nullable): NULL also for an object that is hidden from @peer, which is
 * NULL for headwayd itself. */
HwDBusObject *hw_dbus_door_lookup (HwDBusDoor *self, const HwDBusPeer *peer, const char *path);

/* Exports @object at @path, (transfer full). */
void hw_dbus_door_add (HwDBusDoor *self, gpointer object, char *path);
/* Idempotent. */
void hw_dbus_door_remove (HwDBusDoor *self, gpointer object);

/* Counts one socket for @peer in @claim. FALSE with QUOTA_EXCEEDED, which is also reported. */
gboolean hw_dbus_door_claim_socket (HwDBusDoor *self,
                                    HwDBusPeer *peer,
                                    HwClaim *claim,
                                    GError **error);

/* Finds the object and the method of a call that has waited, and calls it. */
void hw_dbus_call_handle (HwDBusCall *self);
/* Whether the caller may know the object at @path. Everybody may know those that are no buses. */
gboolean hw_dbus_call_may_see (const HwDBusCall *self, const char *path);

/* Answers the call and frees it. @value: (transfer floating) (nullable): a tuple. A large one is
 * replaced by an error while the message bus is full of unread answers. */
void hw_dbus_call_return (HwDBusCall *self, GVariant *value);
/* The same, but never replaced: for events, which were taken after asking the meter for room. */
void hw_dbus_call_deliver (HwDBusCall *self, GVariant *value);
/* The same, with one descriptor, (transfer full). */
void hw_dbus_call_return_fd (HwDBusCall *self, int fd);
/* Answers with @error, (transfer full), and frees the call. The message ends in
 * `retry-after-ms=<n>` where the error knows it (decision 14). */
void hw_dbus_call_fail (HwDBusCall *self, GError *error);
/* The same, or answers without arguments if @error is NULL. */
void hw_dbus_call_finish (HwDBusCall *self, GError *error);
/* Returns: (transfer full): the message with which a call of @peer fails. */
char *hw_dbus_door_explain (HwDBusDoor *self, HwDBusPeer *peer, const GError *error);
/* Answers with a new HW_ERROR. */
void hw_dbus_call_refuse (HwDBusCall *self, HwError code, const char *format, ...)
  G_GNUC_PRINTF (3, 4);
/* The same with an error of D-Bus itself, @name, such as HW_DBUS_INVALID_ARGS. */
void hw_dbus_call_reject (HwDBusCall *self, const char *name, const char *format, ...)
  G_GNUC_PRINTF (3, 4);
/* There is no object at the path of the call. */
void hw_dbus_call_reject_path (HwDBusCall *self);
/* The object of the call has no such method. */
void hw_dbus_call_reject_method (HwDBusCall *self);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwDBusObject, hw_dbus_object_unref)
G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwDBusDoor, hw_dbus_door_unref)

G_END_DECLS
