# SPDX-License-Identifier: LGPL-2.1-or-later
lint_root = meson.project_source_root()
lint_programs = []
if is_variable('headway_exe') and is_variable('headwayd_exe')
  lint_programs = [headway_exe, headwayd_exe]
endif

# name: arguments
lint_tests = {
  'include-directions': [lint_root],
  'call-cycles': [lint_root],
  'source-rules': [lint_root],
  'references': [lint_root],
  'format': [lint_root],
  'interfaces': [lint_root],
  'schema': [lint_root],
  'units': [meson.project_build_root(), libexecdir],
  'launcher': [bindir, launcher, metainfo, icon],
  'catalogue': [lint_root],
  'install': [lint_root, meson.project_build_root(), prefix, docs_enabled ? 'yes' : 'no', get_option('site') ? 'yes' : 'no'],
  'hardening': lint_programs,
  'manuals': [lint_root] + lint_programs,
  'linters': ['--build', meson.project_build_root()],
  'test-rules': [lint_root, meson.project_build_root()],
  'test-linters': [],
  'test-test-scripts': [],
}
foreach name, arguments : lint_tests
  test('lint-' + name, python,
    args: [files(name + '.py')] + arguments,
    # clang-tidy needs the generated header that tests/dbus/proxy-client.c includes.
    depends: name == 'linters' ? [stock_proxies] : [],
    env: support_env,
    protocol: 'tap',
    suite: 'lint',
    timeout: name == 'linters' ? 1200 : 400,
    # It reads the build folder, and configures another one.
    is_parallel: name != 'install',
  )
endforeach
