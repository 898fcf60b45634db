# SPDX-License-Identifier: LGPL-2.1-or-later
# Buses whose log is in PostgreSQL, shared by several machines.
schema_text = import('fs').read('schema.sql').replace('"', '\\"').replace('\n', '\\n')
configure_file(output: 'schema-text.h', configuration: {'SCHEMA_TEXT': '"' + schema_text + '"'})
install_data('schema.sql', install_dir: datadir / 'headway')

cluster_lib = static_library('headway-cluster', files(
    'compression.c',
    'connect.c',
    'failover.c',
    'link.c',
    'member.c',
    'migration.c',
    'postgresql.c',
    'query.c',
    'session.c',
  ),
  include_directories: [root_inc, src_inc],
  # Our limits.h and error.h must not hide those of the system.
  implicit_include_directories: false,
  dependencies: [store_dep, libpq_dep, zstd_dep],
)
cluster_dep = declare_dependency(link_with: cluster_lib)
