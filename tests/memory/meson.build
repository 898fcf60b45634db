# SPDX-License-Identifier: LGPL-2.1-or-later
foreach name : ['memory-bound', 'memory-shedding']
  test(name, python,
    args: files('test-' + name + '.py'),
    env: test_env,
    depends: daemon_files,
    protocol: 'tap',
    suite: extended_integration,
    timeout: 900,
  )
endforeach

foreach caller : ['ticket', 'token', 'application', 'user']
  caller_env = long_env
  caller_env.set('HEADWAY_CALLER', caller)
  # Filling gigabytes of new and freed memory would take a third of the time.
  caller_env.set('MALLOC_PERTURB_', '0')
  test('memory-bound-' + caller + '-long', python,
    args: files('test-memory-bound.py'),
    env: caller_env,
    depends: daemon_files,
    protocol: 'tap',
    suite: 'long',
    timeout: 14400,
  )
endforeach
