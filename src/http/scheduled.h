/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "http/request.h"

G_BEGIN_DECLS

/* Serves `/bus/{bus}/scheduled`: lists and cancels the events that wait for their time. */
void hw_http_scheduled_handle (HwHttpRequest *request);

G_END_DECLS
