# SPDX-License-Identifier: LGPL-2.1-or-later
# name: sources. Each target has LLVMFuzzerTestOneInput; fuzz-main.c runs it as an ordinary test.
fuzz_targets = {
  'cron': ['fuzz-cron.c'],
  'http': ['fuzz-http.c', '../http/fixture-connection.c'],
  'json': ['fuzz-json.c', '../base/json-reference.c'],
  'lines': ['fuzz-lines.c'],
  'options': ['fuzz-options.c'],
  'publish': ['fuzz-publish.c'],
  'quantities': ['fuzz-quantities.c'],
  'settings': ['fuzz-settings.c'],
  'stream-request': ['fuzz-stream-request.c'],
  'topic': ['fuzz-topic.c'],
}
# The targets of docs/access.md write files or sign, so they run few mutations but in the suite `long`.
access_targets = {
  'flatpak-info': ['fuzz-flatpak-info.c', 'fixture-process.c'],
  'rule': ['fuzz-rule.c'],
  'ticket': ['fuzz-ticket.c'],
  'token': ['fuzz-token.c'],
  'unit': ['fuzz-unit.c', 'fixture-process.c'],
}

fewer_runs = {'cron': '20000', 'http': '15000', 'quantities': '10000', 'settings': '10000'}

foreach name, sources : fuzz_targets + access_targets
  target = executable('fuzz-' + name, sources, 'fuzz-main.c',
    include_directories: include_directories('../base', '../engine', '../http'),
    dependencies: name == 'settings' ? daemon_dep : [dbus_dep, http_dep],
  )
  common = ['G_DEBUG=gc-friendly,fatal-criticals', 'GSETTINGS_SCHEMA_DIR=' + schema_dir]
  common += name == 'topic' ? ['HEADWAY_FUZZ_SCALES=1'] : []
  test('fuzz-' + name, target,
    suite: 'fuzz',
    depends: schema_compiled,
    # Seconds under sanitizers; more by the environment of a hand-run.
    env: common + ['HEADWAY_FUZZ_RUNS=' + (name in access_targets ? '500' : fewer_runs.get(name, '50000'))],
    timeout: 120,
  )
  if name in access_targets or name in fewer_runs
    test('fuzz-' + name + '-long', target, suite: 'long', env: common + ['HEADWAY_FUZZ_RUNS=0', 'HEADWAY_FUZZ_SECONDS=60'], timeout: 120)
  endif
endforeach
