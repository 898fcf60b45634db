#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Results, progress and reports in a real headwayd."""
import contextlib

from jobs_case import G, JobsCase
from limits_case import DAY_MS, DURABLE, MIB, QUEUE, event
from daemon_harness import main, wait_until

LARGEST = "x" * (65536 - 2)


class ResultTest(JobsCase):
    def results(self, query="state=done"):
        return {
            job["id"]: job.get("result", "expired" if job.get("resultExpired") else "none")
            for job in self.jobs(query)
        }

    def test_each_way_to_give_one_is_stored_with_its_acknowledgment(self):
        self.begin_jobs("aaaaa")
        jobs = [job["receipt"] for job in self.take(G, 5)]
        answer = self.start_waiting("group=g")
        self.call("POST", f"{G}/ack", {"receipts": jobs[:1], "result": {"size": [1, "ü\n"]}})
        self.call("POST", f"{G}/ack", {"receipts": jobs[1:3], "results": {jobs[1]: None}})
        self.take(G, results={jobs[3]: LARGEST, jobs[4]: False})
        self.settle(G, "ack", [{"receipt": jobs[0]}], result="again")
        self.assertTrue(answer()["finished"])
        self.restart(is_crash=True)
        self.assertEqual(
            self.results(), {1: {"size": [1, "ü\n"]}, 2: None, 3: "none", 4: LARGEST, 5: False}
        )

    def test_a_job_that_has_failed_before_keeps_its_history(self):
        self.begin_jobs("aaa", retryMs=0)
        *failing, lucky = self.take(G, 3)
        self.settle(G, "ack", [lucky])
        self.settle(G, "nack", failing, reason="no\nanswer ü")
        plain, other = self.take(G, 2, waitMs=5000)
        self.call(
            "POST",
            f"{G}/ack",
            {"receipts": [plain["receipt"]], "results": {other["receipt"]: None}},
        )
        for _ in "before", "after the restart":
            done = self.jobs("state=done")
            self.assertEqual(
                [
                    (job.get("attempts"), job.get("reason"), "finishedAt" in job, "result" in job)
                    for job in done
                ],
                [
                    (2, "no\nanswer ü", True, False),
                    (2, "no\nanswer ü", True, True),
                    (None, None, False, False),
                ],
            )
            self.restart()

    def test_results_give_way_to_the_state_of_other_buses(self):
        self.begin_jobs("a" * 100, settings={"memory_max_bytes": 16 * MIB})
        for job in self.take(G, 100):
            self.settle(G, "ack", [job], result="x" * 60_000)
        self.assertGreater(self.metric("headway_memory_bytes"), 3 * MIB)
        self.call("PUT", "values", {})
        n_values = 0
        while (
            self.ask(
                "POST",
                "values/events",
                event(50_000, f"t{n_values}", retain=True, principal=f"p{n_values}"),
            )[0]
            == 200
        ):
            n_values += 1
        self.assertGreater(n_values * 50_000, 7 * MIB)
        wait_until(lambda: list(self.results().values()).count("expired") > 90, "the eviction")

    def test_a_mistake_acknowledges_nothing(self):
        self.begin_jobs("aa")
        first, second = (job["receipt"] for job in self.take(G, 2))
        for body, cause in (
            ({"receipts": [first], "result": LARGEST + "x"}, "65536"),
            ({"receipts": [first, second], "result": 1}, "one receipt"),
            ({"results": {first: 1, second: LARGEST + "x"}}, "65536"),
            ({"results": {first: 1, "x": 2}}, "not a receipt"),
            ({"results": [1]}, "an object"),
            ({}, "required"),
        ):
            status, answer = self.ask("POST", f"{G}/ack", body)
            self.assertEqual(status, 400, answer)
            self.assertIn(cause, answer["error"])
        self.assertEqual(self.counts(G), {"inFlight": 2})

    def test_the_principal_with_the_most_loses_its_oldest(self):
        self.begin_jobs([], {**QUEUE, "keepBytes": MIB})
        self.call(
            "POST", "b/events", [event(1, principal="quiet"), *[event(1, principal="flood")] * 20]
        )
        for job in self.take(G, 21):
            self.settle(G, "ack", [job], result=LARGEST if job["event"]["id"] > 1 else "kept")
        self.restart()
        self.assertEqual(list(self.results().values()), ["kept", *["expired"] * 17, *[LARGEST] * 3])

    def test_results_on_many_buses_stay_within_the_memory_limit(self):
        self.begin(memory_max_bytes=16 * MIB)
        for number in range(8):
            self.call("PUT", f"b{number}", QUEUE)
            self.call("PUT", f"b{number}/groups/g", {})
            self.call("POST", f"b{number}/events", [event(1)] * 50)
            for job in self.take(f"b{number}/groups/g", 50):
                self.settle(f"b{number}/groups/g", "ack", [job], result=LARGEST)
            self.assertEqual(
                self.call("GET", f"b{number}/jobs?id=50")["jobs"][0]["result"], LARGEST
            )
        wait_until(
            lambda: 4 * MIB < self.metric("headway_memory_bytes") < 8 * MIB,
            "the count of the memory",
        )

    def test_they_move_with_their_bus_and_go_with_their_group(self):
        self.begin_jobs("a", {})
        self.settle(G, "ack", self.take(G), result="a secret")
        self.restart()
        self.call("PATCH", "b", DURABLE)
        self.restart(is_crash=True)
        self.assertEqual(self.results(), {1: "a secret"})
        self.call("DELETE", G)
        wait_until(lambda: b"a secret" not in self.database(), "the deletion")

    def test_progress_lasts_for_one_attempt_and_is_never_written(self):
        self.begin_jobs("a")
        receipt = self.take(G)[0]["receipt"]
        self.call("POST", "b/jobs/retry", {"all": True})
        commits = self.metric("headway_store_commits_total")
        for progress in range(50):
            self.call(
                "POST",
                f"{G}/extend",
                {"receipts": [receipt], "progress": {receipt: {"percent": progress}}},
            )
            self.assertEqual(self.jobs()[0]["progress"], {"percent": progress})
        self.assertLess(self.metric("headway_store_commits_total"), commits + 3)
        self.assertEqual(
            self.ask(
                "POST", f"{G}/extend", {"receipts": [receipt], "progress": {receipt: "x" * 1023}}
            )[0],
            400,
        )
        self.settle(G, "nack", [{"receipt": receipt}], delayMs=DAY_MS)
        self.assertNotIn("progress", self.jobs()[0])


class ReportTest(JobsCase):
    def begin_reports(self, topics, target=DURABLE, **options):
        self.begin_jobs([])
        self.call("PUT", "r", target)
        self.call("PUT", G, {"reportTo": "r", **options})
        self.publish(topics)

    def reports(self, types="job_done,job_failed,job_cancelled"):
        wait_until(lambda: self.call("GET", G)["reportsWaiting"] == 0, "the reports")
        return self.pages(f"r/log?types={types}", "events")

    def test_the_life_of_jobs(self):
        self.begin_reports("abc", attempts=2, retryMs=0)
        job = self.take(G)[0]
        self.call(
            "POST", f"{G}/extend", {"receipts": [job["receipt"]], "progress": {job["receipt"]: 40}}
        )
        self.settle(G, "nack", [job], reason='"first"')
        self.settle(G, "ack", self.take(G, waitMs=20_000), result=[7])
        self.settle(G, "nack", self.take(G), reason="second", retry=False)
        self.cancel(all=True)
        self.reports()
        principal = job["event"]["principal"]
        reports = self.pages("r/log", "events")
        self.assertEqual(
            [each["type"] for each in reports if each["data"].pop("durationMs", None) is not None],
            ["job_retrying", "job_done", "job_failed"],
        )
        self.assertEqual(
            [(each["type"], each["topic"], each["data"]) for each in reports],
            [
                (
                    kind,
                    topic,
                    {
                        "bus": "b",
                        "group": "g",
                        "id": "abc".index(topic) + 1,
                        "principal": principal,
                        "attempts": attempts,
                        **detail,
                    },
                )
                for kind, topic, attempts, detail in (
                    ("job_started", "a", 1, {}),
                    ("job_progress", "a", 1, {"progress": 40}),
                    ("job_retrying", "a", 1, {"reason": "error"}),
                    ("job_started", "a", 2, {}),
                    ("job_done", "a", 2, {"result": [7]}),
                    ("job_started", "b", 1, {}),
                    ("job_failed", "b", 1, {"reason": "error"}),
                    ("job_cancelled", "c", 0, {}),
                )
            ],
        )

    def test_only_the_reasons_of_headwayd_are_reported(self):
        self.begin_reports("a", attempts=2, retryMs=0)
        self.settle(G, "nack", self.take(G), reason="secret", delayMs=DAY_MS)
        self.cancel(all=True)
        self.call("PUT", G, {"attempts": 1, "timeoutMs": 100})
        self.publish("b")
        self.take(G)
        wait_until(lambda: self.states(2) == ["failed"], "the timeout")
        self.assertEqual(
            [(each["type"], each["data"]["reason"]) for each in self.reports()],
            [("job_cancelled", "error"), ("job_failed", "timeout")],
        )

    def test_each_outcome_is_reported_through_crashes_and_only_once_through_stops(self):
        for is_crash in False, True:
            self.begin_reports("a" * 2000, attempts=10, retryMs=0)
            for _ in range(5):
                self.settle(G, "ack", self.take(G, 300, waitMs=20_000, leaseMs=1000))
                self.restart(is_crash)
            wait_until(
                lambda: self.work_off(G) == 0 and self.counts(G) == {"done": 2000}, "all jobs"
            )
            ids = [
                each["data"]["id"] - self.call("GET", "b")["lastEventId"] for each in self.reports()
            ]
            self.assertEqual(sorted(set(ids) if is_crash else ids), list(range(-1999, 1)))
            for bus in "br":
                self.call("DELETE", bus)
            self.assert_clean(self.daemon)

    def test_an_outcome_that_is_not_stored_is_not_reported(self):
        self.begin_reports("a", {})
        jobs = self.take(G)
        self.reports()
        with self.failing_disk():
            self.settle(G, "ack", jobs)
            self.assertFalse(self.call("GET", "b/jobs?id=1&wait=500ms")["finished"])
            self.assertEqual(self.pages("r/log?types=job_done", "events"), [])
        self.assertEqual(len(self.reports()), 1)

    def test_a_full_target_holds_the_group_back_and_loses_nothing(self):
        self.begin_reports("a" * 8000, {**QUEUE, "keepBytes": MIB})
        self.call("PUT", "r/groups/next", {"types": ["job_done"]})

        def is_blocked():
            self.settle(G, "ack", self.take(G, 500))
            return (
                self.call("GET", G)["blocked"] == "reports"
                and self.ask("POST", "r/events", event(500))[0] == 429
            )

        wait_until(is_blocked, "the backpressure")
        self.restart()
        seen = []

        def is_complete():
            self.settle(G, "ack", self.take(G, 1000))
            seen.extend(each["data"]["id"] for each in self.work("r/groups/next"))
            return len(seen) >= 8000

        wait_until(is_complete, "the second stage")
        self.assertEqual(
            (sorted(seen), self.call("GET", G)["reportsDropped"]), (list(range(1, 8001)), 0)
        )

    def test_cancelling_many_jobs_reports_each(self):
        self.begin_reports("ab" * 5000)
        self.assertEqual(self.cancel(topics=["b"]), 5000)
        self.assertEqual(
            [(each["topic"], each["data"]["id"]) for each in self.reports()],
            [("b", n) for n in range(2, 10_001, 2)],
        )

    def test_cancelling_keeps_pace_with_the_rate_limit_of_the_reports(self):
        self.begin_jobs([], settings={"principal_events_per_second": 2000})
        self.call("PUT", "r", DURABLE)
        self.call("PUT", G, {"reportTo": "r"})
        for number in range(12):
            self.call("POST", "b/events", [event(1, principal=f"p{number}")] * 1000)
        self.assertEqual(self.cancel(all=True), 12_000)

    def test_replaced_jobs_wait_while_their_reports_cannot_be_sent(self):
        self.begin_reports([], {**QUEUE, "keepBytes": MIB})
        self.call("PUT", "r/groups/next")
        self.call("DELETE", G)
        self.call("PUT", G, {"reportTo": "r", "newestOnly": True})
        self.publish("a" * 15_000)
        self.assertLess(self.call("GET", G)["reportsWaiting"], 5000)
        self.assertEqual(self.cancel(ids=[14_999]), 1)
        jobs = []
        wait_until(
            lambda: self.work_off("r/groups/next") >= 0 and (jobs.extend(self.take(G)) or jobs),
            "the newest job",
        )
        self.assertEqual(
            ([job["event"]["id"] for job in jobs], self.call("GET", G)["reportsDropped"]),
            ([15_000], 0),
        )

    def test_the_replaced_jobs_of_one_topic_do_not_hold_up_another(self):
        self.begin_reports([], {**QUEUE, "keepBytes": MIB})
        self.call("DELETE", G)
        self.call("PUT", G, {"reportTo": "r", "newestOnly": True})
        # While "r" still accepts reports, "b" can get its turn at once.
        for count in 1000, 100, 10, 1:
            while (status := self.ask("POST", "r/events", [event(1)] * count)[0]) == 200:
                pass
            self.assertEqual(status, 429)
        self.publish("a" * 40_000 + "bb")
        self.assertEqual(self.take(G), [])
        self.call("PATCH", "r", {"storage": "durable", "whenFull": "drop"})
        self.assertEqual([job["event"]["id"] for job in self.take(G, waitMs=20_000)], [40_002])
        self.assertGreater(self.call("GET", G)["waiting"], 10_000)
        self.call("PUT", G, {"reportTo": ""})
        self.assertEqual([job["event"]["id"] for job in self.take(G)], [40_000])

    def test_a_close_goes_on_waiting_when_another_group_is_deleted(self):
        self.begin_jobs([], settings={"principal_events_per_second": 1000})
        self.call("PUT", "r", DURABLE)
        self.call("PUT", G, {"reportTo": "r"})
        for principal in "abc":
            self.call("POST", "b/events", [event(1, principal=principal)] * 1000)
        self.cancel(all=True)
        self.call("PUT", "b/groups/other")
        waiter = self.start_waiting("group=other")
        connection = self.enterContext(contextlib.closing(self.daemon.http()))
        connection.request("DELETE", "/bus/b")
        self.assertGreater(self.call("GET", G)["reportsWaiting"], 1000)
        self.call("DELETE", "b/groups/other")
        self.assertNotIn("jobs", waiter())
        self.assertEqual(connection.getresponse().status, 204)
        self.restart(is_crash=True)
        self.assertEqual(len(self.log("r")), 3000)

    def test_a_deleted_group_sends_its_last_reports(self):
        self.begin_reports("a" * 500)
        self.settle(G, "ack", self.take(G, 500))
        self.call("DELETE", G)
        self.assertEqual(len(self.pages("r/log?types=job_done", "events")), 500)

    def test_reports_have_arrived_when_the_end_of_their_group_is_confirmed(self):
        self.begin(principal_events_per_second=1000)
        for number, path in enumerate(("b", G)):
            with self.subTest(path):
                wait_until(lambda: self.ask("PUT", "b", QUEUE)[0] == 201, "the end of the old bus")
                self.call("PUT", f"r{number}", DURABLE)
                self.call("PUT", G, {"reportTo": f"r{number}"})
                for principal in "abc":
                    self.call("POST", "b/events", [event(1, principal=principal)] * 1000)
                self.cancel(all=True)
                self.assertGreater(self.call("GET", G)["reportsWaiting"], 0)
                self.call("DELETE", path)
                self.restart(is_crash=True)
                self.assertEqual(len({each["id"] for each in self.log(f"r{number}")}), 3000)
                self.ask("DELETE", "b")

    def test_a_close_counts_the_reports_that_a_full_target_refuses(self):
        self.begin_reports("aaa", {**QUEUE, "keepBytes": MIB})
        while (
            self.ask("POST", "r/events", [event(1)] * 100)[0] == 200
            or self.ask("POST", "r/events", event(1))[0] == 200
        ):
            pass
        self.cancel(all=True)
        self.call("DELETE", "b")
        wait_until(lambda: "has dropped 3 reports" in self.daemon.errors(), "the journal")
        self.assertEqual(self.metric("headway_job_reports_dropped_total"), 3)

    def test_reports_are_accepted_although_they_fill_the_quota(self):
        self.begin_jobs("a" * 300, settings={"memory_max_bytes": 16 * MIB})
        self.call("PUT", "r", QUEUE)
        self.call("PUT", G, {"reportTo": "r"})
        jobs = [job["receipt"] for job in self.take(G, 300)]
        wait_until(lambda: self.call("GET", G)["reportsWaiting"] == 0, "the first reports")
        with self.failing_disk():
            for first in range(0, 300, 5):
                self.call(
                    "POST",
                    f"{G}/ack",
                    {"results": {receipt: "x" * 60_000 for receipt in jobs[first : first + 5]}},
                )
        wait_until(lambda: self.call("GET", G)["reportsWaiting"] == 0, "the other reports")
        self.assertEqual(len(self.pages("r/log?types=job_done", "events")), 300)

    def test_the_origin_and_the_attempts_of_a_job_that_is_not_running_as_usual(self):
        self.begin_reports("ab", attempts=1)
        late, cancelled = self.take(G, 2)
        self.cancel(ids=[2])
        self.settle(G, "nack", [cancelled], release=True)
        self.settle(G, "nack", [late])
        self.call("POST", "b/jobs/retry", {"all": True})
        self.restart()
        wait_until(lambda: self.states(1) == ["waiting"], "the scan")
        self.settle(G, "ack", [late])
        reports = self.reports("job_done,job_cancelled")
        self.assertEqual(
            [(each["topic"], each["data"]["attempts"]) for each in reports], [("b", 1), ("a", 0)]
        )

    def test_the_permissions_of_whoever_set_the_option_apply_to_each_report(self):
        self.begin_jobs([], {})
        self.call("PUT", "r", DURABLE)
        token = self.token("reporter", "work,publish * a")
        self.call("PUT", "b/groups/own", {"topics": ["a"], "reportTo": "r"}, token)
        self.call("PUT", "missing", {})
        self.call("PUT", G, {"reportTo": "missing"})
        self.call("DELETE", "missing")
        self.publish("a")
        self.cancel(all=True)
        wait_until(lambda: self.log("r"), "the report")
        self.assertEqual(
            [each["principal"] for each in self.pages("r/log", "events")], ["token:reporter"]
        )
        self.call("DELETE", "/tokens/reporter")
        self.publish("a")
        self.cancel(all=True)
        wait_until(
            lambda: [each["reportsDropped"] for each in self.call("GET", "b/groups")] == [2, 1],
            "the refusals",
        )
        self.assertEqual(
            (self.metric("headway_job_reports_dropped_total"), self.ask("GET", "missing")[0]),
            (3, 404),
        )
        wait_until(lambda: 'there is no bus "missing"' in self.daemon.errors(), "the journal")

    def test_a_new_target_that_is_missing_or_forbidden_is_refused(self):
        self.begin_reports([])
        token = self.token("manager", "manage b")
        for group, target, caller, cause in (
            (G, "later", None, "create it first"),
            ("b/groups/new", "later", None, "create it first"),
            ("b/groups/new", "r", token, "may not publish"),
        ):
            status, answer = self.ask("PUT", group, {"reportTo": target}, caller)
            self.assertEqual(status, 400, answer)
            self.assertIn(cause, answer["error"])
        self.assertEqual([group["reportTo"] for group in self.call("GET", "b/groups")], ["r"])
        self.call("DELETE", "r")
        self.call("PUT", G, {"reportTo": "r"})

    def test_a_cycle_is_refused(self):
        self.begin_reports("")
        self.call("PUT", "s", {})
        self.call("PUT", "r/groups/g", {"reportTo": "s"})
        for target in "b", "s", "not a name", "headway":
            self.assertEqual(self.ask("PUT", "s/groups/g", {"reportTo": target})[0], 400, target)
        self.call("PUT", G, {"reportTo": ""})
        self.call("PUT", "s/groups/g", {"reportTo": "b"})


if __name__ == "__main__":
    main()
