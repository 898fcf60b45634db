# SPDX-License-Identifier: LGPL-2.1-or-later
"""A file of results that consecutive runs share, with a line of JSON for each program."""
import json

from .execution import Result
from .programs import Program


def append(path: str, result: Result) -> None:
    with open(path, "a", encoding="utf-8") as file:
        print(json.dumps({**vars(result), "program": result.program.address}), file=file)


def read(path: str, programs: list[Program]) -> list[Result]:
    """Returns the results that the file has for these programs. It is created if it is missing."""
    with open(path, "a+", encoding="utf-8") as file:
        file.seek(0)
        records = {record.pop("program"): record for record in map(json.loads, file)}
    return [
        Result(program, **records[program.address])
        for program in programs
        if program.address in records
    ]
