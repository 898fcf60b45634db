# SPDX-License-Identifier: LGPL-2.1-or-later
"""The publishers and overlapping publishes of an AsyncClient share requests to `POST /batches`."""
import asyncio
import copy
import json
import unittest.mock

import python_flavors as flavors
import rig
from rig import PATIENCE, wait_for

from headway import _courier, _pipes, _pool


class Sharing(flavors.Asyncio):
    def setUp(self):
        super().setUp()
        self.buses = [f"{self.bus}.{number}" for number in range(3)]

    def begin_pipes(self, *items):
        """Pipes one item to each bus, all in one turn of the event loop. Returns the tasks."""

        def start():
            pipes = [self.client.publisher(bus).pipe("t", [x]) for bus, x in zip(self.buses, items)]
            return [*map(asyncio.ensure_future, pipes)]

        return self.call(start)

    def outcomes(self, tasks):
        return self.call(lambda: asyncio.gather(*tasks, return_exceptions=True))

    def pipe_all(self, *items):
        return self.outcomes(self.begin_pipes(*items))

    def stored(self):
        return [
            [event.data for event in self.direct.history(bus)]
            if self.direct.position(bus) != "0"
            else []
            for bus in self.buses
        ]

    def shared(self):
        return self.proxy.seen("POST .*/batches")

    def lone(self):
        return self.proxy.seen("POST .*/events")

    def answer_in_part(self, *results):
        """Begins the answer to the first shared request, which the proxy has dropped."""
        wait_for(self.shared, "the request")
        text = "".join(json.dumps(result) + "\n" for result in results)
        head = "HTTP/1.1 200 OK\r\nContent-Type: application/x-ndjson\r\nTransfer-Encoding: chunked"
        connection = self.proxy.sockets[self.shared()[0].connection - 1]
        connection.sendall(f"{head}\r\n\r\n{len(text):x}\r\n{text}\r\n".encode())

    def test_a_refusal_of_the_route_is_remembered(self):
        unknown = json.dumps({"error": "no such route", "code": "not_found"})
        refusals = [(status, {}, "<html>") for status in (200, 302, 401, 403, 404, 405, 413)]
        for count, refusal in enumerate([*refusals, (404, {}, unknown)], 1):
            self.client = self.connect(retry_for=0)
            self.call(self.client.create_bus, self.bus)  # so it knows that headwayd is there
            self.proxy.spoil("/batches", refusal)
            for _ in range(2):
                self.assertEqual(self.pipe_all(1, 2, 3), [None] * 3, refusal)
            self.assertEqual(len(self.shared()), count, refusal)
        self.assertEqual(self.stored(), [[1] * 16, [2] * 16, [3] * 16])
        keys = {request.headers["idempotency-key"] for request in self.lone()}
        self.assertLess({line["key"] for request in self.shared() for line in request.body}, keys)

    def test_a_proxy_that_refuses_all_routes_is_not_remembered(self):
        for status, n_rounds, n_shared in (404, 1, 3), (503, 2, 5):
            self.client = self.connect(retry_for=0)
            self.proxy.spoil("POST", (status, {}, ""), 3)
            for _ in range(n_rounds):
                self.assertEqual([error.status for error in self.pipe_all(1, 2)], [status] * 2)
            self.assertEqual(self.pipe_all(1, 2) + self.pipe_all(1, 2), [None] * 4)
            self.assertEqual(len(self.shared()), n_shared)

    def test_a_temporary_refusal_by_headwayd_fails_nothing_and_is_not_remembered(self):
        self.client = self.connect(retry_for=0)
        self.proxy.spoil("/batches", (503, {}, json.dumps({"error": "unread", "code": "busy"})))
        self.assertEqual(self.pipe_all(1, 2) + self.pipe_all(3, 4), [None] * 4)
        self.assertEqual((len(self.shared()), self.stored()), (2, [[1, 3], [2, 4], []]))

    def test_a_route_that_fails_in_doubt_is_remembered_at_the_second_time(self):
        foreign = json.dumps({"message": "timed out", "code": "gateway"})
        for count, fault in enumerate([(503, {}, ""), (504, {}, foreign), "request"], 1):
            self.client = self.connect(retry_for=0)
            # The round after the first loss shares its request again, and ends the suspicion.
            for n_good_rounds in 2, 1, 2:
                self.proxy.spoil("/batches", fault)
                self.assertEqual([error.in_doubt for error in self.pipe_all(1, 2)], [True] * 2)
                for _ in range(n_good_rounds):
                    self.assertEqual(self.pipe_all(1, 2), [None] * 2)
            self.assertEqual(len(self.shared()), 4 * count)

    def test_a_forbidden_batch_is_tried_on_the_route_of_its_bus(self):
        self.proxy.spoil("/batches", "silence")
        slow, forbidden = self.begin_pipes(1, 2)
        self.answer_in_part({"error": "no", "code": "not_authorized", "status": 403, "line": 2})
        self.assertEqual(self.outcomes([forbidden]) + self.pipe_all(3, 4), [None] * 3)
        self.assertEqual((len(self.shared()), self.stored()), (1, [[3], [2, 4], []]))
        self.proxy.cut()
        self.outcomes([slow])

    def test_a_denied_batch_is_not_sent_again(self):
        self.proxy.spoil("/batches", "silence")
        slow, denied = self.begin_pipes(1, 2)
        self.answer_in_part({"error": "guarded", "code": "denied", "status": 403, "line": 2})
        [error] = self.outcomes([denied])
        self.assertEqual((error.code, self.lone()), ("denied", []))
        self.proxy.cut()
        self.outcomes([slow])

    def test_lone_batches_hold_up_no_call_and_no_other_publisher(self):
        self.enterContext(unittest.mock.patch.object(_pool, "POOL_MAX", 1))
        self.client = self.connect()
        self.proxy.spoil("POST .*/events", "silence")
        [slow] = self.begin_pipes(1)
        wait_for(self.lone, "the request")
        self.call(self.client.publish, self.buses[1], "t", 2)
        self.call(self.client.publisher(self.buses[2]).pipe, "t", [3])
        self.assertEqual((slow.done(), self.stored()), (False, [[], [2], [3]]))
        self.proxy.cut()
        self.assertEqual(self.outcomes([slow]), [None])

    def test_a_refusal_is_forgotten(self):
        self.enterContext(unittest.mock.patch.object(_courier, "REFUSAL_SECONDS", 0))
        self.proxy.spoil("/batches", (403, {}, ""), 2)
        self.assertEqual(self.pipe_all(1, 2) + self.pipe_all(3, 4), [None] * 4)
        self.assertEqual((len(self.shared()), self.stored()), (2, [[1, 3], [2, 4], []]))

    def test_a_missing_result_holds_up_no_other_publisher(self):
        self.proxy.spoil("/batches", "silence")
        slow, good, refused = self.begin_pipes(1, 2, 3)
        refusal = {"error": "no", "code": "invalid_topic", "index": 0}
        self.answer_in_part({"lastId": 1, "line": 2}, {**refusal, "status": 400, "line": 3})
        nothing, error = self.outcomes([good, refused])
        self.assertEqual((nothing, error.status, error.in_doubt), (None, 400, False))
        self.assertEqual(error.details, refusal)
        self.call(self.client.publisher(self.bus).pipe, "t", [4])
        self.assertFalse(slow.done())
        self.proxy.cut()
        self.assertEqual((self.outcomes([slow]), self.stored()), ([None], [[1], [], []]))
        self.assertEqual(
            self.lone()[-1].headers["idempotency-key"], self.shared()[0].body[0]["key"]
        )

    def test_each_batch_has_its_own_deadline(self):
        def start():
            tasks = []
            for bus, timeout in zip(self.buses, [0.5, 3600]):
                self.client._settings = copy.copy(self.client._settings)
                self.client._settings.timeout = timeout  # as if the batches were of different ages
                tasks.append(asyncio.ensure_future(self.client.publisher(bus).pipe("t", [1])))
            return tasks

        self.proxy.spoil("/batches", "silence")
        hasty, patient = self.call(start)
        self.assertTrue(self.outcomes([hasty])[0].in_doubt)
        self.answer_in_part({"lastId": 1, "line": 2})
        self.assertEqual((self.outcomes([patient]), self.lone()), ([None], []))

    def test_new_subscriptions_are_placed_first(self):
        self.enterContext(unittest.mock.patch("headway._starts.WAIT_MAX", PATIENCE))
        events = self.client.subscribe(self.buses[1])
        self.addCleanup(self.call, events.aclose)
        self.pipe_all(1, 2)
        self.direct.publish(self.buses[1], "t", "later")
        self.assertEqual((self.call(anext, events).data, len(self.shared())), (2, 1))

    def test_a_lone_or_large_batch_uses_the_route_of_its_bus(self):
        large = "x" * _courier.SHARED_BATCH_BYTES
        self.pipe_all(1)
        self.pipe_all(2, large)
        self.assertEqual((self.shared(), self.stored()), ([], [[1, 2], [large], []]))

    def test_each_publisher_keeps_its_own_keys_and_errors(self):
        token = self.daemon.token(self.bus, f"publish {self.bus}.*")
        self.buses[2] = f"other.{self.bus}"
        for bus in self.buses:
            self.direct.create_bus(bus)
        self.client = self.connect(token=token)
        nothing, invalid, denied = self.pipe_all(1, json.loads("[" * 300 + "]" * 300), 3)
        self.assertEqual((nothing, invalid.status, denied.code), (None, 400, "not_authorized"))
        self.assertEqual((invalid.in_doubt, denied.in_doubt), (False, False))
        self.assertEqual((self.stored(), len(self.lone())), ([[1], [], []], 1))
        [request] = self.shared()
        self.assertEqual(self.lone()[0].headers["idempotency-key"], request.body[2]["key"])
        self.assertEqual(len({line["key"] for line in request.body}), 3)
        self.assertEqual(request.headers["prefer"], "chained-keys")
        self.assertEqual((self.pipe_all(4, 5), len(self.shared())), ([None] * 2, 2))

    def test_a_lost_answer_or_an_outage_repeats_no_event_and_ends_no_sharing(self):
        for bus in self.buses:
            self.direct.create_bus(bus, storage="durable")
        for number, fault in enumerate(["answer", None, "request", None, (503, {}, ""), None]):
            self.proxy.spoil("/batches", fault)
            self.assertEqual(self.pipe_all(*[number] * 3), [None] * 3)
            self.assertGreater(len(self.shared()), number)
        self.assertEqual(self.stored(), [[*range(6)]] * 3)

    def test_a_rate_limit_is_waited_out(self):
        self.use_own_daemon("principal-events-per-second=100")
        self.client = self.connect(retry_for=0)
        pipes = [self.client.publisher(bus).pipe("t", range(45)) for bus in self.buses]
        self.assertEqual(self.outcomes(pipes), [None] * 3)
        self.assertEqual(self.stored(), [[*range(45)]] * 3)
        self.assertTrue(self.shared())

    def test_requests_are_bounded(self):
        self.buses = [f"{self.bus}.{number}" for number in range(20)]
        text = "x" * 30_000
        self.assertEqual(self.pipe_all(*[text] * 20), [None] * 20)
        with unittest.mock.patch.object(_courier, "REQUEST_BATCHES", 15):
            self.assertEqual(self.pipe_all(*[1] * 20), [None] * 20)
        sizes = sorted(len(request.body) for request in self.shared())
        self.assertEqual((sizes, self.lone()), ([2, 5, 9, 9, 15], []))
        self.assertTrue(self.stored() == [[text, 1]] * 20)

    def test_events_that_no_call_waits_for_share_a_later_turn(self):
        self.enterContext(unittest.mock.patch("headway._outbox.BATCH_INTERVAL", 1e9))
        self.pipe_all(1, 2, 3)
        publishers = [*map(self.client.publisher, self.buses)]
        for publisher in publishers:
            self.call(publisher.send, "t", 4)
        self.assertEqual(self.outcomes([each.flush() for each in publishers]), [None] * 3)
        self.assertEqual(([len(each.body) for each in self.shared()], self.lone()), ([3, 3], []))
        self.assertEqual(self.stored(), [[1, 4], [2, 4], [3, 4]])

    def test_the_windows_of_pipes_end_in_one_turn(self):
        async def generate():
            yield "a"
            yield "b"
            await asyncio.Event().wait()

        def start():
            pipes = [self.client.publisher(b).pipe("t", generate(), join=3600) for b in self.buses]
            return [*map(asyncio.ensure_future, pipes)]

        self.call(start)
        wait_for(lambda: self.stored() == [["a"]] * 3, "the first strings")
        turns = self.client._courier.turns
        wait_for(lambda: self.call(lambda: [*map(len, turns.values())]) == [3], "one turn")


class Publishes(flavors.Asyncio):
    shared, lone, answer_in_part = Sharing.shared, Sharing.lone, Sharing.answer_in_part
    outcomes = Sharing.outcomes

    def overlap(self, *calls):
        """Starts `calls` while a publish to another bus is under way, and returns their tasks."""
        calls = self.client.publish(f"{self.bus}.first", "t"), *calls
        first, *tasks = self.call(lambda: [*map(asyncio.ensure_future, calls)])
        self.outcomes([first])
        return tasks

    def publish_all(self, *items):
        return self.overlap(*(self.client.publish(self.bus, "t", x, key=f"k.{x}") for x in items))

    def stored(self):
        return [event.data for event in self.direct.history(self.bus)]

    def test_they_share_a_request_and_keep_their_outcomes(self):
        def list_calls(bus):
            return [
                self.client.publish(bus, "t", "a\né", key="k.1"),
                self.client.publish(bus, "t", 2, key="k.2"),
                self.client.publish(bus, "t", "a\né", key="k.1"),
                self.client.publish(bus, "t", "other", key="k.1"),
                self.client.publish(bus, "*", key="topic"),
                self.client.publish_many(bus, [("t", 3), ("t", 4)]),
                self.client.publish_many(bus, [("t", 5), ("*", 6)], key="many"),
                self.client.publish_many(bus, []),
            ]

        def describe(outcomes):
            return [getattr(outcome, "__dict__", outcome) for outcome in outcomes]

        alone = [self.outcomes([call])[0] for call in list_calls(f"{self.bus}.alone")]
        self.assertEqual(self.shared(), [])
        shared = self.outcomes(self.overlap(*list_calls(self.bus)))
        self.assertEqual(describe(shared), describe(alone))
        self.assertEqual([len(request.body) for request in self.shared()], [8])
        self.assertEqual(self.stored(), ["a\né", 2, 3, 4])

    def test_publishers_remember_their_refusal(self):
        self.client = self.connect(retry_for=0)
        self.proxy.spoil("/batches", (403, {}, ""))
        self.outcomes(self.publish_all(1, 2))
        self.outcomes(self.publish_all(3, 4))
        self.outcomes([self.client.publisher(self.bus).pipe("t", [x]) for x in (5, 6)])
        self.assertEqual((len(self.shared()), sorted(self.stored())), (1, [1, 2, 3, 4, 5, 6]))

    def test_without_an_answer_they_are_in_doubt_or_repeated(self):
        self.proxy.spoil("/batches", "answer")
        self.assertEqual((self.outcomes(self.publish_all(1, 2)), self.stored()), ([1, 2], [1, 2]))
        self.client = self.connect(retry_for=0)
        self.proxy.spoil("/batches", "request")
        errors = self.outcomes(self.publish_all(3, 4))
        self.assertEqual([(e.key, e.in_doubt) for e in errors], [("k.3", True), ("k.4", True)])

    def test_a_cancellation_ends_only_its_own_call(self):
        self.proxy.spoil("/batches", "silence")
        cancelled, kept, last = self.publish_all(1, 2, 3)
        wait_for(self.shared, "the request")
        self.call(cancelled.cancel)
        self.answer_in_part({"firstId": 7, "line": 2})
        self.assertEqual((self.outcomes([kept]), last.done()), ([7], False))
        self.call(last.cancel)
        wait_for(lambda: self.shared()[0].connection in self.proxy.ended, "the end of the request")

    def test_large_calls_of_a_slow_bus_get_half_of_the_connections(self):
        self.proxy.spoil(f"/bus/{self.bus}/events", "silence", 64)
        tasks = self.overlap(*(self.client.publish(self.bus, "t", "x" * 40_000) for _ in range(64)))
        wait_for(lambda: len(self.lone()) > 32, "the requests")
        self.assertEqual(self.outcomes([self.client.publish(f"{self.bus}.other", "t")]), [1])
        self.assertEqual(len(self.lone()), 1 + 32 + 1)
        self.call(lambda: [task.cancel() for task in tasks])
        self.outcomes(tasks)

    def test_many_slow_buses_share_the_calls_under_way(self):
        def count_lines():
            return [len(request.body) for request in self.shared()]

        self.proxy.spoil("/batches", "silence", 64)
        calls = (self.client.publish(f"{self.bus}.{n % 600}", "t") for n in range(4000))
        tasks = self.overlap(*calls)
        wait_for(lambda: sum(count_lines()) >= 511, "the requests")
        self.assertLessEqual(sum(count_lines()), 512)
        self.assertEqual(max(count_lines()), 128)
        self.call(lambda: [task.cancel() for task in tasks])
        self.outcomes(tasks)

    def test_a_slow_bus_has_few_calls_under_way_and_holds_up_no_other(self):
        def list_slow():
            return [each for each in self.shared() if each.body[0]["bus"] == self.bus]

        self.proxy.spoil(f'"bus":"{self.bus}"', "silence")
        tasks = self.publish_all(*range(4500))
        wait_for(list_slow, "the request")
        others = [self.client.publish(f"{self.bus}.other", "t") for _ in range(300)]
        self.assertEqual(sorted(self.outcomes(others)), [*range(1, 301)])
        self.assertEqual([len(request.body) for request in list_slow()], [64])

        self.client._settings.timeout = 0.01
        error = self.refusal(self.client.publish, self.bus, "t", "late")
        self.assertEqual((error.code, error.in_doubt), ("unavailable", False))
        self.call(lambda: [task.cancel() for task in tasks[:-2]])
        self.assertEqual((self.outcomes(tasks)[-2:], self.stored()), ([1, 2], [4498, 4499]))


class ForwardProxy(flavors.ForwardProxy, Sharing):
    pass


class Windows(unittest.TestCase):
    def find_ends(self, starts, delay=0.001):
        """Returns the ends of the first five windows of each pipe, for timers that are late."""
        ends = []
        for n_others, now in enumerate(starts):
            pipe = _pipes.AlignedPipe("t", 0.05, {}, n_others)
            ends.append([])
            for _ in range(5):
                pipe.begin_window(now)
                self.assertTrue(now < pipe.due <= now + 0.05)
                ends[-1].append(pipe.due)
                now = pipe.due + delay
        return ends

    def count_phases(self, ends):
        return len({round(end * 10_000) % 500 for each in ends for end in each})

    def test_pipes_that_start_at_any_time_share_a_few_phases(self):
        ends = self.find_ends([1000.0001 + number * 0.0037 for number in range(200)])
        self.assertEqual(self.count_phases(ends), _pipes.PHASES)

    def test_only_many_pipes_that_start_together_are_spread(self):
        self.assertEqual(self.count_phases(self.find_ends([1000.0001] * 10)), 1)
        self.assertEqual(self.count_phases(self.find_ends([1000.0001] * 200)), _pipes.PHASES)

    def test_a_late_timer_keeps_the_phase(self):
        self.assertEqual(self.find_ends([1000.0001], 0.04), self.find_ends([1000.0001]))


if __name__ == "__main__":
    rig.main()
