#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Prints a selection of test programs, in the form that run-tests.py takes."""
import argparse
import subprocess
import sys

sys.dont_write_bytecode = True
from testing import changes, plans
from testing.programs import Program

QUICK_LINTS = {
    "lint-call-cycles",
    "lint-catalogue",
    "lint-include-directions",
    "lint-install",
    "lint-interfaces",
    "lint-references",
    "lint-schema",
    "lint-source-rules",
    "lint-test-rules",
}


def in_areas(programs: list[Program], areas: list[str]) -> list[Program]:
    known = {program.area for program in programs}
    for area in areas:
        if area not in known:
            sys.exit(f'no tests in the area "{area}"; expected one of: {", ".join(sorted(known))}')
    return [program for program in programs if program.area in (areas or known - {"lint"})]


def for_change(programs: list[Program]) -> list[Program]:
    # test.sh runs the linters itself, on the changed files.
    affected = changes.select(
        [program for program in programs if program.name != "lint-linters"],
        changes.changed_files(changes.find_base()),
    )
    return [program for program in programs if program in affected or program.name in QUICK_LINTS]


def main() -> list[str]:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--folder", default="build-test", help="the build folder for --areas and --changed"
    )
    choice = parser.add_mutually_exclusive_group(required=True)
    choice.add_argument(
        "--areas",
        nargs="*",
        metavar="AREA",
        help="those in these folders below tests/, or in any but lint",
    )
    choice.add_argument(
        "--changed",
        action="store_true",
        help="those that the uncommitted change can break, or else the last commit",
    )
    choice.add_argument(
        "--changed-files", action="store_true", help="print the files of that change instead"
    )
    choice.add_argument("--check", action="store_true", help="those of `make check`")
    choice.add_argument("--check-all", action="store_true", help="those of `make check-all`")
    choice.add_argument("--suites", nargs="+", metavar="SUITE", help="those of these suites")
    choice.add_argument(
        "--part", choices=plans.PARTS, help="those of this part of `make check-long`"
    )
    choice.add_argument("--parts", action="store_true", help="print the names of the parts instead")
    arguments = parser.parse_args()
    if arguments.parts:
        return list(plans.PARTS)
    if arguments.changed_files:
        return changes.changed_files(changes.find_base())
    if arguments.check:
        programs = plans.check()
    elif arguments.check_all:
        programs = plans.check_all()
    elif arguments.suites:
        programs = plans.in_suites("build", set(arguments.suites))
    elif arguments.part:
        programs = plans.PARTS[arguments.part]()
    elif arguments.changed:
        programs = for_change(plans.usual(arguments.folder))
    else:
        programs = in_areas(plans.usual(arguments.folder), arguments.areas)
    return [program.address for program in programs]


if __name__ == "__main__":
    try:
        print("\n".join(main()))
    except subprocess.CalledProcessError as error:
        sys.exit(error.returncode)
