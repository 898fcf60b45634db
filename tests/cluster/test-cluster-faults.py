# SPDX-License-Identifier: LGPL-2.1-or-later
"""One bus on several machines, under load and while the database fails.

Environment: HEADWAYD, HEADWAY: the programs. HEADWAY_LONG: if set, the loads have their full size,
times are checked, and nftables cuts connections in a network namespace.
"""

from __future__ import annotations

import random
import signal
import subprocess
import sys
import time

from support import IS_LONG, SEED, long, require

require("module:gi")

sys.dont_write_bytecode = True
from cluster_harness import enter_own_network, main, tell, wait_until  # noqa: E402
from fault_case import OURS, LoadCase, LostAnswerCase
from timing import SOAK  # noqa: E402

DICE = random.Random(SEED)


@long
class OrderTest(LoadCase):
    def test_all_machines_see_one_order(self) -> None:
        with self.load(50) as load:
            wait_until(lambda: len(load.accepted) * 50 >= (1_000_000 if IS_LONG else 5000), "the events", 900)


@long
class CutTest(LoadCase):
    def cut_by_nftables(self) -> None:
        """Drops questions or answers of some machines. Then their connections break, or time out."""
        # The connection of psql could get a port that the last rule rejects.
        subprocess.run(["nft", "flush ruleset"], check=True)
        ours = self.sql(f"SELECT client_port {OURS} ORDER BY backend_start").split()
        ports = ",".join(DICE.sample(ours, min(len(ours), 2)))
        for rule, seconds in ((f"tcp {DICE.choice(('sport', 'dport'))} {{ {ports} }} drop", DICE.choice([0.05] * 19 + [5])),
                              (f"tcp sport {{ {ports} }} reject with tcp reset", 0)):
            subprocess.run(["nft", f"flush ruleset; table ip cut {{ chain in {{ type filter hook input priority 0; {rule}; }}; }}"], check=True)
            time.sleep(seconds)

    def test_cut_connections_lose_nothing(self) -> None:
        self.cut_under_load(4)

    def test_cut_connections_lose_nothing_of_a_machine_that_publishes_alone(self) -> None:
        self.cut_under_load(1)

    def test_cut_connections_lose_nothing_of_a_crowd(self) -> None:
        self.cut_under_load(1, 140)

    def cut_under_load(self, publishing_machines: int, n_publishers: int = 16) -> None:
        with self.load(3, publishing_machines, n_publishers) as load:
            for _ in range(10 * SOAK if IS_LONG else 5):
                load.wait_for_answers()
                if IS_LONG:
                    self.cut_by_nftables()
                else:
                    self.sql(f"SELECT pg_terminate_backend(pid) {OURS}")


@long
class MissedMoveTest(LostAnswerCase):
    """Machine `b` does not notice that `a` moves the bus out of the cluster, and meets it when it comes back."""

    def setUp(self) -> None:
        super().setUp()
        self.a, self.b = self.pair()
        self.addCleanup(self.b.daemon.process.send_signal, signal.SIGCONT)
        self.b.post({})

    def move_out_and_back(self) -> None:
        self.a.call("PATCH", "", {"storage": "durable"})
        self.a.post({})
        self.a.call("PATCH", "", {"storage": "cluster"})
        self.b.daemon.process.send_signal(signal.SIGCONT)

    def test_ids_and_epoch_go_on(self) -> None:
        frames = self.b.follow("?after=1")
        self.b.daemon.process.send_signal(signal.SIGSTOP)
        self.move_out_and_back()
        self.assertEqual(self.b.post({})["lastId"], 3)
        self.assertEqual(tell(frames, 2), [2, 3])

    def test_the_bus_closes_on_a_machine_that_meets_half_a_copy(self) -> None:
        frames = self.b.follow("?after=1")
        self.sql("UPDATE headway.bus SET state = 'importing', holder = 'a'")
        self.assertIn("is moving the bus", self.b.post({}, status=503)["error"])
        self.assertEqual(tell(frames), ["bus"])

    def test_publishers_are_refused_until_a_whole_copy_is_opened(self) -> None:
        self.sql("UPDATE headway.bus SET state = 'imported', holder = 'a'")
        self.assertIn("is moving the bus", self.b.post({}, status=503)["error"])
        self.sql("UPDATE headway.bus SET state = 'open'; NOTIFY headway, 'jobs'")
        self.b.wait_for_state("ok")
        self.assertEqual(self.b.post({})["lastId"], 2)

    def test_an_append_that_lost_its_answer_is_there_once(self) -> None:
        with self.lose_answer(self.b) as answer:
            self.move_out_and_back()
            self.assertEqual(answer.result()["lastId"], 2)
        self.assertEqual(self.b.post({})["lastId"], 4)
        self.assertEqual(self.b.replay(), [1, 2, 3, 4])


if __name__ == "__main__":
    if IS_LONG:
        enter_own_network()
    main()
