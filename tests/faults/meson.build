# SPDX-License-Identifier: LGPL-2.1-or-later
# name: arguments
foreach name, arguments : {
    'faults-dbus-daemon': [files('test-faults.py'), 'FaultCase.test_dbus_daemon'],
    'faults-dbus-broker': [files('test-faults.py'), 'FaultCase.test_dbus_broker'],
    'faults-publishers': files('test-faults-publishers.py'),
  }
  test(name, python,
    args: arguments,
    env: test_env,
    depends: headwayd_exe,
    suite: name == 'faults-dbus-broker' ? ['integration', 'long'] : 'integration',
    protocol: 'tap',
    timeout: 240,
  )
endforeach

long_faults_env = test_env
long_faults_env.set('HEADWAY_FAULTS', 'long')

# It judges how long a ping takes: nothing else runs beside it.
test('faults-long', python,
  args: files('test-faults.py'),
  env: long_faults_env,
  depends: headwayd_exe,
  suite: 'long',
  protocol: 'tap',
  kwargs: alone,
  timeout: 1800,
)

# The tests of the system instance run under dbus-daemon in tests/daemon, and here under dbus-broker.
broker_env = test_env
broker_env.set('HEADWAY_MESSAGE_BUS', 'dbus-broker')
foreach name, suite : { 'daemon-access': 'integration', 'daemon-tokens': 'long', 'daemon-shares': 'long' }
  test(name + '-dbus-broker', python,
    args: files('..' / 'daemon' / 'test-' + name + '.py'),
    env: broker_env,
    depends: [headwayd_exe, headway_exe],
    suite: suite,
    protocol: 'tap',
    timeout: 240,
  )
endforeach
