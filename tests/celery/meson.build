# SPDX-License-Identifier: LGPL-2.1-or-later
# name: program, its classes, suite
foreach name, parts : {
  'publishing': ['celery', ['Results', 'Publishing', 'Access'], 'clients'],
  'workers': ['celery', ['Workers', 'Control', 'Promises'], 'clients'],
  'manual': ['manual', ['Manual'], 'clients'],
  'upgrade': ['upgrade', [], 'clients'],
  'long': ['celery', ['Long'], 'long'],
  'draining': ['manual', ['Draining'], 'long'],
}
  test('celery-' + name, python,
    args: [files('test-@0@.py'.format(parts[0])), parts[1]],
    env: test_env,
    depends: [headwayd_exe, headway_exe],
    protocol: 'tap',
    suite: parts[2],
    timeout: parts[2] == 'long' ? 1500 : 400,
  )
endforeach
