#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What is confirmed or reserved stays, and a value, a schedule or a backup does not go wrong in
silence.
"""
import contextlib
import pathlib
import select
import subprocess
import threading

from daemon_harness import HEADWAYD, main, wait_until
from jobs_case import JobsCase
from limits_case import DAY_MS, DURABLE, MIB, QUEUE, event
from support import batches


class StoreTest(JobsCase):
    def test_a_close_and_a_snapshot_are_confirmed_only_once_they_are_stored(self):
        self.begin()
        for bus in "b", "closed":
            self.call("PUT", bus, DURABLE)
            self.call("POST", f"{bus}/events", event(1))
        for request in ("PUT", "b/snapshot", {"mark": 1}), ("DELETE", "closed"):
            with self.failing_disk():
                status, answer = self.ask(*request)
            self.assertEqual(status, 503)
            self.assertIn("outcome is unknown", answer["error"])
            wait_until(lambda: self.call("GET", "b")["storeState"] == "ok", "the disk")
        self.call("PUT", "b/snapshot", {"mark": 2})
        self.restart(is_crash=True)
        self.assertEqual(self.ask("GET", "closed")[0], 404)
        frames = self.stream(self.daemon, "b", root="bus", query="?snapshot=1").read_frames(2)
        self.assertIn("'mark': 2", str(frames))

    def test_a_bus_keeps_its_reservation_while_others_can_be_trimmed(self):
        self.begin(store_max_bytes=32 * MIB)
        self.call("PUT", "b", {**DURABLE, "keepBytes": 8 * MIB})
        self.publish("a" * 35_000, 50)
        before = self.call("GET", "b")["storeBytes"]
        for bus in "debug", "trace":
            self.call("PUT", bus, DURABLE)
            for _ in range(24):
                self.call("POST", f"{bus}/events", [event(5000)] * 100)
        self.assertGreater(self.call("GET", "debug")["firstEventId"], 1)
        self.assertEqual(self.call("GET", "b")["storeBytes"], before)

    def test_a_bus_that_is_closed_after_the_request_does_not_delay_a_backup(self):
        def close_with_a_stalled_reader(bus):
            self.call("PUT", bus, DURABLE)
            stream = self.stream(self.daemon, bus, root="bus")
            for _ in range(4):
                self.call("POST", f"{bus}/events", event(900_000))
            self.call("DELETE", bus)
            return stream

        self.begin(drain_window_ms=60_000)
        early = close_with_a_stalled_reader("early")
        connections = {}
        for _ in range(2):
            connection = self.enterContext(contextlib.closing(self.daemon.http()))
            connection.request("GET", "/backup")
            connections[connection.sock] = connection
        # The refusal of either request shows that the backup of the other has begun.
        (refused,), _, _ = select.select(connections, [], [], connection.timeout)
        self.assertNotEqual(connections.pop(refused).getresponse().status, 200)
        (connection,) = connections.values()
        close_with_a_stalled_reader("late")
        threading.Thread(target=early.read_to_end).start()
        self.assertEqual(connection.getresponse().status, 200)


class ProportionTest(JobsCase):
    def test_moves_to_the_disk_share_their_commits(self):
        self.begin()
        before = self.metric("headway_store_commits_total")
        lines = [{"bus": f"user{n}", "events": [event(1, delayMs=DAY_MS)]} for n in range(300)]
        with contextlib.closing(self.daemon.http()) as connection:
            results = batches.read(batches.send(connection, batches.encode(lines)))
        self.assertEqual(sum("at" in result for result in results.values()), 300)
        self.assertLess(self.metric("headway_store_commits_total") - before, 100)
        self.restart(is_crash=True)
        self.assertEqual([self.scheduled(f"user{n}") for n in range(300)], [["x"]] * 300)

    def test_few_small_commits_enlarge_the_write_ahead_log(self):
        self.begin()
        self.call("PUT", "b", DURABLE)
        (log,) = pathlib.Path(self.folder).rglob("headway.db-wal")
        sizes = set()
        for _ in range(100):
            self.call("POST", "b/events", event(2000))
            sizes.add(log.stat().st_size)
        self.assertIn(len(sizes), range(2, 30))

    def test_publishers_go_on_during_a_backup_which_is_whole(self):
        def copy():
            with contextlib.closing(self.daemon.http()) as connection:
                connection.request("GET", "/backup")
                backup.write_bytes(connection.getresponse().read())

        backup = pathlib.Path(self.folder, "backup.db")
        self.begin(store_max_bytes=128 * MIB)
        self.call("PUT", "b", {**DURABLE, "keepBytes": 48 * MIB})
        self.call("PUT", "busy", {**DURABLE, "keepBytes": 4 * MIB})
        for _ in range(48):
            self.call("POST", "b/events", event(900_000))
        copier = threading.Thread(target=copy)
        copier.start()
        while copier.is_alive():
            self.call("POST", "busy/events", event(900_000))
        check = [HEADWAYD, f"--check-backup={backup}"]
        self.assertIn("bus b: 48\n", subprocess.check_output(check, text=True))


class ValueTest(JobsCase):
    def test_a_value_can_be_removed_from_a_queue_whose_groups_do_not_take_it(self):
        self.begin()
        self.call("PUT", "b", QUEUE)
        self.call("POST", "b/events", event(1, "status", retain=True))
        self.call("PUT", "b/groups/g", {"topics": ["mail"]})
        self.assertEqual(self.ask("POST", "b/events", event(1, "status", data=None))[0], 400)
        self.call("POST", "b/events", event(1, "status", data=None, retain=True))
        self.assertEqual(self.call("GET", "b/values"), [])

    def test_only_headwayd_writes_the_lifetime_of_a_value(self):
        self.begin()
        meta = {"ttlMs": 5, "transient": True, "own": 1}
        self.call("POST", "b/events", event(1, retain=True, _meta=meta))
        self.assertEqual(set(self.call("GET", "b/values")[0]["_meta"]), {"own", "serverTimestamp"})


class RecurrenceTest(JobsCase):
    def declare(self, topic, token=None, **members):
        timed = event(1, topic, key="nightly", everyMs=DAY_MS, **members)
        return self.ask("POST", "b/events", timed, token)

    def test_no_program_replaces_the_event_of_another_with_another_topic(self):
        self.begin_jobs([])
        self.declare("backup", principal="one")
        status, answer = self.declare("cleanup", principal="two")
        self.assertEqual((status, answer["code"]), (422, "key_reused"))
        self.assertEqual(self.declare("backup", principal="two")[0], 200)
        self.assertEqual(self.declare("cleanup", principal="two")[0], 200)

    def test_the_same_event_of_two_owners_is_accepted_with_a_warning(self):
        self.begin_jobs([])
        token = self.token("web", "publish b")
        answers = [self.declare(topic, each)[1] for topic, each in (("a", None), ("b", token))]
        answers.append(self.declare("a", token)[1])
        self.assertEqual([each.get("hasTwin") for each in answers], [None, None, True])
        owners = [each.get("otherOwner", "") for each in self.pages("b/scheduled", "events")]
        self.assertCountEqual([each.partition("/")[0] for each in owners], ["", "token:web"])


if __name__ == "__main__":
    main()
