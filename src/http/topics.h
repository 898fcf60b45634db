/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Publishes requests whose topic is in the URL and whose body is the data, such as webhooks. */
#pragma once

#include "http/request.h"

G_BEGIN_DECLS

/* Serves `/bus/{bus}/topics/{topic}`: publishes an arbitrary body as the data of one event. */
void hw_http_topics_handle (HwHttpRequest *request);

G_END_DECLS
