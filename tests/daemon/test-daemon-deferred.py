# SPDX-License-Identifier: LGPL-2.1-or-later
"""Commits for many buses defer their heads and keys: what that saves, and what a crash leaves.

Environment: HEADWAYD: the program. HEADWAY_FAILING_DISK: what disk.c became, if it can be used.
"""
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import random
import shutil
import signal
import sqlite3
import subprocess
import tempfile
import threading
import time
import unittest

from daemon_harness import NO_RATES, Case, ask, diagnose, main, read_text, wait_until
from releases import running_release
from support import IS_LONG, long, needs

MIB = 1 << 20
ROWS_MAX, BYTES_MAX = 8192, 16 * MIB
WRITTEN_FOR_AN_EVENT_MAX = 9000
PAGE_BYTES = 4096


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

    def inspect(self, statement):
        """Queries a copy, so that the next start finds the files as headwayd has left them."""
        with tempfile.TemporaryDirectory(dir=self.folder) as copy:
            for path in self.state.glob("headway.db*"):
                shutil.copy(path, copy)
            return self.sql(statement, f"{copy}/headway.db")

    def measure_deferred(self, path=None):
        """Returns the number and the bytes of the rows behind the stored heads."""
        statement = """SELECT count (*), total (length (envelopes) + length (facts))
            FROM commits JOIN records ON name = 'head/' || bus
            WHERE last > CAST (substr (text, instr (text, ' ')) AS INTEGER)"""
        return (self.sql(statement, path) if path else self.inspect(statement))[0]


class Crashes(DeferredCase):
    def test_a_clean_stop_and_a_backup_leave_no_deferred_row(self):
        self.begin(10)
        self.publish(self.buses, 3)
        self.assertEqual(self.measure_deferred()[0], 30)
        path = f"{self.folder}/backup.db"
        address = f"--bus-address={self.message_bus.address}"
        subprocess.run([os.environ["HEADWAY"], address, "backup", path], check=True)
        self.assertEqual(self.measure_deferred(path)[0], 0)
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

    def test_the_deferred_rows_are_limited(self):
        self.begin(50)
        requests = [("POST", f"{bus}/events", {"topic": "t", "data": 1}, {}) for bus in self.buses]
        for _ in range(ROWS_MAX // 50):
            self.ask_all(requests)
        self.assertEqual(self.measure_deferred()[0], ROWS_MAX // 50 * 50)
        self.ask_all(requests)
        self.assertLess(self.measure_deferred()[0], 50)

    def test_the_deferred_bytes_are_limited(self):
        # Events of this size are indexed at once, so no later commit touches their buses.
        self.begin(5)
        for bus in self.buses:
            self.publish([bus], 15, size=200_000)
        self.assertIn(self.check_limit(2, 200_000)[1], range(15_000_000, BYTES_MAX + 1))

    def test_a_small_store_defers_less(self):
        self.begin(10, "store-max-bytes=4M\n")
        self.assertLessEqual(self.check_limit(6, 1200)[1], 4 * MIB / 64)


class Damage(DeferredCase):
    def damage_row(self, last_id):
        self.sql(f"UPDATE commits SET time = time + 1 WHERE bus = 1 AND last = {last_id}")

    def break_page(self, text):
        """Destroys the page that has @text. Precondition: headwayd has no write-ahead log."""
        with open(self.state / "headway.db", "r+b") as file:
            file.seek(file.read().index(text) // PAGE_BYTES * PAGE_BYTES)
            file.write(b"\xff" * 8)

    def crash_in_a_commit(self):
        """Leaves the file `lock` as it was before the last rows, which are none of b0."""
        self.begin(1)
        self.call("PUT", "other", {"storage": "durable"})
        self.counts["other"] = 0
        self.publish(["b0"], 3, size=3000)
        serial = (self.state / "lock").read_bytes()[:8]
        self.publish(["other"], 5, size=3000)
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

    def test_a_missing_deferred_row_costs_the_epoch_and_no_id_is_reused(self):
        self.begin(4)
        self.publish(self.buses, 3)
        self.call("PUT", "other", {"storage": "durable"})
        self.daemon.close()
        self.sql("DELETE FROM commits WHERE bus = 1 AND last = 3")
        self.assert_new_epoch()

    def test_an_interrupted_commit_alone_costs_nothing(self):
        self.crash_in_a_commit()
        self.launch()
        self.assert_whole(["b0", "other"], size=3000)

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
        self.damage_row(3)
        self.launch()
        self.assert_whole(self.buses)

    def test_a_repair_stores_the_records_of_the_rows_that_it_drops(self):
        self.begin(4, ringSize=1)
        self.publish(self.buses, 3, size=3000)
        # The rows of a closed bus start a cleanup, which empties the log and the page cache.
        self.call("DELETE", "b3")
        wait_until(lambda: (self.state / "headway.db-wal").stat().st_size == 0, "a cleanup")
        self.break_page(b" b0/2 ")
        self.call("GET", "b0/log?after=0")
        self.assertIn("was copied to a new file", self.daemon.errors())
        self.publish(["b1"], size=3000)
        self.crash()
        self.assert_whole(self.buses[:3], size=3000)


@unittest.skipUnless("HEADWAY_FAILING_DISK" in os.environ, "only with a build without sanitizers")
class FailingDiskCase(DeferredCase):
    def environment(self):
        return {"LD_PRELOAD": os.environ["HEADWAY_FAILING_DISK"], "HEADWAY_DISK": str(self.disk)}

    def set_disk(self, mode):
        (self.disk / "next").write_text(mode)
        (self.disk / "next").rename(self.disk / "mode")


class Failures(FailingDiskCase):
    def test_failed_commits_and_a_power_cut_lose_no_deferred_record(self):
        self.begin(6)
        for count, mode in enumerate(("full", "unsynced", "broken"), 1):
            self.publish(self.buses)
            self.set_disk(mode)
            # A retained value and a key that is larger than its event make the commit write records.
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
        self.daemon.close()
        for name in ("headway.db", "headway.db-wal"):
            shutil.copy(self.disk / name, self.state / name)
        self.launch()
        self.assert_whole(self.buses[:5])
        self.assertEqual(self.call("GET", "b5")["lastEventId"], 6)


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
            written = read_text(f"/proc/{self.daemon.process.pid}/io").split("wchar:")[1].split()[0]
            return int(written), client.metrics()["headway_store_commits_total",]

        client = self.client()
        for _ in range(30 if IS_LONG else 3):
            for first in range(0, 1600, 50):
                publish(self.buses[first : first + 50])
        active, before = dice.sample(self.buses, 200), count()
        # That many events include the commit which writes all deferred records.
        for _ in range(41):
            dice.shuffle(active)
            for first in range(0, 200, 20):
                publish(active[first : first + 20])
        written, commits = (now - then for now, then in zip(count(), before))
        diagnose(f"{written // 8200} bytes for an event, {8200 / commits:.1f} events in a commit")
        self.assertLessEqual(written / 8200, WRITTEN_FOR_AN_EVENT_MAX)


@long
@needs("release:0.9.0")
class Releases(DeferredCase):
    def test_this_release_and_0_9_0_take_turns_after_crashes(self):
        seed = int(os.environ.get("HEADWAY_SEED", time.time_ns()))
        diagnose(f"seed {seed}")
        dice = random.Random(seed)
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
            with running_release("0.9.0") if life % 2 == 0 else contextlib.nullcontext():
                self.launch()
            self.assertEqual(self.call("GET", "b0")["epoch"], self.epoch)
            answers = self.ask_all([self.request(bus, self.counts[bus]) for bus in buses])
            self.assertEqual([each["id"] for each in answers], [self.counts[bus] for bus in buses])
        self.assert_whole(["b0"], size=60_000)
        self.assert_whole(self.buses[1:])


if __name__ == "__main__":
    main()
