# SPDX-License-Identifier: LGPL-2.1-or-later
"""Files of results that consecutive runs share, with a line of JSON for each program."""
import contextlib
import dataclasses
import json
import os
import random
from typing import Any

from . import changes
from .execution import Result
from .programs import FIXED_SEED, SEED_MAX, Program

# A result does not hold for other values of these variables.
VARIABLES = "CC", "HEADWAY_SHORT", "HEADWAY_SOAK"


def append(path: str, result: Result, **members: object) -> None:
    with open(path, "a", encoding="utf-8") as file:
        print(json.dumps({**vars(result), "program": result.program.address, **members}), file=file)


def load(path: str) -> dict[str, dict[str, Any]]:
    """Returns the last record of each program. The file is created if it is missing."""
    records = {}
    with open(path, "a+", encoding="utf-8") as file:
        file.seek(0)
        for line in file:
            # A crash or a full disk can have cut a line short. Its program then runs again.
            with contextlib.suppress(ValueError):
                record = json.loads(line)
                records[record.pop("program")] = record
    return records


def read(path: str, programs: list[Program]) -> list[Result]:
    records = load(path)
    return [
        Result(program, **records[program.address])
        for program in programs
        if program.address in records
    ]


class Progress:
    """The last run of each program with any seed, and a snapshot of the sources that it had.

    The snapshot is taken before the build, so a file that is edited during a run counts as changed.
    Without git there is none, and every program runs again.
    """

    def __init__(self, path: str) -> None:
        os.makedirs(os.path.dirname(os.path.abspath(path)), exist_ok=True)
        self.path = path
        self.records = load(path)
        self.snapshot = changes.take_snapshot()
        self.variables = [os.environ.get(name) for name in VARIABLES]

    def add(self, result: Result, has_passed: bool) -> None:
        program = dataclasses.replace(result.program, seed=FIXED_SEED)
        run = {
            "seed": result.program.seed,
            "has_passed": has_passed,
            "snapshot": self.snapshot,
            "variables": self.variables,
        }
        append(self.path, dataclasses.replace(result, program=program, output=""), run=run)

    def last_run(self, program: Program) -> dict[str, Any]:
        return dict(self.records.get(program.address, {}).get("run", {}))

    def choose_seed(self, program: Program) -> int:
        """A program that has failed keeps its seed, because another one could hide the fault."""
        run = self.last_run(program)
        return int(run["seed"]) if run and not run["has_passed"] else random.randint(0, SEED_MAX)

    def find_passed(self, programs: list[Program]) -> list[Result]:
        """Returns the results that no later change has made invalid."""
        by_snapshot: dict[str, list[Program]] = {}
        for program in programs:
            run = self.last_run(program)
            if run and run["has_passed"] and run["variables"] == self.variables:
                by_snapshot.setdefault(run["snapshot"], []).append(program)
        valid = []
        for snapshot, passed in by_snapshot.items():
            paths = changes.compare_snapshots(snapshot, self.snapshot)
            if paths is not None and not any(path.startswith("src/") for path in paths):
                affected = changes.select(passed, paths)
                valid += [program for program in passed if program not in affected]
        return [
            Result(each, **{k: v for k, v in self.records[each.address].items() if k != "run"})
            for each in valid
        ]
