# SPDX-License-Identifier: LGPL-2.1-or-later
"""How durable buses share the store: lifted sizes, and which bus loses events when it is full.

Environment: HEADWAYD, HEADWAY: the programs.
"""
from __future__ import annotations

import contextlib
import json
import os
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from daemon_harness import NO_RATES, Case, ask, main, wait_until

MIB = 1 << 20
DAY = 86400
DURABLE = {"storage": "durable"}
LIFTED = {"storage": "durable", "keepSeconds": 30 * DAY}
EVENTS_PER_MIB = 64  # each has 16 000 bytes of data, and an envelope
BATCH = (json.dumps({"topic": "t", "data": "x" * 16000}) + "\n").encode() * EVENTS_PER_MIB


class SpaceCase(Case):
    def begin(self, *settings: str) -> None:
        path = self.config(NO_RATES + "".join(f"{line}\n" for line in settings))
        self.options = [f"--config={path}"]
        self.daemon = self.run_daemon(*self.options)

    def crash(self) -> None:
        self.daemon.stop(signal.SIGKILL)
        self.daemon = self.run_daemon(*self.options)

    def call(self, method: str, path: str, body: Any = None, **headers: str) -> Any:
        with contextlib.closing(self.daemon.http()) as connection:
            status, answer = ask(connection, method, path, body, **headers)
        self.assertLess(status, 300, answer)
        return answer

    def refusal(self, bus: str, options: dict[str, Any]) -> str:
        """Returns the error of a change, which must leave the bus as it was."""
        before = {**self.describe(bus), "jobs": None}
        with contextlib.closing(self.daemon.http()) as connection:
            status, answer = ask(connection, "PATCH", f"/bus/{bus}", options)
        self.assertEqual((status, {**self.describe(bus), "jobs": None}), (400, before), answer)
        return str(answer["error"])

    def describe(self, bus: str) -> Any:
        return self.call("GET", f"/bus/{bus}")

    def is_lifted(self, bus: str) -> bool:
        return "historyMaxBytes" in self.describe(bus)

    def create(self, bus: str, options: dict[str, Any], mebibytes: int = 0) -> None:
        self.call("PUT", f"/bus/{bus}", options)
        self.fill(bus, mebibytes)

    def fill(self, bus: str, mebibytes: int) -> None:
        for _ in range(mebibytes):
            self.call("POST", f"/bus/{bus}/events", BATCH, Content_Type="application/x-ndjson")

    def publish(self, bus: str, **headers: str) -> None:
        self.call("POST", f"/bus/{bus}/events", {"topic": "t", "data": 1}, **headers)

    def add_group(self, bus: str) -> None:
        self.call("PUT", f"/bus/{bus}/groups/g", {})

    def count_jobs(self, bus: str) -> tuple[int, int]:
        """Returns the numbers of waiting and of lost jobs."""
        group = self.call("GET", f"/bus/{bus}/groups/g")
        return group["waiting"], group["lost"]

    def assert_whole(self, bus: str) -> None:
        self.assertEqual(self.describe(bus)["firstEventId"], 1, bus)

    def close(self, bus: str) -> None:
        """A bus keeps its reservation until its last event is stored, which ends its streams."""
        with contextlib.closing(self.stream(self.daemon, bus, root="bus")) as stream:
            self.call("DELETE", f"/bus/{bus}")
            self.assertIn("session_closed", [frame["type"] for frame in stream.follow()])

    def headway(self, *words: str) -> str:
        return subprocess.check_output(
            [os.environ["HEADWAY"], *words], text=True, env={**os.environ, "LC_ALL": "C"}
        )


class LiftedSize(SpaceCase):
    def test_the_history_outgrows_the_default_size_also_after_a_crash(self) -> None:
        self.begin()
        self.create("b", LIFTED, 34)
        self.crash()
        self.fill("b", 1)
        bus = self.describe("b")
        self.assertGreater(bus["storeBytes"], 33 * MIB)
        self.assertEqual(
            (bus["firstEventId"], bus["keepBytes"], bus["historyMaxBytes"]), (1, 32 * MIB, 3 << 30)
        )

    def test_only_a_lifted_bus_shows_the_size(self) -> None:
        self.begin("store-max-bytes=1G")
        others = {
            "ageless": DURABLE,
            "sized": {**LIFTED, "keepBytes": 32 * MIB},
            "queue": {**LIFTED, "whenFull": "refuse"},
            "memory": {**LIFTED, "storage": "memory"},
        }
        for name, options in {"b": LIFTED, **others}.items():
            self.create(name, options)
        self.assertNotIn("historyMaxBytes", self.call("GET", "/session/b"))
        for way in (
            f"--http=unix:{self.daemon.socket}",
            f"--bus-address={self.message_bus.address}",
        ):
            self.assertRegex(self.headway(way, "info", "b"), r"on the disk .* of 768\.0.+MiB")
            self.assertRegex(self.headway(way, "info", "sized"), r"on the disk .* of 32\.0.+MiB")
            for name in "b", *others:
                shown = json.loads(self.headway(way, "info", name, "--json"))
                self.assertEqual(shown.get("historyMaxBytes"), 768 * MIB if name == "b" else None)

    def test_a_change_that_would_drop_events_needs_keep_bytes(self) -> None:
        self.begin()
        self.create("b", LIFTED, 34)
        for change in {"keepSeconds": 0}, {"storage": "memory"}, {"whenFull": "refuse"}:
            self.assertIn("keep-bytes", self.refusal("b", change))
        self.assertIn("keep-bytes", self.refusal("b", {"storage": "cluster"}))
        self.call("PATCH", "/bus/b", {"keepSeconds": DAY, "ringSize": 100})
        self.assertTrue(self.is_lifted("b"))
        self.call("PATCH", "/bus/b", {"keepSeconds": 0, "keepBytes": 64 * MIB})
        self.fill("b", 1)
        self.assert_whole("b")

    def test_the_default_size_can_be_given_explicitly(self) -> None:
        self.begin()
        for bus, change in ("a", {"keepSeconds": 0}), ("b", {"storage": "memory"}):
            self.create(bus, LIFTED, 34)
            self.call("PATCH", f"/bus/{bus}", {**change, "keepBytes": 32 * MIB})
            wait_until(lambda name=bus: self.describe(name)["firstEventId"] > 1, "the trim")

    def test_a_bus_within_its_default_size_changes_freely(self) -> None:
        self.begin()
        changes: list[Any] = [{"keepSeconds": 0}, {"storage": "memory"}, {"whenFull": "refuse"}]
        for number, change in enumerate(changes):
            self.create(f"b{number}", LIFTED, 1)
            self.assertNotIn("historyMaxBytes", self.call("PATCH", f"/bus/b{number}", change))
            self.assert_whole(f"b{number}")

    def test_a_size_that_would_drop_jobs_is_refused(self) -> None:
        self.begin()
        self.create("b", LIFTED)
        self.add_group("b")
        self.fill("b", 42)
        for size in 32, 36:
            self.assertIn("unfinished jobs", self.refusal("b", {"keepBytes": size * MIB}))
        self.call("PATCH", "/bus/b", {"whenFull": "refuse", "keepBytes": 32 * MIB})
        self.crash()
        wait_until(lambda: self.count_jobs("b") == (42 * EVENTS_PER_MIB, 0), "all jobs")


class WhoLifts(SpaceCase):
    def token(self) -> dict[str, str]:
        made = self.call("POST", "/tokens", {"name": "t", "rights": "publish,manage user.*"})
        return {"Authorization": f"Bearer {made['token']}"}

    def test_a_caller_who_manages_only_its_own_buses_lifts_them(self) -> None:
        self.begin()
        token = self.token()
        self.call("PUT", "/bus/user.new", LIFTED, **token)
        self.create("user.timed", DURABLE)
        self.call("PATCH", "/bus/user.timed", {"keepSeconds": DAY}, **token)
        self.create("user.moved", {**LIFTED, "storage": "memory"})
        self.call("PATCH", "/bus/user.moved", DURABLE, **token)
        self.crash()
        self.assertEqual(
            [*map(self.is_lifted, ["user.new", "user.timed", "user.moved"])], [True] * 3
        )

    def test_the_setting_lifts_like_the_option_also_after_an_automatic_move(self) -> None:
        self.begin("keep-seconds=7d")
        self.create("created", DURABLE)
        self.publish("own")
        self.publish("user.a", **self.token())
        for bus in "own", "user.a":
            self.add_group(bus)
            self.assertEqual(self.describe(bus)["storage"], "durable")
        self.assertEqual([*map(self.is_lifted, ["created", "own", "user.a"])], [True] * 3)

    def test_the_setting_keep_bytes_holds_also_after_an_automatic_move(self) -> None:
        self.begin("keep-seconds=7d", "keep-bytes=2M")
        self.create("created", DURABLE)
        self.publish("moved")
        self.add_group("moved")
        self.call("PATCH", "/bus/moved", {"keepSeconds": DAY})
        self.crash()
        self.assertEqual(self.describe("moved")["storage"], "durable")
        self.assertEqual([*map(self.is_lifted, ["created", "moved"])], [False, False])

    def test_a_closed_bus_returns_lifted(self) -> None:
        self.begin()
        token = self.token()
        names = ["user.published", "user.put"]
        for bus in names:
            self.create(bus, LIFTED)
            self.close(bus)
        self.publish("user.published", **token)
        self.call("PUT", "/bus/user.put", {"storage": "persistent"}, **token)
        self.assertEqual([*filter(self.is_lifted, names)], names)

    def test_a_closed_bus_that_loses_its_reservation_is_not_lifted(self) -> None:
        self.begin("store-max-bytes=64M")
        self.create("b", {**LIFTED, "keepBytes": 30 * MIB})
        self.close("b")
        self.create("other", {**DURABLE, "keepBytes": 30 * MIB})
        self.publish("b")
        self.assertIn("no room is reserved", self.daemon.errors())
        self.assertFalse(self.is_lifted("b"))


class FullStore(SpaceCase):
    def test_a_backlog_on_the_largest_bus_stops_no_other_bus(self) -> None:
        self.begin("store-max-bytes=32M")
        self.create("orders", DURABLE)
        self.add_group("orders")
        self.fill("orders", 8)
        for user in range(14):
            self.create(f"user{user}", DURABLE, 2)
        self.publish("user0")
        self.assertGreater(self.describe("user0")["firstEventId"], 1)
        self.assertEqual(self.count_jobs("orders"), (8 * EVENTS_PER_MIB, 0))

    def test_a_bus_with_a_reservation_does_not_pay_for_a_held_one(self) -> None:
        self.begin("store-max-bytes=32M")
        self.create("reserved", {**DURABLE, "keepBytes": 6 * MIB}, 5)
        self.create("orders", DURABLE)
        self.add_group("orders")
        with self.assertRaisesRegex(AssertionError, "disk_full"):
            self.fill("orders", 30)
        self.publish("reserved")
        self.assert_whole("reserved")
        self.assertEqual(self.count_jobs("orders")[1], 0)

    def test_a_lifted_bus_fills_the_store_at_its_own_expense(self) -> None:
        self.begin("store-max-bytes=64M")
        self.create("small", DURABLE, 2)
        self.create("reserved", {**DURABLE, "keepBytes": 4 * MIB}, 3)
        self.create("b", LIFTED, 64)
        self.assert_whole("small")
        self.assert_whole("reserved")
        bus = self.describe("b")
        self.assertGreater(bus["firstEventId"], 1)
        self.assertGreater(bus["storeBytes"], 36 * MIB)
        wait_until(
            lambda: self.fill("b", 1) or "has dropped" in self.daemon.errors(), "the message"
        )
        self.assertRegex(
            self.daemon.errors(), '"b" has dropped .*raise the setting store-max-bytes'
        )

    def test_a_lifted_bus_takes_no_small_events_from_a_full_reservation(self) -> None:
        batch = (json.dumps({"topic": "t", "data": "x" * 30}) + "\n").encode() * 2000
        self.begin("store-max-bytes=64M")
        self.create("reserved", {**DURABLE, "keepBytes": 2 * MIB})
        while self.describe("reserved")["firstEventId"] <= 1:
            self.call("POST", "/bus/reserved/events", batch, Content_Type="application/x-ndjson")
        first_id = self.describe("reserved")["firstEventId"]
        self.create("b", LIFTED, 56)
        self.assertGreater(self.describe("b")["firstEventId"], 1)
        self.assertEqual(self.describe("reserved")["firstEventId"], first_id)

    def test_small_buses_keep_some_history_while_the_large_ones_are_held(self) -> None:
        self.begin("store-max-bytes=32M")
        self.create("reserved", {**DURABLE, "keepBytes": 4 * MIB}, 3)
        self.create("small", DURABLE, 1)
        self.create("tiny", DURABLE)
        self.publish("tiny")
        self.create("orders", DURABLE)
        self.add_group("orders")
        with self.assertRaisesRegex(AssertionError, "disk_full"):
            self.fill("orders", 30)
        self.assertIn(self.describe("small")["storeBytes"], range(64 << 10, 256 << 10))
        self.assert_whole("tiny")
        self.assert_whole("reserved")

    def test_small_buses_that_fill_the_store_are_trimmed_beside_a_held_one(self) -> None:
        event = {"topic": "t", "data": "x" * 10000}
        self.begin("store-max-bytes=32M")
        self.create("orders", DURABLE)
        self.add_group("orders")
        self.fill("orders", 1)
        for number in range(300):
            self.create(f"user{number}", DURABLE)
            self.call("POST", f"/bus/user{number}/events", [event] * 12)
        self.assertGreater(self.describe("user0")["firstEventId"], 1)

    def test_a_backlog_on_a_lifted_bus_pushes_no_other_bus_out(self) -> None:
        self.begin("store-max-bytes=64M")
        self.create("small", DURABLE, 2)
        self.create("b", LIFTED)
        self.add_group("b")
        self.fill("b", 72)
        self.publish("small")
        self.assert_whole("small")
        wait_until(lambda: sum(self.count_jobs("b")) == 72 * EVENTS_PER_MIB, "the count of jobs")
        waiting, lost = self.count_jobs("b")
        self.assertGreater(waiting, 32 * EVENTS_PER_MIB)
        self.assertGreater(lost, 0)

    def test_no_other_bus_pays_while_the_jobs_of_a_trim_are_being_dropped(self) -> None:
        """Each trim passes more small jobs than the groups can examine in one turn."""
        batch = b'{"topic":"t","data":1}\n' * 4000
        self.begin("store-max-bytes=96M")
        self.create("small", DURABLE, 2)
        self.create("b", LIFTED)
        self.add_group("b")
        while self.describe("b")["firstEventId"] < 150_000:
            self.call("POST", "/bus/b/events", batch, Content_Type="application/x-ndjson")
        self.assert_whole("small")


class Release(SpaceCase):
    """A trim of a lifted bus frees space only when its groups have released their jobs."""

    def flood(self, batches: int) -> None:
        """Two such batches take a full store of 64 MiB past the size at which it refuses."""
        events = [{"topic": "t", "data": "x" * 16000}] * (3 * EVENTS_PER_MIB)
        self.create("b", LIFTED)
        self.add_group("b")
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda _: self.call("POST", "/bus/b/events", events), range(batches)))

    def test_no_publish_is_refused_in_the_meantime(self) -> None:
        self.begin("store-max-bytes=64M")
        self.flood(30)
        wait_until(lambda: sum(self.count_jobs("b")) == 90 * EVENTS_PER_MIB, "the count of jobs")

    def test_nor_after_the_trim_to_the_default_size(self) -> None:
        self.begin("store-max-bytes=64M")
        self.create("reserved", {**DURABLE, "keepBytes": 14 * MIB}, 13)
        self.create("small", DURABLE, 1)
        self.flood(24)
        self.crash()
        self.publish("small")
        self.assert_whole("small")
        self.assert_whole("reserved")

    def test_nor_after_a_start_with_a_lower_limit(self) -> None:
        self.begin("store-max-bytes=80M")
        self.create("small", DURABLE, 1)
        self.flood(26)
        self.daemon.stop(signal.SIGKILL)
        self.begin("store-max-bytes=64M")
        self.publish("small")
        self.assert_whole("small")


if __name__ == "__main__":
    main()
