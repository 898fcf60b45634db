# SPDX-License-Identifier: LGPL-2.1-or-later
"""Which test programs `make check` and each part of `make check-long` run, and in which build
folder.
"""
from collections.abc import Callable

from .programs import Program, programs_in

UNITS = {"unit", "fuzz"}
# The part `daemon` has the long tests of all other areas, so that a new area is not left out.
LONG_AREAS = {
    "cluster": {"cluster"},
    "clients": {"bench", "cli", "clients", "lib", "packages"},
    "celery": {"celery"},
    "system": {"portability", "system"},
    "platforms": {"platforms"},
}
SANITIZED_CLIENT_AREAS = {"cli", "cluster", "lib"}
# `make check` has no time for these, so they are the part `extras`. `make test` still selects them.
EXTRAS = (
    # Repetitions of other programs in another setting
    "daemon-access-dbus-broker",
    "faults-dbus-broker",
    "http/publish-tls",
    "packages-asyncio",
    # Installations of the packages
    "celery-manual",
    "packages-npm",
    "packages-wheel",
    # Floods and full quotas
    "dbus-burst",
    "dbus-flood",
    "groups-limits",
    # Costly scenarios of parts that other programs test too
    "client-page-jobs",
    "cluster-docs",
    "cluster-guarantees",
    "groups-workers",
    "store-topic-index",
    # Tests of the project's own tools
    "bench/harness",
    "lint-test-linters",
    "lint-test-test-scripts",
)


def in_suites(folder: str, suites: set[str]) -> list[Program]:
    return [program for program in programs_in(folder).values() if program.suites & suites]


def usual(folder: str) -> list[Program]:
    """All that do not take minutes."""
    return [program for program in programs_in(folder).values() if program.suites != {"long"}]


def extras() -> list[Program]:
    return [program for program in usual("build") if program.name in EXTRAS]


def check() -> list[Program]:
    """The unit and fuzz tests are built only with the sanitizers, except those that cannot run
    under them.
    """
    sanitized = in_suites("build-asan", UNITS)
    names = {program.name for program in sanitized + extras()}
    return sanitized + [program for program in usual("build") if program.name not in names]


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
    "extras": extras,
    "daemon": lambda: long_tests("daemon"),
    "cluster": lambda: long_tests("cluster"),
    "clients": lambda: long_tests("clients"),
    "celery": lambda: long_tests("celery"),
    "system": lambda: long_tests("system"),
    "sanitized-daemon": lambda: sanitized_tests(of_clients=False),
    "sanitized-clients": lambda: sanitized_tests(of_clients=True),
    "debian-12": lambda: platform_tests("debian-12"),
    "debian-13": lambda: platform_tests("debian-13"),
    "other-systems": lambda: platform_tests("without-dpkg", "dist", "arm"),
    "unstable": lambda: platform_tests("unstable"),
}
