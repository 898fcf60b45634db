#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Celery under outages, full buses, blocked interpreters and many queues."""
import ast
import os
import pathlib
import re
import signal
import time

from support import long, require

require("module:celery")
import celery
from celery_case import Case, rig, wait_for


def list_children(program):
    return [
        int(pid)
        for path in pathlib.Path(f"/proc/{program.process.pid}/task").glob("*/children")
        for pid in path.read_text().split()
    ]


class FaultCase(Case):
    def assert_an_outage_breaks_nothing(self, seconds, *words):
        worker = self.worker(*words)
        ids = self.client(
            "show((gated.s('go', 1) | add.s(1))().id, gated_retry.apply_async(['go'], headers={'tenant': 'acme'}).id)"
        )
        self.await_runs(2)
        self.daemon.end()
        self.touch("go")
        worker.wait_error("until headwayd is back")
        time.sleep(seconds)
        self.daemon.start()
        self.assertEqual(
            self.client(f"show([app.AsyncResult(task_id).get(30) for task_id in {ids}])"),
            [2, "acme"],
        )
        return worker

    def assert_a_blocking_task_runs_once(self, pool, lease, seconds):
        """The second task arrives while the worker cannot read it."""
        done = self.daemon.ask("GET", "/bus/celery/groups/celery")[1].get("done", 0)
        worker = self.worker(f"--pool={pool}", LEASE=str(lease))
        self.client(f"block.delay('{pool}', {seconds}); await_file('runs'); note.delay('second')")
        self.await_runs(1)
        time.sleep(seconds)
        self.await_group(done=done + 2, inFlight=0)
        self.stop_worker(worker)
        self.assertEqual(self.runs(), [pool, "second"])
        os.unlink(f"{self.folder}/runs")


class Faults(FaultCase):
    def test_an_outage_breaks_no_chain_and_no_retry(self):
        self.assert_an_outage_breaks_nothing(1.5)

    @long
    def test_the_404_of_a_proxy_is_an_outage(self):
        """The process of the pool makes its first request during the outage."""
        url = f"headway+{self.start_proxy().address}"
        self.configure({"broker_url": url, "result_backend": url})
        worker = self.worker()
        client = self.start_client("show((gated.s('go', 1) | add.s(1))().get(100))")
        self.await_runs(1)
        wait_for(lambda: self.proxy.seen("GET .*results.*wait="), "the client")
        self.proxy.spoil("", (404, {}, "404 page not found"), 10_000)
        self.proxy.cut()
        reads = len(self.proxy.seen("results/log"))
        wait_for(lambda: len(self.proxy.seen("results/log")) > reads + 1, "a repeated read")
        self.touch("go")
        worker.wait_error("PoolWorker.*404.*until headwayd is back")
        self.proxy.heal()
        self.assertEqual(client.wait_lines(1), ["2"])
        self.assertEqual(self.client("show(bool(app.control.ping(timeout=30, limit=1)))"), True)

    def test_a_task_that_blocks_the_interpreter_runs_once(self):
        self.assert_a_blocking_task_runs_once("solo", 1.5, 3.5)

    def test_a_busy_worker_keeps_no_task_from_an_idle_one(self):
        self.worker("-Pthreads", "-c1", "--prefetch-multiplier=1", "-Qa,b,c")
        self.client(
            "hold.apply_async(['long'], queue='a'); await_file('runs'); [note.apply_async([q], queue=q) for q in 'bcbc']"
        )
        self.worker("-Psolo", "-Qa,b,c")
        self.assertEqual(sorted(self.await_runs(5)), ["b", "b", "c", "c", "long"])

    def test_small_buses_and_lost_results_are_reported(self):
        self.daemon.call("PUT", "/bus/celery", rig.QUEUE)
        self.daemon.call(
            "PUT",
            "/bus/celery.results",
            {"storage": "durable", "keepBytes": 1 << 20, "keepSeconds": 600},
        )
        self.client(
            "[app.backend.store_result(str(n), noise(400_000), 'SUCCESS') for n in range(4)]"
        )
        wait_for(
            lambda: self.daemon.call("GET", "/bus/celery.results").get("droppedEarly"), "the count"
        )
        self.client("add.delay(0, 0)")
        self.use_token("publish,work celery\npublish,subscribe celery.*")
        worker = self.worker("-Psolo")
        for text in (
            '"celery" has only 16 MiB .*headway set celery --keep-bytes=512M',
            '"celery.results" has only 1 MiB',
            "for only 600 s.*headway set celery.results --keep-seconds=86400",
            "drops results before their 600 s .*headway set celery.results --keep-bytes=384M",
        ):
            worker.wait_error(text)

    def test_the_advice_for_a_lifted_results_bus_does_not_shrink_it(self):
        self.daemon.call("PUT", "/bus/celery.results", {"storage": "durable", "keepSeconds": 600})
        prepare = "headway.celery._health.prepare_results(app.backend.buses, {}, None)"
        self.client(prepare.format(600))
        self.assertEqual(self.errors, "")
        self.daemon.arguments.append("--set=store-max-bytes=100M")
        self.daemon.restart()
        self.use_token("publish,subscribe celery.*")
        self.client(prepare.format(None))
        self.assertRegex(self.errors, "has only 75 MiB .*can raise the setting store-max-bytes")
        self.assertIn("set celery.results --keep-seconds=0 --keep-bytes=384M", self.errors)

    def test_a_worker_raises_the_lifetime_of_results_and_never_lowers_it(self):
        def get_lifetime():
            return self.daemon.call("GET", "/bus/celery.results").get("keepSeconds")

        self.daemon.call("PUT", "/bus/celery.results", {"storage": "durable", "keepSeconds": 600})
        self.configure({"result_expires": 3600})
        self.worker("-Psolo")
        wait_for(lambda: get_lifetime() == 3600, "the longer lifetime")
        prepare = "headway.celery._health.prepare_results(app.backend.buses, {}, None)"
        for expires, lifetime in (60, 3600), (None, None):
            self.client(prepare.format(expires))
            self.assertEqual(get_lifetime(), lifetime)

    def test_bookkeeping_has_any_size(self):
        self.daemon.arguments.append("--set=event-max-bytes=32K")
        self.daemon.restart()
        self.assertEqual(
            self.client(
                """
            import types
            for serializer in 'json', 'pickle':
                backend = type(app.backend)(app, serializer=serializer, accept=[serializer], url='headway://')
                children = [app.AsyncResult(celery.uuid()) for _ in range(3000)]
                backend.store_result(serializer, 'x' * 100_000, 'SUCCESS', request=types.SimpleNamespace(children=children))
                backend.save_group(serializer, app.GroupResult(serializer, children))
                result = app.AsyncResult(serializer, backend=backend)
                show(len(result.get()), result.children == children, backend.restore_group(serializer).results == children)"""
            ),
            [[100_000, True, True]] * 2,
        )

    def test_a_missing_name_of_celery_is_named_and_only_one_file_uses_private_ones(self):
        self.execute(
            "-c",
            "import celery.result; del celery.result.AsyncResult._maybe_set_cache; import headway.celery",
            status=1,
        )
        self.assertRegex(
            self.errors,
            r"ImportError: .*Celery 5.* lacks celery.result.AsyncResult._maybe_set_cache",
        )
        for path in pathlib.Path(rig.PYTHON_PACKAGE, "headway/celery").glob("*.py"):
            code_without_comments = ast.unparse(ast.parse(path.read_text()))
            found = re.findall(
                r"(?:from|import) (?:celery|kombu).*\b_\w+|(?<![\w.])(?!self\.|job\.)\w[\w.]*(?:\(\))?\._[a-z]\w*",
                code_without_comments,
            )
            self.assertEqual([] if path.name == "_private.py" else found, [], path.name)

    def test_too_many_queues(self):
        self.celery("worker", "-Q", ",".join(f"q{number}" for number in range(257)), status=1)
        self.assertIn('has 257 queues, but bus "celery" can have at most 256', self.errors)
        self.assertEqual(self.daemon.ask("GET", "/bus/celery")[0], 404)


@long
class Long(FaultCase):
    def test_a_long_outage_and_a_stop_during_one(self):
        worker = self.assert_an_outage_breaks_nothing(40)
        self.client("(gated.s('again', 1) | add.s(1))()")
        self.await_runs(3)
        self.daemon.end()
        self.touch("again")
        worker.process.terminate()
        worker.patience = 90
        worker.wait_exit()

    def test_an_outage_under_other_pools(self):
        for pool in "threads", "gevent", "eventlet":
            self.stop_worker(self.assert_an_outage_breaks_nothing(2, f"--pool={pool}"))
            for name in "go", "runs":
                os.unlink(f"{self.folder}/{name}")

    def test_a_retry_that_is_refused_fails_its_task(self):
        self.worker()
        self.touch("go")
        self.assertRegex(
            self.client("show(refusal(lambda: gated_retry.delay('go', 3_000_000).get(30)))"),
            "too large for Headway",
        )

    def test_a_task_that_blocks_the_interpreter_runs_once_in_every_pool(self):
        for pool in "threads", "gevent", "eventlet":
            self.assert_a_blocking_task_runs_once(pool, 2, 5)
        self.assert_a_blocking_task_runs_once("solo", 20, 65)

    def test_the_tasks_of_a_killed_or_suspended_worker_return_in_every_pool(self):
        """Only the main process gets the signal."""
        victims = [
            ("prefork", signal.SIGKILL),
            ("solo", signal.SIGKILL),
            ("threads", signal.SIGKILL),
            ("gevent", signal.SIGKILL),
            ("eventlet", signal.SIGKILL),
            ("threads", signal.SIGSTOP),
        ]
        workers = [
            self.worker(f"--pool={pool}", f"-Qq{number}")
            for number, (pool, _) in enumerate(victims)
        ]
        self.client(f"[hold.apply_async([n], queue=f'q{{n}}') for n in range({len(victims)})]")
        self.await_runs(len(victims))
        self.worker(
            "-Pthreads", "-c8", "-Q", ",".join(f"q{number}" for number in range(len(victims)))
        )
        (keeper,) = list_children(workers[2])
        for worker, (_, number) in zip(workers, victims):
            worker.process.send_signal(number)
        began = time.monotonic()
        self.await_runs(2 * len(victims))
        self.assertLess(time.monotonic() - began, 30)
        self.assertNotRegex(
            pathlib.Path(f"/proc/{keeper}/stat").read_text()
            if os.path.exists(f"/proc/{keeper}")
            else "",
            r"\) [RS] ",
        )

    def test_a_keeper_survives_a_stop_signal_and_is_replaced_after_a_kill(self):
        worker = self.worker("-Psolo", LEASE="2")
        self.client("add.delay(1, 1).get(30)")
        os.kill(*list_children(worker), signal.SIGKILL)
        self.client("add.delay(1, 1).get(30); block.delay('long', 8)")
        self.await_runs(1)
        self.worker("-Psolo")
        os.killpg(worker.process.pid, signal.SIGTERM)
        self.assertEqual(worker.wait_exit(), 0)
        self.await_group(done=3)
        self.assertEqual(self.runs(), ["long"])

    def test_eventlet_returns_its_tasks_at_a_stop(self):
        self.configure({"task_annotations": {"shop.note": {"rate_limit": "1/h"}}})
        self.client("[note.delay(n) for n in range(7)]")
        worker = self.worker("--pool=eventlet", "-Qcelery,idle", quick=False)
        self.await_group(inFlight=6, done=1)
        self.stop_worker(worker)
        self.assertEqual((self.group()["inFlight"], self.group()["waiting"]), (0, 6))

    def test_then_runs_by_itself_under_gevent(self):
        self.worker("-Psolo")
        self.assertEqual(
            self.execute(
                "-c",
                "from gevent import monkey; monkey.patch_all()\nimport queue, shop; seen = queue.Queue()\n"
                "shop.add.delay(1, 2).then(seen.put); print(seen.get(timeout=30).result)",
            ),
            "3\n",
        )

    def test_idle_queues_cost_a_task_next_to_nothing(self):
        """Each thread that is woken for nothing is a context switch."""

        def count_switches(worker):
            return sum(
                int(
                    re.search(r"^voluntary_ctxt_switches:\s*(\d+)", path.read_text(), re.MULTILINE)[
                        1
                    ]
                )
                for path in pathlib.Path(f"/proc/{worker.process.pid}/task").glob("*/status")
            )

        costs = []
        self.client("note.delay(1)")
        for number, count in enumerate((1, 101), 1):
            worker = self.worker(
                "-Q", ",".join(["celery", *(f"q{number}" for number in range(1, count))])
            )
            before = count_switches(worker)
            self.repeat_last_task(2000)
            self.await_group(done=2000 * number + 1)
            costs.append(count_switches(worker) - before)
            self.stop_worker(worker)
        self.assertLess(costs[1], 1.5 * costs[0])

    def test_a_queue_with_a_rate_gets_its_share_of_a_busy_worker(self):
        self.client(
            "[note.apply_async([queue, 0.3], queue=queue) for queue in 'a' * 200 + 'b' * 4]"
        )
        self.daemon.call("PUT", "/bus/celery/groups/b", {**self.group("b"), "rate": "1/s"})
        self.configure({"task_acks_late": True})
        self.worker("-c1", "--prefetch-multiplier=1", "-Qa,b")
        wait_for(lambda: self.runs().count("b") == 4, "the tasks of the queue")

    def test_a_worker_beyond_its_quota_of_groups_exits(self):
        """Celery 5.2 exits with 0 after any unrecoverable error."""
        self.daemon.call("PUT", "/bus/celery", rig.QUEUE)
        self.use_token("manage,publish,subscribe celery*")
        self.celery(
            "worker",
            "-Psolo",
            "-Q",
            ",".join(f"q{number}" for number in range(130)),
            status=int(celery.VERSION >= (5, 3)),
        )
        self.assertRegex(
            self.errors, r"Unrecoverable error.*cannot get a group.*128.*use fewer queues"
        )

    def test_the_results_bus_falls_back_to_a_smaller_size(self):
        self.daemon.arguments.append("--set=store-max-bytes=900M")
        self.daemon.restart()
        self.client("add.delay(1, 1); app.backend.store_result('a', 1, 'SUCCESS')")
        self.assertEqual(
            (self.daemon.call("GET", "/bus/celery.results")["keepBytes"] >> 20, self.errors),
            (128, ""),
        )

    def test_a_running_worker_and_a_waiting_caller_report_lost_results(self):
        self.daemon.call(
            "PUT",
            "/bus/celery.results",
            {"storage": "durable", "keepBytes": 1 << 20, "keepSeconds": 86400},
        )
        worker = self.worker("-Psolo")
        self.client(
            """
            first = add.delay(1, 1).id
            [make.delay(400_000, True).get(30) for _ in range(4)]
            refusal(lambda: app.AsyncResult(first).get(3))"""
        )
        self.assertIn("a result that does not come may be lost", self.errors)
        worker.wait_error("drops results before")

    def test_the_failure_of_an_ignored_result_is_listed(self):
        self.configure({"task_ignore_result": True, "result_serializer": "pickle"})
        self.worker("-Psolo")
        self.client("fail.delay(10 ** 6)")
        (event,) = wait_for(lambda: self.events("celery.results", "failure.*"), "the failure")
        self.assertEqual(
            (event["data"]["task"], event["data"]["args"], len(event["data"]["traceback"])),
            ("shop.fail", "(1000000,)", 16001),
        )


if __name__ == "__main__":
    rig.main()
