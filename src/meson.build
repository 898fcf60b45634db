# SPDX-License-Identifier: LGPL-2.1-or-later
# The order is the order of who may include whom (docs/architecture.md).
src_inc = include_directories('.')
subdir('base')
subdir('engine')
subdir('access')
subdir('wire')
subdir('store')
cluster_dep = []
if has_cluster
  subdir('cluster')
endif
subdir('dbus')
subdir('http')
subdir('daemon')
subdir('lib')
subdir('cli')
