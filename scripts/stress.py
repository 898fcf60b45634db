#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs test cases many times, each time with another seed, while all processors are busy.

Without a TEST, it takes the cases that the uncommitted change has added or edited, or else those
of the last commit. A TEST is written as for run-tests.py.
"""
import argparse
import dataclasses
import os
import signal
import subprocess
import sys

sys.dont_write_bytecode = True
from testing import cases, changes, execution, programs
from testing.programs import Program

FOLDER = "build-test"


def changed_cases(base: str) -> list[Program]:
    # A test of a platform installs and builds a whole system, which is too slow to repeat.
    candidates = [
        program for program in programs.programs_in(FOLDER).values() if program.area != "platforms"
    ]
    found = cases.find_changed(candidates, base)
    if not programs.build([program for program, _ in found]):
        sys.exit(1)
    return [case for program, functions in found for case in cases.narrow(program, functions)]


def start_load() -> None:
    """The processes end with this one, also after it has become another program."""
    for _ in os.sched_getaffinity(0):
        subprocess.Popen(
            ["sh", "-c", "while :; do :; done"],
            # The tests have sessions of their own, and the kernel shares the time among sessions.
            start_new_session=True,
            preexec_fn=lambda: execution.set_process_option(
                execution.PR_SET_PDEATHSIG, signal.SIGKILL
            ),
        )


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--runs", type=int, default=20, help="of each case (default: 20)")
    parser.add_argument("--since", metavar="COMMIT", help="take all cases changed since then")
    parser.add_argument("tests", nargs="*", metavar="TEST")
    arguments = parser.parse_args()
    os.environ.update(HEADWAY_SHORT="1", HEADWAY_REQUIRE_TOOLS="1")
    try:
        chosen = [programs.find(address) for address in arguments.tests]
    except LookupError as error:
        parser.error(str(error))
    chosen = chosen or changed_cases(arguments.since or changes.find_base())
    if not chosen:
        sys.exit("no test case has changed; name one, or an earlier commit with --since")
    if not programs.build(chosen):
        sys.exit(1)
    addresses = [
        dataclasses.replace(program, seed=seed).address
        for seed in range(1, arguments.runs + 1)
        for program in chosen
    ]
    start_load()
    runner = f"{programs.ROOT}/scripts/run-tests.py"
    sys.stdout.flush()
    os.execv(runner, [runner, "--short", *addresses])


if __name__ == "__main__":
    try:
        main()
    except subprocess.CalledProcessError as error:
        sys.exit(error.returncode)
