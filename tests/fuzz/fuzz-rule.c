/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fuzz.h"

#include "access/rules.h"
#include "engine/event/topic.h"

#include <string.h>

/* A line gives a right only if it has the words for that right. */

const char *const fuzz_seeds[] = {
  "uid:7 publish plant sensor.* alarm",     "everyone publish,subscribe,manage *",
  "uid:7\tsubscribe,manage  pla*",          "token:wall subscribe plant *.a",
  "unit:sensord.service publish plant # a", NULL,
};

int
LLVMFuzzerTestOneInput (const uint8_t *data, size_t size)
{
  static const char *const names[] = { "uid:7", NULL };
  g_autofree char *line = g_strndup (size > 0 ? (const char *) data : "", size);
  g_autoptr (HwRules) rules = hw_rules_new (0);
  g_autoptr (GError) error = NULL;
  gboolean is_rule = hw_rules_add (rules, "fuzz", line, &error);

  g_assert_true (is_rule == (error == NULL));
  for (guint verb = 0; verb < HW_N_VERBS; verb++)
    {
      HwReach reach;

      hw_rules_decide (rules, names, verb, "plant", &reach);
      if (!reach.is_all && reach.patterns == NULL)
        continue;
      g_assert_true (is_rule && (strstr (line, hw_verb_names[verb]) != NULL ||
                                 ((verb == HW_VERB_WORK || verb == HW_VERB_TRACK) &&
                                  strstr (line, "manage") != NULL)));
      g_assert_true (strstr (line, "uid:7") != NULL || strstr (line, "everyone") != NULL);
      g_assert_true (strstr (line, "plant") != NULL || strchr (line, '*') != NULL);
      for (char **pattern = reach.patterns; pattern != NULL && *pattern != NULL; pattern++)
        g_assert_true (strstr (line, *pattern) != NULL &&
                       hw_pattern_check (*pattern, strlen (*pattern), NULL));
      g_strfreev (reach.patterns);
    }
  return 0;
}
