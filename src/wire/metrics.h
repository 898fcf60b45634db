/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/watch/metrics.h"

G_BEGIN_DECLS

/* The metrics of the daemon, as text for `GET /metrics` and GetMetrics(), and as a list for
 * ListMetrics(): the same series in the same order. @more: (nullable) (element-type
 * HwMetricSample): follows those of @metrics. */

#define HW_METRICS_TEXT_TYPE "text/plain; version=0.0.4; charset=utf-8"

/* Appends @metrics in the text format of Prometheus, version 0.0.4. */
void hw_metrics_append_text (const HwMetrics *metrics, const GArray *more, GString *text);

/* Returns: (transfer floating): `a(sa{ss}d)`: name, labels and value of each series. */
GVariant *hw_metrics_to_variant (const HwMetrics *metrics, const GArray *more);

G_END_DECLS
