#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""No caller takes it all (docs/access.md): connections, buses, readers, memory, descriptors."""

from __future__ import annotations

import collections
import contextlib
import itertools
import json
import select
import socket
import sys
import time

sys.dont_write_bytecode = True
from access_case import IS_LONG, as_user, bearer, next_event  # noqa: E402
from daemon_harness import NO_RATES, PATIENCE, SUBSCRIPTION, BUS, NAME, Client, GLib, Refused, ask, diagnose, main, path_of_bus, read_text, wait_until  # noqa: E402
from shares_case import MIB, OPEN, ROUTED, SharesCase, text_of
from support import long


@long(also_small=True)
class ShareTest(SharesCase):
    def test_silent_connections_shut_nobody_out(self) -> None:
        self.run_system(settings="" if IS_LONG else "http-max-connections=64\n")
        stream = self.get("/bus/own/events", **bearer(self.token("t", "subscribe own")))
        strangers = collections.deque(self.connect() for _ in range(5000 if IS_LONG else 200))
        with self.owner_at_work() as goes_on:
            while IS_LONG and goes_on():
                strangers.popleft().close()
                strangers.append(self.connect())
                time.sleep(0.001)
        self.assertEqual(next_event(stream)["id"], 1)

    def test_users_without_a_right_have_no_share_of_connections(self) -> None:
        self.run_system("uid:3 subscribe a", settings="http-max-connections=8\n")
        for user in (1, 2) * 8:
            self.unix_of(user)
        self.assertEqual([ask(self.unix_of(3), "GET", "/bus")[0], ask(self.unix_of(4), "GET", "/bus", **bearer(self.token("t", "subscribe a")))[0]], [200, 200])

    def test_a_user_gets_half_and_the_last_eighth_is_the_owners(self) -> None:
        most = 1024 if IS_LONG else 32
        self.run_system(OPEN, settings=f"max-buses={most}\nhttp-max-connections={most}\nmax-subscribers=64\n")
        clients = {user: self.client_of(user) for user in (1, 2, 3)}

        def connect(user: int) -> None:
            connection = self.daemon.http()
            self.addCleanup(connection.close)
            with as_user(user):
                status, answer = ask(connection, "GET", "/bus/u1.0")
            if status != 200:
                raise Refused(answer["code"], answer["error"])

        with self.owner_at_work():
            for take, word, setting, counts in (
                    (lambda user, number: clients[user].create(f"u{user}.{number}"), "QuotaExceeded", "max-buses", [most // 2, most * 3 // 8 - 1, 0]),
                    (lambda user, _: clients[user].subscribe("u1.0"), "SubscriberLimit", "max-subscribers", [32, 24, 0]),
                    (lambda user, _: connect(user), "quota_exceeded", "http-max-connections", [most // 2, most * 3 // 8, 0])):
                self.assertEqual([self.take_all(lambda number: take(user, number), word, setting) for user in clients], counts)  # noqa: B023
            self.root.create("roots")
            self.root.subscribe("u1.0")
            connect(0)

    def test_buses_count_for_who_made_them_by_publishing_after_a_restart_too(self) -> None:
        for left in (4, 0):
            self.run_system("everyone publish *", settings="max-buses=8\n")
            user = self.client_of(1)
            self.assertEqual(self.take_all(lambda number: user.manager("GetBus", "(s)", f"b{left}.{number}"), "QuotaExceeded", "max-buses"), left)  # noqa: B023
            self.assert_refused("NotAuthorized", user.subscribe, "b4.0")
            self.client_of(2).manager("GetBus", "(s)", f"other{left}")
            self.assert_clean(self.daemon)

    def test_tokens_do_not_multiply_the_share_of_a_user(self) -> None:
        self.run_system(OPEN, settings="max-buses=8\n")
        user = self.client_of(1)
        self.assertEqual([self.post(self.token(f"t{number}", "publish u*", maker=user), f"u{number}") for number in range(5)], [200] * 4 + [429])

    def test_each_token_of_the_owner_has_its_share_of_connections(self) -> None:
        self.run_system(settings="http-max-connections=8\n")
        first, second = (bearer(self.token(name, "subscribe a")) for name in "ab")
        self.assertEqual([self.get("/bus", **headers).status for headers in [first] * 5 + [second]], [200] * 4 + [429, 200])
        self.assert_closed(self.get("/bus/a/events", **first), "limit")

    def test_a_user_gets_half_of_the_room_on_the_disk(self) -> None:
        self.run_system(OPEN, settings=f"store-max-bytes={256 * MIB}\nstorage='durable'\n")
        user = self.client_of(1)
        reserved = {"keep_bytes": GLib.Variant("t", 32 * MIB)}
        self.assertEqual(self.take_all(lambda number: user.create(f"u{number}", **reserved), "QuotaExceeded", "store-max-bytes"), 3)
        self.client_of(2).create("uother", **reserved)

    def test_a_refusal_is_logged_and_its_limit_can_be_raised(self) -> None:
        self.run_system()
        self.root.create("b", max_subscribers=GLib.Variant("u", 1))
        self.root.subscribe("b")
        self.assert_refused("SubscriberLimit", self.root.subscribe, "b")
        self.root.bus("b", "SetStorage", "(a{sv})", {"max-subscribers": GLib.Variant("u", 1000)})
        self.assertEqual(self.take_all(lambda _: self.root.subscribe("b"), "QuotaExceeded", "per connection"), 255)
        wait_until(lambda: all(text in self.daemon.errors() for text in ("max-subscribers", "256 subscriptions")), "both refusals")

    def test_unfinished_lines_on_sockets_count_as_bodies(self) -> None:
        self.run_system(OPEN)
        user = self.client_of(1)
        user.create("u")
        peers = []
        for _ in range(17):
            _, fds = user.connection.call_with_unix_fd_list_sync(NAME, path_of_bus("u"), BUS, "OpenPublisher", GLib.Variant("(sa{sv})", ("ndjson", {})), None, 0, -1, None, None)
            peers.append(self.enterContext(socket.socket(fileno=fds.get(0))))
            with contextlib.suppress(ConnectionError):
                peers[-1].sendall(b"x" * (MIB - 1))
        ended = select.select(peers, [], [], PATIENCE)[0]
        self.assertTrue(ended, "no socket has ended")
        self.assert_shortage(ended[0])

    def assert_shortage(self, peer: socket.socket) -> None:
        peer.settimeout(PATIENCE)
        with peer.makefile() as replies:
            refusal = next((reply for reply in map(json.loads, replies) if "error" in reply), {})
        self.assertEqual((refusal.get("code"), refusal.get("lastLine")), ("unavailable", refusal.get("line")))
        self.assertIn("being received at once", refusal["error"])

    def test_a_lack_of_room_for_waiting_lines_is_not_called_a_stop(self) -> None:
        self.run_system(OPEN, settings="principal-events-per-second=1\n")
        user = self.client_of(1)
        user.create("u")

        def open_publisher(text: bytes) -> socket.socket:
            _, fds = user.connection.call_with_unix_fd_list_sync(NAME, path_of_bus("u"), BUS, "OpenPublisher", GLib.Variant("(sa{sv})", ("ndjson", {})), None, 0, -1, None, None)
            peer = self.enterContext(socket.socket(fileno=fds.get(0)))
            peer.sendall(text)
            return peer

        for _ in range(16):
            open_publisher(b"x" * (MIB - 1))
        wait_until(lambda: self.root.metrics()["headway_memory_bytes", ("kind", "bodies")] == 16 * (MIB - 1), "the lines")
        self.assert_shortage(open_publisher(b'{"topic":"t","data":1}\n' * 100))

    def test_options_do_not_raise_the_settings(self) -> None:
        self.run_system(OPEN, "uid:2 manage *")
        huge = GLib.Variant("t", 10**15)
        for call in (lambda client: client.create("u", ring_max_bytes=huge), lambda client: client.bus("u", "Subscribe", "(asa{sv})", [], {**ROUTED, "budget-bytes": huge})):
            self.assert_refused("InvalidOption", call, self.client_of(1))
            call(self.client_of(2))

    def test_64_descriptors_stay_free(self) -> None:
        self.run_system(OPEN, settings=NO_RATES, wrapper=["prlimit", "--nofile=256"])
        users, kept = [self.client_of(user) for user in (1, 2)], []

        def open_socket(user: Client, number: int) -> None:
            user.manager("GetBus", "(s)", f"u{number}")
            target = (user.subscribe(f"u{number}"), SUBSCRIPTION, "OpenStream") if number % 2 else (path_of_bus(f"u{number}"), BUS, "OpenPublisher")
            try:
                kept.append(user.connection.call_with_unix_fd_list_sync(NAME, *target, GLib.Variant("(sa{sv})", ("ndjson", {})), None, 0, -1, None, None))
            except GLib.Error as error:
                raise Refused(error.message.split(":")[1], error.message) from None

        self.assertEqual([self.take_all(lambda number: open_socket(user, number), "QuotaExceeded", "LimitNOFILE") for user in users], [80, 60])  # noqa: B023
        for _ in range(300):
            self.connect()
        with self.owner_at_work():
            # A first block of ids has 10 000.
            self.root.create("fresh")
            for _ in range(3):
                self.assertEqual(self.ask("POST", "/bus/fresh/events", [{"topic": "a", "data": 1}] * 4000, **bearer(self.own_token()))[0], 200)
            self.assertLessEqual(self.descriptors(), 256 - 64)
        kept.clear()

    def test_a_user_has_a_quarter_of_the_room_for_bodies(self) -> None:
        self.run_system()
        token = self.token("t", "publish a")
        slow = self.enterContext(contextlib.closing(self.tcp()))
        slow.request("POST", "/bus/a/events", b" " * (16 * MIB - 1), {"Content-Type": "application/json", "Content-Length": str(16 * MIB), **bearer(token)})
        wait_until(lambda: self.root.metrics()["headway_memory_bytes", ("kind", "bodies")] == 16 * MIB - 1, "the body")
        self.assertEqual([self.post(token, "a"), self.post(self.token("other", "publish a"), "a")], [503, 200])


@long(also_small=True)
class MemoryTest(SharesCase):
    def start_with_a_small_user(self, limit: int) -> None:
        self.limit = limit
        self.run_system(OPEN, settings=f"{NO_RATES}memory-max-bytes={limit}\nvalues-max-bytes={4 * MIB}\nwriter-idle-timeout-ms=0\n")
        self.small, self.large = self.client_of(1), self.client_of(2)
        self.small.create("usmall")
        for _ in range(8):
            self.small.publish_many("usmall", 8, text_of(4096))

    def assert_only_the_large_user_paid(self) -> None:
        self.assertEqual(self.root.list_buses()["usmall"]["FirstEventId"], 1)
        self.assertLessEqual(self.total("headway_memory_bytes"), self.limit)
        diagnose(f"at most {self.status_bytes('VmHWM') // MIB} MiB were resident, memory-max-bytes is {self.limit // MIB} MiB")
        if "libasan" not in read_text(f"/proc/{self.daemon.pid}/maps"):
            self.assertLess(self.status_bytes("VmHWM"), self.limit + 64 * MIB)

    def test_the_user_with_most_loses_his_oldest_events(self) -> None:
        self.start_with_a_small_user((512 if IS_LONG else 8) * MIB)
        reader, connection = self.large.subscribe("u0"), self.unix_of(2)
        # Small events leave holes in memory that large ones cannot use.
        phases = ((100, 500), (4000, 750), (500_000, 750)) if IS_LONG else ((100, 1), (100_000, 80))
        buses = itertools.cycle(range(64))
        with self.owner_at_work():
            for size, megabytes in phases:
                body = json.dumps([{"topic": "a", "data": "x" * size}] * max(1, 100_000 // size)).encode()
                for _ in range(megabytes * 1_000_000 // max(size, 100_000)):
                    self.assertEqual(ask(connection, "POST", f"/bus/u{next(buses)}/events", body, Content_Type="application/json")[0], 200)
            self.assertEqual(self.large.receive(reader, 0)[0][2], "gap")
        self.assert_only_the_large_user_paid()
        self.assertGreater(self.total("headway_memory_shed_bytes_total"), self.limit)
        self.assertIn("memory_shed by user 2", self.daemon.errors())

    def test_a_user_who_holds_memory_in_queues_loses_these(self) -> None:
        self.start_with_a_small_user(4 * MIB)
        self.large.create("u", ring_size=GLib.Variant("u", 1))
        readers = [self.large.bus("u", "Subscribe", "(asa{sv})", [f"t{number}"], ROUTED)[0] for number in range(16)]
        for number in range(16):
            self.large.publish("u", text_of(MIB // 2), f"t{number}")
        self.assert_only_the_large_user_paid()
        self.assertIn('{"reason":"limit"}', [self.large.receive(reader, 0)[0][5][:20] for reader in readers])

    def test_a_user_who_holds_memory_at_handlers_loses_these(self) -> None:
        self.start_with_a_small_user(4 * MIB)
        self.large.create("u", ring_size=GLib.Variant("u", 1))
        self.large.hold_events("u", "post")
        for number in range(16):
            self.large.bus("u", "RegisterHandler", "(asoa{sv})", [f"t{number}"], "/handler", {"timeout-ms": GLib.Variant("u", 60_000)})
            for data in ("1", text_of(MIB // 2)):
                self.root.publish("u", data, f"t{number}")
        self.assert_only_the_large_user_paid()
        self.assertLess(self.total("headway_handlers"), 17)

    def test_an_emptied_ring_is_a_gap_unless_the_disk_has_the_events(self) -> None:
        self.run_system(settings="memory-max-bytes=1\n")
        for storage, first in (("memory", "gap"), ("durable", "message")):
            self.root.create(storage, storage=GLib.Variant("s", storage))
            self.root.publish_many(storage, 3)
            self.assertEqual(self.total("headway_ring_events"), 0)
            self.assertEqual([next_event(self.get(f"/bus/{storage}/events?after={after}", self.daemon.http()))["type"] for after in (1, 3)], [first, "replay_complete"])

    def test_an_event_in_many_queues_counts_once(self) -> None:
        self.start_with_a_small_user(4 * MIB)
        self.large.create("u", ring_size=GLib.Variant("u", 1))
        for _ in range(32):
            self.large.bus("u", "Subscribe", "(asa{sv})", [], ROUTED)
        self.large.publish_many("u", 3, text_of(MIB // 4))
        self.assertAlmostEqual(self.root.metrics()["headway_memory_bytes", ("kind", "queues")] / MIB, 0.5, delta=0.1)
        self.assertEqual(self.total("headway_memory_shed_bytes_total"), 0)

    def test_values_and_snapshots_are_refused_beyond_a_share(self) -> None:
        self.start_with_a_small_user(4 * MIB)
        self.large.create("u")

        def retain(client: Client, bus: str, number: int, data: str = text_of(MIB // 8)) -> None:
            client.bus(bus, "Publish", "(ssa{sv})", f"t{number}", data, {"retain": GLib.Variant("b", True)})

        self.assertEqual(self.take_all(lambda number: retain(self.large, "u", number), "QuotaExceeded", "memory-max-bytes"), 7)
        self.assert_refused("QuotaExceeded", self.large.bus, "u", "SetSnapshot", "(s)", text_of(MIB // 8))
        retain(self.large, "u", 0, "null")
        retain(self.small, "usmall", 0)


if __name__ == "__main__":
    main()
