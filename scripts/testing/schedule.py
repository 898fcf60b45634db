# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs as many test programs at once as keep the processors busy, by their measured use of the
processor.
"""
import multiprocessing
import multiprocessing.connection
import os
import pathlib
import signal
from collections.abc import Iterator
from multiprocessing.context import ForkProcess
from typing import Any, NamedTuple

from .execution import STOP_SIGNALS, Result, supervise
from .programs import ROOT, Program

TABLE = pathlib.Path(ROOT, "tests/processor-use.txt")
LISTED_SECONDS_MIN = 2
# Programs that mostly wait work in bursts, and too many of them would have theirs at the same
# moment.
LOAD_MIN = 0.2


class Use(NamedTuple):
    seconds: float = 0
    load: float = 1  # processor time divided by elapsed time


def key_of(program: Program) -> str:
    is_full = "HEADWAY_SHORT" not in os.environ and program.suites != {"long"}
    return (
        ("full:" if is_full else "") + ("sanitized:" if program.is_sanitized else "") + program.name
    )


def find_use(table: dict[str, Use], program: Program) -> Use:
    """A program that has not been measured is like its smaller form."""
    keys = (
        key_of(program),
        key_of(program).removeprefix("full:"),
        program.name.removesuffix("-long"),
    )
    return next((table[key] for key in keys if key in table), Use())


def read_table() -> dict[str, Use]:
    rows = [
        line.split() for line in TABLE.read_text().splitlines() if line and not line.startswith("#")
    ]
    return {key: Use(float(seconds), float(load)) for key, seconds, load in rows}


def renew_table(results: list[Result]) -> None:
    table = read_table()
    for result in results:
        if not (result.failed or result.skipped or result.problem or result.program.case):
            table[key_of(result.program)] = Use(
                result.seconds, result.processor_seconds / result.seconds
            )
    lines = [line for line in TABLE.read_text().splitlines() if line.startswith("#")]
    lines += [
        f"{key:44} {use.seconds:5.0f} {use.load:5.2f}"
        for key, use in sorted(table.items())
        if use.seconds >= LISTED_SECONDS_MIN
    ]
    TABLE.write_text("\n".join(lines) + "\n")


def start(program: Program, patience: float) -> tuple[Any, ForkProcess]:
    """Returns the connection on which the result comes, and the supervisor."""
    receiver, sender = multiprocessing.Pipe(duplex=False)
    # The child of a fork server, which is the default since Python 3.14, would outlive this
    # process.
    supervisor = ForkProcess(target=supervise, args=(program, patience, sender), daemon=True)
    signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)
    supervisor.start()
    signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)
    sender.close()
    return receiver, supervisor


def run_all(programs: list[Program], capacity: float, patience: float) -> Iterator[Result]:
    """Yields results as they come.

    The loads of the running programs add up to at most @capacity, unless only one runs.
    """
    table = read_table()

    def load_of(program: Program) -> float:
        return capacity if program.is_alone else max(find_use(table, program).load, LOAD_MIN)

    # Long programs go first, so that none is left alone at the end.
    waiting = sorted(
        programs,
        key=lambda program: (program.is_alone, find_use(table, program).seconds),
        reverse=True,
    )
    running: dict[Any, tuple[Program, ForkProcess]] = {}
    while waiting or running:
        for program in list(waiting):
            if (
                not running
                or sum(load_of(other) for other, _ in running.values()) + load_of(program)
                <= capacity
            ):
                waiting.remove(program)
                receiver, supervisor = start(program, patience)
                running[receiver] = program, supervisor
        for receiver in multiprocessing.connection.wait(running):
            program, supervisor = running.pop(receiver)
            with receiver:
                try:
                    result = receiver.recv()
                except EOFError:
                    result = Result(
                        program, 0, 0, "", problem="its supervisor has ended without a result"
                    )
            supervisor.join()
            yield result
