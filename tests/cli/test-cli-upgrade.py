#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The queues of commands of 0.4.0 and later open whole, and go on. tests/daemon/state/README.md
says what they hold.
"""

import pathlib
import subprocess
import sys

sys.dont_write_bytecode = True
from cli_case import main
from run_case import RunCase

HERE = pathlib.Path(__file__).resolve().parent


class Upgrade(RunCase):
    fixture, folder_of_commands = HERE / "release-0.4.0.tar.gz", "/usr"

    def start_daemon(self):
        if not pathlib.Path(self.folder, "state").exists():
            # With their original times, the files would expire.
            subprocess.run(
                ["tar", "--extract", "--touch", "--no-same-owner", "--file", self.fixture],
                cwd=self.folder,
                check=True,
            )
            machine = pathlib.Path("/etc/machine-id")
            root = pathlib.Path(self.folder, "headway/run/local")
            root.rename(root.with_name(machine.exists() and machine.read_text().strip() or "local"))
        super().start_daemon()

    def states(self, queue, count):
        return [job["state"] for job in self.jobs(queue, *map(str, range(1, count + 1)))]

    def test_finished_commands_keep_their_output(self):
        self.assertEqual(
            self.states("run", 6), ["done", "failed", "running", "waiting", "waiting", "cancelled"]
        )
        self.assertEqual(
            (self.headway("output", "run", "1"), self.errors), (b"out\n\xff\0end", "err\n")
        )
        self.assertEqual(self.headway("output", "run", "2"), b"failing\n")
        self.assertEqual(self.headway("output", "batch", "2"), b"bad.txt bad\n")
        self.assertEqual(self.headway("run", "--again=2", "--wait", status=3), b"failing\n")

    def test_waiting_commands_run_and_interrupted_ones_do_not(self):
        self.headway("run", "--resume")
        self.headway("wait", "run", "3", "4", "5", status=1)
        self.headway("wait", "batch", "3", "4", "5", status=1)
        self.assertEqual(
            self.states("run", 6), ["done", "failed", "failed", "done", "failed", "cancelled"]
        )
        self.assertIn("interrupted", self.job("3")["reason"])
        self.assertEqual(self.headway("output", "run", "3"), b"begun\n")
        self.assertEqual(
            self.headway("output", "run", "4").decode(),
            f"grüß dich {self.folder_of_commands} 0027 two words\n",
        )
        self.assertEqual(len(self.files("run@*/*/0.2")), 1, "the output of a second start")
        self.assertEqual(self.states("batch", 5), ["done", "failed", "failed", "done", "done"])
        self.assertEqual(
            self.headway("output", "batch", "4").decode(), "b/fünf sechs.png fünf sechs\n"
        )


class Upgrade05(Upgrade):
    fixture, folder_of_commands = HERE / "release-0.5.0.tar.gz", "/proc"

    def test_commands_keep_their_input_time_conditions_and_priority(self):
        self.headway("run", "--resume")
        self.headway("wait", "terms", *"3456789", status=1)
        expected = ["retrying"] * 2 + ["failed"] * 2 + ["done"] * 5
        self.wait(lambda: self.states("terms", 9) == expected)
        self.assertIn("job 3", self.job("4", "terms")["reason"])
        self.assertEqual(self.headway("output", "terms", "5"), b"in\n\xff\0put")
        by_start = sorted("789", key=lambda number: int(self.headway("output", "terms", number)))
        self.assertEqual(by_start, ["9", "8", "7"])
        self.headway("retry", "terms", "1")
        self.headway("wait", "terms", "1", "2")
        self.assertEqual(
            [self.headway("output", "terms", number) for number in "126"],
            [b"late\n", b"after\n", b"due\n"],
        )

    def test_a_waiting_batch_halts(self):
        self.headway("run", "--resume")
        self.headway("wait", "halting", "2", "3", "4", status=1)
        self.assertEqual(self.states("halting", 4), ["failed", "done", "failed", "cancelled"])
        self.assertEqual(self.headway("output", "halting", "3"), b"2 bad\n")

    def test_a_halted_batch_continues_with_the_item_that_has_failed(self):
        topic = self.job("2", "halted")["event"]["topic"]
        self.assertEqual(
            self.headway("run", "--queue=halted", f"--continue={topic}", status=1), b"2 bad\n"
        )


class Upgrade06(Upgrade05):
    fixture = HERE / "release-0.6.0.tar.gz"

    def test_a_command_keeps_the_nice_value_of_its_caller(self):
        self.headway("run", "--resume")
        self.headway("wait", "callers", "2")
        self.assertEqual(self.headway("output", "callers", "2"), b"19\n")

    def test_a_batch_continues_after_ctrl_c(self):
        topic = self.job("3", "callers")["event"]["topic"]
        self.assertEqual(self.headway("run", "--queue=callers", f"--continue={topic}"), b"a\nb\n")


class Upgrade07(Upgrade06):
    fixture = HERE / "release-0.7.0.tar.gz"


class Upgrade08(Upgrade07):
    fixture = HERE / "release-0.8.0.tar.gz"


class Upgrade09(Upgrade08):
    fixture = HERE / "release-0.9.0.tar.gz"


class Upgrade010(Upgrade09):
    fixture = HERE / "release-0.10.0.tar.gz"


class Upgrade011(Upgrade010):
    fixture = HERE / "release-0.11.0.tar.gz"


if __name__ == "__main__":
    main()
