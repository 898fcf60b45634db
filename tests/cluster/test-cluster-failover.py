# SPDX-License-Identifier: LGPL-2.1-or-later
"""How soon a cluster goes on after its database has failed over or has been away."""

from __future__ import annotations

import os
import random
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor, as_completed

from cluster_harness import diagnose, enter_own_network, main, tell, wait_until
from fault_case import NEWEST_SESSION, OURS, LoadCase, LostAnswerCase
from support import IS_LONG, SEED, long
from timing import SOAK

DICE = random.Random(SEED)


@long
class FailoverTest(LoadCase):
    @long(also_small=True)
    def test_the_death_of_the_first_server_loses_nothing(self) -> None:
        waits = []
        with self.load(3) as load:
            for _ in range(10 * SOAK if IS_LONG else 1):
                load.wait_for_answers()
                time.sleep(DICE.uniform(0, 0.3))
                self.servers.first.kill()
                self.servers.promote()
                self.servers.add_second()
                waits.append(load.wait_for_answers())
        diagnose(f"longest wait once two servers were there: {max(waits):.2f} s")
        if IS_LONG:
            self.assertLess(max(waits), 2)

    def test_headwayd_leaves_a_first_server_that_hangs(self) -> None:
        a, hung = self.machine("a").join(), self.servers.first
        hung.signal_all(signal.SIGSTOP)
        self.servers.promote()
        a.post({}, status=503)
        wait_until(
            lambda: "is not connected" in str(a.ask("PATCH", "", {"keepSeconds": 5})),
            "a word from the new server",
        )
        hung.kill()
        self.servers.add_second()
        self.assertEqual(a.post({})["lastId"], 1)


@long
class AwayTest(LostAnswerCase):
    def test_a_commit_on_one_disk_is_not_accepted(self) -> None:
        a, b = self.pair()
        self.servers.second.signal_all(signal.SIGSTOP)
        self.addCleanup(self.servers.second.signal_all, signal.SIGCONT)
        with ThreadPoolExecutor() as pool:
            answer = pool.submit(a.post, {})
            wait_until(
                lambda: self.sql(
                    f"SELECT pg_cancel_backend(pid) {OURS} AND wait_event = 'SyncRep' AND query = 'COMMIT'"
                ),
                "the commit",
            )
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
        diagnose(
            f"refused after {refused - began:.2f} s, back after {time.monotonic() - refused:.2f} s"
        )
        self.assertGreaterEqual(refused - began, 15)
        if IS_LONG:
            self.assertTrue(refused - began < 16 and time.monotonic() - refused < 1)
        a.post({})
        self.assertEqual(tell(frames, 2), [2, 3])

    def test_a_session_that_wakes_up_late_moves_no_bus(self) -> None:
        a = self.machine("a").join()
        session = int(self.sql(NEWEST_SESSION))
        os.kill(session, signal.SIGSTOP)
        self.addCleanup(self.servers.first.signal_all, signal.SIGCONT)
        a.call("PATCH", "", {"storage": "durable"}, 503)
        wait_until(lambda: a.call("GET")["storeState"] == "ok", "a new session", 60)
        os.kill(session, signal.SIGCONT)
        wait_until(
            lambda: not self.sql(f"SELECT pid {OURS} AND pid = {session}"),
            "the end of the old session",
        )
        self.assertEqual(a.post({})["lastId"], 1)

    def test_one_principal_may_leave_16_mib_waiting(self) -> None:
        a = self.machine("a").join()
        self.servers.first.signal_all(signal.SIGSTOP)
        with ThreadPoolExecutor(24) as pool:
            answers = [
                pool.submit(a.ask, "POST", "/events", {"topic": "t", "data": "x" * 900_000})
                for _ in range(24)
            ]
            first = next(as_completed(answers))
            self.servers.first.signal_all(signal.SIGCONT)
        self.assertEqual(first.result()[0], 429)
        self.assertEqual(
            a.call("GET")["lastEventId"], sum(answer.result()[0] < 300 for answer in answers)
        )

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
            wait_until(
                lambda: self.sql(f"SELECT pid {OURS} AND wait_event = 'SyncRep'"), "the commit"
            )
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
            program = f"from gi.repository import Headway; Headway.Client(uri={uri!r}, retry_ms=5000).publish('jobs', 't', '1', None)"
            with self.subTest(uri), ThreadPoolExecutor() as pool:
                self.servers.second.signal_all(signal.SIGSTOP)
                output = pool.submit(a.shell, f'{sys.executable} -W ignore -c "{program}"', 1)
                wait_until(
                    lambda: self.sql(
                        f"SELECT pid {OURS} AND wait_event = 'SyncRep' AND query = 'COMMIT'"
                    ),
                    "the commit",
                )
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
        self.assertIn("may remain open on other machines", a.shell("headway close jobs", 1))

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
            self.assertEqual(a.ask("DELETE")[0], 503)
            self.assertIn("unknown", str(answer.result()))
        a.stop()
        self.sql(f"SELECT pg_terminate_backend(pid, 10000) {waiting}")
        self.servers.second.signal_all(signal.SIGCONT)
        wait_until(lambda: b.ask("GET", "/groups/g")[1].get("done") == 1, "the next leader")


if __name__ == "__main__":
    if IS_LONG:
        enter_own_network()
    main()
