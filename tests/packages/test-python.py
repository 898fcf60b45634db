# SPDX-License-Identifier: LGPL-2.1-or-later
"""What only the Python package has: its methods, their checks of arguments, and handlers that
misbehave.
"""
import asyncio
import collections
import concurrent.futures
import contextlib
import ctypes
import dataclasses
import datetime
import decimal
import inspect
import logging
import multiprocessing
import os
import pathlib
import pickle
import select
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
import unittest.mock
import urllib.request
import uuid

import rig
from rig import QUEUE, wait_for
from support import long
from timing import limit, stretched

import headway

logging.getLogger("headway").addHandler(logging.NullHandler())
HOUR = datetime.timedelta(hours=1)


class Case(rig.Case):
    def setUp(self):
        super().setUp()
        self.start_daemon(*self.arguments())
        self.enterContext(unittest.mock.patch.dict(os.environ, self.daemon.environment, clear=True))
        self.client = self.enterContext(headway.Client())

    def arguments(self):
        return []

    def count_failed(self, handler, **options):
        """Works until the group is empty, and returns the number of failed jobs in the error."""
        with self.assertRaises(headway.JobFailed) as caught:
            self.client.work("q", "g", handler, until_empty=True, **options)
        return caught.exception.count

    def refusal(self, function, *arguments, **keywords):
        with self.assertRaises(headway.Error) as caught:
            function(*arguments, **keywords)
        return caught.exception

    def queue(self, *values, **options):
        self.client.create_bus("q", queue=True)
        self.client.create_group("q", "g", **options)
        return self.client.publish_many("q", [("t", value) for value in values])

    def job(self, number):
        return self.client.list_jobs("q", number)[0]


class Calls(Case):
    def test_both_clients_have_the_same_methods(self):
        blocking, asynchronous = (
            {
                name: list(inspect.signature(method).parameters)
                for name, method in vars(kind).items()
                if not name.startswith("_")
            }
            for kind in (headway.Client, headway.AsyncClient)
        )
        self.assertEqual(blocking, asynchronous)
        client = headway.AsyncClient()
        self.assertEqual([asyncio.run(client.publish("b", "t")) for _ in range(2)], [1, 2])

    def test_events_and_values(self):
        self.assertEqual(self.client.publish_many("b", []), [])
        ids = self.client.publish_many(
            "b",
            [
                ("a.1", "\ud800"),
                {"topic": "a.2", "data": 2, "retain": True, "type": "x", "meta": {"k": 1}},
            ],
        )
        self.assertEqual(
            [
                *ids,
                *(
                    self.client.publish("b", "c", 3, key="k", retain=True, ttl=HOUR)
                    for _ in range(2)
                ),
            ],
            [1, 2, 3, 3],
        )
        error = self.refusal(self.client.publish, "b", "c", 4, key="k")
        self.assertEqual((error.code, error.status, error.in_doubt), ("key_reused", 422, False))
        self.assertEqual(vars(pickle.loads(pickle.dumps(error))), vars(error))
        self.assertEqual(
            (self.client.values("b"), self.client.values("b", "a.*")),
            ({"a.2": 2, "c": 3}, {"a.2": 2}),
        )
        first, second = self.client.history(
            "b", "a.*", since=HOUR, until=datetime.datetime.now() + HOUR
        )
        self.assertEqual((first.data, second.type, second.meta["k"]), ("\ud800", "x", 1))
        self.assertEqual(next(self.client.subscribe("b", after=first.position)).id, 2)
        events = self.client.subscribe("b", values=True)
        self.assertEqual(
            [(event.data, event.retain) for event in (next(events), next(events))],
            [(2, True), (3, True)],
        )

    def test_history_has_all_pages_and_reports_a_gap(self):
        self.client.create_bus("b", ring_size=1500)
        self.client.publish_many("b", [("t", number) for number in range(1, 1601)])
        events = self.client.history("b", after=40)
        self.assertEqual(
            ([event.data for event in events], events[0].lost, events[1].lost),
            (list(range(101, 1601)), 60, 0),
        )
        self.assertEqual(
            [event.id for event in self.client.history("b", last=1200)], list(range(401, 1601))
        )
        self.assertEqual(len(self.client.history("b", limit=1001)), 1001)

    def test_a_put_is_repeated_unless_it_publishes(self):
        client = self.enterContext(headway.Client(self.start_proxy().address))
        self.proxy.spoil("PUT", "answer")
        client.request("PUT", "/bus/b", {})
        self.proxy.spoil("PUT", "answer")
        self.assertTrue(self.refusal(client.request, "PUT", "/bus/b/topics/t", 1).in_doubt)
        self.assertEqual(len(self.client.history("b")), 1)

    def test_topics_stay_text_in_urls(self):
        for topic in "a&last=1", "a+b", "a%41", "a#?/b", "ü=€":
            number = self.client.publish("b", topic)
            self.assertEqual(
                [(event.id, event.topic) for event in self.client.history("b", topic)],
                [(number, topic)],
            )

    def test_an_integer_too_long_for_python_stops_no_reader(self):
        with self.daemon.connect() as connection:
            connection.sendall(
                b"POST /bus/b/topics/t HTTP/1.1\r\nHost: x\r\nContent-Length: 5002\r\n\r\n["
                + b"9" * 5000
                + b"]"
            )
            connection.recv(1000)
        self.assertEqual(self.client.history("b")[0].data, [10**5000 - 1])

    def test_running_a_scheduled_event_and_purging(self):
        self.client.schedule("b", "t", 1, delay=HOUR, key="a+b")
        self.assertEqual(self.client.run_scheduled("b", "a+b"), 1)
        self.assertEqual([job["id"] for job in self.client.list_jobs("b", since=HOUR)], [1])
        self.assertEqual(self.client.purge("b", until=HOUR)["events"], 0)
        self.assertEqual(self.client.purge("b")["events"], 1)

    def test_since_selects_the_jobs_of_every_page(self):
        self.client.create_bus("b", queue=True)
        self.client.create_group("b", "g")
        self.client.publish_many("b", [{"topic": "t", "data": n} for n in range(1500)])
        time.sleep(0.01)
        start = datetime.datetime.now(datetime.timezone.utc)
        time.sleep(0.01)
        for count in 1000, 100:
            self.client.request("POST", "/bus/b/groups/g/take", {"max": count})
        self.assertEqual(len(self.client.list_jobs("b", since=start)), 1100)

    def test_scheduling(self):
        due = datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0) + HOUR
        self.assertEqual(self.client.schedule("b", "t", 1, at=due, key="a+b"), due)
        self.client.schedule("b", "t", 2, every=2 * HOUR, key="daily")
        self.assertEqual(
            [event["key"] for event in self.client.list_scheduled("b")], ["a+b", "daily"]
        )
        self.assertEqual(
            (self.client.cancel_scheduled("b", "a+b"), self.client.cancel_scheduled("b", all=True)),
            (1, 1),
        )
        self.client.schedule("b", "t", 3, delay=0.01)
        self.assertEqual(next(self.client.subscribe("b", after=0)).data, 3)

    def test_a_fixed_hour_needs_a_zone_unless_the_local_one_is_utc(self):
        def schedule(cron, **options):
            self.client.schedule("b", "t", cron=cron, key="k", **options)

        self.addCleanup(time.tzset)
        self.addCleanup(os.environ.pop, "TZ")
        # In any season, one of the last two has the offset of UTC.
        for zone in "JST-9", "GMT0BST,M3.5.0,M10.5.0", "AAA0BBB,M10.5.0,M3.5.0":
            os.environ["TZ"] = zone
            time.tzset()
            for cron in "30 7 * * *", " */5\t8-18 * * mon ", "@Daily", "@monthly":
                with self.assertRaisesRegex(headway.Error, "fixed hour.*time_zone="):
                    schedule(cron)
                schedule(cron, time_zone="UTC")
            for cron in "30 * * * *", "0 */2 * * *", "@hourly":
                schedule(cron)
            for cron in "@reboot", "0 0 7 * * *":
                self.assertEqual(self.refusal(schedule, cron).status, 400)
        os.environ["TZ"] = "UTC0"
        time.tzset()
        schedule("30 7 * * *")

    def test_scheduling_makes_a_missing_bus_durable(self):
        with self.assertNoLogs("headway"):
            self.client.schedule("b", "t", 1, delay=HOUR)
        self.assertEqual(self.client.request("GET", "/bus/b")["storage"], "durable")

    def test_scheduling_makes_a_bus_durable_that_has_just_been_closed(self):
        for _ in range(5):
            self.client.schedule("b", "t", 1, delay=HOUR)
            self.assertEqual(self.client.request("GET", "/bus/b")["storage"], "durable")
            self.client.request("DELETE", "/bus/b")

    def test_scheduling_warns_once_of_a_bus_in_memory_with_the_least_permission(self):
        client = self.enterContext(
            headway.Client(token=self.daemon.token("web", "publish volatile"))
        )
        self.client.create_bus("volatile")
        with self.assertLogs("headway") as logs:
            for _ in range(2):
                client.schedule("volatile", "t", 1, delay=HOUR)
        self.assertEqual(['bus "volatile" is in memory' in line for line in logs.output], [True])

    def test_scheduling_warns_if_the_schedule_stays_as_it_was(self):
        first = int(time.time()) // 60 * 60 + 3601
        with self.assertNoLogs("headway"):
            for at in first, first, first - 7200:
                self.client.schedule("b", "t", 1, at=at, every=2 * HOUR, key="report")
            self.client.schedule("b", "t", 1, delay=HOUR, key="once")
        with self.assertLogs("headway") as logs:
            self.assertEqual(
                self.client.schedule(
                    "b", "t", 1, at=first + 60, every=2 * HOUR, key="report"
                ).timestamp(),
                first,
            )
            self.client.schedule("b", "t", 1, delay=2 * HOUR, key="once")
        self.assertRegex(
            "\n".join(logs.output),
            r'"report" is unchanged and keeps its time.*\n.*nothing was scheduled.*"once"',
        )

    def test_the_priority_of_an_event_cannot_be_set(self):
        self.client.publish("b", "t", priority=2)
        [event] = self.client.history("b")
        self.assertRaises(AttributeError, setattr, event, "priority", 3)
        self.assertEqual(event.priority, 2)

    def test_plausible_arguments_are_understood(self):
        self.queue(1)
        self.client.publish("q", "7")
        self.assertEqual([job["id"] for job in self.client.list_jobs("q", "2", topics=[7])], [2])
        self.assertEqual(self.client.create_bus("other", queue="enabled")["whenFull"], "refuse")
        self.client.schedule("q", "t", at=0)
        wait_for(lambda: len(self.client.history("q")) == 3)

    def test_a_whole_number_may_have_a_decimal_point(self):
        client = self.client
        self.queue(1)
        self.assertEqual(client.create_group("q", "g", attempts=2.0)["attempts"], 2)
        for priority in 2.0, "2.0":
            client.publish("q", "t", priority=priority)
        for selection in {"after": 1.0}, {"last": 2.0, "before": 4.0, "limit": 2.0}:
            self.assertEqual([each.priority for each in client.history("q", **selection)], [2, 2])
        for ids in 2.0, ["2.0"]:
            self.assertEqual([job["id"] for job in client.list_jobs("q", ids, limit=1.0)], [2])
        client.work("q", "g", lambda job: job.id, concurrency=2.0, until_empty=True)
        self.assertEqual(client.wait("q", 2.0), 2)

    def test_operations_on_jobs(self):
        self.queue(1, 2, 3, attempts=1, types="message")
        self.assertRaises(TimeoutError, self.client.wait_until_empty, "q", timeout=0)
        self.assertEqual(
            (self.client.list_jobs("q", []), self.refusal(self.client.cancel_jobs, "q", []).status),
            ([], 400),
        )
        self.assertEqual(
            (self.refusal(self.client.cancel_jobs, "q").status, self.client.cancel_jobs("q", 1)),
            (400, 1),
        )
        self.assertEqual(self.refusal(self.client.wait, "q", 1).state, "cancelled")
        self.assertEqual(self.count_failed(lambda job: 6 // (job.data - 2)), 1)
        self.assertEqual(self.refusal(self.client.wait_until_empty, "q").count, 1)
        with self.assertRaisesRegex(headway.JobFailed, '1 job has failed; "headway jobs q"'):
            asyncio.run(headway.AsyncClient().wait_until_empty("q", group="g"))
        self.assertIn("ZeroDivisionError", self.refusal(self.client.wait, "q", 2).reason)
        self.assertEqual(
            [job["id"] for job in self.client.list_jobs("q", states=["failed", "done"])], [2, 3]
        )
        self.assertEqual(
            (self.client.wait("q", 3), self.client.retry_jobs("q", states="failed")), (6, 1)
        )
        self.assertEqual(
            self.refusal(self.client.wait, "q", self.client.publish("q", "t", type="no-job")).code,
            "not_found",
        )
        self.client.work("q", "other", lambda job: "second", until_empty=True, topics="t")
        self.assertEqual(
            (self.refusal(self.client.wait, "q", 3).code, self.client.wait("q", 3, group="other")),
            ("ambiguous", "second"),
        )

    def test_tickets_and_other_routes(self):
        self.assertRegex(
            self.client.create_ticket("b", "https://example.org", topics="a.*", expires=HOUR),
            "^hwt_",
        )
        self.assertEqual(
            self.refusal(self.client.create_ticket, "b", "https://example.org", topics=[]).status,
            400,
        )
        self.assertEqual(self.client.request("PUT", "/bus/b", {"ringSize": 99})["ringSize"], 99)
        self.assertEqual(self.client.request("get", "/bus/b/log", params={"last": 1})["events"], [])
        self.assertIn("headway_", self.client.request("GET", "/metrics"))
        self.assertIsNone(self.client.request("DELETE", "/bus/b"))

    def test_a_post_that_may_have_arrived_is_not_repeated(self):
        self.start_proxy().spoil("/topics/", "answer")
        with headway.Client(self.proxy.address) as client:
            self.assertTrue(self.refusal(client.request, "POST", "/bus/b/topics/t", 1).in_doubt)
        self.assertEqual(len(self.client.history("b")), 1)

    def test_common_types_are_sent_as_json(self):
        @dataclasses.dataclass
        class Order:
            id: uuid.UUID
            parts: list

        parts = [
            datetime.datetime(2026, 1, 2, 3, 4, tzinfo=datetime.timezone.utc),
            datetime.date(2026, 1, 2),
            decimal.Decimal("0.10"),
            pathlib.Path("/a b"),
            {1: 2**64},
        ]
        wanted = {
            "id": str(uuid.UUID(int=7)),
            "parts": ["2026-01-02T03:04:00+00:00", "2026-01-02", "0.10", "/a b", {"1": 2**64}],
        }
        self.queue(Order(uuid.UUID(int=7), parts))
        self.client.work("q", "g", lambda job: Order(job.data["id"], parts), until_empty=True)
        self.assertEqual(
            (self.client.history("q")[0].data, self.client.wait("q", 1)), (wanted, wanted)
        )

    def test_keys_that_collide_are_logged(self):
        data = [{1: "a", "1": "b"}]
        with self.assertLogs("headway") as logs:
            self.assertEqual([self.client.publish("twice", "t", data) for _ in range(2)], [1, 2])
        self.assertEqual(["only one of their values" in line for line in logs.output], [True])
        self.queue(0)
        with self.assertLogs("headway") as logs:
            self.client.work("q", "g", lambda job: data, until_empty=True)
        self.assertEqual((self.job(1)["state"], 'become "1"' in logs.output[0]), ("done", True))

    def test_plausible_types_are_understood(self):
        self.queue(*range(12), retry_ms=HOUR, timeout_ms=2 * HOUR)
        group = self.client.request("GET", "/bus/q/groups/g")
        self.assertEqual((group["retryMs"], group["timeoutMs"]), (3600000, 7200000))
        self.assertEqual(
            self.client.create_bus("b", storage="durable", keep_seconds=HOUR)["keepSeconds"], 3600
        )
        self.assertEqual(self.client.create_bus("e", expire_seconds=HOUR)["expireSeconds"], 3600)
        self.assertEqual([job["id"] for job in self.client.list_jobs("q", "12")], [12])
        self.assertEqual(
            [job["id"] for job in self.client.list_jobs("q", [decimal.Decimal(12)])], [12]
        )
        self.assertEqual(
            self.refusal(
                headway.Client(f"http+unix:{self.folder}/none", retry_for=False).values, "b"
            ).code,
            "unavailable",
        )
        self.assertEqual(
            (self.client.cancel_jobs("q", "12"), self.job(1)["state"], self.job(12)["state"]),
            (1, "waiting", "cancelled"),
        )
        tomorrow = datetime.date.today() + 48 * HOUR
        moments = time.time() - 60, time.time() + 60, tomorrow
        self.assertEqual(
            [len(self.client.history("q", since=since)) for since in moments], [12, 0, 0]
        )
        due = int(time.time()) + 60
        self.assertEqual(self.client.schedule("b", "t", at=due).timestamp(), due)

    def test_all_ids_of_a_batch_can_be_listed(self):
        ids = self.queue(*range(4096))
        self.assertEqual(
            [job["id"] for job in self.client.list_jobs("q", [*reversed(ids), 1])], ids
        )
        self.assertEqual(
            [job["id"] for job in self.client.list_jobs("q", ids, limit=700)], ids[:700]
        )

    def test_a_large_event_gets_the_refusal_of_headwayd(self):
        error = self.refusal(self.client.publish, "b", "t", "x" * (20 << 20))
        self.assertEqual((error.code, error.in_doubt), ("too_large", False))

    def test_a_connection_that_headwayd_has_closed_is_not_used(self):
        async def main():
            async with headway.AsyncClient(retry_for=0) as client:
                await client.list_jobs("q")
                self.daemon.restart()  # which blocks the event loop
                return await client.cancel_jobs("q", 1)

        self.queue(1, 2)
        self.assertEqual((asyncio.run(main()), self.client.cancel_jobs("q", 2)), (1, 1))

    def test_connections_are_checked_without_poll(self):
        self.queue(1, 2)
        client = self.enterContext(headway.Client(retry_for=0))
        with unittest.mock.patch.dict(vars(select)):
            del select.poll  # as eventlet does
            self.assertEqual((len(client.list_jobs("q")), client.cancel_jobs("q", 1)), (2, 1))
            self.daemon.restart()
            self.assertEqual(client.cancel_jobs("q", 2), 1)

    def test_a_handler_can_be_tested_with_a_job(self):
        job = headway.Job(data={"at": datetime.date(2026, 1, 2)}, topic="a.b", attempt=2)
        self.assertEqual(
            (job.data, job.topic, job.event.topic, job.attempt, job.last_progress),
            ({"at": "2026-01-02"}, "a.b", "a.b", 2, None),
        )
        job.progress({"page": 3})
        self.assertEqual((job.last_progress, job.cancelled.is_set()), ({"page": 3}, False))

    def test_bad_arguments(self):
        client = self.client
        for kind, text, call in [
            (ValueError, "JSON", lambda: client.publish("b", "t", float("nan"))),
            (TypeError, "JSON", lambda: client.publish("b", "t", b"bytes")),
            (headway.Error, "valid key", lambda: client.publish("b", "t", key="a\r\nX: y")),
            (headway.Error, "bus name", lambda: client.publish("..", "t")),
            (headway.Error, "group name", lambda: client.work("b", "g/take", print)),
            (headway.Error, "attemps", lambda: client.work("b", "g", print, attemps=3)),
            (headway.Error, "use attempts", lambda: client.work("b", "g", print, max_attempts=5)),
            (headway.Error, "topic comes before the data", lambda: client.publish("b", {"a": 1})),
            (TypeError, "topic, data", lambda: client.publish_many("b", ["ab"])),
            (TypeError, "need a key", lambda: client.schedule("b", "t", every=5)),
            (ValueError, "negative", lambda: client.schedule("b", "t", delay=-1)),
            (TypeError, "separate", lambda: client.history("b", ["t"])),
            (ValueError, "at least one", lambda: client.history("b", types=[])),
            (headway.Error, "position|after", lambda: next(client.subscribe("b", after="x"))),
            (ValueError, "the id", lambda: client.wait("b", None)),
            (ValueError, "path", lambda: client.request("GET", "@example.org/")),
            (ValueError, "path", lambda: client.request("GET", "/bus/../tokens")),
            (ValueError, "concurrency", lambda: client.work("b", "g", print, concurrency=0)),
            (TypeError, "AsyncClient", lambda: client.work("b", "g", asyncio.sleep)),
            (TypeError, "generator", lambda: client.work("b", "g", lambda job: (yield))),
            (TypeError, "Event", lambda: client.work("b", "g", print, stop=lambda: False)),
            (TypeError, "True or False", lambda: client.work("b", "g", print, until_empty="false")),
            (TypeError, "True or False", lambda: client.create_bus("b", queue="no")),
            (headway.Error, "use timeout_ms", lambda: client.work("b", "g", print, timeout=30)),
            (TypeError, r"use schedule.*delay=", lambda: client.publish("b", "t", delay=5)),
            (
                TypeError,
                r"use schedule.*at=",
                lambda: client.publish_many("b", [{"topic": "t", "data": 1, "eta": 5}]),
            ),
            (TypeError, "pass it to the client", lambda: client.publish("b", "t", timeout=5)),
            (TypeError, "an id is", lambda: client.cancel_jobs("b", True)),
            (TypeError, "an id is", lambda: client.list_jobs("b", "1,2")),
            (TypeError, "an id is", lambda: client.list_jobs("b", 2.5)),
            (TypeError, "an id is", lambda: client.list_jobs("b", b"2")),
            (TypeError, "strings", lambda: client.list_jobs("b", topics=b"t")),
            (TypeError, "since 1970", lambda: client.history("b", until=False)),
            (TypeError, "since 1970", lambda: client.history("b", since=b"1h")),
            (TypeError, "the key", lambda: client.cancel_scheduled("b", b"k")),
            (TypeError, "the key", lambda: client.cancel_scheduled("b", False, all=True)),
            (TypeError, "strings", lambda: client.list_jobs("b", topics=[["t"]])),
            (TypeError, "since 1970", lambda: client.history("b", since=60)),
            (TypeError, "since 1970", lambda: client.schedule("b", "t", at=time.time() * 1000)),
            (TypeError, "the key", lambda: client.cancel_scheduled("b", {"key": "k"})),
            (TypeError, "data=", lambda: headway.Job({"file": "cat.jpg"})),
            (ValueError, "more than 0", lambda: headway.Client(timeout=0)),
            (TypeError, "delay=", lambda: headway.Retry(5)),
            (ValueError, "a day", lambda: headway.Retry(delay=25 * HOUR)),
            (
                ValueError,
                "1024",
                lambda: headway.Job(headway.Event(1, "t", None)).progress("x" * 1023),
            ),
        ]:
            with self.subTest(text):
                self.assertRaisesRegex(kind, text, call)


class Bounds(Case):
    def calls(self, address=None, **options):
        """Yields a function that makes a call, for each client."""

        async def call_async(name, *arguments, **keywords):
            async with headway.AsyncClient(address, **options) as client:
                return await getattr(client, name)(*arguments, **keywords)

        client = self.enterContext(headway.Client(address, **options))
        yield lambda name, *arguments, **keywords: getattr(client, name)(*arguments, **keywords)
        yield lambda *arguments, **keywords: asyncio.run(call_async(*arguments, **keywords))

    def test_timeout_bounds_a_call_to_a_frozen_headwayd(self):
        self.queue()
        for number, call in enumerate(self.calls(timeout=0.3), 1):
            self.daemon.process.send_signal(signal.SIGSTOP)
            began = time.monotonic()
            try:
                error = self.refusal(call, "publish", "q", "t")
                self.assertRaises(TimeoutError, call, "wait", "q", 1, timeout=0.1)
            finally:
                self.daemon.process.send_signal(signal.SIGCONT)
            self.assertLess(time.monotonic() - began, limit(1))
            self.assertEqual(
                (error.code, error.in_doubt, self.client.publish("q", "t", key=error.key)),
                ("unavailable", True, number),
            )

    def test_timeout_bounds_repetitions_and_an_answer_that_trickles(self):
        def trickle():
            for _ in range(2):
                with listener.accept()[0] as connection, contextlib.suppress(OSError):
                    connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n")
                    while connection.send(b" "):
                        time.sleep(0.05)

        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        threading.Thread(target=trickle, daemon=True).start()
        for address in (
            f"http://127.0.0.1:{listener.getsockname()[1]}",
            f"http+unix:{self.folder}/none",
        ):
            for call in self.calls(address, timeout=0.3, retry_for=HOUR):
                self.assertEqual(self.refusal(call, "publish", "q", "t").code, "unavailable")

    @stretched
    def test_timeout_does_not_shorten_a_wait(self, factor):
        self.queue(1)
        for call in self.calls(timeout=0.2 * factor):
            began = time.monotonic()
            with self.assertRaises(TimeoutError) as caught:
                call("wait", "q", 1, timeout=0.5 * factor)
            self.assertEqual(
                (time.monotonic() - began >= 0.5 * factor, caught.exception.__cause__), (True, None)
            )

    def check_connections(self, results):
        """`results` are those of the last 100 jobs, which were done while the first 100 were still
        awaited.
        """
        self.assertEqual(results, list(range(100, 200)))
        requests = [
            (request.connection, "wait=0ms" not in request.line)
            for request in self.proxy.seen("wait=")
        ]
        self.assertLessEqual(
            len({connection for connection, is_poll in requests[:200] if is_poll}), 64
        )
        self.assertLessEqual(len({request.connection for request in self.proxy.requests}), 128)

    def finish_late_jobs(self):
        wait_for(
            lambda: len({request.line.split("&")[0] for request in self.proxy.seen("wait=")})
            == 200,
            "all waits",
        )
        jobs = self.client.request("POST", "/bus/q/groups/g/take", {"max": 200})["jobs"][100:]
        self.client.request(
            "POST",
            "/bus/q/groups/g/ack",
            {"results": {job["receipt"]: job["event"]["data"] for job in jobs}},
        )

    def test_gathered_calls_share_few_connections_and_waits_hold_up_nothing(self):
        async def main():
            async with headway.AsyncClient(self.start_proxy().address) as client:
                waits = [asyncio.create_task(client.wait("q", number)) for number in ids]
                await asyncio.gather(*[client.publish("b", "t") for _ in range(300)])
                await asyncio.to_thread(self.finish_late_jobs)
                self.check_connections(
                    await asyncio.wait_for(asyncio.gather(*waits[100:]), rig.PATIENCE / 2)
                )

        ids = self.queue(*range(200))
        asyncio.run(main())

    def test_so_do_the_calls_of_threads(self):
        ids = self.queue(*range(200))
        client = self.enterContext(headway.Client(self.start_proxy().address))
        with concurrent.futures.ThreadPoolExecutor(400) as pool:
            waits = [pool.submit(client.wait, "q", number) for number in ids]
            try:
                list(pool.map(lambda _: client.publish("b", "t"), range(300)))
                self.finish_late_jobs()
                self.check_connections([wait.result(rig.PATIENCE / 2) for wait in waits[100:]])
            finally:
                self.daemon.call("DELETE", "/bus/q")


class Programs(Case):
    """Whole programs with a worker, and how they end."""

    def start(self, text):
        return self.launch(
            [sys.executable, "-u", "-c", f"import asyncio, headway, signal, sys, time\n{text}"],
            PYTHONPATH=rig.PYTHON_PACKAGE,
        )

    def test_an_abandoned_handler_does_not_hold_up_the_exit(self):
        self.queue(1, 2, attempts=1, timeout_ms=2000)
        programs = [
            self.start(
                "headway.Client().work('q', 'g', lambda job: print('started') or time.sleep(1000))"
            ),
            self.start(
                """
async def handle(job):
    print('started')
    while True:
        try:
            await asyncio.sleep(1000)
        except asyncio.CancelledError:
            pass
asyncio.run(headway.AsyncClient().work('q', 'g', handle))"""
            ),
        ]
        for program in programs:
            program.wait_lines(1)
            program.process.terminate()
        for program in programs:
            self.assertEqual(program.wait_exit(), 0, program.err)
            self.assertRegex(
                "\n".join(program.err),
                r"(?s)is abandoned.*in (<lambda>|handle\n.*in sleep)[^\n]*(\n    .*)?$",
            )

    def test_a_hung_thread_of_a_handler_is_abandoned(self):
        self.queue(0, 1, attempts=1, timeout_ms=500)
        program = self.start(
            """
import concurrent.futures, os
def hang():
    time.sleep(1000)
async def handle(job):
    call = asyncio.to_thread(hang)
    await (asyncio.gather(call) if job.data else call)
async def main():
    asyncio.get_running_loop().set_default_executor(concurrent.futures.ThreadPoolExecutor(2))
    try:
        await headway.AsyncClient().work('q', 'g', handle, concurrency=2)
    except headway.Error as error:
        print(error.code)
        os._exit(1)
asyncio.run(main())"""
        )
        program.wait_error("job 1 has timed out or lost its lease")
        self.assertEqual((program.wait_exit(), program.out), (1, ["handlers_stuck"]))
        self.assertRegex("\n".join(program.err), r"(?s)(is abandoned.*in hang.*){2}cannot exit")

    def test_a_hung_thread_ends_no_worker_whose_executor_is_free_or_only_busy(self):
        self.client.create_bus("q", queue=True)
        for group in "free", "busy":
            self.client.create_group("q", group, attempts=1, timeout_ms=500)
        self.client.publish("q", "t")
        programs = [
            self.start(
                f"""
import concurrent.futures, contextvars, logging, threading
release, abandoned = threading.Event(), asyncio.Event()
def notice(record):
    if 'is abandoned' in record.msg:
        abandoned.set()
async def handle(job):
    loop = asyncio.get_running_loop()
    if {group == 'busy'}:
        loop.call_soon(loop.run_in_executor, None, release.wait, context=outside)
    await asyncio.to_thread(release.wait)
async def main():
    loop = asyncio.get_running_loop()
    loop.set_default_executor(concurrent.futures.ThreadPoolExecutor(2))
    try:
        await headway.AsyncClient().work('q', '{group}', handle, stop=abandoned)
    finally:
        release.set()
    print('run_in_executor' in vars(loop))
outside = contextvars.copy_context()
logging.getLogger('headway').addFilter(notice)
asyncio.run(main())"""
            )
            for group in ("free", "busy")
        ]
        for program in programs:
            self.assertEqual((program.wait_exit(), program.out), (0, ["False"]), program.err)

    def test_a_call_in_any_pool_belongs_to_a_handler_only_if_it_has_its_context(self):
        self.queue("plain", "context", attempts=1, timeout_ms=500)
        program = self.start(
            """
import concurrent.futures, contextvars, functools
async def handle(job):
    pool, call = None, time.sleep
    if job.data == 'context':
        pool, call = concurrent.futures.ThreadPoolExecutor(), functools.partial(contextvars.copy_context().run, call)
    await asyncio.get_running_loop().run_in_executor(pool, call, 1000)
asyncio.run(headway.AsyncClient().work('q', 'g', handle))"""
        )
        program.wait_error("is abandoned")
        self.assertIn("job 2 ", next(line for line in program.err if "is abandoned" in line))

    def test_celery_stores_a_failure_whose_request_is_immutable(self):
        program = self.start(
            """
import celery, collections, headway.celery
backend = celery.Celery(backend='headway://').backend
request = collections.namedtuple('Request', 'chord errbacks')(None, None)
backend.mark_as_failure('a', KeyError(), request=request)
print(backend.get_state('a'))"""
        )
        self.assertEqual((program.wait_exit(), program.out), (0, ["FAILURE"]), program.err)

    def test_a_worker_says_if_it_cannot_notice_hung_threads(self):
        self.queue()
        program = self.start(
            """
class Loop(asyncio.SelectorEventLoop):
    run_in_executor = property(lambda self: super().run_in_executor)
Loop().run_until_complete(headway.AsyncClient().work('q', 'g', asyncio.sleep))"""
        )
        program.wait_error("cannot notice calls of asyncio.to_thread")

    def test_closing_the_client_waits_for_a_worker_that_is_stopping(self):
        self.queue(1)
        program = self.start(
            """
import os
async def handle(job):
    os.kill(os.getpid(), signal.SIGTERM)
    await asyncio.sleep(0.3)
    await asyncio.create_task(client.close())
async def main():
    stop = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)
    async with client:
        task = asyncio.create_task(client.work('q', 'g', handle))
        await stop.wait()
    os._exit(0 if task.done() else 1)
client = headway.AsyncClient()
asyncio.run(main())"""
        )
        self.assertEqual((program.wait_exit(), self.job(1)["state"]), (0, "done"))

    def test_a_program_with_stop_decides_how_long_it_waits(self):
        async def handle(job):
            stop.set()
            await asyncio.sleep(1000)

        async def main():
            async with headway.AsyncClient() as client:
                task = asyncio.create_task(client.work("q", "g", handle, stop=stop))
                await stop.wait()
            return task.done()

        self.queue(1)
        stop = asyncio.Event()
        self.assertEqual((asyncio.run(main()), self.job(1)["state"]), (False, "waiting"))

    def test_an_exception_of_a_signal_handler_reaches_the_host_of_a_task(self):
        self.queue(1)
        program = self.start(
            """
signal.signal(signal.SIGTERM, lambda *_: 1 / 0)
async def handle(job):
    print('started')
    await asyncio.sleep(1000)
async def main():
    task = asyncio.create_task(headway.AsyncClient().work('q', 'g', handle))
    await asyncio.sleep(1000)
asyncio.run(main())"""
        )
        program.wait_lines(1)
        time.sleep(0.1)
        program.process.terminate()
        self.assertEqual((program.wait_exit(), self.job(1)["state"]), (1, "waiting"))

    def test_an_exit_of_a_signal_handler_does_not_hide_lost_outcomes(self):
        self.queue(1)
        program = self.start(
            """
import threading
ended = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: sys.exit(ended.set()))
headway.Client(retry_for=0.2).work('q', 'g', lambda job: print('started') or ended.wait())"""
        )
        program.wait_lines(1)
        self.daemon.end()
        program.process.terminate()
        self.assertEqual(program.wait_exit(), 1)

    def test_a_program_that_runs_on_after_a_signal_is_told(self):
        self.queue(1, 2)
        text = """
import os
async def handle(job):
    os.kill(os.getpid(), signal.SIGTERM)
    await asyncio.sleep(0.1)
async def main():
    await headway.AsyncClient().work('q', 'g', handle)
    await asyncio.sleep(6)
asyncio.run(main())"""
        programs = [
            self.start(text),
            self.start(f"signal.signal(signal.SIGTERM, lambda *_: None){text}"),
        ]
        self.assertEqual(
            [
                (program.wait_exit(), "the program runs on" in "".join(program.err))
                for program in programs
            ],
            [(0, True), (0, False)],
        )

    def test_a_host_that_exits_in_its_handler_lets_the_job_finish(self):
        self.queue(1)
        program = self.start(
            "signal.signal(signal.SIGTERM, lambda *_: sys.exit(7))\n"
            "headway.Client().work('q', 'g', lambda job: print('started') or time.sleep(0.5))"
        )
        program.wait_lines(1)
        program.process.terminate()
        self.assertEqual((program.wait_exit(), self.job(1)["state"]), (7, "done"))

    def test_it_also_lets_the_jobs_of_all_workers_of_a_loop_finish(self):
        self.queue(1)
        program = self.start(
            """
signal.signal(signal.SIGTERM, lambda *_: sys.exit(7))
async def handle(job):
    print('started')
    await asyncio.sleep(1)
async def main():
    await asyncio.gather(headway.AsyncClient().work('q', 'g', handle), headway.AsyncClient().work('idle', 'g', handle))
asyncio.run(main())"""
        )
        program.wait_lines(1)
        program.process.terminate()
        self.assertEqual((program.wait_exit(), self.job(1)["state"]), (7, "done"))

    def test_a_repeat_that_waits_for_the_interpreter_lock_is_the_same_request(self):
        self.queue(1, 2)
        for number, call in enumerate(
            [
                "headway.Client().work('q', 'g', handle)",
                "asyncio.run(headway.AsyncClient().work('q', 'g', handle_async))",
            ],
            1,
        ):
            # The functions of a PyDLL keep the lock.
            program = self.start(
                f"""
import ctypes, os
def handle(job):
    os.kill(os.getpid(), signal.SIGTERM)
    time.sleep(0.1)
    ctypes.PyDLL(None).system(b'kill %d; sleep 0.7' % os.getpid())
async def handle_async(job):
    handle(job)
{call}"""
            )
            self.assertEqual((program.wait_exit(), self.job(number)["state"]), (0, "done"))

    def test_a_second_signal_ends_a_blocked_event_loop(self):
        self.queue(1)
        program = self.start(
            """
async def handle(job):
    print('started')
    while True:  # Python handles a signal that comes just before a sleep only after it
        time.sleep(0.1)
asyncio.run(headway.AsyncClient().work('q', 'g', handle))"""
        )
        program.wait_lines(1)
        program.process.terminate()
        program.wait_error("waiting for 1 running job")
        time.sleep(1)
        program.process.terminate()
        self.assertEqual(program.wait_exit(), -signal.SIGTERM)

    def test_a_signal_handler_that_is_installed_meanwhile_stays(self):
        self.queue(1)
        program = self.start(
            """
async def handle(job):
    global earlier
    earlier = signal.signal(signal.SIGTERM, lambda *_: print('host'))
asyncio.run(headway.AsyncClient().work('q', 'g', handle, until_empty=True))
signal.raise_signal(signal.SIGTERM)
signal.signal(signal.SIGTERM, earlier)
signal.raise_signal(signal.SIGTERM)"""
        )
        self.assertEqual((program.wait_exit(), program.out), (-signal.SIGTERM, ["host"]))


class Workers(Case):
    def test_patterns_from_an_iterator_survive_waiting_for_the_bus(self):
        with concurrent.futures.ThreadPoolExecutor() as pool, self.assertLogs("headway") as logs:
            worker = pool.submit(
                self.client.work, "q", "g", lambda job: None, topics=iter(["a"]), until_empty=True
            )
            wait_for(lambda: logs.output, "the warning")
            self.client.create_bus("q", queue=True)
        worker.result()
        self.assertEqual(self.client.request("GET", "/bus/q/groups/g")["topics"], ["a"])

    def test_a_reason_has_the_causes_that_a_traceback_has(self):
        def handle(job):
            try:
                raise ExceptionGroup("both", [KeyError("a"), OSError("b")])
            except Exception as cause:
                if job.data == "named":
                    raise headway.PermanentFailure("no") from cause
                if job.data == "suppressed":
                    raise ValueError("no") from None
                raise (ValueError if job.data == "implicit" else headway.PermanentFailure)("no")

        self.queue("named", "implicit", "suppressed", "deliberate", attempts=1)
        self.assertEqual(self.count_failed(handle), 4)
        causes = "; caused by ExceptionGroup: both (2 sub-exceptions); caused by KeyError: 'a'; caused by OSError: b"
        self.assertEqual(
            [self.job(number)["reason"] for number in range(1, 5)],
            ["no" + causes, "ValueError: no" + causes, "ValueError: no", "no"],
        )

    def test_a_final_failure_is_logged_with_the_errors_of_its_program(self):
        def handle(job):
            try:
                subprocess.run(
                    "seq 10000 >&2; exit 3",
                    shell=True,
                    check=True,
                    capture_output=True,
                    text=job.data,
                )
            except subprocess.CalledProcessError as error:
                raise headway.PermanentFailure("no") from error

        self.queue(True, False)
        with self.assertLogs("headway") as logs:
            self.assertEqual(self.count_failed(handle), 2)
        self.assertIn("job 1 failed and will not be retried: no", logs.output[0])
        for number in 1, 2:
            self.assertRegex(
                self.job(number)["reason"], r"(?s)exit status 3.{1000,2100}9999\s10000$"
            )

    def test_a_job_that_returns_a_response_is_done_without_a_result(self):
        import httpx

        class Response:
            pass

        url = f"{self.start_proxy().address}/health"
        results = [httpx.get(url), self.enterContext(urllib.request.urlopen(url)), Response()]
        self.queue(0, 1, 2)
        self.assertEqual(self.count_failed(lambda job: results[job.data]), 1)
        self.assertEqual([self.client.wait("q", number) for number in (1, 2)], [None, None])

    def test_a_refused_result_fails_only_its_own_job(self):
        deep = []
        for _ in range(600):
            deep = [deep]
        results = ["x" * 65534, deep, "x" * 65535, "small"]
        self.queue(*range(4))
        self.assertEqual(self.count_failed(lambda job: results[job.data], concurrency=4), 2)
        self.assertEqual(
            [self.job(number)["state"] for number in range(1, 5)],
            ["done", "failed", "failed", "done"],
        )
        self.assertIn("result", self.job(2)["reason"])

    def test_any_exception_makes_a_reason(self):
        class Unprintable(Exception):
            __str__ = None

        errors = [
            ValueError("a\0b\ud800"),
            ValueError("x" * 1000000),
            Unprintable(),
            headway.PermanentFailure(),
        ]

        def handle(job):
            raise errors[job.data]

        self.queue(*range(4), attempts=1)
        self.assertEqual(self.count_failed(handle), 4)
        for number, text in enumerate(
            ["ValueError: a b", "xxx", "Unprintable", "PermanentFailure"], 1
        ):
            self.assertIn(text, self.job(number)["reason"])

    def test_exit_in_a_handler_fails_the_attempt_and_ends_the_worker(self):
        async def leave(job):
            sys.exit(3)

        self.queue(1, 2, 3, attempts=1)
        before = signal.getsignal(signal.SIGTERM)
        self.assertRaises(SystemExit, self.client.work, "q", "g", lambda job: sys.exit(3))
        self.assertRaises(SystemExit, asyncio.run, headway.AsyncClient().work("q", "g", leave))
        self.assertEqual(
            [self.job(number).get("reason") for number in (1, 2, 3)],
            ["SystemExit: 3", "SystemExit: 3", None],
        )
        self.assertEqual(signal.getsignal(signal.SIGTERM), before)

    def test_the_wrong_kind_of_handler_ends_the_worker(self):
        calls = []
        self.queue(1, 2, 3, attempts=1)
        self.assertRaisesRegex(
            TypeError, "AsyncClient", self.client.work, "q", "g", lambda job: asyncio.sleep(0)
        )
        self.assertRaisesRegex(
            TypeError,
            "use Client",
            asyncio.run,
            headway.AsyncClient().work("q", "g", calls.append, concurrency=3),
        )
        self.assertEqual(
            ([job["state"] for job in self.client.list_jobs("q")], len(calls)),
            (["failed", "failed", "waiting"], 1),
        )

    def test_stop_excuses_only_a_failure_that_a_stop_can_cause(self):
        def handle(job):
            stop.set()
            raise error

        async def handle_async(job):
            handle(job)

        timeout = TimeoutError()
        timeout.__cause__ = asyncio.CancelledError()  # as from asyncio.timeout()
        self.queue(attempts=1)
        for error, state in [
            (ValueError(), "failed"),
            (timeout, "failed"),
            (concurrent.futures.CancelledError(), "waiting"),
            (subprocess.CalledProcessError(-signal.SIGINT, "sleep"), "waiting"),
            (subprocess.CalledProcessError(255, "ffmpeg"), "waiting"),
            (concurrent.futures.BrokenExecutor(), "waiting"),
        ]:
            for work in (
                lambda: self.client.work("q", "g", handle, stop=stop),
                lambda: asyncio.run(headway.AsyncClient().work("q", "g", handle_async, stop=stop)),
            ):
                stop, number = threading.Event(), self.client.publish("q", "t")
                work()
                self.assertEqual(self.job(number)["state"], state, repr(error))
                self.client.cancel_jobs("q", number)

    def test_cancelling_a_worker_releases_its_jobs(self):
        async def main():
            started = asyncio.Event()

            async def handle(job):
                started.set()
                await asyncio.Event().wait()

            task = asyncio.create_task(headway.AsyncClient().work("q", "g", handle, concurrency=2))
            await started.wait()
            task.cancel()
            await asyncio.wait([task])
            return task.cancelled()

        self.queue(1, attempts=1)
        self.assertTrue(asyncio.run(main()))
        self.assertEqual(self.job(1)["state"], "waiting")

    def test_a_worker_outlives_its_client_and_the_end_of_the_loop_releases_its_jobs(self):
        async def main():
            started = asyncio.Semaphore(0)

            async def handle(job):
                started.release()
                await asyncio.Event().wait()

            async with headway.AsyncClient() as client:
                task = asyncio.create_task(client.work("q", "g", handle, concurrency=50))
                for _ in range(50):
                    await started.acquire()
            return task.done()

        self.queue(*range(50), attempts=1)
        self.assertFalse(asyncio.run(main()))
        self.assertEqual([job["state"] for job in self.client.list_jobs("q")], ["waiting"] * 50)

    def test_one_signal_stops_all_workers_of_a_loop(self):
        async def handle(job):
            os.kill(os.getpid(), signal.SIGTERM)

        async def main():
            client = headway.AsyncClient()
            await asyncio.gather(client.work("q", "g", handle), client.work("idle", "g", handle))

        self.queue(1)
        asyncio.run(main())
        self.assertEqual(self.job(1)["state"], "done")

    def test_a_child_of_a_handler_can_be_terminated(self):
        def handle(job):
            if (pid := os.fork()) == 0:
                signal.raise_signal(signal.SIGTERM)
                os._exit(0)
            return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])

        self.queue(1)
        self.client.work("q", "g", handle, until_empty=True)
        self.assertEqual(self.client.wait("q", 1), -signal.SIGTERM)

    def test_a_child_of_a_handler_has_the_default_signal_actions(self):
        def describe():
            stops = signal.SIGTERM, signal.SIGINT
            blocked = signal.pthread_sigmask(signal.SIG_BLOCK, ())
            return [(signal.getsignal(n) == signal.SIG_DFL, n in blocked) for n in stops]

        def handle(job):
            if (pid := os.fork()) == 0:
                os._exit(describe() != [(True, False)] * 2)
            return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), describe()

        self.queue(1)
        self.client.work("q", "g", handle, until_empty=True)
        self.assertEqual(self.client.wait("q", 1), [0, [[False, False]] * 2])

    def test_a_handler_that_holds_the_interpreter_past_its_lease_causes_a_warning(self):
        def hold(job):
            ctypes.PyDLL(None).usleep(300_000)

        self.queue(1, attempts=1)
        # The job has failed if headwayd has noticed the end of its lease before its outcome came.
        with self.assertLogs("headway") as logs, contextlib.suppress(headway.JobFailed):
            self.client.work("q", "g", hold, lease=0.2, until_empty=True)
        self.assertRegex("\n".join(logs.output), "job 1 may run twice.*raise lease")

    @stretched
    def test_waiting_for_a_job_for_longer_than_a_lease_causes_no_warning(self, factor):
        lease = 0.3 * factor
        self.queue()

        def publish_late():
            wait_for(lambda: self.client.request("GET", "/bus/q/groups/g").get("workers"))
            time.sleep(1.5 * lease)
            self.client.publish("q", "t")

        threading.Thread(target=publish_late).start()
        stop = threading.Event()
        with self.assertNoLogs("headway", "WARNING"):
            self.client.work("q", "g", lambda job: stop.set(), lease=lease, stop=stop)

    def test_a_handler_can_use_a_process_pool(self):
        def handle(job):
            with multiprocessing.get_context("fork").Pool(2) as pool:
                return pool.map(abs, [-1, -2])

        self.queue(*range(10))
        self.client.work("q", "g", handle, until_empty=True)
        self.assertEqual([self.client.wait("q", n + 1) for n in range(10)], [[1, 2]] * 10)

    def test_a_signal_right_after_the_fork_ends_the_child(self):
        def handle(job):
            if (pid := os.fork()) == 0:
                time.sleep(rig.PATIENCE)
                os._exit(0)
            os.kill(pid, signal.SIGTERM)
            return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])

        self.queue(*range(20))
        self.client.work("q", "g", handle, until_empty=True)
        self.assertEqual({self.client.wait("q", n + 1) for n in range(20)}, {-signal.SIGTERM})

    @stretched
    def test_a_blocked_event_loop_keeps_its_lease(self, factor):
        async def handle(job):
            time.sleep(factor)
            return job.attempt

        self.queue(1)
        asyncio.run(
            headway.AsyncClient().work(
                "q", "g", handle, lease=0.5 * factor, concurrency=2, until_empty=True
            )
        )
        self.assertEqual([self.job(1).get(name) for name in ("result", "attempts")], [1, 1])

    def test_a_handler_that_returns_when_it_is_told_to_stop_is_not_done(self):
        def handle(job):
            self.client.cancel_jobs("q", job.id)
            if job.data == "wait":
                job.cancelled.wait(rig.PATIENCE)
            elif job.data == "thread":
                with concurrent.futures.ThreadPoolExecutor() as pool:
                    pool.submit(wait_for, job.cancelled.is_set, "the cancellation").result()
            else:
                wait_for(lambda: job._is_interrupted, "the cancellation")
            return "result"

        self.queue("wait", "thread", "unaware")
        with self.assertLogs("headway"), self.assertRaisesRegex(headway.JobFailed, "cancelled"):
            self.client.work("q", "g", handle, concurrency=3, until_empty=True)
        self.assertEqual(
            [self.job(n)["state"] for n in (1, 2, 3)], ["cancelled", "cancelled", "done"]
        )

    def test_nor_is_one_that_swallows_the_cancellation_of_its_task(self):
        async def swallow():
            try:
                await asyncio.sleep(rig.PATIENCE)
            except asyncio.CancelledError:
                pass

        async def handle(job):
            self.client.cancel_jobs("q", job.id)
            await (swallow() if job.data == "itself" else asyncio.create_task(swallow()))

        self.queue("itself", "in a task")
        with self.assertLogs("headway"), self.assertRaisesRegex(headway.JobFailed, "cancelled"):
            asyncio.run(
                headway.AsyncClient().work("q", "g", handle, concurrency=2, until_empty=True)
            )
        self.assertEqual([self.job(n)["state"] for n in (1, 2)], ["cancelled"] * 2)

    def test_a_handler_may_set_cancelled_itself(self):
        self.queue(1)
        self.client.work(
            "q", "g", lambda job: job.cancelled.set() or job.cancelled.is_set(), until_empty=True
        )
        self.assertIs(self.client.wait("q", 1), True)

    def test_a_worker_keeps_from_oldest_for_a_bus_that_it_awaited(self):
        client = self.enterContext(headway.Client(self.start_proxy().address))
        self.client.create_bus("q", queue=True)
        absent = 404, {}, '{"code": "session_not_found", "error": "absent"}'
        for start in None, "oldest":
            self.proxy.spoil("/join ", absent)
            with self.assertLogs("headway"):
                client.work("q", "g", print, topics=["t"], from_=start, until_empty=True)
        self.assertEqual(
            [(join.body.get("from"), join.body["awaited"]) for join in self.proxy.seen("/join")],
            [(None, False), (None, True), ("oldest", False), ("oldest", True)],
        )

    def test_a_worker_from_now_gets_all_events_of_a_bus_that_it_awaited(self):
        with concurrent.futures.ThreadPoolExecutor() as pool, self.assertLogs("headway") as logs:
            stop = threading.Event()
            pool.submit(self.client.work, "q", "g", lambda job: "seen", from_="now", stop=stop)
            try:
                wait_for(lambda: logs.output, "the warning")
                self.assertEqual(
                    self.client.wait("q", self.client.publish("q", "t"), timeout=rig.PATIENCE),
                    "seen",
                )
            finally:
                stop.set()

    def test_lost_jobs_are_logged(self):
        self.client.create_bus("b", ring_size=16, ring_max_bytes=65536)
        self.client.create_group("b", "g")
        for _ in range(30):
            self.client.publish("b", "t", "x" * 10000)
        with self.assertLogs("headway") as logs, self.assertRaisesRegex(headway.Error, "lost"):
            self.client.work("b", "g", lambda job: None, until_empty=True)
        self.assertRegex(logs.output[-1], r"has lost \d+ jobs")


class Addresses(Case):
    def arguments(self):
        return rig.tls_arguments(self.folder)

    def test_the_default_socket_without_a_runtime_directory(self):
        for variables in {}, {"XDG_RUNTIME_DIR": "", "XDG_CACHE_HOME": f"{self.folder}/cache"}:
            self.daemon.end()
            self.daemon.environment.pop("XDG_RUNTIME_DIR", None)
            self.daemon.environment.update(variables)
            self.daemon.start()
            with unittest.mock.patch.dict(
                os.environ, self.daemon.environment, clear=True
            ), headway.Client(retry_for=0) as client:
                self.assertEqual(client.request("GET", "/health"), {"status": "ok"})

    def test_bad_addresses_and_tokens(self):
        for address in (
            "",
            "session",
            "127.0.0.1:1",
            "http://",
            "http+unix:x",
            "http://127.0.0.1?x",
            "http://127.0.0.1:x",
            "http://[::1",
        ):
            self.assertRaisesRegex(ValueError, "expected http://HOST:PORT", headway.Client, address)
        for options in (
            {"token": "secret\r\nX: y"},
            {"token": "secret€"},
            {"address": "http://a:secret@127.0.0.1"},
        ):
            with self.assertRaises(ValueError) as caught:
                headway.Client(**options)
            self.assertNotIn("secret", str(caught.exception))
        error = self.refusal(
            headway.Client(f"http+unix:{self.folder}/none", retry_for=0).publish, "b", "t"
        )
        self.assertEqual((error.code, error.status, error.in_doubt), ("unavailable", None, False))
        self.assertIn(f"{self.folder}/none", str(error))

    def test_a_certificate_must_be_trusted(self):
        address, token = self.daemon.addresses["https"], self.daemon.token("t", "publish b")
        self.assertEqual(
            headway.Client(address, token=token + "\n", ca_file=f"{self.folder}/cert.pem").publish(
                "b", "t"
            ),
            1,
        )
        self.assertEqual(
            self.refusal(
                headway.Client(address, ca_file=f"{self.folder}/cert.pem").publish, "b", "t"
            ).status,
            401,
        )
        self.assertEqual(
            self.refusal(headway.Client(address, token=token).publish, "b", "t").code, "untrusted"
        )
        self.assertEqual(
            self.refusal(
                asyncio.run, headway.AsyncClient(address, token=token).publish("b", "t")
            ).code,
            "untrusted",
        )
        self.assertIn("ca_file", str(self.refusal(headway.Client(address).publish, "b", "t")))
        other = address.replace("127.0.0.1", "localhost")
        client = headway.Client(other, token=token, ca_file=f"{self.folder}/cert.pem")
        error = self.refusal(client.publish, "b", "t")
        self.assertEqual((error.code, "ca_file" in str(error)), ("untrusted", False))
        self.assertIn("not valid for 'localhost'", str(error))
        self.assertRaisesRegex(
            ValueError, "CA file", headway.Client, address, ca_file=f"{self.folder}/none"
        )

    def test_a_token_from_a_file(self):
        address, token = self.daemon.addresses["http"], self.daemon.token("t", "publish b")
        for text in f"\ufeff{token}\r\n", f"\ufeff{token}\n".encode():
            headway.Client(address, token=text).publish("b", "t")
        self.assertRegex(
            str(self.refusal(headway.Client(address, token="\n").publish, "b", "t")),
            "no token was sent.* empty",
        )
        self.assertRaisesRegex(
            TypeError, "the token itself", headway.Client, address, token=pathlib.Path("token")
        )

    def test_an_authority_without_a_key_usage_is_trusted_where_python_is_strict(self):
        def create_strict_context(**options):
            context = create_context(**options)
            context.verify_flags |= ssl.VERIFY_X509_STRICT  # as since Python 3.13
            return context

        create_context = ssl.create_default_context
        for words in (
            "-subj /CN=authority -keyout ca.key -out ca.pem",
            "-subj /CN=test -keyout key.pem -out cert.pem -CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1",
        ):
            subprocess.run(
                f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes {words}".split(),
                cwd=self.folder,
                check=True,
                capture_output=True,
            )
        self.daemon.restart()
        with unittest.mock.patch("ssl.create_default_context", create_strict_context):
            client = headway.Client(self.daemon.addresses["https"], ca_file=f"{self.folder}/ca.pem")
        self.assertEqual(client.request("GET", "/health"), {"status": "ok"})

    def test_no_proxy_can_name_an_ipv6_address_or_a_network(self):
        os.environ["http_proxy"] = self.start_proxy().address
        self.proxy.spoil("/health", (200, {}, ""), 100)
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        # A form of 127.0.0.1 that `ipaddress` takes for loopback only in newer versions.
        self.enterContext(unittest.mock.patch("ipaddress.IPv6Address.is_loopback", False))
        address = f"http://[::ffff:7f00:1]:{closed.getsockname()[1]}"
        for os.environ["no_proxy"] in (
            "::ffff:7f00:1",
            "a.example, [::FFFF:127.0.0.1]",
            "::ffff:0:0/96",
        ):
            self.assertEqual(
                self.refusal(headway.Client(address, retry_for=0).request, "GET", "/health").code,
                "unavailable",
            )
        self.assertEqual(self.proxy.requests, [])
        os.environ["no_proxy"] = "::ffff:7f00:2"
        headway.Client(address, retry_for=0).request("GET", "/health")

    def test_a_worker_and_a_subscription_through_a_proxy(self):
        self.queue(7)
        os.environ["http_proxy"] = self.start_proxy().address
        client = self.enterContext(headway.Client("http://headway.invalid"))
        client.work("q", "g", lambda job: job.data, until_empty=True)
        self.assertEqual((client.wait("q", 1), next(client.subscribe("q", after=0)).data), (7, 7))

    def test_a_cut_handshake_is_an_ordinary_failure(self):
        def hang_up():
            for _ in range(2):
                with listener.accept()[0] as connection:
                    connection.recv(65536)

        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        threading.Thread(target=hang_up, daemon=True).start()
        options = {
            "address": f"https://127.0.0.1:{listener.getsockname()[1]}",
            "ca_file": f"{self.folder}/cert.pem",
            "retry_for": 0,
        }
        self.assertEqual(
            self.refusal(headway.Client(**options).publish, "b", "t").code, "unavailable"
        )
        self.assertEqual(
            self.refusal(asyncio.run, headway.AsyncClient(**options).publish("b", "t")).code,
            "unavailable",
        )

    def test_a_proxy_is_used_except_for_loopback(self):
        os.environ["http_proxy"] = self.start_proxy().address
        self.proxy.spoil(
            "http://headway.invalid/prefix/health",
            (200, {"Content-Type": "application/json"}, '"from the proxy"'),
        )
        self.assertEqual(
            headway.Client("http://headway.invalid/prefix/", retry_for=0).request("GET", "/health"),
            "from the proxy",
        )
        self.assertEqual(
            headway.Client(self.daemon.addresses["http"]).request("GET", "/health"),
            {"status": "ok"},
        )
        self.assertEqual(len(self.proxy.requests), 1)


@long
class Races(Case):
    def arguments(self):
        return ["--http-address=127.0.0.1:0"]

    def test_a_stop_leaves_no_job_leased(self):
        """Jobs arrive while the worker ends its long poll.

        Over TLS, headwayd cannot answer once the poll is interrupted.
        """
        self.queue()
        token = self.daemon.token("t", "work q")
        for address in f"http+unix:{self.daemon.socket}", self.daemon.addresses["http"]:
            client = headway.Client(address, token=token)
            for turn in range(25):
                stop = threading.Event()
                with concurrent.futures.ThreadPoolExecutor() as pool:
                    worker = pool.submit(
                        client.work, "q", "g", lambda job: None, concurrency=8, stop=stop
                    )
                    time.sleep(0.03 + turn / 1000)
                    stop.set()
                    self.client.publish("q", "t")
                worker.result()
                group = self.daemon.call("GET", "/bus/q/groups/g")
                self.assertEqual((group["inFlight"], group["retrying"]), (0, 0))

    def test_each_job_runs_through_cuts_and_restarts(self):
        self.daemon.call("PUT", "/bus/q", QUEUE)
        self.client.create_group("q", "g", retry_ms=1, attempts=100)
        self.client.publish_many("q", [("t", number) for number in range(3000)])
        runs = collections.Counter()

        def handle(job):
            runs[job.data] += 1
            time.sleep(0.01)
            if job.data % 7 == 0 and job.attempt == 1:
                raise headway.Retry()
            return job.data

        with concurrent.futures.ThreadPoolExecutor() as pool:
            client = headway.Client(self.start_proxy().address)
            worker = pool.submit(
                client.work, "q", "g", handle, concurrency=16, lease=2, until_empty=True
            )
            for interrupt in [
                self.proxy.cut,
                self.daemon.restart,
                lambda: self.daemon.restart(signal.SIGKILL),
            ] * 3:
                time.sleep(0.3)
                interrupt()
        worker.result()
        self.assertEqual(
            [job["result"] for job in self.client.list_jobs("q", states="done")], list(range(3000))
        )
        self.assertEqual(len(runs), 3000)


if __name__ == "__main__":
    rig.main()
