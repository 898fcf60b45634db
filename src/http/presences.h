/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/event/batch.h"
#include "http/request.h"

G_BEGIN_DECLS

/* Serves `/presences/{name}`. */
void hw_http_presences_handle (HwHttpRequest *request);

/* Ties the transient values in @batch to the presence that the parameter `presence` of @request
 * names, if it has that parameter. */
gboolean hw_http_presences_apply (HwHttpRequest *request, HwBatch *batch, GError **error);

G_END_DECLS
