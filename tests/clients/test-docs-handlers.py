#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The programs of docs/handlers.md, run as they stand there, against a real headwayd. Their markers are those of test-docs-clients.py."""
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True
import harness  # noqa: E402
from shell_case import blocks  # noqa: E402

DOCS = os.path.join(harness.HERE, '..', '..', 'docs')
PROGRAM = re.compile(r'^<!-- run (\S+) (\S+) -->\n```\w+\n(.*?)^```$', re.MULTILINE | re.DOTALL)
SUFFIXES = {'sh': '.sh', 'cc': '.c', sys.executable: ''}


def read_page(name='handlers.md'):
    with open(os.path.join(DOCS, name), encoding='utf-8') as file:
        return file.read()


class Handlers(harness.Case):
    def command(self, name):
        """Writes the program into a folder of its own, and returns how to run it there."""
        interpreter, text = {'c-handler': ('cc', read_page('examples/c-handler.c')),
                             'guard.py': (sys.executable, blocks('docs/handlers.md', 'Change or deny events')[0]),
                             **{word: program for word, *program in PROGRAM.findall(read_page())}}[name]
        self.folder = tempfile.mkdtemp(prefix='headway-docs-')
        self.addCleanup(shutil.rmtree, self.folder)
        source = name + SUFFIXES[interpreter]
        with open(os.path.join(self.folder, source), 'w', encoding='utf-8') as file:
            file.write(text)
        if interpreter != 'cc':
            return [interpreter, source]
        flags = subprocess.run(['pkg-config', '--cflags', '--libs', 'gio-2.0'], capture_output=True, text=True, check=True).stdout.split()
        subprocess.run(['cc', '-Wall', '-Werror', source, *flags], cwd=self.folder, check=True)
        return ['./a.out']

    def start_handler(self, daemon, name):
        command = self.command(name)
        environment = dict(daemon.environment, PATH=os.path.dirname(os.environ['HEADWAY']) + ':' + os.environ['PATH'])
        return harness.Program(self, command, environment, self.folder)

    def run_handler(self, name, settings=''):
        daemon = self.daemon(settings)
        daemon.bus('news')
        daemon.bus('orders')
        program = self.start_handler(daemon, name)
        program.wait(lambda: 'registered' in ''.join(program.lines + program.errors), 'the registration')
        return daemon, program

    def test_the_shell_guard_accepts_only_positive_amounts(self):
        daemon, _ = self.run_handler('shell-guard')
        self.assertEqual(daemon.publish('orders', 'new', {'amount': 3}), 1)
        for data in {'amount': 0}, {'amount': -1}, {'amount': '7'}, {'amount': [1]}, {'amount': None}, {}, 'abc', [], 7, None:
            with self.assertRaises(harness.Refused, msg=data) as refused:
                daemon.publish('orders', 'new', data)
            self.assertEqual(refused.exception.word, 'Denied')
        self.assertEqual(self.logged(daemon), [{'amount': 3}])

    def test_the_shell_guard_stays_until_it_is_removed(self):
        daemon, program = self.run_handler('shell-guard')
        daemon.restart()
        self.assertRaises(harness.Refused, daemon.publish, 'orders', 'new', {})
        program.process.terminate()
        self.assertEqual(program.wait_exit(), 0)
        self.assertEqual(self.start_handler(daemon, 'remove-guard').wait_exit(), 0)
        self.assertEqual(daemon.publish('orders', 'new', {}), 1)

    def test_a_guard_checks_the_result_of_a_rewrite(self):
        daemon, _ = self.run_handler('shell-guard')
        self.start_handler(daemon, 'shell-rewrite').wait_error('registered')
        daemon.publish('orders', 'new', {'amount': 2.5})
        self.assertRaises(harness.Refused, daemon.publish, 'orders', 'new', {'amount': 0.5})
        self.assertEqual(self.logged(daemon), [{'amount': 2}])

    def test_the_library_changes_an_event(self):
        daemon = self.daemon()
        daemon.bus('news')
        self.start_handler(daemon, 'guard.py')
        harness.wait_for(lambda: daemon.call(daemon.path('news'), f'{harness.NAME}.Bus', 'ListHandlers')[0], 'the registration')
        daemon.publish('news', 'weather.wind', {'knots': 17.5})
        self.assertEqual(self.logged(daemon, 'news'), [{'knots': 17}])

    def test_the_post_handler_prints_each_order(self):
        daemon, program = self.run_handler('shell-post')
        daemon.publish('orders', 'new', {'amount': 3})
        self.assertEqual(program.wait_lines(1), ['order 1: 3'])

    @staticmethod
    def logged(daemon, bus='orders'):
        events = daemon.call(daemon.path(bus), f'{harness.NAME}.Bus', 'Fetch', '(tua{sv})', 0, 10, {})[0]
        return [json.loads(event[5]) for event in events]

    def judge_replacement(self, name, times):
        """@times: how often the program says that it is registered, at each of them."""
        daemon, program = self.run_handler(name, 'drain-window-ms=1000\n')
        for count in range(2, times + 1):
            # As long as somebody has to read what the old one has, whoever calls by name is to try again.
            daemon.call(daemon.path('news'), f'{harness.NAME}.Bus', 'Subscribe', '(asa{sv})', [], {})
            daemon.publish('news', 'other', {})
            daemon.replace()
            program.wait(lambda wanted=count: ''.join(program.lines + program.errors).count('registered') == wanted, f'registration {count}')
        self.assertNotIn('Traceback', ''.join(program.errors))
        return daemon, program

    def test_shell_at_a_replacement(self):
        daemon, _ = self.judge_replacement('shell-guard', 3)
        with self.assertRaises(harness.Refused):
            daemon.publish('orders', 'new', {})

    def test_c_at_a_replacement(self):
        daemon, program = self.judge_replacement('c-handler', 3)
        ids = [daemon.publish('news', 'weather.wind', {}) for _ in range(2)]
        program.wait(lambda: f'{ids[1]} weather.wind {{}}' in program.lines, 'the last event')
        self.assertEqual([line for line in program.lines if 'weather' in line], [f'{id} weather.wind {{}}' for id in ids])

    def test_without_a_bus(self):
        """What another owner of the name would not mend ends them."""
        daemon = self.daemon('auto-create-buses=false\n')
        program = self.start_handler(daemon, 'c-handler')
        self.assertEqual(program.wait_exit(), 1)
        self.assertIn('no bus', ''.join(program.errors))
        # The command waits for the bus instead.
        command = self.start_handler(daemon, 'shell-guard')
        command.wait(lambda: 'does not exist yet' in ''.join(command.errors), 'the notice')

    def test_c(self):
        daemon, program = self.run_handler('c-handler')
        for knots in range(3):
            daemon.publish('news', 'weather.wind', {'knots': knots})
        daemon.publish('news', 'other', {})
        program.wait(lambda: len(program.lines) >= 4, 'three events')
        daemon.restart()
        program.wait(lambda: program.lines.count('registered') == 2, 'the second registration')
        last = daemon.publish('news', 'weather.end', {})
        program.wait(lambda: f'{last} weather.end {{}}' in program.lines, 'the last event')
        self.assertEqual(program.lines[:4], ['registered'] + [f'{knots + 1} weather.wind {{"knots": {knots}}}' for knots in range(3)])

    def test_every_program_is_run(self):
        """The programs of the host run in test-docs-host.py."""
        self.assertEqual([word for word, *_ in PROGRAM.findall(read_page())], ['shell-guard', 'remove-guard', 'shell-rewrite', 'shell-post'])
        self.assertEqual(read_page().count('\n```') // 2, 5 + len(blocks('docs/handlers.md', 'A host with a bus for each session')))


if __name__ == '__main__':
    harness.main(harness.missing(('jq', 'jq')))
