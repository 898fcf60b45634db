# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs cells with the programs of the build that is being tested."""
import os
import pathlib
import unittest

import trials
from unittest_tap import diagnose

SEED = 1


class LedgerCase(unittest.TestCase):
    def assert_right(self, kind, cells):
        build = pathlib.Path(os.environ["HEADWAYD"]).parents[2]
        verdicts = trials.run(kind, trials.Setup(build, build), cells)
        diagnose(trials.summary(verdicts))
        self.assertEqual(len(verdicts), len(cells))
        self.assertEqual(len(trials.faults(verdicts)), 0, "run-ledger.py repeats a cell by name")
