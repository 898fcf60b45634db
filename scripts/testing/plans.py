# SPDX-License-Identifier: LGPL-2.1-or-later
"""Which test programs `make check`, `make check-all` and each part of `make check-long` run, and
in which build folder.
"""
import pathlib
import re
from collections.abc import Callable

from . import changes
from .programs import ROOT, Program, default_names, programs_in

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
# A test file with one of these skips a case or an assertion under the sanitizers.
SANITIZER_EXCEPTION = "|".join(
    [
        "(?<!def )is_sanitized|SANITIZE|libasan|only with a build",
        # Libraries cannot be preloaded there, and interpreters cannot load libheadway.
        "[\"']preloading|faketime|FAILING_DISK|LIBRARY_DIR|TYPELIB",
    ]
)


def in_suites(folder: str, suites: set[str]) -> list[Program]:
    return [program for program in programs_in(folder).values() if program.suites & suites]


def usual(folder: str) -> list[Program]:
    """All that do not take minutes."""
    return [program for program in programs_in(folder).values() if program.suites != {"long"}]


def check() -> list[Program]:
    """The quick set. Meson selects it, so it is the same as that of plain `meson test`."""
    programs = programs_in("build")
    return [programs[name] for name in default_names("build")]


def scripts_with(pattern: str) -> list[str]:
    """Leaves out tests/support, which only defines what the scripts use."""
    return [
        str(path.relative_to(ROOT))
        for path in pathlib.Path(ROOT).glob("tests/*/*.py")
        if path.parent.name != "support" and re.search(pattern, path.read_text(encoding="utf-8"))
    ]


def check_all() -> list[Program]:
    """An extended integration test that runs completely under the sanitizers runs only there.

    So do the fuzz tests, which find little without them.
    """
    sanitized = sanitized_tests(of_clients=False)
    exceptions = changes.with_their_users(scripts_with(SANITIZER_EXCEPTION))
    covered = {
        program.name
        for program in sanitized
        if "extended" in program.suites and exceptions.isdisjoint(program.files)
    }
    plain = [
        program
        for program in usual("build")
        if "fuzz" not in program.suites and program.name not in covered
    ]
    return plain + in_suites("build-asan", UNITS) + sanitized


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


def daemon_tests() -> list[Program]:
    """Also has the programs that `make check-all` runs under the sanitizers at a smaller size."""
    shortened = set(scripts_with(r"\bIS_SHORT\b"))
    return long_tests("daemon") + [
        program
        for program in sanitized_tests(of_clients=False)
        if shortened.intersection(program.files)
    ]


def platform_tests(*names: str) -> list[Program]:
    return [
        program
        for program in long_tests("platforms")
        if program.name.removeprefix("platforms-") in names
    ]


PARTS: dict[str, Callable[[], list[Program]]] = {
    "units": full_units,
    "daemon": daemon_tests,
    "cluster": lambda: long_tests("cluster"),
    "clients": lambda: long_tests("clients"),
    "celery": lambda: long_tests("celery"),
    "ledger": lambda: long_tests("ledger"),
    "memory": lambda: long_tests("memory"),
    "system": lambda: long_tests("system"),
    "sanitized-clients": lambda: sanitized_tests(of_clients=True),
    "debian-12": lambda: platform_tests("debian-12"),
    "debian-13": lambda: platform_tests("debian-13"),
    "other-systems": lambda: platform_tests("without-dpkg", "dist", "arm"),
    "unstable": lambda: platform_tests("unstable"),
}
