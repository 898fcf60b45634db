# SPDX-License-Identifier: LGPL-2.1-or-later
# The library exports only its API, so tests of its inside link its objects.
foreach unit : ['errors', 'event', 'line-window', 'metrics-text', 'seen', 'sse-parser']
  test('lib-' + unit,
    executable('test-lib-' + unit, 'test-@0@.c'.format(unit),
      objects: libheadway.extract_all_objects(recursive: false),
      include_directories: lib_inc,
      dependencies: gio_dep,
    ),
    env: test_env,
    suite: 'unit',
    protocol: 'tap',
  )
endforeach
