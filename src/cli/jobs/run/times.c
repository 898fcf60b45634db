/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/times.h"

#include <fcntl.h>

#define IDS_PER_FILE 4096

static char *
dup_name (guint64 id)
{
  return g_strconcat (HW_RUN_TIMES_PREFIX, HW_CLI_NUMBER (id - id % IDS_PER_FILE), NULL);
}

void
hw_run_times_save (const HwRunJob *job, HwRunTimes times)
{
  g_autofree char *folder = g_path_get_dirname (job->record);
  g_autofree char *name = dup_name (job->row.id);

  hw_run_record_write (folder, name, O_CREAT, job->row.id % IDS_PER_FILE * sizeof times, &times,
                       sizeof times, NULL);
}

HwRunTimes
hw_run_times_load (const HwRunQueue *queue, guint64 id)
{
  g_autofree char *name = dup_name (id);
  HwRunTimes times;
  gssize n = hw_run_record_read (queue->folder, name, id % IDS_PER_FILE * sizeof times, &times,
                                 sizeof times, NULL);

  return n == sizeof times ? times : (HwRunTimes){ 0 };
}
