# SPDX-License-Identifier: LGPL-2.1-or-later
"""Commits stage small rows, and defer heads and keys: what that saves, and what a crash leaves.

Environment: HEADWAYD: the program. HEADWAY_FAILING_DISK: what disk.c became, if it can be used.
"""
import contextlib
import gzip
import http.client
import itertools
import json
import os
import pathlib
import random
import shutil
import signal
import sqlite3
import struct
import subprocess
import tempfile
import threading
import time
import unittest
import zlib

from daemon_harness import NO_RATES, Case, ask, diagnose, main, read_text, wait_until
from releases import running_release
from support import IS_LONG, SEED, long, needs

MIB = 1 << 20
TAIL_BYTES_MAX, BYTES_MAX = 128 << 10, 16 * MIB
WRITTEN_FOR_AN_EVENT_MAX = 3500
PAGE_BYTES = 4096
# An event of this size gets its row at once, and is not staged.
LARGE = 3000
ARRIVAL_HEADER = struct.Struct("<8Q")


def parse_arrival(size, data):
    """Yields the number of the log, the last id and the bytes of each row."""
    data, at = zlib.decompress(data, -15) if len(data) < size else data, 0
    while at < size:
        number, last_id, _, _, _, *lengths = ARRIVAL_HEADER.unpack_from(data, at)
        at += ARRIVAL_HEADER.size + sum(lengths)
        yield number, last_id, sum(lengths)


class DeferredCase(Case):
    def begin(self, n_buses, settings="", **options):
        self.state = pathlib.Path(self.folder, "state")
        self.disk = pathlib.Path(self.folder, "disk")
        self.disk.mkdir()
        self.settings = self.config(NO_RATES + settings)
        self.links = []
        self.addCleanup(self.disconnect)
        self.launch()
        self.buses = [f"b{number}" for number in range(n_buses)]
        for first in range(0, n_buses, 50):
            body = {"storage": "durable", **options}
            self.ask_all([("PUT", bus, body, {}) for bus in self.buses[first : first + 50]])
        self.counts = dict.fromkeys(self.buses, 0)
        self.epoch = self.call("GET", "b0")["epoch"]

    def environment(self):
        return {}

    def launch(self):
        self.disconnect()
        self.daemon = self.run_daemon(f"--config={self.settings}", env=self.environment())

    def disconnect(self):
        while self.links:
            self.links.pop().close()

    def crash(self):
        self.daemon.close()
        self.launch()

    def call(self, method, path, body=None):
        with contextlib.closing(self.daemon.http()) as connection:
            status, answer = ask(connection, method, f"/bus/{path}", body)
        self.assertLess(status, 300, answer)
        return answer

    def send_all(self, requests):
        while len(self.links) < len(requests):
            self.links.append(self.daemon.http())
        for link, (method, path, body, headers) in zip(self.links, requests):
            headers = {"Content-Type": "application/json", **headers}
            link.request(method, f"/bus/{path}", json.dumps(body).encode(), headers)

    def receive_all(self, count):
        answers = [link.getresponse() for link in self.links[:count]]
        bodies = [json.load(answer) for answer in answers]
        self.assertLess(max(answer.status for answer in answers), 300, bodies)
        return bodies

    def ask_all(self, requests):
        self.send_all(requests)
        return self.receive_all(len(requests))

    def request(self, bus, number, size=200):
        event = {"topic": "t", "data": str(number).ljust(size)}
        return "POST", f"{bus}/events", event, {"Idempotency-Key": f"{bus}/{number}"}

    def next_requests(self, buses, **arguments):
        for bus in buses:
            self.counts[bus] += 1
        return [self.request(bus, self.counts[bus], **arguments) for bus in buses]

    def publish(self, buses, rounds=1, **arguments):
        """Each bus gets one event in each round, and must give it the next id."""
        for _ in range(rounds):
            answers = self.ask_all(self.next_requests(buses, **arguments))
            self.assertEqual(answers, [{"id": self.counts[bus]} for bus in buses])

    def assert_whole(self, buses, **arguments):
        """The epoch goes on, and the buses have their last ids and all their keys."""
        self.assertEqual(self.call("GET", "b0")["epoch"], self.epoch)
        for bus in buses:
            self.assertEqual(self.call("GET", bus)["lastEventId"], self.counts[bus], bus)
            for number in range(1, self.counts[bus] + 1):
                answers = self.ask_all([self.request(bus, number, **arguments)])
                self.assertEqual(answers, [{"id": number, "duplicate": True}], bus)

    def sql(self, statement, path=None):
        with contextlib.closing(sqlite3.connect(path or self.state / "headway.db")) as file, file:
            return file.execute(statement).fetchall()

    @contextlib.contextmanager
    def copy_database(self):
        """Tests query a copy, so that the next start finds the files as headwayd has left them."""
        with tempfile.TemporaryDirectory(dir=self.folder) as copy:
            for path in self.state.glob("headway.db*"):
                shutil.copy(path, copy)
            yield f"{copy}/headway.db"

    def inspect(self, statement):
        with self.copy_database() as path:
            return self.sql(statement, path)

    def measure_deferred(self, path=None):
        """Returns the number and the bytes of the rows behind the stored heads, staged or not."""
        with contextlib.nullcontext(path) if path else self.copy_database() as path:
            heads = dict(self.sql("SELECT name, text FROM records WHERE name LIKE 'head/%'", path))
            rows = self.sql("SELECT bus, last, length (envelopes || facts) FROM commits", path)
            for arrival in self.sql("SELECT size, data FROM arrivals", path):
                rows += parse_arrival(*arrival)
        sizes = [
            size
            for number, last_id, size in rows
            if f"head/{number}" in heads and last_id > int(heads[f"head/{number}"].split()[1])
        ]
        return len(sizes), sum(sizes)

    def replay(self, bus):
        """Returns the numbers in the events, and in their place the reasons of the gaps."""
        with contextlib.closing(
            self.stream(self.daemon, bus, root="bus", query="?after=0")
        ) as stream:
            frames = itertools.takewhile(
                lambda frame: frame["type"] != "replay_complete", stream.follow()
            )
            return [
                int(each["data"]) if "id" in each else each["data"].get("reason") for each in frames
            ]

    def assert_events(self, buses):
        for bus in buses:
            self.assertEqual(self.replay(bus), [*range(1, self.counts[bus] + 1)], bus)

    def back_up(self):
        """Returns the path of the copy, or None if there is none."""
        path = pathlib.Path(self.folder, "backup.db")
        path.unlink(missing_ok=True)
        command = os.environ["HEADWAY"], f"--bus-address={self.message_bus.address}", "backup", path
        return path if subprocess.run(command, capture_output=True).returncode == 0 else None

    def count_written(self):
        io = read_text(f"/proc/{self.daemon.process.pid}/io")
        return int(io.split("wchar:")[1].split()[0])


class Staging(DeferredCase):
    def test_small_events_are_read_from_their_tail_and_filed_in_one_row(self):
        self.begin(3, ringSize=1)
        self.publish(self.buses, 5)
        self.assertEqual(self.inspect("SELECT * FROM commits"), [])
        self.assert_events(self.buses)
        self.assert_clean(self.daemon)
        self.assertEqual(self.sql("SELECT * FROM arrivals"), [])
        totals = self.sql("SELECT sum (count), count (*) < 5 FROM commits GROUP BY bus")
        self.assertEqual(totals, [(5, True)] * 3)

    def test_large_events_are_written_once(self):
        self.begin(3)
        self.publish(self.buses, 5, size=LARGE)
        self.assertEqual(self.inspect("SELECT * FROM arrivals"), [])
        self.assertEqual(self.measure_deferred()[0], 15)

    def test_events_of_all_sizes_keep_their_order_through_crashes(self):
        self.begin(4, ringSize=1)
        dice, requests = random.Random(1), []
        for _ in range(6):
            for _ in range(25):
                size = dice.choice([10, 10, 10, 200, 200, 900, LARGE, LARGE, 20_000, 70_000])
                buses = dice.sample(self.buses, dice.randint(1, 4))
                self.publish(buses, size=size)
                requests += [(bus, self.counts[bus], size) for bus in buses]
            self.assert_events(self.buses)
            self.crash()
        self.assert_events(self.buses)
        self.assertEqual(self.call("GET", "b0")["epoch"], self.epoch)
        for bus, number, size in requests:
            answers = self.ask_all([self.request(bus, number, size)])
            self.assertEqual(answers, [{"id": number, "duplicate": True}])

    def test_a_new_log_inherits_no_arrival_of_a_deleted_one(self):
        self.begin(1)
        self.call("PUT", "closed", {"storage": "durable"})
        self.counts.update(closed=0, new=0)
        self.publish(["b0", "closed"], 3)
        self.call("DELETE", "closed")
        wait_until(lambda: not self.inspect("SELECT 1 FROM records WHERE name = 'head/2'"))
        self.crash()
        self.call("PUT", "new", {"storage": "durable"})
        self.publish(["new"])
        self.crash()
        self.assert_events(["b0", "new"])
        self.assert_whole(["b0", "new"])

    def check_erasing(self, is_crash):
        def is_erased():
            return all(b"closed/1 " not in path.read_bytes() for path in self.state.glob("*.db*"))

        self.begin(1)
        self.call("PUT", "closed", {"storage": "durable"})
        self.counts["closed"] = 0
        self.publish(["b0", "closed"], 3)
        self.assertFalse(is_erased())
        self.call("DELETE", "closed")
        if is_crash:
            wait_until(lambda: not self.inspect("SELECT 1 FROM records WHERE name = 'head/2'"))
            self.crash()
        wait_until(is_erased, "the erasing of the key")
        self.assertEqual(self.inspect("SELECT * FROM arrivals"), [])
        self.assert_events(["b0"])

    def test_the_arrivals_of_a_closed_bus_leave_the_files(self):
        self.check_erasing(is_crash=False)

    def test_the_arrivals_of_a_closed_bus_leave_the_files_after_a_crash(self):
        self.check_erasing(is_crash=True)

    def test_tails_count_as_memory_and_give_way_to_state(self):
        def measure():
            return client.metrics()["headway_memory_bytes", ("kind", "queues")]

        self.begin(20, "memory-max-bytes=16M\n", ringSize=1)
        client = self.client()
        self.publish(self.buses, 15, size=1500)
        staged = self.measure_deferred()[1]
        wait_until(lambda: measure() > staged > 400_000, "the count of the tails")
        # The values take more than the eighth that is kept for state, and history takes the rest.
        self.call("PUT", "memory", {"ringMaxBytes": 16 * MIB})
        for number in range(30):
            event = {"topic": f"t{number}", "data": "x" * 100_000, "retain": True}
            self.call("POST", "memory/events", event)
        for _ in range(20):
            self.call("POST", "memory/events", [{"topic": "t", "data": "x" * 100_000}] * 8)
        self.call("PUT", "more", {})
        for number in range(20):
            event = {"topic": f"t{number}", "data": "x" * 100_000, "retain": True}
            self.call("POST", "more/events", event)
        wait_until(lambda: self.measure_deferred()[1] < staged * 2 / 3, "the filing")
        self.assert_events(self.buses)


class Crashes(DeferredCase):
    def test_a_clean_stop_and_a_backup_leave_no_deferred_row(self):
        self.begin(10)
        self.publish(self.buses, 3)
        self.assertEqual(self.measure_deferred()[0], 30)
        path = self.back_up()
        self.assertEqual(self.measure_deferred(path)[0], 0)
        self.assertEqual(self.sql("SELECT sum (count) FROM commits", path), [(30,)])
        self.publish(self.buses, 3)
        self.assert_clean(self.daemon)
        self.assertEqual(self.measure_deferred()[0], 0)

    def test_repeated_crashes_do_not_add_up_deferred_rows(self):
        self.begin(6)
        for first in range(4):
            self.publish(self.buses[first : first + 3], 2)
            self.daemon.close()
            self.assertLessEqual(self.measure_deferred()[0], 6)
            self.launch()
        self.assert_whole(self.buses)

    def test_trims_closes_and_moves_leave_the_other_buses_deferred(self):
        self.begin(6, keepBytes=MIB)
        self.publish(self.buses, 3, size=200_000)
        self.publish(["b1"], 5, size=200_000)
        self.call("DELETE", "b2")
        self.call("PATCH", "b3", {"storage": "memory"})
        self.call("PATCH", "b4", {"storage": "memory"})
        self.call("PATCH", "b4", {"storage": "durable"})
        self.publish(["b0", "b1", "b4"], size=200_000)
        self.daemon.close()
        self.assertGreaterEqual(self.measure_deferred()[0], 7)
        self.launch()
        self.assertGreater(self.call("GET", "b1")["firstEventId"], 1)
        self.assert_whole(["b0", "b1", "b4", "b5"], size=200_000)
        self.assertGreaterEqual(self.call("GET", "b3")["lastEventId"], 3)
        self.assertGreater(self.call("PUT", "b2", {"storage": "durable"})["lastEventId"], 3)

    def test_a_forgotten_key_does_not_come_back_from_its_row(self):
        self.begin(2, "key-seconds=1\n")
        self.publish(["b0"])
        self.call("POST", "b1/events", {"topic": "t", "data": 1})
        # The expiry is noted at some tick, and is stored with the next commit.
        numbers = itertools.count()

        def is_stored():
            self.call("PUT", f"other{next(numbers)}", {})
            time.sleep(0.2)
            return self.measure_deferred()[0] < 2

        wait_until(is_stored, "the head of the bus whose key has expired")
        self.assertEqual(self.inspect("SELECT * FROM records WHERE name LIKE 'log/%/key/%'"), [])
        self.assertEqual(self.measure_deferred()[0], 1)

    def check_limit(self, n_rounds, size):
        """Crosses a limit with one event in each commit. Returns the most rows and bytes seen."""
        seen = []
        for _ in range(n_rounds):
            for bus in self.buses:
                self.publish([bus], size=size)
            seen.append(self.measure_deferred())
        self.assertLess(seen[-1], max(seen))
        self.crash()
        self.assert_whole(["b0"], size=size)
        return max(seen)

    def test_a_tail_is_limited_and_its_arrivals_follow_it(self):
        self.begin(1)
        for _ in range(8):
            self.publish(["b0"], 50, size=1000)
            self.assertLessEqual(self.measure_deferred()[1], TAIL_BYTES_MAX + 2000)
        self.assertLess(self.inspect("SELECT total (size) FROM arrivals")[0][0], 2 * TAIL_BYTES_MAX)

    def test_the_deferred_bytes_are_limited(self):
        # Events of this size are indexed at once, so no later commit touches their buses.
        self.begin(5)
        for bus in self.buses:
            self.publish([bus], 11, size=200_000)
        self.assertIn(self.check_limit(3, 200_000)[1], range(11_000_000, BYTES_MAX + 1))

    def test_a_small_store_defers_less(self):
        self.begin(10, "store-max-bytes=4M\n")
        self.assertLessEqual(self.check_limit(6, 1200)[1], 4 * MIB / 64)


class DamageCase(DeferredCase):
    def break_page(self, text):
        """Destroys the page that has @text. Precondition: headwayd has no write-ahead log."""
        with open(self.state / "headway.db", "r+b") as file:
            file.seek(file.read().index(text) // PAGE_BYTES * PAGE_BYTES)
            file.write(b"\xff" * 8)

    def empty_caches(self):
        """The rows of a closed bus start a cleanup, which empties the log and the page cache."""
        self.call("DELETE", "b3")
        wait_until(lambda: (self.state / "headway.db-wal").stat().st_size == 0, "a cleanup")

    def crash_in_a_commit(self, size=LARGE):
        """Leaves the file `lock` as it was before the last rows, which are none of b0."""
        self.begin(1)
        self.call("PUT", "other", {"storage": "durable"})
        self.counts["other"] = 0
        self.publish(["b0"], 3, size=size)
        serial = (self.state / "lock").read_bytes()[:8]
        self.publish(["other"], 5, size=size)
        self.daemon.close()
        with open(self.state / "lock", "r+b") as file:
            file.write(serial)

    def assert_new_epoch(self):
        self.launch()
        self.assertNotEqual(self.call("GET", "b0")["epoch"], self.epoch)
        self.assertGreater(self.call("POST", "b0/events", {"topic": "t", "data": 1})["id"], 1e15)
        self.epoch = self.call("GET", "b0")["epoch"]
        self.crash()
        self.assertEqual(self.call("GET", "b0")["epoch"], self.epoch)


class DamagedRows(DamageCase):
    def damage_row(self, last_id):
        self.sql(f"UPDATE commits SET time = time + 1 WHERE bus = 1 AND last = {last_id}")

    def test_a_missing_deferred_row_costs_the_epoch_and_no_id_is_reused(self):
        self.begin(4)
        self.publish(self.buses, 3, size=LARGE)
        self.call("PUT", "other", {"storage": "durable"})
        self.daemon.close()
        self.sql("DELETE FROM commits WHERE bus = 1 AND last = 3")
        self.assert_new_epoch()

    def test_an_interrupted_commit_alone_costs_nothing(self):
        self.crash_in_a_commit()
        self.launch()
        self.assert_whole(["b0", "other"], size=LARGE)

    def test_an_interrupted_commit_hides_no_damaged_row(self):
        self.crash_in_a_commit()
        self.damage_row(3)
        self.assert_new_epoch()

    def test_an_interrupted_commit_hides_no_damaged_count(self):
        self.crash_in_a_commit()
        self.sql("UPDATE commits SET count = count + 1 WHERE bus = 1 AND last = 3")
        self.assert_new_epoch()

    def test_an_interrupted_commit_hides_no_broken_page(self):
        self.crash_in_a_commit()
        self.sql("PRAGMA wal_checkpoint (TRUNCATE)")
        self.break_page(b" b0/3 ")
        self.assert_new_epoch()

    def test_any_other_damaged_row_is_a_gap(self):
        self.begin(4)
        self.publish(self.buses, 3)
        self.crash()
        self.publish(self.buses, 2)
        self.publish(self.buses)
        self.daemon.close()
        self.sql("UPDATE commits SET time = time + 1 WHERE last <= 3")
        self.launch()
        self.assert_whole(self.buses)
        self.assertEqual(self.replay("b0"), ["damaged", 4, 5, 6])

    def test_a_repair_stores_the_records_of_the_rows_that_it_drops(self):
        self.begin(4, ringSize=1)
        self.publish(self.buses, 3, size=LARGE)
        self.empty_caches()
        self.break_page(b" b0/2 ")
        self.call("GET", "b0/log?after=0")
        self.assertIn("was copied to a new file", self.daemon.errors())
        self.publish(["b1"], size=LARGE)
        self.crash()
        self.assert_whole(self.buses[:3], size=LARGE)


class DamagedArrivals(DamageCase):
    def change_arrival(self, change, text):
        self.sql(f"{change} WHERE instr (data, CAST ('{text}' AS BLOB))")

    def test_an_interrupted_commit_alone_costs_nothing(self):
        self.crash_in_a_commit(200)
        self.launch()
        self.assert_whole(["b0", "other"])

    def test_an_interrupted_commit_hides_no_missing_arrival(self):
        self.crash_in_a_commit(200)
        self.change_arrival("DELETE FROM arrivals", " b0/3 ")
        self.assert_new_epoch()
        self.assertEqual(self.replay("other")[:5], [1, 2, 3, 4, 5])

    def test_an_interrupted_commit_hides_no_damage_to_the_last_arrival(self):
        self.crash_in_a_commit(200)
        self.change_arrival("UPDATE arrivals SET size = size + 1", " other/5 ")
        self.assert_new_epoch()
        self.assertEqual(self.replay("other")[:4], [1, 2, 3, 4])

    def test_a_missing_last_arrival_costs_the_epoch(self):
        self.begin(1)
        self.publish(["b0"], 3)
        self.daemon.close()
        self.change_arrival("DELETE FROM arrivals", " b0/3 ")
        self.assert_new_epoch()

    def test_a_damaged_arrival_costs_only_its_commit_with_its_keys(self):
        self.begin(1)
        self.publish(["b0"], 3)
        self.daemon.close()
        self.change_arrival("UPDATE arrivals SET data = replace (data, 'b0/2', 'b0/4')", " b0/2 ")
        self.launch()
        self.assertEqual(self.replay("b0")[:3], [1, "restart", 3])
        answers = [self.ask_all([self.request("b0", number)])[0] for number in range(1, 5)]
        self.assertEqual(["duplicate" in each for each in answers], [True, False, True, False])

    def check_broken_page(self, number):
        """Large events spread the positions, so that the search of a repair takes long steps."""
        self.begin(1)
        self.call("PUT", "large", {"storage": "durable"})
        for _ in range(40):
            self.call("POST", "large/events", {"topic": "t", "data": "x" * 250_000})
        self.publish(["b0"], 20, size=1000)
        self.daemon.close()
        self.sql("PRAGMA wal_checkpoint (TRUNCATE)")
        self.break_page(f" b0/{number} ".encode())
        self.assert_new_epoch()
        self.assertIn("was copied to a new file", self.daemon.errors())
        kept = {each for each in self.replay("b0") if isinstance(each, int)}
        # A page holds three of these arrivals.
        self.assertLessEqual({*range(2, 21)} - kept, {*range(number - 2, number + 3)})

    def test_a_repair_keeps_the_arrivals_behind_a_broken_page(self):
        self.check_broken_page(10)

    def test_a_repair_keeps_the_arrivals_behind_a_broken_first_page(self):
        self.check_broken_page(1)

    def test_a_lost_head_costs_no_staged_event(self):
        self.begin(1)
        self.publish(["b0"], 3)
        self.daemon.close()
        for table in "records", "spares":
            self.sql(f"UPDATE {table} SET checksum = checksum + 1 WHERE name = 'head/1'")
        self.assert_new_epoch()
        self.assertEqual(self.replay("b0")[:3], [1, 2, 3])

    def test_a_commit_that_runs_into_damage_files_each_tail_once(self):
        self.begin(4, ringSize=1)
        self.publish(["b0"], 3, size=LARGE)
        self.empty_caches()
        self.break_page(b" b0/3 ")
        self.publish(["b1", "b2"], 3)
        self.assertNotIn("was copied to a new file", self.daemon.errors())
        # This row is too large to be staged, and would be stored beside the broken one.
        self.ask_all([*self.next_requests(["b1"], size=20_000), *self.next_requests(["b2"])])
        self.assertIn("was copied to a new file", self.daemon.errors())
        self.crash()
        self.assert_events(["b1", "b2"])
        self.assert_whole(["b2"])


@unittest.skipUnless("HEADWAY_FAILING_DISK" in os.environ, "only with a build without sanitizers")
class FailingDiskCase(DeferredCase):
    def environment(self):
        return {"LD_PRELOAD": os.environ["HEADWAY_FAILING_DISK"], "HEADWAY_DISK": str(self.disk)}

    def set_disk(self, mode):
        (self.disk / "next").write_text(mode)
        (self.disk / "next").rename(self.disk / "mode")

    def cut_power(self):
        self.daemon.close()
        for name in ("headway.db", "headway.db-wal"):
            shutil.copy(self.disk / name, self.state / name)


class Failures(FailingDiskCase):
    def test_failed_commits_and_a_power_cut_lose_no_deferred_record(self):
        self.begin(6)
        for count, mode in enumerate(("full", "unsynced", "broken"), 1):
            self.publish(self.buses)
            self.set_disk(mode)
            # A retained value makes the commit write records.
            event = {"topic": "t", "data": 1, "retain": True}
            other = "POST", "b5/events", event, {"Idempotency-Key": mode.ljust(128, "x")}
            self.send_all([*self.next_requests(self.buses[:5]), other])
            self.counts["b5"] += 1
            wait_until(
                lambda count=count: self.daemon.errors().count("cannot accept events") == count,
                "the warning",
            )
            self.set_disk("well")
            self.receive_all(6)
        self.cut_power()
        self.launch()
        self.assert_whole(self.buses[:5])
        self.assertEqual(self.call("GET", "b5")["lastEventId"], 6)

    def test_a_filing_that_fails_loses_nothing_and_makes_no_backup(self):
        self.begin(3, ringSize=1)
        for mode in "full", "unsynced", "broken":
            self.publish(self.buses, 2)
            self.set_disk(mode)
            self.assertIsNone(self.back_up())
            self.send_all(self.next_requests(["b0"], size=20_000))
            self.assert_events(["b1", "b2"])
            self.set_disk("well")
            self.receive_all(1)
        self.cut_power()
        self.launch()
        self.assert_events(self.buses)
        self.assert_whole(["b1", "b2"])

    def test_a_backup_reports_the_reason_of_a_failed_filing(self):
        self.begin(3)
        self.publish(self.buses, 2)
        self.set_disk("full")
        address = f"--bus-address={self.message_bus.address}"
        command = os.environ["HEADWAY"], address, "backup", f"{self.folder}/backup.db"
        self.assertIn("disk_full", subprocess.run(command, capture_output=True, text=True).stderr)

    def test_staged_events_are_served_after_a_start_on_a_full_disk(self):
        self.begin(3)
        self.publish(self.buses, 3)
        self.daemon.close()
        self.set_disk("full")
        self.launch()
        self.assert_events(self.buses)
        self.set_disk("well")
        self.publish(self.buses)
        self.crash()
        self.assert_whole(self.buses)


class Kills(FailingDiskCase):
    def kill_in_each_sync(self, prepare, work, check):
        """Kills headwayd in each sync of `work` in turn, which returns whether it has finished. Each
        sync is tried twice: with the writes that precede it, and with a power cut that drops them.
        """
        for number in itertools.count(1):
            for is_power_cut in False, True:
                prepare()
                self.set_disk(f"fatal {number}")
                is_finished = work()
                self.cut_power() if is_power_cut else self.daemon.close()
                self.set_disk("well")
                self.launch()
                check()
            if is_finished:
                return self.assertGreater(number, 1)

    def check_buses(self):
        self.assert_events(self.buses)
        self.assert_whole(self.buses[1:2])

    def test_during_a_filing(self):
        def publish_large_event():
            with contextlib.suppress(OSError, http.client.HTTPException):
                return self.ask_all(self.next_requests(["b0"], size=20_000))

        def check():
            (answer,) = self.ask_all([self.request("b0", self.counts["b0"], 20_000)])
            self.assertEqual(answer["id"], self.counts["b0"])
            self.check_buses()

        self.begin(3)
        self.kill_in_each_sync(lambda: self.publish(self.buses, 2), publish_large_event, check)

    def test_during_a_backup(self):
        self.begin(3)
        self.kill_in_each_sync(lambda: self.publish(self.buses, 2), self.back_up, self.check_buses)

    def test_during_a_stop(self):
        def stop():
            self.disconnect()
            self.daemon.process.terminate()
            return self.daemon.process.wait() == 0

        self.begin(3)
        self.kill_in_each_sync(lambda: self.publish(self.buses, 2), stop, self.check_buses)

    def test_during_the_migration(self):
        fixture = pathlib.Path(__file__).parent / "state/release-0.10.0-killed"
        answers = json.loads((fixture / "client.json").read_text())["answers"]

        def install():
            self.daemon.close()
            for folder in self.state, self.disk:
                shutil.rmtree(folder)
                folder.mkdir(0o700)
                for packed in fixture.glob("*.gz"):
                    (folder / packed.stem).write_bytes(gzip.decompress(packed.read_bytes()))
            for name in "lock", "current":
                shutil.copy(fixture / name, self.state)

        def migrate():
            """The migration is part of the first commit, so it has ended before the second."""
            self.daemon = self.start(f"--config={self.settings}", env=self.environment())
            with contextlib.suppress(AssertionError, OSError, http.client.HTTPException):
                self.daemon.wait_ready()
                return self.call("PUT", "new", {"storage": "durable"})

        def check():
            for bus in "user0", "user39":
                now, before = self.call("GET", bus), answers[f"/bus/{bus}"]
                self.assertEqual([now[key] for key in keys], [before[key] for key in keys])
                self.assertEqual(len(self.call("GET", f"{bus}/log")["events"]), 8)

        keys = "epoch", "firstEventId", "lastEventId"
        self.begin(1)
        self.kill_in_each_sync(install, migrate, check)


@long(also_small=True)
class Wear(DeferredCase):
    def test_an_event_among_many_buses_writes_little(self):
        """200 of 1600 buses are active, and each commit has ten events with chained keys."""
        self.begin(1600)
        dice = random.Random(1)
        prefixes = {bus: dice.randbytes(11).hex() for bus in self.buses}

        def publish(buses):
            requests = []
            for bus in buses:
                key = f"{prefixes[bus]}.{self.counts[bus]}"
                self.counts[bus] += 1
                event = {"topic": "t" * 64, "data": "five tokens of a longer text " * 3}
                headers = {"Idempotency-Key": key, "Prefer": "chained-keys"}
                requests.append(("POST", f"{bus}/events", event, headers))
            # headwayd finds all requests waiting, however the machine schedules this test. It
            # commits the first one alone, and the others together.
            self.daemon.process.send_signal(signal.SIGSTOP)
            self.send_all(requests)
            self.daemon.process.send_signal(signal.SIGCONT)
            self.receive_all(len(requests))

        def count():
            return self.count_written(), client.metrics()["headway_store_commits_total",]

        client = self.client()
        for _ in range(30 if IS_LONG else 3):
            for first in range(0, 1600, 50):
                publish(self.buses[first : first + 50])
        # Each backup files all tails, and the size of its copy is not counted.
        self.back_up()
        active, before = dice.sample(self.buses, 200), count()
        for _ in range(41):
            dice.shuffle(active)
            for first in range(0, 200, 20):
                publish(active[first : first + 20])
        copied = self.back_up().stat().st_size
        written, commits = (now - then for now, then in zip(count(), before))
        written -= copied
        diagnose(f"{written // 8200} bytes for an event, {8200 / commits:.1f} events in a commit")
        self.assertLessEqual(written / 8200, WRITTEN_FOR_AN_EVENT_MAX)


@long
@needs("release:0.11.0")
class Releases(DeferredCase):
    def test_crashes_at_random_before_and_after_an_upgrade(self):
        dice = random.Random(SEED)
        with running_release("0.11.0"):
            self.begin(12, keepBytes=MIB)
        for life in range(40):
            # Large events make b0 trim its history.
            self.publish(["b0"], 3, size=60_000)
            killer = threading.Timer(dice.uniform(0, 0.1), self.daemon.kill)
            killer.start()
            with contextlib.suppress(OSError, http.client.HTTPException, json.JSONDecodeError):
                while True:
                    buses = dice.sample(self.buses[1:], dice.randint(1, 11))
                    self.publish(buses)
            killer.join()
            self.daemon.close()
            with running_release("0.11.0") if life < 5 else contextlib.nullcontext():
                self.launch()
            self.assertEqual(self.call("GET", "b0")["epoch"], self.epoch)
            answers = self.ask_all([self.request(bus, self.counts[bus]) for bus in buses])
            self.assertEqual([each["id"] for each in answers], [self.counts[bus] for bus in buses])
        self.assert_whole(["b0"], size=60_000)
        self.assert_whole(self.buses[1:])
        self.assert_events(self.buses[1:])


if __name__ == "__main__":
    main()
