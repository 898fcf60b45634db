# SPDX-License-Identifier: LGPL-2.1-or-later
# Buses, their ids and their events on the disk, over the end of the daemon.
store_lib = static_library('headway-store', files(
    'appends.c',
    'cleanup.c',
    'commits.c',
    'disk.c',
    'durable.c',
    'folder.c',
    'marks.c',
    'migrations.c',
    'move.c',
    'ranges.c',
    'read-scheduler.c',
    'reads.c',
    'records.c',
    'repair.c',
    'restore.c',
    'rewrite.c',
    'rings.c',
    'rows.c',
    'sqlite.c',
    'store.c',
    'topic-index.c',
    'transaction.c',
    'turns.c',
    'unused.c',
    'vfs.c',
  ),
  include_directories: [root_inc, src_inc],
  # Our limits.h and error.h must not hide those of the system.
  implicit_include_directories: false,
  dependencies: [engine_dep, gio_dep, sqlite_dep, deflate_dep],
)
store_dep = declare_dependency(
  link_with: store_lib,
  include_directories: [root_inc, src_inc],
  dependencies: [engine_dep, gio_dep],
)
