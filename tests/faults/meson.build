# SPDX-License-Identifier: LGPL-2.1-or-later
foreach program : ['dbus-daemon', 'dbus-broker']
  faults_env = test_env
  faults_env.set('HEADWAY_MESSAGE_BUS', program)
  faults = {'args': files('test-faults.py'), 'depends': daemon_files, 'protocol': 'tap'}
  test('faults-' + program, python,
    env: faults_env,
    suite: extended_integration + (program == 'dbus-broker' ? ['long'] : []),
    timeout: 240,
    kwargs: faults,
  )

  # It judges how long a ping takes: nothing else runs beside it.
  long_faults_env = faults_env
  long_faults_env.set('HEADWAY_LONG', '1')
  test('faults-' + program + '-long', python, env: long_faults_env, suite: 'long', timeout: 900, kwargs: faults + alone)

  timed_faults_env = faults_env
  timed_faults_env.set('HEADWAY_TIMING', '1')
  if get_option('b_sanitize') == 'none'
    benchmark('timing-faults-' + program, python, env: timed_faults_env, suite: 'timing', timeout: 300, kwargs: faults)
  endif
endforeach

test('faults-publishers', python,
  args: files('test-faults-publishers.py'),
  env: test_env,
  depends: daemon_files,
  suite: 'integration',
  protocol: 'tap',
  timeout: 240,
)

# The tests of the system instance run under dbus-daemon in tests/daemon, and here under dbus-broker.
broker_env = test_env
broker_env.set('HEADWAY_MESSAGE_BUS', 'dbus-broker')
foreach name, suite : { 'daemon-access': extended_integration, 'daemon-tokens': 'long', 'daemon-shares': 'long', 'daemon-wear': 'long' }
  test(name + '-dbus-broker', python,
    args: files('..' / 'daemon' / 'test-' + name + '.py'),
    env: broker_env,
    depends: [daemon_files, command_files],
    suite: suite,
    protocol: 'tap',
    timeout: 240,
  )
endforeach
