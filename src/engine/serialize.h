/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Converts requests and replies to GVariant and back, so that another process can serve a request.
 * Fields are identified by their names and errors by their words, because those stay the same from
 * one version to the next. */
#pragma once

#include "base/operations.h"
#include "engine/event/batch.h"
#include "engine/log/log.h"
#include "engine/rights.h"

G_BEGIN_DECLS

/* The operation, the group, the connection, and the fields that were given. */
#define HW_REQUEST_TYPE "(smsmsa{sv})"

/* The fields of a successful reply, or else the word, the message and the details of an error. */
#define HW_REPLY_TYPE "(a{sv}m(ss(xxxxxb)))"

/* Returns: (transfer floating). */
GVariant *hw_request_serialize (const HwRequest *self);
/* @self must be all zeros, and has to be cleared even if this fails. Its strings are borrowed from
 * @value. */
gboolean hw_request_deserialize (HwRequest *self, GVariant *value, GError **error);

/* @self, @error: as for HwReplyFunc. Returns: (transfer floating). */
GVariant *hw_reply_serialize (const HwReply *self, HwOperationId operation, const GError *error);
/* Passes the reply or the error in @value to @func. A reply that cannot be read becomes the error
 * UNAVAILABLE. */
void hw_reply_deserialize (GVariant *value,
                           HwOperationId operation,
                           HwPrincipalTable *principals,
                           HwReplyFunc func,
                           gpointer user_data);

/* The account, `may_all`, the principal, the name, the owner, the id of the token, and for each
 * verb the permitted topics. */
#define HW_CALLER_TYPE "(ubsssta(bas))"

/* Describes @self, including its permissions on the bus, to the leader of @log, whose machine has
 * other access rules. @principal: the principal that the caller publishes as on that bus. Returns:
 * (transfer floating). */
GVariant *hw_caller_export (const HwCaller *self,
                            const HwPrincipal *principal,
                            const HwRights *rights,
                            const HwLog *log,
                            const char *node);
/* Fills @self from the result of hw_caller_export(). Its principal and its standing are both
 * (transfer full). */
void hw_caller_import (HwCaller *self, GVariant *value, HwPrincipalTable *principals);

/* The time, the period, `replaces`, the key and the event. */
#define HW_SCHEDULED_BATCH_TYPE "(xxbmss)"
/* The same, followed by the cron expression and the time zone. */
#define HW_CALENDAR_BATCH_TYPE "(xxbmssss)"

/* Returns: (transfer floating). */
GVariant *hw_scheduled_batch_serialize (const HwBatch *self);
/* Fills the empty batch @self. FALSE with INVALID_DATA. */
gboolean hw_scheduled_batch_deserialize (HwBatch *self,
                                         GVariant *value,
                                         HwPrincipalTable *principals,
                                         GError **error);

G_END_DECLS
