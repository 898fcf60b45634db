# SPDX-License-Identifier: LGPL-2.1-or-later
"""Celery's workers on Headway: what docs/celery.md promises about them."""
import base64
import json
import os
import pathlib
import signal
import time

from support import IS_LONG, long, require

require("module:celery")
import celery
from celery_case import Case, resident_kib, rig, wait_for


class Workers(Case):
    @long(also_small=True)
    def test_pools(self):
        pools = "prefork", "eventlet", "solo", "threads", "gevent"
        for pool in pools if IS_LONG else pools[:3]:
            with self.subTest(pool):
                worker = self.worker(
                    f"--pool={pool}",
                    "--prefetch-multiplier=1",
                    quick=pool not in ("gevent", "eventlet"),
                )
                # A loop that sent acknowledgments only after its timeout would take minutes for
                # these.
                self.assertEqual(
                    self.client(
                        """
                    results = [add.delay(n, n) for n in range(150)]
                    show(results[-1].get(20), len(app.control.ping(limit=1, timeout=20)))"""
                    ),
                    [298, 1],
                )
                self.stop_worker(worker)
                self.assertEqual((self.group()["inFlight"], self.group()["waiting"]), (0, 0))

    def test_beat_in_a_detached_worker_whose_processes_are_replaced(self):
        self.configure(
            {
                "beat_schedule": {"n": {"task": "shop.add", "schedule": 0.2, "args": [1, 2]}},
                "worker_max_tasks_per_child": 1,
            }
        )
        self.celery(
            "worker",
            "--detach",
            "--beat",
            "-c1",
            "--pidfile=pid",
            "--logfile=log",
            "--without-mingle",
        )
        pid_file = pathlib.Path(self.folder, "pid")
        pid = int(wait_for(lambda: pid_file.exists() and pid_file.read_text(), "the pid file"))
        try:
            wait_for(
                lambda: len(self.daemon.ask("GET", "/bus/celery.results/log")[1].get("events", ()))
                >= 3,
                "three results",
            )
        finally:
            os.kill(pid, signal.SIGTERM)
        wait_for(lambda: not pid_file.exists(), "the end")
        self.assertNotIn("Traceback", pathlib.Path(self.folder, "log").read_text())

    def test_a_publisher_that_forks(self):
        self.worker()
        self.assertEqual(
            self.client(
                """
            add.delay(0, 0).get()
            child = os.fork()
            values = [add.delay(n, child > 0).get() for n in range(30)]
            values += [0 for _ in range(3) if not app.control.ping(limit=1, timeout=20)]
            if child == 0:
                os._exit(values != list(range(30)))
            show(values == list(range(1, 31)), os.waitpid(child, 0)[1])"""
            ),
            [True, 0],
        )

    def test_the_prefetch_count_holds_across_queues_and_a_stop_costs_no_attempt(self):
        self.client(
            "[hold_and_tell.apply_async([queue], queue=queue) for queue in 'ab' for _ in range(20)]"
        )
        worker = self.worker("-Qa,b,idle", "-c1")

        def assert_held(count):
            wait_for(
                lambda: self.daemon.call("GET", "/bus/celery")["jobs"]["inFlight"] >= count,
                f"{count} prefetched tasks",
            )
            time.sleep(0.3)
            self.assertEqual(self.daemon.call("GET", "/bus/celery")["jobs"]["inFlight"], count)

        assert_held(4)
        self.client("app.control.pool_grow(1)")
        assert_held(8)
        self.await_runs(2)
        # A task whose start the prefork pool has not yet noted would run twice, and delay the stop.
        self.client(
            """while len(app.control.inspect(['w1@test'], 20).active()['w1@test']) < 2:
                pass"""
        )
        worker.process.terminate()
        wait_for(lambda: self.group("idle")["workers"] == 0, "the stop")
        self.touch("go")
        self.assertEqual(worker.wait_exit(), 0)
        self.assertEqual(self.daemon.call("GET", "/bus/celery")["jobs"]["inFlight"], 0)
        self.worker("-Qa,b", "-c1", "--prefetch-multiplier=1")
        runs = self.await_runs(40)
        self.assertEqual(sorted(runs), ["a False"] * 20 + ["b False"] * 20)
        self.assertEqual({run[0] for run in runs[10:14]}, {"a", "b"})

    def test_a_deleted_group_does_not_disturb_the_other_queues(self):
        worker = self.worker("-Qcelery,old")
        self.client("hold.delay('long')")
        self.await_runs(1)
        self.daemon.call("DELETE", "/bus/celery/groups/old")
        worker.wait_error("has been created again")
        self.touch("go")
        self.await_group(done=1)
        self.client("note.apply_async(['old'], queue='old')")
        self.assertEqual(self.await_runs(2), ["long", "old"])

    def test_a_task_creates_a_group_that_has_just_been_deleted(self):
        self.client(
            "note.delay('first')\n"
            "from headway.celery import _buses\n"
            "_buses.TRUST_MIN = _buses.TRUST_MAX = 1000\n"
            "note.apply_async(['cached'], queue='new')\n"
            "_buses.find_buses(app.conf.broker_url, {}).send("
            "_buses.Request('DELETE', '/bus/celery/groups/new'))\n"
            "note.apply_async(['kept'], queue='new')"
        )
        self.assertEqual(self.group("new")["waiting"], 1)

    def test_rejection(self):
        self.worker()
        self.assertEqual(
            self.client(
                "show(reject.delay(True).get()); os.remove('rejected'); reject.delay(False)"
            ),
            True,
        )
        self.await_group(done=1, failed=1)
        self.assertEqual(self.jobs("failed")[0]["reason"], "the worker has rejected the message")

    def test_a_task_whose_process_dies_uses_the_attempts_of_its_group(self):
        self.configure({"worker_lost_wait": 0.1})
        # If a process dies while Celery's pool cleans up after another one, the pool can miss that
        # the task has begun, and runs it again without asking the broker. So there is one process.
        self.worker("-c1", DEADLY_UNLOCK="1")
        self.daemon.call("PUT", "/bus/celery/groups/celery", {**self.group(), "attempts": 2})
        task, chord = self.client(
            """
            results = die.apply_async(['task'], link_error=note.si('errback')), celery.chord([add.s(1, 1)], total.s())()
            show([repr(app.AsyncResult(result.id).get(60, propagate=False)) for result in results])"""
        )
        self.assertRegex(task, "^WorkerLostError.*SIGKILL")
        self.assertRegex(chord, "^ChordError.*SIGKILL")
        self.await_group(failed=2, inFlight=0)
        self.assertEqual(sorted(self.await_runs(5)), ["errback", *["task"] * 2, *["unlock"] * 2])
        for job in self.jobs("failed"):
            self.assertEqual(job["attempts"], 2)
            self.assertIn("SIGKILL", job["reason"])

    def test_a_task_beyond_its_time_limit_is_not_repeated_for_ever(self):
        """Celery 5.6 requeues such a task, and Celery 5.2 rejects it."""
        self.configure({"task_acks_on_failure_or_timeout": False})
        self.worker(RECORD_FAILURES="1")
        self.daemon.call("PUT", "/bus/celery/groups/celery", {**self.group(), "attempts": 1})
        self.client("hold.apply_async(['slow'], time_limit=1)")
        self.await_group(failed=1)
        self.assertIn("TimeLimitExceeded", self.jobs("failed")[0]["reason"])
        wait_for(lambda: "TimeLimitExceeded" in self.runs(), "the signal task_failure")

    def test_bad_events_become_dead_letters(self):
        worker = self.worker()
        self.client(
            "note.apply_async([1], serializer='pickle'); app.send_task('missing'); note.delay('first')"
        )
        good = self.daemon.call("GET", "/bus/celery/log?last=1")["events"][0]["data"]
        bad = [
            "text",
            {},
            {**good, "headers": {"task": "shop.note"}},
            {**good, "headers": {}},
            {**good, "body": 5},
            {**good, "base64": base64.b64encode(b"{").decode()},
            {**good, "headers": {**good["headers"], "compression": "gzip"}},
            {**good, "headers": {**good["headers"], "eta": "soon"}},
            {
                **good,
                "headers": {
                    **good["headers"],
                    "price": {"__type__": "decimal", "__value__": "abc"},
                    "eta": "never",
                },
            },
        ]
        self.daemon.call(
            "POST",
            "/bus/celery/events",
            [{"topic": "celery.x", "data": data} for data in (*bad, good)],
        )
        self.daemon.call(
            "POST", "/bus/celery.control/events", {"topic": "celery%2Epidbox.%", "data": "text"}
        )
        self.await_group(failed=2 + len(bad), done=2)
        causes = [
            "application/x-python-serialize",
            'no task "missing"',
            "not a Celery message",
            "no member",
            "KeyError('id')",
            "rejected",
            "TypeError",
            "cannot be decoded",
            "cannot be decoded",
            "soon",
            "Error" if celery.VERSION < (5, 3) else "InvalidOperation",
        ]
        for job, cause in zip(self.jobs("failed"), causes, strict=True):
            self.assertIn(cause, job["reason"])
        self.assertEqual((worker.process.poll(), self.await_runs(2)), (None, ["first"] * 2))


class Control(Case):
    def test_durable_queues_for_commands_and_events_are_transient(self):
        """Celery has these settings since 5.6, so the client also declares such queues itself."""
        self.configure(
            {"control_queue_durable": True, "event_queue_durable": True, "event_queue_prefix": "ev"}
        )
        self.worker("-Psolo", quick=False)
        self.assertEqual(
            self.client(
                """
            channel = app.connection().channel()
            for name in 'w.celery.pidbox', 'celeryev.monitor', f'ev.{celery.uuid()}', 'ev.tasks':
                kombu.Queue(name, durable=True)(channel).declare()
            show(len(app.control.ping(limit=1, timeout=20)))"""
            ),
            1,
        )
        groups = self.daemon.call("GET", "/bus/celery/groups")
        self.assertEqual(sorted(group["name"] for group in groups), ["celery", "ev.tasks"])

    def test_a_broadcast_that_is_larger_than_an_event(self):
        # With a backend, Celery 5.6 would first store a state for each of these ids.
        self.worker("-Psolo", CELERY_RESULT_BACKEND="disabled")
        self.assertEqual(
            self.client(
                """
            app.control.revoke([f'{n:0100}' for n in range(12000)], reply=True, limit=1, timeout=20)
            show(len(app.control.inspect(['w1@test'], 20).revoked()['w1@test']))"""
            ),
            12000,
        )

    def test_inspect_revoke_events_and_purge(self):
        first = self.worker("-E", quick=False)
        monitor = self.spawn("-m", "celery", "-A", "shop", "events", "--dump")
        monitor.wait_until(lambda: any("heartbeat" in line for line in monitor.out), "a heartbeat")
        revoked = self.client(
            """
            result = add.apply_async([1, 2], countdown=3600)
            result.revoke()
            add.delay(3, 4).get()
            app.control.add_consumer('extra', reply=True, limit=1, timeout=20)
            assert add.apply_async([5, 6], queue='extra').get() == 11
            app.control.cancel_consumer('extra', reply=True, limit=1, timeout=20)
            assert [queue['name'] for queue in app.control.inspect(['w1@test'], 20).active_queues()['w1@test']] == ['celery']
            show(result.id)"""
        )
        monitor.wait_until(
            lambda: any("task succeeded: shop.add" in line for line in monitor.out),
            "the event of the task",
        )
        second = self.worker(quick=False)
        self.stop_worker(first)
        self.assertIn(revoked, self.celery("inspect", "revoked", "-dw2@test", "-t20"))
        self.stop_worker(second)
        self.client(
            "note.delay(1); note.apply_async([1], queue='extra'); note.apply_async([1], queue='extra', countdown=3600)"
        )
        self.assertIn("Purged 2 messages", self.celery("purge", "-f"))
        self.assertEqual((self.group()["waiting"], self.group("extra")["waiting"]), (0, 1))
        self.assertEqual(len(self.daemon.call("GET", "/bus/celery/scheduled")["events"]), 1)


class LostLeases(Case):
    @long(also_small=True)
    def test_only_the_lost_deliveries_are_dropped(self):
        """The same worker gets the tasks again. The larger number exceeds Python's stack."""
        count = 500 if IS_LONG else 3
        worker = self.worker("-c1", "--prefetch-multiplier=2000", LEASE="5")
        self.client("gated.delay('go')")
        self.await_runs(1)
        last = self.client(f"show([collect.delay([0] * n).id for n in range({count})][-1])")
        worker.wait_error(last)
        worker.process.send_signal(signal.SIGSTOP)
        self.await_group(inFlight=0)
        worker.process.send_signal(signal.SIGCONT)
        worker.wait_error(f"job {count + 1} has timed out or lost its lease")
        self.touch("go")
        wait_for(lambda: len(self.events("celery.results", f"task.{last}")), "the last result")
        self.await_group(done=count + 1)
        wait_for(lambda: len(set(self.runs())) == count + 1, "all tasks")
        self.assertEqual(len([run for run in self.runs() if run != "go"]), count)
        states = [event["data"]["status"] for event in self.events("celery.results", "task.*")]
        self.assertEqual(set(states), {"SUCCESS"})


class Promises(Case):
    """With a lease of a second. The suite `long` runs them with the real one."""

    lease = 1

    def setUp(self):
        super().setUp()
        if self.lease != 20:
            self.variables["LEASE"] = str(self.lease)

    def assert_no_wait_behind_a_flood(self, flood, quiet):
        self.client(flood)
        self.repeat_last_task(9999)
        worker = self.worker("-c1")
        self.await_runs(1)
        self.await_group(inFlight=4)
        self.client(quiet)
        self.touch("go")
        wait_for(lambda: "quiet" in self.runs(), "the quiet task")
        self.kill(worker)
        self.assertLessEqual(self.runs().index("quiet"), 4 + 1)

    def test_tenants_take_turns(self):
        self.assert_no_wait_behind_a_flood(
            "hold.apply_async(['flood'], headers={'tenant': 'a'})",
            "hold.apply_async(['quiet'], headers={'tenant': 'b'})",
        )

    def test_task_names_take_turns(self):
        self.assert_no_wait_behind_a_flood("hold.delay('flood')", "other.delay('quiet')")

    def test_long_and_delayed_tasks_run_once(self):
        workers = [self.worker("-Psolo"), self.worker()]
        self.client(
            f"hold.delay('long'); note.apply_async(['delayed'], countdown={3 * self.lease})"
        )
        time.sleep(3 * self.lease + 0.5)
        self.touch("go")
        self.await_group(done=2)
        for worker in workers:
            self.stop_worker(worker)
        self.assertEqual(sorted(self.runs()), ["delayed", "long"])

    def test_the_tasks_of_a_killed_worker_run_elsewhere_and_together(self):
        self.client("[hold_and_tell.delay(n) for n in range(8)]")
        victim = self.worker()
        self.await_runs(2)
        self.await_group(inFlight=8)
        self.worker("-Pthreads", "-c8")
        self.kill(victim)
        self.assertEqual(sorted(self.await_runs(2 + 8)[2:]), [f"{n} True" for n in range(8)])

    def test_delayed_tasks_do_not_grow_the_worker(self):
        worker = self.worker("-Psolo")
        self.client("note.delay(1)")
        self.await_group(done=1)
        before = resident_kib(worker)
        self.client(
            f"[note.apply_async([n], countdown=3600) for n in range({10000 if self.lease == 20 else 500})]; note.delay(2)"
        )
        self.await_group(done=2, inFlight=0, waiting=0)
        self.assertEqual(self.runs(), ["1", "2"])
        self.assertLess(resident_kib(worker) - before, 500)

    def test_a_crash_of_headwayd_loses_no_accepted_task(self):
        worker = self.worker(quick=False)
        client = self.start_client(
            """
            for number in range(10 ** 6):
                if os.path.exists('go'):
                    break
                if refusal(lambda: note.delay(number)) is None:
                    show(number)"""
        )
        for _ in range(2):
            client.wait_lines(len(client.out) + 200)
            self.daemon.restart(signal.SIGKILL)
        client.wait_lines(len(client.out) + 50)
        self.touch("go")
        self.assertEqual(client.wait_exit(), 0)
        wait_for(lambda: set(client.out) <= set(self.runs()), "all tasks")
        self.assertEqual(self.client("show(len(app.control.ping(limit=1, timeout=20)))"), 1)
        self.assertNotIn("Connection to broker lost", "\n".join(worker.err))


@long
class Long(Promises):
    lease = 20

    def test_an_idle_worker_makes_few_requests(self):
        proxy = self.start_proxy()
        self.worker("-Qa,b", quick=False, HEADWAY_ADDRESS=proxy.address)
        time.sleep(1)
        begin = len(proxy.requests)
        time.sleep(30)
        lines = [
            request.line
            for request in proxy.requests[begin:]
            if "worker.heartbeat" not in json.dumps(request.body)
        ]
        self.assertLessEqual(len(lines), 2 * 3 + 2, lines)

    def test_the_memory_of_a_worker_is_flat(self):
        self.client("note.delay('')")
        worker, sizes = self.spawn("-m", "celery", "-A", "shop", "worker", "-c2"), []
        for count in range(20000, 200001, 20000):
            self.repeat_last_task(20000)
            for done in range(count - 18000, count + 1, 2000):
                wait_for(lambda: self.group()["done"] >= done, f"{done} tasks")
            sizes.append(resident_kib(worker))
        self.assertLess(sizes[-1] - sizes[1], 2000, sizes)


if __name__ == "__main__":
    rig.main()
