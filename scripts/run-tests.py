#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Builds and runs test programs, and prints a line for each.

A test is FOLDER/PROGRAM, such as build/cli-sub, or one of its cases, as in
build/cli-run:Batch.test_halt. Its random choices are the same in each run, unless it gets
another seed, as in build/ring@42. The output of each program is kept in FOLDER/test-logs. The
summary "N passed, N failed" counts cases, and a program that fails as a whole, by a crash or a
leak, as one more. With CI=true a skipped case is a failed one, unless its reason begins with "only
with", and so names another version of a tool. With HEADWAY_REQUIRE_TOOLS=1 on Debian 12 or 13, so
is a case that is skipped because a tool "is missing". The summary also names each case that
@stretched had to repeat, because the failure that caused it may be an intermittent fault.

If HEADWAY_RESULTS names a file, each result is added to it. A program whose result is already there
does not run again, but counts in the summary and the exit status.
"""
import argparse
import dataclasses
import os
import pathlib
import platform
import re
import shlex
import subprocess
import sys
import time

sys.dont_write_bytecode = True
from testing import programs, records, schedule
from testing.execution import Result

LINES_MAX = 40  # of what one failed program said
COLUMNS_MAX = 1000  # an assertion can quote a whole file
# The load to aim at for each processor. Loads are averages, so somewhat more than 1 fills the gaps
# between bursts.
LOAD_TO_RUN = 1.4
# A program that has to wait for a processor would seem to need less of it.
LOAD_TO_MEASURE = 0.75
# scripts/packages.txt provides every tool on these.
TESTED_SYSTEMS = {("debian", "12"), ("debian", "13")}


def are_tools_required() -> bool:
    if os.environ.get("HEADWAY_REQUIRE_TOOLS") != "1":
        return False
    try:
        system = platform.freedesktop_os_release()
    except OSError:
        return False
    return (system["ID"], system.get("VERSION_ID")) in TESTED_SYSTEMS


def is_for_another_tool(case: str) -> bool:
    return "# SKIP only with " in case


def may_skip(case: str) -> bool:
    if case.endswith(" is missing") and are_tools_required():
        return False
    return os.environ.get("CI") != "true" or is_for_another_tool(case)


def failures(result: Result) -> list[str]:
    skipped = [
        f"{case}: skipped, which is a failure in this run"
        for case in result.skipped
        if not may_skip(case)
    ]
    return (
        result.failed
        + skipped
        + ([f"the program as a whole: {result.problem}"] if result.problem else [])
    )


def save_log(result: Result) -> None:
    path = pathlib.Path(
        programs.ROOT,
        result.program.folder,
        "test-logs",
        result.program.name.replace("/", "-") + ".log",
    )
    try:
        path.parent.mkdir(exist_ok=True)
        use = f"{result.processor_seconds:.1f} s of processor time in {result.seconds:.1f} s"
        path.write_text(f"{result.output}# {use}\n")
    except OSError as error:
        print(f"cannot write {path}: {error.strerror}", file=sys.stderr)


def explain(result: Result) -> None:
    for failure in failures(result):
        print(f"{result.program.address}: {failure}")
    for line in [line for line in result.output.splitlines() if not line.startswith("ok ")][
        -LINES_MAX:
    ]:
        print(f"    {line[:COLUMNS_MAX]}")
    if result.program.is_sanitized and "LeakSanitizer" in result.output:
        print("For the whole stack of a leak, set ASAN_OPTIONS=fast_unwind_on_malloc=0.")


def addresses_to_repeat(result: Result) -> list[str]:
    """The failed case if there is only one and it can be named, and otherwise its program."""
    if (
        result.failed == failures(result)
        and len(result.failed) == 1
        and re.fullmatch(r"[\w./-]+", result.failed[0])
    ):
        return [dataclasses.replace(result.program, case=result.failed[0]).address]
    return [result.program.address]


def summarize(results: list[Result], options: list[str]) -> None:
    if len(results) > 10:
        print("The programs that used the most processor time:")
        for result in sorted(results, key=lambda result: result.processor_seconds, reverse=True)[
            :10
        ]:
            print(f"{result.processor_seconds:7.1f} s  {result.program.address}")
    bad = [result for result in results if failures(result)]
    skipped = [
        f"{result.program.address}: {case}"
        for result in results
        for case in result.skipped
        if may_skip(case)
    ]
    for line in skipped:
        print(f"skipped: {line}")
    for result in results:
        for line in result.repeated:
            case, _, cause = line.partition(", after ")
            address = dataclasses.replace(result.program, case=case).address
            print(f"repeated: {address}, after {cause}")
    # A log of CI may be kept from its end only, so the failures come last.
    for result in bad:
        explain(result)
    print(
        f"{sum(len(result.passed) for result in results)} passed, {sum(len(failures(result)) for result in bad)} failed"
        + (f", {len(skipped)} skipped" if skipped else "")
    )
    if bad:
        needs_ci = not all(may_skip(case) for result in bad for case in result.skipped)
        command = [
            "scripts/run-tests.py",
            *options,
            *(address for result in bad for address in addresses_to_repeat(result)),
        ]
        print(f'To repeat what failed: {"CI=true " if needs_ci else ""}{shlex.join(command)}')


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "--short",
        action="store_true",
        help="give unit and fuzz tests a tenth of their steps, as `make check` does",
    )
    parser.add_argument(
        "--patience",
        type=float,
        default=1,
        metavar="FACTOR",
        help="multiply the time limits of the programs",
    )
    parser.add_argument(
        "--renew",
        action="store_true",
        help="measure the programs, and write tests/processor-use.txt",
    )
    parser.add_argument(
        "--explore",
        metavar="FILE",
        help="use random seeds, and note the results in this file. A program that has passed there "
        "runs again only if a change can have broken it, and one that has failed keeps its seed",
    )
    parser.add_argument("tests", nargs="+", metavar="TEST")
    arguments = parser.parse_args()
    try:
        chosen = [programs.find(address) for address in arguments.tests]
    except LookupError as error:
        parser.error(str(error))
    except subprocess.CalledProcessError as error:
        return error.returncode
    # A test that runs this script must not add to the file.
    record = os.environ.pop("HEADWAY_RESULTS", "")
    results = records.read(record, chosen) if record else []
    progress = records.Progress(arguments.explore) if arguments.explore else None
    if progress and (passed := progress.find_passed(chosen)):
        print(f"{len(passed)} of {len(chosen)} programs have already passed; see {progress.path}")
        results += passed
    n_earlier = len(results)
    finished = {result.program.address for result in results}
    remaining = [
        dataclasses.replace(program, seed=progress.choose_seed(program)) if progress else program
        for program in chosen
        if program.address not in finished
    ]
    if not programs.build(remaining):
        return 1

    if arguments.short:
        os.environ["HEADWAY_SHORT"] = "1"
    capacity = len(os.sched_getaffinity(0)) * (LOAD_TO_MEASURE if arguments.renew else LOAD_TO_RUN)
    began = time.monotonic()
    for result in schedule.run_all(remaining, capacity, arguments.patience):
        results.append(result)
        save_log(result)
        if record:
            records.append(record, result)
        if progress:
            # The next run may have the tool or the permission for which a case was skipped.
            is_complete = all(map(is_for_another_tool, result.skipped))
            progress.add(result, is_complete and not failures(result))
        minutes, seconds = divmod(int(time.monotonic() - began), 60)
        verdict = "FAILED" if failures(result) else "ok" if result.passed else "skipped"
        print(
            f"{minutes:2}:{seconds:02} [{len(results)}/{len(chosen)}] {verdict:7} {result.program.address} ({result.seconds:.1f} s)",
            flush=True,
        )
    if arguments.renew:
        schedule.renew_table(results[n_earlier:])
    summarize(
        results,
        ["--short"] * arguments.short
        + [f"--patience={arguments.patience:g}"] * (arguments.patience != 1),
    )
    return 1 if any(map(failures, results)) else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
