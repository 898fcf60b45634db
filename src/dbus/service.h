/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/door.h"

G_BEGIN_DECLS

/* Returns: (transfer full) (nullable): a link to the live page for @caller. */
typedef char *(*HwOpenPage) (const HwCaller *caller, gpointer user_data, GError **error);

/**
 * HwDBusServiceInfo:
 * @version: of headwayd
 * @capabilities: (nullable): the features of GET /capabilities
 * @http_uris: (nullable): where headwayd listens
 * @http_token_file: (nullable): NULL where no token is asked for
 * @is_session: whether callers of the same user may name principals
 * @open_page: (nullable): NULL without HTTP
 * @user_data: for @open_page; outlives the service
 *
 * The properties of the Manager. Copied.
 */
typedef struct
{
  const char *version;
  const char *const *capabilities;
  const char *const *http_uris;
  const char *http_token_file;
  gboolean is_session;
  HwOpenPage open_page;
  gpointer user_data;
} HwDBusServiceInfo;

#define HW_DBUS_TYPE_SERVICE (hw_dbus_service_get_type ())
G_DECLARE_FINAL_TYPE (HwDBusService, hw_dbus_service, HW_DBUS, SERVICE, GObject)

/**
 * HwDBusService:
 *
 * Headway on a message bus: the Manager, and an object for each bus of @engine as it comes and
 * goes. The service does not own the name. The daemon requests the name after
 * hw_dbus_service_export().
 */
HwDBusService *hw_dbus_service_new (HwDBusConnection *connection,
                                    HwEngine *engine,
                                    HwStreamHub *hub,
                                    HwTokens *tokens,
                                    const HwDBusServiceInfo *info);

/* Exports all objects, once. */
void hw_dbus_service_export (HwDBusService *self);

/* @uris: (nullable): copied. */
void hw_dbus_service_set_http_uris (HwDBusService *self, const char *const *uris);

/* TRUE while nobody has a subscription or a pending call here. */
gboolean hw_dbus_service_is_idle (HwDBusService *self);

/* The number of method calls since the start. */
guint64 hw_dbus_service_get_n_calls (HwDBusService *self);

/* Whether calls wait here that have not been handled, or publishes that have not been decided. */
gboolean hw_dbus_service_has_calls (HwDBusService *self);

/* Whether calls wait for nothing but their turn. */
gboolean hw_dbus_service_has_backlog (HwDBusService *self);

/* Before each tick of the engine: tells it and the journal who floods the connection. */
void hw_dbus_service_tick (HwDBusService *self);

/* From now on, calls that begin something new get Unavailable. Pending calls of Receive() and
 * Fetch() get what there is, else Closed. Subscriptions can still be read out, without waiting.
 * Idempotent. */
void hw_dbus_service_shut_down (HwDBusService *self);

/* Open publishers (OpenPublisher()). After a shut-down these still have answers to write. */
guint hw_dbus_service_get_n_publishers (HwDBusService *self);
/* For tests, which have an object of their own. (transfer none) */
HwDBusDoor *hw_dbus_service_get_door (HwDBusService *self);

G_END_DECLS
