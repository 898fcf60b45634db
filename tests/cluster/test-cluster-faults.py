# SPDX-License-Identifier: LGPL-2.1-or-later
"""One bus on several machines, under load and while the database fails.

Environment: HEADWAYD, HEADWAY: the programs. HEADWAY_LONG: if set, the loads have their full size,
times are checked, and nftables cuts connections in a network namespace.
"""

from __future__ import annotations

import os
import random
import re
import signal
import subprocess
import sys
import time
import uuid

from support import IS_LONG, long, require

require("module:gi")
from gi.repository import Gio, GLib

sys.dont_write_bytecode = True
from cluster_harness import BUS, HERE, NAME, Client, ClusterCase, enter_own_network, main, path_of_bus, read_text, tell, wait_until  # noqa: E402
from fault_case import CROWD, NEWEST_SESSION, OURS, LoadCase, LostAnswerCase
from timing import SOAK  # noqa: E402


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
        ports = self.sql(f"SELECT string_agg(client_port::text, ',') FROM (SELECT * {OURS} ORDER BY random() LIMIT 2) chosen")
        for rule, seconds in ((f"tcp {random.choice(('sport', 'dport'))} {{ {ports} }} drop", random.choice([0.05] * 19 + [5])),
                              (f"tcp sport {{ {ports} }} reject with tcp reset", 0)):
            subprocess.run(["nft", f"flush ruleset; table ip cut {{ chain in {{ type filter hook input priority 0; {rule}; }}; }}"], check=True)
            time.sleep(seconds)

    def test_cut_connections_lose_nothing(self) -> None:
        self.cut_under_load(4)

    def test_cut_connections_lose_nothing_of_a_machine_that_publishes_alone(self) -> None:
        self.cut_under_load(1)

    def test_cut_connections_lose_nothing_of_a_crowd(self) -> None:
        self.cut_under_load(1, 2 * CROWD)

    def cut_under_load(self, publishing_machines: int, n_publishers: int = 16) -> None:
        with self.load(3, publishing_machines, n_publishers) as load:
            for _ in range(10 * SOAK if IS_LONG else 5):
                load.wait_for_answers()
                if IS_LONG:
                    self.cut_by_nftables()
                else:
                    self.sql(f"SELECT pg_terminate_backend(pid) {OURS}")


@long
class AheadTest(ClusterCase):
    """The stopped session of machine `a` has not read its last append, which has one event. Each test sends a second one ahead."""

    def setUp(self) -> None:
        super().setUp()
        # With the previous schema a machine looks for no mail, so the stopped session gets only appends.
        self.run_file(HERE / "schema-6.sql")
        self.sql("TRUNCATE headway.bus")
        address = self.add_user(f"clerk_{uuid.uuid4().hex}")
        self.a = self.machine("a", address).join()
        self.session = int(self.sql(NEWEST_SESSION))
        self.addCleanup(self.servers.first.signal_all, signal.SIGCONT)
        self.b = self.machine("b", address).join()
        self.client = Client(self.a.message_bus.address)
        self.a.post({})
        # A first crowd makes headwayd expect the next one.
        os.kill(self.session, signal.SIGSTOP)
        answers = self.publish(1, is_sent=True) + self.publish(CROWD)
        os.kill(self.session, signal.SIGCONT)
        self.base = self.wait_for_ids(answers)[-1]
        os.kill(self.session, signal.SIGSTOP)
        self.first = self.publish(1, is_sent=True)

    def send_ahead(self) -> list[list[Gio.AsyncResult]]:
        return self.publish(CROWD - 1, is_sent=True)

    def count_unread(self) -> int:
        """Bytes of queries in the socket of the session."""
        port = int(self.sql(f"SELECT client_port {OURS} AND pid = {self.session}"))
        return int(re.findall(rf":{self.servers.first.port:04X} \w+:{port:04X} 01 \w+:(\w+)", read_text("/proc/net/tcp"))[0], 16)

    def publish(self, count: int, is_sent: bool = False) -> list[list[Gio.AsyncResult]]:
        """Returns a list for each publish, which will get its answer."""
        answers: list[list[Gio.AsyncResult]] = [[] for _ in range(count)]
        unread = self.count_unread()
        for answer in answers:
            self.client.connection.call(NAME, path_of_bus("jobs"), BUS, "Publish", GLib.Variant("(ssa{sv})", ("t", "1", {})), None, 0, -1, None,
                                        lambda _, result, into: into.append(result), answer)
        # headwayd takes the calls of a client in order, so it has all publishes when it answers this one.
        self.client.metrics()
        wait_until(lambda: not is_sent or self.count_unread() > unread, "the query")
        return answers

    def wait_for_ids(self, answers: list[list[Gio.AsyncResult]]) -> list[int]:
        while not all(answers):
            GLib.MainContext.default().iteration(True)
        return [self.client.connection.call_finish(answer[0])[0] for answer in answers]

    def assert_ids(self, answers: list[list[Gio.AsyncResult]], first: int) -> None:
        """The events have the ids from @first on, and both machines have one log that ends there."""
        last = first + len(answers) - 1
        self.assertEqual(self.wait_for_ids(answers), list(range(first, last + 1)))
        self.assertEqual(self.a.post({})["lastId"], last + 1)
        here, there = (machine.shell(f"headway sub jobs --after=0 --count={last + 1} --json") for machine in (self.a, self.b))
        self.assertEqual(here, there)

    def test_both_appends_are_accepted_in_order(self) -> None:
        rest = self.send_ahead()
        os.kill(self.session, signal.SIGCONT)
        self.assert_ids(self.first + rest, self.base + 1)

    def test_the_second_does_not_overtake_when_another_machine_takes_the_id_of_the_first(self) -> None:
        rest = self.send_ahead()
        self.b.post({})
        os.kill(self.session, signal.SIGCONT)
        self.assert_ids(self.first + rest, self.base + 2)

    def test_both_are_there_once_if_their_answers_are_lost(self) -> None:
        rest = self.send_ahead()
        self.addCleanup(self.a.daemon.process.send_signal, signal.SIGCONT)
        self.addCleanup(self.servers.second.signal_all, signal.SIGCONT)
        self.a.daemon.process.send_signal(signal.SIGSTOP)
        self.servers.second.signal_all(signal.SIGSTOP)
        os.kill(self.session, signal.SIGCONT)
        # The warning of a cancelled commit makes headwayd drop the connection.
        wait_until(lambda: self.sql(f"SELECT pg_cancel_backend(pid) {OURS} AND wait_event = 'SyncRep'"), "the commit")
        wait_until(lambda: int(self.sql("SELECT last FROM headway.bus")) > self.base, "the cancelled commit")
        self.servers.second.signal_all(signal.SIGCONT)
        self.b.wait_for(self.base + CROWD)
        self.a.daemon.process.send_signal(signal.SIGCONT)
        self.assert_ids(self.first + rest, self.base + 1)

    def test_the_second_keeps_its_ids_when_the_first_is_refused(self) -> None:
        # The two appends become overdue at different times.
        time.sleep(2)
        rest = self.send_ahead()
        self.assertRaisesRegex(GLib.Error, "cluster_away", self.wait_for_ids, self.first)
        os.kill(self.session, signal.SIGCONT)
        self.assert_ids(rest, self.base + 2)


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
