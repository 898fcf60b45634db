# SPDX-License-Identifier: LGPL-2.1-or-later
test('timed-engine',
  executable('test-timed-engine', 'test-engine.c', dependencies: machine_dep),
  protocol: 'tap',
  suite: 'unit',
  env: unit_env,
)

# The library of a sanitizer must be loaded first, which rules out libfaketime.
test('timed-daemon', python,
  args: [files('test-daemon.py'), get_option('b_sanitize') == 'none' ? [] : ['RestartTest', 'PromiseTest', 'ShortageTest', 'EndTest', 'ExamplesTest']],
  env: test_env,
  depends: [headway_exe, headwayd_exe, http_module],
  protocol: 'tap',
  suite: 'integration',
  timeout: 300,
)

test('timed-calendar', python,
  args: [files('test-calendar.py'), get_option('b_sanitize') == 'none' ? [] : ['CommandTest', 'HttpCommandTest', 'RouteTest', 'ZoneTest']],
  env: test_env,
  depends: [headway_exe, headwayd_exe, http_module],
  protocol: 'tap',
  suite: 'integration',
  timeout: 300,
)
