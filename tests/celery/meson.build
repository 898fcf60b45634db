# SPDX-License-Identifier: LGPL-2.1-or-later
celery_env = package_env
celery_env.append('PYTHONPATH', meson.current_source_dir() / 'twins')
long_celery_env = celery_env
long_celery_env.set('HEADWAY_LONG', '1')

foreach name : ['chords', 'delays', 'faults', 'manual', 'publishing', 'twins', 'upgrade', 'waking', 'workers']
  test('celery-' + name, python,
    args: files('test-' + name + '.py'),
    env: celery_env,
    depends: [daemon_files, command_files],
    protocol: 'tap',
    suite: 'clients',
    timeout: 400,
  )
endforeach

foreach name : ['chords', 'delays', 'faults', 'manual', 'twins', 'upgrade', 'waking', 'workers']
  test('celery-' + name + '-long', python,
    args: files('test-' + name + '.py'),
    env: long_celery_env,
    depends: [daemon_files, command_files],
    protocol: 'tap',
    suite: 'long',
    timeout: 2700,
  )
endforeach
