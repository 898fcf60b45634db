#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""A bus for each session, while days pass on a shifted clock."""

import contextlib
import os
import pathlib
import re
import socket
from concurrent.futures import ThreadPoolExecutor

from daemon_harness import BUS, MANAGER, NAME, ROOT, Case, ask, diagnose, main, path_of_bus
from daemon_harness import summary, wait_until
from gi.repository import GLib
from id_floor import set_floor
from support import long

DAY = 86400
EXPIRING = {"storage": "durable", "expireSeconds": 7 * DAY}
EVENT = {"topic": "a", "data": 1}


class SessionsCase(Case):
    def setUp(self):
        super().setUp()
        self.shift = pathlib.Path(self.folder, "shift")
        self.shift.touch()
        self.state = pathlib.Path(self.folder, "state")

    def begin(self, *options):
        env = {"LD_PRELOAD": os.environ["HEADWAY_SHIFT_LIBRARY"], "HEADWAY_SHIFT": str(self.shift)}
        self.daemon = self.run_daemon(*options, env=env)
        # headwayd is ready at the signal NameAcquired, which precedes the reply to RequestName. A
        # shift between the two would time that call out. This call reaches it after both.
        self.client().get(ROOT, MANAGER, "Version")

    def pass_days(self, days):
        os.truncate(self.shift, self.shift.stat().st_size + days * DAY)

    def call(self, method, path, body=None, **headers):
        with contextlib.closing(self.daemon.http()) as connection:
            return ask(connection, method, path, body, **headers)

    def do(self, method, path, body=None, **headers):
        status, answer = self.call(method, path, body, **headers)
        self.assertLess(status, 300, answer)
        return answer

    def await_end(self, bus):
        wait_until(lambda: self.call("GET", f"/bus/{bus}")[0] == 404, f"the end of {bus}")

    def names(self):
        return [bus["name"] for bus in self.do("GET", "/bus")]

    def make_token(self, name, rights="publish,subscribe,manage s*"):
        order = {"name": name, "rights": rights, "expires": "90d"}
        return {"Authorization": "Bearer " + self.do("POST", "/tokens", order)["token"]}

    def rest(self, seconds=DAY):
        """Lets time pass, and waits until headwayd has noticed."""
        self.do("PUT", "/bus/alarm", {"expireSeconds": seconds})
        os.truncate(self.shift, self.shift.stat().st_size + seconds)
        self.await_end("alarm")

    def open_lines(self, bus, **headers):
        """Begins a request with a body of lines, and waits until headwayd reads that."""
        peer = self.enterContext(socket.socket(socket.AF_UNIX))
        peer.connect(self.daemon.socket)
        more = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        peer.sendall(
            f"POST /bus/{bus}/events HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\n{more}"
            "Content-Type: application/x-ndjson\r\nTransfer-Encoding: chunked\r\n\r\n".encode()
        )
        self.assertIn(b" 100 ", peer.recv(4096))
        return peer


class ExpiryTest(SessionsCase):
    def test_only_an_unused_bus_goes_with_its_events_and_values(self):
        self.begin()
        used = ["group", "handler", "scheduled", "subscriber"]
        for bus in *used, "unused":
            self.do("PUT", f"/bus/{bus}", EXPIRING)
        self.do("POST", "/bus/unused/events", {"topic": "a", "data": "private", "retain": True})
        self.assert_clean(self.daemon)
        self.begin()
        client = self.client()
        self.do("PUT", "/bus/group/groups/g", {})
        client.bus("handler", "RegisterHandler", "(asoa{sv})", ["none"], "/handler", {})
        self.do("POST", "/bus/scheduled/events", {"topic": "a", "data": 1, "delayMs": 30000 * DAY})
        client.subscribe("subscriber")
        self.pass_days(8)
        self.await_end("unused")
        self.assertEqual(self.names(), used)
        self.assert_clean(self.daemon)
        self.assertNotIn(b"private", (self.state / "headway.db").read_bytes())

    def test_the_default_expiry_spares_a_bus_with_values(self):
        self.begin()
        self.do("PUT", "/bus/own", {"expireSeconds": DAY})
        for bus in "own", "value":
            self.do("POST", f"/bus/{bus}/events", EVENT | {"retain": True})
        self.do("POST", "/bus/plain/events", EVENT)
        self.rest(8 * DAY)
        self.assertEqual(self.names(), ["value"])
        self.assert_clean(self.daemon)
        self.begin()
        self.rest(8 * DAY)
        self.assertEqual(len(self.do("GET", "/bus/value/values")), 1)
        self.do("POST", "/bus/value/events", {"topic": "a", "data": None, "retain": True})
        self.pass_days(8)
        self.await_end("value")

    def test_a_queue_keeps_the_jobs_that_wait_for_its_first_group(self):
        self.begin()
        for bus in "jobs", "empty":
            self.do("PUT", f"/bus/{bus}", EXPIRING | {"whenFull": "refuse"})
        self.do("POST", "/bus/jobs/events", {"topic": "a", "data": 1})
        self.assert_clean(self.daemon)
        self.begin()
        self.pass_days(8)
        self.await_end("empty")
        self.assertEqual(self.do("GET", "/bus/jobs")["firstEventId"], 1)

    def test_creating_a_bus_again_is_a_use(self):
        self.begin()
        for bus in "resumed", "unused":
            self.do("PUT", f"/bus/{bus}", EXPIRING)
        self.pass_days(6)
        self.do("PUT", "/bus/resumed", EXPIRING)
        self.pass_days(2)
        self.await_end("unused")
        self.assertEqual(self.names(), ["resumed"])

    def test_time_without_headwayd_does_not_count(self):
        self.begin()
        self.do("PUT", "/bus/day", {"expireSeconds": DAY})
        self.do("PUT", "/bus/week", EXPIRING)
        self.assert_clean(self.daemon)
        self.pass_days(100)
        self.begin()
        self.pass_days(2)
        self.await_end("day")
        self.assertEqual(self.names(), ["week"])

    def test_descriptions_and_errors(self):
        self.begin("--set=max-buses=2")
        for bus, options in ("a", EXPIRING), ("b", {"expireSeconds": 7 * DAY}):
            self.assertNotIn("expireSeconds", self.do("PUT", f"/session/{bus}", options))
            self.assertEqual(self.do("GET", f"/bus/{bus}")["expireSeconds"], 7 * DAY)
        self.assertNotIn("expireSeconds", self.do("PATCH", "/bus/b", {"expireSeconds": 0}))
        self.assertRegex(str(self.call("PUT", "/bus/c", {})), "max-buses.*expire-seconds")
        cluster = {"storage": "cluster"}
        for refusal in self.call("PATCH", "/bus/a", cluster), self.call(
            "PUT", "/bus/c", EXPIRING | cluster
        ):
            self.assertEqual(refusal[1]["code"], "not_supported")
            self.assertIn("needs a database", str(refusal))


class UseTest(SessionsCase):
    def create(self, *uses):
        buses = [f"{use}-{storage}" for use in uses for storage in ("durable", "memory")]
        for bus in buses:
            self.do("PUT", f"/bus/{bus}", EXPIRING if bus.endswith("durable") else {})
        return buses

    def open_publisher(self, client, bus):
        arguments = GLib.Variant("(sa{sv})", ("ndjson", {}))
        _, fds = client.connection.call_with_unix_fd_list_sync(
            NAME, path_of_bus(bus), BUS, "OpenPublisher", arguments, None, 0, -1, None, None
        )
        return self.enterContext(socket.socket(fileno=fds.steal_fds()[0]))

    def await_all_gone(self):
        wait_until(lambda: self.rest(8 * DAY) or not self.names(), "the end of all buses")

    def test_publishers_and_transient_values_keep_a_bus_until_they_leave(self):
        def connect():
            client = self.client()
            flags = {key: GLib.Variant("b", True) for key in ("retain", "transient")}
            for bus in buses[4:]:
                client.bus(bus, "Publish", "(ssa{sv})", "a", "1", flags)
            peers = [self.open_publisher(client, bus) for bus in buses[:2]]
            return client, peers + [self.open_lines(bus) for bus in buses[2:4]]

        self.begin()
        buses = self.create("dbus", "http", "value")
        self.do("PUT", "/bus/foreign", EXPIRING)
        self.open_lines("foreign", **self.make_token("reader", "subscribe foreign"))
        self.rest()
        connect()
        self.rest(8 * DAY)
        self.assertEqual(self.names(), buses)
        self.assert_clean(self.daemon)
        self.begin()
        self.rest(6 * DAY)
        self.assertEqual(self.names(), buses)
        client, peers = connect()
        for peer in peers:
            peer.close()
        client.leave()
        self.await_all_gone()

    def test_a_value_keeps_its_bus_for_its_time_to_live(self):
        self.begin()
        buses = self.create("value")
        for bus in buses:
            self.do("POST", f"/bus/{bus}/events", EVENT | {"retain": True, "ttlMs": 20000 * DAY})
        self.rest(8 * DAY)
        self.assert_clean(self.daemon)
        self.begin()
        self.rest(8 * DAY)
        self.assertEqual(self.names(), buses)
        self.await_all_gone()

    def test_a_group_keeps_the_bus_that_it_may_report_to(self):
        self.begin()
        tokens = {
            name: self.make_token(name, "publish,work,manage *") for name in ("foreign", "sink")
        }
        self.do("PUT", "/bus/source", {"storage": "durable"})
        buses = self.create("foreign", "sink")
        self.rest()
        for bus in buses:
            token = tokens[bus.partition("-")[0]]
            self.do("PUT", f"/bus/source/groups/{bus}", {"reportTo": bus}, **token)
        self.do("DELETE", "/tokens/foreign")
        self.rest(8 * DAY)
        self.daemon.close()
        self.begin()
        self.rest(8 * DAY)
        self.assertEqual(self.names(), [*buses[2:], "source"])
        self.do("DELETE", "/bus/source")
        self.rest(6 * DAY)
        self.assertEqual(self.names(), buses[2:])
        self.await_all_gone()

    def test_setting_a_snapshot_is_a_use(self):
        self.begin()
        buses = self.create("snapshot")
        self.rest(6 * DAY)
        self.client().bus(buses[0], "SetSnapshot", "(s)", "{}")
        self.do("PUT", f"/bus/{buses[1]}/snapshot", {})
        self.rest(6 * DAY)
        self.assertEqual(self.names(), buses)


class ReturnTest(SessionsCase):
    def expire(self, *buses, **options):
        for bus in buses:
            self.do("PUT", f"/bus/{bus}", EXPIRING | options)
        self.rest(8 * DAY)
        self.assertEqual(self.names(), [])

    def publish(self, bus, **token):
        """Returns the storage that the event has reached."""
        self.do("POST", f"/bus/{bus}/events", EVENT, **token)
        return self.do("GET", f"/bus/{bus}").get("storage", "memory")

    def test_every_implicit_creation_restores_the_options(self):
        buses = "batch", "event", "get", "lines", "text"
        options = EXPIRING | {"ringSize": 7, "keepBytes": 2 << 20, "keepSeconds": 30 * DAY}
        line = b'{"topic":"a","data":1}\n'
        self.begin()
        self.expire(*buses, **options)
        for last_id, stop in enumerate((self.assert_clean, lambda daemon: daemon.close()), 1):
            stop(self.daemon)
            self.begin()
            client = self.client()
            client.subscribe("event")
            self.do("POST", "/bus/event/events", EVENT)
            self.do("POST", "/session/batch/events", [EVENT])
            client.manager("GetBus", "(s)", "get")
            client.publish("get")
            client.manager("Publish", "(sss)", "text", "a", "1")
            peer = self.open_lines("lines")
            peer.sendall(b"%x\r\n%s\r\n0\r\n\r\n" % (len(line), line))
            self.assertIn(b" 200 ", peer.recv(4096))
            self.daemon.close()
            self.begin()
            for bus in buses:
                found = self.do("GET", f"/bus/{bus}")
                self.assertEqual(found, found | options | {"firstEventId": last_id})
            self.expire()
            # This commit follows those of the expiry.
            self.do("PUT", "/bus/sync", EXPIRING)

    def test_creating_by_hand_restores_nothing(self):
        self.begin()
        self.expire("created")
        self.do("PUT", "/bus/created", {})
        self.assertEqual(self.publish("created"), "memory")
        self.do("DELETE", "/bus/created")
        self.assertEqual(self.publish("created"), "memory")

    def test_a_closed_durable_bus_returns_with_its_options(self):
        options = {"storage": "durable", "whenFull": "refuse", "keepBytes": 2 << 20, "ringSize": 7}
        self.begin()
        for bus in "soon", "later":
            self.do("PUT", f"/bus/{bus}", options)
            self.do("DELETE", f"/bus/{bus}")
        self.do("PUT", "/bus/memory", {"ringSize": 7})
        self.do("DELETE", "/bus/memory")
        self.publish("soon")
        self.daemon.close()
        self.begin()
        self.publish("later")
        for bus in "soon", "later":
            found = self.do("GET", f"/bus/{bus}")
            self.assertEqual(found, found | options | {"firstEventId": 2, "lastEventId": 2})
        self.publish("memory")
        self.assertNotEqual(self.do("GET", "/bus/memory")["ringSize"], 7)

    def test_the_caller_is_checked_and_charged_and_the_journal_told(self):
        self.begin(f"--set=store-max-bytes={80 << 20}")
        first, second = (self.make_token(name, "publish s*") for name in ("first", "second"))
        self.do("PUT", "/bus/s-ring", EXPIRING | {"ringSize": 1000000})
        self.do("PUT", "/bus/s-unreserved", EXPIRING)
        self.expire("s1", "s2", "s3", keepBytes=20 << 20)
        self.assertEqual(self.publish("s1", **first), "durable")
        self.assertEqual(self.publish("s-unreserved", **first), "durable")
        self.assertEqual(self.publish("s2", **first), "durable")
        self.assertEqual(self.publish("s3", **second), "durable")
        self.assertEqual(self.publish("s-ring", **second), "durable")
        self.assertRegex(
            self.daemon.errors(), 'cannot restore .*"s2": no room is reserved for keep'
        )
        self.assertEqual(self.do("GET", "/bus/s2")["keepBytes"], 20 << 20)
        self.assertNotIn("ring-size is", self.daemon.errors())
        self.assert_clean(self.daemon)
        self.assertRegex(self.daemon.errors(), 'cannot restore .*"s-ring".*ring-size is')
        self.assertRegex(self.daemon.errors(), 'deleted 5 expired durable buses, most recently "s')

    def test_only_the_options_beyond_the_caller_are_lowered(self):
        self.begin()
        token = self.make_token("app", "publish s*")
        kept = EXPIRING | {"ringSize": 7, "keepSeconds": 30 * DAY, "whenFull": "refuse"}
        self.do("PUT", "/bus/plain", kept)
        expected = self.do("GET", "/bus/plain")
        self.expire("s1", **kept, maxSubscribers=40000, ringMaxBytes=1 << 30, keepBytes=1 << 30)
        self.publish("s1", **token)
        info = self.do("GET", "/bus/s1")
        for name in [*kept, "maxSubscribers", "ringMaxBytes"]:
            self.assertEqual(info[name], expected[name], name)
        self.assertEqual(info["keepBytes"], 128 << 20)
        self.assertRegex(self.daemon.errors(), 'cannot restore .*"s1".*max-subscribers is now')

    def test_a_bus_that_expired_without_events_claims_no_loss(self):
        self.begin()
        self.assert_clean(self.daemon)
        set_floor(self.state, 50)
        self.begin()
        self.expire("new")
        self.assertEqual(self.publish("new"), "durable")
        self.assertNotIn("truncated", self.do("GET", "/bus/new/log?after=0"))


class RoomTest(SessionsCase):
    def test_jobs_and_values_outlast_old_sessions(self):
        limits = "--set=memory-max-bytes=1M", "--set=restart-keep-bytes=500K"
        event = {"topic": "a", "data": "x" * 10000}
        self.begin(*limits)
        self.do("PUT", "/bus/jobs", {})
        self.do("PUT", "/bus/jobs/groups/g", {})
        self.do("POST", "/bus/jobs/events", [event] * 3)
        self.do("POST", "/bus/s0/events", {"topic": "title", "data": "kept", "retain": True})
        for number in range(12):
            self.do("POST", f"/bus/s{number}/events", [event] * 10)
        self.assertEqual(self.do("GET", "/bus/s0")["ringBytes"], 0)
        self.assert_clean(self.daemon)
        self.begin(*limits)
        for bus in "jobs", "s11":
            self.assertEqual(self.do("GET", f"/bus/{bus}")["firstEventId"], 1)
        values = self.stream(self.daemon, "s0", root="bus", query="?values=1")
        self.assertEqual(values.read_frames(1)[0]["data"], "kept")


class RestingTest(SessionsCase):
    def test_reservations_of_resting_buses_count(self):
        def reserve(method, bus, mib, **token):
            options = {"storage": "durable", "keepBytes": mib << 20}
            return self.call(method, f"/bus/{bus}", options, **token)[0]

        self.begin(f"--set=store-max-bytes={80 << 20}")
        first, second = self.make_token("first"), self.make_token("second")
        self.assertEqual(reserve("PUT", "s1", 20, **first), 201)
        self.rest()
        self.assertEqual(reserve("PUT", "s2", 11, **first), 429)
        self.assertEqual(reserve("PUT", "s2", 41), 429)
        self.assertEqual(reserve("PUT", "s2", 20, **second), 201)
        self.assertEqual(reserve("PATCH", "s1", 30, **first), 200)


class NewBusTest(SessionsCase):
    def restart_with_floor(self, floor):
        self.assert_clean(self.daemon)
        set_floor(self.state, floor)
        self.begin()

    def follow(self, query):
        return self.stream(self.daemon, "new", root="bus", query=query)

    def test_position_0_is_whole(self):
        self.begin()
        self.restart_with_floor(50)
        early = self.follow("?after=0")
        self.do("PUT", "/bus/new", EXPIRING)
        self.do("POST", "/bus/new/events", {"topic": "a", "data": 1})
        self.assertEqual(summary(early.read_frames(2)), "rc(0) #51")
        self.assertNotIn(b"truncated", early.body)
        self.daemon.close()
        self.begin()
        for query in "", "?after=0", "?last=5", "?since=1h":
            page = self.do("GET", f"/bus/new/log{query}")
            self.assertEqual((summary(page["events"]), page.get("truncated")), ("#51", None))
        late = self.stream(self.daemon, "new", "Last-Event-ID: 0")
        self.assertEqual(summary(late.read_frames(2)), "#51 rc(1)")

    def test_a_waiting_reader_comes_back_after_the_floor_has_risen(self):
        self.begin()
        self.restart_with_floor(50)
        info = self.client().bus("new", "Subscribe", "(asa{sv})", [], {})[1]
        readers = [self.follow(query) for query in ("?after=0", "")]
        self.restart_with_floor(70)
        for early in readers:
            self.assertEqual(early.read_frames(2)[-1]["type"], "closed")
            self.assertNotIn(b"id: 50", early.body)
        self.do("POST", "/bus/new/events", {"topic": "a", "data": 1})
        again = self.follow(f"?after={info['last-id']}@{info['epoch']}")
        self.assertEqual(summary(again.read_frames(2)), "#71 rc(1)")


@long
class MonthTest(SessionsCase):
    SESSIONS = 25000
    DAYS = 30

    def measure(self):
        """Restarts headwayd. Returns its memory before that, and the size of its files."""
        status = pathlib.Path(f"/proc/{self.daemon.pid}/status").read_text()
        self.assert_clean(self.daemon)
        files = [*self.state.iterdir(), *pathlib.Path(self.folder, "run").iterdir()]
        disk = sum(file.stat().st_size for file in files)
        self.begin()
        return int(re.search(r"RssAnon:\s*(\d+)", status)[1]) * 1024, disk

    def check_month(self, options):
        self.begin()
        order = {"name": "chat", "rights": "publish,subscribe,manage s*", "expires": "90d"}
        token = {"Authorization": "Bearer " + self.do("POST", "/tokens", order)["token"]}
        events = [{"topic": "token", "data": "x" * 500}] * 4

        def converse(number):
            if options:
                self.do("PUT", f"/session/s{number}", options, **token)
            self.do("POST", f"/session/s{number}/events", events, **token)

        sizes = []
        for day in range(self.DAYS):
            with ThreadPoolExecutor(8) as pool:
                list(pool.map(converse, range(day, self.SESSIONS, self.DAYS)))
            page = self.do("GET", f"/bus/s{day}/log")
            self.assertEqual((len(page["events"]), page.get("truncated")), (4, None))
            self.do("PUT", "/bus/alarm", {"expireSeconds": DAY})
            self.pass_days(1)
            self.await_end("alarm")
            if day % 5 == 4:
                sizes.append(self.measure())
        diagnose(f"bytes of memory and of files, every five days: {sizes}")
        self.assertGreater(page["events"][0]["id"], 1)
        self.assertAlmostEqual(len(self.names()) / self.SESSIONS * self.DAYS, 6.5, delta=0.6)
        for halfway, at_end in zip(sizes[2], sizes[-1]):
            self.assertLess(at_end, halfway * 1.2)

    def test_in_memory(self):
        self.check_month(None)

    def test_durable(self):
        self.check_month(EXPIRING)


if __name__ == "__main__":
    main()
