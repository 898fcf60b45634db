# SPDX-License-Identifier: LGPL-2.1-or-later
# Formats and sockets that D-Bus and HTTP share.
wire_lib = static_library('headway-wire', files(
    'blocked.c',
    'data-frame.c',
    'frame.c',
    'hub.c',
    'json-body.c',
    'line-publisher.c',
    'metrics.c',
    'outbox.c',
    'publish-options.c',
    'resync.c',
    'text-body.c',
    'tls.c',
    'writer.c',
  ),
  include_directories: [root_inc, src_inc],
  # Our limits.h and error.h must not hide those of the system.
  implicit_include_directories: false,
  dependencies: [access_dep, gio_dep, gnutls_dep],
)
wire_dep = declare_dependency(
  link_with: wire_lib,
  include_directories: [root_inc, src_inc],
  dependencies: [access_dep, gio_dep, gnutls_dep],
)
