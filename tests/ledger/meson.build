# SPDX-License-Identifier: LGPL-2.1-or-later
test('ledger-judge', python,
  args: files('test-ledger-judge.py'),
  env: test_env,
  protocol: 'tap',
  suite: 'unit',
)

test('ledger-command', python,
  args: files('test-ledger-command.py'),
  env: test_env,
  depends: [daemon_files, command_files],
  protocol: 'tap',
  suite: extended_integration,
  timeout: 400,
)

# Python cannot load a library that was built with a sanitizer.
if has_bindings and has_cluster and get_option('b_sanitize') == 'none'
  foreach name : ['ledger-readers', 'ledger-publishers']
    script = {
      'args': files('test-' + name + '.py'),
      'depends': [daemon_files, command_files, lib_bindings],
      'protocol': 'tap',
    }
    test(name, python, env: test_env, suite: extended_integration, timeout: 1200, kwargs: script)
    test(name + '-long', python, env: long_env, suite: 'long', timeout: 7200, kwargs: script)
  endforeach
endif
