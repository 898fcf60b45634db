#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Which tests `make test` selects, in a small repository made for each case."""
import json
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TESTS))
import unittest_tap  # noqa: E402

# name: area, suite
PROGRAMS = {
    'ring': ('engine', 'unit'),
    'groups-workers': ('groups', 'integration'),
    'http/log': ('http', 'integration'),
    'http/log-long': ('http', 'long'),
    'cli-sub': ('cli', 'integration'),
    'lint-source-rules': ('lint', 'lint'),
    'lint-linters': ('lint', 'lint'),
}
ALWAYS = {'ring', 'lint-source-rules'}


class SelectionTest(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.write('.gitignore', '/build/\n')
        self.write('scripts/list-tests.py', (TESTS.parent / 'scripts/list-tests.py').read_text())
        self.write('build/meson-info/intro-tests.json', json.dumps([
            {'name': name, 'suite': [f'headway:{suite}'], 'cmd': ['python3', f'{self.root}/tests/{area}/test.py']}
            for name, (area, suite) in PROGRAMS.items()]))
        self.write('src/http/log.c')
        self.git('init')
        self.commit()
        self.write('src/cli/sub.c')
        self.commit()

    def write(self, path, text='text\n'):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def git(self, *arguments):
        identity = ['-c', 'user.name=test', '-c', 'user.email=test@localhost', '-c', 'commit.gpgsign=false']
        subprocess.run(['git', '-C', self.root, *identity, *arguments], check=True, capture_output=True)

    def commit(self):
        self.git('add', '.')
        self.git('commit', '--message=change')

    def call(self, *arguments):
        return subprocess.run([sys.executable, self.root / 'scripts/list-tests.py', self.root / 'build', *arguments],
                              capture_output=True, text=True)

    def listed(self, *arguments):
        done = self.call(*arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return set(done.stdout.splitlines())

    def test_a_clean_tree_selects_by_the_last_commit(self):
        self.assertEqual(self.listed('--changed'), ALWAYS | {'cli-sub'})
        self.assertEqual(self.listed('--changed-files'), {'src/cli/sub.c'})

    def test_an_edit_replaces_the_last_commit_whether_staged_or_not(self):
        self.write('src/http/log.c', 'edited\n')
        self.assertEqual(self.listed('--changed'), ALWAYS | {'http/log'})
        self.git('add', '.')
        self.assertEqual(self.listed('--changed'), ALWAYS | {'http/log'})

    def test_a_new_file_counts(self):
        self.write('tests/http/a b.py')
        self.assertEqual(self.listed('--changed'), ALWAYS | {'http/log'})
        self.assertEqual(self.listed('--changed-files'), {'tests/http/a b.py'})

    def test_a_moved_file_touches_both_areas(self):
        self.git('mv', 'src/http/log.c', 'src/cli/log.c')
        self.assertEqual(self.listed('--changed'), ALWAYS | {'http/log', 'cli-sub'})

    def test_a_part_of_the_engine_has_its_own_area(self):
        self.write('src/engine/bus.c')
        self.assertEqual(self.listed('--changed'), ALWAYS)
        self.write('src/engine/groups/take.c')
        self.assertEqual(self.listed('--changed'), ALWAYS | {'groups-workers'})

    def test_files_outside_of_every_area(self):
        self.write('README.md')
        self.write('src/meson.build')
        self.assertEqual(self.listed('--changed'), ALWAYS)

    def test_named_areas(self):
        self.assertEqual(self.listed('http', 'groups'), {'http/log', 'groups-workers'})
        self.assertEqual(self.listed(), {'ring', 'groups-workers', 'http/log', 'cli-sub'})
        self.assertIn('expected one of: cli, engine', self.call('htpp').stderr)

    def test_without_a_repository_it_asks_for_an_area(self):
        shutil.rmtree(self.root / '.git')
        self.write('.git', 'gitdir: missing\n')
        done = self.call('--changed')
        self.assertEqual(done.returncode, 1)
        self.assertIn('AREA', done.stderr)


if __name__ == '__main__':
    unittest_tap.main('' if shutil.which('git') else 'no git')
