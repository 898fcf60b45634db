#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The queues of commands of 0.4.0 open whole, and go on. tests/daemon/state/README.md says what they hold."""

import pathlib
import subprocess
import sys

sys.dont_write_bytecode = True
from cli_case import main
from run_case import RunCase

FIXTURE = pathlib.Path(__file__).resolve().with_name("release-0.4.0.tar.gz")


class Upgrade(RunCase):
    def start_daemon(self):
        if not pathlib.Path(self.folder, "state").exists():
            # With their original times, the files would expire.
            subprocess.run(["tar", "--extract", "--touch", "--no-same-owner", "--file", FIXTURE], cwd=self.folder, check=True)
            machine = pathlib.Path("/etc/machine-id")
            root = pathlib.Path(self.folder, "headway/run/local")
            root.rename(root.with_name(machine.exists() and machine.read_text().strip() or "local"))
        super().start_daemon()

    def states(self, queue, count):
        return [job["state"] for job in self.jobs(queue, *map(str, range(1, count + 1)))]

    def test_finished_commands_keep_their_output(self):
        self.assertEqual(self.states("run", 6), ["done", "failed", "running", "waiting", "waiting", "cancelled"])
        self.assertEqual((self.headway("output", "run", "1"), self.errors), (b"out\n\xff\0end", "err\n"))
        self.assertEqual(self.headway("output", "run", "2"), b"failing\n")
        self.assertEqual(self.headway("output", "batch", "2"), b"bad.txt bad\n")
        self.assertEqual(self.headway("run", "--again=2", "--wait", status=3), b"failing\n")

    def test_waiting_commands_run_and_interrupted_ones_do_not(self):
        self.headway("run", "--resume")
        self.headway("wait", "run", "3", "4", "5", status=1)
        self.headway("wait", "batch", "3", "4", "5", status=1)
        self.assertEqual(self.states("run", 6), ["done", "failed", "failed", "done", "failed", "cancelled"])
        self.assertIn("interrupted", self.job("3")["reason"])
        self.assertEqual(self.headway("output", "run", "3"), b"begun\n")
        self.assertEqual(self.headway("output", "run", "4").decode(), "grüß dich /usr 0027 two words\n")
        self.assertEqual(len(self.files("run@*/*/0.2")), 1, "the output of a second start")
        self.assertEqual(self.states("batch", 5), ["done", "failed", "failed", "done", "done"])
        self.assertEqual(self.headway("output", "batch", "4").decode(), "b/fünf sechs.png fünf sechs\n")


if __name__ == "__main__":
    main()
