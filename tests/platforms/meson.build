# SPDX-License-Identifier: LGPL-2.1-or-later
# Each downloads a Debian, and builds Headway in it with every processor.
foreach name : ['arm', 'debian-12', 'debian-13', 'dist', 'unstable', 'without-dpkg']
  test('platforms-' + name, python,
    args: files('test-' + name + '.py'),
    env: test_env,
    suite: 'long',
    protocol: 'tap',
    timeout: 10800,
    kwargs: alone,
  )
endforeach
