# SPDX-License-Identifier: LGPL-2.1-or-later
# name: helpers
foreach name, helpers : {
    'settings': [],
    'storms': [],
  }
  test(name,
    executable('test-' + name, ['test-' + name + '.c', helpers], dependencies: daemon_dep),
    suite: 'unit',
    protocol: 'tap',
    env: isolated_env,
  )
endforeach

# Start-up takes ten times as long under sanitizers, and what is looked for there comes soon.
crash_env = test_env
crash_env.set('HEADWAY_CRASHES', get_option('b_sanitize') == 'none' ? '30' : '15')

programs = {'daemon-start': test_env, 'daemon-watch': test_env, 'daemon-stream': test_env, 'daemon-crash': crash_env,
  'daemon-page': test_env,
  'daemon-durable': test_env, 'daemon-storage': test_env, 'daemon-access': test_env}
programs += {'daemon-tokens': test_env, 'daemon-declared': test_env, 'daemon-shares': test_env, 'daemon-group-metrics': test_env}
# The library of a sanitizer must come first, so that no other one can be preloaded.
if get_option('b_sanitize') == 'none'
  failing_disk = shared_module('failing-disk', 'disk.c', dependencies: cc.find_library('dl'))
  suspend = shared_module('suspend', 'suspend.c')
  disk_env = test_env
  disk_env.set('HEADWAY_FAILING_DISK', failing_disk.full_path())
  programs += {'daemon-disk': disk_env}
  # A sanitizer needs memory of its own, and this program measures memory.
  programs += {'daemon-slow': test_env}
endif

foreach name, env : programs
  test(name, python,
    args: files('test-' + name + '.py'),
    env: env,
    depends: [headwayd_exe, headway_exe, name == 'daemon-disk' ? failing_disk : []],
    suite: 'integration',
    protocol: 'tap',
    timeout: 180,
  )
endforeach

test('daemon-upgrade', python,
  args: [files('test-daemon-upgrade.py'), get_option('b_sanitize') == 'none' ? [] : [
    'UpgradeTest', 'Upgrade04Test', 'Upgrade05Test', 'Killed05Test']],
  env: test_env,
  depends: headwayd_exe,
  suite: 'integration',
  protocol: 'tap',
  timeout: 180,
)

test('daemon-crash-long', python,
  args: files('test-daemon-crash.py'),
  env: test_env,
  depends: headwayd_exe,
  suite: 'long',
  protocol: 'tap',
  timeout: 3600,
)

if get_option('b_sanitize') == 'none'
  long_slow_env = test_env
  long_slow_env.set('HEADWAY_LONG', '1')
  test('daemon-slow-long', python,
    args: files('test-daemon-slow.py'),
    env: long_slow_env,
    depends: headwayd_exe,
    suite: 'long',
    protocol: 'tap',
    timeout: 300,
  )
endif

durable_env = test_env
durable_env.set('HEADWAY_CRASHES', '200')
durable_env.set('HEADWAY_LONG', '1')
# name: the cases that are larger there
foreach name, cases : {
    'daemon-durable': ['DurableTest.test_a_bus_keeps_as_much_as_it_was_told', 'DurableTest.test_a_backup_is_whole_while_others_publish', 'EndsTest'],
    'daemon-storage': ['ValuesTest', 'RetentionTest', 'ErasingTest'],
  }
  test(name + '-long', python,
    args: [files('test-' + name + '.py'), cases],
    env: durable_env,
    depends: [headwayd_exe, headway_exe],
    suite: 'long',
    protocol: 'tap',
    timeout: 3600,
  )
endforeach

long_access_env = test_env
long_access_env.set('HEADWAY_LONG', '1')
# name: program, the cases that are larger there, whether they judge no time
foreach name, parts : {
    'daemon-start': ['daemon-start', ['RaceTest', 'ReplaceTest.test_old_one_that_hangs', 'SettingsTest.test_many_saves_in_place'], true],
    'daemon-tokens': ['daemon-tokens', ['EndTest'], false],
    'daemon-shares': ['daemon-shares', ['ShareTest', 'MemoryTest'], false],
    'daemon-wear': ['daemon-shares', ['WearTest'], true],
  }
  test(name + '-long', python,
    args: [files('test-' + parts[0] + '.py'), parts[1]],
    env: long_access_env,
    depends: [headwayd_exe, headway_exe],
    suite: 'long',
    protocol: 'tap',
    kwargs: parts[2] ? {} : alone,
    timeout: 1800,
  )
endforeach
