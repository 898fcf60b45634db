#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Delayed tasks beyond the schedule and beyond the limits, and their revocation."""
import json

from celery_case import Case, resident_kib, rig, wait_for
from support import long

FILL = """
    count = 0
    while (error := refusal(lambda: note.apply_async([count], countdown=86400, shadow='x' * {padding},
                                                     headers={{'tenant': count % 500}}, retry=False))) is None:
        count += 1
    show(count, error)"""


class DelayCase(Case):
    def assert_due_tasks_go_on(self):
        self.assertEqual(
            self.client(
                "show([add.apply_async([n, 0], headers={'tenant': n}).get(30) for n in range(20)])"
            ),
            list(range(20)),
        )
        self.assertEqual(self.group()["blocked"], "")

    def await_postponed(self):
        while (count := self.group()["waiting"]) > 0:
            wait_for(lambda: self.group()["waiting"] < count, "further postponed tasks")
        self.await_group(inFlight=0)


class Delays(DelayCase):
    def test_beyond_the_schedule_they_are_postponed_and_then_refused_while_due_ones_go_on(self):
        self.daemon.call("PUT", "/bus/celery", {**rig.QUEUE, "keepBytes": 16 << 20})
        worker = self.worker("-Psolo")
        far, (count, error) = self.client(
            """
    show(note.apply_async(['far'], countdown=400 * 86400).id)
    for _ in range(4):
        note.apply_async(['x' * 450_000], countdown=3600)
    began = time.time()
    add.apply_async([1, 1], countdown=0.7, shadow='x' * 450_000).get(30)
    assert time.time() >= began + 0.7"""
            + FILL.format(padding=50_000)
        )
        self.assertRegex(
            error,
            r"'OperationalError'.*no further delayed task.*half of its 16 MiB.*headway set celery --keep-bytes=32M",
        )
        self.assertGreater(count, 150)
        self.await_postponed()
        self.assert_due_tasks_go_on()
        self.assertEqual(self.jobs("retrying")[0]["event"]["data"]["headers"]["id"], far)
        self.assertEqual((self.runs(), sum("shop.note" in line for line in worker.err)), ([], 0))

    def test_only_a_delayed_task_that_expires_gets_a_lane_and_only_without_rules_for_lanes(self):
        self.daemon.call("PUT", "/bus/celery", rig.QUEUE)
        rules = {"ordered": True, "newestOnly": True, "maxRunningPerQueue": 1, "maxRunning": 1}
        for name, value in rules.items():
            options = {"topics": [f"{name}.*"], "by": "topic", name: value}
            self.daemon.call("PUT", f"/bus/celery/groups/{name}", options)
        self.client(
            f"""
            for queue in {list(rules)}:
                note.apply_async([1], queue=queue, countdown=900, expires=999)
            note.apply_async([1], countdown=900)
            note.apply_async([1], expires=999)"""
        )
        scheduled = self.daemon.call("GET", "/bus/celery/scheduled")["events"]
        topics = [each["event"]["topic"] for each in scheduled + self.jobs("waiting")]
        self.assertEqual(len(topics), 6)
        self.assertEqual([each for each in topics if "%" in each], ["maxRunning.shop.note.%due"])

    def test_a_purge_counts_the_delayed_tasks_wherever_they_wait(self):
        self.client(
            """
            for tenant in 'a', '.'.join('a' * 16), 'a' * 300:
                for delay in None, 3600, 400 * 86400:
                    note.apply_async([1], countdown=delay, expires=1e8,
                                     headers={'tenant': tenant})"""
        )
        self.assertIn("Purged 9 messages", self.celery("purge", "-f"))
        self.assertIn("deleted 6 delayed tasks", self.errors)

    def test_a_revocation_needs_no_worker_and_costs_other_tasks_no_request(self):
        revoked, old = self.client(
            """
            result = note.apply_async(['revoked'], countdown=0.1)
            result.revoke()
            app.control.revoke('reused')
            now = time.time
            time.time = lambda: now() + 4 * 3600
            note.apply_async(['reused'], task_id='reused', eta='2001-01-01T00:00:00')
            time.time = now
            show(result.id, [add.delay(n, n).id for n in range(5)])"""
        )
        proxy = self.start_proxy()
        worker = self.worker("-Psolo", HEADWAY_ADDRESS=proxy.address)
        worker.wait_error(rf"Discarding revoked task.*{revoked}")
        self.await_group(done=2 + len(old))
        self.assertEqual((self.runs(), len(proxy.seen("celery.revoked/log"))), (["reused"], 2))

    def test_the_command_terminate_is_stored_as_a_revocation(self):
        self.client("note.apply_async(['terminated'], task_id='doomed', countdown=0.1)")
        self.celery("control", "--timeout=0.1", "terminate", "TERM", "doomed", status=69)
        self.worker("-Psolo")
        self.await_group(done=1)
        self.assertEqual((len(self.events("celery.revoked", "task.doomed")), self.runs()), (1, []))

    def test_a_revocation_needs_no_permission_on_the_queue(self):
        self.client("add.delay(0, 0).revoke()")
        self.use_token("publish,subscribe celery.*")
        self.client("app.control.revoke('other')")
        self.assertEqual(len(self.events("celery.revoked", "task.other")), 1)

    def test_without_its_bus_a_revocation_warns(self):
        self.client("add.delay(0, 0)")
        self.use_token("publish,work celery\npublish,subscribe celery.control")
        self.client("[note.apply_async([1], countdown=0.1).revoke() for _ in 'ab']")
        self.assertEqual(self.errors.count('without bus "celery.revoked"'), 1)
        self.worker().wait_error("revoked may run all the same")
        self.await_runs(2)

    def test_a_refused_broadcast_says_that_the_revocation_is_stored(self):
        self.client("add.delay(0, 0).revoke()")
        self.use_token("publish celery.revoked\nsubscribe celery.control")
        error = self.client(
            "try:\n    app.control.revoke('other')\nexcept Exception as error:\n    show(str(error))"
        )
        self.assertEqual(len(self.events("celery.revoked", "task.other")), 1)
        self.assertIn("the revocation has been stored", error)

    def test_a_repeated_broadcast_stores_its_revocation_once(self):
        self.client("add.delay(0, 0).revoke()")
        proxy = self.start_proxy()
        proxy.spoil("POST /bus/celery.control/events", "request")
        self.use_token("publish celery.revoked\nsubscribe celery.control")
        error = self.client(
            "show(refusal(lambda: app.control.revoke('other')))", HEADWAY_ADDRESS=proxy.address
        )
        self.assertEqual(
            (
                len(proxy.seen("POST /bus/celery.control/events")),
                len(self.events("celery.revoked", "task.other")),
            ),
            (2, 1),
        )
        self.assertRegex(
            error, "the message may have been published; the revocation has been stored"
        )


@long
class Long(DelayCase):
    client_patience = 2600

    def create_queue_for_a_token(self):
        self.daemon.call("PUT", "/bus/celery", {**rig.QUEUE, "keepBytes": 512 << 20})
        self.use_token("manage,publish,subscribe celery*")

    def test_a_quarter_of_a_million_fit_with_the_quota_of_a_token(self):
        """No worker runs meanwhile, so the publisher has to foresee what the tasks will cost."""
        self.create_queue_for_a_token()
        count, error = self.client(FILL.format(padding=205))
        size = len(
            json.dumps(
                self.daemon.call("GET", "/bus/celery/log?last=1")["events"][0]["data"],
                separators=(",", ":"),
            )
        )
        print(f"# {count} tasks of {size} bytes; {error[-200:]}")
        self.assertGreaterEqual(size, 1000)
        self.assertGreaterEqual(count, 250_000)
        self.assertIn("no further delayed task", error)
        worker = self.worker()
        before = resident_kib(worker)
        self.assert_due_tasks_go_on()
        self.await_postponed()
        self.assert_due_tasks_go_on()
        self.assertEqual(self.client("show(flaky.delay().get(30))"), 2)
        self.assertLess(resident_kib(worker) - before, 10_000)

    def test_with_little_memory_the_quota_refuses_them_in_time(self):
        self.daemon.arguments.append("--set=memory-max-bytes=16M")
        self.daemon.restart()
        self.create_queue_for_a_token()
        self.worker()
        count, error = self.client(FILL.format(padding=0))
        self.assertRegex(error, "no further delayed task.*memory-max-bytes")
        self.assertGreater(count, 3000)
        self.await_postponed()
        self.assert_due_tasks_go_on()


if __name__ == "__main__":
    rig.main()
