# SPDX-License-Identifier: LGPL-2.1-or-later
"""Each event that a program hands over is published, or the program is told."""
import os
from unittest import mock

import crossing
from cluster import servers
from ledger_case import LedgerCase
from publisher_table import TABLE
from publisher_trial import PublisherTrial
from support import SEED, long, needs
from unittest_tap import main

MODULES = "module:gi", "module:httpx", "module:gevent"


@needs("dbus-daemon", *MODULES, "npm packages", f"{servers.PROGRAMS}/initdb")
class Publishers(LedgerCase):
    def test_no_publisher_of_a_sample_with_every_pair_is_wrong(self):
        self.assert_sample_is_right(PublisherTrial, 0, crossing.PAIRS)

    @long
    def test_no_publisher_of_a_sample_with_every_triple_is_wrong(self):
        self.assert_sample_is_right(PublisherTrial, 0, crossing.TRIPLES)

    @long
    def test_the_library_is_right_on_either_path_alone(self):
        ways = "library-publish-dbus", "library-async-dbus", "library-unheard-dbus"
        cells = crossing.sample(TABLE.cells(way=ways), 0, SEED, crossing.TRIPLES)
        for first_calls in "0", "1000000000":
            with mock.patch.dict(os.environ, HEADWAY_TEST_FIRST_CALLS=first_calls):
                self.assert_right(PublisherTrial, cells)


if __name__ == "__main__":
    main()
