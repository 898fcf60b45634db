# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs cells with the programs of the build that is being tested."""
import os
import pathlib
import unittest

import crossing
import trials
from support import SEED
from unittest_tap import diagnose


class LedgerCase(unittest.TestCase):
    def assert_right(self, kind, cells):
        build = pathlib.Path(os.environ["HEADWAYD"]).parents[2]
        verdicts = trials.run(kind, trials.Setup(build, build), cells)
        diagnose(trials.summary(verdicts))
        self.assertEqual(len(verdicts), len(cells))
        self.assertEqual(len(trials.faults(verdicts)), 0, "run-ledger.py repeats a cell by name")

    def assert_sample_is_right(self, kind, size, strength):
        cells = kind.table.cells()
        sample = crossing.sample(cells, size, SEED, strength)
        missing = crossing.combinations(cells, strength) - crossing.combinations(sample, strength)
        self.assertEqual(missing, set())
        self.assert_right(kind, sample)
