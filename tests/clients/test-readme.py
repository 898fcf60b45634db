#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The examples of README.md and one each of docs/http-api.md and docs/settings.md, run in the shell that `make shell` opens."""
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
import harness  # noqa: E402
from shell_case import blocks  # noqa: E402

ROOT = os.path.join(harness.HERE, '..', '..')
SHELL = os.path.join(ROOT, 'scripts', 'shell.sh')
BUILD = os.path.join(os.path.dirname(os.environ['HEADWAYD']), '..', '..')
README = pathlib.Path(ROOT, 'README.md').read_text('utf-8')


def examples(language):
    return re.findall(rf'(?ms)^```{language}\n(.*?)^```$', README)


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

    def run_shell(self, text, **variables):
        environment = {**os.environ, 'BUILD': BUILD, 'PATH': '/usr/bin:/bin',
                       'PYTHONDONTWRITEBYTECODE': '1', **variables}
        done = subprocess.run([SHELL, 'bash', '-ec', text], capture_output=True, text=True,
                              timeout=120, env=environment)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_the_first_commands_print_what_is_shown(self) -> None:
        """At a prompt the principal is prog:headway, but here a script runs the commands."""
        session, = examples('console')
        commands = ''.join(re.findall(r'(?m)^\$ (.*\n)', session))
        shown = re.sub(r'(?m)^\$ .*\n', '', session)
        clock = re.compile(r'\d\d:\d\d:\d\d\.\d{3}')
        output = self.run_shell(commands, HEADWAY_PROGRAM='headway')
        self.assertEqual(clock.sub('TIME', output), clock.sub('TIME', shown))

    def test_the_examples_work_in_their_order(self):
        commands = ''.join(text for text in examples('sh') if not text.startswith('make '))
        # headwayd learns of the new setting a moment after gsettings has returned.
        output = self.run_shell(commands + """wait
            until headway create new$((++n)) && headway info new$n | grep '100000 events'; do
                [ $SECONDS -lt 100 ]
                sleep 0.1
            done""")
        plain, fair = re.findall(r'# line (\d+)', commands)
        self.assertRegex(output, '(?ms)' + '.*'.join([
            r'\A\(uint64 1,', r'^data: {"id":1,[^\n]*"knots":17',
            'interface org.headway.Headway1.Bus', f'^{plain}:10001 ', f'^{fair}:10001 ',
            r'^10001 [^\n]*battery', '^weather.wind 17$', 'CAT$', '^ring size']))

    def test_the_settings_for_celery_run_a_task(self):
        """tests/packages/test-wheel.py installs the package, so this uses it from its source."""
        settings, = examples('python')
        output = self.run_shell("""
            export PYTHONPATH=$PWD/src/clients/python
            cd "$HEADWAY_SHELL"
            echo "$TASKS" > tasks.py
            python3 -m celery -A tasks --quiet worker &
            trap 'kill $!; wait' EXIT
            python3 -c 'import tasks; print(tasks.add.delay(1, 2).get())'
            """, TASKS=settings + '@app.task\ndef add(x, y): return x + y')
        self.assertIn('3', output.splitlines())

    def test_the_lines_for_http_publish_and_read(self):
        with open(os.path.join(ROOT, 'docs', 'http-api.md'), encoding='utf-8') as file:
            text = re.search(r'^(?:    .*\n)+', file.read(), re.MULTILINE)[0]
        lines = self.read_until(['sh', '-c'], text, 'build.done')
        self.assertRegex(lines[0], r'^{"id":1}retry: 3000$')
        self.assertRegex(lines[1], r'^data: {"id":1,.*"data":{"seconds":812},"topic":"build.done"')

    def test_the_lines_for_tcp_open_the_port(self):
        """The shell has no systemd, so a headwayd that replaces the first one is the restart."""
        commands, = blocks('docs/settings.md', 'Listening on TCP')
        output = self.run_shell("""
            systemctl() {
                headwayd --replace > "$HEADWAY_SHELL/second.log" 2>&1 &
                trap 'kill $!; wait' EXIT
            }
            """ + commands.replace(':8787', ':$PORT') + """
            until curl -s "http://127.0.0.1:$PORT/health" > "$HEADWAY_SHELL/health"; do
                [ $SECONDS -lt 100 ]
                sleep 0.1
            done
            headway pub news weather.wind 17
            token=$(headway token create reader subscribe news)
            curl -s -H "Authorization: Bearer $token" "http://127.0.0.1:$PORT/bus/news/events?after=0&follow=0"
            """, PORT=str(harness.free_port()))
        self.assertIn('"data":17', output)

    def test_the_shell_ends_well_after_its_headwayd_was_killed(self):
        done = subprocess.run([SHELL, 'sh', '-c', 'kill -KILL $(pgrep -P $PPID -x headwayd)'], env={**os.environ, 'BUILD': BUILD},
                              capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertNotIn('No such process', done.stderr)

    def test_the_shell_never_starts_an_installed_headwayd(self):
        """That one would open the real state of the user."""
        data = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (data / 'dbus-1/services').mkdir(parents=True)
        (data / 'dbus-1/services/org.headway.Headway1.service').write_text(
            f'[D-BUS Service]\nName=org.headway.Headway1\nExec=/usr/bin/touch {data}/started\n')
        output = self.run_shell("""
            kill $(pgrep -P $PPID -x headwayd)
            while gdbus call -e -d org.freedesktop.DBus -o / -m org.freedesktop.DBus.GetNameOwner org.headway.Headway1; do
                sleep 0.1
            done
            gdbus call -e -t 5 -d org.headway.Headway1 -o / -m org.freedesktop.DBus.Peer.Ping 2>&1 || true
            """, XDG_DATA_DIRS=f'{data}:/usr/share')
        self.assertFalse((data / 'started').exists())
        self.assertIn('ServiceUnknown', output)


harness.main()
