# SPDX-License-Identifier: LGPL-2.1-or-later
long_celery_env = test_env
long_celery_env.set('HEADWAY_LONG', '1')

# name: program, its classes, suite
foreach name, parts : {
  'publishing': ['celery', ['Results', 'Publishing', 'Access'], 'clients'],
  'workers': ['celery', ['Workers', 'Control', 'Promises'], 'clients'],
  'manual': ['manual', ['Manual'], 'clients'],
  'upgrade': ['upgrade', ['Upgrade', 'Upgrade05'], 'clients'],
  'twins': ['twins', [], 'clients'],
  'chords': ['chords', ['Chords'], 'clients'],
  'delays': ['delays', ['Delays'], 'clients'],
  'faults': ['faults', ['Faults'], 'clients'],
  'long': ['celery', ['Long'], 'long'],
  'upgrade-long': ['upgrade', ['Deploy', 'Deploy05'], 'long'],
  'twins-long': ['twins', [], 'long'],
  'chords-long': ['chords', ['Long'], 'long'],
  'delays-long': ['delays', ['Long'], 'long'],
  'faults-long': ['faults', ['Long'], 'long'],
  'draining': ['manual', ['Draining'], 'long'],
}
  test('celery-' + name, python,
    args: [files('test-@0@.py'.format(parts[0])), parts[1]],
    env: parts[2] == 'long' ? long_celery_env : test_env,
    depends: [headwayd_exe, headway_exe],
    protocol: 'tap',
    suite: parts[2],
    timeout: parts[2] == 'long' ? 1500 : 400,
  )
endforeach
