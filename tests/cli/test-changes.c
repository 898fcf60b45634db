/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/changes.h"

#define JOB(id, group, state) "{'id': <@t " #id ">, 'group': <'" group "'>, 'state': <'" state "'>}"

/* @after: (nullable). */
static guint64
count_ids (gboolean is_retry, const char *before, const char *after, guint64 n_changed)
{
  g_autoptr (GVariant) first = g_variant_ref_sink (g_variant_new_parsed (before));
  g_autoptr (GVariant) second =
    after != NULL ? g_variant_ref_sink (g_variant_new_parsed (after)) : NULL;

  return hw_cli_change_count_ids (&(HwCliChange){ .is_retry = is_retry,
                                                  .before = first,
                                                  .after = second },
                                  n_changed);
}

static void
test_failed_after_the_list (void)
{
  const char *before =
    "[" JOB (1, "a", "failed") "," JOB (1, "b", "failed") "," JOB (2, "a", "running") "]";

  g_assert_cmpuint (count_ids (TRUE, before, NULL, 2), ==, 1);
  g_assert_cmpuint (count_ids (TRUE, before, NULL, 3), ==, 2);
}

static void
test_done_after_the_list (void)
{
  const char *before = "[" JOB (1, "a", "running") "," JOB (1, "b", "waiting") "]";
  const char *after = "[" JOB (1, "a", "done") "," JOB (1, "b", "cancelled") "]";

  g_assert_cmpuint (count_ids (FALSE, before, after, 1), ==, 1);
}

/* As when the caller has only the permission `track`. */
static void
test_failed_job_passed_over (void)
{
  const char *before =
    "[" JOB (1, "a", "failed") "," JOB (2, "a", "waiting") "," JOB (2, "b", "waiting") "]";
  const char *after =
    "[" JOB (1, "a", "failed") "," JOB (2, "a", "cancelled") "," JOB (2, "b", "cancelled") "]";

  g_assert_cmpuint (count_ids (FALSE, before, after, 2), ==, 1);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/cli/changes/failed-after-the-list", test_failed_after_the_list);
  g_test_add_func ("/cli/changes/done-after-the-list", test_done_after_the_list);
  g_test_add_func ("/cli/changes/failed-job-passed-over", test_failed_job_passed_over);
  return g_test_run ();
}
