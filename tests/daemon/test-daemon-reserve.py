# SPDX-License-Identifier: LGPL-2.1-or-later
"""The reserve of a durable bus, in memory and in the file."""

import contextlib
import json
import pathlib
import shutil
import signal
import sqlite3

from daemon_harness import Case, ask, main, start_thread, wait_until

MIB = 1024 * 1024
SECRET = "only-in-the-reserve"
QUIET = [f"{SECRET}-{number}" for number in range(20)]
TABLES = "records", "spares", "long_records", "long_spares"


class ReserveTest(Case):
    options = "--set=principal-bytes-per-second=0", "--set=uid-bytes-per-second=0"

    def setUp(self):
        super().setUp()
        self.database = pathlib.Path(self.folder, "state/headway.db")
        self.daemon = self.run_daemon(*self.options)

    def call(self, method, path="", body=None, bus="log"):
        with contextlib.closing(self.daemon.http()) as connection:
            status, answer = ask(connection, method, f"/bus/{bus}{path}", body)
        self.assertLess(status, 300, answer)
        return answer

    def flood(self, mib=2, bus="log"):
        events = [{"topic": "download", "data": "x" * (MIB // 64), "principal": "noisy"}] * 32
        for _ in range(2 * mib):
            self.call("POST", "/events", events, bus)

    def begin(self, bus="log", **options):
        self.call("PUT", body={"storage": "durable", "keepBytes": MIB, **options}, bus=bus)
        events = [{"topic": "battery", "data": text, "principal": "quiet"} for text in QUIET]
        self.call("POST", "/events", events, bus)
        self.flood(bus=bus)

    def read(self, query="topic=battery&after=0", bus="log"):
        """Returns the quiet events, and the reasons of the gaps."""
        with contextlib.closing(self.daemon.http()) as connection:
            connection.request("GET", f"/bus/{bus}/events?follow=0&{query}")
            lines = connection.getresponse().read().splitlines()
        events = [json.loads(line[5:]) for line in lines if line.startswith(b"data:")]
        quiet = [event["data"] for event in events if event.get("topic") == "battery"]
        return quiet, [event["data"]["reason"] for event in events if event["type"] == "gap"]

    def resume(self, query="topic=battery", bus="log"):
        return self.read(f"{query}&after=0@{self.call('GET', bus=bus)['epoch'][:8]}", bus)

    def restart(self, *options, number=signal.SIGTERM):
        self.daemon.stop(number)
        self.daemon = self.run_daemon(*self.options, *options)

    def back_up(self):
        """Deleted events have left the file by then."""
        with contextlib.closing(self.daemon.http()) as connection:
            connection.request("GET", "/backup")
            answer = connection.getresponse()
            self.assertEqual(answer.status, 200)
            return answer.read()

    def is_in_file(self):
        return SECRET.encode() in self.back_up()

    def assert_kept(self):
        self.assertGreater(self.call("GET")["firstEventId"], len(QUIET))
        self.assertEqual(self.resume(), (QUIET, []))
        self.assertEqual(self.resume("fair=1"), (QUIET, ["retention"]))
        self.assertEqual(self.read("topic=battery&last=3"), (QUIET[-3:], []))
        self.assertEqual(self.read("topic=battery&since=1h"), (QUIET, []))

    def test_quiet_events_outlast_floods_restarts_and_crashes(self):
        self.begin(keepSeconds=3600)
        for number in signal.SIGKILL, signal.SIGTERM, signal.SIGKILL:
            self.assert_kept()
            self.flood()
            self.restart(number=number)
            wait_until(lambda: self.call("GET")["storeBytes"] <= MIB, "the last trim")
        self.assert_kept()
        self.assertEqual(self.resume("after=0")[0], [])
        self.assertLessEqual(self.call("GET")["reserveBytes"], MIB / 16)

    def test_oldest_has_no_reserve_and_takes_one_away(self):
        self.begin("plain", ringEviction="oldest")
        self.assertEqual(self.resume(bus="plain"), ([], ["retention"]))
        self.assertFalse(self.is_in_file())
        self.begin()
        self.call("PATCH", body={"ringEviction": "oldest"})
        self.assertEqual(self.resume(), ([], ["retention"]))
        self.assertFalse(self.is_in_file())

    def test_a_queue_has_none(self):
        self.call("PUT", body={"storage": "durable", "keepBytes": 8 * MIB, "whenFull": "refuse"})
        self.call("PUT", "/groups/all", {"types": ["none"]})
        self.call("POST", "/events", {"topic": "battery", "data": SECRET, "principal": "quiet"})
        self.flood(10)
        self.assertEqual(self.resume(), ([], ["retention"]))

    def test_a_lower_keep_bytes_takes_effect_at_once_and_fills_the_reserve(self):
        self.begin(keepBytes=16 * MIB)
        self.flood(8)
        answer = self.call("PATCH", body={"keepBytes": MIB})
        self.assertLessEqual(answer["storeBytes"], MIB)
        self.assert_kept()

    def test_the_table_of_losses_outlasts_a_restart_without_reserved_events(self):
        self.call("PUT", body={"storage": "durable", "keepBytes": MIB, "keepSeconds": 3600})
        self.flood(3)
        self.restart()
        self.assertEqual((self.call("GET")["reserveBytes"], self.resume()), (0, ([], [])))

    def test_floods_on_other_buses_hold_up_no_trim_and_no_backup(self):
        def flood(bus):
            events = [{"topic": "t", "data": "x" * (MIB - 300), "principal": bus}] * 5
            while not has_ended:
                self.call("POST", "/events", events, bus)

        has_ended, threads = False, []
        for bus in "a", "log", "b":
            self.begin(bus, keepBytes=6 * MIB)
        try:
            threads = [start_thread(lambda bus=bus: flood(bus)) for bus in "aabb"]
            for _ in range(4):
                self.flood()
                self.assertLess(self.call("GET")["storeBytes"], 8 * MIB)
            self.call("PATCH", body={"keepBytes": MIB})
            self.assertTrue(self.is_in_file())
        finally:
            has_ended = True
            for thread in threads:
                thread.join()
        self.assertEqual(self.resume(), (QUIET, []))

    def test_reserves_go_before_a_bus_loses_what_it_has_reserved(self):
        self.restart("--set=store-max-bytes=34M")
        self.call("PUT", body={"storage": "durable", "keepBytes": 2 * MIB})
        for _ in range(9):
            self.call("POST", "/events", [{"topic": "t", "data": "x" * 70}] * 1000)
        # Small events take the most room as records.
        quiet = [{"topic": "t", "data": 1, "principal": f"p{n % 15}"} for n in range(1000)]
        for bus in map(str, range(11)):
            self.call("PUT", body={"storage": "durable", "keepBytes": 2 * MIB}, bus=bus)
            self.call("POST", "/events", quiet, bus)
            self.flood(3, bus)
        self.back_up()
        self.assertIn(0, [self.call("GET", bus=str(bus))["reserveBytes"] for bus in range(11)])
        self.assertEqual(self.call("GET")["firstEventId"], 1)

    def check_deleted(self, *call):
        self.begin()
        self.assertTrue(self.is_in_file())
        self.call(*call)
        wait_until(lambda: not self.is_in_file(), "the deletion")
        self.restart(number=signal.SIGKILL)
        self.call("POST", "/events", {"topic": "other", "data": 1})
        self.assertEqual(self.read("fair=1&after=0")[0], [])

    def test_keep_seconds_deletes_it(self):
        self.check_deleted("PATCH", "", {"keepSeconds": 1})

    def test_a_seed_deletes_it(self):
        self.check_deleted("POST", "/events?seed=1", [{"topic": "download", "data": 1}])

    def test_a_close_deletes_it(self):
        self.check_deleted("DELETE")

    def test_a_move_deletes_it(self):
        self.check_deleted("PATCH", "", {"storage": "memory"})

    def test_a_restored_backup_has_it_and_reports_what_came_later(self):
        self.begin()
        backup = self.back_up()
        later = self.call("POST", "/events", {"topic": "battery", "data": "later"})["id"]
        position = f"topic=battery&after={later}@{self.call('GET')['epoch'][:8]}"
        self.daemon.stop()
        shutil.rmtree(self.database.parent)
        self.database.parent.mkdir()
        self.database.write_bytes(backup)
        self.daemon = self.run_daemon(*self.options, env={"G_DEBUG": ""})
        self.assertEqual(self.read(), (QUIET, ["restart"]))
        self.assertEqual(self.read(position), ([], ["restart"]))
        self.flood()
        self.assertEqual(self.read("fair=1&after=0")[0], QUIET)
        self.assertNotEqual(self.resume()[1], [])
        self.assertNotEqual(self.read(position)[1], [])

    def test_records_that_an_older_version_has_left_behind_are_deleted_unused(self):
        """Such a version trims the history, and touches none of these records."""
        self.begin()
        former = pathlib.Path(self.folder, "former.db")
        former.write_bytes(self.back_up())
        self.call("POST", "/events", {"topic": "battery", "data": "later", "principal": "quiet"})
        self.flood()
        self.daemon.stop()
        with contextlib.closing(sqlite3.connect(self.database)) as database, database:
            database.execute("ATTACH ? AS former", [str(former)])
            for table in TABLES:
                ours = "WHERE name GLOB 'log/*/losses' OR name GLOB 'log/*/reserve/*'"
                database.execute(f"DELETE FROM {table} {ours}")
                database.execute(f"INSERT INTO {table} SELECT * FROM former.{table} {ours}")
        self.daemon = self.run_daemon(*self.options, env={"G_DEBUG": ""})
        self.assertEqual(self.resume(), ([], ["retention"]))
        self.assertFalse(self.is_in_file())

    def test_a_full_database_takes_it_and_refuses_nothing(self):
        self.daemon.stop()
        limit = "--set=store-max-bytes=64M"
        self.daemon = self.run_daemon(*self.options, limit, env={"G_DEBUG": ""})
        self.call("PUT", body={"storage": "durable"})
        self.call("POST", "/events", {"topic": "battery", "data": SECRET, "principal": "quiet"})
        self.flood(33)
        self.assertEqual(self.resume(), ([SECRET], []))
        self.call("PUT", body={"storage": "durable"}, bus="other")
        self.flood(24, "other")
        self.assertEqual(self.resume(), ([], ["retention"]))
        self.assertFalse(self.is_in_file())


if __name__ == "__main__":
    main()
