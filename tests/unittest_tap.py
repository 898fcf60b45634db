# SPDX-License-Identifier: LGPL-2.1-or-later
"""The TAP runner of the Python tests.

main() runs the unittest cases of a script, and run_functions() runs cases that are plain
functions. Both print how long each case took. A script that only collects problems, as the
linters do, reports them through Tap.
"""

from __future__ import annotations

import gc
import os
import sys
import time
import traceback
import unittest
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from support.seeds import SEED
from support.sizes import IS_LONG, is_selected

PROBLEMS_MAX = 100  # that are printed for one check


class Tap:
    """Prints one line per check; `finish` prints the plan and returns the exit status."""

    def __init__(self) -> None:
        self.count = 0
        self.failed = 0

    def report(self, text: str, has_passed: bool = True) -> None:
        self.count += 1
        self.failed += not has_passed
        print(f"{'ok' if has_passed else 'not ok'} {self.count} - {text}", flush=True)

    def check(self, name: str, problems: Iterable[object]) -> bool:
        """Passes if there are no @problems."""
        problems = list(problems)
        self.report(name, not problems)
        for problem in problems[:PROBLEMS_MAX]:
            diagnose(str(problem), indent="  ")
        return not problems

    def skip(self, name: str, reason: str) -> None:
        self.report(f"{name} # SKIP {reason}")

    def finish(self) -> int:
        print(f"1..{self.count}")
        return 1 if self.failed else 0


class FunctionCase(unittest.FunctionTestCase):
    def __init__(self, name: str, function: Callable[[], object]) -> None:
        super().__init__(function)
        self.name = name

    def id(self) -> str:
        return f"__main__.{self.name}"

    def __str__(self) -> str:
        """The inherited method needs a __name__, which a functools.partial does not have."""
        return self.name


class SuiteLoader(unittest.TestLoader):
    """Leaves out the cases of a class that @long assigns to another suite."""

    def getTestCaseNames(self, case: type[unittest.TestCase]) -> list[str]:
        names = super().getTestCaseNames(case)
        return [name for name in names if is_selected(getattr(case, name), is_selected(case))]


class TapResult(unittest.TestResult):
    def __init__(self) -> None:
        super().__init__()
        self.tap = Tap()
        self.failed_subtests = 0
        self.began = 0.0

    def startTest(self, test: unittest.TestCase) -> None:
        super().startTest(test)
        self.failed_subtests = 0
        self.began = time.monotonic()

    def say(self, word: str, test: unittest.TestCase, rest: str = "") -> None:
        self.tap.report(test.id().split(".", 1)[1] + rest, word == "ok")

    def explain(self, err: Any) -> None:
        diagnose("".join(traceback.format_exception(*err)))

    def addSuccess(self, test: unittest.TestCase) -> None:
        super().addSuccess(test)
        self.say("ok", test, f" ({time.monotonic() - self.began:.2f} s)")

    def addSkip(self, test: unittest.TestCase, reason: str) -> None:
        super().addSkip(test, reason)
        self.say("ok", test, f" # SKIP {reason}")

    def addFailure(self, test: unittest.TestCase, err: Any) -> None:
        super().addFailure(test, err)
        self.say("not ok", test)
        self.explain(err)

    def addError(self, test: unittest.TestCase, err: Any) -> None:
        super().addError(test, err)
        self.say("not ok", test)
        self.explain(err)

    def addSubTest(self, test: unittest.TestCase, subtest: unittest.TestCase, err: Any) -> None:
        super().addSubTest(test, subtest, err)
        if err is None:
            return
        self.failed_subtests += 1
        if self.failed_subtests == 1:
            self.say("not ok", test)
        diagnose(" ".join(str(subtest).split()))
        self.explain(err)


def diagnose(text: str, indent: str = "") -> None:
    for line in text.splitlines():
        print(f"# {indent}{line}", flush=True)


def requested_names() -> list[str]:
    """HEADWAY_CASE is removed, so that it does not reach the programs that a case starts."""
    return os.environ.pop("HEADWAY_CASE", "").split() or sys.argv[1:]


def list_if_requested(names: Iterable[str]) -> None:
    """With HEADWAY_LIST, prints the names of the cases and exits, before anything is started."""
    if "HEADWAY_LIST" in os.environ:
        for name in names:
            print("case", name)
        print("end of cases")
        sys.exit(0)


def run(suite: unittest.TestSuite) -> None:
    """Runs the cases in their order, and exits."""
    if suite.countTestCases() == 0:
        sys.exit("no case is in this suite; see @long in tests/support/sizes.py")
    print(f"1..{suite.countTestCases()}", flush=True)
    if IS_LONG:
        diagnose(f"HEADWAY_SEED={SEED}")
    # Otherwise each full collection goes through all the imported modules, and so does the exit.
    gc.freeze()
    result = TapResult()
    suite.run(result)
    sys.exit(0 if result.wasSuccessful() else 1)


def select_functions(functions: Iterable[Callable[..., Any]], default: bool = not IS_LONG) -> dict[str, Any]:
    """Returns the functions that this run includes, in their order and by the names of their cases.

    The name of a case is that of its function, with hyphens for underscores. A requested name
    selects that case. An argument of the program that is no whole name selects all cases whose names
    contain it. If no name is requested, @long decides, and @default says whether a function without that mark is included.
    """
    named = {}
    for function in functions:
        name = function.__name__.replace("_", "-")
        if name in named:
            sys.exit(f"two cases have the name {name}")
        named[name] = function
    is_exact = bool(os.environ.get("HEADWAY_CASE"))
    words = [word.replace("_", "-") for word in requested_names()]
    if not words:
        selected = {name: each for name, each in named.items() if is_selected(each, default)}
        list_if_requested(selected)
        return selected
    parts = [word for word in words if word not in named and not is_exact]
    chosen = {name: each for name, each in named.items() if name in words or any(part in name for part in parts)}
    if not chosen:
        sys.exit(f"no case matches {' '.join(words)}")
    return chosen


def run_functions(cases: Mapping[str, Callable[[], object]]) -> None:
    run(unittest.TestSuite(FunctionCase(name, function) for name, function in cases.items()))


def main(lack: str = "") -> None:
    """Runs the tests of the program, or those named in HEADWAY_CASE or its arguments. @lack: why they must all be skipped."""
    module = sys.modules["__main__"]
    if lack:
        for value in list(vars(module).values()):
            if isinstance(value, type) and issubclass(value, unittest.TestCase):
                unittest.skip(lack)(value)
    if names := requested_names():
        run(SuiteLoader().loadTestsFromNames(names, module))
    else:
        suite = SuiteLoader().loadTestsFromModule(module)
        list_if_requested(case.id().split(".", 1)[1] for group in suite for case in group)
        run(suite)
