# SPDX-License-Identifier: LGPL-2.1-or-later
run_sources = files(
  'batch.c',
  'command.c',
  'expiry.c',
  'launcher.c',
  'output.c',
  'queue.c',
  'record.c',
  'resume.c',
  'run.c',
  'signals.c',
  'submission.c',
  'task.c',
  'worker.c',
)
