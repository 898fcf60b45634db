# SPDX-License-Identifier: LGPL-2.1-or-later
# test-NAME.c. One program for each unit of src/store.
foreach name : ['damage', 'marks', 'marks-disk', 'turns']
  program = executable('test-store-' + name, ['test-' + name + '.c', name == 'turns' ? [] : 'fixture-life.c'],
    dependencies: [store_dep, engine_fixtures_dep],
  )
  if name == 'damage'
    test('store-damage-long', program, args: ['-m', 'slow'], protocol: 'tap', suite: 'long', timeout: 600)
  endif
  test('store-' + name, program,
    protocol: 'tap',
    suite: 'unit',
    env: isolated_env,
    timeout: 120,
  )
endforeach
