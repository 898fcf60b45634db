/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "http/request.h"

G_BEGIN_DECLS

/* Serves `/bus/{bus}/events`: GET and HEAD for the stream, POST to publish, OPTIONS. */
void hw_http_events_handle (HwHttpRequest *request);

/* Tells an EventSource by `closed` why it gets no stream now. Returns: FALSE, without an answer,
 * if the request is for no stream under `/bus/`. @message: (nullable): names the limit. */
gboolean hw_http_events_tell_closed (HwHttpRequest *request,
                                     HwClosedReason reason,
                                     const char *message);

G_END_DECLS
