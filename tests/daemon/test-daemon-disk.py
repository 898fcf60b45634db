#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What durable buses promise while the disk fails, and afterwards.

Environment: HEADWAYD: the program. HEADWAY_FAILING_DISK: what disk.c became.
"""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import shutil
import signal
import subprocess
import sys
import threading
import time

sys.dont_write_bytecode = True
from daemon_harness import BUS, NAME, Case, Client, Daemon, GLib, Refused, ask, main, path_of_bus, start_thread, wait_until  # noqa: E402
from timing import limit  # noqa: E402

DURABLE = GLib.Variant("s", "durable")
LARGE = json.dumps("x" * 100_000)


class DiskTest(Case):
    def setUp(self) -> None:
        super().setUp()
        self.disk = os.path.join(self.folder, "disk")
        os.mkdir(self.disk)

    def run_on_disk(self) -> Daemon:
        return self.run_daemon(env={"LD_PRELOAD": os.environ["HEADWAY_FAILING_DISK"], "HEADWAY_DISK": self.disk})

    def be(self, mode: str) -> None:
        path = os.path.join(self.disk, "mode")
        with open(path + ".new", "w", encoding="utf-8") as file:
            file.write(mode)
        os.rename(path + ".new", path)

    def publish_soon(self, client: Client, bus: str = "orders") -> threading.Thread:
        """Publishes an event, whose answer may take a while."""
        return start_thread(lambda: self.ids.append(client.publish(bus)))

    def begin(self) -> tuple[Daemon, Client]:
        self.ids: list[int] = []
        daemon = self.run_on_disk()
        client = self.client()
        client.create("orders", storage=DURABLE)
        client.create("chat")
        self.assertEqual(client.publish("orders"), 1)
        return daemon, client

    def check_waits(self, mode: str, state: str) -> None:
        daemon, client = self.begin()
        self.be(mode)
        waiting = self.publish_soon(self.client())
        wait_until(lambda: "durable buses cannot accept events" in daemon.errors(), "the warning")
        self.assertEqual(client.publish("chat"), 1)
        buses = client.list_buses()
        self.assertEqual((buses["orders"]["LastEventId"], buses["orders"]["StoreState"], buses["chat"]["StoreState"]), (1, state, "ok"))
        self.be("well")
        waiting.join()
        self.assertEqual(self.ids, [2])
        self.assertIn("the disk works again", daemon.errors())
        self.assertEqual(client.list_buses()["orders"]["StoreState"], "ok")

    def test_a_guard_is_confirmed_only_once_it_is_stored(self) -> None:
        _, client = self.begin()
        options = {key: GLib.Variant("s", value) for key, value in (("name", "guard"), ("phase", "pre"), ("on-error", "deny"))}
        call = "orders", "RegisterHandler", "(asoa{sv})", [], "/h", {**options, "timeout-ms": GLib.Variant("u", 1)}
        self.be("full")
        for _ in range(2):
            self.assert_refused("Unavailable", client.bus, *call)
        self.be("well")
        with self.assertRaisesRegex(Refused, "handler_gone"):
            client.publish("orders")
        client.bus(*call)
        self.assertEqual([handler["state"] for handler in client.bus("orders", "ListHandlers")[0]], ["ready"])

    def test_full_disk_holds_publishers_up(self) -> None:
        self.check_waits("full", "disk_full")

    def test_an_exceeded_quota_is_a_full_disk(self) -> None:
        self.check_waits("quota", "disk_full")

    def test_failing_writes_hold_publishers_up(self) -> None:
        self.check_waits("broken", "io_error")

    def test_a_failed_sync_loses_no_accepted_event(self) -> None:
        daemon, client = self.begin()
        for data in ("1", LARGE):
            self.be("unsynced")
            waiting = self.publish_soon(self.client())
            wait_until(lambda: daemon.errors().count("durable buses cannot accept events") == (1 if data == "1" else 2), "the warning")
            self.be("well")
            waiting.join()
            # Enough for the log to go into the database.
            for _ in range(50):
                client.publish("orders", data)
        last = client.publish("orders", '"last"')
        daemon.close()
        # The power cut: only what was synced is there.
        for name in ("headway.db", "headway.db-wal"):
            shutil.copy(os.path.join(self.disk, name), os.path.join(self.folder, "state", name))
        self.run_daemon()
        ids = [0]
        while events := client.bus("orders", "Fetch", "(tua{sv})", ids[-1], 1024, {})[0]:
            self.assertEqual(events[0][0], ids[-1] + 1)
            ids += [event[0] for event in events]
        self.assertEqual(client.list_buses()["orders"]["LastEventId"], last)
        self.assertEqual(client.list_buses()["orders"]["FirstEventId"], 1)
        self.assertEqual(ids, list(range(last + 1)))

    def test_a_power_cut_in_a_flood_keeps_the_reserve(self) -> None:
        def post(topic: str, data: str) -> None:
            with contextlib.closing(daemon.http()) as connection:
                ask(connection, "POST", "/bus/log/events", {"topic": topic, "data": data, "principal": topic})

        def flood() -> None:
            with contextlib.suppress(OSError, http.client.HTTPException):
                while True:
                    post("noisy", "x" * 300_000)

        for number, mode in enumerate(("unsynced", "broken", "full", "well"), 1):
            daemon = self.run_on_disk()
            client = self.client()
            if number == 1:
                client.create("log", storage=DURABLE, **{"keep-bytes": GLib.Variant("t", 1 << 20)})
            post("quiet", "reserved")
            last = client.list_buses()["log"]["LastEventId"]
            flooding = start_thread(flood)
            wait_until(lambda: client.list_buses()["log"]["FirstEventId"] > last, "the trim")
            self.be(mode)
            wait_until(lambda: mode == "well" or "durable buses cannot accept events" in daemon.errors(), "the warning")
            daemon.close()
            flooding.join()
            self.be("well")
            for name in ("headway.db", "headway.db-wal"):
                shutil.copy(os.path.join(self.disk, name), os.path.join(self.folder, "state", name))
            daemon = self.run_on_disk()
            with contextlib.closing(daemon.http()) as connection:
                page = ask(connection, "GET", "/bus/log/log?topic=quiet&after=0")[1]
            self.assertEqual((len(page["events"]), page["gaps"]), (number, []), mode)
            daemon.stop()

    def test_a_key_is_as_durable_as_its_event(self) -> None:
        def publish(key: str) -> int:
            with contextlib.closing(daemon.http()) as connection:
                number: int = ask(connection, "POST", "/bus/orders/events", {"topic": "t", "data": "x" * 200}, Idempotency_Key=key)[1]["id"]
            return number

        daemon, _ = self.begin()
        self.assertEqual(publish("a"), 2)
        self.be("unsynced")
        waiting = start_thread(lambda: self.ids.append(publish("b")))
        wait_until(lambda: "durable buses cannot accept events" in daemon.errors(), "the warning")
        self.be("well")
        waiting.join()
        self.assertEqual((self.ids, publish("c")), ([3], 4))
        daemon.close()
        for name in ("headway.db", "headway.db-wal"):
            shutil.copy(os.path.join(self.disk, name), os.path.join(self.folder, "state", name))
        daemon = self.run_daemon()
        self.assertEqual([publish(key) for key in "cbad"], [4, 3, 2, 5])

    def test_an_event_whose_sync_failed_does_not_appear_after_a_crash(self) -> None:
        daemon, client = self.begin()
        self.be("unsynced")
        with contextlib.closing(daemon.http()) as connection:
            connection.request("POST", "/bus/orders/events", '{"topic":"t","data":1}', {"Content-Type": "application/json"})
            wait_until(lambda: "durable buses cannot accept events" in daemon.errors(), "the warning")
            daemon.close()
        self.run_daemon()
        self.assertEqual(client.publish("orders"), 2)

    def test_a_bus_stays_in_memory_if_the_disk_takes_nothing(self) -> None:
        _, client = self.begin()
        client.publish("chat")
        self.be("full")
        self.assert_refused("Unavailable", client.bus, "chat", "SetStorage", "(a{sv})", {"storage": DURABLE})
        self.assertEqual((client.publish("chat"), client.list_buses()["chat"]["Storage"]), (2, "memory"))
        self.assertEqual(client.metrics()["headway_store_state", ("state", "disk_full")], 1)

    def test_headwayd_starts_on_a_full_disk(self) -> None:
        daemon, client = self.begin()
        self.be("full")
        daemon.close()
        self.run_on_disk()
        self.assertEqual(len(client.bus("orders", "Fetch", "(tua{sv})", 0, 10, {})[0]), 1)
        self.be("well")
        self.assertEqual(client.publish("orders"), 2)

    def test_a_move_that_cannot_read_fails_and_a_reader_keeps_waiting(self) -> None:
        daemon, client = self.begin()
        client.publish("orders", LARGE)
        self.assert_clean(daemon)
        daemon = self.run_on_disk()
        client.publish("orders")
        self.be("unreadable")
        stream = self.stream(daemon, "orders", root="bus", query="?after=0")
        self.assert_refused("Unavailable", client.bus, "orders", "SetStorage", "(a{sv})", {"storage": GLib.Variant("s", "memory")})
        self.be("well")
        self.assertEqual([frame.get("id") for frame in stream.read_frames(3)[:3]], [1, 2, 3])
        self.assertEqual(client.list_buses()["orders"]["Storage"], "durable")

    def test_an_automatic_move_that_has_failed_is_tried_again(self) -> None:
        daemon, client = self.begin()
        connection = self.enterContext(contextlib.closing(daemon.http()))
        ask(connection, "POST", "/bus/mail/events", {"topic": "t", "data": 1})
        self.be("full")
        self.assertEqual(ask(connection, "PUT", "/bus/mail/groups/g", {})[0], 201)
        wait_until(lambda: 'cannot move bus "mail" to the disk' in daemon.errors(), "the warning")
        self.assertEqual(client.list_buses()["mail"]["Storage"], "memory")
        self.be("well")
        wait_until(lambda: 'moved bus "mail" to the disk' in daemon.errors(), "the move")
        self.assertEqual(client.list_buses()["mail"]["Storage"], "durable")

    def test_a_slow_disk_holds_nobody_else_up(self) -> None:
        _, client = self.begin()
        self.be("slow")
        waiting = self.publish_soon(self.client())
        for _ in range(20):
            client.publish("chat")
        self.assertTrue(waiting.is_alive())
        self.be("well")
        waiting.join()
        self.assertEqual(self.ids, [2])

    def test_buses_stay_closed_if_a_stop_cannot_wait_for_their_last_commit(self) -> None:
        daemon, client = self.begin()
        calls = {"empty": ("Publish", "(ssa{sv})", "t", "1", {}),
                 "chat": ("SetStorage", "(a{sv})", {"storage": DURABLE}),
                 "leaving": ("SetStorage", "(a{sv})", {"storage": GLib.Variant("s", "memory")}),
                 "changing": ("SetStorage", "(a{sv})", {"keep-seconds": GLib.Variant("t", 60)})}
        for bus in "empty", "leaving", "changing", "witness":
            client.create(bus, storage=DURABLE)
        client.publish("chat")
        client.publish("leaving")
        subscription = client.subscribe("witness")
        self.be("slow")
        publishers = [self.enterContext(contextlib.closing(daemon.http())) for _ in range(2)]
        for publisher in publishers:
            publisher.request("POST", "/bus/orders/events", '{"topic":"t","data":1}', {"Content-Type": "application/json"})
            # Connections have no order, so the second event must not be sent before the first is being written.
            wait_until(lambda: os.path.exists(os.path.join(self.disk, "waiting")), "the sync")
            # By this answer, headwayd has had a turn for the request before it.
            ask(self.enterContext(contextlib.closing(daemon.http())), "GET", "/bus/orders")
        for bus, (method, signature, *values) in calls.items():
            client.connection.call(NAME, path_of_bus(bus), BUS, method, GLib.Variant(signature, tuple(values)), None, 0, -1, None, None)
        for bus in "orders", *calls:
            client.connection.call(NAME, path_of_bus(bus), BUS, "Close", None, None, 0, -1, None, None)
        client.stay()
        daemon.kill(signal.SIGTERM)
        with contextlib.suppress(Refused):
            client.receive(subscription, -1)
        self.be("well")
        answers = [json.load(publisher.getresponse()) for publisher in publishers]
        self.assertEqual(daemon.wait(), 0, daemon.errors())
        self.run_daemon()
        self.assertEqual(list(self.client().list_buses()), ["witness"])
        # The next bus of that name would repeat their ids. The first is on the disk until its bus is deleted.
        self.assertEqual([(answer.get("code"), "outcome is unknown" in str(answer)) for answer in answers],
                         [("unavailable", True), ("closed", False)])

    def crash_before_the_answer(self, *options: str) -> subprocess.Popen:
        daemon = self.run_on_disk()
        self.client().create("orders", storage=DURABLE)
        pub = self.enterContext(subprocess.Popen([os.environ["HEADWAY"], "pub", "orders", "t", "--lines", *options], text=True,
                                                 env={**os.environ, "LC_ALL": "C", "DBUS_SESSION_BUS_ADDRESS": self.message_bus.address},
                                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.addCleanup(pub.kill)
        self.be("slow")
        print("1\n2\n3", file=pub.stdin, flush=True)
        wait_until(lambda: os.path.exists(os.path.join(self.disk, "waiting")), "the sync")
        daemon.close()
        return pub

    def test_a_line_that_takes_no_id_is_in_doubt_after_a_crash(self) -> None:
        pub = self.crash_before_the_answer("--in=1h")
        self.be("well")
        self.run_on_disk()
        self.assertIn("not acknowledged and may be published twice", pub.communicate(timeout=60)[1])

    def test_a_full_disk_does_not_deny_a_line_that_was_written_before_a_crash(self) -> None:
        pub = self.crash_before_the_answer()
        self.be("full")
        self.run_on_disk()
        self.assertRegex(pub.communicate(timeout=60)[1], "reason=disk_full.*line 1 and later lines may be missing")
        self.be("well")

    def test_after_five_seconds_publishers_hear_why(self) -> None:
        daemon, client = self.begin()
        for mode, reason in {"full": "disk_full", "broken": "io_error"}.items():
            self.be(mode)
            answers: list[tuple[int, dict]] = []
            over_http = start_thread(lambda: answers.append(ask(daemon.http(), "POST", "/session/orders/events", {"topic": "a", "data": 1})))
            started = time.monotonic()
            with self.assertRaises(Refused) as raised:
                client.publish("orders")
            self.assertEqual(raised.exception.word, "Unavailable")
            self.assertTrue(raised.exception.message.endswith(f"reason={reason}"), raised.exception.message)
            self.assertTrue(5 <= time.monotonic() - started <= limit(6.5))
            over_http.join()
            (status, answer), = answers
            self.assertEqual((status, answer["code"], answer["reason"]), (503, "unavailable", reason))
            self.be("well")
            self.assertGreater(client.publish("orders"), 0)


if __name__ == "__main__":
    main()
