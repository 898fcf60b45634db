#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Priorities in a real headwayd. test-model.c has their rules.

With HEADWAY_LONG in the environment, a flood has 100 000 jobs.
"""
import json
import os
import subprocess

from jobs_case import G, JobsCase
from limits_case import MIB, QUEUE, event
from daemon_harness import GLib, main, wait_until
from support import IS_LONG, long

FLOOD = 100_000 if IS_LONG else 5000


class PriorityCase(JobsCase):
    def order(self, count):
        """The data of the next jobs, which it takes one by one."""
        return [self.take(G, waitMs=20_000)[0]["event"]["data"] for _ in range(count)]

    def headway(self, *arguments, status=0, stdin=""):
        done = subprocess.run(
            [os.environ["HEADWAY"], *arguments],
            input=stdin,
            capture_output=True,
            text=True,
            check=False,
            env={
                **os.environ,
                "LC_ALL": "C.UTF-8",
                "DBUS_SESSION_BUS_ADDRESS": self.message_bus.address,
            },
        )
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stderr if status else done.stdout


class WaysTest(PriorityCase):
    def test_every_way_to_publish(self):
        self.begin_jobs([], by="topic")
        http = f"--http=unix:{self.folder}/run/http.sock"
        self.call("POST", "b/events", {"topic": "t", "data": -9, "priority": -9})
        self.call(
            "POST",
            "b/events",
            [{"topic": "t", "data": 0}, {"topic": "t", "data": 1, "priority": 1}],
        )
        self.offer("b", [{"topic": "t", "data": 2, "priority": 2}])
        self.call("POST", "b/topics/t?priority=%2B3", 3)
        self.call("POST", "b/topics/t?priority=-8", -8)
        self.client().bus("b", "Publish", "(ssa{sv})", "t", "4", {"priority": GLib.Variant("i", 4)})
        self.headway("pub", "b", "t", "5", "--priority=5")
        self.headway(http, "pub", "b", "t", "6", "--priority=+6")
        self.headway("pub", "b", "t", "--lines", "--priority=7", stdin="7\n")
        self.headway(
            "pub",
            "b",
            "--ndjson",
            "--priority=8",
            stdin='{"topic":"t","data":8}\n{"topic":"t","data":-7,"priority":-7}\n',
        )
        self.headway("pub", "b", "t", "9", "--priority=9", "--in=1ms")
        self.headway(
            "pub", "b", "t", "--priority=-6", "--every=1d", "--in=0", "--key=k", "--", "-6"
        )
        wait_until(lambda: len(self.log("b")) == 14, "the scheduled events")
        self.assertEqual(self.log("b")[:6], [-9, 0, 1, 2, 3, -8])
        for each in self.pages("b/log", "events"):
            self.assertEqual(
                each.get("_meta", {}).get("jobPriority"), int(each["data"]) or None, each
            )
        self.assertEqual([job.get("priority") for job in self.jobs("id=1&id=2")], [-9, None])
        self.assertRegex(self.headway("jobs", "b", "1"), r"priority.*-9")
        self.assertEqual(json.loads(self.headway("jobs", "b", "1", "--json"))["priority"], -9)
        self.assertEqual([int(each) for each in self.order(8)], [9, 8, 7, 6, 5, 4, 3, 2])

    def test_a_copy_keeps_its_priority(self):
        self.begin_jobs([])
        self.call("POST", "source/events", [event(1, priority=-3), event(1)])
        self.headway("pub", "b", "--ndjson", stdin=self.headway("log", "source", "--json"))
        self.assertEqual([job.get("priority") for job in self.jobs()], [-3, None])

    def test_only_headwayd_writes_the_member(self):
        self.begin_jobs([])
        self.call("POST", "b/events", {"topic": "t", "data": "first"})
        self.call(
            "POST",
            "b/events",
            {"topic": "t", "data": "forged", "_meta": {"jobPriority": 9, "own": 1}},
        )
        self.call("POST", "b/topics/t?raw=1&priority=high&cron=x&timeZone=y", b"hook")
        self.assertEqual(
            self.pages("b/log", "events")[1]["_meta"].keys(), {"own", "serverTimestamp"}
        )
        self.assertEqual(
            self.pages("b/log", "events")[2]["_meta"]["query"],
            {"priority": "high", "cron": "x", "timeZone": "y"},
        )
        self.assertEqual(self.order(3), ["first", "forged", "hook"])

    def test_a_whole_number_may_have_a_decimal_point(self):
        self.begin_jobs([])
        self.call("PUT", G, {"attempts": 7.0, "rate": "100.0/s"})
        self.call("POST", "b/events", event(1, priority=-1.0))
        self.call("POST", "b/topics/t?priority=2.0", 2)
        self.headway("pub", "b", "t", "3", "--priority=-3.0")
        self.headway("pub", "b", "--ndjson", stdin=json.dumps(event(4, priority=4.0)))
        self.client().bus(
            "b", "Publish", "(ssa{sv})", "t", "5", {"priority": GLib.Variant("d", -2)}
        )
        self.assertEqual(self.call("GET", G)["attempts"], 7)
        self.assertEqual(self.call("GET", "b/log?after=1.0&limit=1.0")["events"][0]["id"], 2)
        self.assertEqual(len(self.headway("jobs", "b", "2.0", "--json").splitlines()), 1)
        self.assertEqual(self.order(5), ["xxxx", 2, "x", 5, 3])

    def test_a_bad_priority_is_refused_with_its_value_and_the_range(self):
        self.begin_jobs([])
        for value in 10, -10, 1.5, "high":
            pattern = f"{value}.*-9 to 9"
            for path, body in ("b/events", [event(1), event(1, priority=value)]), (
                f"b/topics/t?priority={value}",
                1,
            ):
                status, answer = self.ask("POST", path, body)
                self.assertEqual(status, 400, answer)
                self.assertRegex(answer["error"], pattern)
            self.assertRegex(
                self.headway("pub", "b", "t", "1", f"--priority={value}", status=2), pattern
            )
        for given, pattern in (GLib.Variant("i", -10), "-10.*-9 to 9"), (
            GLib.Variant("d", 1.5),
            'expected type "i"',
        ):
            refusal = self.assert_refused(
                "InvalidOption",
                self.client().bus,
                "b",
                "Publish",
                "(ssa{sv})",
                "t",
                "1",
                {"priority": given},
            )
            self.assertRegex(str(refusal), pattern)
        self.assertEqual(self.log("b"), [])

    def test_a_repetition_with_another_priority_is_a_reused_key(self):
        self.begin_jobs([])
        for members in {}, {"delayMs": 3_600_000}:
            answers = [
                self.ask(
                    "POST",
                    "b/events",
                    event(1, priority=priority, **members),
                    Idempotency_Key=f"k{len(members)}",
                )
                for priority in (1, 1, 2)
            ]
            self.assertEqual(
                [(status, answer.get("duplicate")) for status, answer in answers],
                [(200, None), (200, True), (422, None)],
            )

    def test_a_job_keeps_its_priority_through_a_retry_a_move_and_a_crash(self):
        self.begin_jobs([], bus={}, retryMs=0)
        self.call(
            "POST",
            "b/events",
            [
                {"topic": "t", "data": priority, "priority": priority}
                for priority in (0, -1, 2, 1, 3)
            ],
        )
        self.settle(G, "ack", self.take(G))
        self.settle(G, "nack", self.take(G))
        self.restart()
        self.call("PATCH", "b", {"storage": "durable"})
        self.crash_after_commit()
        self.assert_counts(G, waiting=4, done=1)
        self.assertEqual(self.order(4), [2, 1, 0, -1])


class NeighborTest(PriorityCase):
    def test_priorities_do_not_use_up_the_quota_that_others_need(self):
        self.begin(memory_max_bytes=16 * MIB)
        self.call("PUT", "b", QUEUE)
        self.call("PUT", G, {"by": "topic"}, self.token("owner", "manage,work b"))
        greedy, count = self.token("greedy", "publish b"), 19 * 1500
        for first in range(0, count, 950):
            self.call(
                "POST",
                "b/events",
                [event(1, f"t{n // 19}", priority=n % 19 - 9) for n in range(first, first + 950)],
                greedy,
            )
        self.call("POST", "b/events", event(1, "other"))
        wait_until(lambda: "has ignored the priority" in self.daemon.errors(), "the journal")
        self.assertEqual(self.cancel(ids=list(range(count - 950, count, 2))), 475)
        self.assertEqual(
            (self.work_off(G), self.counts(G)),
            (count + 1 - 475, {"done": count + 1 - 475, "cancelled": 475}),
        )

    def test_principals_that_share_a_lane_do_not_pass_each_other(self):
        self.begin(memory_max_bytes=16 * MIB)
        self.call("PUT", "b", QUEUE)
        self.call("PUT", G, {}, self.token("owner", "manage,work b"))
        count = 0
        while self.call("GET", G)["sharedQueues"] < 20:
            self.call("POST", "b/events", [event(1, principal=f"p{count + n}") for n in range(500)])
            count += 500
        for priority in -9, 9:
            self.call(
                "POST",
                "b/events",
                [event(1, principal=f"late{n}", priority=priority) for n in range(100)],
            )
        started = {}
        for each in self.work(G):
            started.setdefault(each["principal"], each["_meta"].get("jobPriority"))
        self.assertEqual({started[f"late{n}"] for n in range(100)}, {-9})

    def test_a_job_that_is_postponed_again_and_again_leaves_the_ninth_start_to_others(self):
        self.begin_jobs([], by="topic")
        self.call("POST", "b/events", {"topic": "t", "data": "restless"})
        self.settle(G, "nack", self.take(G), release=True, delayMs=0)
        self.call(
            "POST",
            "b/events",
            [
                {"topic": "t", "data": "patient"},
                *[{"topic": "t", "data": "flood", "priority": 9}] * 100,
            ],
        )
        order = []
        for _ in range(18):
            jobs = self.take(G, waitMs=20_000)
            order.append(jobs[0]["event"]["data"])
            if order[-1] == "restless":
                self.settle(G, "nack", jobs, release=True, delayMs=0)
        self.assertEqual(order, ["flood"] * 8 + ["restless"] + ["flood"] * 8 + ["patient"])


@long(also_small=True)
class FloodTest(PriorityCase):
    def flood(self, priority, bus=QUEUE):
        self.begin_jobs([], bus={**bus, "keepBytes": 256 * MIB})
        for _ in range(FLOOD // 1000):
            self.call(
                "POST", "b/events", [{"topic": "t", "data": "flood", "priority": priority}] * 1000
            )

    def test_an_urgent_job_passes_the_flood_of_its_publisher(self):
        self.flood(0)
        for interrupt in lambda: None, self.restart, self.crash_after_commit:
            self.call("POST", "b/events", {"topic": "t", "data": "urgent", "priority": 1})
            interrupt()
            wait_until(lambda: self.call("GET", G)["waiting"] > FLOOD, "the count of the jobs")
            jobs = self.take(G)
            self.assertEqual(jobs[0]["event"]["data"], "urgent")
            self.settle(G, "ack", jobs)
        self.assertEqual(self.work_off(G), FLOOD)

    def test_an_urgent_flood_does_not_starve_another_principal(self):
        self.flood(9)
        self.order(3)
        self.call(
            "POST",
            "b/events",
            {"topic": "t", "data": "patient", "priority": -9, "principal": "other"},
        )
        self.assertIn("patient", self.order(2))


if __name__ == "__main__":
    main()
