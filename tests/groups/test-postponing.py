#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Postponed jobs in a real headwayd. test-model.c has their rules, and tests/packages their
workers.

With HEADWAY_LONG in the environment, a queue holds as many as docs/reference/jobs.md promises.
"""
import os
import pathlib
import time

from jobs_case import G, JobsCase
from limits_case import DAY_MS, MIB, QUEUE, event
from daemon_harness import diagnose, main, read_text, wait_until
from support import IS_LONG, faketime_library, long, needs


class PostponeCase(JobsCase):
    def postpone(self, jobs, delay_ms=DAY_MS, token=None, **members):
        self.settle(G, "nack", jobs, token, release=True, delayMs=delay_ms, **members)


class StateTest(PostponeCase):
    def report_types(self):
        return {each["type"] for each in self.pages("reports/log", "events")}

    def test_it_is_no_failure_and_survives_a_crash(self):
        self.begin_jobs("ab", attempts=1)
        self.call("PUT", "reports", {"storage": "durable"})
        self.call("PUT", G, {"reportTo": "reports"})
        self.postpone(self.take(G), reason="rate limit")
        self.postpone(self.take(G))
        before = self.jobs()
        self.assertEqual(
            [(job["state"], job["postponed"], job.get("reason")) for job in before],
            [("retrying", True, "rate limit"), ("retrying", True, None)],
        )
        self.assertAlmostEqual(before[0]["retryAt"], time.time() * 1000 + DAY_MS, delta=60_000)
        self.crash_after_commit()
        self.assert_counts(G, retrying=2)
        self.assertEqual(
            (
                self.jobs(),
                self.call("GET", G)["postponed"],
                self.metric("headway_group_jobs_postponed"),
            ),
            (before, 2, 2),
        )
        self.assertEqual((self.take(G), self.cancel(ids=[2])), ([], 1))
        self.call("POST", "b/jobs/retry", {"ids": [1]})
        self.assertEqual(
            [(job["event"]["id"], job["attempt"]) for job in self.take(G, 2, waitMs=20_000)],
            [(1, 1)],
        )
        self.assertEqual(self.call("GET", G)["postponed"], 0)
        wait_until(lambda: "job_cancelled" in self.report_types(), "the report")
        self.assertLessEqual(self.report_types(), {"job_started", "job_cancelled"})

    def test_the_group_tells_what_room_is_left(self):
        self.begin_jobs("a" * 100)
        before = self.call("GET", G)
        self.postpone(self.take(G, 100))
        # The charge lags behind, and at first may still include the leases.
        expected = before["spareJobs"] - 100
        wait_until(lambda: abs(self.call("GET", G)["spareJobs"] - expected) <= 25, "the charge")
        after = self.call("GET", G)
        self.assertEqual(
            [before["backlogBytes"], after["backlogBytes"]],
            [self.call("GET", "b")["storeBytes"]] * 2,
        )
        self.cancel(all=True)
        self.assertEqual(self.call("GET", G)["backlogBytes"], 0)

    def test_the_limit_is_a_day(self):
        self.begin_jobs("a")
        status, answer = self.ask(
            "POST",
            f"{G}/nack",
            {"receipts": [self.take(G)[0]["receipt"]], "release": True, "delayMs": DAY_MS + 1},
        )
        self.assertEqual((status, self.states(1)), (400, ["running"]))
        self.assertIn(str(DAY_MS), answer["error"])


@needs("libfaketime")
class ClockTest(PostponeCase):
    def start_daemon(self):
        self.clock = pathlib.Path(self.folder, "clock")
        self.clock.write_text("+0")
        self.daemon = self.run_daemon(
            f"--config={self.settings}",
            env={
                "LD_PRELOAD": faketime_library(),
                "FAKETIME_TIMESTAMP_FILE": str(self.clock),
                "FAKETIME_NO_CACHE": "1",
                "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            },
        )

    def test_its_time_runs_during_a_suspend(self):
        self.begin_jobs("ab")
        self.postpone(self.take(G), 3_000_000)
        self.postpone(self.take(G))
        self.clock.with_suffix(".new").write_text("+1h")
        self.clock.with_suffix(".new").rename(self.clock)
        self.assertEqual([job["event"]["id"] for job in self.take(G, 2, waitMs=20_000)], [1])


@long(also_small=True)
class SizeTest(PostponeCase):
    def time_other_jobs(self, token):
        self.call("POST", "b/events", [event(1000)] * 400, token)
        before = time.monotonic()
        for _ in range(400):
            self.settle(G, "ack", self.take(G, token=token, waitMs=20_000), token)
        return time.monotonic() - before

    def check_size(self, count, rights=None):
        self.begin_jobs(
            [], bus={**QUEUE, "keepBytes": 2048 * MIB}, settings={"store_max_bytes": 4096 * MIB}
        )
        token = self.token("app", rights) if rights else None
        alone = self.time_other_jobs(token)
        for _ in range(count // 400):
            self.call("POST", "b/events", [event(1000)] * 400, token)
            left = 400
            while left > 0:
                jobs = self.take(G, left, token, waitMs=20_000)
                self.assertTrue(jobs, self.call("GET", G))
                self.postpone(jobs, token=token, reason="not yet")
                left -= len(jobs)
        beside = self.time_other_jobs(token)
        resident = int(read_text(f"/proc/{self.daemon.pid}/statm").split()[1]) * os.sysconf(
            "SC_PAGE_SIZE"
        )
        diagnose(
            f"400 jobs: {alone:.2f} s alone, {beside:.2f} s beside {count} postponed ones; {resident // MIB} MiB resident"
        )
        self.crash_after_commit()
        wait_until(
            lambda: self.counts(G) == {"retrying": count, "done": 800}, "the count of the jobs", 120
        )
        self.time_other_jobs(token)
        self.assertEqual(
            (self.call("GET", G)["postponed"], self.counts(G)),
            (count, {"retrying": count, "done": 1200}),
        )

    def test_the_owner(self):
        self.check_size(500_000 if IS_LONG else 2000)

    def test_a_token(self):
        self.check_size(250_000 if IS_LONG else 2000, "publish,work b")


if __name__ == "__main__":
    main()
