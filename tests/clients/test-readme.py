#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The examples of README.md and the first one of docs/http-api.md, run as they stand there in the shell that `make shell` opens."""
import os
import re
import subprocess
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
import harness  # noqa: E402

ROOT = os.path.join(harness.HERE, '..', '..')
SHELL = os.path.join(ROOT, 'scripts', 'shell.sh')
BUILD = os.path.join(os.path.dirname(os.environ['HEADWAYD']), '..', '..')


class ReadmeTest(unittest.TestCase):
    def read_until(self, interpreter, text, last):
        """What the program prints, up to the first line with @last; its reader would stay for more."""
        with subprocess.Popen([SHELL, *interpreter, text], env={**os.environ, 'BUILD': BUILD}, stdout=subprocess.PIPE, text=True,
                              start_new_session=True) as shell:
            lines = []
            for line in shell.stdout:
                lines.append(line.rstrip())
                if last in line:
                    break
            os.killpg(shell.pid, 15)
            return lines

    def test_the_examples_work_in_their_order(self):
        """tests/packages/test-wheel.py installs the package, so this uses it from its source, with the Celery of Debian."""
        with open(os.path.join(ROOT, 'README.md'), encoding='utf-8') as file:
            examples = [text for text in re.findall(r'(?ms)^```sh\n(.*?)^```$', file.read()) if not text.startswith('make ')]
        with tempfile.TemporaryDirectory() as folder:
            setup = f'export TMPDIR={folder} PYTHONPATH=$PWD/src/clients/python PYTHONDONTWRITEBYTECODE=1\n'
            setup += 'celery() { exec python3 -m celery "$@"; }\n'
            done = subprocess.run([SHELL, 'bash', '-ec', setup + ''.join(examples) + 'wait'], capture_output=True, text=True, timeout=120,
                                  env={**os.environ, 'BUILD': BUILD, 'PATH': '/usr/bin:/bin'})
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stdout, r'(?ms)\A1$.*^hello$.*^\d+ README.md$.*^3$.*"file": ?"cat.jpg".*^Blue in Green$')

    def test_the_lines_for_http_publish_and_read(self):
        with open(os.path.join(ROOT, 'docs', 'http-api.md'), encoding='utf-8') as file:
            text = re.search(r'^(?:    .*\n)+', file.read(), re.MULTILINE)[0]
        lines = self.read_until(['sh', '-c'], text, 'build.done')
        self.assertRegex(lines[0], r'^{"id":1}retry: 3000$')
        self.assertRegex(lines[1], r'^id: 1@[0-9a-f]{8}$')
        self.assertRegex(lines[2], r'^data: {"id":1,.*"data":{"seconds":812},"topic":"build.done"')

    def test_the_shell_ends_well_after_its_headwayd_was_killed(self):
        done = subprocess.run([SHELL, 'sh', '-c', 'kill -KILL $(pgrep -P $PPID -x headwayd)'], env={**os.environ, 'BUILD': BUILD},
                              capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertNotIn('No such process', done.stderr)


harness.main()
