# SPDX-License-Identifier: LGPL-2.1-or-later
"""No reader loses an event in silence, whatever happens between two of its connections."""
import crossing
from cluster import servers
from ledger_case import LedgerCase
from reader_table import TABLE
from reader_trial import ReaderTrial
from support import long, needs
from unittest_tap import main

# The pairs need about 200 cells, and the triples about 1300. Further cells are cheap, because they
# share the servers and drivers of those.
SAMPLE_SIZE, LONG_SAMPLE_SIZE = 400, 10_000


@needs("dbus-daemon", "module:gi", "module:httpx", "npm packages", f"{servers.PROGRAMS}/initdb")
class Readers(LedgerCase):
    def test_no_reader_of_a_sample_with_every_pair_is_wrong(self):
        self.assert_sample_is_right(ReaderTrial, SAMPLE_SIZE, crossing.PAIRS)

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
    def test_no_reader_of_a_sample_with_every_triple_is_wrong(self):
        self.assert_sample_is_right(ReaderTrial, LONG_SAMPLE_SIZE, crossing.TRIPLES)


if __name__ == "__main__":
    main()
