# SPDX-License-Identifier: LGPL-2.1-or-later
"""Values, retention, a change of storage, and the files of earlier versions.

Environment: HEADWAYD: the program. HEADWAY_LONG: if set, the loads have their full size.
"""

from __future__ import annotations

import contextlib
import hashlib
import itertools
import json
import os
import pathlib
import random
import shutil
import sqlite3
import subprocess
import sys
import threading
import time
import zlib
from collections.abc import Callable, Iterator
from typing import Any

sys.dont_write_bytecode = True
from daemon_harness import NO_RATES, Case, Client, GLib, ask, diagnose, main, read_text, start_thread, wait_until  # noqa: E402
from support import SEED, long

IS_LONG = "HEADWAY_LONG" in os.environ
MIB = 1 << 20
YES = GLib.Variant("b", True)


class StorageCase(Case):
    def setUp(self) -> None:
        super().setUp()
        self.streams: list[Any] = []

    def assert_clean(self, *arguments: Any) -> None:
        """headwayd would wait for open streams before it exits."""
        while self.streams:
            self.streams.pop().close()
        super().assert_clean(*arguments)

    def begin(self, settings: str = "", **options: Any) -> None:
        """Starts headwayd, with the bus `b`."""
        self.options = [f"--config={self.config(NO_RATES + settings)}"]
        self.daemon = self.run_daemon(*self.options)
        self.call("PUT", "", options, 201)

    def restart(self, is_crash: bool) -> None:
        if is_crash:
            self.daemon.close()
        else:
            self.assert_clean(self.daemon)
        self.daemon = self.run_daemon(*self.options)

    def call(self, method: str, path: str = "", body: Any = None, status: int = 200, bus: str = "b", **headers: str) -> Any:
        with contextlib.closing(self.daemon.http()) as connection:
            got, answer = ask(connection, method, f"/bus/{bus}{path}", body, **headers)
        self.assertEqual(got, status, answer)
        return answer

    def headway(self, *words: str) -> str:
        return subprocess.run([os.environ["HEADWAY"], f"--http=unix:{self.daemon.socket}", *words], capture_output=True, text=True,
                              check=True, env={**os.environ, "LC_ALL": "C"}).stdout

    def post(self, *events: dict[str, Any], **arguments: Any) -> Any:
        lines = "".join(json.dumps({"topic": "t", "data": 1, **event}) + "\n" for event in events)
        return self.call("POST", "/events", lines.encode(), Content_Type="application/x-ndjson", **arguments)

    def follow(self, query: str, bus: str = "b") -> Iterator[dict[str, Any]]:
        self.streams.append(self.stream(self.daemon, bus, root="bus", query=query))
        return itertools.dropwhile(lambda frame: frame["data"] == {"truncated": True}, self.streams[-1].follow())

    def replay(self, query: str = "?after=0", bus: str = "b") -> list[Any]:
        """The ids of the events, and in their place the reasons of the gaps."""
        frames = itertools.takewhile(lambda frame: frame["type"] != "replay_complete", self.follow(query, bus))
        return [frame.get("id") or frame["data"]["reason"] for frame in frames]

    def values(self, query: str = "") -> dict[str, Any]:
        return {event["topic"]: event["data"] for event in self.call("GET", "/values" + query)}

    def files(self) -> dict[str, bytes]:
        """The contents of the state directory. A conversion may rename a file meanwhile."""
        while True:
            with contextlib.suppress(FileNotFoundError):
                return {path.name: path.read_bytes() for path in pathlib.Path(self.folder, "state").iterdir()}

    def sql(self, script: str, *values: Any, path: str = "state/headway.db") -> list[Any]:
        with contextlib.closing(sqlite3.connect(f"{self.folder}/{path}", isolation_level=None)) as file:
            return [row for statement in script.split(";") for row in file.execute(statement, values)]

    def back_up(self) -> bytes:
        path = pathlib.Path(self.folder, "copy.db")
        path.unlink(missing_ok=True)
        subprocess.run([os.environ["HEADWAY"], f"--bus-address={self.message_bus.address}", "backup", path], check=True)
        return path.read_bytes()

    @contextlib.contextmanager
    def meanwhile(self, work: Callable[[], Any]) -> Iterator[None]:
        is_over, has_ended = threading.Event(), threading.Event()

        def repeat() -> None:
            while not is_over.is_set():
                work()
            has_ended.set()

        thread = start_thread(repeat)
        try:
            yield
        finally:
            is_over.set()
            thread.join()
        self.assertTrue(has_ended.is_set())


def value(topic: str, data: Any) -> dict[str, Any]:
    return {"topic": topic, "data": data, "retain": True}


@long(also_small=True)
class ValuesTest(StorageCase):
    def check_restart(self, storage: str) -> None:
        self.begin(storage=storage, ringSize=1)
        self.post(value("track", "old"), value("gone", 1), {**value("track", "Blue"), "key": "k"}, value("gone", None), {})
        self.call("PUT", "/snapshot", {"volume": 11}, 204)
        self.post({})
        before = self.call("GET", "/values")
        self.restart(is_crash=storage == "durable")
        self.assertEqual(self.values(), {"track": "Blue"})
        self.assertEqual([next(self.follow("?values=1"))], [{**event, "retain": True} for event in before])
        self.assertEqual(self.stream(self.daemon, "b", query="?snapshot=1").read_frames(1)[0]["data"]["volume"], 11)
        self.assertEqual(self.post({**value("track", "Blue"), "key": "k"}), {"firstId": 3, "lastId": 3, "count": 1, "duplicates": 1})

    def test_values_keys_and_snapshot_of_a_durable_bus_outlive_a_crash(self) -> None:
        self.check_restart("durable")

    def test_values_keys_and_snapshot_in_memory_outlive_a_clean_stop(self) -> None:
        self.check_restart("memory")

    def test_fetch_brings_the_values_page_by_page(self) -> None:
        self.begin(ringSize=1)
        client = self.client()
        for topic in "abca":
            client.bus("b", "Publish", "(ssa{sv})", topic, "1", {"retain": YES})
            client.publish("b")
        pages = [[event[0] for event in client.bus("b", "Fetch", "(tua{sv})", after, 2, {"values": YES})[0]] for after in (0, 5, 7)]
        self.assertEqual(pages, [[3, 5], [7], []])
        self.assertEqual(self.values("?topic=c"), {"c": 1})

    def test_a_principal_may_hold_5000_values(self) -> None:
        self.begin()
        self.post(*(value(f"t{number}", 1) for number in range(5000)))
        answer = self.post(value("more", 1), status=413)
        self.assertEqual((answer["code"], answer["limit"]), ("quota_exceeded", 5000))

    def test_readers_that_join_under_load_end_with_the_right_values(self) -> None:
        count = 1000 if IS_LONG else 40
        self.begin("http-max-connections=2000\nwriter-idle-timeout-ms=0\n", maxSubscribers=count)
        numbers, client = itertools.count(1), self.client()
        self.post(*(value(f"t{number}", next(numbers)) for number in range(count)))

        def publish() -> None:
            number = next(numbers)
            client.bus("b", "Publish", "(ssa{sv})", f"t{number * number % count}", str(number), {"retain": YES})

        with self.meanwhile(publish):
            streams = [self.stream(self.daemon, "b", root="bus", query="?values=1") for _ in range(count)]
        last, expected = self.post({"type": "end"})["lastId"], self.values()
        for stream in streams:
            frames = list(itertools.takewhile(lambda frame: frame["type"] != "end", stream.follow()))
            ids = [frame.get("id") for frame in frames]
            start = int(stream.header.partition("Headway-Last-Id: ")[2].split()[0])
            self.assertEqual(ids[ids.index(None) + 1:], list(range(start + 1, last)))
            self.assertEqual(len(set(ids)), len(ids))
            self.assertEqual({frame["topic"]: frame["data"] for frame in frames if "id" in frame}, expected)

    def test_a_line_with_a_reused_key_is_refused_alone(self) -> None:
        self.begin()
        answer = self.post({}, {"key": "k"}, {"key": "k"}, {"key": "k", "principal": "other"}, {"key": "k", "data": 2}, status=422)
        self.assertEqual((answer["line"], answer["published"], answer["duplicates"], answer["lastId"]), (5, 4, 1, 3))


class KeysTest(StorageCase):
    """A commit of one row keeps its idempotency keys in that row, and their records follow later."""

    def publish(self, numbers: range, bus: str = "b", size: int = 200) -> list[int]:
        """Returns the ids. A known key gets that of its first event."""
        with contextlib.closing(self.daemon.http()) as connection:
            return [ask(connection, "POST", f"/bus/{bus}/events", {"topic": "t", "data": "x" * size}, Idempotency_Key=f"k{number}")[1]["id"]
                    for number in numbers]

    def assert_known(self, numbers: range, **arguments: Any) -> None:
        self.assertEqual(self.publish(numbers, **arguments), list(numbers))

    def crash_and_count_key_records(self) -> int:
        self.daemon.close()
        count: int = self.sql("SELECT count (*) FROM records WHERE name LIKE 'log/%/key/%'")[0][0]
        self.daemon = self.run_daemon(*self.options)
        return count

    def test_keys_outlive_crashes_before_and_after_their_records_are_written(self) -> None:
        self.begin(storage="durable")
        self.call("PUT", "", {"storage": "durable"}, 201, bus="other")
        epoch = self.call("GET")["epoch"]
        self.publish(range(1, 301))
        self.publish(range(1, 4), bus="other")
        self.assertIn(self.crash_and_count_key_records(), range(303))
        self.publish(range(301, 304))
        self.restart(is_crash=True)
        self.restart(is_crash=True)
        self.assert_known(range(1, 304))
        self.assert_known(range(1, 4), bus="other")
        self.assertEqual((self.replay(), self.call("GET")["epoch"]), (list(range(1, 304)), epoch))
        self.restart(is_crash=False)
        self.assertEqual(self.crash_and_count_key_records(), 306)

    def test_a_key_outlives_its_event(self) -> None:
        self.begin(storage="durable", keepBytes=MIB)
        self.publish(range(1, 61), size=30_000)
        self.restart(is_crash=True)
        self.assertGreater(self.call("GET")["firstEventId"], 20)
        self.assert_known(range(1, 61), size=30_000)

    def test_a_backup_has_the_latest_keys(self) -> None:
        self.begin(storage="durable")
        self.publish(range(1, 6))
        copy = self.back_up()
        self.assert_clean(self.daemon)
        shutil.rmtree(f"{self.folder}/state")
        os.mkdir(f"{self.folder}/state", 0o700)
        pathlib.Path(self.folder, "state", "headway.db").write_bytes(copy)
        self.daemon = self.run_daemon(*self.options)
        self.assert_known(range(1, 6))

    def test_expired_keys_leave_the_file(self) -> None:
        self.begin("key-seconds=1\n", storage="durable")
        self.publish(range(1, 4))
        time.sleep(1.1)
        self.assertEqual(self.publish(range(1, 3)), [4, 5])
        self.restart(is_crash=True)
        self.restart(is_crash=False)
        self.assertLessEqual(self.crash_and_count_key_records(), 2)

    def test_a_closed_bus_leaves_no_key(self) -> None:
        self.begin(storage="durable")
        self.publish(range(1, 4))
        self.restart(is_crash=True)
        self.call("DELETE", status=204)
        self.restart(is_crash=False)
        self.assertEqual(self.crash_and_count_key_records(), 0)

    @long
    def test_keys_in_rows_take_no_room_from_another_bus(self) -> None:
        self.begin("store-max-bytes=4M\nkey-seconds=1\n", storage="durable", keepBytes=2 * MIB)
        self.call("PUT", "", {"storage": "durable", "keepBytes": MIB}, 201, bus="other")
        self.publish(range(30), bus="other", size=32_000)
        with contextlib.closing(self.daemon.http()) as connection:
            for number in itertools.count():
                status, answer = ask(connection, "POST", "/bus/b/events", {"topic": "t", "data": "x" * 90}, Idempotency_Key=f"{number:0128}")
                self.assertEqual(status, 200, answer)
                if number % 100 == 0 and self.call("GET")["firstEventId"] > 500:
                    break
        self.assertEqual(self.call("GET", bus="other")["firstEventId"], 1)

    def test_a_damaged_key_goes_with_its_event(self) -> None:
        self.begin(storage="durable")
        self.publish(range(1, 4), size=3000)
        self.daemon.close()
        (facts,), = self.sql("SELECT facts FROM commits WHERE last = 3")
        self.assertIn(b"3 k3 3 ", facts)
        self.sql("UPDATE commits SET facts = ? WHERE last = 3", facts.replace(b" k3 ", b" k4 "))
        self.daemon = self.run_daemon(*self.options)
        self.assertGreater(min(self.publish(range(3, 5), size=3000)), 3)


@long(also_small=True)
class RetentionTest(StorageCase):
    def test_events_expire_in_every_storage_and_values_stay(self) -> None:
        self.begin(storage="durable", keepSeconds=2)
        self.call("PUT", "", {"keepSeconds": 2}, 201, bus="memory")
        self.call("PUT", "", {"keepSeconds": 600, "storage": "durable"}, 201, bus="longer")
        for bus in ("b", "memory", "longer"):
            self.post(value("track", 1), {}, {}, bus=bus)
        expiry = time.monotonic() + 2
        self.restart(is_crash=False)
        time.sleep(max(0.0, expiry - time.monotonic()))
        for bus in ("b", "memory"):
            self.assertEqual([self.replay(query, bus) for query in ("?after=0", "?after=1", "?values=1")], [[], ["retention"], [1]])
        self.assertEqual(self.replay(bus="longer"), [1, 2, 3])
        wait_until(lambda: self.call("GET")["storeBytes"] == 0, "the deletion")
        self.assertEqual([self.call("GET", bus=bus).get("droppedEarly") for bus in ("b", "memory")], [None, None])

    def test_events_that_are_dropped_before_their_time_are_reported(self) -> None:
        self.begin(storage="durable", keepBytes=MIB, keepSeconds=600)
        for bus, options in ("memory", {"keepSeconds": 600}), ("timeless", {}), ("seeded", {"keepSeconds": 600}):
            self.call("PUT", "", {"ringSize": 10, **options}, 201, bus=bus)
        self.post({}, bus="seeded")
        self.call("POST", "/events?seed=1", [{"topic": "t", "data": 1}] * 30, bus="seeded")
        for bus in ("timeless", "memory", "b"):
            self.call("POST", "/events", [{"topic": "t", "data": "x" * 1000}] * 1500, bus=bus)
        wait_until(lambda: (bus := self.call("GET")).get("droppedEarly") == bus["firstEventId"] - 1 > 0, "the count")
        counts = [self.call("GET", bus=bus).get("droppedEarly") for bus in ("b", "memory", "timeless", "seeded")]
        self.assertEqual(counts[1:], [1490, None, None])
        self.assertIn(f"\nheadway_events_dropped_early_total {counts[0] + 1490}\n", self.headway("metrics"))
        self.assertRegex(self.headway("info", "memory"), r"lost early +1.?490, because")
        journal = read_text(self.daemon.log)
        self.assertRegex(journal, r'bus "b" has dropped \d+ events after \d+ s instead of 600 s .*raise its keep-bytes')
        self.assertRegex(journal, r'bus "memory" has dropped .*raise its ring-size')
        self.restart(is_crash=False)
        first_id = self.call("GET")["firstEventId"]
        self.call("POST", "/events", [{"topic": "t", "data": "x" * 1000}] * 500)
        wait_until(lambda: (bus := self.call("GET")).get("droppedEarly") == bus["firstEventId"] - first_id > 0, "the count after a restart")

    def test_keep_bytes_bounds_the_ring_too(self) -> None:
        self.begin(storage="durable", keepBytes=MIB)
        self.post(value("track", 1))
        self.call("POST", "/events", [{"topic": "t", "data": "x" * 1000}] * 3000)
        for _ in range(2):
            frames = itertools.takewhile(lambda frame: "id" in frame, self.follow("?after=0"))
            self.assertTrue(0.9 * MIB < sum(len(json.dumps(frame, separators=",:")) for frame in frames) <= MIB)
            self.assertEqual((self.replay("?after=1")[0], self.values()), ("retention", {"track": 1}))
            self.restart(is_crash=True)
            wait_until(lambda: self.call("GET")["storeBytes"] <= MIB, "the repetition of the last trim")

    def test_the_files_stay_within_store_max_bytes(self) -> None:
        """Events of 2 KB in rows of their own fill only half of each page.

        Each of them takes two syncs. So the small store has few, and its quiet bus fills the rest.
        """
        bound = (32 if IS_LONG else 4) * MIB
        self.begin(f"store-max-bytes={bound}\n", storage="durable", keepBytes=bound // 2)
        self.call("PUT", "", {"storage": "durable", "keepBytes": bound // 4}, 201, bus="quiet")
        self.post(*[{"data": "x" * 1000}] * 700, bus="quiet")
        sizes, client = [], self.client()

        def measure() -> None:
            sizes.append(sum(os.stat(f"{self.folder}/state/headway.db{end}").st_blocks * 512 for end in ("", "-wal")))
            time.sleep(0.01)

        with self.meanwhile(measure):
            for _ in range(bound // 3500 if IS_LONG else 300):
                client.publish("b", json.dumps("x" * 1950))
            self.post(*[{"data": "x" * 1000}] * (bound // 1000))
        diagnose(f"at most {max(sizes)} of {bound} bytes")
        self.assertTrue(bound * 3 // 4 < max(sizes) <= bound)
        self.assertEqual(len(self.replay(bus="quiet")), 700)
        self.assertEqual(self.post({"data": "x" * 700_000}, status=200 if IS_LONG else 413).get("limit"), None if IS_LONG else bound // 16)

    def test_only_a_given_setting_lowers_the_limit_of_the_store(self) -> None:
        self.begin("store-max-bytes=14G\n", storage="durable")
        self.call("PUT", "", {}, 201, bus="memory")
        self.assertNotIn("storeMaxBytes", self.call("GET", bus="memory"))
        for given, limit in (None, 14), (None, 14), (6, 6), (None, 6), (1, 1), (None, 4):
            self.options = [f"--set=store-max-bytes={given}G"] if given else []
            self.restart(is_crash=False)
            self.assertEqual(self.call("GET")["storeMaxBytes"], limit << 30)
            self.assertRegex(self.headway("info", "b"), rf"store limit  {limit}\.0.GiB for all")

    def test_a_large_database_without_a_recorded_limit_is_not_cut_to_the_default(self) -> None:
        self.begin(storage="durable")
        self.assert_clean(self.daemon)
        # SQLite ignores the hole at the end of the file.
        os.truncate(f"{self.folder}/state/headway.db", 6 << 30)
        self.daemon = self.run_daemon(*self.options)
        self.assertEqual(self.call("GET")["storeMaxBytes"], 9 << 30)
        self.restart(is_crash=False)
        self.assertEqual(self.call("GET")["storeMaxBytes"], 9 << 30)

    def test_a_new_name_is_new_after_a_restore(self) -> None:
        def create_group(bus: str, group: str) -> str:
            command = os.environ["HEADWAY"], f"--http=unix:{self.daemon.socket}", "group", "create", bus, group
            return subprocess.run(command, capture_output=True, text=True, check=True, env={**os.environ, "LC_ALL": "C"}).stderr

        self.begin(storage="durable")
        self.post({})
        self.assert_clean(self.daemon)
        os.remove(f"{self.folder}/state/lock")
        self.daemon = self.run_daemon(*self.options)
        self.assertIn("copied or restored", self.daemon.errors())
        self.daemon.close()
        self.daemon = self.run_daemon(*self.options)
        self.call("PUT", "", {"ringSize": 1}, 201, bus="new")
        first_id = self.post({}, bus="new")["lastId"]
        self.assertGreater(first_id, 1 << 50)
        self.assertNotIn("truncated", self.call("GET", "/log?after=0", bus="new"))
        self.assertNotIn("no longer", create_group("new", "early"))
        self.post({}, bus="new")
        self.assertIn(f"no longer has its events before id {first_id + 1},", create_group("new", "late"))
        create_group("b", "first")
        last_id = self.post({})["lastId"]
        self.assertIn(f"all stored events, from id 1 to {last_id}\n", create_group("b", "second"))

    def test_the_largest_unreserved_bus_gives_way(self) -> None:
        self.begin(f"store-max-bytes={4 * MIB}\n", storage="durable")
        self.call("PUT", "", {"storage": "durable", "keepBytes": 2 * MIB}, 201, bus="reserved")
        self.call("PUT", "", {"storage": "durable"}, 201, bus="small")
        self.restart(is_crash=True)
        for bus, count in ("small", 2), ("b", 80), ("reserved", 36):
            for _ in range(count):
                self.post(*[{"data": "x" * 5000}] * 10, bus=bus)
        self.assertEqual([len(self.replay(bus=bus)) for bus in ("small", "reserved")], [20, 360])
        self.assertTrue(100 < len(self.replay()) < 300)
        self.assertEqual(self.daemon.errors().count('without a reservation, such as "b"'), 1)

    def test_a_closed_bus_is_read_to_its_end_and_then_deleted(self) -> None:
        self.begin("drain-window-ms=60000\n", storage="durable", ringSize=1)
        stream = self.stream(self.daemon, "b", root="bus")
        self.post({**value("track", 1), "key": "k"}, *[{"data": "x" * 1000}] * 2000)
        self.call("DELETE", status=204)
        self.assertEqual([frame["id"] for frame in stream.follow() if "id" in frame], list(range(1, 2003)))
        stream.close()
        self.restart(is_crash=False)
        self.assert_clean(self.daemon)
        with contextlib.closing(sqlite3.connect(f"{self.folder}/state/headway.db")) as file:
            self.assertEqual(file.execute("SELECT count (*) FROM commits").fetchone(), (0,))
            self.assertEqual([name for name, in file.execute("SELECT name FROM records")], ["closed/b", "floor", "head/serial", "identity"])


@long(also_small=True)
class ErasingTest(StorageCase):
    def fill(self) -> None:
        """Rows of three buses share pages, so that deleting some of them moves the others."""
        sizes = random.Random(SEED)
        for bus in ("first", "second"):
            self.call("PUT", "", {"storage": "durable"}, 201, bus=bus)
        client = self.client()
        for number in range(900 if IS_LONG else 450):
            bus = sizes.choice(["b", "first", "second"])
            client.bus(bus, "Publish", "(ssa{sv})", f"t{number}", json.dumps(f"<{bus}>" * sizes.randint(1, 80)),
                       {"retain": YES} if number % 9 == 0 else {})
        self.post(*[{"data": "<second>" * 5000}] * 80, bus="second")

    def assert_erased(self, text: bytes) -> None:
        wait_until(lambda: all(text not in data for data in self.files().values()), f"the erasing of {text!r}")

    def test_closed_buses_leave_the_backup_and_the_files(self) -> None:
        self.begin(storage="durable")
        self.fill()
        kept = self.replay()
        self.call("DELETE", status=204, bus="first")
        self.assertNotIn(b"<first>", self.back_up())
        self.call("DELETE", status=204, bus="second")
        self.assert_erased(b"<second>")
        wait_until(lambda: sum(map(len, self.files().values())) < MIB // 2, "a small file")
        self.post({})
        self.assertFalse(any(b"<first>" in data or b"<second>" in data for data in self.files().values()))
        self.assertEqual(self.replay()[:-1], kept)

    def test_a_backup_waits_for_a_bus_that_is_still_closing(self) -> None:
        self.begin(storage="durable")
        for number in range(10):
            self.call("PUT", body={"storage": "durable"}, status=201, bus="first")
            self.post({"data": "<first>"}, bus="first")
            with contextlib.closing(self.daemon.http()) as closing, contextlib.closing(self.daemon.http()) as copying:
                # While the disk is busy with this, the last event of the bus and the backup wait for the same commit.
                copying.connect()
                busy = self.enterContext(contextlib.closing(self.daemon.http()))
                busy.request("POST", "/bus/b/events", json.dumps({"topic": "t", "data": "x" * 1_000_000}),
                             {"Content-Type": "application/json"})
                time.sleep(0.002 * number)
                closing.request("DELETE", "/bus/first")
                self.assertEqual(closing.getresponse().status, 204)
                copying.request("GET", "/backup")
                self.assertEqual(copying.getresponse().read().count(b"<first>"), 0)

    def test_retention_erases(self) -> None:
        self.begin(storage="durable", keepBytes=MIB)
        self.post(*[{"data": "<old>" * 200}] * 900)
        self.post(*[{"data": "<new>" * 200}] * 1100)
        self.assert_erased(b"<old>")
        self.post(*[{"data": "<newer>" * 200}] * 900)
        self.assertNotIn(b"<new>", self.back_up())

    def test_a_file_of_format_2_is_converted_while_others_publish(self) -> None:
        self.begin(storage="durable", keepBytes=8 * MIB)
        self.call("PUT", "", {"storage": "durable"}, 201, bus="other")
        for bus in ("b", "other"):
            self.post(*[{"data": "x" * 50_000}] * 160, bus=bus)
        self.assert_clean(self.daemon)
        self.sql("PRAGMA auto_vacuum = NONE; VACUUM; PRAGMA user_version = 2; PRAGMA secure_delete = OFF;"
                 "CREATE TABLE deleted AS SELECT printf ('%.*c<deleted>', 9000, 'x'); DROP TABLE deleted")
        self.assertIn(b"<deleted>", self.files()["headway.db"])
        self.daemon = self.run_daemon(*self.options)
        epoch, ids = self.call("GET")["epoch"], []
        with self.meanwhile(lambda: ids.append(self.post({"data": "y" * 50_000})["lastId"])):
            self.assertNotIn(b"<deleted>", self.back_up())
        self.assert_erased(b"<deleted>")
        first = self.call("GET")["firstEventId"]
        self.restart(is_crash=True)
        wait_until(lambda: self.call("GET")["firstEventId"] == first, "the repetition of the last trim")
        self.assertEqual((self.call("GET")["epoch"], self.replay()), (epoch, list(range(first, ids[-1] + 1))))
        self.assertEqual(self.replay(bus="other"), list(range(1, 161)))
        self.assert_clean(self.daemon)
        self.assertEqual(self.sql("PRAGMA integrity_check; PRAGMA auto_vacuum; SELECT min (last - count) + 1 FROM commits WHERE bus = 1"),
                         [("ok",), (2,), (first,)])


class ChangeTest(StorageCase):
    def test_ring_values_and_keys_move_to_the_disk_and_back(self) -> None:
        self.begin()
        self.post({**value("track", 1), "key": "k"}, *[{"data": "x" * 50_000}] * 99)
        epoch = self.call("GET")["epoch"]
        for storage in ("durable", "memory"):
            self.assertEqual(self.call("PATCH", "", {"storage": storage})["storage"], storage)
            self.restart(is_crash=storage == "durable")
            self.assertEqual((self.call("GET")["epoch"], self.replay(), self.values()), (epoch, list(range(1, 101)), {"track": 1}))
            self.assertEqual(self.post({**value("track", 1), "key": "k"})["duplicates"], 1)

    def test_a_crash_after_a_move_of_one_row_to_the_disk_loses_nothing(self) -> None:
        self.begin()
        self.post({}, {}, {})
        self.call("PATCH", "", {"storage": "durable"})
        self.restart(is_crash=True)
        self.assertEqual(self.replay(), [1, 2, 3])

    def test_a_move_into_memory_fills_the_ring_to_its_new_limits(self) -> None:
        self.begin()
        for option, old, new in ("ringSize", 2, 100), ("ringMaxBytes", MIB, 4 * MIB):
            with self.subTest(option):
                self.call("PUT", "", {"storage": "durable", option: old}, 201, bus=option)
                self.post(*[{"data": "x" * 50_000}] * 30, bus=option)
                self.call("PATCH", "", {"storage": "memory", option: new}, bus=option)
                self.assertEqual(self.replay(bus=option), list(range(1, 31)))

    def test_a_bus_reports_its_stored_events_as_soon_as_it_is_durable(self) -> None:
        self.begin()
        self.post({"data": "x" * 1000}, {})
        moved = self.call("PATCH", "", {"storage": "durable"})
        self.assertGreater(moved["storeBytes"], 1000)
        self.restart(is_crash=False)
        keys = "storeBytes", "firstEventId", "firstEventTime"
        self.assertEqual([moved.get(key) for key in keys], [self.call("GET")[key] for key in keys])

    def test_publishers_and_readers_notice_nothing(self) -> None:
        self.begin()
        reader, client, ids = self.follow("?after=0"), self.client(), []
        with self.meanwhile(lambda: ids.append(client.publish("b"))):
            for storage in ("durable", "memory") * 10:
                self.call("PATCH", "", {"storage": storage})
        self.assertEqual(ids, list(range(1, len(ids) + 1)))
        self.assertEqual([frame.get("id") for frame in itertools.islice(reader, len(ids) + 1)], [None, *ids])
        self.restart(is_crash=True)
        self.assertGreater(client.publish("b"), ids[-1])

    def test_less_retention_holds_when_the_answer_comes(self) -> None:
        self.begin(storage="durable")
        self.post(*[{"data": "x" * 50_000}] * 50)
        self.assertLessEqual(self.call("PATCH", "", {"keepBytes": MIB})["storeBytes"], MIB)

    def test_a_bus_with_damaged_events_does_not_move(self) -> None:
        self.begin(storage="durable")
        for _ in range(3):
            self.post({"data": "x" * 3000})
        self.assert_clean(self.daemon)
        self.sql("UPDATE commits SET time = time + 1 WHERE last = 2")
        self.daemon = self.run_daemon()
        self.assertIn("event 2 of bus", self.call("PATCH", "", {"storage": "memory"}, 503)["error"])
        self.assertEqual((self.call("GET")["storage"], self.replay()), ("durable", [1, "damaged", 3]))

    def test_a_refused_change_leaves_the_bus_as_it_was(self) -> None:
        self.begin()
        before = self.call("GET")
        for options, status in ({"ringSize": 0}, 400), ({"keepBytes": MIB}, 400), ({"storage": "durable", "keepBytes": 4096 * MIB}, 413):
            self.call("PATCH", "", options, status)
        self.assertEqual(self.call("GET"), before)


class FilesTest(StorageCase):
    """tests/daemon/state/README.md says what each folder holds."""

    def start_with(self, name: str) -> Client:
        shutil.copytree(os.path.join(os.path.dirname(__file__), "state", name), f"{self.folder}/state")
        self.options = []
        self.daemon = self.run_daemon()
        self.restart(is_crash=False)
        client = self.client()
        client.create("closed")
        self.assertEqual((client.publish("chat"), client.publish("closed"), client.list_buses()["chat"]["RingSize"]), (4, 3, 77))
        self.assertEqual(sorted(os.listdir(f"{self.folder}/state")), ["current", "headway.db", "headway.db-wal", "lock", "ticket-key"])
        self.assertNotIn("WARNING", self.daemon.errors())
        return client

    def check_events(self, name: str) -> None:
        self.start_with(name)
        self.assertEqual([frame["data"] for frame in itertools.islice(self.follow("?after=0"), 3)], [1, "é", {"topic": [3]}])
        self.assertEqual(self.post({})["lastId"], 4)

    def test_the_table_of_buses_is_taken_over(self) -> None:
        self.start_with("table")

    def test_format_1_is_read(self) -> None:
        self.check_events("format-1")

    def test_format_2_is_read(self) -> None:
        self.check_events("format-2")
        self.assertEqual(self.values(), {"a.b": {"topic": [3]}})

    def test_a_later_format_ends_the_start_and_stays_untouched(self) -> None:
        self.begin()
        self.assert_clean(self.daemon)
        for number in (13, 14):
            with contextlib.closing(sqlite3.connect(f"{self.folder}/state/headway.db")) as file:
                file.executescript(f"PRAGMA locking_mode = EXCLUSIVE; PRAGMA user_version = {number}")
                after_crash = self.files()
            for before in (self.files(), after_crash):
                for name, data in before.items():
                    pathlib.Path(self.folder, "state", name).write_bytes(data)
                self.assert_fails(self.start(log=f"log-{number}-{len(before)}"), 1, "newer version", f"format {number}")
                self.assertEqual(self.files(), before)

    def check_full_fixture(self, first_new_id: int) -> None:
        self.assertEqual((self.replay()[:13], self.replay(bus="other")[:12]), (list(range(1, 14)), list(range(1, 13))))
        self.assertEqual([frame["data"] for frame in itertools.islice(self.follow("?after=0"), 12)],
                         [f"b-text {number} {0:0600}" for number in range(1, 13)])
        self.assertEqual(self.values(), {"track": "é"})
        self.assertGreaterEqual(self.post({})["lastId"], first_new_id)
        self.assertNotIn(b"private-text", self.back_up())
        self.assertFalse(any(b"private-text" in data for data in self.files().values()))
        self.assertEqual(self.sql("PRAGMA user_version", path="copy.db"), [(12,)])

    def copy_full_fixture(self, fixture: str = "format-2-full", **targets: str) -> None:
        for name in ("state", "run"):
            os.mkdir(f"{self.folder}/{name}", 0o700)
        for name, target in targets.items():
            shutil.copy(pathlib.Path(__file__).parent / "state" / fixture / name.replace("_", "."), f"{self.folder}/{target}")

    def test_the_files_of_9c37676_are_migrated(self) -> None:
        self.copy_full_fixture(headway_db="state", lock="state", current="state", rings_db="run")
        self.daemon = self.run_daemon()
        self.check_full_fixture(14)
        self.assertEqual((self.replay(bus="chat"), self.call("GET", "/values", bus="chat")[0]["data"]), ([1, 2, 3], 3))
        self.assertEqual(self.post({})["lastId"], 15)
        self.assertNotIn("WARNING", self.daemon.errors())

    def test_the_groups_and_scheduled_events_of_901c2b2_are_migrated(self) -> None:
        def describe(bus: str, *members: str) -> list[list[Any]]:
            return [[group[member] for member in members] for group in self.call("GET", "/groups", bus=bus)]

        self.copy_full_fixture("format-3", headway_db="state", lock="state", current="state", rings_db="run")
        self.options = []
        self.daemon = self.run_daemon()
        wait_until(lambda: self.call("GET")["lastEventId"] == 6, "the scheduled event that is due")
        self.assertEqual(describe("b", "waiting", "inFlight", "done", "failed", "lost", "lostUnknown"),
                         [[2, 1, 1, 1, 0, False], [5, 0, 0, 0, 0, False]])
        self.assertEqual(describe("chat", "attempts", "waiting", "lostUnknown"), [[2, 1, False]])
        # The definition of one group is written again, and that of the other stays in its old form.
        self.call("PUT", "/groups/g", {"attempts": 4})
        self.restart(is_crash=False)
        self.assertEqual(describe("b", "name", "topics", "types", "from", "by", "ordered", "attempts", "retryMs"),
                         [["g", ["job.*"], ["message"], "oldest", "topic", False, 4, 5],
                          ["o", ["job.*"], [], "now", "principal", True, 8, 1000]])
        jobs = self.call("POST", "/groups/g/take", {"max": 9})["jobs"]
        self.assertEqual([(job["event"]["data"], job["attempt"]) for job in jobs], [(3, 2), (5, 1)])
        self.assertEqual([(job["event"]["data"], job["reason"]) for job in self.call("GET", "/groups/g/failed")["jobs"]],
                         [(2, 'broken "é"')])
        self.assertEqual(describe("b", "done", "inFlight"), [[1, 3], [0, 0]])
        self.assertEqual([(each["key"], each["event"]["data"]) for each in self.call("GET", "/scheduled")["events"]], [("k", "far")])
        self.assertEqual(self.replay(), [1, 2, 3, 4, 5, 6])
        self.assertNotIn("WARNING", self.daemon.errors())

    def test_a_backup_of_9c37676_is_restored(self) -> None:
        self.copy_full_fixture(backup_db="state/headway.db")
        self.daemon = self.run_daemon()
        self.check_full_fixture(10**15)

    def test_a_record_that_cannot_be_parsed_keeps_its_events(self) -> None:
        def put(name: str, text: str) -> None:
            self.sql("REPLACE INTO records VALUES (?, ?, ?); REPLACE INTO spares VALUES (?, ?, ?)",
                     name, text, zlib.crc32(f"{name}\0{text}".encode()))

        self.begin(storage="durable")
        self.post({}, {})
        self.assert_clean(self.daemon)
        records = dict(self.sql("SELECT name, text FROM records"))
        for number, (name, text) in enumerate([("bus/b", records["bus/b"].replace("storage=1", "storage=9")), ("bus/b", "?"),
                                               ("bus/b", records["bus/b"].replace("version=1", "version=2")), ("head/1", "?")]):
            put(name, text)
            self.daemon = self.run_daemon(log=f"log{number}")
            self.assertIn('bus "b" is unavailable', self.daemon.errors())
            for storage in ("memory", "durable"):
                self.assertIn("cannot read", self.call("PUT", "", {"storage": storage}, 501)["error"])
            self.call("PUT", "", {"storage": "durable"}, 201, bus=f"other{number}")
            self.post({}, bus=f"other{number}")
            self.assert_clean(self.daemon)
            put(name, records[name])
        self.daemon = self.run_daemon()
        self.assertEqual((self.replay(), self.replay(bus="other0")), ([1, 2], [1]))

    def test_a_bus_with_a_reserved_name_is_renamed(self) -> None:
        table = (pathlib.Path(__file__).parent / "state/table/buses").read_text().replace(" chat ", " headway ")
        lines = [line.partition(" ")[2] if " headway " in line else None for line in table.splitlines()]
        os.mkdir(f"{self.folder}/state")
        pathlib.Path(self.folder, "state/buses").write_text("".join(
            f"{hashlib.sha256(new.encode()).hexdigest()[:16]} {new}\n" if new else old + "\n" for new, old in zip(lines, table.splitlines())))
        self.options = []
        self.daemon = self.run_daemon()
        self.restart(is_crash=False)
        self.assertEqual(self.daemon.errors().count('bus "headway" was renamed to "headway-renamed"'), 1)
        self.assertEqual((self.post({}, bus="headway-renamed")["lastId"], self.call("GET", bus="headway-renamed")["ringSize"]), (4, 77))

    def test_a_restored_state_directory_begins_a_new_epoch(self) -> None:
        state, saved = f"{self.folder}/state", f"{self.folder}/saved"
        self.begin(storage="durable")
        for is_in_place in (False, True):
            self.assert_clean(self.daemon)
            shutil.copytree(state, saved, dirs_exist_ok=True)
            self.daemon = self.run_daemon()
            last, epoch = self.post({})["lastId"], self.call("GET")["epoch"]
            self.assert_clean(self.daemon)
            if not is_in_place:
                shutil.rmtree(state)
            shutil.copytree(saved, state, dirs_exist_ok=True)
            self.daemon = self.run_daemon()
            self.assertGreater(self.post({})["lastId"], last)
            self.assertNotEqual(self.call("GET")["epoch"], epoch)

    def test_the_id_of_a_damaged_last_event_is_not_reused_after_a_crash(self) -> None:
        self.begin(storage="durable")
        self.call("PUT", "", {"storage": "durable"}, 201, bus="other")
        for bus in ("b", "b", "other"):
            self.post({"data": "x" * 3000}, bus=bus)
        self.daemon.close()
        self.sql("UPDATE commits SET time = time + 1 WHERE last = 2")
        self.daemon = self.run_daemon()
        self.assertGreater(self.post({})["lastId"], 2)
        self.assertEqual((self.replay()[0], self.replay(bus="other")[0]), (1, 1))

    def flip(self, path: str, offset: int, bit: int) -> None:
        with open(f"{self.folder}/{path}", "r+b") as file:
            os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ bit]), offset)

    def test_a_flipped_bit_in_the_header_costs_no_event_and_no_earlier_copy(self) -> None:
        self.begin(storage="durable")
        self.post({})
        for offset, bit in (0, 1), (16, 1), (19, 4), (47, 1), (59, 2), (61, 1):
            self.assert_clean(self.daemon)
            self.flip("state/headway.db", offset, bit)
            self.daemon = self.run_daemon()
            self.assertEqual(self.replay(), [1], offset)
        self.assertIn("headway.db.damaged-6", os.listdir(f"{self.folder}/state"))

    def test_the_journal_names_a_damaged_ring(self) -> None:
        self.begin()
        self.post({"data": "here"})
        self.assert_clean(self.daemon)
        with open(f"{self.folder}/run/rings.db", "rb") as file:
            self.flip("run/rings.db", file.read().index(b'"here"'), 1)
        self.assertIn('bus "b" that were saved at the last stop are damaged', self.run_daemon().errors())

    def test_a_deleted_database_accepts_nothing(self) -> None:
        self.begin(storage="durable")
        os.unlink(f"{self.folder}/state/headway.db")
        self.assertEqual(self.call("PATCH", "", {"keepSeconds": 5}, 503)["reason"], "io_error")
        self.call("DELETE", status=503)

    def test_a_restored_copy_is_noticed_after_a_start_that_died(self) -> None:
        self.begin(storage="durable")
        self.post({})
        self.assert_clean(self.daemon)
        os.truncate(f"{self.folder}/state/lock", 0)
        self.daemon = self.run_daemon()
        self.assertGreater(self.post({})["lastId"], 10**15)

    def test_a_restored_copy_begins_a_new_epoch(self) -> None:
        self.begin(storage="durable")
        self.post({})
        self.restart(is_crash=False)
        shutil.copy(f"{self.folder}/state/headway.db", self.folder)
        self.post({})
        epoch = self.call("GET")["epoch"]
        self.assert_clean(self.daemon)
        shutil.copy(f"{self.folder}/headway.db", f"{self.folder}/state")
        self.daemon = self.run_daemon()
        last = self.post({})["lastId"]
        self.assertNotEqual(self.call("GET")["epoch"], epoch)
        self.assertEqual(self.replay(), [1, "restart", last])

    def test_no_event_in_memory_reaches_the_state_directory(self) -> None:
        self.begin()
        self.post({**value("secret", "secret"), "key": "secret"})
        self.call("PUT", "/snapshot", {"secret": 1}, 204)
        self.restart(is_crash=False)
        self.daemon.close()  # a running daemon renames files
        for name in os.listdir(f"{self.folder}/state"):
            with open(f"{self.folder}/state/{name}", "rb") as file:
                self.assertNotIn(b"secret", file.read())


if __name__ == "__main__":
    main()
