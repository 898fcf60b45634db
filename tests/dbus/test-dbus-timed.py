#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Values that expire and scheduled events over D-Bus, against a real headwayd."""

from __future__ import annotations

import json
import socket
import time
from typing import Any

from daemon_harness import (
    BUS,
    NAME,
    PATIENCE,
    Case,
    Client,
    GLib,
    main,
    path_of_bus,
    wait_until,
)

HOUR_MS = 3600 * 1000


def options(**given: Any) -> dict[str, GLib.Variant]:
    return {
        key.replace("_", "-"): GLib.Variant({bool: "b", int: "t", str: "s"}[type(value)], value)
        for key, value in given.items()
    }


def publish(client: Client, topic: str, **given: Any) -> Any:
    return client.bus("b", "Publish", "(ssa{sv})", topic, "1", options(**given))


class TimedTest(Case):
    def setUp(self) -> None:
        super().setUp()
        self.daemon = self.run_daemon()
        self.own = self.client()
        self.own.create("b")

    def tearDown(self) -> None:
        self.assert_clean(self.daemon)

    def fetch(self, **given: Any) -> list[Any]:
        return self.own.bus("b", "Fetch", "(tua{sv})", 0, 100, options(**given))[0]

    def removals(self) -> dict[str, str]:
        return {
            event[1]: json.loads(event[6]["meta"])["expired"]
            for event in self.fetch()
            if event[5] == "null"
        }

    def scheduled(self, after: str = "", limit: int = 100) -> Any:
        return self.own.bus("b", "ListScheduled", "(su)", after, limit)

    def cancel(self, key: str, **given: Any) -> int:
        return self.own.bus("b", "CancelScheduled", "(sa{sv})", key, options(**given))[0]

    def open_publisher(self, client: Client) -> Any:
        reply, fds = client.connection.call_with_unix_fd_list_sync(
            NAME,
            path_of_bus("b"),
            BUS,
            "OpenPublisher",
            GLib.Variant("(sa{sv})", ("ndjson", {})),
            None,
            0,
            -1,
            None,
            None,
        )
        with socket.socket(fileno=fds.steal_fds()[reply.unpack()[0]]) as end:
            end.settimeout(PATIENCE)
            return self.enterContext(end.makefile("rwb", buffering=0))

    def test_a_value_ends_with_its_time_its_connection_or_its_stream(self) -> None:
        leaving = self.client()
        publish(self.own, "ttl", retain=True, ttl_ms=1)
        publish(self.own, "stays", retain=True, transient=True)
        publish(leaving, "long", retain=True, ttl_ms=HOUR_MS)
        publish(leaving, "one", retain=True, transient=True)
        leaving.bus(
            "b",
            "PublishMany",
            "(a(ssa{sv})a{sv})",
            [("many", "1", options(retain=True, transient=True))],
            {},
        )
        stream = self.open_publisher(self.own)
        stream.write(b'{"topic":"line","data":1,"retain":true,"transient":true}\n')
        self.assertIn(b'"id"', stream.readline())
        wait_until(lambda: self.removals() == {"ttl": "ttl"}, "the end of the time to live")
        leaving.leave()
        stream.close()
        wait_until(lambda: len(self.removals()) == 4, "the removal of transient values")
        self.assertEqual(
            self.removals(),
            {"ttl": "ttl", **dict.fromkeys(("one", "many", "line"), "disconnected")},
        )
        self.assertEqual([event[1] for event in self.fetch(values=True)], ["stays", "long"])

    def test_an_event_is_published_when_it_is_due(self) -> None:
        before_ms = time.time() * 1000
        event_id, outcome = publish(self.own, "soon", delay_ms=50)
        self.assertEqual((event_id, outcome["at"] >= before_ms + 49), (0, True))
        self.own.bus("b", "PublishMany", "(a(ssa{sv})a{sv})", [("past", "1", {})], options(at=0))
        wait_until(lambda: len(self.fetch()) == 2, "both events")
        self.assertGreaterEqual(
            {event[1]: event[4] for event in self.fetch()}["soon"], outcome["at"] * 1000
        )

    def test_advance(self) -> None:
        def advance(key: str) -> int:
            return self.own.bus("b", "AdvanceScheduled", "(s)", key)[0]

        publish(self.own, "once", delay_ms=HOUR_MS, key="k")
        publish(self.own, "hourly", every_ms=HOUR_MS, key="hourly")
        for key, text in ("hourly", "recurs"), ("", "key"), ("ä", "key"):
            self.assertRaisesRegex(Exception, f"InvalidOption.*{text}", advance, key)
        self.assertEqual([advance("none"), advance("k")], [0, 1])
        wait_until(self.fetch, "the event")
        self.assertEqual([event[1] for event in self.fetch()], ["once"])

    def test_replace_list_and_cancel(self) -> None:
        at = int(time.time() * 1000) + HOUR_MS
        publish(self.own, "old", at=at, key="k", replace=True)
        publish(self.own, "new", at=at + 2, key="k", replace=True)
        self.assertEqual(
            [publish(self.own, "once", at=at + 1, key="j")[1] for _ in range(2)],
            [
                {"at": at + 1, "in-memory": True},
                {"at": at + 1, "duplicate": True, "in-memory": True},
            ],
        )
        stream = self.open_publisher(self.own)
        stream.write(b'{"topic":"line","data":1,"at":%d}\n' % (at + 3))
        self.assertEqual(json.loads(stream.readline()), {"at": at + 3, "inMemory": True})
        first, after = self.scheduled(limit=2)
        rest, end = self.scheduled(after)
        self.assertEqual(
            ([(when - at, key, event[1]) for when, key, event in first + rest], end),
            ([(1, "j", "once"), (2, "k", "new"), (3, "", "line")], ""),
        )
        # An empty key, as from an unset variable, must not mean all.
        self.assert_refused("InvalidOption", self.cancel, "")
        self.assert_refused("InvalidOption", lambda: self.cancel("k", all=True))
        self.assertEqual(
            [self.cancel("k"), self.cancel("k"), self.cancel("", all=True), self.scheduled()],
            [1, 0, 2, ([], "")],
        )

    def test_bad_options_publish_nothing(self) -> None:
        for given in (
            {"retain": True, "ttl_ms": 0},
            {"ttl_ms": 5},
            {"transient": True},
            {"delay_ms": 1, "at": 1},
            {"replace": True},
            {"delay_ms": 2**64 - 1},
            {"at": 2**53 - 1},
            {"delay_ms": 1, "replace": True},
        ):
            self.assert_refused("InvalidOption", lambda: publish(self.own, "a", **given))
        for events, given in (
            ([("a", "1", options(delay_ms=1))], {}),
            ([("a", "1", {})] * 2, options(delay_ms=1)),
        ):
            self.assert_refused(
                "InvalidOption",
                self.own.bus,
                "b",
                "PublishMany",
                "(a(ssa{sv})a{sv})",
                events,
                given,
            )
        for arguments in (("x", 1), ("1-", 1), ("", 0)):
            self.assert_refused("InvalidOption", self.scheduled, *arguments)
        self.assertEqual((self.fetch(), self.scheduled()), ([], ([], "")))


if __name__ == "__main__":
    main()
