#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The first lines of README.md and docs/http-api.md, run as they stand there in the shell that `make shell` opens."""
import os
import re
import subprocess
import sys
import unittest

sys.dont_write_bytecode = True
import harness  # noqa: E402

ROOT = os.path.join(harness.HERE, '..', '..')
SHELL = os.path.join(ROOT, 'scripts', 'shell.sh')
BUILD = os.path.join(os.path.dirname(os.environ['HEADWAYD']), '..', '..')


def block(language, start=''):
    """The first block of code in that language that begins with @start."""
    with open(os.path.join(ROOT, 'README.md'), encoding='utf-8') as file:
        return re.search(rf'^```{language}\n({start}.*?)^```$', file.read(), re.MULTILINE | re.DOTALL)[1]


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

    def test_the_shell_lines_publish_and_read(self):
        lines = self.read_until(['sh', '-c'], block('sh', 'headway pub'), 'weather.wind')
        self.assertEqual(lines[0], '1')
        self.assertRegex(lines[1], r'^1  .*  weather\.wind  prog:headway  \{"knots": 17\}$')

    def test_the_lines_for_http_publish_and_read(self):
        with open(os.path.join(ROOT, 'docs', 'http-api.md'), encoding='utf-8') as file:
            text = re.search(r'^(?:    .*\n)+', file.read(), re.MULTILINE)[0]
        lines = self.read_until(['sh', '-c'], text, 'build.done')
        self.assertRegex(lines[0], r'^{"id":1}retry: 3000$')
        self.assertRegex(lines[1], r'^id: 1@[0-9a-f]{8}$')
        self.assertRegex(lines[2], r'^data: {"id":1,.*"data":{"seconds":812},"topic":"build.done"')

    def test_the_python_lines_publish_and_read(self):
        lines = self.read_until(['/usr/bin/python3', '-c'], block('python', 'import gi'), 'weather.rain')
        self.assertEqual(lines[-1], 'weather.rain {"mm": 3}')

    def test_the_shell_ends_well_after_its_headwayd_was_killed(self):
        done = subprocess.run([SHELL, 'sh', '-c', 'kill -KILL $(pgrep -P $PPID -x headwayd)'], env={**os.environ, 'BUILD': BUILD},
                              capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertNotIn('No such process', done.stderr)


harness.main()
