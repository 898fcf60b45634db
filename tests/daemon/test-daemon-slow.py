#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""One reader that is much slower than the publishers: what it gets, what it is told, what it costs.

Environment: HEADWAYD: the program. HEADWAY_LONG: 200 MB to 64 readers instead of 24 MB to 8.
"""

from __future__ import annotations

import json
import os
import platform
import re
import selectors
import sys
import time

sys.dont_write_bytecode = True
from daemon_harness import NO_RATES, Case, Daemon, GLib, Stream, ask, main, start_thread, wait_until  # noqa: E402
from support import long

MIB = 1024 * 1024
IS_LONG = "HEADWAY_LONG" in os.environ
N_READERS, PUBLISHED, RING = (64, 200_000_000, 32 * MIB) if IS_LONG else (8, 24_000_000, 4 * MIB)
SLOW_RATE = 1_000_000  # bytes a second
DATA = json.dumps("x" * 400)
TAIL = len(DATA) + 200  # bytes that have the beginning of the last event
BATCH = 200


def memory(daemon: Daemon, key: str) -> int:
    """Bytes: VmRSS is now, VmHWM the most so far."""
    with open(f"/proc/{daemon.pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) * 1024 for line in status if line.startswith(key))


class Fast:
    """Readers that take all that comes, and keep the end of it."""

    def __init__(self, streams: list[Stream]):
        self.selector = selectors.DefaultSelector()
        self.tails = {stream.socket: b"" for stream in streams}
        for stream in streams:
            self.selector.register(stream.socket, selectors.EVENT_READ)
        self.thread = start_thread(self.run)

    def run(self) -> None:
        buffer = bytearray(MIB)
        while self.selector.get_map():
            for key, _events in self.selector.select():
                size = key.fileobj.recv_into(buffer)  # type: ignore[union-attr]
                if size == 0:
                    self.selector.unregister(key.fileobj)
                self.tails[key.fileobj] = (self.tails[key.fileobj] + buffer[:size])[-TAIL:]  # type: ignore[index]


class Slow:
    """Reads at SLOW_RATE until it is let go."""

    def __init__(self, stream: Stream):
        self.stream = stream
        self.is_free = False
        self.pieces = [stream.rest]
        self.thread = start_thread(self.run)

    def run(self) -> None:
        started, size = time.monotonic(), 0
        while piece := self.stream.socket.recv(65536):
            self.pieces.append(piece)
            size += len(piece)
            while not self.is_free and size > SLOW_RATE * (time.monotonic() - started):
                time.sleep(0.001)


@long(also_small=True)
class SlowCase(Case):
    def publish(self, daemon: Daemon) -> None:
        connection = daemon.http()
        body = json.dumps([{"topic": "a.b", "data": json.loads(DATA)}] * BATCH).encode()
        for _ in range(PUBLISHED // len(DATA) // BATCH):
            status, answer = ask(connection, "POST", "/bus/b/events", body, Content_Type="application/json")
            self.assertEqual(status, 200, answer)
        connection.close()

    def check_told(self, events: list[dict], first_kept: int, last_id: int) -> int:
        """Each loss once and in its place, and none of what the ring still had. Returns the number of gaps."""
        expected = 1
        gaps = [event["data"] for event in events if event["type"] == "gap"]
        for event in events:
            if event["type"] == "gap":
                self.assertEqual(event["data"]["firstId"], expected)
                self.assertEqual(event["data"]["count"], event["data"]["lastId"] + 1 - expected)
                self.assertLess(event["data"]["lastId"], first_kept)
                expected = event["data"]["lastId"] + 1
            elif "id" in event:
                self.assertEqual(event["id"], expected)
                expected += 1
        self.assertEqual(expected, last_id + 1)
        return len(gaps)

    def test_one_slow_reader(self) -> None:
        daemon = self.run_daemon("--config=" + self.config(NO_RATES))
        client = self.client()
        client.create("b", ring_max_bytes=GLib.Variant("t", RING))
        streams = [self.stream(daemon, "b", root="bus") for _ in range(N_READERS)]
        client.publish("b")
        before = memory(daemon, "VmRSS")
        slow = Slow(streams[0])
        fast = Fast(streams[1:])
        self.publish(daemon)
        properties = client.list_buses()["b"]
        grown = memory(daemon, "VmHWM") - before
        slow.is_free = True
        last = b'"id":%d,' % properties["LastEventId"]
        wait_until(lambda: all(last in tail for tail in fast.tails.values()), "the last event at all fast readers")
        wait_until(lambda: last in slow.pieces[-1], "the last event at the slow reader")
        client.bus("b", "Close")
        slow.thread.join()
        print(f"# {grown / MIB:.1f} MiB")
        events = [json.loads(line) for line in re.findall(rb"data: (.*)\n", b"".join(slow.pieces))]
        n_gaps = self.check_told(events, properties["FirstEventId"], properties["LastEventId"] + 1)
        print(f"# {n_gaps} gaps")
        self.assertLess(grown, RING + 8 * MIB)


class FloodCase(Case):
    def test_memory_returns_when_a_flooded_bus_is_closed(self) -> None:
        if platform.libc_ver()[0] != "glibc":
            self.skipTest("only glibc has malloc_trim()")
        daemon = self.run_daemon("--config=" + self.config(NO_RATES))
        client = self.client()
        client.create("flood")
        client.create("desk")
        before = memory(daemon, "RssAnon")
        data = json.dumps("x" * 20_000)
        for _ in range(30):
            client.publish_many("flood", 40, data)
            # These events stay, so the heap cannot simply shrink at its end.
            client.publish("desk", data)
        self.assertGreater(memory(daemon, "RssAnon"), before + 16 * MIB)
        client.bus("flood", "Close")
        wait_until(lambda: memory(daemon, "RssAnon") < before + 12 * MIB, "the memory to return")


if __name__ == "__main__":
    main()
