# SPDX-License-Identifier: LGPL-2.1-or-later
"""Files of results that consecutive runs share, with a line of JSON for each program."""
import dataclasses
import json
import os
from typing import Any

from . import changes
from .execution import Result
from .programs import FIXED_SEED, Program


def append(path: str, result: Result, **members: str) -> None:
    with open(path, "a", encoding="utf-8") as file:
        print(json.dumps({**vars(result), "program": result.program.address, **members}), file=file)


def load(path: str) -> dict[str, dict[str, Any]]:
    """Returns the last record of each program. The file is created if it is missing."""
    with open(path, "a+", encoding="utf-8") as file:
        file.seek(0)
        return {record.pop("program"): record for record in map(json.loads, file)}


def read(path: str, programs: list[Program]) -> list[Result]:
    records = load(path)
    return [
        Result(program, **records[program.address])
        for program in programs
        if program.address in records
    ]


class Passes:
    """The programs that have passed with any seed, each with a snapshot of the sources.

    The snapshot is taken before the build, so a file that is edited during a run counts as changed.
    Without git there is none, and no result is kept.
    """

    def __init__(self, path: str) -> None:
        os.makedirs(os.path.dirname(os.path.abspath(path)), exist_ok=True)
        self.path = path
        self.snapshot = changes.take_snapshot()

    def add(self, result: Result) -> None:
        program = dataclasses.replace(result.program, seed=FIXED_SEED)
        if self.snapshot:
            result = dataclasses.replace(result, program=program, output="")
            append(self.path, result, snapshot=self.snapshot)

    def read(self, programs: list[Program]) -> list[Result]:
        """Returns the results that no later change has made invalid."""
        records = load(self.path)
        snapshots = {address: record.pop("snapshot") for address, record in records.items()}
        results = []
        for snapshot in set(snapshots.values()):
            passed = [each for each in programs if snapshots.get(each.address) == snapshot]
            paths = changes.compare_snapshots(snapshot, self.snapshot)
            if paths is None or any(path.startswith("src/") for path in paths):
                continue
            affected = changes.select(passed, paths)
            results += [
                Result(each, **records[each.address]) for each in passed if each not in affected
            ]
        return results
