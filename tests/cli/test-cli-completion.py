#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The completions in real shells, with the names that a real headwayd has."""

import os
import pty
import re
import select
import subprocess
import sys

sys.dont_write_bytecode = True
from cli_case import HEADWAY, PATIENCE, Case, main  # noqa: E402
from support import needs

DATA = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../data")

# What is typed, and what the only completion makes of its last word.
CASES = [
    ("headway lo", "log"),
    ("headway help tic", "ticket"),
    ("headway log ne", "news"),
    ("headway log -n 5 --json ne", "news"),
    ("headway log news --curs", "--cursor-file="),
    ("headway log news --foll", "--follow"),
    ("headway create x --storage=du", "--storage=durable"),
    ("headway create x --when-full r", "refuse"),
    ("headway bridge news --from=sy", "--from=system"),
    ("headway group disc", "discard"),
    ("headway group list ne", "news"),
    ("headway work news th", "thumbnails"),
    ("headway group retry news th", "thumbnails"),
    ("headway handle news --rew", "--rewrite"),
    ("headway handle news --rem", "--remove="),
    ("headway outp", "output"),
    ("headway output ne", "news"),
    ("headway run --eac", "--each"),
    ("headway run -j 2 dbus-daem", "dbus-daemon"),
    ("headway run --each -- dbus-daem", "dbus-daemon"),
    ("headway work news g -- dbus-daem", "dbus-daemon"),
]


class Completion(Case):
    def setUp(self):
        super().setUp()
        self.env.update(
            PATH=os.path.dirname(HEADWAY) + os.pathsep + self.env["PATH"],
            HOME=self.folder,
            ZDOTDIR=self.folder,
            XDG_DATA_HOME=self.folder,
            TERM="xterm",
        )
        self.run_headway("create", "news")
        self.run_headway("work", "news", "thumbnails", "--until-empty", "--", "true")

    def output(self, *command):
        done = subprocess.run(
            command, env=self.env, capture_output=True, text=True, timeout=PATIENCE, check=True
        )
        self.assertEqual(done.stderr, "")
        return done.stdout

    def test_bash(self):
        script = 'source "$1"; COMP_LINE=$2; COMP_POINT=${#2}; _headway; echo "${COMPREPLY[@]}"'
        for line, expected in CASES:
            # Bash replaces only the part after "=".
            self.assertEqual(
                self.output("bash", "-c", script, "bash", f"{DATA}/headway", line),
                re.sub(r".*=(?=.)", "", expected) + "\n",
            )

    @needs("fish")
    def test_fish(self):
        for line, expected in CASES:
            out = self.output(
                "fish",
                "--no-config",
                "-c",
                "source $argv[1]; complete -C $argv[2]",
                f"{DATA}/completion/headway.fish",
                line,
            )
            self.assertEqual(
                sorted({row.split("\t")[0] for row in out.splitlines()}), [expected], line
            )

    @needs("zsh")
    def test_zsh(self):
        with open(f"{self.folder}/.zshrc", "w", encoding="utf-8") as file:
            file.write(
                f"fpath=({DATA}/completion $fpath); autoload compinit; compinit -u -D\n"
                'show() { print -r "<<$BUFFER>>"; BUFFER= }; zle -N show; bindkey -e "^T" show; PS1=ready\n'
            )
        master, slave = pty.openpty()
        self.addCleanup(os.close, master)
        shell = subprocess.Popen(
            ["zsh", "-d", "-i"],
            env=self.env,
            stdin=slave,
            stdout=slave,
            stderr=slave,
            start_new_session=True,
        )
        os.close(slave)
        self.addCleanup(shell.wait)
        self.addCleanup(shell.kill)

        def read_until(pattern):
            seen = b""
            while not (found := re.search(pattern, seen)):
                self.assertTrue(select.select([master], [], [], PATIENCE)[0], seen)
                seen += os.read(master, 4096)
            return found

        read_until(b"ready")
        for line, expected in CASES:
            os.write(master, line.encode() + b"\t\x14")
            self.assertEqual(
                read_until(b"<<(.*)>>").group(1).decode().split(), [*line.split()[:-1], expected]
            )


if __name__ == "__main__":
    main()
