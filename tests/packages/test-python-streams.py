# SPDX-License-Identifier: LGPL-2.1-or-later
"""How the Python package begins, resumes and ends a stream, also behind a proxy."""
import collections.abc
import dataclasses
import inspect
import json
import os
import socket
import threading
import unittest.mock

import python_flavors as flavors
import rig
from rig import PATIENCE, wait_for
from support import long

import headway
from headway._stream import Subscription

NO_ROUTE = 404, {"Content-Type": "text/plain"}, "404 page not found\n"
JSON = {"Content-Type": "application/json"}


def message(position, kind="message", **data):
    envelope = {"type": kind, "data": data}
    if kind == "message":
        envelope["id"] = int(position.partition("@")[0])
    line = f"id: {position}\n" if position else ""
    return f"{line}data: {json.dumps(envelope)}\n\n".encode()


class Notices(unittest.TestCase):
    def test_only_an_unknown_position_moves_a_reader_back(self):
        for notice, expected in (
            (message("2@a", "closed", reason="expired"), "10@a"),
            (message("50@a", "closed", reason="expired"), "50@a"),
            (message("0", "closed", reason="access"), "10@a"),
            (message("50@b", "closed", reason="limit"), "10@a"),
            (message("9@a", "position"), "10@a"),
            (message("9@a", "replay_complete"), "10@a"),
            (message("12@a", "closed", reason="stop"), "12@a"),
            (message("20@b", "gap", reason="restart"), "20@b"),
            (message("0@a", "gap", reason="unknown_position"), "0@a"),
        ):
            subscription = Subscription("b", {})
            subscription.feed(message("10@a") + notice)
            self.assertEqual(subscription.request().headers["Last-Event-ID"], expected, notice)

    def test_a_return_to_a_closing_bus_is_logged_as_a_loss(self):
        closed = message(None, "closed", reason="bus")
        for after, connections, expected in (
            ("1@a", [closed], "unknown number of events"),
            (None, [message("1@a"), closed], "unknown number of events"),
            (0, [closed], "beginning of the replay"),
            (None, [closed], None),
            ("1@a", [message("2@a") + closed], None),
        ):
            subscription = Subscription("b", headway._arguments.selection((), None, after=after))
            with (self.assertLogs if expected else self.assertNoLogs)("headway") as logs:
                for text in connections:
                    subscription.begin({"content-type": "text/event-stream"})
                    subscription.feed(text)
            self.assertTrue(subscription.is_over)
            if expected:
                self.assertIn(expected, logs.output[0])

    def test_lines_can_end_with_crlf(self):
        text = (message("1@a") + b":\n\n" + message("2@a")).replace(b"\n", b"\r\n")
        for cut in range(len(text)):
            subscription = Subscription("b", {})
            events = subscription.feed(text[:cut]) + subscription.feed(text[cut:])
            self.assertEqual([event.position for event in events], ["1@a", "2@a"], cut)

    def test_no_notice_moves_a_reader_back_from_its_start(self):
        subscription = Subscription("b", {"after": "10@a"})
        subscription.feed(message("9@a", "position"))
        self.assertNotIn("Last-Event-ID", subscription.request().headers)

    def test_a_value_that_is_not_repeated_after_a_gap_is_taken_back(self):
        def value(number, topic):
            envelope = {"id": number, "type": "message", "topic": topic, "data": 0, "retain": True}
            return f"id: {number}@a\ndata: {json.dumps(envelope)}\n\n".encode()

        subscription = Subscription("b", {"values": True})
        subscription.feed(value(1, "kept") + value(2, "gone"))
        # The second one follows a cut connection.
        subscription.feed(2 * (message(None, "gap", valuesReset=True) + value(1, "kept")))
        events = subscription.feed(message("9@a", "position", valuesComplete=True))
        self.assertEqual([(e.topic, e.data, e.retain) for e in events], [("gone", None, True)])

    def test_an_early_truncation_marks_one_event_and_is_no_position(self):
        subscription = Subscription("b", {})
        subscription.feed(message(None, "position", truncated=True))
        self.assertNotIn("Last-Event-ID", subscription.request().headers)
        self.assertTrue(subscription.feed(message("5@a"))[0].truncated)
        with self.assertNoLogs("headway"):
            subscription.feed(message("5@a", "replay_complete", truncated=True))
        self.assertFalse(subscription.feed(message("6@a"))[0].truncated)

    def test_a_truncation_during_the_replay_is_told(self):
        end = message("5@a", "replay_complete", truncated=True)
        self.assertTrue(Subscription("b", {}).feed(message("5@a") + end)[0].truncated)
        subscription = Subscription("b", {})
        subscription.feed(message("5@a"))
        with self.assertLogs("headway"):
            subscription.feed(end)


class Pauses(unittest.TestCase):
    START, STOP = b"retry: 3000\n", message("1@a", "closed", reason="stop")

    def read(self, subscription, text):
        subscription.begin({"content-type": "text/event-stream"})
        subscription.feed(text)

    def test_a_second_retry_sets_only_the_next_pause(self):
        cut = headway.Error("cut", "unavailable")
        for before, after, error in (
            (b"", self.STOP, None),
            (message("1@a"), message("2@a") + self.STOP, None),
            (message("1@a"), b"", cut),
        ):
            subscription = Subscription("b", {})
            self.read(subscription, self.START + before + b"retry: 5000\n" + after)
            self.assertTrue(5 <= subscription.pause_after(error) <= 5.5)
            self.assertLess(subscription.pause_after(cut), 1)

    def test_a_lone_reader_returns_at_once(self):
        subscription = Subscription("b", {})
        for retry in b"", b"", b"retry: soon\n", b"retry: -1\n", b"retry: " + b"9" * 30 + b"\n":
            self.read(subscription, self.START + message("1@a") + retry + self.STOP)
            self.assertTrue(0.1 <= subscription.pause_after(None) < 0.2)


class Turns(unittest.TestCase):
    @staticmethod
    def turn(position, seq, **members):
        envelope = {"id": position, "seq": seq, "type": "t", "data": 0, **members}
        return f"id: {position}@a\ndata: {json.dumps(envelope)}\n\n".encode()

    def test_a_full_memory_repeats_the_oldest_event_and_loses_none(self):
        subscription = Subscription("b", {"fair": True})
        with unittest.mock.patch("headway._seen.SEEN_MAX", 3):
            subscription.feed(b"".join(self.turn(1, seq) for seq in range(10, 100)))
            self.assertLessEqual(len(subscription.duplicates.seen.ids), 6)
            events = subscription.feed(b"".join(self.turn(1, seq) for seq in range(96, 101)))
        self.assertEqual([event.id for event in events], [96, 100])

    def test_overlapping_gaps_are_counted_and_the_values_follow_them_once(self):
        subscription = Subscription("b", {"fair": True, "values": True})
        ahead = self.turn(1, 9, retain=True) + self.turn(1, 10)
        subscription.feed(ahead)
        gaps = [message(None, "gap", count=2, lastId=last, valuesReset=True) for last in (8, 7)]
        events = subscription.feed(b"".join(gaps) + 2 * ahead)
        self.assertEqual([(event.id, event.lost) for event in events], [(9, 4)])


class Reading:
    def next(self, events):
        return self.call(next, events, None)

    def close(self, events):
        events.close()

    def handle(self, job):
        return job.data

    def subscribe(self, *topics, **options):
        events = self.client.subscribe(self.bus, *topics, **options)
        self.addCleanup(self.close, events)
        return events

    def await_disconnection(self):
        streams = {request.connection for request in self.proxy.seen("/events")}
        wait_for(lambda: streams <= self.proxy.ended, "the end of the connection")

    def overflow(self):
        self.direct.create_bus(self.bus, ring_size=16)
        self.direct.publish_many(self.bus, [("old", "x" * 10_000)] * 20)

    def test_a_fair_event_has_its_own_id_and_a_position_that_skips_nothing(self):
        self.direct.publish(self.bus, "large", "x" * 20_000, principal="noisy")
        self.direct.publish(self.bus, "small", 1, principal="quiet")
        end = self.direct.position(self.bus)
        events = self.subscribe(last=2, fair=True)
        pairs = [(event.id, event.position) for event in (self.next(events), self.next(events))]
        self.assertEqual(pairs, [(2, end.replace("2@", "0@")), (1, end)])

    def test_a_stream_comes_without_a_chunk_for_each_event(self):
        self.direct.publish(self.bus, "t", 1)
        with unittest.mock.patch.object(
            Subscription, "begin", autospec=True, side_effect=Subscription.begin
        ) as begin:
            self.assertEqual(self.next(self.subscribe(after=0)).data, 1)
        self.assertNotIn("transfer-encoding", begin.call_args.args[1])

    def test_a_missing_beginning_is_told_first(self):
        self.overflow()
        events, history = self.subscribe(after=0), self.call(self.client.history, self.bus)
        for pair in [self.next(events), self.next(events)], history[:2]:
            self.assertEqual([(e.truncated, e.lost) for e in pair], [(True, 0), (False, 0)])
        empty = self.call(self.client.history, self.bus, types="other")
        self.assertEqual((history.truncated, empty.truncated, empty), (True, True, []))
        self.assertEqual(len(dataclasses.astuple(history[0])), 10)

    def test_the_position_of_a_closed_bus_is_the_beginning_of_the_next(self):
        self.direct.publish(self.bus, "old", 1)
        self.daemon.call("DELETE", f"/bus/{self.bus}")
        wait_for(lambda: self.direct.position(self.bus) != "0", "the end of the bus")
        after = self.call(self.client.position, self.bus)
        self.direct.publish(self.bus, "new", 2)
        event = self.next(self.subscribe(after=after))
        self.assertEqual((event.data, event.truncated, event.lost), (2, False, 0))

    def test_a_position_separates_an_answer_from_lost_ones(self):
        self.assertEqual(self.call(self.client.position, self.bus), "0")
        self.overflow()
        after = self.call(self.client.position, self.bus)
        self.assertEqual(after, self.direct.history(self.bus)[-1].position)
        self.direct.publish(self.bus, "new")
        history = self.call(self.client.history, self.bus, after=after)
        event = self.next(self.subscribe(after=after))
        self.assertEqual((history, history.truncated, event.truncated), ([event], False, False))

    def test_a_wrong_address_fails_at_once(self):
        self.proxy.spoil("", (200, {"Content-Type": "text/html"}, "Welcome"))
        self.call(self.client.request, "GET", "/")
        self.proxy.spoil("", NO_ROUTE, 10)
        self.assertEqual(self.refusal(self.client.position, self.bus).status, 404)
        self.assertEqual(self.refusal(self.client.work, self.bus, "g", self.handle).status, 404)
        self.assertRaises(headway.Error, self.next, self.subscribe())
        self.assertEqual(len(self.proxy.requests), 4)

    def test_the_404_of_a_proxy_is_like_its_503(self):
        client = self.connect(retry_for=0)
        self.assertEqual(self.refusal(client.values, self.bus).status, 404)
        self.assertEqual(self.refusal(client.request, "HEAD", f"/bus/{self.bus}").status, 404)
        errors = []
        for fault in (503, {}, ""), NO_ROUTE, (404, JSON, ""), (404, JSON, '{"error":"no route"}'):
            self.proxy.spoil("", fault, 2)
            errors.append(vars(self.refusal(client.publish, self.bus, "t", key="k")))
            self.assertEqual(self.refusal(client.position, self.bus).status, 503)
        self.assertEqual(errors, errors[:1] * 4)

    def test_a_subscription_outlasts_the_404_of_a_proxy(self):
        events = self.subscribe(after=0)
        for number in 1, 2:
            self.direct.publish(self.bus, "t", number)
            self.assertEqual(self.next(events).data, number)
            self.proxy.spoil("", NO_ROUTE)
            self.proxy.cut()

    def test_only_a_subscription_outlasts_every_5xx_of_a_proxy(self):
        self.direct.publish(self.bus, "t", 1)
        self.proxy.spoil("", (500, {}, "<html>"))
        self.proxy.spoil("", (599, JSON, '{"code":"down"}'))
        self.assertEqual(self.next(events := self.subscribe(after=0)).data, 1)
        self.proxy.spoil("", (521, JSON, '{"error":"down"}'))
        self.proxy.spoil("", (500, JSON, '{"error":"broken","code":"failed"}'))
        self.proxy.cut()
        self.assertRaisesRegex(headway.Error, "broken", self.next, events)
        self.proxy.spoil("", (521, {}, ""))
        self.assertEqual(self.refusal(self.client.publish, self.bus, "t").status, 521)

    def test_a_job_outlasts_the_404_of_a_proxy(self):
        self.call(self.client.create_bus, self.bus, queue=True)
        for pattern in "GET", "/events", "/take", "/ack", "/jobs.id":
            self.proxy.spoil(pattern, NO_ROUTE)
        number = self.call(self.client.publish, self.bus, "t", 7)
        self.call(self.client.work, self.bus, "g", self.handle, until_empty=True)
        self.assertEqual(self.call(self.client.wait, self.bus, number), 7)
        self.assertEqual(len(self.proxy.seen(f"PUT .*/{self.bus} ")), 1)

    def test_iteration_goes_on_after_a_timeout(self):
        def poll():
            try:
                return [self.next(events)]
            except TimeoutError:
                return None

        events = self.subscribe("t", after=0, timeout=0.02)
        self.assertEqual(self.proxy.requests, [])
        for number in 1, 2:
            self.assertIsNone(poll())
            self.direct.publish(self.bus, "t", number)
            self.assertEqual(wait_for(poll, "the event")[0].data, number)
        self.direct.request("DELETE", f"/bus/{self.bus}")
        self.assertEqual(wait_for(poll, "the event")[0].type, "session_closed")
        self.assertEqual((wait_for(poll, "the end"), len(self.proxy.requests)), ([None], 1))

    def test_a_timeout_covers_a_silent_server_and_hides_no_error(self):
        self.proxy.spoil("", "silence")
        self.assertRaises(TimeoutError, self.next, events := self.subscribe(timeout=0.02))
        wait_for(lambda: self.proxy.requests, "the request")
        self.close(events)
        self.await_disconnection()
        self.assertRaises(headway.Error, self.next, self.subscribe(after="x", timeout=3600))


class Blocking(Reading, flavors.Case):
    def test_another_thread_can_close_it(self):
        for timeout in None, 3600:
            for fault in None, "silence", (503, {"Retry-After": 3600}, ""):
                self.proxy.requests.clear()
                self.proxy.spoil("", fault)
                reading = self.begin(list, events := self.subscribe(timeout=timeout))
                wait_for(lambda: self.proxy.requests, "the request")
                events.close()
                self.assertEqual(reading.result(PATIENCE), [])
                self.await_disconnection()

    def test_it_is_a_lazy_generator(self):
        self.direct.publish_many(self.bus, [("t", 1), ("t", 2), ("t", 3)])
        for count, timeout in enumerate([None, 3600]):
            events = self.subscribe(after=0, timeout=timeout)
            self.assertIsInstance(events, collections.abc.Generator)
            self.assertEqual(inspect.getgeneratorstate(events), inspect.GEN_CREATED)
            self.assertEqual(len(self.proxy.requests), count)
            self.assertEqual((next(iter(events)).data, events.send("x").data), (1, 2))
            self.assertRaises(ValueError, events.throw, ValueError())
            self.assertEqual(list(events), [])
            self.await_disconnection()

    def test_dropping_it_frees_its_connection_and_thread(self):
        self.direct.publish(self.bus, "t")
        for timeout in None, 3600:
            next(self.client.subscribe(self.bus, after=0, timeout=timeout))
        self.await_disconnection()
        wait_for(lambda: "headway-subscriber" not in str(threading.enumerate()), "the thread")


class Asyncio(Reading, flavors.Asyncio):
    def next(self, events):
        return self.call(anext, events, None)

    def close(self, events):
        self.call(events.aclose)

    async def handle(self, job):
        return job.data


@long
class ForwardProxy(flavors.ForwardProxy, Blocking):
    pass


class NoProxy(flavors.Case):
    def test_a_domain_covers_its_subdomains(self):
        """The proxy also stands in for the server, which gets a path instead of a whole URL."""
        os.environ["http_proxy"] = self.proxy.address
        found = socket.getaddrinfo(*self.proxy.listener.getsockname(), type=socket.SOCK_STREAM)
        self.enterContext(unittest.mock.patch("socket.getaddrinfo", return_value=found))
        for os.environ["no_proxy"], host, is_direct in (
            ("corp.test", "a.queue.corp.test", True),
            (".corp.test", "corp.test", True),
            ("a.test CORP.test.", "queue.corp.test", True),
            ("a.test, corp.test", "queue.corp.test.", True),
            ("*", "corp.test", True),
            ("corp.test,.,", "megacorp.test", False),
            ("queue.corp.test", "corp.test", False),
        ):
            with headway.Client(f"http://{host}") as client:
                client.request("GET", "/health")
            self.assertEqual(self.proxy.requests[-1].line.startswith("GET /"), is_direct, host)


if __name__ == "__main__":
    rig.main()
