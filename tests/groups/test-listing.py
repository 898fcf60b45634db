#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What a list of jobs or scheduled events offers a console: stacks, the newest first, postponed
jobs apart, and positions.
"""
import json
import random
import shutil
import signal
import time

from jobs_case import G, JobsCase
from limits_case import DAY_MS, DURABLE, QUEUE, event
from daemon_harness import main, wait_until

STACK = "Traceback (most recent call last):\n\tFile \"app.py\", line 3, in pick_codec\nKeyError: 'códec'"
STATES = "waiting", "running", "retrying", "done", "failed", "cancelled", "unknown"


class StackTest(JobsCase):
    def test_it_is_kept_until_the_next_attempt(self):
        self.begin_jobs("aaa")
        self.settle(G, "nack", self.take(G), retry=False, reason="KeyError", stack=STACK)
        self.settle(G, "nack", self.take(G), delayMs=DAY_MS, stack=STACK)
        self.settle(G, "nack", self.take(G), delayMs=DAY_MS, release=True, stack=STACK)
        for _ in range(2):
            self.assertEqual(
                [(job.get("reason"), job.get("stack")) for job in self.jobs()],
                [("KeyError", STACK), (None, STACK), (None, None)],
            )
            self.crash_after_commit()
        self.call("POST", "b/jobs/retry", {"ids": [1]})
        jobs = self.take(G, waitMs=20_000)
        self.assertNotIn("stack", self.jobs("id=1")[0])
        self.settle(G, "nack", jobs, retry=False, reason="again")
        self.assertNotIn("stack", self.jobs("id=1")[0])

    def test_a_long_one_keeps_its_start_and_its_end(self):
        self.begin_jobs("aa")
        for stack in "é" * 2048, "start" + "é" * 2048 + "end":
            self.settle(G, "nack", self.take(G), retry=False, stack=stack)
        whole, cut = (job["stack"] for job in self.jobs())
        self.assertEqual(whole, "é" * 2048)
        self.assertRegex(cut, r"^starté+ \[…\] é+end$")
        self.assertLessEqual(len(cut.encode()), 4096)

    def test_reports_and_a_caller_who_only_tracks_do_not_get_it(self):
        self.begin_jobs("")
        self.call("PUT", "reports", DURABLE)
        self.call("PUT", G, {"reportTo": "reports"})
        token = self.token("app", "publish,track b")
        self.call("POST", "b/events", event(1), token)
        self.settle(G, "nack", self.take(G), retry=False, reason="KeyError", stack=STACK)
        self.assertEqual(
            [
                (job["reason"], "stack" in job)
                for job in self.jobs("id=1", token) + self.jobs("id=1")
            ],
            [("KeyError", False), ("KeyError", True)],
        )
        wait_until(
            lambda: "job_failed" in json.dumps(self.pages("reports/log", "events")), "the report"
        )
        self.assertNotRegex(json.dumps(self.pages("reports/log", "events")), "KeyError|pick_codec")

    def test_stacks_leave_half_of_the_room_to_reasons(self):
        self.begin_jobs("a" * 100, bus={**QUEUE, "keepBytes": 2**20})
        self.settle(G, "nack", self.take(G, 100), retry=False, reason="r" * 1000, stack="s" * 4000)
        jobs = self.jobs()
        self.assertEqual({job["reason"] for job in jobs}, {"r" * 1000})
        self.assertEqual([job["stack"] for job in jobs], ["s" * 4000] * 26 + ["[…]"] * 74)
        self.cancel(states=["failed"])
        self.publish("a")
        self.settle(G, "nack", self.take(G), retry=False, stack=STACK)
        self.assertEqual(self.jobs()[0]["stack"], STACK)


class OrderTest(JobsCase):
    def names(self, query):
        return [(job["id"], job["group"], job["state"]) for job in self.jobs(query)]

    def assert_mirrored(self, query):
        expected = sorted(self.names(query), key=lambda job: -job[0])
        self.assertEqual(
            self.names(f"{query}&order=newest&limit={len(expected) // 5 + 1}"), expected, query
        )
        return len(expected)

    def test_it_has_the_same_jobs_as_the_default_order(self):
        choices = random.Random(1)
        self.begin_jobs("", bus={**QUEUE, "ringSize": 8}, by="topic")
        self.call("PUT", "b/groups/h", {"topics": ["a"]})
        self.publish([choices.choice("aaab") for _ in range(700)], size=600)
        for group in G, "b/groups/h":
            jobs = self.take(group, 200, leaseMs=600_000)
            choices.shuffle(jobs)
            self.settle(group, "ack", jobs[:120])
            self.settle(group, "nack", jobs[120:150], retry=False)
            self.settle(group, "nack", jobs[150:170], delayMs=DAY_MS)
        self.cancel(ids=[1, 640, 690])
        for _ in range(2):
            for states in *STATES[:-1], ",".join(STATES), "failed,done":
                for more in "", "&group=h", "&topic=b":
                    self.assertTrue(self.assert_mirrored(f"state={states}{more}") or more)
            self.crash_after_commit()
        self.assertEqual(
            [
                job["id"]
                for job in self.call("GET", "b/jobs?order=newest&group=g&after=3")["jobs"]
                if job["id"] >= 3
            ],
            [],
        )
        self.assertEqual(
            self.call("GET", "b/jobs?order=newest&limit=1&after=9999")["jobs"][0]["id"], 700
        )

    def test_a_bus_without_a_group(self):
        self.begin()
        self.call("PUT", "b", QUEUE)
        self.assertEqual(self.jobs("order=newest"), [])
        self.publish("abc")
        self.assertEqual(self.assert_mirrored("state=waiting"), 3)

    def test_one_request_passes_a_long_backlog(self):
        self.begin_jobs("a" * 3 + "b" * 30_000 + "c", by="topic")
        self.settle(G, "ack", self.take(G, 3))
        page = self.call("GET", "b/jobs?order=newest&state=done")
        self.assertEqual(
            ([job["id"] for job in page["jobs"]], page["more"]), ([30_004, 4, 1], False)
        )

    def test_it_does_so_beside_an_idle_group_after_a_restart(self):
        self.begin_jobs("a" * 30_000)
        self.call("PUT", "b/groups/idle", {"topics": ["other"]})
        self.settle(G, "ack", self.take(G, 2))
        self.crash_after_commit()
        page = self.call("GET", "b/jobs?order=newest&state=done")
        self.assertEqual(([job["id"] for job in page["jobs"]], page["more"]), ([2, 1], False))

    def test_it_crosses_the_gap_of_a_restore(self):
        self.begin_jobs("a" * 40, bus={**QUEUE, "ringSize": 1})
        self.work_off(G)
        self.daemon.stop(signal.SIGTERM)
        shutil.copytree(f"{self.folder}/state", f"{self.folder}/saved")
        shutil.rmtree(f"{self.folder}/state")
        shutil.move(f"{self.folder}/saved", f"{self.folder}/state")
        self.start_daemon()
        self.publish("aaa")
        self.work_off(G)
        self.assertGreater(self.call("GET", "b")["lastEventId"], 10**12)
        self.assertEqual(self.assert_mirrored("state=done,unknown&topic=a"), 43)

    def test_what_it_cannot_be_combined_with(self):
        self.begin_jobs("a")
        for query in (
            "order=newest&id=1",
            "order=newest&wait=1",
            "order=latest",
            "postponed=1",
            "state=retrying,failed&postponed=0",
        ):
            self.assertEqual(self.ask("GET", f"b/jobs?{query}")[1]["code"], "invalid_option", query)

    def test_postponed_jobs_can_be_selected_or_left_out(self):
        self.begin_jobs("aaaa")
        for is_postponed in True, False, True:
            self.settle(G, "nack", self.take(G), delayMs=DAY_MS, release=is_postponed)
        self.assertEqual(
            [
                [job["id"] for job in self.jobs(f"state=retrying{more}")]
                for more in ("", "&postponed=1", "&postponed=0")
            ],
            [[1, 2, 3], [1, 3], [2]],
        )
        self.assertEqual(
            self.call("POST", "b/jobs/retry", {"states": ["retrying"], "postponed": False})[
                "count"
            ],
            1,
        )
        self.assertEqual(self.cancel(states=["retrying"], postponed=True), 2)
        self.assertEqual(self.states(1, 2, 3, 4), ["cancelled", "waiting", "cancelled", "waiting"])


class PositionTest(JobsCase):
    def scheduled(self):
        return self.pages("b/scheduled", "events")

    def unschedule(self, query, token=None):
        return self.call("DELETE", f"b/scheduled?{query}", token=token)["count"]

    def test_it_names_one_event_also_after_a_restart(self):
        self.begin_jobs("")
        due = int(time.time() * 1000) + DAY_MS
        for topic in "abc":
            self.call("POST", "b/events", event(1, topic, at=due))
        position = self.scheduled()[1]["position"]
        self.restart(is_crash=True)
        self.assertEqual(
            self.unschedule(f"position={position}", self.token("other", "publish b")), 0
        )
        self.assertEqual([self.unschedule(f"position={position}") for _ in range(2)], [1, 0])
        self.restart(is_crash=True)
        self.assertEqual([each["event"]["topic"] for each in self.scheduled()], ["a", "c"])
        for query in (
            "position=",
            "position=7",
            f"position={position}&all=1",
            f"position={position}&owner=token:web",
        ):
            self.assertEqual(self.ask("DELETE", f"b/scheduled?{query}")[0], 400, query)

    def test_it_does_not_name_a_later_event_with_the_same_number_and_key(self):
        self.begin_jobs("")
        self.call("POST", "b/events", event(1, delayMs=DAY_MS, key="k"))
        position = self.scheduled()[0]["position"]
        self.unschedule("key=k")
        self.restart()
        self.call("POST", "b/events", event(1, delayMs=2 * DAY_MS, key="k"))
        self.assertEqual(self.unschedule(f"position={position}&key=k"), 0)

    def test_with_its_key_it_finds_an_event_that_has_recurred_and_spares_that_of_another_owner(
        self,
    ):
        self.begin_jobs("")
        self.call("POST", "b/events", event(1, "mine", everyMs=1000, key="k"))
        self.call(
            "POST",
            "b/events",
            event(1, "theirs", delayMs=DAY_MS, key="k"),
            self.token("other", "publish b"),
        )
        position = self.scheduled()[0]["position"]
        wait_until(
            lambda: self.scheduled()[0]["position"] != position and len(self.scheduled()) == 2,
            "the recurrence",
        )
        self.assertEqual(self.unschedule(f"position={position}&key=k"), 1)
        self.assertEqual([each["event"]["topic"] for each in self.scheduled()], ["theirs"])


if __name__ == "__main__":
    main()
