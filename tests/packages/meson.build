# SPDX-License-Identifier: LGPL-2.1-or-later
# The packages in src/clients. The clients are those of CLIENTS in test-scenarios.py.
scenario_clients = ['blocking', 'asyncio', 'node', 'command']
if has_bindings
  scenario_clients += 'libheadway'
endif
foreach client : scenario_clients
  foreach suite, arguments : {'clients': [], 'long': ['--long']}
    test('packages-' + client + (suite == 'long' ? '-long' : ''), python,
      args: [files('test-scenarios.py'), client, arguments],
      env: test_env,
      depends: [headwayd_exe, headway_exe, http_module],
      protocol: 'tap',
      suite: suite,
      timeout: 400,
    )
  endforeach
endforeach

if has_bindings
  foreach suite, cases : {'clients': [], 'long': ['Connections.check_that_a_connection_is_given_up_before_headwayd_closes_it']}
    test('packages-libheadway-connections' + (suite == 'long' ? '-long' : ''), python,
      args: [files('test-libheadway.py'), cases],
      env: test_env,
      depends: [headwayd_exe, http_module, lib_bindings],
      protocol: 'tap',
      suite: suite,
      timeout: 400,
    )
  endforeach
endif

# Every check runs these, and the suite `long` all of them.
npm_cases = [
  'Installed.test_the_examples_over_the_socket',
  'Installed.test_the_examples_over_https',
  'Installed.test_the_examples_agree_with_the_declarations',
  'Installed.test_the_package_has_the_version_of_headway_and_its_license',
  'Installed.test_it_can_be_required',
  'Installed.test_the_tests_of_the_readme',
  'Cases.test_aBadResultFailsOnlyItsJob',
  'Cases.test_anIdleClientDoesNotKeepTheProcessAlive',
  'Cases.test_anythingCanBeThrown',
  'Cases.test_badArgumentsAreRefused',
  'Cases.test_textStaysText',
  'Cases.test_largeIntegersKeepTheirDigitsOrWarn',
  'Cases.test_dataThatLosesItsContentCausesAWarning',
  'Cases.test_anErrorIsSentWithItsNameAndMessage',
  'Cases.test_theArgumentsOfVersion03AreUnderstood',
  'Cases.test_anUndefinedOptionCountsAsAbsent',
  'Cases.test_schedulingGuardsAgainstLosses',
  'Cases.test_guessesNameTheRightWay',
  'Cases.test_theOptionSignalExcusesOnlyAFailureThatAStopCanCause',
  'Cases.test_callsWorkWithMockTimers',
  'Cases.test_aMethodCanBeTheCallbackOfMap',
  'Cases.test_aSharedSignalGivesNoWarning',
  'Cases.test_aClosedConnectionIsNotUsedAfterABlockedEventLoop',
]
foreach suite, cases : {'clients': npm_cases, 'long': []}
  test('packages-npm' + (suite == 'long' ? '-long' : ''), python,
    args: [files('test-node.py'), cases],
    env: test_env,
    depends: headwayd_exe,
    protocol: 'tap',
    suite: suite,
    timeout: 400,
  )
endforeach

# name: program, its classes, suite
foreach name, parts : {
  'python': ['python', ['Calls', 'Bounds', 'Programs', 'Workers', 'Addresses', 'Answers'], 'clients'],
  'python-long': ['python', ['Races', 'CallsWithoutHttptools'], 'long'],
  'dependencies': ['dependencies', ['Names'], 'clients'],
  'wheel': ['wheel', ['Wheel'], 'clients'],
  'wheel-long': ['wheel', ['Elsewhere'], 'long'],
}
  test('packages-' + name, python,
    args: [files('test-@0@.py'.format(parts[0])), parts[1]],
    env: test_env,
    depends: headwayd_exe,
    protocol: 'tap',
    suite: parts[2],
    timeout: 400,
  )
endforeach
