# SPDX-License-Identifier: LGPL-2.1-or-later
lib_jobs_public_sources = files(
  'client-groups.c',
  'client-jobs.c',
  'client-schedule.c',
  'job.c',
  'verdict.c',
  'worker.c',
)
lib_jobs_private_sources = files(
  'leases.c',
  'operations.c',
  'stop-signals.c',
)
