# SPDX-License-Identifier: LGPL-2.1-or-later
"""publisher() of the Python package."""
import asyncio
import gc
import json
import os
import queue
import signal
import sys
import textwrap
import time
import unittest.mock
import weakref

import python_flavors as flavors
import rig
from rig import PATIENCE, wait_for
from support import long
from timing import limit

import headway

HOUR = 3600
TOO_DEEP = json.loads("[" * 300 + "]" * 300)  # which only headwayd refuses
END = object()


class Feed:
    """An iterable that blocks until the test gives it items, and raises the exceptions in them."""

    def __init__(self, *items):
        self.items, self.is_closed, self.n_asked = queue.Queue(), False, 0
        self.give(*items)

    def give(self, *items):
        for item in items:
            self.items.put(item)

    def take(self):
        if isinstance(item := self.items.get(), BaseException):
            raise item
        return item

    def __iter__(self):
        while True:
            self.n_asked += 1
            if (item := self.take()) is END:
                return
            yield item

    async def __aiter__(self):
        while True:
            self.n_asked += 1
            while self.items.empty():
                await asyncio.sleep(0.005)
            if (item := self.take()) is END:
                return
            yield item

    def close(self):
        self.is_closed = True


class Blocking(flavors.Case):
    def attach(self):
        super().attach()
        self.publisher = self.client.publisher(self.bus)

    def send_all(self, events):
        for event in events:
            self.publisher.send(*event)

    def send_in_block(self, data, error=None):
        with self.client.publisher(self.bus) as self.publisher:
            self.publisher.send("t", data)
            if error:
                raise error

    def cancel(self, _piping, feed):
        feed.give(KeyboardInterrupt())

    def stored(self, topic="t"):
        if self.direct.position(self.bus) == "0":
            return []
        return [event.data for event in self.direct.history(self.bus, topic)]

    def batches(self):
        return self.proxy.seen("POST")

    def hold(self):
        """Keeps one event in flight until the proxy cuts its connection."""
        self.proxy.spoil("POST", "silence")
        self.call(self.publisher.send, "held")
        wait_for(self.batches, "the first batch")

    def begin_pipe(self, topic, *items, **options):
        """Returns when the pipe has taken the items."""
        feed = Feed(*items)
        piping = self.begin(self.publisher.pipe, topic, feed, **options)
        wait_for(lambda: feed.n_asked > len(items), "the pipe")
        return piping, feed

    def fill(self, values, room):
        taken = []
        self.hold()
        sending = self.begin(self.send_all, (taken.append(1) or ("t", each) for each in values))
        wait_for(lambda: len(taken) > room, "a full buffer")
        time.sleep(0.05)
        self.assertEqual((len(taken), len(self.batches())), (room + 1, 1))
        self.proxy.cut()
        sending.result(PATIENCE)
        self.call(self.publisher.flush)
        self.assertTrue(self.stored() == values)
        return [len(batch.body) for batch in self.batches()[2:]]

    def fail_unawaited(self, on_error=None):
        """Returns the warnings."""
        self.publisher = self.client.publisher(self.bus, on_error=on_error)
        with unittest.mock.patch.multiple(
            "headway._losses", WARNING_INTERVAL=HOUR, log=unittest.mock.DEFAULT
        ) as mocks:
            self.call(self.send_all, [("*", number) for number in range(5)])
            self.call(self.publisher.pipe, "t", [1])
            if on_error in (None, sys.exit):
                wait_for(lambda: self.bus in str(mocks["log"].warning.call_args_list), "a warning")
            self.assertEqual(self.refusal(self.publisher.flush).status, 400)
        return [call.args for call in mocks["log"].warning.call_args_list if self.bus in call.args]

    def test_a_failure_that_nobody_awaits_is_reported(self):
        errors = []
        self.assertEqual(len(self.fail_unawaited()), 1)
        self.assertEqual(self.fail_unawaited(errors.append), [])
        self.assertEqual([error.status for error in errors], [400] * 5)
        self.assertIn("on_error has raised SystemExit", str(self.fail_unawaited(sys.exit)))
        for wrong in 1, asyncio.sleep:
            self.assertRaises(TypeError, self.client.publisher, self.bus, on_error=wrong)

    def test_the_buffer_and_a_batch_are_bounded_in_events(self):
        self.assertEqual(max(self.fill(list(range(8200)), 8191)), 4096)

    @long
    def test_the_buffer_and_a_batch_are_bounded_in_bytes(self):
        self.use_own_daemon("event-max-bytes=5M", "principal-bytes-per-second=0")
        self.assertEqual(self.fill(["x" * 500_000] * 9 + ["y" * 4_500_000], 8), [2, 2, 2, 2, 1, 1])

    def test_it_takes_the_options_of_an_event_but_no_key_or_schedule(self):
        for name in "key", "delay", "at", "every", "cron":
            for method in self.publisher.send, self.publisher.pipe:
                with self.assertRaisesRegex(TypeError, f"no keyword {name}"):
                    self.call(method, "t", [], **{name: 1})
        self.call(self.publisher.send, "a", 1, type="x", retain=True)
        self.call(self.publisher.pipe, "b", [2], type="x", retain=True)
        self.assertEqual(self.direct.values(self.bus, types="x"), {"a": 1, "b": 2})

    def test_the_end_of_a_block_waits_and_closes(self):
        self.call(self.send_in_block, 1)
        self.assertRaises(KeyError, self.call, self.send_in_block, 2, KeyError())
        self.assertEqual(self.stored(), [1, 2])
        self.assertEqual(self.refusal(self.publisher.send, "t").code, "closed")
        self.assertEqual(self.refusal(self.send_in_block, TOO_DEEP).status, 400)
        with self.assertLogs("headway"):
            self.assertRaises(KeyError, self.call, self.send_in_block, TOO_DEEP, KeyError())

    def test_closing_the_client_flushes_its_publishers(self):
        self.enterContext(unittest.mock.patch("headway._outbox.BATCH_INTERVAL", HOUR))
        self.call(self.publisher.pipe, "t", [1])
        self.proxy.spoil("POST", (503, {}, ""), 2)
        self.call(self.publisher.send, "t", 2)
        self.call(self.client.publisher(self.bus).send, "dropped", 3)
        self.call(self.client.close)
        self.assertEqual((self.stored(), self.stored("dropped")), ([1, 2], [3]))

    def test_closing_the_client_raises_once_and_hides_nothing_from_a_flush(self):
        client = self.connect(retry_for=0.05)
        publishers = [client.publisher(self.bus) for _ in range(2)]
        self.proxy.spoil("POST", (503, {}, ""), 1000)
        for publisher in publishers:
            self.call(publisher.send, "t")
        self.call(self.client.close)
        with self.assertLogs("headway") as logs:
            self.assertEqual(self.refusal(client.close).status, 503)
        self.assertIn("a further error", str(logs.output))
        self.call(client.close)
        for publisher in publishers:
            self.assertEqual(self.refusal(publisher.flush).status, 503)

    def test_the_block_of_a_client_keeps_its_own_exception(self):
        leave = getattr(self.client, "__exit__", None) or self.client.__aexit__
        self.call(self.publisher.send, "*")
        self.assertEqual(self.refusal(leave, None, None, None).status, 400)
        self.call(self.publisher.send, "*")
        self.assertFalse(self.call(leave, KeyError, KeyError(), None))

    def test_a_batch_in_doubt_is_resent_unchanged(self):
        self.proxy.spoil("POST", "answer")
        self.proxy.spoil("POST", (429, {}, '{"code":"rate_limited","retryAfterMs":1}'), 2)
        self.call(self.send_all, [("t", 1), ("t", 2)])
        wait_for(self.batches, "the batch")
        self.call(self.publisher.pipe, "t", [3])
        sent = [(batch.headers["idempotency-key"], batch.body) for batch in self.batches()]
        self.assertEqual((sent[:4], self.stored()), (sent[:1] * 4, [1, 2, 3]))

    def test_keys_form_a_chain_until_a_batch_fails_or_is_in_doubt(self):
        def publish(*data):
            for each in data:
                self.call(self.publisher.pipe, "t", [each])

        publish(0, 1)
        self.proxy.spoil("POST", (429, {}, '{"code":"rate_limited","retryAfterMs":1}'))
        publish(2)
        self.proxy.spoil("POST", "answer")
        publish(3, 4)
        self.refusal(self.publisher.pipe, "t", [TOO_DEEP])
        publish(5, 6)
        keys = [batch.headers["idempotency-key"].split(".") for batch in self.batches()]
        prefixes = list(dict.fromkeys(prefix for prefix, _ in keys))
        self.assertEqual(
            " ".join(f"{prefixes.index(prefix)}.{number}" for prefix, number in keys),
            "0.0 0.1 0.2 0.2 0.3 0.3 1.0 1.1 2.0 2.1",
        )
        self.assertEqual({batch.headers["prefer"] for batch in self.batches()}, {"chained-keys"})
        self.assertEqual(self.stored(), [*range(7)])

    def test_a_refusal_after_doubt_repeats_no_event(self):
        self.hold()
        self.call(self.send_all, [("t", number) for number in range(4)])
        self.proxy.spoil('"t"', "answer")
        self.proxy.spoil('"t"', (413, {}, ""))
        self.proxy.cut()
        self.assertTrue(self.refusal(self.publisher.flush).in_doubt)
        self.assertEqual(self.stored(), [0, 1, 2, 3])

    def test_it_fails_as_in_doubt_after_the_retry_time(self):
        publisher = self.connect(retry_for=0.1).publisher(self.bus)
        self.proxy.spoil("POST", "answer", 100)
        self.assertTrue(self.refusal(publisher.pipe, "t", [1]).in_doubt)
        self.proxy.heal()
        self.call(publisher.pipe, "t", [2])
        self.assertEqual(self.stored(), [1, 2])

    def test_a_foreign_success_is_a_failure(self):
        self.proxy.spoil("POST", (200, {}, "{}"))
        self.assertEqual(self.refusal(self.publisher.pipe, "t", [1]).code, "invalid_answer")

    @long
    def test_a_durable_bus_has_each_event_once_through_crashes(self):
        self.use_own_daemon()
        self.direct.create_bus(self.bus, storage="durable")
        piping, feed = self.begin_pipe("t")
        for first in range(0, 15000, 5000):
            count = len(self.batches())
            feed.give(*range(first, first + 5000))
            wait_for(lambda: len(self.batches()) > count, "a batch")
            self.daemon.restart(signal.SIGKILL)
        feed.give(END)
        piping.result(PATIENCE)
        self.assertTrue(self.stored() == list(range(15000)))

    def test_a_refused_event_fails_only_its_pipe_or_the_next_flush(self):
        self.hold()
        bad, bad_feed = self.begin_pipe("bad", 1, TOO_DEEP, 3)
        good, good_feed = self.begin_pipe("good", *range(250))
        self.call(self.send_all, [("t", 1), ("*", 2), ("t", 3)])
        self.proxy.cut()
        error = self.refusal(self.publisher.flush)
        self.assertEqual((error.code, error.in_doubt), ("invalid_topic", False))
        bad_feed.give(4)
        good_feed.give(END)
        self.assertEqual((bad.exception(PATIENCE).status, good.result(PATIENCE)), (400, None))
        self.call(self.publisher.flush)
        self.assertEqual(
            list(map(self.stored, ["bad", "good", "t"])), [[1], list(range(250)), [1, 3]]
        )
        self.assertEqual((bad_feed.is_closed, good_feed.is_closed), (True, False))
        self.assertEqual(len(self.batches()[2].body), 256)
        self.assertLess(len(self.batches()), 40)

    def test_a_rate_limit_splits_a_batch_and_is_waited_out(self):
        self.use_own_daemon("principal-events-per-second=100")
        self.call(self.connect(retry_for=0).publisher(self.bus).pipe, "t", range(130))
        self.assertEqual(self.stored(), list(range(130)))

    def test_a_denial_or_a_lasting_lack_of_room_fails_no_other_topic(self):
        self.publisher = self.connect(retry_for=0.05).publisher(self.bus)
        for status, code in (403, "denied"), (429, "bus_full"):
            self.proxy.spoil(f'"bad.{code}"', (status, {}, json.dumps({"code": code})), 100)
            self.call(self.send_all, [(code, 1), (f"bad.{code}", 2), (code, 3)])
            self.assertEqual(self.refusal(self.publisher.flush).code, code)
            self.assertEqual(self.stored(code), [1, 3])

    @long
    def test_a_full_quota_holds_up_no_other_topic(self):
        self.use_own_daemon("memory-max-bytes=8M")
        self.direct.create_bus(self.bus)
        token = self.daemon.token("producer", "publish *")
        publisher = self.connect(retry_for=HOUR, token=token).publisher(self.bus)
        for number in range(12):
            self.call(publisher.send, f"v{number}", "x" * 200_000, retain=True)
        self.call(publisher.pipe, "t", [1])
        error = self.refusal(publisher.flush)
        self.assertEqual((error.code, error.status, self.stored()), ("quota_exceeded", 429, [1]))

    def test_batches_are_paced_but_no_call_waits_for_that(self):
        for number in range(3):
            self.call(self.publisher.send, "t", number)
            wait_for(lambda: len(self.stored()) > number, "the event")
        self.enterContext(unittest.mock.patch("headway._outbox.BATCH_INTERVAL", 1e9))
        self.call(self.publisher.pipe, "t", [3])
        self.call(self.publisher.send, "t", 4)
        time.sleep(0.05)
        self.assertEqual(len(self.batches()), 4)
        self.call(self.publisher.flush)
        piping, feed = self.begin_pipe("t", 5)
        wait_for(lambda: 5 in self.stored(), "the first item")
        self.enterContext(unittest.mock.patch("headway._outbox.BUFFER_EVENTS", 2))
        feed.give(*range(6, 13), END)
        piping.result(PATIENCE)
        self.assertEqual(self.stored(), list(range(13)))

    def test_a_batch_may_exceed_the_ring(self):
        self.direct.create_bus(self.bus, ring_size=16)
        self.call(self.publisher.pipe, "t", range(200))
        self.assertEqual(self.stored(), list(range(184, 200)))

    @long
    def test_a_full_queue_is_waited_for(self):
        self.direct.create_bus(self.bus, queue=True, keep_bytes=1 << 20)
        self.direct.create_group(self.bus, "g")
        hasty, values = self.connect(retry_for=0).publisher(self.bus), ["x" * 100_000] * 12
        self.assertEqual(self.refusal(hasty.pipe, "t", values).code, "bus_full")
        piping = self.begin(self.publisher.pipe, "t", values)
        wait_for(lambda: (self.direct.cancel_jobs(self.bus, all=True), piping.done())[1], "room")
        piping.result()

    def test_a_cancelled_pipe_sends_nothing_further(self):
        self.hold()
        piping, feed = self.begin_pipe("t", "buffered", "held", join=HOUR)
        self.cancel(piping, feed)
        wait_for(lambda: feed.is_closed, "the end of the iterable")
        self.proxy.cut()
        self.call(self.publisher.flush)
        self.assertEqual((self.stored(), self.stored("held")), ([], [None]))

    def test_what_came_before_an_exception_is_published(self):
        for topic, item, kind in ("a", KeyError(), KeyError), ("b", object(), TypeError):
            feed = Feed("1", "2", "3", item, "4")
            self.assertRaises(kind, self.call, self.publisher.pipe, topic, feed, join=HOUR)
            self.assertEqual((self.stored(topic), feed.is_closed), (["1", "23"], True))

    def test_only_strings_are_joined_and_the_first_goes_at_once(self):
        piping, feed = self.begin_pipe("t", "a", "b", "c", join=HOUR)
        wait_for(lambda: self.stored() == ["a"], "the first string")
        self.call(self.publisher.send, "t", 0)
        half = "ä" * (16 << 10)
        feed.give("d", "e", {"n": 1}, None, half, half, "f", 3 * half, "g", END)
        piping.result(PATIENCE)
        self.assertTrue(
            self.stored() == ["a", "bc", 0, "de", {"n": 1}, None, 2 * half, "f", 3 * half, "g"]
        )

    def test_no_event_ends_within_a_surrogate_pair(self):
        high, low, whole = "\ud83c", "\udf89", "\U0001f389"
        full = "x" * (64 << 10)
        for topic, join, items, expected in (
            ("a", None, [f"a{high}", low, high, f"{low}b", ""], ["a", whole, f"{whole}b", ""]),
            ("b", HOUR, [f"a{high}", low, high, low, "b"], ["a", f"{whole}{whole}b"]),
            ("c", HOUR, ["a", full + high, low], ["a", full, whole]),
            ("d", None, [f"a{high}", 1, high], ["a", high, 1, high]),
            ("e", HOUR, ["a", "b", high], ["a", f"b{high}"]),
        ):
            self.call(self.publisher.pipe, topic, items, join=join)
            self.assertTrue(self.stored(topic) == expected, topic)
        piping, feed = self.begin_pipe("t", "a", "b", high, join=HOUR)
        self.call(self.publisher.flush)
        feed.give(low, END)
        piping.result(PATIENCE)
        self.assertEqual(self.stored(), ["a", "b", whole])

    def test_joined_text_goes_out_while_the_iterable_blocks(self):
        slow = self.begin_pipe("slow", "a", "b", join=HOUR)
        fast = self.begin_pipe("t", "a", "b", "c", join=0.1)
        wait_for(lambda: "".join(self.stored()) == "abc", "the text")
        self.assertEqual(self.stored("slow"), ["a"])
        self.call(self.publisher.flush)
        self.assertEqual(self.stored("slow"), ["a", "b"])
        for piping, feed in slow, fast:
            feed.give(END)
            piping.result(PATIENCE)

    def test_it_is_freed_although_on_error_refers_to_it(self):
        class Owner:
            def note_failure(self, _error):
                pass

        for is_closed in True, False:
            owner = Owner()
            owner.publisher = self.client.publisher(self.bus, on_error=owner.note_failure)
            self.call(owner.publisher.send, "t", is_closed)
            if is_closed:
                self.call(owner.publisher.close)
            reference = weakref.ref(owner)
            del owner
            wait_for(lambda: gc.collect() >= 0 and reference() is None, "the end of the publisher")
        self.assertEqual([event.data for event in self.direct.history(self.bus)], [True, False])


class Asyncio(flavors.Asyncio, Blocking):
    async def send_all(self, events):
        for event in events:
            await self.publisher.send(*event)

    async def send_in_block(self, data, error=None):
        async with self.client.publisher(self.bus) as self.publisher:
            await self.publisher.send("t", data)
            if error:
                raise error

    def cancel(self, piping, _feed):
        piping.cancel()

    def test_a_refusal_ends_the_wait_for_an_item(self):
        self.assertEqual(self.refusal(self.publisher.pipe, "t", feed := Feed(TOO_DEEP)).status, 400)
        self.assertTrue(feed.is_closed)

    def test_a_later_event_loop_resends_the_batch(self):
        async def leave():
            await self.publisher.send("t", 1)
            await asyncio.to_thread(wait_for, self.batches, "the batch")

        self.proxy.spoil("POST", "silence")
        asyncio.run(leave())
        self.call(self.publisher.pipe, "t", [2])
        self.assertEqual(self.batches()[0].headers, self.batches()[1].headers)
        self.assertEqual(self.stored(), [1, 2])

    def test_closing_the_client_flushes_the_publishers_of_an_ended_loop(self):
        self.proxy.spoil("POST", (503, {}, ""), 4)
        asyncio.run(self.publisher.send("t", 1))
        asyncio.run(self.client.publisher(self.bus).send("dropped", 2))
        gc.collect()
        self.call(self.client.close)
        self.assertEqual((self.stored(), self.stored("dropped")), ([1], [2]))

    def test_closing_the_client_leaves_a_publisher_to_its_running_loop(self):
        self.hold()
        asyncio.run(self.client.close())
        self.proxy.cut()

    @long
    def test_it_keeps_pace_with_200_answers(self):
        async def generate():
            for number in range(500):
                await asyncio.sleep(began + number / 100 - time.monotonic())
                yield f"{number} "

        async def answer_all():
            async with headway.AsyncClient() as client, client.publisher(self.bus) as publisher:
                await asyncio.gather(
                    *(publisher.pipe(f"a.{n}", generate(), join=0.05) for n in range(200))
                )

        self.direct.create_bus(self.bus, storage="durable")
        began, used = time.monotonic(), time.process_time()
        asyncio.run(answer_all())
        seconds = time.monotonic() - began
        print(f"# {seconds:.2f} s, with {time.process_time() - used:.2f} s of processor time")
        self.assertLess(seconds, limit(5.5))
        for number in range(200):
            self.assertEqual("".join(self.stored(f"a.{number}")).split(), [*map(str, range(500))])


@long
class ForwardProxy(flavors.ForwardProxy, Blocking):
    pass


class Sources(flavors.Case):
    def test_a_blocking_pipe_ends_with_its_job(self):
        self.direct.create_bus(self.bus, queue=True)
        self.direct.publish(self.bus, "t", 1)
        closed = []

        def lines(job):
            try:
                self.direct.cancel_jobs(self.bus, topics=["t"])
                job.cancelled.wait(PATIENCE)
                yield "late"
            except GeneratorExit:
                closed.append(job.id)

        def handle(job):
            publisher.pipe("t", lines(job))

        with self.direct.publisher(f"{self.bus}.log") as publisher:
            with self.assertRaisesRegex(headway.JobFailed, "cancelled"):
                self.direct.work(self.bus, "g", handle, until_empty=True)
        self.assertEqual((closed, self.direct.position(f"{self.bus}.log")), ([1], "0"))

    def test_bytes_are_refused_with_advice(self):
        with self.assertRaisesRegex(TypeError, "decode them"):
            self.direct.publisher(self.bus).pipe("t", [b"line"])

    def test_an_iterable_that_blocks_the_event_loop_gets_a_warning(self):
        async def pipe():
            async with headway.AsyncClient() as client:
                await client.publisher(self.bus).pipe("t", map(time.sleep, [0.11, 0.11]))

        with self.assertLogs("headway") as logs:
            asyncio.run(pipe())
        self.assertIn("blocks the event loop", logs.output[0])


class Programs(flavors.Case):
    def run_script(self, script):
        prelude = f"import asyncio, os, sys, headway; bus = {self.bus!r}\n"
        program = self.launch(
            [sys.executable, "-Wignore", "-c", prelude + textwrap.dedent(script)],
            HEADWAY_ADDRESS=self.proxy.address,
        )
        self.assertEqual(program.wait_exit(), 0, program.err)
        return program.err

    def test_unsent_events_cause_a_warning_at_exit(self):
        self.proxy.spoil("/bus/(one|two)/", "silence", 3)
        errors = self.run_script(
            """
            headway._exit.EXIT_SECONDS = 1
            headway.Client().publisher("one").send("t")
            asyncio.run(headway.AsyncClient().publisher("two").send("t"))
            publisher = headway.Client().publisher(bus)
            publisher.send("*")
            publisher.pipe("t", [1])"""
        )
        self.assertEqual(len(errors), 3, errors)
        for text in '"one" are unsent', '"two" are unsent', "has failed":
            self.assertIn(text, "".join(errors))

    def test_an_exit_outlasts_an_outage(self):
        self.proxy.spoil("/events", (503, {"Retry-After": "3"}, ""))
        self.assertEqual(self.run_script("headway.Client().publisher(bus).send('t')"), [])
        self.assertEqual(len(self.direct.history(self.bus)), 1)

    def test_an_exit_gives_up_after_the_retry_time_without_an_answer(self):
        self.proxy.spoil("/events", "silence")
        errors = self.run_script(
            """
            headway._exit.EXIT_SECONDS = 3600
            headway.Client(retry_for=0).publisher(bus).send("t")"""
        )
        self.assertIn("unsent at exit: 1 ", "".join(errors))

    def test_an_exit_is_brief_if_nothing_shows_that_headwayd_is_installed(self):
        errors = self.run_script(
            """
            headway._exit.EXIT_SECONDS, headway._client.ABSENT_SECONDS = 3600, 0.1
            del os.environ["HEADWAY_ADDRESS"]
            os.environ["XDG_RUNTIME_DIR"] = os.getcwd()
            headway.Client().publisher(bus).send("t")
            asyncio.run(headway.AsyncClient().publisher(bus).send("t"))"""
        )
        self.assertEqual("".join(errors).count("unsent at exit: 1 (cannot connect"), 2)

    def test_each_sign_of_headwayd_makes_an_exit_patient(self):
        def find_patience(*arguments, **options):
            return headway.Client(*arguments, **options)._settings.find_exit_patience()

        self.direct.position(self.bus)
        with unittest.mock.patch("os.path.isdir", return_value=False):
            self.assertEqual(self.direct._settings.find_exit_patience(), 30)
        self.assertEqual(find_patience(), 30)
        os.environ["XDG_RUNTIME_DIR"] = self.folder
        self.assertEqual(find_patience(), 5)
        address = f"http+unix:{self.folder}/headway/http.sock"
        for options in {"address": address}, {"retry_for": 30}, {"timeout": 60}:
            self.assertEqual(find_patience(**options), 30, options)
        os.environ["HEADWAY_ADDRESS"] = address
        self.assertEqual(find_patience(), 30)

    def test_an_exit_takes_over_a_report_that_is_still_under_way(self):
        for on_error in "None", "stall":
            errors = self.run_script(
                f"""
                import logging, threading
                headway._exit.EXIT_SECONDS = 0
                stalled = threading.Event()
                def stall(_):
                    if threading.current_thread() is threading.main_thread():
                        return True
                    stalled.set()
                    threading.Event().wait()
                logging.getLogger("headway").addFilter(stall)
                headway.Client().publisher(bus, on_error={on_error}).send("*")
                stalled.wait()"""
            )
            self.assertEqual("".join(errors).count(f'1 event for bus "{self.bus}" has failed'), 1)

    def test_a_normal_exit_sends_what_is_left(self):
        self.proxy.spoil("/events", (503, {}, ""), 4)
        errors = self.run_script(
            """
            import multiprocessing, threading
            headway._exit.EXIT_SECONDS = 3600
            publisher, kept = headway.Client().publisher(bus), headway.AsyncClient().publisher(bus)
            late = lambda: threading.Timer(0.1, publisher.send, ["thread"]).start()
            for target in late, lambda: publisher.send("child"):
                multiprocessing.get_context("fork").Process(target=target).start()
            asyncio.run(kept.send("kept"))
            asyncio.run(headway.AsyncClient().publisher(bus).send("dropped"))
            publisher.send("parent")"""
        )
        topics = sorted(event.topic for event in self.direct.history(self.bus))
        self.assertEqual((errors, topics), ([], ["child", "dropped", "kept", "parent", "thread"]))

    def run_pool(self, seconds):
        return self.run_script(
            f"""
            import multiprocessing
            headway._exit.POOL_SECONDS = {seconds}
            publisher = headway.Client().publisher(bus)
            def work(number):
                publisher.send("t", number)
            with multiprocessing.get_context("fork").Pool(1) as pool:
                pool.map(work, range(50))"""
        )

    def test_the_end_of_a_pool_loses_nothing(self):
        self.assertEqual(self.run_pool(3600), [])
        self.assertEqual([event.data for event in self.direct.history(self.bus)], [*range(50)])

    def test_a_worker_of_a_pool_says_when_it_stops_waiting(self):
        self.proxy.spoil("/events", "silence")
        self.assertEqual("".join(self.run_pool(0.1)).count("at the end of each task"), 1)

    def test_a_worker_of_a_pool_that_flushes_sends_batches_from_later_publishers(self):
        errors = self.run_script(
            """
            import multiprocessing
            headway._exit.POOL_SECONDS = 3600
            client = headway.Client()
            earlier = client.publisher(bus)
            def work(name, target, ending):
                publisher = earlier if name == "earlier" else client.publisher(target)
                publisher.send(name, 0)
                headway._outbox.BATCH_INTERVAL = 3600
                for number in range(1, 5):
                    publisher.send(name, number)
                if ending:
                    getattr(publisher, ending)()
                headway._outbox.BATCH_INTERVAL = 0
            other = f"{bus}.other"
            tasks = [("first", bus, "close"), ("second", bus, "close"), ("earlier", bus, None)]
            tasks += [("third", other, "flush"), ("fourth", other, "flush")]
            with multiprocessing.get_context("fork").Pool(1) as pool:
                pool.starmap(work, tasks)"""
        )
        topics = [batch.body[0]["topic"] for batch in self.proxy.seen("POST")]
        self.assertEqual([*map(topics.count, ["first", "earlier", "third", "fourth"])], [5] * 4)
        self.assertLessEqual(topics.count("second"), 3)
        self.assertEqual((errors, len(self.direct.history(self.bus))), ([], 15))

    def test_a_child_waits_for_the_work_of_an_executor_but_not_for_its_idle_threads(self):
        errors = self.run_script(
            """
            import concurrent.futures, multiprocessing, time
            headway._exit.EXIT_SECONDS = 3600
            def send():
                time.sleep(0.1)
                headway.Client().publisher(bus).send("t")
            def work():
                global executor
                executor = concurrent.futures.ThreadPoolExecutor()
                executor.submit(send)
            multiprocessing.get_context("fork").Process(target=work).start()"""
        )
        self.assertEqual((errors, len(self.direct.history(self.bus))), ([], 1))

    def test_an_exit_handler_can_send_although_no_thread_can_start(self):
        script = f"""
            import _thread, atexit
            def refuse(*_): raise RuntimeError("can't create new thread at interpreter shutdown")
            atexit.register(lambda: publisher.send("t"))
            import headway
            headway._exit.EXIT_SECONDS = 3600
            publisher, _thread.start_new_thread = headway.Client().publisher({self.bus!r}), refuse"""
        program = self.launch([sys.executable, "-c", textwrap.dedent(script)])
        self.assertEqual((program.wait_exit(), program.err), (0, []))
        self.assertEqual(len(self.direct.history(self.bus)), 1)

    def test_a_thread_that_an_exit_handler_joins_is_told_of_failures(self):
        for option, report in ("", "has failed"), ("on_error=tell", "on_error was called"):
            script = f"""
                import atexit, sys, threading
                def tell(error): print("on_error was called", file=sys.stderr)
                def send():
                    exiting.wait()
                    publisher.send("*")
                exiting, thread = threading.Event(), threading.Thread(target=send, daemon=True)
                thread.start()
                atexit.register(lambda: (exiting.set(), thread.join()))
                import headway
                headway._exit.EXIT_SECONDS = 3600
                publisher = headway.Client().publisher({self.bus!r}, {option})"""
            program = self.launch([sys.executable, "-c", textwrap.dedent(script)])
            with self.subTest(option):
                self.assertEqual(program.wait_exit(), 0, program.err)
                self.assertIn(report, "".join(program.err))

    def test_an_exit_handler_can_be_the_first_to_import_the_package(self):
        for count, module in enumerate(("sys", "threading", "concurrent.futures.thread"), 1):
            script = f"""
                import atexit, {module}
                @atexit.register
                def send():
                    import headway
                    headway._exit.EXIT_SECONDS = 3600
                    headway.Client().publisher({self.bus!r}).send("bye")"""
            program = self.launch([sys.executable, "-c", textwrap.dedent(script)])
            self.assertEqual((program.wait_exit(), program.err), (0, []), module)
            self.assertEqual(len(self.direct.history(self.bus)), count, module)

    def test_no_thread_is_still_starting_at_the_exit(self):
        """That would crash Python before 3.11.6: first the sender, and then its report."""
        for ending in "pass", "while not publisher._outbox.is_idle(): time.sleep(0.005)":
            script = f"""
                import atexit, time
                @atexit.register
                def send():
                    publisher.send("*")
                    {ending}
                    time.sleep(0.02)
                import headway
                headway._exit.EXIT_SECONDS = 0
                publisher = headway.Client().publisher({self.bus!r})"""
            program = self.launch(
                [sys.executable, "-c", textwrap.dedent(script)],
                LD_PRELOAD=os.environ["HEADWAY_LATE_THREAD"],
            )
            with self.subTest(ending):
                self.assertEqual(program.wait_exit(), 0, program.err)
                self.assertIn(f'for bus "{self.bus}"', "".join(program.err))

    def test_a_child_process_starts_a_chain_of_its_own(self):
        self.run_script(
            """
            with headway.Client().publisher(bus) as publisher:
                publisher.pipe("t", [1])
                if os.fork() != 0:
                    os.wait()
                publisher.pipe("t", [2])"""
        )
        keys = [batch.headers["idempotency-key"].split(".") for batch in self.proxy.seen("POST")]
        self.assertEqual(
            [(prefix == keys[0][0], number) for prefix, number in keys],
            [(True, "0"), (False, "0"), (True, "1")],
        )
        self.assertEqual([event.data for event in self.direct.history(self.bus)], [1, 2, 2])

    def test_a_child_process_sends_only_its_own_events(self):
        self.proxy.spoil("parent", (503, {}, ""))
        errors = self.run_script(
            """
            with headway.Client().publisher(bus) as publisher:
                publisher.send("parent")
                if os.fork() == 0:
                    publisher.send("child")
                else:
                    os.wait()"""
        )
        topics = sorted(event.topic for event in self.direct.history(self.bus))
        self.assertEqual((errors, topics), ([], ["child", "parent"]))


if __name__ == "__main__":
    rig.main()
