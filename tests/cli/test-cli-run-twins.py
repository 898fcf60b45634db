#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""`headway run` beside the shell, nohup, xargs and GNU parallel.

Their outcomes are recorded in run-twins.json. With HEADWAY_LONG they run too, and HEADWAY_RENEW
writes that file.
"""

import json
import os
import pathlib
import re
import subprocess
import tempfile

from cli_case import PATIENCE, main
from run_case import RunCase
from run_twins import SCENARIOS, SHARED, SIDES
from support import IS_LONG, long, needs

HERE = pathlib.Path(__file__).resolve().parent
RECORD = HERE / "run-twins.json"


@long(also_small=True)
class Twins(RunCase):
    def play(self, side):
        outcomes = {}
        for name, scenario in SCENARIOS.items():
            if IS_LONG or not scenario.is_slow:
                folder = tempfile.mkdtemp(dir=self.home)
                # The tests may run under nohup, or in the background of a shell.
                outcomes[name] = subprocess.run(
                    [
                        "env",
                        "--default-signal",
                        "bash",
                        "-c",
                        SHARED + SIDES[side] + scenario.script,
                    ],
                    cwd=folder,
                    env={**self.env, "HOME": folder},
                    stdin=subprocess.DEVNULL,
                    stdout=subprocess.PIPE,
                    text=True,
                    timeout=4 * PATIENCE,
                    check=False,
                ).stdout
        return outcomes

    @needs(*["parallel"] * IS_LONG)
    def test_each_scenario_ends_as_with_the_usual_tool_or_as_declared(self):
        self.maxDiff = None
        if "HEADWAY_RENEW" in os.environ:
            RECORD.write_text(json.dumps(self.play("twin"), indent=2) + "\n")
        twin = json.loads(RECORD.read_text())
        if IS_LONG:
            self.assertEqual(self.play("twin"), twin)
        outcomes = self.play("headway")
        self.assertEqual(
            outcomes, {name: SCENARIOS[name].outcome or twin[name] for name in outcomes}
        )

    def test_the_manual_lists_exactly_the_declared_differences(self):
        twin = json.loads(RECORD.read_text())
        self.assertEqual(
            [name for name, scenario in SCENARIOS.items() if twin[name] in ("", scenario.outcome)],
            [],
        )
        page = (HERE.parent.parent / "docs/man/headway-run.1.rst").read_text().replace("``", "`")
        entries = [
            " ".join(entry.split())
            for entry in re.search(r"(?s)DIFFERENCES FROM.*?\n- (.*?)\n\n", page)[1].split("\n- ")
        ]
        phrases = {scenario.phrase for scenario in SCENARIOS.values()} - {None}
        self.assertEqual(
            [entry for entry in entries if not any(phrase in entry for phrase in phrases)], []
        )
        self.assertEqual(
            [phrase for phrase in phrases if not any(phrase in entry for entry in entries)], []
        )


if __name__ == "__main__":
    main()
