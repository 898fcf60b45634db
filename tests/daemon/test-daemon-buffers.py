#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The buffers behind requests and calls that wait, judged by the resident memory of headwayd."""

from __future__ import annotations

import fcntl
import json
import re
import select
import selectors
import signal
import socket
import sys
import termios
import time
from typing import Any

sys.dont_write_bytecode = True
from daemon_harness import (  # noqa: E402
    BUS,
    NAME,
    NO_RATES,
    PATIENCE,
    Case,
    GLib,
    Refused,
    ask,
    main,
    path_of_bus,
    read_text,
    wait_until,
)
from support import MessageBus

MIB = 1024 * 1024
RETAINED = {"retain": GLib.Variant("b", True)}
NDJSON = "Content-Type: application/x-ndjson\r\nContent-Length: 9000000\r\n"


class BuffersCase(Case):
    def start_message_bus(self) -> MessageBus:
        return MessageBus(self.folder, "session")

    def begin(self, settings: str = NO_RATES) -> None:
        self.daemon = self.run_daemon("--config=" + self.config(settings))
        self.root = self.client()
        self.root.create("b")
        self.http = self.daemon.http()
        self.addCleanup(self.http.close)
        self.token = self.ask(
            "POST", "/tokens", {"name": "app", "rights": "publish,subscribe,work,manage b"}
        )["token"]
        self.before = self.memory()

    def ask(self, method: str, path: str, body: Any = None) -> Any:
        status, answer = ask(self.http, method, path, body)
        self.assertLess(status, 300, answer)
        return answer

    def memory(self, key: str = "RssAnon") -> int:
        return (
            int(read_text(f"/proc/{self.daemon.pid}/status").split(key + ":")[1].split()[0]) * 1024
        )

    def assert_grown_below(self, size: int) -> None:
        self.ask("GET", "/health")
        self.assertLess(self.memory() - self.before, size)

    def connect(self) -> socket.socket:
        end = self.enterContext(socket.socket(socket.AF_UNIX))
        end.connect(self.daemon.socket)
        end.settimeout(PATIENCE)
        return end

    def head(self, target: str, headers: str = "") -> bytes:
        return f"{target} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {self.token}\r\n{headers}\r\n".encode()

    def send(self, target: str, headers: str, body: bytes) -> socket.socket:
        end = self.connect()
        end.sendall(self.head(target, headers) + body)
        return end

    def open_publisher(self) -> socket.socket:
        arguments = GLib.Variant("(sa{sv})", ("ndjson", {}))
        _, fds = self.root.connection.call_with_unix_fd_list_sync(
            NAME, path_of_bus("b"), BUS, "OpenPublisher", arguments, None, 0, -1, None, None
        )
        end = self.enterContext(socket.socket(fileno=fds.get(0)))
        end.settimeout(PATIENCE)
        return end

    def test_the_paths_of_handlers_count(self) -> None:
        self.begin("memory-max-bytes=16M\n")
        accepted = 0
        for number in range(60):
            try:
                self.root.bus(
                    "b", "RegisterHandler", "(asoa{sv})", [], f"/h{number}" + "x" * 500_000, {}
                )
                accepted += 1
            except Refused as refused:
                self.assertIn("memory-max-bytes", refused.message)
        self.assert_grown_below(22 * MIB)
        self.assertGreater(accepted, 8)
        self.root.bus("b", "RegisterHandler", "(asoa{sv})", [], "/short", {})

    def test_a_call_that_waits_does_not_keep_its_message(self) -> None:
        self.begin()
        self.client().hold_events("b", "pre")
        arguments = GLib.Variant("(ssa{sv})", ("t", json.dumps("x" * 500_000), {}))
        for _ in range(32):
            self.root.connection.call(
                NAME,
                path_of_bus("b"),
                BUS,
                "Publish",
                arguments,
                None,
                0,
                -1,
                None,
                lambda *_: None,
            )
            self.root.metrics()
        self.assertGreater(self.memory() - self.before, 14 * MIB)
        self.assert_grown_below(24 * MIB)

    def test_publishes_behind_a_handler_take_at_most_half_of_the_memory(self) -> None:
        self.begin("memory-max-bytes=16M\n" + NO_RATES)
        self.client().hold_events("b", "pre")
        body = json.dumps("x" * 500_000)
        arguments = GLib.Variant("(ssa{sv})", ("t", body, {}))
        for _ in range(16):
            self.root.connection.call(
                NAME,
                path_of_bus("b"),
                BUS,
                "Publish",
                arguments,
                None,
                0,
                -1,
                None,
                lambda *_: None,
            )
        refused = self.assert_refused("Unavailable", self.root.publish, "b", body)
        self.assertIn("memory-max-bytes", refused.message)

    def test_one_waiting_byte_does_not_keep_the_buffer_of_a_long_line(self) -> None:
        self.begin()
        for _ in range(40):
            self.send(
                "POST /bus/b/events", NDJSON, b'{"topic":"t","data":1' + b" " * 1_000_000 + b"}\n{"
            )
        wait_until(lambda: self.root.get(path_of_bus("b"), BUS, "LastEventId") == 40, "all lines")
        wait_until(lambda: self.memory() - self.before < 10 * MIB, "the buffers to shrink")

    def test_lines_that_wait_for_the_rate_take_at_most_half_of_the_memory(self) -> None:
        self.begin("memory-max-bytes=16M\nprincipal-bytes-per-second=1M\n")
        line = json.dumps({"topic": "t", "data": "x" * 1_000_000}).encode() + b"\n"
        ends = [self.open_publisher() for _ in range(50)]
        for end in ends:
            end.sendall(line)
        self.assert_grown_below(24 * MIB)
        answered = select.select(ends, [], [], PATIENCE)[0]
        refused = {end for end in answered if b"rate_limited" in end.recv(4096)}
        self.assertGreater(len(refused), 10)
        self.assertFalse(refused & set(ends[:5]))

    def test_a_query_with_many_parameters_stays_small(self) -> None:
        self.begin()
        for _ in range(100):
            end = self.send(
                "POST /session/b/events?a" + "&a" * 7500,
                "Content-Type: application/json\r\nContent-Length: 9\r\nExpect: 100-continue\r\n",
                b"",
            )
            self.assertIn(b" 100 ", end.recv(100))
        self.assert_grown_below(12 * MIB)

    def test_jobs_are_not_handed_to_a_caller_that_leaves_its_answers_unread(self) -> None:
        self.begin()
        group = "/bus/b/groups/g"
        self.ask("PUT", group, {})
        self.root.publish("b", json.dumps("x" * 1_000_000))
        for _ in range(120):
            start = self.send(f"POST {group}/take", "Content-Length: 0\r\n", b"").recv(1000)
            self.assertIn(b" 200 ", start)
            if found := re.search(rb'"receipt":"([^"]+)"', start):
                self.ask(
                    "POST", group + "/nack", {"receipts": [found[1].decode()], "release": True}
                )
        self.assert_grown_below(80 * MIB)
        self.assertIn(b'"jobs":[]', start)
        self.assertEqual([job["attempt"] for job in self.ask("POST", group + "/take")["jobs"]], [1])

    def ask_for_pages(self, count: int) -> list[socket.socket]:
        """All requests arrive together, each for a page of nearly 1 MiB."""
        self.begin()
        self.root.publish_many("b", 2000, json.dumps("x" * 400))
        ends = [self.send("GET /health", "", b"") for _ in range(count)]
        for end in ends:
            end.recv(1000)
        self.before = self.memory("VmHWM")
        self.daemon.kill(signal.SIGSTOP)
        for end in ends:
            end.sendall(self.head("GET /bus/b/log?limit=2000", "Connection: close\r\n"))
        self.daemon.kill(signal.SIGCONT)
        return ends

    def test_pages_that_are_being_filled_count_as_unread_answers(self) -> None:
        began = time.monotonic()
        ends = self.ask_for_pages(300)
        self.assertEqual({end.recv(12)[9:] for end in ends}, {b"200", b"503"})
        self.assertGreater(time.monotonic() - began, 10)
        self.assertLess(self.memory("VmHWM") - self.before, 220 * MIB)

    def test_the_pages_of_a_crowd_that_reads_wait_for_each_other(self) -> None:
        selector = self.enterContext(selectors.DefaultSelector())
        answers = []
        for end in self.ask_for_pages(200):
            selector.register(end, selectors.EVENT_READ, bytearray())
        while selector.get_map():
            self.assertTrue(ready := selector.select(PATIENCE))
            for key, _ in ready:
                key.data.extend(data := key.fileobj.recv(MIB))
                if not data:
                    answers.append((bytes(key.data[9:12]), len(key.data)))
                    selector.unregister(key.fileobj)
        self.assertEqual(set(answers), {(b"200", max(answers)[1])})
        self.assertGreater(answers[0][1], 900_000)

    def fill_unread_quota(self, count: int) -> None:
        """The 68th of these answers uses the quota up."""
        self.begin()
        self.root.publish_many("b", 2000, json.dumps("x" * 400))
        self.root.bus("b", "Publish", "(ssa{sv})", "v", json.dumps("x" * 1_000_000), RETAINED)
        for _ in range(count):
            self.assertIn(b" 200 ", self.send("GET /bus/b/values", "", b"").recv(100))

    def assert_answered_first(self, target: str, status: bytes) -> None:
        """Such a request does not wait for room, so it is answered before one that waits 9 s."""
        clock = self.send("GET /bus/b/log?topic=none&wait=9", "", b"")
        self.assertIn(status, self.send(target, "", b"").recv(100))
        self.assertEqual(select.select([clock], [], [], 0)[0], [])

    def test_a_page_that_fits_does_not_wait(self) -> None:
        self.fill_unread_quota(67)
        self.assert_answered_first("GET /bus/b/log?limit=100", b" 200 ")

    def test_a_small_page_does_not_wait_for_a_full_quota(self) -> None:
        self.fill_unread_quota(68)
        self.assert_answered_first("GET /bus/b/values", b" 503 ")
        self.assert_answered_first("GET /bus/b/log?limit=20", b" 200 ")

    def test_a_poll_without_room_says_that_there_is_more(self) -> None:
        self.fill_unread_quota(68)
        end = self.send("GET /bus/b/log?after=2001&wait=60", "", b"")
        # headwayd serves connections in any order. If the event came first, the request would be
        # one for a page, which waits for room and then gets 503.
        wait_until(lambda: fcntl.ioctl(end, termios.TIOCOUTQ, bytes(4)) == bytes(4), "the reading")
        self.assert_answered_first("GET /health", b" 200 ")
        self.root.publish("b", json.dumps("x" * 20_000))
        # This ends the poll, as its time would.
        end.shutdown(socket.SHUT_WR)
        self.assertRegex(end.recv(1000), rb'"events":\[\],.*"more":true')

    def test_a_stop_ends_the_wait_for_room(self) -> None:
        self.fill_unread_quota(68)
        end = self.send("GET /bus/b/log", "", b"")
        self.assert_answered_first("GET /health", b" 200 ")
        self.daemon.kill(signal.SIGTERM)
        # Otherwise headwayd would close the connection after 5 s, without an answer.
        self.assertIn(b" 503 ", end.recv(100))

    def test_the_totals_have_the_memory_of_the_metrics(self) -> None:
        self.begin("memory-max-bytes=64M\n")
        self.root.publish_many("b", 10, json.dumps("x" * 500_000))
        stream = self.stream(self.daemon, "headway", root="bus", query="?topic=totals")
        totals = next(frame["data"] for frame in stream.follow() if frame.get("topic") == "totals")
        metrics = self.root.metrics()
        counted = sum(metrics[key] for key in metrics if key[0] == "headway_memory_bytes")
        self.assertGreater(counted, 5_000_000)
        # The reports themselves have been added since.
        self.assertAlmostEqual(totals["memoryBytes"], counted, delta=50_000)
        self.assertEqual(totals["memoryMaxBytes"], 64 * MIB)


if __name__ == "__main__":
    main()
