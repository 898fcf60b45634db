/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Makes the call for an operation of base/operations.h, on the transport that is in use. */
#pragma once

#include "base/operations.h"
#include "lib/methods.h"

G_BEGIN_DECLS

/**
 * hw_method_operation:
 * @group: (nullable)
 * @request: (transfer floating) (nullable): an `a{sv}` with the fields of the request
 *
 * The result is an `a{sv}` with the fields of the reply. The form of its events depends on the
 * transport, so read them with hw_received_from_result(). If the reply has the string `next`, the
 * call fetches further pages up to the last one or to the `limit` of the request, and the result is
 * an `aa{sv}` of all pages.
 */
HwCall *hw_method_operation (HwOperationId operation,
                             const char *bus,
                             const char *group,
                             GVariant *request);

/* Whether @call asks for jobs with the option `json`. */
gboolean hw_call_lists_json (const HwCall *call);
/* Makes @call ask for another operation, with the same request. */
void hw_call_set_operation (HwCall *call, HwOperationId operation);
/* @request: (transfer floating). */
void hw_call_set_request (HwCall *call, GVariant *request);
/* Adds @page, (transfer full), to the pages of @call, which become its result after the last one. A
 * call with a `take_reply` of its own has to call this itself. Returns: whether @call now asks for
 * the next page. */
gboolean hw_call_add_page (HwCall *call, GVariant *page);
/* Makes the call that ends the waiting takes of this connection. It exists only on D-Bus. */
HwCall *hw_method_cancel_take (const char *bus, const char *group);

/* Checks the `a{sv}` @dict as headwayd would. @fields: the `request` table of an operation, because
 * the values are parsed into an HwRequest. */
gboolean hw_operation_check (const HwField *fields, GVariant *dict, GError **error);

/* These read a field of the @result, (transfer full), of an operation, which is NULL if the call
 * has failed. hw_result_get_field() returns (transfer full) (nullable). hw_result_to_count()
 * returns the field `count`, whose width depends on the operation, or else 0. */
GVariant *hw_result_get_field (GVariant *result, const char *key);
guint64 hw_result_to_count (GVariant *result);

G_END_DECLS
