#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Listing, awaiting, cancelling and retrying jobs in a real headwayd."""
import contextlib
import os
import random
import select
import signal
import time

from jobs_case import G, JobsCase
from limits_case import DAY_MS, DURABLE, MIB, QUEUE, event
from daemon_harness import main, wait_until
from support import SEED


class ListTest(JobsCase):
    def test_each_state_with_its_details_over_a_restart(self):
        self.begin_jobs("aaaaaa")
        done, failed, retrying, _ = self.take(G, 4, worker="w")
        self.settle(G, "ack", [done])
        self.settle(G, "nack", [failed], retry=False, reason="bad")
        self.settle(G, "nack", [retrying], delayMs=DAY_MS)
        self.cancel(ids=[6])
        self.assertEqual(
            [set(job) - {"id", "group", "state", "event"} for job in self.jobs()],
            [
                {"attempts", "reason", "finishedAt", "history"},
                {"attempts", "retryAt", "history"},
                {"attempts", "worker", "startedAt"},
                set(),
            ],
        )
        self.restart(is_crash=True)
        self.assertEqual(
            self.states(*range(1, 7)),
            ["done", "failed", "retrying", "running", "waiting", "cancelled"],
        )
        self.assertEqual(
            [job["id"] for job in self.jobs("state=done,cancelled&state=running")], [1, 4, 6]
        )
        self.assertEqual(self.call("POST", "b/jobs/retry", {"all": True}), {"count": 2})
        self.assertEqual(self.states(2, 3), ["waiting"] * 2)

    def test_pages_of_several_groups(self):
        self.begin_jobs("abab")
        self.call("PUT", "b/groups/h", {"topics": ["b"]})
        for limit in (1, 2, 1000):
            self.assertEqual(
                [f"{job['id']}{job['group']}" for job in self.jobs(f"limit={limit}")],
                "1g 2g 2h 3g 4g 4h".split(),
            )
        self.assertEqual([job["id"] for job in self.jobs("topic=a")], [1, 3])
        self.assertEqual([job["id"] for job in self.jobs("group=h&id=1&id=2")], [2])

    def test_a_rare_job_comes_after_empty_pages(self):
        self.begin_jobs(["a"] * 30_000 + ["b.c"])
        page = self.call("GET", "b/jobs?topic=b.*")
        self.assertEqual((page["jobs"], page["more"]), ([], True))
        self.assertEqual([job["id"] for job in self.jobs("topic=b.*")], [30_001])

    def test_lost_and_forgotten_jobs_are_never_done(self):
        self.begin_jobs("a", {"ringSize": 10, "ringMaxBytes": 16_384})
        self.work_off(G)
        self.publish("a" * 200, 100)
        self.assertEqual(self.states(1), ["done"])
        self.call("POST", "b/purge", {})
        self.assertEqual(set(self.states(*range(1, 202))), {"unknown", "waiting"})
        self.assertEqual(self.states(*range(2, 202)).count("unknown"), self.counts(G)["lost"])

    def test_mistakes_and_permissions(self):
        self.begin_jobs("a")
        for path, status in (
            ("id=2", 404),
            ("id=x", 400),
            ("state=", 400),
            ("group=h", 404),
            ("wait=61", 400),
            ("wait=1&topic=a", 400),
        ):
            self.assertEqual(self.ask("GET", f"b/jobs?{path}")[0], status, path)
        for body in {}, {"group": "g"}, {"ids": []}, {"topics": []}, {"all": True, "ids": [1]}:
            self.assertEqual(self.ask("POST", "b/jobs/cancel", body)[0], 400, body)
        for rights, statuses in ("publish b", (403, 403)), ("work b", (200, 403)):
            token = self.token(rights.split()[0], rights)
            self.assertEqual(
                (
                    self.ask("GET", "b/jobs", None, token)[0],
                    self.ask("POST", "b/jobs/cancel", {"all": True}, token)[0],
                ),
                statuses,
            )
        self.assertEqual(
            self.call("GET", "b/jobs?id=1", token=self.token("narrow", "work b other"))["jobs"], []
        )


class CancelTest(JobsCase):
    def test_a_topic_in_the_middle_of_a_queue_stays_cancelled_after_a_crash(self):
        self.begin_jobs("abb" * 5000)
        self.assertEqual(self.cancel(topics=["b"]), 10_000)
        self.restart(is_crash=True)
        self.assertEqual([each["id"] for each in self.work(G)], list(range(1, 15_000, 3)))
        self.assert_counts(G, done=5000, cancelled=10_000)

    def test_a_topic_of_300_000_jobs_stays_cancelled_after_a_crash(self):
        self.begin_jobs("a" + "b" * 300_000, {**QUEUE, "keepBytes": 128 * 2**20})
        self.assertEqual(self.cancel(topics=["b"]), 300_000)
        self.restart(is_crash=True)
        # On a slow machine, reading this backlog takes longer than a take waits for it.
        jobs = wait_until(
            lambda: self.ask("POST", f"{G}/take", {"max": 1024, "waitMs": 0})[1].get("jobs"),
            "the job",
        )
        self.assertEqual([job["event"]["id"] for job in jobs], [1])
        self.settle(G, "ack", jobs)
        self.assertEqual(self.take(G), [])
        self.assert_counts(G, done=1, cancelled=300_000)

    def test_marks_go_with_their_events_although_an_old_job_waits(self):
        self.begin_jobs("a" + "b" * 3000)
        self.cancel(topics=["b"])
        self.call("PATCH", "b", {"keepSeconds": 1})
        wait_until(lambda: self.call("GET", "b")["storeBytes"] == 0, "retention")
        wait_until(lambda: self.states(1500) == ["unknown"], "the end of the marks")
        self.restart(is_crash=True)
        self.assertEqual([each["id"] for each in self.work(G)], [1])

    def test_a_running_job_ends_with_its_attempt(self):
        self.begin_jobs("aaaa", ordered=False, maxRunning=3)
        acked, nacked, released = self.take(G, 3)
        self.assertEqual(self.cancel(states=["running"]), 3)
        self.restart(is_crash=True)
        receipts = [job["receipt"] for job in (acked, nacked, released)]
        self.assertEqual(
            self.call("POST", f"{G}/extend", {"receipts": receipts}),
            {"expired": [], "cancelled": receipts},
        )
        self.assertEqual(
            ([job["cancelling"] for job in self.jobs("state=running")], self.take(G)),
            ([True] * 3, []),
        )
        self.settle(G, "nack", [nacked], retry=False)
        self.settle(G, "nack", [released], release=True)
        self.settle(G, "ack", [acked, nacked])
        self.assertEqual(self.states(1, 2, 3), ["done", "cancelled", "cancelled"])

    def test_dead_letters_only_by_id_or_state(self):
        self.begin_jobs("aa", attempts=1)
        self.work_off(G, "nack")
        self.assertEqual(
            [self.cancel(all=True), self.cancel(ids=[1]), self.cancel(states=["failed"])], [0, 1, 1]
        )
        self.assertEqual((self.states(1, 2), self.counts(G)), (["cancelled"] * 2, {"cancelled": 2}))

    def test_a_failed_commit_says_that_the_outcome_is_unknown(self):
        self.begin_jobs("a")
        with self.failing_disk():
            status, answer = self.ask("POST", "b/jobs/cancel", {"all": True})
        self.assertEqual(status, 503)
        self.assertIn(
            "no job is changed" if self.states(1) == ["waiting"] else "outcome is unknown",
            answer["error"],
        )

    def test_only_the_newest_job_of_a_topic_runs(self):
        self.begin_jobs("ab", newestOnly=True)
        running, retrying = self.take(G, 2)
        self.settle(G, "nack", [retrying], delayMs=DAY_MS)
        self.publish("aab")
        self.settle(G, "nack", [running])
        self.restart()
        self.assertEqual(self.states(1, 2, 3, 4, 5), ["cancelled"] * 3 + ["waiting"] * 2)
        self.assertEqual(
            self.ask("PUT", "b/groups/h", {"newestOnly": True, "by": "principal"})[0], 400
        )

    def test_states_are_true_after_any_mix(self):
        for number, bus in enumerate(({**DURABLE, "keepBytes": MIB}, QUEUE, {"ringSize": 300})):
            self.check_mix(random.Random(SEED + number), bus)
            self.call("DELETE", "b")
            self.assert_clean(self.daemon)

    def check_mix(self, choose, bus):
        self.begin_jobs("a", bus, attempts=2, retryMs=0)
        first = last = self.call("GET", "b")["lastEventId"]
        acked, cancelled = set(), set()
        for step in range(60):
            self.publish([choose.choice("abc") for _ in range(30)], 2000)
            last += 30
            jobs = self.take(G, choose.randint(1, 20), waitMs=5000)
            self.assertFalse(cancelled & {job["event"]["id"] for job in jobs})
            ids = choose.sample(range(max(first, last - 300), last + 1), 15)
            self.cancel(ids=ids)
            cancelled.update(ids)
            self.settle(G, "ack", jobs[::2])
            self.settle(G, "nack", jobs[1::2])
            acked.update(job["event"]["id"] for job in jobs[::2])
            if step % 20 == 10:
                self.restart()
        self.assertEqual(sum(self.counts(G).values()), last + 1 - first)
        for job in self.jobs("state=done,cancelled"):
            self.assertIn(job["id"], acked if job["state"] == "done" else cancelled - acked)


class WaitTest(JobsCase):
    def test_many_callers_each_get_their_own_job(self):
        self.begin_jobs("a" * 1000)
        answers = [self.start_waiting(f"id={number}") for number in range(1, 1001)]
        self.assertFalse(self.call("GET", "b/jobs?id=1&wait=300ms")["finished"])
        self.cancel(ids=[1000])
        self.work_off(G)
        for number, answer in enumerate(answers, 1):
            page = answer()
            self.assertEqual(
                (page["finished"], [(job["id"], job["state"]) for job in page["jobs"]]),
                (True, [(number, "done" if number < 1000 else "cancelled")]),
            )

    def test_a_waiting_caller_gets_the_outcome_of_a_job_whose_event_is_gone(self):
        self.begin_jobs("a", {**QUEUE, "keepSeconds": 1})
        answer = self.start_waiting("id=1")
        wait_until(lambda: self.call("GET", "b")["storeBytes"] == 0, "retention")
        self.work_off(G)
        self.assertEqual([job["state"] for job in answer()["jobs"]], ["done"])
        wait_until(lambda: self.states(1) == ["unknown"], "the end of keep-seconds")

    def test_one_token_gets_half_of_the_places(self):
        self.begin_jobs("a" * 1024)
        token, query = self.token("t", "work b"), "&".join(
            f"id={number}" for number in range(1, 1025)
        )
        answers = [self.start_waiting(query, token) for _ in range(130)]
        wait_until(
            lambda: self.ask("GET", f"b/jobs?wait=1ms&{query}", token=token)[1].get("code")
            == "busy",
            "the quota",
        )
        self.assertFalse(self.call("GET", f"b/jobs?wait=1ms&{query}")["finished"])
        self.call("DELETE", G)
        self.assertEqual({answer()["code"] for answer in answers}, {"no_such_group", "busy"})

    def test_a_long_search_takes_turns_with_other_requests(self):
        self.begin_jobs([], {**QUEUE, "keepBytes": 128 * MIB})
        token = self.token("t", "work b")
        self.publish("a" * 60_000, 500)
        searches = [self.enterContext(contextlib.closing(self.daemon.http())) for _ in range(10)]
        for search in searches:
            search.request(
                "GET", "/bus/b/jobs?topic=none.*", headers={"Authorization": f"Bearer {token}"}
            )
        self.assertEqual(self.states(30_000), ["waiting"])
        self.assertEqual(select.select([search.sock for search in searches], [], [], 0)[0], [])

    def test_unread_answers_count_against_their_caller_alone(self):
        self.begin_jobs([])
        self.publish("a" * 10, 100_000)
        token, other = self.token("t", "work b"), self.token("other", "work b")
        answers = [self.start_waiting("state=done", token) for _ in range(150)]
        self.work_off(G)
        wait_until(lambda: self.ask("GET", "b/jobs?state=done", token=token)[0] == 503, "the quota")
        self.assertEqual(len(self.jobs("state=done", other)), 10)
        self.assertEqual({answer().get("code") for answer in answers}, {None, "unavailable"})
        self.assertEqual(len(self.jobs("state=done", token)), 10)

    def test_a_stop_does_not_speak_of_unpublished_events(self):
        self.begin_jobs("a")
        answer = self.start_waiting("id=1")
        self.assertEqual(self.states(1), ["waiting"])
        self.restart()
        self.assertEqual(answer()["error"], "headwayd is stopping")

    def test_a_whole_group_and_its_deletion(self):
        self.begin_jobs("aa", attempts=1)
        answer = self.start_waiting("group=g")
        self.work_off(G, "nack")
        self.assertTrue(answer()["finished"])
        self.publish("a")
        answer = self.start_waiting("id=3&group=g")
        self.call("DELETE", G)
        self.assertEqual(answer()["code"], "no_such_group")
        page = self.call("GET", "b/jobs?id=3")
        self.assertEqual(
            (page["finished"], page["jobs"][0]["group"], page["jobs"][0]["state"]),
            (False, None, "waiting"),
        )


class TrackTest(JobsCase):
    """The jobs 1 and 4 are the token's to see.

    It has published 3 too, but may not track that topic.
    """

    def begin_tracking(self, bus=QUEUE):
        self.settings = self.config("[access]\nsecrets = token:mine publish b secret\n")
        self.start_daemon()
        self.call("PUT", "b", bus)
        self.call("PUT", G, {"attempts": 1})
        self.mine, other = self.token("mine", "publish,track b own.*"), self.token(
            "other", "publish,track b"
        )
        self.call("POST", "b/events", event(1, "own.a"), self.mine)
        self.call("POST", "b/events", event(1, "own.a"), other)
        self.call("POST", "b/events", event(1, "secret"), self.mine)
        self.call("POST", "b/events", event(1, "own.b"), self.mine)

    def ids(self, query=""):
        return [job["id"] for job in self.jobs(query, self.mine)]

    def test_it_sees_only_its_own_jobs_and_no_worker(self):
        self.begin_tracking()
        self.take(G, 4, worker="w")
        for query in (
            "",
            "id=1&id=2&id=3&id=4&id=99",
            "group=g&state=running,done,unknown",
            "topic=own.*&topic=secret",
        ):
            self.assertEqual(self.ids(query), [1, 4], query)
        self.assertEqual(
            (self.ids("principal=token:other"), self.call("GET", "b/groups", token=self.mine)),
            ([], []),
        )
        self.assertEqual(["worker" in job for job in self.jobs("", self.mine)], [False] * 2)
        self.assertTrue(
            self.call("GET", "b/jobs?id=2&id=3&id=99&wait=60", token=self.mine)["finished"]
        )
        for path, body in (G, None), ("b/jobs/retry", {"all": True}), (f"{G}/failed", None):
            self.assertEqual(
                self.ask("POST" if body else "GET", path, body, self.mine)[0], 403, path
            )

    def test_it_cancels_only_its_own_unfinished_jobs(self):
        self.begin_tracking()
        self.settle(G, "nack", self.take(G))
        self.assertEqual(
            self.call("POST", "b/jobs/cancel", {"ids": [1, 2, 3, 4]}, self.mine), {"count": 1}
        )
        self.assertEqual(self.states(1, 2, 3, 4), ["failed", "waiting", "waiting", "cancelled"])

    def test_waiting_for_all_ends_with_its_own_jobs(self):
        self.begin_tracking()
        jobs = {job["event"]["id"]: job for job in self.take(G, 4)}
        answer = self.start_waiting("state=done", self.mine)
        self.settle(G, "ack", [jobs[1]], result=1)
        self.assertFalse(self.call("GET", "b/jobs?wait=300ms", token=self.mine)["finished"])
        self.settle(G, "ack", [jobs[4]])
        page = answer()
        self.assertEqual((page["finished"], [job["id"] for job in page["jobs"]]), (True, [1, 4]))

    def test_results_stay_with_their_principal_when_the_events_are_gone(self):
        self.begin_tracking()
        self.call("POST", "b/purge", {})
        self.call("POST", f"{G}/ack", {"results": {job["receipt"]: 0 for job in self.take(G, 4)}})
        wait_until(lambda: self.call("GET", "b")["storeBytes"] == 0, "the deletion")
        self.restart()
        self.assertEqual(
            (self.ids("id=1&id=2&id=3&id=4"), self.ids("state=done")), ([1, 4], [1, 4])
        )

    def test_a_later_token_of_the_same_name_gets_no_jobs_but_a_renewed_one_does(self):
        self.begin_tracking()
        self.call("POST", "b/purge", {})
        self.settle(G, "ack", self.take(G), result=1)
        self.mine = self.call("POST", "/tokens/mine/renew")["token"]
        wait_until(lambda: "event" not in self.jobs("id=1")[0], "the deletion")
        self.restart()
        self.assertEqual(self.ids("id=1&id=4"), [1, 4])
        self.call("DELETE", "/tokens/mine")
        self.mine = self.token("mine", "publish,track b own.*")
        self.call("POST", "b/events", event(1, "own.c"), self.mine)
        self.assertEqual(
            (
                self.ids("id=1&id=4&id=5"),
                self.call("POST", "b/jobs/cancel", {"all": True}, self.mine),
            ),
            ([5], {"count": 1}),
        )

    def test_a_revoked_token_stops_waiting_also_without_a_group(self):
        self.begin_tracking()
        self.call("DELETE", G)
        self.assertEqual(self.ids("id=1&id=2"), [1])
        answer = self.start_waiting("id=1", self.mine)
        self.assertFalse(self.call("GET", "b/jobs", token=self.mine)["finished"])
        self.call("DELETE", "/tokens/mine")
        self.assertNotIn("jobs", answer())


class ClockTest(JobsCase):
    def test_a_frozen_headwayd_reads_an_acknowledgment_before_it_ends_the_attempt(self):
        self.begin_jobs("a", timeoutMs=1000, attempts=1)
        jobs = self.take(G)
        os.kill(self.daemon.pid, signal.SIGSTOP)
        time.sleep(1.3)
        os.kill(self.daemon.pid, signal.SIGCONT)
        self.settle(G, "ack", jobs)
        self.assertEqual(
            (self.counts(G), self.metric("headway_jobs_failed_total")), ({"done": 1}, 0)
        )


class SharingTest(JobsCase):
    def test_shared_queues_are_reported_and_end_with_their_unfinished_jobs(self):
        self.begin_jobs(
            [f"t{number}" for number in range(20_000)],
            settings={"memory_max_bytes": 16 * MIB},
            by="topic",
        )
        self.assertGreater(self.call("GET", G)["sharedQueues"], 0)
        wait_until(lambda: "topics share lanes" in self.daemon.errors(), "the journal")
        self.assertEqual(self.work_off(G, "nack", retry=False), 20_000)
        wait_until(lambda: self.call("GET", G)["sharedQueues"] == 0, "queues of their own")
        self.assertEqual(self.call("POST", "b/jobs/retry", {"all": True})["count"], 20_000)
        self.assertEqual(self.work_off(G), 20_000)

    def test_a_dead_letter_that_has_outlived_its_queue_runs_only_once_more(self):
        self.begin_jobs("aab", by="topic", ordered=True)
        _, failing = self.take(G, 2)
        self.settle(G, "nack", [failing], retry=False)
        self.restart()
        self.assertEqual(self.call("POST", "b/jobs/retry", {"all": True})["count"], 1)
        self.settle(G, "ack", self.take(G))
        self.restart()
        self.assertEqual(self.states(1, 2, 3), ["running", "waiting", "done"])


if __name__ == "__main__":
    main()
