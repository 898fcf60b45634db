# SPDX-License-Identifier: LGPL-2.1-or-later
# The D-Bus side.

# Names and types of the interfaces, from their XML. Include "dbus/info.h".
dbus_info = []
foreach part, output : { 'header': 'info.h', 'body': 'info.c' }
  dbus_info += custom_target('dbus-' + output,
    input: dbus_interfaces,
    output: output,
    command: [
      find_program('gdbus-codegen'),
      '--interface-prefix=org.headway.Headway1.',
      '--c-namespace=HwDBusInfo',
      '--interface-info-' + part,
      '--output=@OUTPUT@',
      '@INPUT@',
    ],
  )
endforeach

dbus_lib = static_library('headway-dbus', dbus_info, files(
    'backlog.c',
    'blob.c',
    'bus.c',
    'callees.c',
    'connection.c',
    'departures.c',
    'door.c',
    'dropped.c',
    'group.c',
    'handler.c',
    'inbox.c',
    'listener.c',
    'listing.c',
    'meter.c',
    'monitor.c',
    'operations.c',
    'peers.c',
    'principal-queue.c',
    'promise.c',
    'publish-text.c',
    'publish.c',
    'publisher.c',
    'reader.c',
    'service.c',
    'signals.c',
    'snapshot.c',
    'standard.c',
    'subscription-view.c',
    'subscription.c',
    'tokens.c',
    'variant.c',
    'watches.c',
  ),
  c_pch: '../pch/pch-gio.h',
  include_directories: [root_inc, src_inc],
  # Our limits.h and error.h must not hide those of the system.
  implicit_include_directories: false,
  dependencies: [wire_dep, gio_dep],
)
dbus_dep = declare_dependency(
  link_with: dbus_lib,
  include_directories: [root_inc, src_inc],
  dependencies: [wire_dep, gio_dep],
)
