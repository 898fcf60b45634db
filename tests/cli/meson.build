# SPDX-License-Identifier: LGPL-2.1-or-later
foreach unit : ['text', 'top-view']
  test('cli-' + unit,
    executable('test-cli-' + unit, 'test-@0@.c'.format(unit), dependencies: cli_dep),
    env: test_env,
    suite: 'unit',
    protocol: 'tap',
  )
endforeach

# The scripts find the programs by HEADWAY and HEADWAYD of test_env.
test('cli-arguments', python,
  args: files('test-cli-arguments.py'),
  env: test_env,
  depends: [headway_exe, http_module],
  suite: 'unit',
  protocol: 'tap',
)
foreach script : ['admin', 'bridge', 'completion', 'fair', 'handle', 'hints', 'input', 'integration', 'jobs', 'lines', 'log', 'manual', 'processes', 'scheduled', 'sub', 'table', 'upgrade', 'wait', 'work']
  test('cli-' + script, python,
    args: files('test-cli-@0@.py'.format(script)),
    env: test_env,
    depends: [headway_exe, headwayd_exe, http_module],
    suite: 'integration',
    protocol: 'tap',
    timeout: 300,
  )
endforeach

long_cli_env = test_env
long_cli_env.set('HEADWAY_LONG', '1')
bursts = []
foreach way : ['Stream', 'Signals', 'Receive', 'Http']
  foreach case : ['a_closed_bus_ends_a_fair_reader_behind_all_that_waits', 'eviction', 'burst']
    bursts += '@0@Way.test_@1@'.format(way, case)
  endforeach
endforeach
# name: the cases that are larger there
foreach script, cases : {
  'fair': ['Fair.test_a_flood_does_not_hide_a_chat'],
  'handle': ['Handle.test_many_lines'],
  'jobs': ['Commands.test_a_pipe_gets_each_job_of_a_busy_queue_once'],
  'sub': bursts,
  'table': ['OlderDaemon.check_that_the_newest_jobs_are_found_without_its_help'],
  'wait': ['LateDaemon.check_that_a_worker_gives_up_after_a_minute'],
}
  test('cli-@0@-long'.format(script), python,
    args: [files('test-cli-@0@.py'.format(script)), cases],
    env: long_cli_env,
    depends: [headway_exe, headwayd_exe, http_module],
    suite: 'long',
    protocol: 'tap',
    timeout: 300,
  )
endforeach

# name: program, its classes, suite
foreach name, parts : {
  'run': ['run', ['Command', 'CommandOverHttp', 'Files', 'Batch', 'Crashes'], 'integration'],
  'run-habits': ['run-habits', ['Holds', 'Batches', 'Accidents'], 'integration'],
  'run-twins': ['run-twins', [], 'integration'],
  'run-habits-long': ['run-habits', ['Long'], 'long'],
  'run-twins-long': ['run-twins', [], 'long'],
  'run-long': ['run', ['Files.test_binary_and_large_output', 'Crashes.test_many_at_once_on_a_queue_whose_worker_keeps_exiting',
    'Crashes.test_random_kills', 'Memory'], 'long'],
}
  test('cli-' + name, python,
    args: [files('test-cli-@0@.py'.format(parts[0])), parts[1]],
    env: parts[2] == 'long' ? long_cli_env : test_env,
    depends: [headway_exe, headwayd_exe, http_module],
    suite: parts[2],
    protocol: 'tap',
    timeout: parts[2] == 'long' ? 3600 : 300,
  )
endforeach
