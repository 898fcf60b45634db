# SPDX-License-Identifier: LGPL-2.1-or-later
# The reference of libheadway, from the comments in src/lib.
gi_docgen = find_program('gi-docgen', required: get_option('docs'))
if not gi_docgen.found()
  subdir_done()
endif

docgen_options = ['--fatal-warnings', '--quiet', '--config', files('libheadway.toml')]
start_page = custom_target('start.md',
  input: ['../clients.md', '../handlers.md'],
  output: 'start.md',
  command: [find_program('start.py'), '@INPUT@'],
  capture: true,
)
library_reference += custom_target('library-reference',
  input: [lib_gir[0], start_page, 'behavior.md'],
  output: 'libheadway-1',
  command: [gi_docgen, 'generate', docgen_options, '--no-namespace-dir', '--content-dir=@OUTDIR@',
    '--content-dir=' + meson.current_source_dir(), '--output-dir=@OUTPUT@', '@INPUT0@'],
  install: true,
  install_dir: datadir / 'doc',
)
test('lint-library-reference', gi_docgen, args: ['check', docgen_options, lib_gir[0]], suite: 'lint', timeout: 120)
