# SPDX-License-Identifier: LGPL-2.1-or-later
"""The test programs that Meson has defined in a build folder."""
import dataclasses
import functools
import json
import os
import subprocess
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.realpath(__file__))))
FIXED_SEED = 1
SEED_MAX = 2**32 - 1  # of PYTHONHASHSEED, and of each quarter of the seed of GTest


@dataclasses.dataclass(frozen=True)
class Program:
    folder: str  # relative to the source tree
    name: str
    command: tuple[str, ...]
    env: dict[str, str]
    suites: frozenset[str]
    targets: frozenset[str]  # the files that it needs built, relative to its folder
    timeout: float
    is_tap: bool
    is_alone: bool
    is_sanitized: bool
    case: str = ""  # empty for all of its cases
    seed: int = FIXED_SEED  # of all its random choices

    @property
    def address(self) -> str:
        """Its name on the command line of run-tests.py."""
        return (
            f"{self.folder}/{self.name}"
            + (f":{self.case}" if self.case else "")
            + (f"@{self.seed}" if self.seed != FIXED_SEED else "")
        )

    @property
    def files(self) -> list[str]:
        """The words of its command as paths relative to the source tree."""
        return [
            os.path.relpath(os.path.join(ROOT, self.folder, word), ROOT) for word in self.command
        ]

    @property
    def area(self) -> str:
        """Its folder below tests/."""
        for path in self.files:
            first, _, rest = path.removeprefix(f"{self.folder}/").partition("/")
            if first == "tests":
                return rest.partition("/")[0]
        return "clients"


def introspect(folder: str, subject: str) -> Any:
    with open(f"{ROOT}/{folder}/meson-info/intro-{subject}.json", encoding="utf-8") as file:
        return json.load(file)


def outputs(folder: str, target: dict[str, Any]) -> list[str]:
    return [
        os.path.relpath(os.path.realpath(path), os.path.realpath(f"{ROOT}/{folder}"))
        for path in target["filename"]
    ]


@functools.cache
def programs_in(folder: str) -> dict[str, Program]:
    """Configures the folder if that is needed."""
    subprocess.run([f"{ROOT}/scripts/build.sh", "--configure", folder], stdout=2, check=True)
    files = {target["id"]: outputs(folder, target) for target in introspect(folder, "targets")}
    options = {option["name"]: option["value"] for option in introspect(folder, "buildoptions")}
    return {
        test["name"]: Program(
            folder=folder,
            name=test["name"],
            command=tuple(test["cmd"]),
            env=test["env"],
            suites=frozenset(suite.partition(":")[2] for suite in test["suite"]),
            targets=frozenset(path for target in test["depends"] for path in files[target]),
            timeout=test["timeout"],
            is_tap=test["protocol"] == "tap",
            is_alone=not test["is_parallel"],
            is_sanitized=options["b_sanitize"] not in ("none", []),  # a list since Meson 1.8
        )
        for test in introspect(folder, "tests")
    }


def default_names(folder: str) -> list[str]:
    """The programs that plain `meson test` runs in a configured folder."""
    command = ["meson", "test", "-C", f"{ROOT}/{folder}", "--no-rebuild", "--list"]
    lines = subprocess.check_output(command, text=True).splitlines()
    # A line is "headway:unit / ring", or "unit - headway:ring" in newer versions of Meson.
    return [line.split()[-1].removeprefix("headway:") for line in lines]


def find(address: str) -> Program:
    """Raises LookupError if there is no such program."""
    unseeded, _, seed = address.partition("@")
    path, _, case = unseeded.partition(":")
    folder, _, name = path.partition("/")
    if not name or not folder.startswith("build"):
        raise LookupError(f'"{address}" is no test; expected FOLDER/PROGRAM, such as build/cli-sub')
    if seed and not (seed.isdecimal() and int(seed) <= SEED_MAX):
        raise LookupError(f'"{seed}" is no seed; expected a whole number up to {SEED_MAX}')
    if name not in programs_in(folder):
        raise LookupError(
            f'{folder} has no test program "{name}"; '
            f"`meson test -C {folder} --setup=full --list` shows them"
        )
    return dataclasses.replace(programs_in(folder)[name], case=case, seed=int(seed or FIXED_SEED))


def build(programs: list[Program]) -> bool:
    """Builds the product and these programs, but no other tests.

    The folders share the processors.
    """
    builds = []
    for folder in dict.fromkeys(program.folder for program in programs):
        targets = {
            path
            for target in introspect(folder, "targets")
            if target["installed"]
            for path in outputs(folder, target)
        }
        targets.update(*(program.targets for program in programs if program.folder == folder))
        builds.append(
            subprocess.Popen(
                [
                    "ninja",
                    "-C",
                    f"{ROOT}/{folder}",
                    f"-j{len(os.sched_getaffinity(0))}",
                    "test-subjects",
                    *sorted(targets),
                ],
                stdin=subprocess.DEVNULL,
                env={**os.environ, "NINJA_STATUS": f"{folder} [%f/%t] "},
            )
        )
    return all([process.wait() == 0 for process in builds])
