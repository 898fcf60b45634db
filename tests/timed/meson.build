# SPDX-License-Identifier: LGPL-2.1-or-later
test('timed-engine',
  executable('test-timed-engine', 'test-engine.c', dependencies: machine_dep),
  protocol: 'tap',
  suite: 'unit',
  env: unit_env,
)
