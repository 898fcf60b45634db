/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Requests and replies as GVariant, so that another process can serve a request. Fields go by name
 * and errors by their word, which stay the same from one version to the next. */
#pragma once

#include "base/operations.h"
#include "engine/event/batch.h"
#include "engine/log/log.h"
#include "engine/rights.h"

G_BEGIN_DECLS

/* The operation, the group, the connection, and the fields that were given. */
#define HW_REQUEST_TYPE "(smsmsa{sv})"

/* The fields, or the word, the message and the details of an error. */
#define HW_REPLY_TYPE "(a{sv}m(ss(xxxxxb)))"

/* Returns: (transfer floating). */
GVariant *hw_request_serialize (const HwRequest *self);
/* @self: all zeros, and to be cleared also after FALSE. Its strings are borrowed from @value. */
gboolean hw_request_deserialize (HwRequest *self, GVariant *value, GError **error);

/* @self, @error: as for HwReplyFunc. Returns: (transfer floating). */
GVariant *hw_reply_serialize (const HwReply *self, HwOperationId operation, const GError *error);
/* Passes the reply or the error in @value to @func. A reply that cannot be read is UNAVAILABLE. */
void hw_reply_deserialize (GVariant *value,
                           HwOperationId operation,
                           HwPrincipalTable *principals,
                           HwReplyFunc func,
                           gpointer user_data);

/* The account, `may_all`, the principal, the name, the owner, the id of the token, and for each
 * verb the permitted topics. */
#define HW_CALLER_TYPE "(ubsssta(bas))"

/* Describes @self to the leader of @log, where other rules apply. @principal: what it publishes as
 * there. Returns: (transfer floating). */
GVariant *hw_caller_export (const HwCaller *self,
                            const HwPrincipal *principal,
                            const HwRights *rights,
                            const HwLog *log,
                            const char *node);
/* Gives @self a principal and a standing, both (transfer full). */
void hw_caller_import (HwCaller *self, GVariant *value, HwPrincipalTable *principals);

/* The time, the period, `replaces`, the key and the event. */
#define HW_SCHEDULED_BATCH_TYPE "(xxbmss)"
/* With the expression and the zone besides. An older leader refuses this type. */
#define HW_CALENDAR_BATCH_TYPE "(xxbmssss)"

/* Returns: (transfer floating). */
GVariant *hw_scheduled_batch_serialize (const HwBatch *self);
/* Fills the empty batch @self. FALSE with INVALID_DATA. */
gboolean hw_scheduled_batch_deserialize (HwBatch *self,
                                         GVariant *value,
                                         HwPrincipalTable *principals,
                                         GError **error);

G_END_DECLS
