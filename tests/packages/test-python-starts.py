# SPDX-License-Identifier: LGPL-2.1-or-later
"""A subscription for new events gets whatever its own client publishes after it was made."""
import asyncio
import gc
import os
import queue
import time
import unittest.mock

import python_flavors as flavors
import rig
from rig import PATIENCE, wait_for

from headway import _starts

PROBE = "follow=0"


class Starting:
    def setUp(self):
        super().setUp()
        # A busy machine must not make a publish give up.
        self.limit_wait(PATIENCE)

    def limit_wait(self, seconds):
        self.enterContext(unittest.mock.patch.object(_starts, "WAIT_MAX", seconds))

    def subscribe(self, *topics, bus=None, **options):
        events = self.client.subscribe(bus or self.bus, *topics, **options)
        self.addCleanup(self.close, events)
        return events

    def publish(self, topic):
        return self.call(self.client.publish, self.bus, topic)

    def take(self, events, count=1):
        return [(event.topic, event.lost) for event in map(self.next, [events] * count)]

    def test_every_way_to_publish(self):
        client, bus = self.client, self.bus
        publisher = client.publisher(bus)
        for ways in (
            [(client.publish, bus, "new")],
            [(client.publish_many, bus, [("new", 1)])],
            [(lambda: client.schedule(bus, "new", delay=0.001),)],
            [(client.request, "post", f"/bus/{bus}/topics/new", 1)],
            [(publisher.send, "new"), (publisher.flush,)],
            [(publisher.pipe, "new", [1])],
        ):
            last_id = self.direct.publish(bus, "old")
            events = self.subscribe()
            for way in ways:
                self.call(*way)
            wait_for(lambda: self.direct.history(bus, after=last_id), "the event")
            self.direct.publish(bus, "end")
            self.assertEqual(self.take(events, 2), [("new", 0), ("end", 0)], ways)

    def test_replies_on_buses_that_are_missing_empty_or_closed(self):
        buses = [f"{self.bus}-{number}" for number in range(_starts.PROBES_MAX + 2)]
        self.direct.create_bus(buses[0])
        self.direct.publish(buses[1], "old")
        self.direct.request("DELETE", f"/bus/{buses[1]}")
        subscriptions = [self.subscribe(bus=bus) for bus in buses]
        self.publish("request")
        for bus, events in zip(buses, subscriptions):
            self.direct.publish(bus, "reply")
            self.assertEqual(self.take(events), [("reply", 0)], bus)

    def test_all_values_come_first(self):
        for topic in "a", "b":
            self.direct.publish(self.bus, topic, 1, retain=True)
            self.direct.publish(self.bus, "old")
        for fair in False, True:
            events = self.subscribe(values=True, fair=fair)
            self.publish("new")
            self.assertEqual(self.take(events, 3), [("a", 0), ("b", 0), ("new", 0)])

    def test_events_that_a_new_bus_has_dropped_are_lost(self):
        events = self.subscribe()
        self.publish("dropped")
        self.direct.request("PATCH", f"/bus/{self.bus}", {"ringSize": 1})
        self.publish("kept")
        self.assertEqual(self.take(events), [("kept", 1)])

    def test_a_token_that_may_read_one_topic(self):
        replies = f"{self.bus}-replies"
        self.direct.create_bus(self.bus)
        self.direct.publish(replies, "mine")
        rights = f"subscribe {replies} mine\npublish {self.bus}"
        self.client = self.connect(token=self.daemon.token(self.bus, rights))
        events, forbidden = self.subscribe("mine", bus=replies), self.subscribe(bus="other")
        self.publish("request")
        reply_id = self.direct.publish(replies, "mine")
        self.assertEqual(((event := self.next(events)).id, event.lost), (reply_id, 0))
        self.assertEqual(self.refusal(self.step, forbidden).status, 403)

    def test_a_connection_that_a_publish_overtakes_is_replaced(self):
        self.direct.publish(self.bus, "old")
        may_connect, connect = queue.SimpleQueue(), self.daemon.connect
        held = []

        def hold_the_first():
            held.append(None)
            if len(held) == 1:
                may_connect.get()
            return connect()

        self.enterContext(unittest.mock.patch.object(self.daemon, "connect", hold_the_first))
        reading = self.begin(self.step, self.subscribe())
        wait_for(lambda: held, "the connection")
        self.publish("new")
        with self.assertNoLogs("headway"):
            may_connect.put(None)
            self.assertEqual(reading.result(PATIENCE).topic, "new")

    def test_without_a_position_in_time_the_loss_is_reported(self):
        self.limit_wait(0.05)
        for fault in "silence", (503, {}, ""), (500, {}, ""):
            self.proxy.spoil(PROBE, fault, 100)
            events = self.subscribe()
            self.publish("missed")
            self.proxy.heal()
            with self.assertLogs("headway") as logs:
                reading = self.begin(self.step, events)
                wait_for(lambda: logs.output, "the warning")
            self.publish("new")
            self.assertEqual(((event := reading.result(PATIENCE)).topic, event.lost), ("new", -1))

    def test_the_wait_does_not_use_up_the_timeout_of_the_client(self):
        self.limit_wait(0.05)
        self.client = self.connect(timeout=PATIENCE)
        self.proxy.spoil(PROBE, "silence", 100)
        place, now, skipped = _starts.Starts._place, time.monotonic, []

        def place_slowly(*arguments):
            yield from place(*arguments)
            skipped.append(2 * PATIENCE)

        def monotonic():
            return now() + sum(skipped)

        self.enterContext(unittest.mock.patch.object(_starts.Starts, "_place", place_slowly))
        self.enterContext(unittest.mock.patch("time.monotonic", monotonic))
        self.subscribe()
        self.publish("t")
        self.subscribe()
        self.call(self.client.publisher(self.bus).pipe, "t", [1])
        self.assertEqual((len(skipped), len(self.direct.history(self.bus))), (2, 2))

    def test_a_failed_probe_is_repeated(self):
        self.proxy.spoil(PROBE, (503, {}, ""))
        events = self.subscribe()
        self.publish("new")
        self.assertEqual(self.take(events), [("new", 0)])

    def test_only_subscriptions_without_a_position_cost_a_request_and_only_once(self):
        self.close(self.subscribe())
        self.client.subscribe(self.bus)
        gc.collect()
        self.subscribe(after=0), self.subscribe(last=1), self.subscribe(bus="no/name")
        reading = self.begin(self.step, self.subscribe())
        wait_for(lambda: not self.client._starts.unplaced, "the connection")
        self.publish("t")
        reading.result(PATIENCE)
        self.subscribe(), self.subscribe(last=0)
        self.call(self.client.request, "GET", "/health")
        self.assertEqual(self.proxy.seen(PROBE), [])
        self.publish("t"), self.publish("t")
        self.assertEqual(len(self.proxy.seen(PROBE)), 1)

    def next(self, events):
        return self.call(self.step, events)


class Blocking(Starting, flavors.Case):
    step = staticmethod(next)

    def close(self, events):
        events.close()

    def test_a_forked_child_does_not_wait_for_the_probe_of_its_parent(self):
        self.proxy.spoil(PROBE, "silence")
        events = self.subscribe(timeout=PATIENCE)
        publishing = self.begin(self.client.publish, self.bus, "parent")
        wait_for(lambda: self.proxy.seen(PROBE), "the probe")
        if (pid := os.fork()) == 0:
            try:
                _starts.WAIT_MAX = PATIENCE / 2
                self.client.publish(self.bus, "child")
                os._exit(next(events).topic != "child")
            finally:
                os._exit(2)
        self.assertEqual(os.waitpid(pid, 0)[1], 0)
        events.close()
        publishing.result(PATIENCE)


class Asyncio(Starting, flavors.Asyncio):
    step = staticmethod(anext)

    def close(self, events):
        self.call(events.aclose)

    def test_concurrent_publishes_share_a_probe(self):
        events = self.subscribe()
        self.call(lambda: asyncio.gather(*(self.client.publish(self.bus, "t") for _ in range(9))))
        self.assertEqual([self.next(events).id for _ in range(9)], list(range(1, 10)))
        self.assertEqual(len(self.proxy.seen(PROBE)), 1)

    def test_a_probe_that_ends_with_its_loop_delays_no_later_publish(self):
        async def give_up():
            publishing = asyncio.create_task(self.client.publish(self.bus, "cancelled"))
            await asyncio.to_thread(wait_for, lambda: self.proxy.seen(PROBE), "the probe")
            publishing.cancel()

        self.proxy.spoil(PROBE, "silence")
        events = self.subscribe()
        asyncio.run(give_up())
        self.limit_wait(PATIENCE / 2)
        self.publish("new")
        self.assertEqual(self.take(events), [("new", 0)])

    def test_a_blocked_loop_does_not_use_up_the_wait(self):
        now, blocked = time.monotonic, []
        self.enterContext(unittest.mock.patch("time.monotonic", lambda: now() + sum(blocked)))
        self.proxy.spoil(PROBE, "silence")
        events = self.subscribe()
        publishing = self.begin(self.client.publish, self.bus, "new")
        wait_for(lambda: self.proxy.seen(PROBE), "the probe")
        self.call(blocked.append, 2 * PATIENCE)
        publishing.result(PATIENCE)
        self.assertEqual(len(self.proxy.seen(PROBE)), 2)
        self.assertEqual(self.take(events), [("new", 0)])

    def test_a_waiting_publish_does_not_block_the_loop(self):
        self.proxy.spoil(PROBE, "silence")
        events = self.subscribe()
        publishing = self.begin(self.client.publish, self.bus, "new")
        wait_for(lambda: self.proxy.seen(PROBE), "the probe")
        self.assertEqual(self.take(events), [("new", 0)])
        publishing.result(PATIENCE)


if __name__ == "__main__":
    rig.main()
