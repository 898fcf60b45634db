# SPDX-License-Identifier: LGPL-2.1-or-later
machine_dep = declare_dependency(
  link_with: static_library('machine-fixture', 'fixture-machine.c', dependencies: engine_dep),
  include_directories: include_directories('.'),
  dependencies: engine_dep,
)

foreach name : ['jobs', 'model', 'model-options', 'retention', 'serialize', 'throttle']
  program = executable('test-groups-' + name, 'test-' + name + '.c', dependencies: machine_dep)
  test('groups-' + name, program, protocol: 'tap', suite: 'unit', env: unit_env, timeout: 120)
  if name.startswith('model')
    test('groups-' + name + '-long', program, args: ['-m', 'slow'], protocol: 'tap', suite: 'long', timeout: 900)
  endif
endforeach

# A Python process cannot load a library that was built with a sanitizer.
if has_bindings and get_option('b_sanitize') == 'none'
  long_env = test_env
  long_env.set('HEADWAY_LONG', '1')
  foreach name, arguments : {
      'groups-workers': {'env': test_env, 'suite': 'integration', 'args': files('test-workers.py')},
      'groups-workers-long': {'env': long_env, 'suite': 'long', 'args': [files('test-workers.py'), 'CrashTest', 'FairnessTest']},
    }
    test(name, python,
      depends: [headway_exe, headwayd_exe],
      protocol: 'tap',
      timeout: 900,
      kwargs: arguments,
    )
  endforeach
endif

long_limits_env = test_env
long_limits_env.set('HEADWAY_LONG', '1')
# name: its cases in every check, and those that are larger in the suite `long`; none for all. A sanitizer rules out libfaketime.
foreach name, cases : {
    'limits': [[], []],
    'postponing': [get_option('b_sanitize') == 'none' ? [] : ['StateTest', 'SizeTest'], ['SizeTest']],
    'priorities': [[], ['FloodTest']],
  }
  foreach suite : ['integration', 'long']
    test('groups-' + name + (suite == 'long' ? '-long' : ''), python,
      args: [files('test-' + name + '.py'), cases[suite == 'long' ? 1 : 0]],
      depends: [headway_exe, headwayd_exe],
      env: suite == 'long' ? long_limits_env : test_env,
      protocol: 'tap',
      suite: suite,
      timeout: 900,
    )
  endforeach
endforeach

foreach name : ['crashes', 'listing', 'results', 'states']
  test('groups-' + name, python,
    args: files('test-' + name + '.py'),
    depends: [headwayd_exe],
    env: test_env,
    protocol: 'tap',
    suite: 'integration',
    timeout: 300,
  )
endforeach
