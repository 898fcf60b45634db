# SPDX-License-Identifier: LGPL-2.1-or-later
"""Reading history over HTTP: the pages of /log, long polling, and `last` and `since` on /events."""

import concurrent.futures
import contextlib
import http.client
import json
import signal
import socket
import sqlite3
import threading
import time

from daemon_case import DaemonCase, main, wait_for


def data_of(events):
    return [event["data"] for event in events if "id" in event]


class LogCase(DaemonCase):
    def page(self, query="", **rest):
        return self.ask("GET", f"/bus/b/log?{query}", **rest)

    def read(self, query=""):
        return data_of(self.page(query)["events"])

    def get(self, query, **headers):
        connection = http.client.HTTPConnection("127.0.0.1", self.headwayd.port, timeout=20)
        self.addCleanup(connection.close)
        connection.request(
            "GET", query, headers={"Authorization": f"Bearer {self.headwayd.token}", **headers}
        )
        return connection.getresponse()

    def stream(self, query, **headers):
        """The events of a stream, up to and including `replay_complete`."""
        events = []
        for line in self.get(query, **headers):
            if line.startswith(b"data: "):
                events.append(json.loads(line[6:]))
                if events[-1]["type"] == "replay_complete":
                    break
        return events


class PageTest(LogCase):
    def test_a_position_wins_over_last_and_since(self):
        self.publish(1, 2)
        position = self.page("last=1")["next"]
        self.publish(3, 4, 5)
        for start in "last=1", "last=0", "since=@9999999999":
            query = f"after={position}&{start}"
            self.assertEqual(self.read(query), [3, 4, 5])
            self.assertEqual(data_of(self.stream(f"/bus/b/events?{query}")[:-1]), [3, 4, 5])
        self.assertEqual(self.read("after=0&last=1"), [5])
        resumed = self.stream("/bus/b/events?last=1", **{"Last-Event-ID": "0"})
        self.assertEqual(data_of(resumed[:-1]), [5])
        self.assertEqual(self.read(f"after={position}&last=1&before=5"), [4])

    def test_a_page_has_events_and_the_next_position(self):
        epoch = self.ask("PUT", "/bus/b", status=201)["epoch"][:8]
        self.assertEqual(
            self.page(), {"events": [], "next": f"0@{epoch}", "more": False, "gaps": []}
        )
        self.publish(1, 2, 3)
        for query, found, position, more in (
            ("", [1, 2, 3], 3, False),
            ("limit=3", [1, 2, 3], 3, False),
            ("limit=2", [1, 2], 2, True),
            (f"after=2@{epoch}", [3], 3, False),
            ("after=3", [], 3, False),
            ("topic=x", [], 3, False),
        ):
            page = self.page(query)
            self.assertEqual(
                (data_of(page["events"]), page["next"], page["more"]),
                (found, f"{position}@{epoch}", more),
                query,
            )

    def test_a_page_has_at_most_1000_events_or_1_mib_but_always_one_event(self):
        self.publish(*range(1001))
        self.assertEqual((len(self.read()), len(self.read("limit=5000"))), (1000, 1001))
        self.publish(*["x" * 400_000] * 3, "x" * (2**20 - 10))
        pages = [self.page(f"after={after}") for after in (1001, 1003, 1004)]
        self.assertEqual(
            [(len(page["events"]), page["more"]) for page in pages],
            [(2, True), (1, True), (1, False)],
        )

    def test_counts_and_times_select_matching_events(self):
        self.ask("PUT", "/bus/b", {"storage": "durable", "ringSize": 4}, 201)
        self.publish(1, 2, 3, topic="rare")
        self.publish(*range(3000), type="noise")
        middle = f"@{time.time():.6f}"
        self.publish(4, topic="rare")
        for query, found in (
            ("last=2&topic=rare", [3, 4]),
            ("last=2&types=message&before=3", [1, 2]),
            ("last=0", []),
            (f"since={middle}", [4]),
            (f"until={middle}&topic=rare", [1, 2, 3]),
            ("until=1h", []),
            ("until=2001-01-01T00:00:00+01:00", []),
            ("since=10m&topic=rare", [1, 2, 3, 4]),
            ("since=2001-01-01T00:00:00Z&limit=1", [1]),
        ):
            self.assertEqual(self.read(query), found, query)
        self.assertEqual(data_of(self.stream("/bus/b/events?last=2&topic=rare")), [3, 4])
        self.assertEqual(data_of(self.stream(f"/bus/b/events?since={middle}")), [4])

    def test_a_reconnecting_stream_ignores_last_and_since(self):
        self.publish(1, 2, 3)
        for query in ("last=1", "since=0s"):
            self.assertEqual(
                data_of(self.stream(f"/bus/b/events?{query}", **{"Last-Event-ID": "1"})),
                [2, 3],
                query,
            )
        self.assertEqual(
            data_of(self.stream("/session/b/events?last=1&until=junk", **{"Last-Event-ID": "0"})),
            [1, 2, 3],
        )

    def test_a_stream_can_do_without_chunks(self):
        self.publish(1)
        answer = self.headwayd.http("GET", "/bus/b/events?follow=0", Prefer="wait=1, unchunked")
        self.assertEqual(
            (answer.headers["Transfer-Encoding"], answer.headers["Connection"]), (None, "close")
        )
        self.assertRegex(answer.body, rb'(?s)^retry: 3000\ndata: {"id":1,.*"reason":"end".*\n\n$')

    def test_a_truncated_replay_says_so_first_and_without_a_position(self):
        self.ask("PUT", "/bus/b", {"ringSize": 3}, 201)
        self.publish(1, 2, 3)
        self.assertEqual(self.stream("/bus/b/events?after=0")[0]["id"], 1)
        self.publish(4, 5)
        for query in ("after=0", "last=9", "after=0&fair=1", "after=0&topic=t", "after=0&values=1"):
            first, *rest = self.stream(f"/bus/b/events?{query}")
            self.assertEqual((first["type"], first["data"]), ("position", {"truncated": True}))
            self.assertNotIn("resumeId", first)
            self.assertNotIn("position", [event["type"] for event in rest])
        self.assertRegex(self.get("/bus/b/events?follow=0").read(), rb"^retry: 3000\ndata: .*trunc")
        self.assertEqual(self.stream("/bus/b/events?last=2")[0]["id"], 4)
        self.assertEqual(self.stream("/bus/b/events?after=2")[0]["id"], 3)
        session = self.stream("/session/b/events", **{"Last-Event-ID": "0"})
        self.assertNotIn("position", [event["type"] for event in session])

    def test_only_streams_under_bus_name_their_encoding(self):
        self.publish(1)
        for root, encoding in (("bus", "identity"), ("session", None)):
            answer = self.get(f"/{root}/b/events", **{"Accept-Encoding": "gzip, zstd"})
            self.assertEqual(answer.headers["Content-Encoding"], encoding)

    def test_missing_events_are_a_gap_or_truncation(self):
        self.ask("PUT", "/bus/b", {"ringSize": 3}, 201)
        self.publish(1, 2, 3)
        self.assertNotIn("truncated", self.page())
        self.publish(4, 5)
        for query, is_truncated in (
            ("", True),
            ("limit=1", True),
            ("last=9", True),
            ("last=2", None),
        ):
            page = self.page(query)
            self.assertEqual((page.get("truncated"), page["gaps"]), (is_truncated, []), query)
        self.assertIs(self.stream("/bus/b/events?after=0")[-1]["data"]["truncated"], True)
        self.assertEqual(
            self.page("after=1")["gaps"],
            [{"reason": "ring", "count": 1, "firstId": 2, "lastId": 2}],
        )
        self.assertEqual(
            [gap["reason"] for gap in self.page("after=1@00000000")["gaps"]], ["unknown_position"]
        )

    def test_bad_parameters_show_a_valid_form(self):
        self.ask("GET", "/bus/b/log", status=404)
        self.publish(1)
        for query, said in (
            ("since=tuesday", "10m"),
            ("until=", "10m"),
            ("last=-1", "such as"),
            ("after=x", "17@"),
            ("limit=0", "from 1"),
            ("wait=61", "0 to 60"),
            ("wait=1&wait=1", "more than once"),
            ("fair=1", "limit"),
        ):
            self.assertIn(said, self.page(query, status=400)["error"], query)
        self.ask("POST", "/bus/b/log", status=405)
        self.ask("GET", "/session/b/log", status=404)

    def test_a_ticket_reads_only_its_topics(self):
        self.publish(1, topic="mine")
        self.publish(2, topic="other")
        ticket = self.ask(
            "POST", "/tickets", {"bus": "b", "origin": "https://a.example", "topics": ["mine"]}
        )["ticket"]
        self.assertEqual(
            data_of(self.page(f"ticket={ticket}&last=1", Origin="https://a.example")["events"]), [1]
        )
        self.page(f"ticket={ticket}&topic=other", status=403, Origin="https://a.example")


class WaitTest(LogCase):
    def begin(self, query, **rest):
        """A long poll, once headwayd has read it."""
        connection = http.client.HTTPConnection("127.0.0.1", self.headwayd.port, timeout=20)
        self.addCleanup(connection.close)
        connection.request(
            "GET",
            f"/bus/b/log?{query}",
            headers={"Authorization": f"Bearer {self.headwayd.token}", **rest},
        )
        for _ in range(2):
            self.ask("GET", "/health")
        return connection

    def test_it_waits_for_the_first_matching_event(self):
        self.publish(0)
        poll = self.begin("topic=wanted&wait=60")
        self.publish(1)
        self.publish(2, topic="wanted")
        self.assertEqual(data_of(json.load(poll.getresponse())["events"]), [2])

    def test_it_waits_only_while_something_can_come(self):
        self.publish(1)
        self.assertEqual((self.read("wait=60"), self.read("wait=60&until=1h")), ([1], []))
        began = time.monotonic()
        self.assertEqual(self.read("after=1&wait=0.2"), [])
        self.assertGreaterEqual(time.monotonic() - began, 0.2)

    def test_it_ends_when_the_client_leaves_the_bus_closes_or_headwayd_stops(self):
        self.publish(1)
        poll = self.begin("after=1&wait=60")
        poll.sock.shutdown(socket.SHUT_WR)
        self.assertEqual(json.load(poll.getresponse())["events"], [])
        poll = self.begin("after=1&wait=60")
        self.headwayd.restart()
        self.assertRegex(json.load(poll.getresponse())["next"], "^1@")
        poll = self.begin("after=1&wait=60")
        self.ask("DELETE", "/bus/b", status=204)
        self.assertEqual(
            [event["type"] for event in json.load(poll.getresponse())["events"]], ["session_closed"]
        )

    def test_it_ends_with_its_permission(self):
        self.publish(1)
        poll = self.begin(
            "after=1&wait=60",
            Authorization="Bearer " + self.shell("headway token create reader subscribe b"),
        )
        self.shell("headway token revoke reader")
        self.publish("secret")
        self.assertEqual(poll.getresponse().status, 401)

    def test_a_loop_over_next_gets_every_event_once_across_restarts(self):
        self.ask("PUT", "/bus/b", {"storage": "durable", "ringSize": 50}, 201)
        seen, done = [], threading.Event()

        def follow():
            after = "0"
            while not done.is_set():
                try:
                    page = self.page(f"after={after}&limit=37&wait=0.1")
                except (OSError, http.client.HTTPException, AssertionError):
                    time.sleep(0.01)
                    continue
                seen.extend(page["gaps"] + data_of(page["events"]))
                after = page["next"]

        with concurrent.futures.ThreadPoolExecutor() as pool:
            follower = pool.submit(follow)
            try:
                for start in range(0, 1500, 50):
                    self.publish(*range(start, start + 50))
                    if start in (500, 1000):
                        self.headwayd.restart(signal.SIGTERM if start == 500 else signal.SIGKILL)
                wait_for(lambda: 1499 in seen or follower.done(), "the last event")
            finally:
                done.set()
            follower.result()
        self.assertEqual(seen, list(range(1500)))


class FairTest(LogCase):
    def test_an_event_that_overtakes_the_first_one_has_a_position(self):
        self.publish("x" * 200000, principal="large")
        self.publish("small", principal="small")
        path = "/bus/b/events?fair=1&last=2"
        lines = self.get(path)
        next(line for line in lines if line.startswith(b'data: {"seq":2,'))
        position = next(lines).removeprefix(b"id: ").strip()
        self.assertRegex(position, b"^0@")
        self.publish(3, 4)
        resumed = self.stream(path, **{"Last-Event-ID": position})
        self.assertCountEqual([event["seq"] for event in resumed[:-1]], [1, 2, 3, 4])


class ReserveTest(LogCase):
    def bury(self, **options):
        """Pushes event 1 of a quiet principal out of the ring, and 10 events of a flood."""
        self.ask("PUT", "/bus/b", {"ringSize": 256, **options}, 201)
        self.publish("low", topic="battery.level", principal="battery")
        self.publish(*range(266), topic="build.log")

    def assert_kept(self, is_kept):
        page = self.page("topic=battery.*")
        self.assertEqual(data_of(page["events"]), ["low"] * is_kept)
        self.assertEqual("truncated" in page, not is_kept)
        self.assertEqual("low" in data_of(self.stream("/bus/b/events?fair=1&last=999")), is_kept)
        self.assertEqual(self.ask("GET", "/bus/b")["reserveBytes"] > 0, is_kept)

    def test_a_quiet_event_outlives_a_flood_and_a_restart(self):
        self.bury()
        for _ in range(2):
            self.assert_kept(True)
            self.assertEqual(self.ask("GET", "/bus/b")["firstEventId"], 12)
            self.assertTrue(self.page("topic=build.*")["truncated"])
            self.headwayd.restart()
        self.assertRegex(self.shell("headway info b"), r"\nreserve +[1-9]")

    def test_oldest_reserves_nothing_but_claims_no_false_loss(self):
        self.bury(ringEviction="oldest")
        self.headwayd.restart()
        self.assert_kept(False)
        self.assertNotIn("truncated", self.page("topic=other"))
        self.assertRegex(self.shell("headway info b"), "eviction +oldest")

    def test_a_lowered_limit_fills_the_reserve_and_oldest_clears_it(self):
        self.bury(ringSize=1000)
        self.ask("PATCH", "/bus/b", {"ringSize": 256})
        self.assert_kept(True)
        self.shell("headway set b --ring-eviction=oldest")
        self.assert_kept(False)

    def test_a_move_clears_the_reserve(self):
        self.bury()
        for storage in ("durable", "memory"):
            self.ask("PATCH", "/bus/b", {"storage": storage})
            self.assert_kept(False)

    def test_an_incomplete_saved_reserve_is_a_reported_loss(self):
        self.bury()
        self.headwayd.stop()
        with contextlib.closing(sqlite3.connect(next(self.folder.rglob("rings.db")))) as saved:
            for table in ("records", "spares"):
                saved.executescript(f"DELETE FROM {table} WHERE name LIKE 'log/%/reserve/%'")
        self.headwayd.start()
        self.assert_kept(False)


class SlowReaderTest(LogCase):
    settings = "drain-window-ms=100\n"

    def test_a_stream_that_ends_outlasts_the_drain_window(self):
        self.publish("x" * 900_000)
        connection = http.client.HTTPConnection("127.0.0.1", self.headwayd.port, timeout=20)
        self.addCleanup(connection.close)
        connection.request(
            "GET",
            "/bus/b/events?follow=0",
            headers={"Authorization": f"Bearer {self.headwayd.token}"},
        )
        response = connection.getresponse()
        start = response.read(780_000)
        time.sleep(0.5)
        self.assertRegex(
            (start + response.read())[-300:], rb'"type":"closed","data":{"reason":"end"}'
        )


if __name__ == "__main__":
    main()
