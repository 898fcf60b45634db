/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Appends the answer of ListMetrics, of HW_METRICS_TYPE, as Prometheus text 0.0.4. Names that
 * Prometheus forbids and values that are not finite are left out. */
#define HW_METRICS_TYPE "a(sa{ss}d)"
void hw_metrics_text_append (GString *text, GVariant *metrics);

G_END_DECLS
