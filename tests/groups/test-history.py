#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The attempts of jobs, lanes that are a part of the topic, and copies of scheduled events."""
import time

from daemon_harness import main, wait_until
from jobs_case import G, JobsCase
from limits_case import DAY_MS, MIB, QUEUE, event

TRACEPARENT = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"


class AttemptTest(JobsCase):
    def history(self, job, *members, token=None):
        (found,) = self.jobs(f"id={job}", token)
        history = found.get("history", [])
        # The name of a worker follows its principal.
        for each in history:
            each["worker"] = each.get("worker") and each["worker"].partition(" ")[2]
        return [tuple(each.get(name) for name in members) for each in history]

    def fail_once(self, reason, **members):
        self.settle(G, "nack", self.take(G, waitMs=20_000, **members), reason=reason)

    def test_each_attempt_has_its_cause_worker_and_time_through_a_restart_and_a_retry(self):
        self.begin_jobs("a", attempts=2, retryMs=0)
        before = time.time() * 1000
        jobs = self.take(G, worker="one")
        time.sleep(0.1)
        self.settle(G, "nack", jobs, reason="no\tanswer\nü \\n")
        self.fail_once("second", worker="two")
        self.restart()
        self.call("POST", "b/jobs/retry", {"all": True})
        self.settle(G, "ack", self.take(G, waitMs=20_000, worker="three"))
        self.crash_after_commit()
        self.assertEqual(
            self.history(1, "attempt", "worker", "outcome", "reason"),
            [
                (1, "one", "failed", "no\tanswer\nü \\n"),
                (2, "two", "failed", "second"),
                (1, "three", "done", None),
            ],
        )
        (start, duration), (next_start, _), _ = self.history(1, "startedAt", "durationMs")
        self.assertLessEqual(before - 5, start)
        self.assertLessEqual(99, duration)
        self.assertLessEqual(start + duration, next_start + 5)

    def test_only_the_last_eight_are_kept(self):
        self.begin_jobs("a", attempts=11, retryMs=0)
        for number in range(1, 11):
            self.fail_once(f"try {number}")
        self.assertEqual(
            self.history(1, "attempt", "reason"), [(n, f"try {n}") for n in range(3, 11)]
        )

    def test_a_release_and_a_postponement_are_no_attempts(self):
        self.begin_jobs("ab")
        released, postponed = self.take(G, 2)
        self.settle(G, "nack", [released], release=True)
        self.settle(G, "nack", [postponed], release=True, delayMs=DAY_MS)
        self.assertEqual([self.history(1), self.history(2)], [[], []])

    def test_an_expired_lease_and_a_cancellation_are_attempts(self):
        self.begin_jobs("a", retryMs=0)
        self.take(G, worker="silent", leaseMs=1000)
        jobs = self.take(G, waitMs=20_000, worker="told")
        self.cancel(ids=[1])
        self.settle(G, "nack", jobs)
        self.assertEqual(
            self.history(1, "worker", "outcome"), [("silent", "failed"), ("told", "cancelled")]
        )

    def test_jobs_that_succeed_at_once_keep_theirs_in_any_order(self):
        self.begin_jobs("a" * 200)
        jobs = self.take(G, 200, worker="w")
        self.settle(G, "ack", jobs[::-2])
        self.settle(G, "ack", jobs[::2])
        self.crash_after_commit()
        self.assertEqual(
            [[each["outcome"] for each in job["history"]] for job in self.jobs("state=done")],
            [["done"]] * 200,
        )

    def test_they_give_way_before_results(self):
        self.begin_jobs([], {**QUEUE, "keepBytes": MIB})
        self.publish("a" * 5)
        first, *others = self.take(G, 5)
        self.settle(G, "ack", [first], result="kept")
        self.assertEqual(self.history(1, "outcome"), [("done",)])
        for job in others[:3]:
            self.settle(G, "ack", [job], result="x" * 65_000)
        self.publish("a" * 3000)
        for _ in range(3):
            self.settle(G, "ack", self.take(G, 1000, worker="w" * 60))
        (job,) = self.jobs("id=1")
        self.assertEqual((job["result"], job.get("history")), ("kept", None))

    def test_those_of_failed_jobs_go_last_when_memory_is_short(self):
        self.begin_jobs("a", {**QUEUE, "keepBytes": 1024 * MIB}, {"memory_max_bytes": 16 * MIB})
        self.settle(G, "nack", self.take(G), reason="stays", retry=False)
        while self.counts(G).get("done", 0) < 2 or self.history(2, "reason"):
            self.publish("a" * 1000)
            self.settle(G, "ack", self.take(G, 1000, worker="w" * 60))
        self.assertEqual(self.history(1, "reason"), [("stays",)])

    def test_keep_seconds_ends_results_and_attempts_but_not_those_of_failed_jobs(self):
        self.begin_jobs("aa", {**QUEUE, "keepSeconds": 1})
        done, failed = self.take(G, 2)
        self.settle(G, "nack", [failed], reason="stays", retry=False)
        self.settle(G, "ack", [done], result="a secret")
        wait_until(lambda: not {"result", "history"} & set(self.jobs("id=1")[0]), "the expiry")
        self.assertEqual(self.history(2, "reason"), [("stays",)])

    def test_a_caller_that_may_only_track_does_not_learn_the_worker(self):
        self.begin_jobs([])
        token = self.token("app", "publish,track b")
        self.call("POST", "b/events", event(1), token)
        self.fail_once("why", worker="host-7")
        self.assertEqual(
            self.history(1, "reason", "worker", token=token),
            [(self.jobs("id=1", token)[0].get("reason"), None)],
        )

    def test_since_selects_the_jobs_that_were_published_or_ended_after_it(self):
        self.begin_jobs("aaa")
        early, late, _ = self.take(G, 3)
        self.settle(G, "ack", [early])
        time.sleep(0.02)
        since = time.time()
        time.sleep(0.02)
        self.settle(G, "ack", [late])
        self.publish("a")
        found = self.jobs(f"state=done&state=running&state=waiting&since=@{since:.3f}")
        self.assertEqual([job["id"] for job in found], [2, 4])
        status, answer = self.ask("GET", "b/jobs?since=yesterday")
        self.assertEqual(status, 400)
        self.assertIn("since", answer["error"])

    def test_the_metrics_count_and_sum_the_run_times(self):
        self.begin_jobs("aaa")
        done, failed, released = self.take(G, 3)
        time.sleep(0.1)
        self.settle(G, "ack", [done])
        self.settle(G, "nack", [failed])
        self.settle(G, "nack", [released], release=True)
        self.assertEqual(self.metric("headway_group_attempts_total"), 2)
        durations = [self.history(job, "durationMs")[0][0] for job in (1, 2)]
        self.assertAlmostEqual(
            self.metric("headway_group_attempt_seconds_total"), sum(durations) / 1000, delta=0.003
        )

    def test_reports_carry_the_trace_and_the_duration_also_after_a_restart(self):
        self.begin_jobs([], retryMs=0)
        self.call("PUT", "r", {"storage": "durable"})
        self.call("PUT", G, {"reportTo": "r"})
        self.call("POST", "b/events", event(1, _meta={"traceparent": TRACEPARENT}))
        self.fail_once("first")
        jobs = self.take(G, waitMs=20_000)
        self.restart()
        self.settle(G, "ack", jobs)
        wait_until(lambda: len(self.log("r")) == 4, "the reports")
        self.assertEqual(
            [
                (each["type"], each["_meta"].get("traceparent"), "durationMs" in each["data"])
                for each in self.pages("r/log", "events")
            ],
            [
                ("job_started", TRACEPARENT, False),
                ("job_retrying", TRACEPARENT, True),
                ("job_started", TRACEPARENT, False),
                ("job_done", TRACEPARENT, True),
            ],
        )


class LaneDepthTest(JobsCase):
    def test_a_small_tenant_does_not_wait_for_the_jobs_of_a_large_one(self):
        self.begin_jobs([*(f"thumb.big.{n}" for n in range(30)), "thumb.small.1"], laneDepth=2)
        self.restart()
        topics = [job["event"]["topic"] for _ in range(2) for job in self.take(G, waitMs=20_000)]
        self.assertEqual(topics, ["thumb.big.0", "thumb.small.1"])

    def test_the_jobs_of_an_ordered_lane_run_one_at_a_time(self):
        self.begin_jobs(["a.x.1", "a.x.2", "a.y.1", "a", "a.xx.1"], laneDepth=2, ordered=True)
        self.assertEqual([job["event"]["id"] for job in self.take(G, 5)], [1, 3, 4, 5])

    def test_it_cannot_change_and_excludes_newest_only(self):
        self.begin_jobs([], laneDepth=2)
        self.assertEqual(self.call("PUT", G, {})["laneDepth"], 2)
        self.assertEqual(self.ask("PUT", G, {"laneDepth": 1})[1]["code"], "group_exists")
        for options in {"newestOnly": True}, {"by": "principal"}, {"laneDepth": 17}:
            status, answer = self.ask("PUT", "b/groups/h", {"laneDepth": 2, **options})
            self.assertEqual(status, 400, answer)
            self.assertRegex(answer["error"], "lane-?[dD]epth")

    def test_the_room_of_a_queue_is_shared_by_the_smallest_depth(self):
        self.begin_jobs([], {**QUEUE, "keepBytes": MIB}, laneDepth=3)
        self.call("PUT", "b/groups/h", {"laneDepth": 2})
        number = 0
        while self.ask("POST", "b/events", event(20_000, f"thumb.big.{number}"))[0] == 200:
            number += 1
        self.call("POST", "b/events", event(20_000, "thumb.small.1"))


class RunScheduledTest(JobsCase):
    def schedule(self, token=None):
        timed = {"topic": "report", "data": [7], "key": "night", "everyMs": DAY_MS}
        self.call("POST", "b/events", {**timed, "delayMs": DAY_MS}, token)

    def run_now(self, token=None):
        return self.ask("POST", "b/scheduled/run", {"key": "night"}, token)

    def test_each_run_is_a_new_job_and_the_schedule_stays(self):
        self.begin_jobs([])
        self.schedule()
        before = self.call("GET", "b/scheduled")
        self.assertEqual([self.run_now(), self.run_now()], [(200, {"id": 1}), (200, {"id": 2})])
        self.assertEqual(
            [(each["topic"], each["data"]) for each in self.work(G)], [("report", [7])] * 2
        )
        self.assertEqual(self.call("GET", "b/scheduled"), before)

    def test_a_missing_key_is_an_error(self):
        self.begin_jobs([])
        status, answer = self.run_now()
        self.assertEqual(status, 404)
        self.assertIn("night", answer["error"])

    def test_the_event_of_another_owner_needs_manage_and_runs_as_the_caller(self):
        self.begin_jobs([])
        owner, other = self.token("owner", "publish b"), self.token("other", "publish b")
        operator = self.token("operator", "publish,manage b")
        self.schedule(owner)
        self.assertEqual(self.run_now(other)[0], 404)
        self.assertEqual(self.run_now(self.token("manager", "manage b"))[0], 403)
        self.assertEqual([self.run_now(owner)[0], self.run_now(operator)[0]], [200, 200])
        self.assertEqual(
            [each["principal"].partition("@")[0] for each in self.work(G)],
            ["token:owner", "token:operator"],
        )


if __name__ == "__main__":
    main()
