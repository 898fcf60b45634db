# SPDX-License-Identifier: LGPL-2.1-or-later
"""Which test programs a change can break."""
import os
import pathlib
import re
import subprocess
import sys
import tempfile

from .programs import ROOT, Program

EMPTY_TREE = "4b825dc642cb6eb9a060e54bf8d69288fbee4904"
COMMAND = "src/cli/headway"
PACKAGING = {"platforms", "portability", "system"}
# A file affects the tests of these areas, and those that need this target. The first row that
# matches counts. A file that matches none goes into headwayd or into every build, and so affects
# all tests.
AFFECTED = [
    ("src/cli/", {"cli"}, COMMAND),
    ("src/lib/", {"lib", "cli", "groups", "packages", "clients", "portability"}, COMMAND),
    ("src/clients/", {"packages", "celery", "clients", "cluster", "ledger", "bench"}, None),
    ("src/cluster/", {"cluster", "daemon", "ledger"}, None),
    ("scripts/testing/", {"lint"}, None),
    ("scripts/", PACKAGING, None),
    ("debian/", PACKAGING, None),
    ("Containerfile", PACKAGING, None),
    ("Makefile", PACKAGING, None),
    ("data/page/", {"clients", "daemon"}, None),
    ("docs/examples/", {"clients", "lib"}, None),
]
# These affect only the tests that name them, and in tests/ also their own area.
NAMED_ONLY = re.compile(
    r"(docs|debian|po|scripts|tests/(?!support/)\w+|\.ci)/"
    r"|(tests/)?[^/]*\.md$|\.[^/]*$|(COPYING|Containerfile|Makefile)$"
)
# Such a file affects only the programs that run, import or name it.
TEST_SCRIPT = re.compile(r"tests/\w+/test-[^/]*\.(py|sh)")


def git(*arguments: str) -> list[str]:
    done = subprocess.run(["git", "-C", ROOT, *arguments, "-z"], stdout=subprocess.PIPE, text=True)
    if done.returncode != 0:
        sys.exit("git cannot tell what has changed; name the tests with AREA")
    return done.stdout.split("\0")[:-1]


def changed_files(base: str) -> list[str]:
    """Those that differ from the commit @base, whether they are committed or not."""
    untracked = git("ls-files", "--others", "--exclude-standard")
    return git("diff", "--name-only", "--no-renames", base) + untracked


def find_base() -> str:
    """The commit before the uncommitted change, or else before the last commit."""
    if changed_files("HEAD"):
        return "HEAD"
    # In a shallow clone, the last commit seems to add all files.
    return git("log", "-1", "--format=tformat:%P")[0].partition(" ")[0] or EMPTY_TREE


def take_snapshot() -> str:
    """Returns the id of a git tree with the sources as they are, or "" outside a repository."""
    script = "git read-tree HEAD && git add --all && git write-tree"
    with tempfile.TemporaryDirectory() as folder:
        env = {**os.environ, "GIT_INDEX_FILE": f"{folder}/index"}
        done = subprocess.run(script, shell=True, cwd=ROOT, env=env, capture_output=True, text=True)
    return done.stdout.strip()


def compare_snapshots(old: str, new: str) -> list[str] | None:
    """Returns the files that differ, or None if git does not have both snapshots."""
    command = ["git", "-C", ROOT, "diff", "--name-only", "--no-renames", "-z", old, new, "--"]
    done = subprocess.run(command, capture_output=True, text=True) if old and new else None
    return done.stdout.split("\0")[:-1] if done and done.returncode == 0 else None


def with_their_users(paths: list[str]) -> set[str]:
    """Adds the test scripts that import or name one of @paths, directly or through other scripts."""
    scripts = {
        str(path.relative_to(ROOT)): path.read_text(encoding="utf-8")
        for path in pathlib.Path(ROOT).glob("tests/*/*.py")
    }
    found, fresh = set(paths), list(paths)
    while fresh:
        used = fresh.pop()
        name = os.path.basename(used).removesuffix(".py")
        stem = re.escape(name)
        pattern = re.compile(
            rf'(?:import|from) {stem}\b|["\'/]{stem}(?:\.py)?["\']'
            if used.endswith(".py")
            else rf'["\'/]{stem}["\']'
        )
        # The modules of the benchmark have common words as names, and no other area imports them.
        folder = "tests/bench/" if used.startswith("tests/bench/") else "tests/"
        users = [
            path
            for path, text in scripts.items()
            if path not in found
            and path.startswith(folder)
            and name in text
            and pattern.search(text)
        ]
        found.update(users)
        fresh += users
    return found


def affects(path: str, program: Program) -> bool:
    for start, areas, target in AFFECTED:
        if path.startswith(start):
            return program.area in areas or target in program.targets
    if TEST_SCRIPT.fullmatch(path):
        return False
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
