#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What callers and operators see when filters and blocked streams reach memory-max-bytes."""

from __future__ import annotations

import json
import pathlib
import re
import selectors
import socket
import unittest
from collections.abc import Callable
from typing import Any

from bound import FIXED, KIB, MIB, WORKING_MEMORY
from callers import SITE, Application, Caller, Ticket, Token, User
from daemon_harness import PATIENCE, GLib, Stream, main, path_of_bus, summary, wait_until
from memory_case import (
    HTTP_PATTERN_LENGTH,
    LARGE,
    LARGE_TEXT,
    MemoryCase,
    long_patterns,
    topic_parameters,
)

LIMIT = 16 * MIB
SITE_PATH = path_of_bus(SITE)
SHORT_PATTERNS = ["news.*", "chat.room-17.*", "user.4711.inbox"]
# 63 long patterns with their nodes take more than this.
FILTER_BYTES = 100 * KIB


def large_filter(key: Any) -> list[str]:
    return topic_parameters(long_patterns(key, HTTP_PATTERN_LENGTH))


class Filters(MemoryCase):
    def first_notice(self, caller: Caller, parameters: list[str]) -> dict[str, Any]:
        page = self.enterContext(caller.connect_http())
        page.settimeout(PATIENCE)
        page.sendall(caller.head("GET", f"/bus/{SITE}/events", parameters, Prefer="unchunked"))
        with page.makefile("rb") as file:
            self.assertIn(b" 200 ", file.readline())
            return next(json.loads(line[6:]) for line in file if line.startswith(b"data: "))

    def fill_with_history(self) -> None:
        """The history is that of another account, so that nothing can be shed for a filter."""
        self.root.create("other")
        for _ in range(2 * LIMIT // LARGE):
            self.root.publish("other", json.dumps("x" * LARGE))

    def fill(self) -> dict[str, Any]:
        """Returns the notice that refuses a large filter."""
        self.fill_with_history()
        for number in range(LIMIT // FILTER_BYTES):
            if (notice := self.first_notice(self.caller, large_filter(number)))["type"] == "closed":
                return notice
        self.fail("no filter was refused")

    def test_a_page_with_a_large_filter_is_told_to_try_again(self) -> None:
        self.begin(Ticket, LIMIT)
        refusal = self.fill()["data"]
        self.assertEqual(refusal["reason"], "limit")
        self.assertIn("memory-max-bytes", refusal["message"])

    def test_a_large_filter_gets_the_errors_of_max_subscribers(self) -> None:
        self.begin(Application, LIMIT)
        self.fill()
        connection = self.bus_connection()
        call = SITE_PATH, "Bus.Subscribe", "asa{sv}", long_patterns("more"), {}
        refused = self.assert_refused("SubscriberLimit", connection.call, *call)
        self.assertIn("memory-max-bytes", refused.message)
        request = "GET", f"/session/{SITE}/events", b"", *large_filter("more")
        refused = self.assert_refused("429", self.writer.ask, *request)
        self.assertEqual(json.loads(refused.message)["code"], "subscriber_limit_exceeded")

    def test_shared_patterns_are_refused_only_for_what_they_take(self) -> None:
        self.begin(Ticket, LIMIT)
        self.fill_with_history()
        parameters = topic_parameters([f"stock.s{number}.price" for number in range(64)])
        served = 0
        while served < 1000 and self.first_notice(self.caller, parameters)["type"] != "closed":
            served += 1
        # Each page takes about 5 KiB of the 1 MiB that it may displace, and would take 38 KiB alone.
        self.assertIn(served, range(120, 400))

    def test_a_few_short_patterns_are_never_refused(self) -> None:
        self.begin(Ticket, LIMIT)
        self.fill()
        parameters = topic_parameters(SHORT_PATTERNS)
        pages = [self.subscribe(self.caller, *parameters, f"topic=own.{n}") for n in range(300)]
        self.writer.publish(b"hello", "news.local")
        for page in pages:
            self.assertEqual(summary(page.read_frames(2)), "position #1")

    def test_readers_that_keep_up_stay_while_filters_fill_the_memory(self) -> None:
        self.begin(Token, LIMIT)
        readers = [self.subscribe(self.caller), self.subscribe(self.caller, "format=data")]
        for number in range(LIMIT // FILTER_BYTES):
            if self.reported_memory() > LIMIT * 3 // 4:
                break
            self.subscribe(self.caller, *large_filter(number))
        for number in range(1, 7):
            self.writer.publish(LARGE_TEXT)
            for reader in readers:
                while len(reader.body) < number * LARGE:
                    self.assertTrue(reader.read(), f"cut within event {number}")

    def test_stored_guards_load_with_a_lower_limit(self) -> None:
        self.begin(User, 256 * MIB)
        self.writer.ask("PATCH", f"/bus/{SITE}", {"storage": "durable"})
        connection, names = self.bus_connection(), [f"guard{number}" for number in range(40)]

        def register(name: str) -> None:
            options = {"phase": "pre", "timeout-ms": 50}
            arguments = long_patterns(name), "/guard", {**options, "name": name}
            connection.call(SITE_PATH, "Bus.RegisterHandler", "asoa{sv}", *arguments)

        for name in names:
            register(name)
        self.assert_clean(self.daemon)
        self.launch(len(names) * FILTER_BYTES // 4)
        listed = self.root.bus(SITE, "ListHandlers")[0]
        self.assertCountEqual([handler["name"] for handler in listed], names)
        for name in names[0], names[-1]:
            self.assert_refused("Unavailable", self.root.publish, SITE, "1", long_patterns(name)[0])
            register(name)


class Crowd(MemoryCase):
    """Pages that return together. Each reads as fast as the test can serve them in turns."""

    def reconnect(
        self, count: int, positions: Callable[[int], int], *parameters: str
    ) -> list[bytes]:
        """Returns what each page has got, in short, up to the end of its replay or its snapshot."""
        last = b"session_snapshot" if "snapshot=1" in parameters else b"replay_complete"
        selector = self.enterContext(selectors.DefaultSelector())
        pages = [self.enterContext(self.caller.connect_http()) for _ in range(count)]
        got = [bytearray() for _ in pages]
        for number, page in enumerate(pages):
            query = [f"after={positions(number)}", *parameters]
            page.sendall(self.caller.head("GET", f"/bus/{SITE}/events", query, Prefer="unchunked"))
            selector.register(page, selectors.EVENT_READ, got[number])
        while selector.get_map():
            self.assertTrue(ready := selector.select(PATIENCE), "the pages get nothing")
            for key, _ in ready:
                self.assertTrue(data := key.fileobj.recv(MIB), f"cut after {key.data[-300:]}")
                key.data.extend(data.translate(None, b"~"))
                if key.data.endswith(b"\n\n") and last in key.data[-1000:]:
                    selector.unregister(key.fileobj)
        return got

    def assert_replays(self, count: int, events: int, *parameters: str, step: int = 0) -> None:
        """Page N has had the first N * @step events, modulo their number."""
        pages = self.reconnect(count, lambda number: number * step % events, *parameters)
        for number, text in enumerate(pages):
            lines = text.split(b"\n")
            ids = [int(line[4:].partition(b"@")[0]) for line in lines if line.startswith(b"id: ")]
            first = number * step % events + 1
            self.assertEqual(ids[: events - first + 2], [*range(first, events + 1), events])
            self.assertNotIn(b'"type":"gap"', text)
            self.assertNotIn(b'"type":"closed"', text)

    def test_small_events(self) -> None:
        self.begin(Token, LIMIT // 2)
        self.writer.ask("POST", f"/bus/{SITE}/events", [{"topic": "t", "data": "~" * 2000}] * 300)
        self.assert_replays(300, 300, step=1)

    def test_large_events(self) -> None:
        self.begin(Token, LIMIT)
        for _ in range(4):
            self.writer.publish(b"~" * LARGE)
        self.assert_replays(60, 4, step=1)

    def test_large_events_as_plain_data(self) -> None:
        self.begin(Token, LIMIT)
        for _ in range(4):
            self.writer.publish((b"~" * 999 + b"\n") * (LARGE // 1000))
        self.assert_replays(60, 4, "format=data", step=1)

    def test_large_snapshot(self) -> None:
        self.begin(Token, LIMIT)
        self.writer.publish(b"~")
        self.writer.ask("PUT", f"/bus/{SITE}/snapshot", {"text": "~" * LARGE})
        self.assert_replays(100, 1, "snapshot=1")


class Resuming(MemoryCase):
    """Each reader stalls at a large event of its own, until headwayd has to end the first one."""

    COUNT = 2 * LIMIT // LARGE

    def stall(self, open_reader: Callable[[int], socket.socket]) -> list[dict[str, Any]]:
        """Returns the whole envelopes that the first reader gets before its stream ends."""
        self.root.bus(SITE, "SetStorage", "(a{sv})", self.durable())
        self.writer.publish(b"small")
        readers = []
        for number in range(self.COUNT):
            self.writer.publish(LARGE_TEXT)
            readers.append(self.enterContext(open_reader(number and number + 1)))
            readers[-1].recv(1, socket.MSG_PEEK)
        wait_until(lambda: self.subscribers() < self.COUNT, "the end of a stream")
        with readers[0].makefile("rb") as file:
            # A client discards a last line that is incomplete.
            lines = [line.removeprefix(b"data: ") for line in file if line.endswith(b"\n")]
        return [json.loads(line) for line in lines if line.startswith(b"{")]

    def durable(self) -> dict[str, GLib.Variant]:
        """The disk keeps every event, so that any event that is missing is a fault."""
        return {"storage": GLib.Variant("s", "durable"), "keep-bytes": GLib.Variant("t", 4 * LIMIT)}

    def subscribers(self) -> int:
        return self.writer.ask("GET", f"/bus/{SITE}")["subscribers"]

    def assert_resumes(self, open_reader: Callable[[int], socket.socket]) -> None:
        envelopes = self.stall(open_reader)
        ids = [envelope["id"] for envelope in envelopes if "id" in envelope]
        position = max(each.get("id") or each.get("resumeId", 0) for each in envelopes)
        self.assertLessEqual(len(ids), self.COUNT)
        for envelope in envelopes:
            if envelope["type"] == "closed":
                self.assertEqual(envelope["data"]["reason"], "limit")
        with open_reader(position) as reader, reader.makefile("rb") as file:
            for line in file:
                if (text := line.removeprefix(b"data: ")).startswith(b"{"):
                    if "id" not in (envelope := json.loads(text)):
                        break
                    self.assertEqual(len(envelope["data"]), LARGE)
                    ids.append(envelope["id"])
        self.assertEqual(ids, list(range(1, self.COUNT + 2)))

    def test_over_http(self) -> None:
        self.begin(Token, LIMIT)

        def open_reader(position: int) -> socket.socket:
            reader = self.caller.connect_http()
            reader.settimeout(PATIENCE)
            headers = {"Prefer": "unchunked", "Last_Event_ID": position}
            reader.sendall(self.caller.head("GET", f"/bus/{SITE}/events", [], **headers))
            return reader

        self.assert_resumes(open_reader)

    def test_on_a_socket_from_open_stream(self) -> None:
        self.begin(User, LIMIT)
        connection = self.bus_connection()

        def open_reader(position: int) -> socket.socket:
            options = {"last-event-id": position}
            path = connection.call(SITE_PATH, "Bus.Subscribe", "asa{sv}", [], options)[0]
            arguments = "Subscription.OpenStream", "sa{sv}", "ndjson", {}
            return connection.call_for_socket(path, *arguments)

        self.assert_resumes(open_reader)


class Metric(MemoryCase):
    def assert_reported(self, least: int, most: int) -> None:
        try:
            wait_until(lambda: least <= self.reported_memory() <= most)
        except AssertionError:
            self.fail(f"{self.reported_memory()} bytes are not between {least} and {most}")

    def leave(self, streams: list[Stream]) -> None:
        for stream in streams:
            stream.close()

    def stall_at_dropped_events(self, events: int, readers: int) -> list[Stream]:
        """Afterwards, only the streams hold these events."""
        self.writer.ask("PATCH", f"/bus/{SITE}", {"ringSize": 1})
        streams = []
        for _ in range(events):
            position = f"after={self.writer.publish(LARGE_TEXT) - 1}"
            streams += [self.subscribe(self.caller, position) for _ in range(readers)]
        self.writer.publish(b"small")
        return streams

    def test_patterns_count_while_they_exist(self) -> None:
        self.begin(Token, 512 * MIB)
        before = self.anonymous_memory()
        streams = [self.subscribe(self.caller, *large_filter(number)) for number in range(100)]
        taken = self.anonymous_memory() - before
        self.assertGreater(taken, 100 * FILTER_BYTES)
        self.assert_reported(taken * 3 // 4, taken * 5 // 4)
        self.leave(streams)
        self.assert_reported(0, MIB)

    def test_blocked_frames_count_while_they_exist(self) -> None:
        self.begin(Token, 512 * MIB)
        streams = self.stall_at_dropped_events(20, 1)
        self.assert_reported(19 * LARGE, 24 * LARGE)
        self.leave(streams)
        self.assert_reported(0, 4 * LARGE)

    def test_a_shared_frame_counts_once(self) -> None:
        self.begin(Token, 512 * MIB)
        self.stall_at_dropped_events(10, 10)
        self.assert_reported(9 * LARGE, 14 * LARGE)


class StatedBound(unittest.TestCase):
    def test_the_manual_has_it_and_the_system_unit_allows_it(self) -> None:
        root = pathlib.Path(__file__).resolve().parents[2]
        manual = (root / "docs/limits.md").read_text()
        unit = (root / "data/systemd/headwayd.system.service.in").read_text()
        fixed = [int(n) * KIB for n in re.findall(r"(?m)^\| each .* \| (\d+) KiB \|$", manual)]
        pools = [int(n) * MIB for n in re.findall(r"(?m)^\| the pool .* \| (\d+) MiB \|$", manual)]
        self.assertEqual(fixed, list(FIXED.values()))
        self.assertIn(f"{WORKING_MEMORY // MIB} MiB of working memory", manual)
        bound = 512 * MIB + WORKING_MEMORY + sum(pools)
        bound += 16384 * (FIXED["HTTP request"] + FIXED["bus"])
        self.assertGreater(int(re.findall(r"MemoryMax=(\d+)G", unit)[0]) * 1024 * MIB, bound)


if __name__ == "__main__":
    main()
