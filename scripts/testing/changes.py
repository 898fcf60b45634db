# SPDX-License-Identifier: LGPL-2.1-or-later
"""Which test programs a change can break."""
import os
import pathlib
import re
import subprocess
import sys

from .programs import ROOT, Program

COMMAND = "src/cli/headway"
# A file affects the tests of these areas, and those that need this target. The first row that
# matches counts. A file that matches none goes into headwayd or into every build, and so affects
# all tests.
AFFECTED = [
    ("src/cli/", {"cli"}, COMMAND),
    ("src/lib/", {"lib", "cli", "groups", "packages", "clients", "portability"}, COMMAND),
    ("src/clients/", {"packages", "celery", "clients", "cluster", "ledger", "bench"}, None),
    ("src/cluster/", {"cluster", "daemon", "ledger"}, None),
    ("scripts/testing/", {"lint"}, None),
    ("data/page/", {"clients", "daemon"}, None),
    ("docs/examples/", {"clients", "lib"}, None),
]
# These affect only the tests that name them, and in tests/ also their own area.
NAMED_ONLY = re.compile(
    r"(docs|debian|po|scripts|tests/(?!support/)\w+|\.ci)/"
    r"|(tests/)?[^/]*\.md$|\.[^/]*$|(COPYING|Containerfile|Makefile)$"
)


def git(*arguments: str) -> list[str]:
    done = subprocess.run(["git", "-C", ROOT, *arguments, "-z"], stdout=subprocess.PIPE, text=True)
    if done.returncode != 0:
        sys.exit("git cannot tell what has changed; name the tests with AREA")
    return done.stdout.split("\0")[:-1]


def changed_files() -> list[str]:
    """Those of the uncommitted change, or else of the last commit."""
    names = ["--name-only", "--no-renames"]
    uncommitted = git("diff", *names, "HEAD") + git("ls-files", "--others", "--exclude-standard")
    return uncommitted or git("show", *names, "--format=", "--first-parent")


def with_their_users(paths: list[str]) -> set[str]:
    """Adds the test scripts that import or name one of @paths, directly or through other scripts."""
    scripts = {
        str(path.relative_to(ROOT)): path.read_text(encoding="utf-8")
        for path in pathlib.Path(ROOT).glob("tests/*/*.py")
    }
    found, fresh = set(paths), paths
    while fresh:
        patterns = []
        for name in [os.path.basename(path) for path in fresh]:
            stem = re.escape(name.removesuffix(".py"))
            patterns.append(
                rf'(?:import|from) {stem}\b|["\'/]{stem}(?:\.py)?["\']'
                if name.endswith(".py")
                else rf'["\'/]{stem}["\']'
            )
        pattern = re.compile("|".join(patterns))
        fresh = [
            path for path, text in scripts.items() if path not in found and pattern.search(text)
        ]
        found.update(fresh)
    return found


def affects(path: str, program: Program) -> bool:
    for start, areas, target in AFFECTED:
        if path.startswith(start):
            return program.area in areas or target in program.targets
    return not NAMED_ONLY.match(path) or path.startswith(f"tests/{program.area}/")


def select(programs: list[Program], paths: list[str]) -> list[Program]:
    scripts = with_their_users([path for path in paths if NAMED_ONLY.match(path)])
    # Test programs in C share their fixtures across areas, and take seconds.
    has_c_fixture = any(re.fullmatch(r"tests/.*/(?!test-)[^/]*\.[ch]", path) for path in paths)
    return [
        program
        for program in programs
        if scripts.intersection(program.files)
        or any(affects(path, program) for path in paths)
        or (has_c_fixture and program.suites & {"unit", "fuzz"})
    ]
