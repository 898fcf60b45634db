# SPDX-License-Identifier: LGPL-2.1-or-later
"""Which test programs `make check`, `make check-all` and each part of `make check-long` run, and
in which build folder.
"""
from collections.abc import Callable

from .programs import Program, default_names, programs_in

UNITS = {"unit", "fuzz"}
# The part `daemon` has the long tests of all other areas, so that a new area is not left out.
LONG_AREAS = {
    "cluster": {"cluster"},
    "clients": {"bench", "cli", "clients", "frameworks", "lib", "packages"},
    "celery": {"celery"},
    "ledger": {"ledger"},
    "memory": {"memory"},
    "system": {"portability", "system"},
    "platforms": {"platforms"},
}
SANITIZED_CLIENT_AREAS = {"cli", "cluster", "lib"}


def in_suites(folder: str, suites: set[str]) -> list[Program]:
    return [program for program in programs_in(folder).values() if program.suites & suites]


def usual(folder: str) -> list[Program]:
    """All that do not take minutes."""
    return [program for program in programs_in(folder).values() if program.suites != {"long"}]


def check() -> list[Program]:
    """The quick set. Meson selects it, so it is the same as that of plain `meson test`."""
    programs = programs_in("build")
    return [programs[name] for name in default_names("build")]


def check_all() -> list[Program]:
    """Fuzz tests find little without the sanitizers."""
    plain = [program for program in usual("build") if "fuzz" not in program.suites]
    return plain + in_suites("build-asan", UNITS) + sanitized_tests(of_clients=False)


def full_units() -> list[Program]:
    units = [
        program
        for folder in ("build", "build-asan", "build-clang")
        for program in in_suites(folder, UNITS)
    ]
    return units + [programs_in("build")["lint-linters"]]


def long_tests(part: str) -> list[Program]:
    def part_of(program: Program) -> str:
        return next((name for name, areas in LONG_AREAS.items() if program.area in areas), "daemon")

    return [program for program in in_suites("build", {"long"}) if part_of(program) == part]


def sanitized_tests(of_clients: bool) -> list[Program]:
    return [
        program
        for program in in_suites("build-asan", {"integration", "cluster"})
        if (program.area in SANITIZED_CLIENT_AREAS) == of_clients
    ]


def platform_tests(*names: str) -> list[Program]:
    return [
        program
        for program in long_tests("platforms")
        if program.name.removeprefix("platforms-") in names
    ]


PARTS: dict[str, Callable[[], list[Program]]] = {
    "units": full_units,
    "daemon": lambda: long_tests("daemon"),
    "cluster": lambda: long_tests("cluster"),
    "clients": lambda: long_tests("clients"),
    "celery": lambda: long_tests("celery"),
    "ledger": lambda: long_tests("ledger"),
    "memory": lambda: long_tests("memory"),
    "system": lambda: long_tests("system"),
    "sanitized-daemon": lambda: sanitized_tests(of_clients=False),
    "sanitized-clients": lambda: sanitized_tests(of_clients=True),
    "debian-12": lambda: platform_tests("debian-12"),
    "debian-13": lambda: platform_tests("debian-13"),
    "other-systems": lambda: platform_tests("without-dpkg", "dist", "arm"),
    "unstable": lambda: platform_tests("unstable"),
}
