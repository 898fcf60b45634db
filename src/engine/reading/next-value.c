/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/reading/next-value.h"

#include <string.h>

HwEvent *
hw_next_value_find (HwValues *values, const HwFilter *filter, guint64 after)
{
  gboolean is_exact = filter->patterns[0] != NULL;
  HwEvent *next = NULL;

  for (guint i = 0; is_exact && filter->patterns[i] != NULL; i++)
    is_exact = strchr (filter->patterns[i], '*') == NULL;
  if (!is_exact)
    return hw_values_next (values, after);
  for (guint i = 0; filter->patterns[i] != NULL; i++)
    {
      HwEvent *value = hw_values_get (values, filter->patterns[i]);

      if (value != NULL && value->id > after && (next == NULL || value->id < next->id))
        next = value;
    }
  return next;
}
