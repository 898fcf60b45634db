/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Requests and replies as GVariant, so that another process can serve a request. Fields go by name
 * and errors by their word, which stay the same from one version to the next. */
#pragma once

#include "base/operations.h"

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

G_END_DECLS
