# SPDX-License-Identifier: LGPL-2.1-or-later
"""One bus on several machines, under load and while the database fails.

Environment: HEADWAYD, HEADWAY: the programs. HEADWAY_LONG: if set, the loads have their full size,
times are checked, and nftables cuts connections in a network namespace.
"""

from __future__ import annotations

import contextlib
import hashlib
import itertools
import os
import random
import re
import signal
import subprocess
import sys
import threading
import time
import uuid
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor, as_completed
from typing import Any

from gi.repository import Gio, GLib

sys.dont_write_bytecode = True
from cluster_harness import BUS, HERE, NAME, Client, ClusterCase, Machine, Stream, diagnose, enter_own_network, main, path_of_bus, read_text, tell, wait_until  # noqa: E402
from timing import SOAK  # noqa: E402

IS_LONG = "HEADWAY_LONG" in os.environ
EVENT = re.compile(rb'^data: (\{"id":(\d+),.*"data":"([^"]*)".*)$', re.MULTILINE)
OURS = "FROM pg_stat_activity WHERE application_name = 'headwayd'"
NEWEST_SESSION = f"SELECT pid {OURS} ORDER BY backend_start DESC LIMIT 1"
# With so many waiting publishers, headwayd sends an append ahead (decision 118).
CROWD = 70


class Load:
    """Publishers that wait for each batch, and one reader on each machine."""

    def __init__(self, batch: int, n_publishers: int):
        self.batch = batch
        self.accepted: dict[int, str] = {}    # first id → data of each event of the batch
        self.answered = [0.0] * n_publishers  # when each publisher had its last answer
        self.is_over = threading.Event()

    def publish(self, machine: Machine, number: int) -> None:
        client = Client(machine.message_bus.address)
        for data in (f"{number}/{count}" for count in itertools.count()):
            self.accepted[client.publish_many("jobs", self.batch, f'"{data}"')] = data
            self.answered[number] = time.monotonic()
            if self.is_over.is_set():
                return

    def read(self, stream: Stream) -> tuple[dict[int, str], str]:
        """Returns the batches as in `accepted`, and a digest of all envelopes."""
        batches, digest, ids = {}, hashlib.sha256(), itertools.count(1)
        while stream.read():
            whole, _, stream.body = stream.body.rpartition(b"\n\n")
            for envelope, text, data in EVENT.findall(whole):
                assert int(text) == next(ids), envelope
                if data == b"end":
                    return batches, digest.hexdigest()
                assert batches.setdefault(int(text) - (int(text) - 1) % self.batch, data.decode()) == data.decode(), envelope
                digest.update(envelope)
        raise AssertionError("a stream has ended")

    def wait_for_answers(self) -> float:
        """Returns the seconds until each publisher has had one."""
        began = time.monotonic()
        wait_until(lambda: min(self.answered) > began, "an answer for each publisher")
        return time.monotonic() - began


class LoadCase(ClusterCase):
    @contextlib.contextmanager
    def load(self, batch: int, publishing_machines: int = 4, n_publishers: int = 16) -> Iterator[Load]:
        """Afterwards each machine has shown each accepted batch once, whole, and with the same ids."""
        machines, load = [self.machine(name).join(keepBytes=16 << 20) for name in "abcd"], Load(batch, n_publishers)
        with ThreadPoolExecutor(n_publishers + 4) as pool:
            readers = [pool.submit(load.read, self.stream(machine.daemon, "jobs", root="bus")) for machine in machines]
            publishers = [pool.submit(load.publish, machines[number % publishing_machines], number) for number in range(n_publishers)]
            try:
                yield load
            finally:
                load.is_over.set()
                failures = [publisher.exception() for publisher in publishers]
                machines[0].post({"data": "end"})
                self.assertEqual(failures, [None] * n_publishers)
        for reader in readers:
            self.assertTrue(reader.result() == (load.accepted, readers[0].result()[1]))
        diagnose(f"{len(load.accepted) * batch} events")


class OrderTest(LoadCase):
    def test_all_machines_see_one_order(self) -> None:
        with self.load(50) as load:
            wait_until(lambda: len(load.accepted) * 50 >= (1_000_000 if IS_LONG else 5000), "the events", 900)


class FailoverTest(LoadCase):
    def test_the_death_of_the_first_server_loses_nothing(self) -> None:
        waits = []
        with self.load(3) as load:
            for _ in range(10 * SOAK if IS_LONG else 1):
                load.wait_for_answers()
                time.sleep(random.uniform(0, 0.3))
                self.servers.first.kill()
                self.servers.promote()
                self.servers.add_second()
                waits.append(load.wait_for_answers())
        diagnose(f"longest wait once two servers were there: {max(waits):.2f} s")
        if IS_LONG:
            self.assertLess(max(waits), 2)

    if IS_LONG:
        def test_headwayd_leaves_a_first_server_that_hangs(self) -> None:
            a, hung = self.machine("a").join(), self.servers.first
            hung.signal_all(signal.SIGSTOP)
            self.servers.promote()
            a.post({}, status=503)
            wait_until(lambda: "is not connected" in str(a.ask("PATCH", "", {"keepSeconds": 5})), "a word from the new server")
            hung.kill()
            self.servers.add_second()
            self.assertEqual(a.post({})["lastId"], 1)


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


class LostAnswerCase(ClusterCase):
    @contextlib.contextmanager
    def lose_answer(self, machine: Machine) -> Iterator[Future[Any]]:
        """Yields a publish whose short append is committed, but has lost its answer. @machine is stopped until it gets SIGCONT."""
        self.servers.second.signal_all(signal.SIGSTOP)
        self.addCleanup(self.servers.second.signal_all, signal.SIGCONT)
        self.addCleanup(machine.daemon.process.send_signal, signal.SIGCONT)
        with ThreadPoolExecutor() as pool:
            answer = pool.submit(machine.post, {})
            waiting = f"{OURS} AND wait_event = 'SyncRep' AND query = 'COMMIT'"
            wait_until(lambda: self.sql(f"SELECT pid {waiting}"), "the commit")
            machine.daemon.process.send_signal(signal.SIGSTOP)
            self.sql(f"SELECT pg_terminate_backend(pid, 10000) {waiting}")
            self.servers.second.signal_all(signal.SIGCONT)
            yield answer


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


class AwayTest(LostAnswerCase):
    def test_a_commit_on_one_disk_is_not_accepted(self) -> None:
        a, b = self.pair()
        self.servers.second.signal_all(signal.SIGSTOP)
        self.addCleanup(self.servers.second.signal_all, signal.SIGCONT)
        with ThreadPoolExecutor() as pool:
            answer = pool.submit(a.post, {})
            wait_until(lambda: self.sql(f"SELECT pg_cancel_backend(pid) {OURS} AND wait_event = 'SyncRep' AND query = 'COMMIT'"), "the commit")
            a.wait_for_state("cluster_away")
            self.assertEqual(self.sql("SELECT last FROM headway.bus"), "1")
            self.assertRaises(TimeoutError, answer.result, 1)
            self.assertEqual(a.call("GET")["lastEventId"], 0)
            self.servers.second.signal_all(signal.SIGCONT)
            self.assertEqual(answer.result()["lastId"], 1)
        self.assertEqual(b.post({})["lastId"], 2)

    def test_a_short_append_that_lost_its_answer_is_there_once(self) -> None:
        """The other machine makes short appends too, before the first one sends its own again."""
        a, b = self.pair()
        a.post({})
        with self.lose_answer(a) as answer:
            self.assertEqual([b.post({})["lastId"] for _ in range(3)], [3, 4, 5])
            a.daemon.process.send_signal(signal.SIGCONT)
            self.assertEqual(answer.result()["lastId"], 2)
        self.assertEqual(a.post({})["lastId"], 6)

    def test_a_stopped_database_holds_up_only_its_publishers_and_for_15_seconds(self) -> None:
        a, b = self.pair()
        a.post({})
        b.wait_for(1)
        frames = b.follow("?after=1")
        self.servers.first.signal_all(signal.SIGSTOP)
        self.addCleanup(self.servers.first.signal_all, signal.SIGCONT)
        began = time.monotonic()
        with ThreadPoolExecutor() as pool:
            answer = pool.submit(a.post, {"key": "k"}, status=503)
            a.wait_for_state("cluster_away")
            self.assertEqual((a.shell("headway pub chat said 1"), a.replay()), ("1\n", [1]))
            self.assertEqual(answer.result()["reason"], "cluster_away")
        refused = time.monotonic()
        self.servers.first.signal_all(signal.SIGCONT)
        self.assertEqual(a.post({"key": "k"})["lastId"], 2)
        diagnose(f"refused after {refused - began:.2f} s, back after {time.monotonic() - refused:.2f} s")
        self.assertGreaterEqual(refused - began, 15)
        if IS_LONG:
            self.assertTrue(refused - began < 16 and time.monotonic() - refused < 1)
        a.post({})
        self.assertEqual(tell(frames, 2), [2, 3])

    if IS_LONG:
        def test_a_session_that_wakes_up_late_moves_no_bus(self) -> None:
            a = self.machine("a").join()
            session = int(self.sql(NEWEST_SESSION))
            os.kill(session, signal.SIGSTOP)
            self.addCleanup(self.servers.first.signal_all, signal.SIGCONT)
            a.call("PATCH", "", {"storage": "durable"}, 503)
            wait_until(lambda: a.call("GET")["storeState"] == "ok", "a new session", 60)
            os.kill(session, signal.SIGCONT)
            wait_until(lambda: not self.sql(f"SELECT pid {OURS} AND pid = {session}"), "the end of the old session")
            self.assertEqual(a.post({})["lastId"], 1)

    def test_one_principal_may_leave_16_mib_waiting(self) -> None:
        a = self.machine("a").join()
        self.servers.first.signal_all(signal.SIGSTOP)
        with ThreadPoolExecutor(24) as pool:
            answers = [pool.submit(a.ask, "POST", "/events", {"topic": "t", "data": "x" * 900_000}) for _ in range(24)]
            first = next(as_completed(answers))
            self.servers.first.signal_all(signal.SIGCONT)
        self.assertEqual(first.result()[0], 429)
        self.assertEqual(a.call("GET")["lastEventId"], sum(answer.result()[0] < 300 for answer in answers))

    def test_headwayd_starts_without_the_database(self) -> None:
        a, b = self.pair()
        b.stop()
        a.post({})
        self.servers.first.kill()
        b.start()
        frames = b.follow("?after=0")
        self.servers.first.start()
        self.servers.wait_for_both()
        b.post({})
        self.assertEqual(tell(frames, 2), [1, 2])

    def test_pub_says_that_a_line_may_come_twice_if_headwayd_stops_during_its_commit(self) -> None:
        a = self.machine("a").join()
        self.servers.second.signal_all(signal.SIGSTOP)
        self.addCleanup(self.servers.second.signal_all, signal.SIGCONT)
        with ThreadPoolExecutor() as pool:
            output = pool.submit(a.shell, "echo 1 | headway pub jobs t --lines 2>&1")
            wait_until(lambda: self.sql(f"SELECT pid {OURS} AND wait_event = 'SyncRep'"), "the commit")
            a.stop()
            a.start()
            self.servers.second.signal_all(signal.SIGCONT)
            self.assertIn("may be published twice", output.result())

    def test_a_publish_is_in_doubt_if_headwayd_stops_for_good_during_its_commit(self) -> None:
        a = self.machine("a").join()
        library = os.path.join(os.path.dirname(os.environ["HEADWAY"]), "..", "lib")
        a.environment |= {"GI_TYPELIB_PATH": library, "LD_LIBRARY_PATH": library}
        self.addCleanup(self.servers.second.signal_all, signal.SIGCONT)
        for number, uri in enumerate((None, f"http+unix:{a.daemon.socket}"), 1):
            program = f"from gi.repository import Headway; Headway.Client(uri={uri!r}).publish('jobs', 't', '1', None)"
            with self.subTest(uri), ThreadPoolExecutor() as pool:
                self.servers.second.signal_all(signal.SIGSTOP)
                output = pool.submit(a.shell, f'{sys.executable} -W ignore -c "{program}"', 1)
                wait_until(lambda: self.sql(f"SELECT pid {OURS} AND wait_event = 'SyncRep' AND query = 'COMMIT'"), "the commit")
                a.stop()
                self.servers.second.signal_all(signal.SIGCONT)
                message = output.result()
                a.start()
                wait_until(lambda: a.call("GET")["lastEventId"] == number, "the event")
                self.assertIn("may or may not have been published", message)

    def test_close_says_that_the_database_is_away(self) -> None:
        a = self.machine("a").join()
        self.addCleanup(self.servers.wait_for_both)
        self.addCleanup(self.servers.first.start)
        self.servers.first.kill()
        a.wait_for_state("cluster_away")
        self.assertIn("may remain open on other machines", a.shell("headway close jobs 2>&1"))

    def test_a_close_that_fails_does_not_deny_a_committed_request(self) -> None:
        a, b = self.pair()
        a.call("PUT", "/groups/g", {}, 201)
        a.post({})
        receipts = [job["receipt"] for job in a.call("POST", "/groups/g/take", {})["jobs"]]
        waiting = f"{OURS} AND wait_event = 'SyncRep' AND query = 'COMMIT'"
        self.addCleanup(self.servers.second.signal_all, signal.SIGCONT)
        self.servers.second.signal_all(signal.SIGSTOP)
        with ThreadPoolExecutor() as pool:
            answer = pool.submit(a.ask, "POST", "/groups/g/ack", {"receipts": receipts})
            wait_until(lambda: self.sql(f"SELECT pid {waiting}"), "the commit")
            a.shell("headway close jobs")
            self.assertIn("unknown", str(answer.result()))
        a.stop()
        self.sql(f"SELECT pg_terminate_backend(pid, 10000) {waiting}")
        self.servers.second.signal_all(signal.SIGCONT)
        wait_until(lambda: b.ask("GET", "/groups/g")[1].get("done") == 1, "the next leader")


if __name__ == "__main__":
    if IS_LONG:
        enter_own_network()
    main()
