/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* A request to cancel or retry jobs by id. headwayd answers only with the number of changed jobs,
 * and an event is a job in each group, so the lists have to show which ids the request has reached.
 * They are the `aa{sv}` of headway_client_list_jobs(). All members are borrowed. */
typedef struct
{
  gboolean is_retry;
  const char *const *states; /* nullable: the states that the request was limited to */
  GVariant *before;          /* nullable: the jobs of the ids before the request, in any state */
  GVariant *after;           /* nullable: the same jobs after it */
} HwCliChange;

/* Returns: the number of ids among the @n_changed jobs that the request has changed. */
guint64 hw_cli_change_count_ids (const HwCliChange *self, guint64 n_changed);

/* Reports on standard error the jobs in an unsuitable state, of the ids that were not changed. */
void hw_cli_change_say_unchanged (const HwCliChange *self);

G_END_DECLS
