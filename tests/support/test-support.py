# SPDX-License-Identifier: LGPL-2.1-or-later
"""Which cases of a program run, and which are skipped."""

import os
import re
import socket
import subprocess
import sys
import unittest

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
