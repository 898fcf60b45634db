#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""How a session instance names real programs (docs/reference/access.md)."""

import os
import pathlib
import re
import shlex
import subprocess
import sys

from daemon_harness import Case, main
from support import needs

PYTHON = f"{sys.executable} -S"
MANUAL = pathlib.Path(__file__).resolve().parents[2] / "docs/access.md"


class ProgramTest(Case):
    def setUp(self):
        super().setUp()
        self.daemon = self.run_daemon()
        self.reader = self.client()
        self.commands = ["headway pub b t 1", f"headway pub b t 1 --http=unix:{self.daemon.socket}"]

    def write(self, name, text):
        path = pathlib.Path(self.folder, name)
        path.parent.mkdir(exist_ok=True)
        path.write_text(text + "\n", encoding="utf-8")
        return path.resolve()

    def prompt(self, *lines):
        """Gives @lines to a shell that reads its commands, as at a prompt."""
        folder = os.path.dirname(os.path.abspath(os.environ["HEADWAY"]))
        env = os.environ | {
            "PATH": f"{folder}:{os.environ['PATH']}",
            "DBUS_SESSION_BUS_ADDRESS": self.message_bus.address,
        }
        text = "\n".join([*lines, "exit\n"]).encode()
        subprocess.run(
            ["sh", "-e"], input=text, cwd=self.folder, env=env, stdout=subprocess.PIPE, check=True
        )

    def principals(self):
        return [event[3] for event in self.reader.bus("b", "Fetch", "(tua{sv})", 0, 100, {})[0]]

    def hints(self):
        self.assert_clean(self.daemon)
        return [line for line in self.daemon.errors().splitlines() if "HEADWAY_PROGRAM" in line]

    def test_os_system_publishes_for_the_script(self):
        self.write("app.py", f"import os; os.system({'; '.join(self.commands)!r} + '; true')")
        self.prompt(f"{PYTHON} app.py")
        self.assertEqual(self.principals(), ["prog:app.py"] * 2)

    def test_a_retry_in_one_shell_command_publishes_once(self):
        attempts = [f"{command} --key=k" for command in self.commands]
        self.write("job.sh", "\n".join(f"bash -c '! {one} || {one}'" for one in attempts))
        self.prompt("sh job.sh")
        self.assertEqual(self.principals(), ["prog:job.sh"])

    def test_a_prompt_keeps_its_name(self):
        self.prompt(self.commands[0], f"sh -c '{self.commands[0]}; true'")
        self.assertEqual(self.principals(), ["prog:headway"] * 2)

    def test_a_folder_gives_its_name(self):
        self.write("shop/__main__.py", f"import os; os.system({self.commands[0]!r})")
        self.prompt("cd shop", f"{PYTHON} .")
        self.assertEqual(self.principals(), ["prog:shop"])

    @needs("curl", "gdbus")
    def test_the_variable_names_every_client(self):
        self.prompt(
            "export HEADWAY_PROGRAM=backup",
            *self.commands,
            f"curl -fsS --unix-socket {self.daemon.socket} http://localhost/bus/b/events"
            """ --json '{"type": "message", "topic": "t", "data": 1}'""",
            "gdbus call -e -d org.headway.Headway1 -o /org/headway/Headway1/bus/b"
            " -m org.headway.Headway1.Bus.Publish t 1 {}",
        )
        self.assertEqual(self.principals(), ["prog:backup"] * 4)
        self.assertEqual(self.hints(), [])

    def test_the_example_of_the_manual(self):
        self.write("main.py", f"import os; os.system({self.commands[0]!r})")
        self.prompt(re.search(r"`(HEADWAY_PROGRAM=\w+ .*?)`", MANUAL.read_text("utf-8"))[1])
        self.assertEqual(self.principals(), ["prog:backup"])

    def test_two_files_of_one_name_are_reported_once(self):
        first = self.write("a/run.sh", f"cd /; {self.commands[0]}")
        second = self.write("b/run.sh", self.commands[1])
        self.write("c/run.sh", self.commands[0])
        self.prompt(*(f"(cd {folder}; sh run.sh)" for folder in "abcab"))
        [hint] = self.hints()
        self.assertIn(f'"{first}" and "{second}" both publish as prog:run.sh', hint)

    def test_other_callers_of_that_name_are_not_reported(self):
        path = self.write("a/run.sh", f"cd ${{1:-.}}; {self.commands[0]}")
        self.write("reads/run.sh", "headway log b")
        self.write("agent/run.sh", f"{self.commands[0]} --principal=agent:a")
        self.write("named/run.sh", self.commands[0])
        self.prompt(
            f"sh {shlex.quote(str(path))}",
            "ln -s a link; sh link/run.sh",
            "(cd a; sh run.sh ../reads)",
            "sh reads/run.sh; sh agent/run.sh",
            "HEADWAY_PROGRAM=run.sh sh named/run.sh",
        )
        self.assertEqual(self.hints(), [])


if __name__ == "__main__":
    main()
