#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Jobs, scheduled events, values and keys in a real headwayd: they stay within its limits, keep
their owner, and are not lost.

With HEADWAY_LONG in the environment, the limits and the loads are four times as large.
"""
import contextlib
import gzip
import json
import os
import pathlib
import re
import shutil
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor, wait

from limits_case import DAY_MS, DURABLE, MIB, QUEUE, LimitsCase, event
from access_case import AccessCase, bearer
from daemon_harness import ask, diagnose, main, read_text, wait_until
from support import IS_LONG, long
from timing import stretched

SCALE = 4 if IS_LONG else 1
UNIT = SCALE * MIB


@long(also_small=True)
class StoreTest(LimitsCase):
    def begin_store(self, size):
        self.begin(store_max_bytes=size)
        self.call("PUT", "orders", {**DURABLE, "keepBytes": MIB})
        self.call("PUT", "spare", DURABLE)
        self.call("PUT", "spare/groups/g", {})

    def assert_usable(self, bus, group=None, after_restart=lambda: None):
        """The store works for others although @bus holds all that it can, and @bus can be removed
        after a restart.
        """

        def check(bus_to_close, group_to_delete):
            for _ in range(3):
                self.call("POST", "orders/events", [event(1000)] * 100)
            self.call(
                "PATCH", bus, {"expireSeconds": 3600 + self.call("GET", "orders")["lastEventId"]}
            )
            if group_to_delete is not None:
                self.call("DELETE", f"{bus_to_close}/groups/{group_to_delete}")
            self.call("DELETE", bus_to_close)

        check("spare", "g")
        self.restart()
        after_restart()
        check(bus, group)
        self.assertEqual(len(self.log("orders")), 600)

    def begin_stalled_queue(self, **options):
        self.begin_store(8 * UNIT)
        self.call("PUT", "jobs", {**QUEUE, "keepBytes": 4 * UNIT, **options})
        self.call("PUT", "jobs/groups/g", {"types": ["message"], "ordered": True})

    def check_stalled_queue(self, count):
        def check_jobs():
            self.assert_counts("jobs/groups/g", waiting=count)
            self.assertEqual(
                [job["event"]["id"] for job in self.take("jobs/groups/g", waitMs=20_000)], [1]
            )

        self.assert_usable("jobs", "g", check_jobs)

    def test_jobs_that_outlive_keep_seconds(self):
        self.begin_stalled_queue(keepSeconds=1)
        count = self.fill_queue("jobs", 100)
        wait_until(
            lambda: not self.call("GET", "jobs/log?limit=1")["events"], "the end of the history"
        )
        wait_until(
            lambda: (bus := self.call("GET", "jobs"))["storeBytes"] == 0
            or bus["storeState"] != "ok",
            "retention",
        )
        self.check_stalled_queue(count)

    def test_jobs_that_other_events_push_out_of_the_history(self):
        self.begin_stalled_queue()
        count = self.fill_queue("jobs", 100, "ab")
        # The bus is above its reservation, so it may be refused until the store has trimmed it.
        others = [event(1000, "other", type="other", principal="c")] * 100
        for _ in range(50 * SCALE):
            wait_until(
                lambda: self.ask("POST", "jobs/events", others)[0] == 200, "room in the history"
            )
        self.check_stalled_queue(count)

    def test_a_queue_that_retention_has_passed_can_be_emptied(self):
        self.begin(store_max_bytes=4 * UNIT)
        self.call("PUT", "jobs", {**QUEUE, "keepBytes": 3 * UNIT})
        count = self.fill_queue("jobs", 1)
        self.call("PATCH", "jobs", {"keepSeconds": 1})
        wait_until(
            lambda: not self.call("GET", "jobs/log?limit=1")["events"], "the end of the history"
        )
        self.restart()
        jobs = self.take("jobs/groups/g", 1000, waitMs=20_000)
        self.assertEqual(len(jobs), 1000)
        self.settle("jobs/groups/g", "ack", jobs)
        self.assertEqual(self.work_off("jobs/groups/g"), count - 1000)

    def test_lowering_keep_bytes_frees_no_quota(self):
        self.begin(store_max_bytes=32 * UNIT)
        token = self.token("app", "manage app.*")
        self.call("PUT", "app.a", {**QUEUE, "keepBytes": 10 * UNIT}, token)
        self.fill_queue("app.a", 20_000)
        self.call("PATCH", "app.a", {"keepBytes": MIB}, token)
        self.assertEqual(
            self.ask("PUT", "app.b", {**QUEUE, "keepBytes": 10 * UNIT}, token)[1].get("code"),
            "quota_exceeded",
        )

    def test_the_overdraft_of_one_token_does_not_count_for_another(self):
        self.begin(store_max_bytes=32 * UNIT)
        self.call("PUT", "plain", DURABLE)
        self.call("PUT", "large", {**DURABLE, "keepBytes": 8 * UNIT})
        greedy, modest = self.token("greedy", "publish plain"), self.token(
            "modest", "manage,publish *"
        )
        self.call("PUT", "jobs", {**QUEUE, "keepBytes": 10 * UNIT}, modest)
        self.fill_queue("jobs", 20_000)
        for size in (100_000, 5000, 100):
            while self.ask("POST", "plain/events", event(size, delayMs=DAY_MS), greedy)[0] == 200:
                pass
        self.call("POST", "plain/events", event(1000, delayMs=DAY_MS), modest)

    def test_the_held_jobs_of_a_deleted_group_stay_deleted_after_a_crash(self):
        self.begin()
        self.call("PUT", "jobs", {**QUEUE, "keepSeconds": 1})
        self.call("PUT", "jobs/groups/g", {})
        self.call("POST", "jobs/events", [event(10)] * 500)
        wait_until(lambda: self.call("GET", "jobs")["storeBytes"] == 0, "retention")
        self.call("DELETE", "jobs/groups/g")
        self.restart(is_crash=True)
        self.assertEqual(self.take("jobs/groups/g"), [])

    def check_dead_letters(self, size, reason):
        """Returns the reasons that were kept."""

        def check_file():
            for group in groups:
                self.assert_counts(group, failed=count)
                letters = self.pages(f"{group}/failed", "jobs")
                self.assertEqual(
                    [(each["event"]["id"], each["event"]["data"]) for each in letters],
                    [(n + 1, "x" * size) for n in range(count)],
                )
                reasons.extend(each["reason"] for each in letters)
            # The events of `orders` may take twice their size.
            bound = (
                3 * UNIT + 512 * count * len(groups) + 2 * self.call("GET", "orders")["storeBytes"]
            )
            diagnose(f"{len(self.database())} of {bound} bytes")
            wait_until(lambda: len(self.database()) <= bound, f"a file of at most {bound} bytes")

        groups, reasons = [f"jobs/groups/g{n}" for n in range(4)], []
        self.begin_store(16 * UNIT)
        self.call("PUT", "jobs", {**QUEUE, "keepBytes": UNIT})
        for group in groups:
            self.call("PUT", group, {"attempts": 1})
        count = self.fill_queue("jobs", size)
        for group in groups:
            self.assertEqual(self.work_off(group, "nack", reason=reason), count)
        self.assert_usable("jobs", "g0", check_file)
        return reasons

    def test_dead_letters_in_several_groups(self):
        self.assertEqual(set(self.check_dead_letters(1000, "refused")), {"refused"})

    def test_dead_letters_with_long_reasons(self):
        reason = "é" * 512
        reasons = self.check_dead_letters(300, reason)
        self.assertEqual(reasons[0], reason)
        self.assertLessEqual(reasons.count(reason) * 1024, UNIT // 4)
        for shortened in set(reasons) - {reason}:
            self.assertRegex(shortened, r"^é+ \[…\] é+$")

    def check_groups_of_a_worker(self, size, count):
        def check_counters():
            for group in groups:
                wait_until(
                    lambda group=group: sum(self.counts(group).values()) == count,
                    f"all jobs of {group} in its counters",
                )

        self.begin_store(4 * UNIT)
        self.call("PUT", "news", {**DURABLE, "keepBytes": UNIT})
        for _ in range(10 * SCALE):
            self.call("POST", "news/events", [event(size)] * (count // (10 * SCALE)))
        token = self.token("worker", "work news")
        groups = []
        while (
            len(groups) < 16
            and self.ask("PUT", group := f"news/groups/g{len(groups)}", {}, token)[0] == 201
        ):
            groups.append(group)
            # No further job starts once the dead letters have used up the quota of the token.
            while jobs := self.take(group, 1024, token):
                self.settle(group, "nack", jobs, token, retry=False, reason="r" * 100)
        self.assert_usable("news", "g0", check_counters)

    def test_a_worker_fails_large_jobs_in_many_groups(self):
        self.check_groups_of_a_worker(10_000, 90 * SCALE)

    def test_a_worker_fails_small_jobs_in_many_groups(self):
        self.check_groups_of_a_worker(10, 1000 * SCALE)

    def check_many_buses(self, events, count_stored=None):
        """A token offers @events to each of its buses, together more than the store can hold."""

        def check_stored():
            if count_stored is not None:
                self.assertEqual({bus: count_stored(bus) for bus in accepted}, accepted)

        self.begin_store(4 * UNIT)
        token, accepted = self.token("app", "publish,manage app.*"), {}
        for first in range(0, 64 * SCALE, 8):
            buses = [
                f"app.{n}"
                for n in range(first, first + 8)
                if self.ask("PUT", f"app.{n}", DURABLE, token)[0] == 201
            ]
            # Concurrent publishers share their commits.
            with ThreadPoolExecutor(8) as pool:
                accepted.update(
                    zip(buses, pool.map(lambda bus: self.offer(bus, events, token), buses))
                )
            if not any(accepted[bus] for bus in buses):
                break
        diagnose(f"{sum(accepted.values())} accepted on {len(accepted)} buses")
        self.assertGreater(sum(accepted.values()), 0)
        self.assert_usable("app.0", after_restart=check_stored)

    def test_large_scheduled_events_on_many_buses(self):
        self.check_many_buses(
            [event(30_000, delayMs=DAY_MS)] * 4, lambda bus: len(self.scheduled(bus))
        )

    def test_scheduled_events_that_overflow_a_page_on_many_buses(self):
        """A record of about 1.1 KB is just too large for its page of an index, and takes a second
        one.
        """
        self.check_many_buses(
            [event(1000, delayMs=DAY_MS)] * 100, lambda bus: len(self.scheduled(bus))
        )

    def test_small_scheduled_events_on_many_buses(self):
        self.check_many_buses(
            [event(1, delayMs=DAY_MS)] * 250, lambda bus: len(self.scheduled(bus))
        )

    def test_values_on_many_buses(self):
        self.check_many_buses(
            [event(1000, f"t{n}", retain=True) for n in range(100)],
            lambda bus: len(self.call("GET", f"{bus}/values")),
        )

    def test_keys_on_many_buses(self):
        self.check_many_buses([event(1, key=f"{n:0128}") for n in range(250)])

    def test_the_text_of_a_held_job_is_erased_when_its_last_group_has_finished_it(self):
        self.begin()
        self.call("PUT", "jobs", {**QUEUE, "keepBytes": MIB})
        for name in "ab":
            self.call("PUT", f"jobs/groups/{name}", {"types": ["message"]})
        texts = [f"<{state}>" * 20 for state in ("failed", "retrying", "waiting")]
        self.call("POST", "jobs/events", [{"topic": "job", "data": text} for text in texts])
        retrying = {}
        for name in "ab":
            failed, retrying[name] = self.take(f"jobs/groups/{name}", 2)
            self.settle(f"jobs/groups/{name}", "nack", [failed], retry=False, reason="<reason>")
            self.settle(f"jobs/groups/{name}", "nack", [retrying[name]], delayMs=DAY_MS)
        for _ in range(12):
            self.call("POST", "jobs/events", [event(1000, "other", type="other")] * 100)
        wait_until(lambda: self.call("GET", "jobs")["firstEventId"] > 3, "retention")
        for name in "ab":
            group = f"jobs/groups/{name}"
            self.restart()
            self.assertEqual([text for text in texts if text.encode() in self.database()], texts)
            self.assertEqual(
                [each["event"]["data"] for each in self.pages(f"{group}/failed", "jobs")], texts[:1]
            )
            self.assertEqual([each["data"] for each in self.work(group)], texts[2:])
            self.settle(group, "ack", [retrying[name]])
            self.call("POST", f"{group}/failed/discard", {"all": True})
            self.assert_counts(group, done=2, cancelled=1)
        # The next cleanup is 20 s away, and a restart brings it forward. The reason stays with the
        # attempts of its job.
        if not IS_LONG:
            self.restart()
        wait_until(
            lambda: not re.search(b"<(failed|retrying|waiting)>", self.database()),
            "the erasing of the jobs",
        )


@long(also_small=True)
class MemoryTest(LimitsCase):
    """Each load would take several times the limit."""

    LIMIT = 8 * UNIT
    # For the cache of SQLite, buffers, and memory that malloc() has not returned.
    OVERHEAD = 8 * MIB + LIMIT

    def setUp(self):
        super().setUp()
        self.begin(memory_max_bytes=self.LIMIT)
        self.call("POST", "other/events", [event(1000)] * 500)
        self.app = self.token("app", "publish,manage app.*")
        self.resident_before = self.resident()

    def resident(self):
        """0 under AddressSanitizer, which keeps freed memory."""
        if "libasan" in read_text(f"/proc/{self.daemon.pid}/maps"):
            return 0
        return (
            int(re.search(r"RssAnon:\s*(\d+)", read_text(f"/proc/{self.daemon.pid}/status"))[1])
            * 1024
        )

    def assert_within_limit(self):
        diagnose(
            f"{self.metric('headway_memory_bytes'):.0f} bytes counted, {self.resident() - self.resident_before} more resident"
        )
        # A publish after the load gives headwayd a reason to free memory.
        self.call("POST", "other/events", [event(1000)] * 100)
        wait_until(
            lambda: self.metric("headway_memory_bytes") <= self.LIMIT,
            "counted memory within the limit",
        )
        self.assertEqual(
            self.call("GET", "other")["firstEventId"], 1, "the history of another account was freed"
        )
        wait_until(
            lambda: self.resident() - self.resident_before <= self.LIMIT + self.OVERHEAD,
            "resident memory near the limit",
        )

    def test_scheduled_events_on_many_buses(self):
        token = self.token("publisher", "publish app.*")
        accepted = 0
        for number in range(480 * SCALE):
            status, answer = self.ask(
                "POST", f"app.{number % (24 * SCALE)}/events", event(100_000, delayMs=DAY_MS), token
            )
            self.assertIn(status, (200, 413, 429), answer)
            accepted += status == 200
        self.assertTrue(
            0 < accepted * 100_000 <= self.LIMIT, f"{accepted} events of 100 kB were accepted"
        )
        self.assert_within_limit()
        self.assertEqual(self.metric("headway_scheduled_events"), accepted)

    def check_unfinished_jobs(self, state, **nack):
        count, group = 480 * SCALE, "app.jobs/groups/g"
        self.call("PUT", "app.jobs", {**QUEUE, "keepBytes": 128 * MIB}, self.app)
        # A token for some buses may not reserve more.
        self.call("PATCH", "app.jobs", {"keepBytes": 128 * UNIT})
        self.call("PUT", group, {}, self.app)
        for _ in range(count // 5):
            self.call("POST", "app.jobs/events", [event(100_000)] * 5, self.app)
        self.assertEqual(self.work_off(group, "nack", self.app, **nack), count)
        self.assert_within_limit()
        self.restart()
        self.assert_counts(group, **{state: count})
        self.assertEqual(self.take(group), [])
        self.assert_within_limit()

    def test_retrying_jobs_on_a_durable_bus(self):
        self.check_unfinished_jobs("retrying", delayMs=DAY_MS)

    def test_dead_letters_on_a_durable_bus(self):
        self.check_unfinished_jobs("failed", retry=False)

    def test_a_queue_for_each_topic_in_many_groups(self):
        self.call("PUT", "app.jobs", QUEUE, self.app)
        groups = [f"app.jobs/groups/g{n}" for n in range(32)]
        for group in groups:
            self.call("PUT", group, {"by": "topic"}, self.app)
        count = 0
        for first in range(0, 6000 * SCALE, 1000):
            status, answer = self.ask(
                "POST",
                "app.jobs/events",
                [event(1, f"t.{first + n}") for n in range(1000)],
                self.app,
            )
            self.assertIn(status, (200, 429), answer)
            count += 1000 * (status == 200)
        for group in groups:
            self.assert_counts(group, waiting=count)
        self.assert_within_limit()
        self.assertEqual(
            sorted(each["id"] for each in self.work(groups[-1])), list(range(1, count + 1))
        )

    def test_keys_on_many_buses(self):
        for bus in (f"app.{n}" for n in range(24)):
            self.call("PUT", bus, {"ringSize": 1}, self.app)
        for n in range(240 * SCALE):
            self.offer(
                f"app.{n % 24}", [event(1, key=f"{500 * n + k:0128}") for k in range(500)], self.app
            )
        self.assert_within_limit()


@long(also_small=True)
class AccountTest(LimitsCase):
    def test_jobs_in_flight_move_into_memory_only_within_the_quota(self):
        self.begin(memory_max_bytes=16 * UNIT)
        token, statuses = self.token("app", "manage app.*"), []
        for bus in ("app.a", "app.b"):
            self.call("PUT", bus, DURABLE, token)
            for _ in range(30 * SCALE):
                self.call("POST", f"{bus}/events", event(100_000))
            while self.take(f"{bus}/groups/g", 1024, token):
                pass
        for bus in ("app.a", "app.b"):
            statuses.append(self.ask("PATCH", bus, {"storage": "memory"}, token)[0])
        self.assertEqual(statuses, [200, 429])

    def test_a_stream_of_requests_for_one_group_does_not_hold_up_the_others(self):
        self.begin()
        self.call("PUT", "b", DURABLE)
        token = self.token("worker", "work b")
        self.call("PUT", "b/groups/a", {}, token)
        for group in "yz":
            self.call("PUT", f"b/groups/{group}", {})

        def repeat():
            while not all(each.done() for each in requests) and time.monotonic() < deadline:
                self.call("POST", "b/groups/a/failed/retry", {"all": True}, token)

        with ThreadPoolExecutor(8) as pool:
            deadline, requests = time.monotonic() + 30, [pool.submit(time.sleep, 0.3)]
            repeaters = [pool.submit(repeat) for _ in range(4)]
            time.sleep(0.1)
            requests += [
                pool.submit(self.call, "POST", "b/groups/z/failed/retry", {"all": True}),
                pool.submit(self.call, "DELETE", "b/groups/y"),
            ]
            for each in requests + repeaters:
                each.result()
        self.assertLess(time.monotonic(), deadline)

    @long
    def test_keys_stay_with_their_publisher_over_a_restart(self):
        self.begin(memory_max_bytes=8 * MIB)
        creator, publisher = self.token("creator", "manage,publish app.*"), self.token(
            "publisher", "publish app.*"
        )
        for number in range(40):
            self.call("PUT", f"app.{number}", {**DURABLE, "ringSize": 1}, creator)
            self.offer(
                f"app.{number}", [event(1, key=f"{key:0120}") for key in range(250)], publisher
            )
        self.restart()
        self.call("POST", "app.0/events", event(1, delayMs=DAY_MS), creator)


@long(also_small=True)
class NewerValueTest(LimitsCase):
    """The store lets principals take turns, so an event of B passes those that the busy A has
    queued.

    The pauses only aim at that moment. The value of B must stay whatever the order.
    """

    TOPICS = [f"v.{n}" for n in range(10 * SCALE)]

    def setUp(self):
        super().setUp()
        self.begin()
        self.call("PUT", "b", DURABLE)

    @contextlib.contextmanager
    def busy(self):
        def publish():
            while not is_over.is_set():
                self.call("POST", "b/events", flood)

        is_over, flood = threading.Event(), [event(100_000, "log", principal="A")] * 10
        with ThreadPoolExecutor(8) as pool:
            publishers = [pool.submit(publish) for _ in range(8)]
            try:
                yield
            finally:
                is_over.set()
        for publisher in publishers:
            publisher.result()

    def old(self, topic, **members):
        return {"topic": topic, "data": "old", "principal": "A", "retain": True, **members}

    def replace(self, topic):
        self.call(
            "POST", "b/events", {"topic": topic, "data": "new", "principal": "B", "retain": True}
        )

    def assert_new_values(self):
        # This is stored after everything that A has queued.
        self.call("POST", "b/events", event(1, principal="A"))
        self.assertEqual(
            {each["topic"]: each["data"] for each in self.call("GET", "b/values")},
            dict.fromkeys(self.TOPICS, "new"),
        )

    def test_a_time_to_live_ends(self):
        def replace_when_expired(value):
            time.sleep(
                max(
                    0,
                    (value["_meta"]["serverTimestamp"] + value["_meta"]["ttlMs"] + 3) / 1000
                    - time.time(),
                )
            )
            self.replace(value["topic"])

        self.call(
            "POST",
            "b/events",
            [self.old(topic, ttlMs=400 + 40 * n) for n, topic in enumerate(self.TOPICS)],
        )
        values = self.call("GET", "b/values")
        with self.busy(), ThreadPoolExecutor(len(self.TOPICS)) as pool:
            list(pool.map(replace_when_expired, values))
        for topic in set(self.TOPICS) - {value["topic"] for value in values}:
            self.replace(topic)
        self.assert_new_values()

    def test_the_publisher_of_a_transient_value_leaves(self):
        with self.busy():
            for topic in self.TOPICS:
                self.assertEqual(self.offer("b", [self.old(topic, transient=True)]), 1)
                self.replace(topic)
        self.assert_new_values()

    def test_a_transient_value_is_restored(self):
        with self.busy(), ThreadPoolExecutor(1) as pool:
            for topic in self.TOPICS:
                self.call("PUT", "/presences/p?wait=0")
                restore = pool.submit(
                    self.call,
                    "POST",
                    "b/events?presence=p",
                    self.old(topic, transient=True, restore=True),
                )
                time.sleep(0.005)
                self.replace(topic)
                restore.result()
        self.assert_new_values()


@long(also_small=True)
class FailingDiskTest(LimitsCase):
    # Each change has a bus of its name.
    CHANGES = {
        "schedule": ("POST", "events", {"topic": "t", "data": "added", "delayMs": DAY_MS}),
        "replace": (
            "POST",
            "events",
            {"topic": "t", "data": "replaced", "delayMs": DAY_MS, "key": "k", "replace": True},
        ),
        "cancel": ("DELETE", "scheduled?key=k", None),
        "create-group": ("PUT", "groups/new", {}),
        "change-group": ("PUT", "groups/g", {"attempts": 3}),
        "delete-group": ("DELETE", "groups/g", None),
    }

    def describe(self, bus):
        varying = dict.fromkeys(["oldestWaitingMs", "backlogBytes", "spareJobs"])
        groups = [{**group, **varying} for group in self.call("GET", f"{bus}/groups")]
        return self.pages(f"{bus}/scheduled", "events"), groups

    def prepare_changes(self):
        """Returns the description of each bus."""
        self.begin()
        self.call("PUT", "probe", DURABLE)
        for bus in self.CHANGES:
            self.call("PUT", bus, DURABLE)
            self.call("POST", f"{bus}/events", [event(1)] * 3)
            self.call("PUT", f"{bus}/groups/g", {})
            self.settle(
                f"{bus}/groups/g", "nack", self.take(f"{bus}/groups/g", waitMs=20_000), retry=False
            )
            self.call(
                "POST",
                f"{bus}/events",
                {"topic": "t", "data": "first", "delayMs": DAY_MS, "key": "k"},
            )
        self.restart()
        for bus in self.CHANGES:
            self.assert_counts(f"{bus}/groups/g", waiting=2, failed=1)
        self.wait_for_disk()
        return {bus: self.describe(bus) for bus in self.CHANGES}

    def change(self, bus):
        method, path, body = self.CHANGES[bus]
        return self.ask(method, f"{bus}/{path}", body)[0]

    def wait_for_disk(self):
        wait_until(lambda: self.ask("POST", "probe/events", event(1))[0] == 200, "a publish")

    def assert_unchanged(self, expected, when):
        for bus, description in expected.items():
            with self.subTest(bus, when=when):
                self.assertEqual(self.describe(bus), description)

    def assert_unchanged_after_restarts(self, expected):
        for is_crash in True, False:
            self.restart(is_crash)
            for bus in expected:
                for group in self.call("GET", f"{bus}/groups"):
                    wait_until(
                        lambda path=f"{bus}/groups/{group['name']}": sum(self.counts(path).values())
                        >= 3,
                        "the counters",
                    )
            self.assert_unchanged(expected, "after a crash" if is_crash else "after a restart")

    def test_refused_changes_leave_nothing_behind(self):
        before = self.prepare_changes()
        with self.failing_disk(), ThreadPoolExecutor(len(before)) as pool:
            statuses = dict(zip(before, pool.map(self.change, before)))
            with self.subTest("nothing is confirmed without a commit"):
                self.assertEqual(statuses, dict.fromkeys(before, 503))
            refused = {bus: before[bus] for bus in before if statuses[bus] >= 300}
            self.assert_unchanged(refused, "while the disk fails")
        self.wait_for_disk()
        self.assert_unchanged(refused, "after the disk has recovered")
        self.assert_unchanged_after_restarts(refused)

    def test_a_change_that_is_the_first_to_meet_a_failure_happens_once_or_not_at_all(self):
        expected = self.prepare_changes()
        with ThreadPoolExecutor(1) as pool:
            for bus in self.CHANGES:
                # The request may fail, or wait for the disk and succeed.
                with self.failing_disk():
                    answer = pool.submit(self.change, bus)
                    wait([answer], 0.1)
                status = answer.result()
                self.wait_for_disk()
                if status < 300:
                    self.assertNotEqual(self.describe(bus), expected[bus])
                    expected[bus] = self.describe(bus)
        self.assert_unchanged(expected, "after the disk has recovered")
        self.assert_unchanged_after_restarts(expected)

    def test_retrying_and_discarding_dead_letters_are_confirmed_only_with_their_commit(self):
        self.begin()
        self.call("PUT", "probe", DURABLE)
        self.call("PUT", "b", QUEUE)
        self.call("PUT", "b/groups/g", {"attempts": 1})
        self.call("POST", "b/events", [event(1)] * 4)
        self.assertEqual(self.work_off("b/groups/g", "nack"), 4)
        self.restart()
        self.assert_counts("b/groups/g", failed=4)
        self.wait_for_disk()
        with self.failing_disk():
            status, answer = self.ask("POST", "b/groups/g/failed/retry", {"ids": [1]})
            self.assertEqual(status, 503)
            self.assertIn(
                "no job is changed"
                if self.counts("b/groups/g") == {"failed": 4}
                else "the outcome is unknown",
                answer["error"],
            )
            before = self.counts("b/groups/g")
            self.assertEqual(self.ask("POST", "b/groups/g/failed/discard", {"all": True})[0], 503)
            self.assertEqual(self.counts("b/groups/g"), before)
        self.wait_for_disk()
        for action, ids in ("retry", [1, 3]), ("discard", [2, 4]):
            self.call("POST", f"b/groups/g/failed/{action}", {"ids": ids})
        self.restart(is_crash=True)
        self.assert_counts("b/groups/g", waiting=2, cancelled=2)

    @contextlib.contextmanager
    def events_become_due(self):
        """Yields a function that sleeps until all are due, and then checks their order."""
        self.begin()
        self.call("PUT", "jobs", QUEUE)
        self.call("PUT", "jobs/groups/g", {})
        self.call("POST", "jobs/events", {"topic": "t", "data": "earlier"})
        principals, at = "AAAABACCAB" * 4 * SCALE, int(time.time() * 1000) + 400
        self.assertEqual(
            self.offer(
                "jobs",
                [
                    {"topic": "t", "data": n, "at": at + n, "principal": principal}
                    for n, principal in enumerate(principals)
                ],
            ),
            len(principals),
        )
        yield lambda: time.sleep(max(0, (at + len(principals) + 200) / 1000 - time.time()))
        wait_until(
            lambda: not self.scheduled("jobs") and len(self.log("jobs")) > len(principals),
            "all events",
        )
        self.assertEqual(self.log("jobs"), ["earlier", *range(len(principals))])

    def test_due_events_keep_their_order_through_a_disk_failure(self):
        with self.events_become_due() as sleep_until_due, self.failing_disk():
            sleep_until_due()

    def test_due_events_keep_their_order_through_a_crash_on_a_failing_disk(self):
        with self.events_become_due() as sleep_until_due, self.failing_disk():
            sleep_until_due()
            self.restart(is_crash=True)

    def test_due_events_keep_their_order_through_a_stop(self):
        with self.events_become_due() as sleep_until_due:
            self.assert_clean(self.daemon)
            sleep_until_due()
            self.start_daemon()


@long(also_small=True)
class OwnerTest(LimitsCase):
    def begin_with_token(self, delay_ms, **options):
        self.begin()
        self.call("PUT", "b", options)
        token = self.token("app", "publish,work b")
        self.call("PUT", "b/groups/g", {}, token)
        self.call(
            "POST",
            "b/events",
            {"topic": "t", "data": "later", "delayMs": DAY_MS, "key": "later"},
            token,
        )
        return (
            token,
            self.call(
                "POST",
                "b/events",
                {"topic": "t", "data": "soon", "delayMs": delay_ms, "key": "soon"},
                token,
            )["at"],
        )

    def wait_until_due(self):
        wait_until(lambda: "soon" not in self.scheduled("b"), "the event that is due")

    @stretched
    def test_a_new_token_inherits_nothing_from_one_of_the_same_name(self, stretch):
        self.begin_with_token(500 * stretch, **DURABLE)
        self.call("DELETE", "/tokens/app")
        token = self.token("app", "publish,work b")
        for is_restarted in False, True:
            if is_restarted:
                self.restart()
            self.assertEqual(self.scheduled("b", token), [])
            self.assertEqual(self.call("DELETE", "b/scheduled?all=1", token=token), {"count": 0})
            self.assertEqual(self.ask("DELETE", "b/groups/g", token=token)[0], 403)
        self.wait_until_due()
        self.call(
            "POST",
            "b/events",
            {"topic": "t", "data": "own", "delayMs": 2 * DAY_MS, "key": "later", "replace": True},
            token,
        )
        self.assertEqual(
            (self.log("b"), self.scheduled("b"), self.scheduled("b", query="?state=refused")),
            ([], ["later", "own"], ["soon"]),
        )
        self.assertEqual(self.scheduled("b", token, "?state=refused"), [])

    def test_a_renewed_token_keeps_its_events_and_groups(self):
        self.begin_with_token(500, **DURABLE)
        token = self.call("POST", "/tokens/app/renew")["token"]
        self.assertIn("later", self.scheduled("b", token))
        self.restart()
        wait_until(lambda: self.log("b") == ["soon"], "the event that is due")
        self.assertEqual(self.call("DELETE", "b/scheduled?key=later", token=token), {"count": 1})
        self.call("DELETE", "b/groups/g", token=token)

    def check_refused_event(self, stretch, **options):
        _, at = self.begin_with_token(300 * stretch, **options)
        self.call("DELETE", "/tokens/app")
        self.wait_until_due()
        (refused,) = wait_until(
            lambda: self.pages("b/scheduled?state=refused", "events"), "the refused event"
        )
        self.assertEqual(
            (refused["at"], refused["key"], refused["event"]["topic"], refused["event"]["data"]),
            (at, "soon", "t", "soon"),
        )
        self.assertTrue(refused["reason"])
        self.assertGreaterEqual(refused["refusedAt"], at)
        self.assertEqual(
            (
                self.metric("headway_scheduled_refused_total"),
                self.metric("headway_scheduled_events"),
            ),
            (1, 1),
        )
        self.restart()
        self.assertEqual(
            (self.pages("b/scheduled?state=refused", "events"), self.scheduled("b")),
            ([refused], ["later"]),
        )
        self.assertEqual(self.metric("headway_scheduled_refused_total"), 0)
        self.assertEqual(self.call("DELETE", "b/scheduled?all=1&state=refused"), {"count": 1})
        self.restart(is_crash=options == DURABLE)
        self.assertEqual(
            (self.scheduled("b", query="?state=refused"), self.scheduled("b"), self.log("b")),
            ([], ["later"], []),
        )

    @stretched
    def test_a_refused_event_is_set_aside_on_a_durable_bus(self, stretch):
        self.check_refused_event(stretch, **DURABLE)

    @stretched
    def test_a_refused_event_is_set_aside_on_a_memory_bus(self, stretch):
        self.check_refused_event(stretch)

    def test_a_reused_key_is_refused_when_the_event_is_scheduled(self):
        self.begin()
        self.call("POST", "b/events", {"topic": "t", "data": 1, "delayMs": 1, "key": "k"})
        wait_until(lambda: self.log("b") == [1], "the first event")
        status, answer = self.ask(
            "POST", "b/events", {"topic": "t", "data": 2, "delayMs": 1, "key": "k"}
        )
        self.assertEqual((status, answer.get("code")), (422, "key_reused"))


@long(also_small=True)
class TokensOfOneUserTest(AccessCase):
    def test_they_share_a_quota_but_no_events_or_groups(self):
        def call(token, method, path, body=None):
            return self.ask(method, f"/bus/b/{path}", body, **bearer(token))

        def scheduled(token):
            return [each["event"]["data"] for each in call(token, "GET", "scheduled")[1]["events"]]

        self.run_system("uid:1 manage,publish b")
        self.assertEqual(self.ask("PUT", "/bus/b", DURABLE, **bearer(self.own_token()))[0], 201)
        user = self.unix_of(1)
        first, second = (
            ask(user, "POST", "/tokens", {"name": name, "rights": "publish,work b"})[1]["token"]
            for name in "xy"
        )
        reminder = {"topic": "t", "delayMs": DAY_MS, "key": "k", "replace": True}
        self.assertEqual(call(first, "POST", "events", {**reminder, "data": "first"})[0], 200)
        self.assertEqual(call(first, "PUT", "groups/g", {})[0], 201)
        for is_restarted in False, True:
            if is_restarted:
                self.assert_clean(self.daemon)
                self.run_system("uid:1 manage,publish b")
            self.assertEqual(scheduled(second), [])
            self.assertEqual(call(second, "POST", "events", {**reminder, "data": "second"})[0], 200)
            self.assertEqual(call(second, "DELETE", "scheduled?all=1"), (200, {"count": 1}))
            self.assertEqual(
                [
                    call(second, *request)[0]
                    for request in (("PUT", "groups/g", {"attempts": 2}), ("DELETE", "groups/g"))
                ],
                [403, 403],
            )
            self.assertEqual(scheduled(first), ["first"])
        self.assertEqual(call(first, "DELETE", "groups/g")[0], 204)


@long(also_small=True)
class FloodTest(LimitsCase):
    """A bus that holds all jobs of a flood and of a quiet principal is to get less room."""

    def flood(self, options, batches=30, **settings):
        self.begin(**settings)
        self.call("PUT", "b", options)
        self.call("PUT", "b/groups/g", {"types": ["message"]})
        for number in range(3):
            self.call("POST", "b/events", {"topic": "job", "data": number, "principal": "quiet"})
            for _ in range(batches * SCALE // 3):
                self.call("POST", "b/events", [event(1000, principal="flood")] * 100)
        self.count = 3 + 300 * (batches * SCALE // 3)
        self.assert_counts("b/groups/g", waiting=self.count)

    def assert_only_the_flood_lost(self):
        self.call("POST", "b/events", [event(1000, principal="flood")] * 100)
        self.restart()
        events = list(self.work("b/groups/g"))
        self.assertEqual(
            [each["data"] for each in events if each["principal"] == "quiet"], [0, 1, 2]
        )
        self.assert_counts("b/groups/g", done=len(events), lost=self.count + 100 - len(events))

    def assert_refused_until_done(self, change):
        before = self.call("GET", "b")
        status, refusal = self.ask("PATCH", "b", change)
        self.assertEqual((status, refusal["code"]), (400, "invalid_option"))
        self.assertIn("unfinished jobs", refusal["error"])
        after = self.call("GET", "b")
        self.assertEqual([after.get(key) for key in change], [before.get(key) for key in change])
        self.assertEqual(len(list(self.work("b/groups/g"))), self.count)
        self.call("PATCH", "b", change)

    def test_from_durable_to_memory(self):
        self.flood({**DURABLE, "keepBytes": 8 * UNIT, "ringMaxBytes": UNIT})
        self.assert_refused_until_done({"storage": "memory"})

    def test_from_memory_to_durable(self):
        self.flood({})
        self.assert_refused_until_done({**DURABLE, "keepBytes": UNIT})

    def test_from_refuse_to_drop(self):
        self.flood({**QUEUE, "keepBytes": 2 * UNIT}, batches=6)
        for _ in range(25 * SCALE):
            self.call("POST", "b/events", [event(1000, type="other", principal="other")] * 100)
        self.assert_refused_until_done({"whenFull": "drop"})

    def test_a_lower_keep_bytes(self):
        self.flood({**DURABLE, "keepBytes": 8 * UNIT})
        self.assert_refused_until_done({"keepBytes": UNIT})

    def test_a_lower_keep_seconds(self):
        self.flood({**DURABLE, "keepBytes": 8 * UNIT})
        self.assert_refused_until_done({"keepSeconds": 3600})

    def test_a_lower_ring_max_bytes(self):
        self.flood({})
        self.assert_refused_until_done({"ringMaxBytes": UNIT})

    def test_a_lower_ring_size(self):
        self.flood({"ringMaxBytes": 4 * UNIT})
        self.assert_refused_until_done({"ringSize": 100})

    def test_changes_that_keep_all_jobs_are_accepted(self):
        self.flood({**DURABLE, "keepBytes": 32 * UNIT})
        # The jobs fit into a quarter of the bus, then into its history, and then it is a queue.
        self.call("PATCH", "b", {"keepSeconds": 3600})
        self.call("PATCH", "b", {"keepBytes": 4 * UNIT})
        self.call("PATCH", "b", {"keepBytes": UNIT, "whenFull": "refuse"})
        self.restart()
        self.assertEqual(len(list(self.work("b/groups/g"))), self.count)

    def test_a_queue_keeps_the_jobs_for_its_first_group(self):
        self.begin()
        self.call("PUT", "b", {**QUEUE, "keepBytes": 8 * UNIT})
        for _ in range(12 * SCALE):
            self.call("POST", "b/events", [event(1000)] * 100)
        self.assertEqual(self.ask("PATCH", "b", {"whenFull": "drop", "keepBytes": UNIT})[0], 400)
        self.call("PATCH", "b", {"whenFull": "drop"})

    def test_a_small_restart_keep_bytes(self):
        self.flood({}, restart_keep_bytes=UNIT // 4)
        self.assert_only_the_flood_lost()

    def test_idle_groups_of_a_token_displace_no_job_of_another_group(self):
        self.begin()
        self.call("PUT", "b", {**DURABLE, "keepBytes": UNIT})
        self.call("PUT", "b/groups/g", {})
        token = self.token("idle", "work b")
        for number in range(50):
            self.ask("PUT", f"b/groups/idle{number}", {}, token)
        # The history has no room for about a tenth of these, which is less than half of the room
        # for copies.
        for _ in range(10 * SCALE):
            self.call("POST", "b/events", [event(1000)] * 100)
        wait_until(lambda: self.call("GET", "b")["firstEventId"] > 1, "retention")
        self.assertEqual(self.work_off("b/groups/g"), 1000 * SCALE)


@long(also_small=True)
class MoveTest(LimitsCase):
    """The records of jobs go to the disk in several commits."""

    def begin_dead_letters(self):
        self.begin()
        self.call("PUT", "b", {"ringSize": 20_000})
        for _ in range(20):
            self.call("POST", "b/events", [event(1)] * 1000)
        for group in ("b/groups/g", "b/groups/h"):
            self.call("PUT", group, {"attempts": 1})
            self.assertEqual(self.work_off(group, "nack"), 20_000)

    def test_changes_during_the_move_are_stored(self):
        self.begin_dead_letters()
        with ThreadPoolExecutor() as pool:
            move = pool.submit(self.call, "PATCH", "b", DURABLE)
            for first in range(20_000, 10_000, -500):
                self.call(
                    "POST",
                    "b/groups/g/failed/discard",
                    {"ids": list(range(first, first - 500, -1))},
                )
            move.result()
        self.restart()
        self.assert_counts("b/groups/g", failed=10_000, cancelled=10_000)
        self.assert_counts("b/groups/h", failed=20_000)

    def test_held_jobs_values_and_keys_move_in_several_commits_also_after_a_failure(self):
        self.begin()
        self.call("PUT", "b", {"ringSize": 10})
        self.call("PUT", "b/groups/g", {"topics": ["job"]})
        for first in range(0, 5000, 250):
            numbers = range(first, first + 250)
            self.assertEqual(
                self.offer("b", [{"topic": "job", "data": n, "key": f"k{n}"} for n in numbers]), 250
            )
            self.call(
                "POST",
                "b/events",
                [{"topic": f"v.{n}", "data": n, "retain": True} for n in numbers],
            )
        # The limit lets the first commits pass.
        with self.failing_disk(400_000):
            self.assertEqual(self.ask("PATCH", "b", DURABLE)[0], 503)
        commits = self.metric("headway_store_commits_total")
        wait_until(lambda: self.ask("PATCH", "b", DURABLE)[0] == 200, "the move")
        self.assertGreater(self.metric("headway_store_commits_total"), commits + 6)
        self.restart(is_crash=True)
        self.call("PATCH", "b", {"storage": "memory"})
        self.assertEqual(
            self.offer("b", [{"topic": "job", "data": n, "key": f"k{n}"} for n in (0, 2500, 4999)]),
            3,
        )
        self.assertEqual([each["data"] for each in self.call("GET", "b/values")], list(range(5000)))
        self.assertEqual(
            [each["data"] for each in self.work("b/groups/g")],
            list(range(5000)),
            "the keys prevent repetitions",
        )

    def begin_held_jobs(self):
        self.begin()
        self.call("PUT", "b", {"ringSize": 10})
        self.call("PUT", "b/groups/g", {"attempts": 1})
        for _ in range(30):
            self.call("POST", "b/events", [event(1)] * 1000)

    def test_a_bus_that_becomes_a_queue_loses_no_job_while_a_worker_goes_on(self):
        self.begin_held_jobs()
        with ThreadPoolExecutor() as pool:
            move, done = pool.submit(self.call, "PATCH", "b", {**QUEUE, "ringMaxBytes": MIB}), 0
            while not move.done():
                self.settle("b/groups/g", "ack", jobs := self.take("b/groups/g"))
                done += len(jobs)
            move.result()
        self.restart()
        self.assert_counts("b/groups/g", waiting=30_000 - done, done=done)

    def test_what_is_confirmed_once_the_bus_is_durable_survives_a_stop_before_the_end_of_the_move(
        self,
    ):
        self.begin_held_jobs()
        self.settle("b/groups/g", "nack", self.take("b/groups/g", 10))
        jobs = self.take("b/groups/g", 100)
        with ThreadPoolExecutor() as pool:
            move = pool.submit(self.call, "PATCH", "b", DURABLE)
            while not move.done() and self.call("GET", "b")["storage"] != "durable":
                pass
            self.call("POST", "b/groups/g/failed/discard", {"all": True})
            self.settle("b/groups/g", "ack", jobs)
            self.restart()
            move.result()
        self.assert_counts("b/groups/g", waiting=29_890, done=100, cancelled=10)

    def test_all_scheduled_events_move_also_after_a_failure(self):
        self.begin()
        self.call("PUT", "b", {})
        for _ in range(5):
            self.assertEqual(self.offer("b", [event(1, delayMs=DAY_MS)] * 1000), 1000)
        with self.failing_disk():
            self.assertEqual(self.ask("PATCH", "b", DURABLE)[0], 503)
        wait_until(lambda: self.ask("PATCH", "b", DURABLE)[0] == 200, "the move")
        self.restart(is_crash=True)
        self.assertEqual(len(self.scheduled("b")), 5000)

    def test_a_move_after_a_failed_one_is_complete(self):
        self.begin_dead_letters()
        with self.failing_disk():
            self.assertEqual(self.ask("PATCH", "b", DURABLE)[0], 503)
        self.call("POST", "b/groups/h/failed/discard", {"all": True})
        wait_until(lambda: self.ask("PATCH", "b", DURABLE)[0] == 200, "the move")
        self.restart(is_crash=True)
        self.assert_counts("b/groups/g", failed=20_000)
        self.assert_counts("b/groups/h", cancelled=20_000)


@long(also_small=True)
class RebootTest(LimitsCase):
    def setUp(self):
        super().setUp()
        self.begin()
        self.call("PUT", "chat", {})
        self.call("POST", "chat/events", [event(1)] * 8)
        self.call("PUT", "chat/groups/g", {})

    def reboot(self):
        self.assert_clean(self.daemon)
        shutil.rmtree(f"{self.folder}/run")
        os.remove(self.daemon.log)
        self.start_daemon()

    def test_a_bus_that_is_closed_just_before_a_stop_stays_closed(self):
        for _ in range(10):
            self.call("PUT", "b", QUEUE)
            with contextlib.closing(self.daemon.http()) as connection:
                connection.request("DELETE", "/bus/b")
                self.assertEqual(connection.getresponse().status, 204)
                self.daemon.kill(signal.SIGTERM)
            self.restart()
            self.assertEqual(self.ask("GET", "b")[0], 404)

    def losses(self, name="g"):
        group = self.call("GET", f"chat/groups/{name}")
        return group["lost"], group["lostUnknown"]

    def test_a_group_that_had_finished_loses_nothing(self):
        self.work_off("chat/groups/g")
        for _ in range(2):
            self.reboot()
            self.assertEqual(self.losses(), (0, False))
        self.call("POST", "chat/events", event(1))
        self.assertEqual(self.work_off("chat/groups/g"), 1)

    def test_unfinished_jobs_are_counted_as_lost(self):
        self.call("PUT", "chat/groups/idle", {})
        jobs = self.take("chat/groups/g", 5)
        self.settle("chat/groups/g", "ack", jobs[:2])
        self.settle("chat/groups/g", "nack", jobs[2:3], delayMs=DAY_MS)
        self.settle("chat/groups/g", "nack", jobs[3:4], retry=False)
        self.assert_counts("chat/groups/g", waiting=3, inFlight=1, retrying=1, failed=1, done=2)
        self.reboot()
        self.assertEqual((self.losses(), self.losses("idle")), ((6, False), (8, False)))
        self.restart()
        self.assertEqual(self.losses(), (6, False))

    def test_scheduled_events_are_counted_as_lost_once(self):
        self.assertEqual(self.offer("chat", [event(1, delayMs=DAY_MS)] * 137), 137)
        self.reboot()
        self.assertEqual(self.metric("headway_scheduled_lost_total"), 137)
        wait_until(
            lambda: re.search(r"(?m)^(?=.*chat).*\b137 scheduled", self.daemon.errors()),
            "the line in the journal",
        )
        self.reboot()
        self.assertEqual(self.metric("headway_scheduled_lost_total"), 0)

    def test_an_earlier_clean_stop_does_not_hide_a_crash(self):
        self.work_off("chat/groups/g")
        self.restart()
        self.call("POST", "chat/events", event(1))
        self.restart(is_crash=True)
        self.assertTrue(self.losses()[1])


@long(also_small=True)
class UpgradeTest(LimitsCase):
    """A store that 0.2.0 has filled. tests/daemon/state/README.md says what it holds."""

    FIXTURE = pathlib.Path(__file__).parents[1] / "daemon" / "state" / "format-3-full"
    N_JOBS, N_FAILED = 1500, 200

    def setUp(self):
        super().setUp()
        state = pathlib.Path(self.folder, "state")
        state.mkdir(0o700)
        shutil.copy(self.FIXTURE / "lock", state)
        (state / "headway.db").write_bytes(
            gzip.decompress((self.FIXTURE / "headway.db.gz").read_bytes())
        )
        self.saved = json.loads((self.FIXTURE / "client.json").read_text(encoding="utf-8"))
        self.begin(store_max_bytes=2 * MIB)

    def let_retention_run(self):
        """Its timer starts to copy the remaining jobs into the full store."""
        time.sleep(1)

    def assert_jobs(self, events, first, last):
        self.assertEqual(
            [(each["id"], each["data"]) for each in events],
            [(n, f"{n:0100}") for n in range(first, last + 1)],
        )

    def assert_loaded(self):
        waiting = self.N_JOBS - self.N_FAILED
        self.assert_counts("jobs/groups/a", failed=self.N_FAILED, inFlight=1, waiting=waiting - 1)
        self.assert_counts("jobs/groups/b", failed=self.N_FAILED, waiting=waiting)
        for name in "ab":
            letters = self.pages(f"jobs/groups/{name}/failed", "jobs")
            self.assert_jobs([each["event"] for each in letters], 1, self.N_FAILED)
            self.assertEqual(
                {(each["reason"], each["attempts"]) for each in letters}, {(f"échec {name}", 1)}
            )
        self.assertEqual(
            (self.call("GET", "jobs")["lastEventId"], self.scheduled("news")),
            (self.saved["lastEventId"], ["far"]),
        )

    def assert_accepts_publishes(self, bus):
        wait_until(lambda: self.ask("POST", f"{bus}/events", event(1))[0] == 200, "a publish")
        for _ in range(3):
            self.call("POST", f"{bus}/events", [event(1000)] * 100)

    def test_everything_loads_and_the_workers_can_empty_the_store(self):
        self.let_retention_run()
        self.assert_loaded()
        self.restart()
        self.let_retention_run()
        self.assert_loaded()
        # The receipt of 0.2.0 has no signature, so its job stays in flight until the lease ends.
        request = {"receipts": [self.saved["receipt"]]}
        self.assertEqual(self.ask("POST", "jobs/groups/a/ack", request)[0], 400)
        for name, first in ("a", self.N_FAILED + 2), ("b", self.N_FAILED + 1):
            self.assert_jobs(self.work(f"jobs/groups/{name}"), first, self.N_JOBS)
            self.assertEqual(
                self.call("POST", f"jobs/groups/{name}/failed/discard", {"all": True}),
                {"count": self.N_FAILED},
            )
        self.restart()
        n_done = self.N_JOBS - self.N_FAILED
        self.assert_counts("jobs/groups/a", done=n_done - 1, cancelled=self.N_FAILED, inFlight=1)
        self.assert_counts("jobs/groups/b", done=n_done, cancelled=self.N_FAILED)
        self.assert_accepts_publishes("news")
        self.assert_accepts_publishes("jobs")

    def test_deleting_the_groups_empties_the_store(self):
        self.let_retention_run()
        self.call("DELETE", "jobs/groups/a")
        self.assert_jobs(
            [each["event"] for each in self.pages("jobs/groups/b/failed", "jobs")], 1, self.N_FAILED
        )
        self.call("DELETE", "jobs/groups/b")
        self.assert_accepts_publishes("news")

    def test_closing_the_queue_empties_the_store(self):
        self.let_retention_run()
        self.call("DELETE", "jobs")
        self.assert_accepts_publishes("news")

    def test_a_token_still_owns_its_event_and_its_group(self):
        token = self.saved["token"]
        self.restart()
        self.assertEqual(self.scheduled("news", token), ["far"])
        self.assertEqual(self.call("DELETE", "news/scheduled?key=k", token=token), {"count": 1})
        self.call("DELETE", "news/groups/own", token=token)


if __name__ == "__main__":
    main()
