# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs as many test programs at once as keep the processors busy, by their measured use of the processor."""
import concurrent.futures
import pathlib
from collections.abc import Iterator
from typing import NamedTuple

from .execution import Result, execute, prepare_process
from .programs import ROOT, Program

TABLE = pathlib.Path(ROOT, 'tests/processor-use.txt')
LISTED_SECONDS_MIN = 2
# Programs that mostly wait work in bursts, and too many of them would have theirs at the same moment.
LOAD_MIN = 0.2


class Use(NamedTuple):
    seconds: float = 0
    load: float = 1  # processor time divided by elapsed time


def key_of(program: Program) -> str:
    return ('sanitized:' if program.is_sanitized else '') + program.name


def read_table() -> dict[str, Use]:
    rows = [line.split() for line in TABLE.read_text().splitlines() if line and not line.startswith('#')]
    return {key: Use(float(seconds), float(load)) for key, seconds, load in rows}


def renew_table(results: list[Result]) -> None:
    table = read_table()
    for result in results:
        if not (result.failed or result.skipped or result.problem or result.program.case):
            table[key_of(result.program)] = Use(result.seconds, result.processor_seconds / result.seconds)
    lines = [line for line in TABLE.read_text().splitlines() if line.startswith('#')]
    lines += [f'{key:44} {use.seconds:5.0f} {use.load:5.2f}' for key, use in sorted(table.items()) if use.seconds >= LISTED_SECONDS_MIN]
    TABLE.write_text('\n'.join(lines) + '\n')


def run_all(programs: list[Program], capacity: float, patience: float) -> Iterator[Result]:
    """Yields results as they come. The loads of the running programs add up to at most @capacity, unless only one runs."""
    table = read_table()

    def load_of(program: Program) -> float:
        return capacity if program.is_alone else max(table.get(key_of(program), Use()).load, LOAD_MIN)

    # Long programs go first, so that none is left alone at the end.
    waiting = sorted(programs, key=lambda program: (program.is_alone, table.get(key_of(program), Use()).seconds), reverse=True)
    running: dict[concurrent.futures.Future[Result], float] = {}
    with concurrent.futures.ProcessPoolExecutor(int(capacity / LOAD_MIN) + 1, initializer=prepare_process) as pool:
        while waiting or running:
            for program in list(waiting):
                if not running or sum(running.values()) + load_of(program) <= capacity:
                    waiting.remove(program)
                    running[pool.submit(execute, program, patience)] = load_of(program)
            for future in concurrent.futures.wait(running, return_when=concurrent.futures.FIRST_COMPLETED).done:
                del running[future]
                yield future.result()
