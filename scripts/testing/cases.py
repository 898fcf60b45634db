# SPDX-License-Identifier: LGPL-2.1-or-later
"""Which test cases a change has added or edited."""
import ast
import dataclasses
import pathlib
import subprocess
import sys

from . import changes, execution
from .programs import ROOT, Program, introspect, outputs


def functions_in(source: str) -> set[tuple[str, str]]:
    """The name and the code of each function, without its layout and its comments."""
    return {
        (node.name, ast.dump(node))
        for node in ast.walk(ast.parse(source))
        if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef))
    }


def changed_functions(paths: list[str], base: str) -> dict[str, set[str]]:
    """Maps each Python file to its new and edited functions. One that has only moved is neither."""
    old = set()
    for path in paths:
        command = ["git", "-C", ROOT, "show", f"{base}:./{path}"]
        old |= functions_in(subprocess.run(command, capture_output=True, text=True).stdout)
    return {
        path: {name for name, _ in functions_in(file.read_text(encoding="utf-8")) - old}
        for path in paths
        if (file := pathlib.Path(ROOT, path)).exists()
    }


def list_cases(program: Program) -> list[str]:
    """The cases of a Python program in its own suite; see tests/unittest_tap.py."""
    listing = dataclasses.replace(program, env={**program.env, "HEADWAY_LIST": "1"})
    result = execution.execute(listing, patience=1)
    lines = result.output.splitlines()
    if "end of cases" not in lines and not result.passed:
        sys.exit(f"{result.output}cannot list the cases of {program.address}")
    return [line.removeprefix("case ") for line in lines if line.startswith("case ")]


def executables_of(folder: str, paths: list[str]) -> set[str]:
    """The files that @folder compiles from these sources."""
    wanted = {pathlib.Path(ROOT, path) for path in paths}
    return {
        f"{folder}/{output}"
        for target in introspect(folder, "targets")
        for part in target.get("target_sources", [])
        if wanted.intersection(pathlib.Path(source).resolve() for source in part.get("sources", []))
        for output in outputs(folder, target)
    }


def find_changed(programs: list[Program], base: str) -> list[tuple[Program, set[str] | None]]:
    """Returns the programs with changed tests, each with the names of the changed functions.

    A program has None instead if its change is in C or JavaScript, so that all its cases count.
    """
    paths = [path for path in changes.changed_files(base) if path.startswith("tests/")]
    names: dict[str, set[str]] = {}
    for path, functions in changed_functions([p for p in paths if p.endswith(".py")], base).items():
        for script in changes.with_their_users([path]) if functions else ():
            names.setdefault(script, set()).update(functions)
    whole = changes.with_their_users([path for path in paths if path.endswith(".mjs")])
    whole |= executables_of(programs[0].folder, [path for path in paths if path.endswith(".c")])

    found: list[tuple[Program, set[str] | None]] = []
    for program in programs:
        if whole.intersection(program.files):
            found.append((program, None))
        elif functions := {name for file in program.files for name in names.get(file, ())}:
            found.append((program, functions))
    return found


def narrow(program: Program, functions: set[str] | None) -> list[Program]:
    """Returns the cases of a built program that are among @functions."""
    if functions is None:
        return [program]
    return [
        dataclasses.replace(program, case=case)
        for case in list_cases(program)
        if case.rpartition(".")[2].replace("-", "_") in functions
    ]
