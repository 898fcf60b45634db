/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/consumers.h"
#include "http/request.h"

G_BEGIN_DECLS

/* Serves `/bus/{bus}/groups` and the paths below it. */
void hw_http_groups_handle (HwHttpRequest *request);

/* Appends the counters as members of an object, each with a leading comma. */
void hw_http_groups_append_counts (GString *json, const HwGroupCounts *counts);

G_END_DECLS
