# SPDX-License-Identifier: LGPL-2.1-or-later
"""No reader loses an event in silence, whatever happens between two of its connections."""
import crossing
from cluster import servers
from ledger_case import SEED, LedgerCase
from reader_table import TABLE
from reader_trial import ReaderTrial
from support import long, needs
from unittest_tap import main

SAMPLE_SIZE = 3000


@needs("dbus-daemon", "module:gi", "module:httpx", "npm packages", f"{servers.PROGRAMS}/initdb")
class Readers(LedgerCase):
    def test_no_reader_of_a_sample_with_every_pair_is_wrong(self):
        cells = TABLE.cells()
        sample = crossing.sample(cells, SAMPLE_SIZE, SEED)
        self.assertEqual(crossing.pairs(sample), crossing.pairs(cells))
        self.assert_right(ReaderTrial, sample)

    def test_no_reader_with_a_pattern_claims_a_loss_after_a_reboot(self):
        """A sample seldom has these cells, because they depend on five dimensions."""
        cells = TABLE.cells(
            start=["live"],
            option=["pattern"],
            bus=["filled"],
            storage=["memory"],
            disruption=["reboot"],
            time=["later"],
            publishes=["after"],
        )
        self.assert_right(ReaderTrial, cells)

    @long
    def test_no_reader_is_wrong(self):
        self.assert_right(ReaderTrial, TABLE.cells())


if __name__ == "__main__":
    main()
