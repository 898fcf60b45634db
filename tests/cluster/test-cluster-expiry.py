#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Cluster buses that nobody uses."""
from cluster_harness import ClusterCase, main


class ExpiryTest(ClusterCase):
    def test_a_bus_without_the_option_never_expires(self):
        machine = self.machine("a").join()
        machine.post({})
        self.sql(
            "UPDATE headway.bus SET touched = touched - interval '400 d', era = era - 8 * 400 * 86400"
        )
        self.sql("SELECT FROM headway.look()")
        self.assertEqual(self.sql("SELECT state FROM headway.bus"), "open")
        self.assertEqual(machine.replay(), [1])


if __name__ == "__main__":
    main()
