# SPDX-License-Identifier: LGPL-2.1-or-later
test('support', python, args: files('test-support.py'), env: test_env, protocol: 'tap', suite: 'unit', timeout: 120)
