#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What was accepted or read outlives each end of headwayd: on durable buses a crash too, on others a clean stop.

Environment: HEADWAYD: the program. HEADWAY_CRASHES: how often it ends (4). HEADWAY_LONG: if set, 100 readers and
up to 256 publishers.
"""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import random
import re
import socket
import sqlite3
import subprocess
import sys
import threading
import time
from collections.abc import Callable

sys.dont_write_bytecode = True
from daemon_harness import (  # noqa: E402
    NOBODY_THERE, PATIENCE, Case, Client, Daemon, GLib, Refused, Stream, ask, diagnose, main, read_text, start_thread, summary, wait_until)
from support import SEED, long, needs

CRASHES = int(os.environ.get("HEADWAY_CRASHES", "4"))
IS_LONG = "HEADWAY_LONG" in os.environ
LIFE_MAX = 0.15  # seconds from the ready line to the end
DURABLE = GLib.Variant("s", "durable")
LONG = json.dumps("x" * 200)
RING = GLib.Variant("u", 1_000_000)


class DurableCase(Case):
    def epoch(self, client: Client, bus: str = "orders") -> str:
        return client.list_buses()[bus]["Epoch"]

    def read_all(self, daemon: Daemon, bus: str = "orders", *headers: str) -> bytes:
        """The frames of all that is kept, as they are on the wire."""
        stream = self.stream(daemon, bus, "Last-Event-ID: 0", *headers)
        stream.decode()
        while b"event: replay_complete" not in stream.body:
            self.assertTrue(stream.read())
        stream.close()
        return stream.body.partition(b"event: replay_complete")[0]


class CutBodyTest(DurableCase):
    def send_300_lines_and_a_half(self, daemon: Daemon) -> socket.socket:
        self.client().create("orders", storage=DURABLE)
        sender = self.enterContext(socket.socket(socket.AF_UNIX))
        sender.settimeout(PATIENCE)
        sender.connect(daemon.socket)
        sender.sendall(b"POST /bus/orders/events HTTP/1.1\r\nHost: h\r\nContent-Type: application/x-ndjson\r\nContent-Length: 99999\r\n\r\n"
                       + b'{"topic":"t","data":1}\n' * 300 + b'{"topic"')
        return sender

    def test_a_body_that_ends_early_has_its_whole_lines_published(self) -> None:
        sender = self.send_300_lines_and_a_half(self.run_daemon())
        sender.shutdown(socket.SHUT_WR)
        self.assertRegex(sender.recv(4096), rb'(?s)^HTTP/1.1 400.*"line":301,"published":300,')

    def test_lines_of_a_client_that_has_left_wait_for_the_rate(self) -> None:
        self.send_300_lines_and_a_half(self.run_daemon("--config=" + self.config("principal-events-per-second=80\n"))).close()
        client = self.client()
        wait_until(lambda: client.list_buses()["orders"]["LastEventId"] == 300, "all lines")


class DurableTest(DurableCase):
    def test_a_crash_takes_no_event(self) -> None:
        daemon = self.run_daemon()
        client = self.client()
        client.create("orders", storage=DURABLE)
        self.assertEqual(client.list_buses()["orders"]["Storage"], "durable")
        for data in ('{"a": [1, "\\u00e9\\n"]}', '"zwei"', "3e400"):
            client.publish("orders", data, 'quoted."\\.topic')
        client.publish_many("orders", 40)
        epoch = self.epoch(client)
        before = self.read_all(daemon)
        daemon.close()

        daemon = self.run_daemon()
        self.assertEqual(self.epoch(client), epoch)
        self.assertEqual(self.read_all(daemon, "orders", f"X-Qwen-Event-Epoch: {epoch}"), before)
        # A reader with a cursor is told nothing, and new events follow.
        stream = self.stream(daemon, "orders", "Last-Event-ID: 41", f"X-Qwen-Event-Epoch: {epoch}")
        self.assertEqual(client.publish("orders"), 44)
        self.assertEqual(summary(stream.read_frames(4)), "#42 #43 rc(2) #44")

    def test_events_are_the_same_over_the_message_bus(self) -> None:
        daemon = self.run_daemon()
        client = self.client()
        client.create("orders", storage=DURABLE)
        options = {"type": GLib.Variant("s", "sold"), "meta": GLib.Variant("s", '{"a":1}')}
        client.bus("orders", "Publish", "(ssa{sv})", "shop.3", "[1]", options)
        client.publish("orders")
        before = client.bus("orders", "Fetch", "(tua{sv})", 0, 100, {})
        daemon.close()
        self.run_daemon()
        self.assertEqual(client.bus("orders", "Fetch", "(tua{sv})", 0, 100, {}), before)

    def test_a_clean_stop_takes_no_event(self) -> None:
        daemon = self.run_daemon()
        client = self.client()
        client.create("orders", storage=DURABLE)
        client.publish_many("orders", 5)
        before = self.epoch(client), self.read_all(daemon)
        self.assert_clean(daemon)
        daemon = self.run_daemon()
        self.assertEqual((self.epoch(client), self.read_all(daemon)), before)

    def test_a_start_that_fails_takes_no_event(self) -> None:
        daemon = self.run_daemon()
        client = self.client()
        client.create("chat")
        client.create("orders", storage=DURABLE)
        for bus in ("chat", "orders"):
            client.publish_many(bus, 5)
        before = [(self.epoch(client, bus), self.read_all(daemon, bus)) for bus in ("chat", "orders")]
        self.assert_clean(daemon)
        with socket.create_server(("127.0.0.1", 0)) as taken:
            address = f"127.0.0.1:{taken.getsockname()[1]}"
            self.assert_fails(self.start(f"--http-address={address}"), 1, address)
        daemon = self.run_daemon()
        self.assertEqual([(self.epoch(client, bus), self.read_all(daemon, bus)) for bus in ("chat", "orders")], before)

    def test_a_closed_bus_leaves_its_last_id_only(self) -> None:
        daemon = self.run_daemon()
        client = self.client()
        client.create("orders", storage=DURABLE)
        client.publish_many("orders", 5)
        client.bus("orders", "Close")
        wait_until(lambda: "orders" not in client.list_buses(), "the end of the bus")
        self.assert_clean(daemon)
        self.run_daemon()
        self.assertNotIn("orders", client.list_buses())
        client.create("orders", storage=DURABLE)
        # `session_closed` was the sixth.
        self.assertEqual(client.publish("orders"), 7)

    def test_readers_get_more_than_the_ring_holds(self) -> None:
        daemon = self.run_daemon()
        client = self.client()
        client.create("orders", storage=DURABLE, ring_size=GLib.Variant("u", 10))
        # Three pieces of what a reader gets at a time.
        for _ in range(3):
            client.publish_many("orders", 100, json.dumps("x" * 3000))
        self.assertEqual(client.list_buses()["orders"]["FirstEventId"], 1)
        self.assertEqual(self.read_all(daemon).count(b"\nid: "), 300)
        events = client.bus("orders", "Fetch", "(tua{sv})", 99, 3, {})[0]
        self.assertEqual([event[0] for event in events], [100, 101, 102])
        daemon.close()
        daemon = self.run_daemon()
        self.assertEqual(self.read_all(daemon).count(b"\nid: "), 300)

    @long(also_small=True)
    def test_a_bus_keeps_as_much_as_it_was_told(self) -> None:
        daemon = self.run_daemon()
        client = self.client()
        client.create("orders", storage=DURABLE, ring_size=GLib.Variant("u", 1), keep_bytes=GLib.Variant("t", 1 << 20))
        for _ in range(50):
            client.publish_many("orders", 100, LONG)
        first = client.list_buses()["orders"]["FirstEventId"]
        kept = self.read_all(daemon)
        self.assertGreater(first, 1)
        # The frames have a few bytes more than the envelopes.
        self.assertTrue(900_000 < len(kept) < 1_200_000, len(kept))
        self.assertTrue(kept.decode().split("\n\n")[2].startswith(f"id: {first}\n"), kept[:900])

    def test_buses_cannot_promise_more_than_there_is(self) -> None:
        config = self.config("store-max-bytes=uint64 4194304\n")
        self.run_daemon(f"--config={config}")
        client = self.client()
        mega = GLib.Variant("t", 1 << 20)
        self.assert_refused("InvalidOption", lambda: client.create("a", keep_bytes=mega))
        self.assert_refused("QuotaExceeded", lambda: client.create("a", storage=DURABLE, keep_bytes=GLib.Variant("t", 32 << 20)))
        for name in "abc":
            client.create(name, storage=DURABLE, keep_bytes=mega)
        self.assert_refused("QuotaExceeded", lambda: client.create("d", storage=DURABLE, keep_bytes=mega))

    @needs("sqlite3", "/etc/machine-id")
    def test_the_commands_of_the_document_work(self) -> None:
        """Runs the values and keys of docs/events.md, durable.md and the first part of backups.md, except that the test stops and starts headwayd."""
        state = ".local/state/headway/" + read_text("/etc/machine-id").strip()
        daemon = self.run_daemon(state=state)
        environment = {**os.environ, "HOME": self.folder, "DBUS_SESSION_BUS_ADDRESS": self.message_bus.address,
                       "PATH": ":".join([*(os.path.dirname(os.environ[name]) for name in ("HEADWAY", "HEADWAYD")), os.environ["PATH"]]),
                       "XDG_STATE_HOME": os.path.join(self.folder, ".local/state")}
        pages = "".join(read_text(os.path.join(os.path.dirname(__file__), "../../docs", name))
                        for name in ("events.md", "durable.md", "backups.md"))
        pages = pages[pages.index("## Retained values"):pages.index("## The system instance")]
        commands = "".join(re.findall(r"^```sh\n(.*?)^```$", pages, re.MULTILINE | re.DOTALL))
        output = ""
        for part in re.split(r"^systemctl --user (mask|unmask|start) .*headwayd\n", commands, flags=re.MULTILINE):
            if part == "mask":
                self.assert_clean(daemon)
            elif part == "start":
                daemon = self.run_daemon(state=state)
            elif part != "unmask":
                output += subprocess.run(["sh", "-ec", part], env=environment, cwd=self.folder, check=True, stdout=subprocess.PIPE, text=True).stdout
        self.assertEqual(len(re.findall(r'^1 .* sold .*\{"item": 7\}', output, re.MULTILINE)), 2, output)
        self.assertEqual(output.count("Blue in Green"), 2, output)
        self.assertRegex(output, r"oldest event 2.*\non the disk  1\d\d.bytes of 3.0.GiB, state ok\nstore limit  .*\nkept for     2592000 s")
        self.assertRegex(output, r"Blue in Green.*\n1\n1\n1\n")  # the value that expires, and twice the event with a key

    @long(also_small=True)
    def test_a_backup_is_whole_while_others_publish(self) -> None:
        self.run_daemon()
        client = self.client()
        client.create("orders", storage=DURABLE)
        client.publish_many("orders", 4000, LONG)
        is_over = threading.Event()

        def publish() -> None:
            other = Client(self.message_bus.address)
            while not is_over.is_set():
                other.publish_many("orders", 100, LONG)

        publisher = start_thread(publish)
        path = os.path.join(self.folder, "copy.db")
        subprocess.run([os.environ["HEADWAY"], f"--bus-address={self.message_bus.address}", "backup", path], check=True)
        is_over.set()
        publisher.join(PATIENCE)
        with sqlite3.connect(path) as copy:
            self.assertEqual(copy.execute("PRAGMA integrity_check").fetchone(), ("ok",))
            last, count = copy.execute("SELECT max (last), sum (count) FROM commits").fetchone()
        self.assertGreaterEqual(last, 4000)
        self.assertEqual(last, count)

    def test_damage_costs_the_damaged_events_only(self) -> None:
        daemon = self.run_daemon()
        client = self.client()
        client.create("orders", storage=DURABLE, ring_size=GLib.Variant("u", 1))
        for _ in range(9):
            # An event of this size keeps its own row.
            client.publish("orders", json.dumps("x" * 3000))
        self.assert_clean(daemon)
        with contextlib.closing(sqlite3.connect(os.path.join(self.folder, "state", "headway.db"))) as file, file:
            file.execute("UPDATE commits SET time = time + 1 WHERE last IN (4, 5)")
        daemon = self.run_daemon()
        for _ in range(2):
            stream = self.stream(daemon, "orders", "Last-Event-ID: 0", root="bus")
            while b"replay_complete" not in stream.body:
                self.assertTrue(stream.read())
            found = re.findall(r'^id: (\d+)|"reason":"(\w+)"', stream.body.decode(), re.MULTILINE)
            self.assertEqual(" ".join(map("".join, found)), "1 2 3 damaged 5 6 7 8 9 9")
        self.assertEqual(re.findall("stored events .* are damaged", daemon.errors()), ['stored events 4 to 5 of bus "orders" are damaged'])

    def test_a_publish_with_a_key_counts_once(self) -> None:
        daemon = self.run_daemon()
        client = self.client()
        headway = [os.environ["HEADWAY"], f"--bus-address={self.message_bus.address}", "pub", "orders", "sold"]
        client.create("orders", storage=DURABLE)
        key = {"key": GLib.Variant("s", "order/1")}
        self.assertEqual(client.bus("orders", "Publish", "(ssa{sv})", "sold", "7", key)[0], 1)
        daemon.close()
        daemon = self.run_daemon()
        self.assertEqual(client.bus("orders", "Publish", "(ssa{sv})", "sold", "7", key), (1, {"duplicate": True}))
        self.assert_refused("KeyReused", client.bus, "orders", "Publish", "(ssa{sv})", "sold", "8", key)
        self.assertEqual(client.bus("orders", "PublishMany", "(a(ssa{sv})a{sv})", [("a", "1", {})] * 3, {"key": GLib.Variant("s", "many")})[0], 2)
        for expected in ({"id": 5}, {"id": 5, "duplicate": True}):
            answer = ask(daemon.http(), "POST", "/bus/orders/events", {"topic": "sold", "data": 1}, Idempotency_Key="http-1")
            self.assertEqual(answer, (200, expected))
        self.assertEqual(ask(daemon.http(), "POST", "/bus/orders/events", {"topic": "sold", "data": 2}, Idempotency_Key="http-1")[0], 422)
        for _ in range(2):
            self.assertEqual(subprocess.run([*headway, "9", "--key=shell"], check=True, stdout=subprocess.PIPE).stdout, b"6\n")

    def test_the_file_is_private(self) -> None:
        self.run_daemon()
        self.client().create("orders", storage=DURABLE)
        self.client().publish("orders")
        state = os.path.join(self.folder, "state")
        modes = {name: os.stat(os.path.join(state, name)).st_mode & 0o777 for name in os.listdir(state) if name.startswith("headway.db")}
        self.assertEqual(set(modes.values()), {0o600}, modes)


class Publisher:
    """A thread that publishes one event after the other, and repeats each until it has an answer."""

    def __init__(self, test: EndsTest, number: int):
        self.test = test
        self.number = number
        self.count = 0
        self.accepted: dict[int, str] = {}
        self.client = Client(test.message_bus.address)
        self.thread = start_thread(self.run)

    def run(self) -> None:
        while self.test.is_there.wait() and not self.test.is_over.is_set():
            payload = f"{self.number}:{self.count}"
            options = {"key": GLib.Variant("s", payload)}
            try:
                self.accepted[self.client.bus("orders", "Publish", "(ssa{sv})", "a.b", json.dumps(payload), options)[0]] = payload
                self.count += 1
            except Refused as refused:
                if refused.name not in NOBODY_THERE and refused.word != "Unavailable":
                    self.test.complaints.append(str(refused))
            self.test.pause()


@long(also_small=True)
class EndsTest(DurableCase):
    def pause(self) -> None:
        """Publishers in memory would outrun the readers, who share one interpreter."""
        time.sleep(self.pause_seconds)

    def follow(self) -> None:
        """Reads as a browser does: behind each restart with its position, until the last event."""
        last_id = 0
        while True:
            self.is_there.wait()
            self.pause()
            with contextlib.suppress(ConnectionError, FileNotFoundError), contextlib.closing(
                    Stream.over_unix(self.socket, "orders", f"Last-Event-ID: {last_id}@{self.first_epoch}", root="bus")) as stream:
                for frame in stream.follow() if "chunked" in stream.header else ():
                    if frame.get("id") == last_id + 1:
                        last_id += 1
                        if self.got.setdefault(last_id, frame) != frame:
                            self.complaints.append(f"two readers differ in {frame}")
                    elif frame["type"] not in ("replay_complete", "closed"):
                        self.complaints.append(f"after {last_id}: {frame}")
                    if frame["data"] == "last":
                        return

    def check_ends(self, storage: str, restart: Callable[[Daemon], Daemon], n_publishers: int, n_readers: int = 2) -> None:
        """Ends headwayd at random moments, while programs publish and others read."""
        self.is_there = threading.Event()
        self.is_over = threading.Event()
        self.complaints: list[str] = []
        self.got: dict[int, dict] = {}
        self.pause_seconds = 0.02 if storage == "memory" else 0
        moments = random.Random(SEED)
        client = self.client()
        daemon = self.run_daemon()
        self.socket = daemon.socket
        client.create("orders", storage=GLib.Variant("s", storage), ring_size=RING, max_subscribers=GLib.Variant("u", 200))
        self.first_epoch = self.epoch(client)
        publishers = [Publisher(self, number) for number in range(n_publishers)]
        readers = [start_thread(self.follow) for _ in range(n_readers)]
        for _ in range(CRASHES):
            count = sum(publisher.count for publisher in publishers)
            self.is_there.set()
            wait_until(lambda: sum(publisher.count for publisher in publishers) > count, "a publish")
            time.sleep(moments.uniform(0, LIFE_MAX))
            daemon = restart(daemon)
        self.is_there.set()
        self.is_over.set()
        for publisher in publishers:
            publisher.thread.join(PATIENCE)
        self.assertEqual(self.epoch(client), self.first_epoch)
        client.publish("orders", '"last"')
        for reader in readers:
            reader.join(PATIENCE)
            self.assertFalse(reader.is_alive())
        self.check_events(daemon, publishers)

    def check_events(self, daemon: Daemon, publishers: list[Publisher]) -> None:
        lines = [line[6:] for line in self.read_all(daemon).decode().split("\n") if line.startswith("data: ")]
        events = [json.loads(line) for line in lines]
        kept = {event["id"]: event["data"] for event in events}
        accepted = {number: payload for publisher in publishers for number, payload in publisher.accepted.items()}
        diagnose(f"seed {SEED}: {CRASHES} ends, {len(accepted)} events accepted, {len(kept)} kept, {len(self.got)} read before")
        self.assertEqual(self.complaints, [])
        self.assertEqual([event["id"] for event in events], list(range(1, len(events) + 1)))
        self.assertEqual({number: kept.get(number) for number in accepted}, accepted)
        self.assertEqual(dict(enumerate(events, 1)), self.got)
        # Each is there once, however often it was published. Only the last one of a thread may have no answer.
        self.assertEqual(len(set(kept.values())), len(kept))
        self.assertLessEqual(len(kept) - len(accepted), len(publishers) + 1)
        self.assertGreaterEqual(len(accepted), CRASHES)

    def crash(self, daemon: Daemon) -> Daemon:
        daemon.kill()
        self.is_there.clear()
        daemon.close()
        return self.run_daemon()

    def stop_cleanly(self, daemon: Daemon) -> Daemon:
        """By --replace; every tenth time by SIGTERM and an idle exit, else every second time by SIGTERM."""
        turn = next(self.turns)
        if turn % 2 == 1:
            successor = self.run_daemon("--replace")
            self.assertEqual(daemon.wait(), 0)
            return successor
        daemon.process.terminate()
        self.is_there.clear()
        self.assertEqual(daemon.wait(), 0)
        if turn % 10 == 0:
            self.assertEqual(self.run_daemon("--idle-exit=1", "--no-http").wait(), 0)
        return self.run_daemon()

    def test_a_crash_takes_nothing_from_one_publisher(self) -> None:
        self.check_ends("durable", self.crash, 1)

    def test_a_crash_takes_nothing_from_16_publishers(self) -> None:
        self.check_ends("durable", self.crash, 16)

    if IS_LONG:
        def test_a_crash_takes_nothing_from_256_publishers(self) -> None:
            self.check_ends("durable", self.crash, 256)

    def test_a_clean_stop_takes_nothing_from_a_bus_in_memory(self) -> None:
        self.turns = itertools.count()
        self.check_ends("memory", self.stop_cleanly, 4, 100 if IS_LONG else 4)


if __name__ == "__main__":
    main()
