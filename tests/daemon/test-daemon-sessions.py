#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""A bus for each session, while days pass on a shifted clock."""

import contextlib
import os
import pathlib
import re
from concurrent.futures import ThreadPoolExecutor

from daemon_harness import MANAGER, ROOT, Case, ask, diagnose, main, summary, wait_until
from id_floor import set_floor
from support import long

DAY = 86400
EXPIRING = {"storage": "durable", "expireSeconds": 7 * DAY}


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
            self.assertIn("expire-seconds", str(refusal))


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
    def make_token(self, name):
        order = {"name": name, "rights": "publish,subscribe,manage s*", "expires": "90d"}
        return {"Authorization": "Bearer " + self.do("POST", "/tokens", order)["token"]}

    def rest(self):
        self.do("PUT", "/bus/alarm", {"expireSeconds": DAY})
        self.pass_days(1)
        self.await_end("alarm")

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
