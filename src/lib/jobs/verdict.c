/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/jobs/verdict.h"

#include <glib/gi18n-lib.h>

gboolean
hw_verdict_check (GVariant *reply, GError **error)
{
  const char *verdict = "", *message = "";
  gboolean is_group = FALSE;
  HeadwayError code = HEADWAY_ERROR_FAILED;

  g_variant_lookup (reply, "verdict", "&s", &verdict);
  if (g_str_equal (verdict, "done"))
    return TRUE;
  g_variant_lookup (reply, "message", "&s", &message);
  g_variant_lookup (reply, "group-replaced", "b", &is_group);
  if (*verdict == '\0')
    code = HEADWAY_ERROR_NOT_SUPPORTED;
  else if (g_str_equal (verdict, "replaced"))
    code = is_group ? HEADWAY_ERROR_NO_SUCH_GROUP : HEADWAY_ERROR_CLOSED;
  g_set_error_literal (error, HEADWAY_ERROR, code,
                       *message != '\0'
                         ? message
                         : _ ("headwayd is too old to tell whether all jobs are done"));
  return FALSE;
}
