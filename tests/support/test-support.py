# SPDX-License-Identifier: LGPL-2.1-or-later
"""Which cases of a program run, and which are skipped."""

import os
import re
import socket
import subprocess
import sys
import unittest
from unittest import mock

import unittest_tap
from support import open_descriptors

SIZES = """
class A(TestCase):
    def test_usual(self): pass
    @long
    def test_long(self): pass
@long
class B(TestCase):
    def test_long(self): pass
    @long(also_small=True)
    def test_both(self): pass
"""
FUNCTIONS = """
import unittest, unittest_tap
def a_b(): pass
def a_b_c(): pass
def fails(): assert False
def skips(): raise unittest.SkipTest("no time")
@long
def slow(): pass
unittest_tap.run_functions(unittest_tap.select_functions([{}]))
"""


def run(text, *arguments, **variables):
    imports = "from unittest import TestCase; from support import *; from unittest_tap import main"
    command = [sys.executable, "-c", f"{imports}\n{text}\nmain()", *arguments]
    return subprocess.run(command, env={**os.environ, **variables}, capture_output=True, text=True)


def passed(*arguments, **variables):
    return re.findall(r"(?m)^ok \d+ - (\S+) \(", run(*arguments, **variables).stdout)


class Sizes(unittest.TestCase):
    def test_the_usual_suite_leaves_long_cases_out(self):
        self.assertEqual(passed(SIZES), ["A.test_usual", "B.test_both"])

    def test_the_long_suite_has_only_marked_cases(self):
        expected = ["A.test_long", "B.test_both", "B.test_long"]
        self.assertEqual(passed(SIZES, HEADWAY_LONG="1"), expected)

    def test_a_named_case_runs_in_any_suite(self):
        self.assertEqual(passed(SIZES, "A", "B.test_long"), ["A.test_usual", "B.test_long"])

    def test_a_run_without_cases_fails(self):
        self.assertIn("no case", run("").stderr)


class Seeds(unittest.TestCase):
    def test_the_seed_is_fixed_unless_it_is_given(self):
        with mock.patch.dict(os.environ):
            os.environ.pop("HEADWAY_SEED", None)
            self.assertEqual(run("print(SEED)").stdout, "1\n")
        self.assertEqual(run("print(SEED)", HEADWAY_SEED="42").stdout, "42\n")

    def test_the_long_suite_prints_it(self):
        self.assertIn("# HEADWAY_SEED=42\n", run(SIZES, HEADWAY_LONG="1", HEADWAY_SEED="42").stdout)


class Functions(unittest.TestCase):
    def lines(self, text, *arguments, **variables):
        """Returns the exit status, and the lines of the cases without their times."""
        done = run(FUNCTIONS.format(text), *arguments, **variables)
        return done.returncode, re.findall(r"(?m)^((?:not )?ok .*?)(?: \(.* s\))?$", done.stdout)

    def test_they_run_in_the_given_order_and_go_on_after_a_failure(self):
        expected = ["not ok 1 - fails", "ok 2 - skips # SKIP no time", "ok 3 - a-b"]
        self.assertEqual(self.lines("fails, skips, slow, a_b"), (1, expected))

    def test_a_case_can_be_any_callable(self):
        """Since Python 3.12, unittest turns each case into a string to record its duration."""
        case = "unittest_tap.FunctionCase('a-b', functools.partial(int))"
        done = run(f"import functools, unittest_tap; print({case}); raise SystemExit")
        self.assertEqual(done.stdout, "a-b\n", done.stderr)

    def test_a_whole_name_selects_only_that_case_in_any_suite(self):
        found = self.lines("a_b, a_b_c, slow", HEADWAY_CASE="slow a-b")
        self.assertEqual(found, (0, ["ok 1 - a-b", "ok 2 - slow"]))

    def test_a_part_of_a_name_selects_all_cases_that_contain_it(self):
        self.assertEqual(self.lines("a_b, fails, a_b_c", "_b"), (0, ["ok 1 - a-b", "ok 2 - a-b-c"]))

    def test_an_unknown_name_and_a_name_of_two_cases_fail(self):
        self.assertEqual(self.lines("a_b", "other"), (1, []))
        self.assertEqual(self.lines("a_b", HEADWAY_CASE="a"), (1, []))
        self.assertEqual(self.lines("a_b, a_b"), (1, []))


class Requirements(unittest.TestCase):
    def test_a_case_is_skipped_with_the_name_of_what_is_missing(self):
        # tests/engine is a folder on the path, but no module.
        text = "class A(TestCase):" + "".join(
            f"\n @needs('sh', '{name}')\n def test_{number}(self): pass"
            for number, name in enumerate(["no-tool", "/no/file", "module:engine", "module:json"])
        )
        self.assertRegex(
            run(text).stdout,
            r"SKIP no-tool is missing\n.*SKIP /no/file is missing\n"
            r".*SKIP the Python module engine is missing\nok 4 - A.test_3 \(",
        )

    def test_a_program_is_skipped_before_its_imports(self):
        done = run("require('sh'); require('module:absent'); import absent")
        self.assertEqual(done.stdout, "1..0 # SKIP the Python module absent is missing\n")
        self.assertEqual(done.returncode, 0)


class Descriptors(unittest.TestCase):
    def test_a_late_close_neither_looks_like_a_leak_nor_hides_one(self):
        with socket.socket() as closed_late:
            number, before = closed_late.fileno(), open_descriptors(os.getpid())
        self.assertLess(open_descriptors(os.getpid()), before)
        with socket.socket():
            self.assertEqual([new for new, _ in open_descriptors(os.getpid()) - before], [number])


if __name__ == "__main__":
    unittest_tap.main()
