# SPDX-License-Identifier: LGPL-2.1-or-later
# The packages in src/clients. The clients are those of CLIENTS in test-scenarios.py.
scenario_clients = ['blocking', 'asyncio']
if has_bindings
  scenario_clients += 'libheadway'
endif
foreach client : scenario_clients
  foreach suite, arguments : {'clients': [], 'long': ['--long']}
    test('packages-' + client + (suite == 'long' ? '-long' : ''), python,
      args: [files('test-scenarios.py'), client, arguments],
      env: test_env,
      depends: headwayd_exe,
      protocol: 'tap',
      suite: suite,
      timeout: 400,
    )
  endforeach
endforeach
