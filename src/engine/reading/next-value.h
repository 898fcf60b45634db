/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/log/values.h"
#include "engine/match/filter.h"

G_BEGIN_DECLS

/* Like hw_values_next(), but if @filter has only topics without wildcards, this looks them up and
 * so passes over the values of all other topics. The caller must still apply @filter. */
HwEvent *hw_next_value_find (HwValues *values, const HwFilter *filter, guint64 after);

G_END_DECLS
