#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Chords under failures and at large sizes. test-twins.py has their ordinary uses."""
import json
import signal

from celery_case import ChordCase, rig, wait_for
from support import long


class Chords(ChordCase):
    def test_the_first_chord_outlasts_a_temporary_error(self):
        proxy = self.start_proxy()
        proxy.spoil(
            "GET /bus/celery.results HTTP", (503, {"Content-Type": "text/plain"}, "restarting")
        )
        self.client(
            "celery.chord([add.s(1, 1), add.s(2, 2)])(total.s())", HEADWAY_ADDRESS=proxy.address
        )
        self.assertEqual((proxy.faults, len(self.events("celery", "celery.shop.add"))), ([], 2))

    def test_repeated_parts_count_once_and_repeated_unlock_tasks_call_back_once(self):
        self.worker("-Pthreads", "-c8")
        task_id = self.start_chord("[add.s(1, 1), gated.s('go', 5)], collect.s()", "interval=0.1")
        wait_for(lambda: self.count_unlocks() > 1, "the second look")
        for topic in "celery.shop.add", "celery.celery.chord_unlock":
            self.repeat(topic)
            self.repeat(topic)
        wait_for(
            lambda: len(self.events("celery.chords", "chord.*.part.*")) == 3, "the repeated parts"
        )
        count = self.count_unlocks()
        wait_for(lambda: self.count_unlocks() > count + 6, "further looks")
        self.assertEqual(self.runs(), ["go"])
        self.touch("go")
        self.assertEqual(self.outcome(task_id), "2")
        self.repeat("celery.celery.chord_unlock")
        self.await_quiet()
        self.assertEqual(self.runs(), ["go", "collected 2"])

    def test_only_a_final_state_without_a_mark_ends_a_member(self):
        self.worker("-Psolo")
        task_id = self.client(
            """
            def start(name):
                header = [echo.s(1).set(task_id=name, queue='unserved')]
                return celery.chord(header, echo.s()).apply_async(interval=0.1)
            result = start('a')
            start('b')
            app.backend.mark_as_revoked('a', reason='revoked')
            echo.update_state('b', 'SUCCESS', 1)
            assert 'headway' not in str(app.backend.get_task_meta('b'))
            show(result.id)"""
        )
        count = self.count_unlocks()
        wait_for(lambda: self.count_unlocks() > count + 6, "further looks")
        self.assertEqual(self.events("celery.chords", "chord.*.claim"), [])
        self.client(
            "app.backend.mark_as_failure('a', KeyError(1)); app.backend.mark_as_revoked('a')"
        )
        self.assertIn("raised KeyError(1)", self.outcome(task_id))

    def test_get_raises_the_exception_of_a_member_however_soon_the_chord_ends(self):
        self.worker("-Psolo")
        chord = "celery.chord([fail.s(3).set(countdown=0.1)], echo.s())"
        self.assertRegex(
            self.client(f"show(refusal(lambda: {chord}().get(30, interval=30)))"),
            r"^\['ValueError'.* xxx$",
        )
        chain = "(fail.si(3) | celery.group(add.s(1), add.s(2)))"
        self.assertRegex(
            self.client(f"show(refusal(lambda: {chain}().get(30)))"), r"^\['ValueError'.* xxx$"
        )

    def test_an_unlock_task_gets_a_serializer_that_can_carry_its_callback(self):
        """Before kombu 5.3, JSON has no bytes, so the worker then fails the first callback."""
        self.configure({"accept_content": ["json", "msgpack"], "result_chord_retry_interval": 0.1})
        worker = self.worker("-Pthreads", "-c4")
        task_id = self.client(
            "show(celery.chord([gated.s('go')], note.si(b'x'))().id)",
            SETTINGS="{'task_serializer': 'msgpack'}",
        )
        wait_for(lambda: self.count_unlocks() > 2, "further looks")
        self.touch("go")
        worker.wait_error(f"{task_id}. succeeded|Callback error: EncodeError")
        self.assertEqual(
            self.client(
                """
            callback = celery.group(echo.s().set(serializer='msgpack') for _ in range(2))
            show(celery.chord([add.s(1, 1)], callback)().get(30))"""
            ),
            [[2], [2]],
        )

    def test_lost_parts_and_arguments_that_are_too_large_end_in_an_error(self):
        self.daemon.call("PUT", "/bus/celery.chords", {"storage": "durable", "keepBytes": 2 << 20})
        self.worker("-Pthreads", "-c4")
        lost, large = self.client(
            """
            slow = celery.chord([make.s(200_000, True).set(ignore_result=True), gated.s('never')], collect.s())()
            for _ in range(2):
                large = celery.chord([make.s(800_000, True)] * 2, collect.s())()
                large = repr(app.AsyncResult(large.id).get(30, propagate=False))
            show(repr(app.AsyncResult(slow.id).get(30, propagate=False)), large)"""
        )
        self.assertRegex(
            lost,
            r"^ChordError.*parts of chord .* were lost.*headway set celery.chords --keep-bytes=128M",
        )
        self.assertRegex(
            large, r"^ChordError.*too large for Headway, with \d{7} bytes .*event-max-bytes"
        )


@long
class Long(ChordCase):
    client_patience = 2600

    def test_without_its_bus_a_chord_uses_results_and_warns_once(self):
        self.client("add.delay(0, 0); app.backend.store_result('a', 1, 'SUCCESS')")
        self.use_token("publish,work celery\npublish,subscribe celery.*")
        worker = self.worker()
        self.assertEqual(
            self.client(
                """
            chords = [celery.chord((add.s(n, 0).set(ignore_result=True) for n in range(5)), total.s())(),
                      celery.chord([add.s(1, 1) | add.s(1), add.s(1, 1)], total.s())(),
                      celery.chord([extend_chord.s(), echo.s(1)], echo.s())()]
            show([repr(app.AsyncResult(result.id).get(30, propagate=False))[:10] for result in chords])"""
            ),
            ["10", "5", "ChordError"],
        )
        self.assertRegex(
            self.errors,
            r'\Awithout bus "celery.chords".*headway create celery.chords --storage=durable --keep-bytes=128M\n\Z',
        )
        worker.wait_error("add_to_chord.. needs the bus")

    def test_a_member_with_a_marked_state_ends_on_a_worker_that_cannot_write_parts(self):
        task_id = self.start_chord(
            "[succeed_early.s(), succeed_early.s(True)], echo.s().set(queue='other')"
        )
        self.worker("-Psolo", "-Qother")
        self.use_token(
            "publish,work celery\npublish,subscribe celery.results\n"
            "publish,subscribe celery.control"
        )
        self.worker("-Psolo")
        self.assertEqual(self.outcome(task_id), "['returned', 'early']")

    def test_a_slow_chord_outlasts_the_traffic_of_others(self):
        self.daemon.call("PUT", "/bus/celery.chords", {"storage": "durable", "keepBytes": 1 << 20})
        self.worker("-Pthreads", "-c4")
        task_id = self.start_chord(
            "[add.s(1, 1).set(ignore_result=True), gated.s('go', 5)], total.s()"
        )
        self.client(
            "[celery.chord([make.s(30_000, True)] * 2, collect.s())().get(30) for _ in range(60)]"
        )
        self.assertGreater(self.daemon.call("GET", "/bus/celery.chords")["firstEventId"], 100)
        self.touch("go")
        self.assertEqual(self.outcome(task_id), "7")

    def test_routes_and_options_that_are_meant_for_all_tasks(self):
        self.configure(
            "{'task_routes': {'shop.*': {'queue': 'work'}}, 'result_chord_retry_interval': 0.1,"
            " 'task_annotations': {'*': {'max_retries': 1, 'autoretry_for': (ConnectionError,)}}}"
        )
        self.worker("-Qwork", "-c2")
        self.assertEqual(
            self.client(
                """
            header = lambda: [add.s(1, 1).set(countdown=1, ignore_result=True), add.s(2, 2)]
            results = [celery.chord(header(), body)() for body in (total.s() | echo.s(), celery.group(total.s(), echo.s()))]
            show([result.get(30) for result in results])"""
            ),
            [6, [6, [2, 4]]],
        )

    def test_groups_return_each_member_and_hold_no_connection(self):
        self.worker()
        self.assertEqual(
            self.client(
                """
            twice = add.delay(1, 1)
            nested = celery.group(add.s(1, 1) | celery.group(add.s(1), fail.s()), add.s(2, 2))()
            show(celery.result.ResultSet([twice, add.delay(2, 2), twice]).get(30), repr(nested.get(30, propagate=False)))"""
            ),
            [[2, 4, 2], "[[3, ValueError('xx')], 4]"],
        )
        script = (
            "import gevent.monkey; gevent.monkey.patch_all()\n"
            "import os, time, shop\n"
            "pending = [shop.app.AsyncResult(str(number)) for number in range(300)]\n"
            "group = shop.app.GroupResult('group', pending)\n"
            "time.sleep(1); print(len(os.listdir('/proc/self/fd')) < 20, flush=True)\n"
            "[result.then(print) for result in pending]\n"
            "time.sleep(1); print(20 < len(os.listdir('/proc/self/fd')) < 100, flush=True)"
        )
        self.assertEqual(self.execute("-c", script).split(), ["True", "True"])

    def test_four_applications_with_chords_get_their_queues(self):
        for name in "abcd":
            self.configure({"broker_transport_options": {"bus": name}})
            self.client(
                "add.delay(0, 0); celery.chord([add.s(1, 1)], total.s())(); app.backend.store_result('a', 1, 'SUCCESS')"
            )
        sizes = {bus["name"]: bus["keepBytes"] >> 20 for bus in self.daemon.call("GET", "/bus")}
        self.assertEqual(
            [[sizes[name + suffix] for suffix in ("", ".results", ".chords")] for name in "abcd"],
            [[512, 384, 128]] + [[512, 128, 32]] * 3,
        )
        self.assertIn("headway set d.chords --keep-bytes=128M", self.errors)

    def test_an_earlier_result_with_the_same_id_does_not_count(self):
        self.worker()
        self.client("add.apply_async([1, 1], task_id='daily').get(30)")
        task_id = self.start_chord("[echo.s(1), gated.s('go', 7).set(task_id='daily')], echo.s()")
        wait_for(lambda: self.count_unlocks() > 3, "some looks")
        self.touch("go")
        self.assertEqual(self.outcome(task_id), "[1, 7]")

    def test_a_worker_that_dies_around_the_callback_sends_it_once(self):
        proxy = self.start_proxy()
        for count, pattern in enumerate([r'\.claim"', r'"task":"shop.collect"', r'\.done"'], 1):
            proxy.spoil(pattern, "silence")
            victim = self.worker("-Psolo", HEADWAY_ADDRESS=proxy.address, LEASE="1")
            self.start_chord("[add.s(1, 1), add.s(2, 2)], collect.s()")
            wait_for(lambda: not proxy.faults, "the request")
            self.kill(victim)
            heir = self.worker("-Psolo", HEADWAY_ADDRESS=proxy.address)
            self.await_runs(count)
            self.await_quiet()
            self.assertEqual(self.runs(), ["collected 2"] * count)
            self.stop_worker(heir)

    def test_a_crash_of_headwayd_and_a_deleted_bus(self):
        self.worker("-c3")
        survivor = self.start_chord(
            "[add.s(1, 1).set(ignore_result=True), gated.s('go', 5)], total.s()"
        )
        wait_for(lambda: self.events("celery.chords", "chord.*.part.*"), "a part")
        self.daemon.restart(signal.SIGKILL)
        self.touch("go")
        self.assertEqual(self.outcome(survivor), "7")
        victim = self.start_chord("[add.s(1, 1), gated.s('never')], total.s()")
        self.daemon.call("DELETE", "/bus/celery.chords")
        self.assertIn("were lost", self.outcome(victim))

    def measure(self, header, count):
        """Returns the bytes that the chord has added to the buses for each task."""

        def count_bytes():
            return sum(bus.get("storeBytes", 0) for bus in self.daemon.call("GET", "/bus"))

        before = count_bytes()
        chord = f"celery.chord([{header} for n in range({count})], collect.s())"
        self.assertEqual(self.client(f"show(app.AsyncResult({chord}().id).get())"), count)
        return (count_bytes() - before) / count

    def test_large_chords_cost_in_proportion_to_their_size(self):
        self.configure({"task_ignore_result": False})
        self.spawn("-m", "celery", "-A", "shop", "worker", "-c2")
        small, large = self.measure("add.s(n, 0)", 5000), self.measure("add.s(n, 0)", 20_000)
        self.assertLess(large, 1.1 * small)
        last_part, claim = (
            self.daemon.call("GET", f"/bus/celery.chords/log?last=1&topic={topic}")["events"][0][
                "_meta"
            ]["serverTimestamp"]
            for topic in ("chord.*.part.*", "chord.*.claim")
        )
        print(
            f"# {large:.0f} bytes for each task; the chord ended {claim - last_part} ms after its last part"
        )
        self.measure("add.s(n, 0) | add.s(1)", 10_000)
        self.assertEqual(self.runs(), ["collected 5000", "collected 20000", "collected 10000"])
        last = self.daemon.call("GET", "/bus/celery/log?last=1&topic=celery.celery.chord_unlock")[
            "events"
        ][0]
        self.assertLess(len(json.dumps(last)), 8000)


if __name__ == "__main__":
    rig.main()
