#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The work that the command does for a listing, in instructions as Valgrind counts them."""

import json
import pathlib
import re
import subprocess

from cli_case import PATIENCE, Case, main
from support import needs


@needs("valgrind")
class Costs(Case):
    flags = ("--set=principal-events-per-second=0", "--set=values-max=40000")

    def count(self, n_lines: int, *arguments: str, status: int = 0) -> int:
        """Returns the instructions of a command that prints @n_lines."""
        counts = pathlib.Path(self.folder, "counts")
        tool = [
            "valgrind",
            "--tool=cachegrind",
            "--cache-sim=no",
            f"--cachegrind-out-file={counts}",
        ]
        done = subprocess.run(
            [*tool, *self.command(*arguments)],
            env=self.env,
            capture_output=True,
            timeout=10 * PATIENCE,
            check=False,
        )
        self.assertEqual(
            (done.returncode, len(done.stdout.splitlines())), (status, n_lines), done.stderr
        )
        instructions = int(re.findall(r"(?m)^summary: (\d+)", counts.read_text())[0])
        print("#", instructions, "instructions:", *arguments)
        return instructions

    def publish(self, bus: str, numbers: range, **members: object) -> None:
        lines = (json.dumps({"topic": f"t.{n}", **members}) + "\n" for n in numbers)
        self.run_headway("pub", bus, "--ndjson", stdin="".join(lines))

    def test_a_job_costs_a_small_multiple_of_its_event(self) -> None:
        self.run_headway("group", "create", "q", "g")
        self.publish("q", range(2000), data={"pad": "x" * 300})
        for self.http in False, True:
            log = self.count(2000, "log", "q", "--json")
            self.assertLess(self.count(2000, "jobs", "q", "--json"), 4 * log)
            # The table has a heading, and a note that there is no worker.
            self.assertLess(self.count(2002, "jobs", "q"), 10 * log)

    def test_a_finished_job_costs_a_small_multiple_of_its_event(self) -> None:
        self.run_headway("group", "create", "q", "g")
        self.publish("q", range(500), data={"pad": "x" * 300})
        self.run_headway("work", "q", "g", "--until-empty", "--", "true")
        for self.http in False, True:
            log = self.count(500, "log", "q", "--json")
            self.assertLess(self.count(500, "jobs", "q", "--all", "--json"), 4 * log)

    def test_each_id_of_a_library_call_costs_the_same(self) -> None:
        """`cancel` first lists its ids in one call. Here none is selected, and headwayd then refuses
        to cancel so many."""
        self.run_headway("group", "create", "q", "g")
        self.run_headway("pub", "q", "t", "--lines", stdin="1\n" * 32768)
        few, many = (
            self.count(0, "cancel", "q", f"1-{n}", "--principal=nobody", status=1)
            for n in (8192, 32768)
        )
        self.assertLess(many, 5 * few)

    def test_each_value_costs_the_same(self) -> None:
        self.publish("v", range(1024), data=1, retain=True)
        few = self.count(1024, "get", "v")
        self.publish("v", range(1024, 12 * 1024), data=1, retain=True)
        self.assertLess(self.count(12 * 1024, "get", "v"), 14 * few)


if __name__ == "__main__":
    main()
