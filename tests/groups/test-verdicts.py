#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What headwayd says when a wait or a drain is over, and how a worker joins its group."""
import contextlib
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

from daemon_harness import ask, main, wait_until
from jobs_case import G, JobsCase
from limits_case import DURABLE, MIB, QUEUE, event

DISCARD = f"{G}/failed/discard"


class VerdictCase(JobsCase):
    def wait(self, token=None, **query):
        return self.call(
            "GET", f"b/jobs?{urllib.parse.urlencode({'wait': '0', **query})}", None, token
        )

    def begin_wait(self, token=None, **query):
        """Returns a function that waits on from here, and returns the last answer."""
        baseline = self.wait(token, **query)["baseline"]
        return lambda: self.wait(token, **query, wait="20", baseline=baseline)

    def verdict(self, token=None, **query):
        return self.wait(token, **query, wait="20")["verdict"]

    def drain(self, token=None, **members):
        return self.call("POST", f"{G}/take", {"untilEmpty": True, **members}, token)


class WaitTest(VerdictCase):
    def test_an_empty_bus_is_done(self):
        self.begin()
        self.call("PUT", "b", QUEUE)
        self.assertEqual(self.verdict(), "done")

    def test_only_the_last_answer_of_a_wait_for_groups_has_a_verdict(self):
        self.begin_jobs(["t"])
        self.assertNotIn("verdict", self.wait())
        self.work_off(G)
        self.assertEqual(self.wait()["verdict"], "done")
        self.assertFalse({"verdict", "baseline"} & set(self.wait(id=1)))
        self.assertNotIn("verdict", self.call("POST", f"{G}/take", {"waitMs": 0}))

    def test_a_cancellation_counts_across_a_crash(self):
        self.begin_jobs(["t", "t"])
        self.cancel(ids=[1])
        earlier = self.begin_wait()
        self.restart(is_crash=True)
        self.cancel(ids=[2])
        later = self.begin_wait()
        self.restart(is_crash=True)
        self.assertEqual((earlier()["verdict"], later()["verdict"]), ("cancelled", "done"))

    def test_a_running_job_counts_by_the_time_of_the_request_to_cancel_it(self):
        self.begin_jobs(["t", "t"])
        first, second = self.take(G, 2)
        earlier = self.begin_wait()
        self.cancel(ids=[1])
        later = self.begin_wait()
        self.cancel(ids=[2])
        self.settle(G, "nack", [first])
        self.settle(G, "ack", [second])
        self.assertEqual((earlier()["verdict"], later()["verdict"]), ("cancelled", "done"))

    def test_a_group_or_a_bus_that_was_replaced_between_two_requests(self):
        self.begin_jobs(["t"])
        finish = self.begin_wait()
        baseline = self.call("POST", f"{G}/join", {})["baseline"]
        self.call("DELETE", G)
        self.call("PUT", G, {"from": "now"})
        for answer in finish(), self.drain(baseline=baseline):
            self.assertEqual((answer["verdict"], answer["groupReplaced"]), ("replaced", True))
        self.call("DELETE", "b")
        self.call("POST", f"{G}/join", {})
        for answer in finish(), self.drain(baseline=baseline):
            self.assertEqual((answer["verdict"], answer.get("groupReplaced")), ("replaced", None))

    def test_a_wait_includes_a_group_that_is_created_meanwhile(self):
        self.begin_jobs(["t"])
        job = self.take(G)
        finish = self.start_waiting("")
        self.call("PUT", "b/groups/second", {})
        self.settle(G, "ack", job)
        self.settle("b/groups/second", "nack", self.take("b/groups/second"), retry=False)
        self.assertIn(finish().get("verdict"), (None, "failed"))

    def test_it_notices_the_deletion_of_a_group_that_is_newer_than_itself(self):
        self.begin_jobs(["t"])
        baseline = self.wait()["baseline"]
        self.call("PUT", "b/groups/second", {})
        baseline = self.wait(baseline=baseline)["baseline"]
        self.call("DELETE", "b/groups/second")
        self.work_off(G)
        self.assertEqual(self.verdict(baseline=baseline), "replaced")

    def test_a_caller_that_may_see_no_group_is_refused(self):
        self.begin_jobs(["mine"])
        self.assertEqual(
            self.ask("GET", "b/jobs?wait=0", None, self.token("w", "work b mine"))[0], 403
        )

    def test_a_wrong_baseline_is_refused(self):
        self.begin_jobs(["t"])
        for text in "x", "0" * 39, "0" * 48, "g" * 40, "0" * 7000:
            for query in "wait=0", "wait=0&id=1", "limit=1":
                self.assertEqual(self.ask("GET", f"b/jobs?{query}&baseline={text}")[0], 400, query)
            for until_empty in True, False:
                body = {"untilEmpty": until_empty, "baseline": text}
                self.assertEqual(self.ask("POST", f"{G}/take", body)[0], 400, until_empty)

    def test_a_discarded_job_counts_as_cancelled(self):
        self.begin_jobs(["t", "t"])
        self.settle(G, "nack", self.take(G), retry=False)
        self.work_off(G)
        self.assertEqual(self.wait()["failed"], 1)
        self.call("POST", DISCARD, {"all": True})
        self.assertEqual(self.metric("headway_jobs_done_total"), 1)
        self.assert_counts(G, done=1, cancelled=1)
        self.restart()
        self.assert_counts(G, done=1, cancelled=1)


class TrackTest(VerdictCase):
    def setUp(self):
        super().setUp()
        self.begin()
        self.call("PUT", "b", QUEUE)
        self.own = self.token("own", "publish,track b")

    def publish_own(self, topic="own"):
        return self.call("POST", "b/events", event(1, topic), self.own)["id"]

    def test_the_jobs_of_others_do_not_count(self):
        self.call("PUT", G, {})
        self.publish(["secret"] * 3)
        finish = self.begin_wait(self.own)
        self.settle(G, "nack", self.take(G), retry=False)
        self.cancel(ids=[2])
        answer = finish()
        self.assertEqual((answer["verdict"], answer.get("failed")), ("done", None))

    def test_its_own_jobs_count(self):
        self.call("PUT", G, {})
        self.publish(["secret"])
        self.settle(G, "nack", self.take(G), retry=False)
        number = self.publish_own()
        finish = self.begin_wait(self.own)
        self.cancel(ids=[number])
        self.restart()
        self.assertEqual(finish()["verdict"], "cancelled")
        self.publish_own()
        finish = self.start_waiting("", self.own)
        self.settle(G, "nack", self.take(G), retry=False)
        answer = finish()
        self.assertEqual((answer["verdict"], answer["failed"]), ("failed", 1))

    def test_it_learns_only_its_own_unmatched_topics(self):
        other = self.token("other", "publish,track b")
        self.publish(["secret"])
        self.publish_own("stray")
        self.call("PUT", G, {"topics": ["mail"]})
        self.assertRegex(self.wait(self.own, wait="20")["message"], "have not run: stray;")
        self.assertEqual(self.verdict(other), "done")

    def test_it_is_told_of_its_events_that_a_group_has_skipped(self):
        self.publish_own()
        self.call("PUT", G, {"from": "now"})
        self.assertEqual(self.verdict(self.own), "unmatched")

    def test_only_the_discard_of_its_own_topics_counts(self):
        other = self.token("other", "publish,track b")
        self.publish_own("stray")
        self.call("PUT", G, {"topics": ["mail"]})
        waits = self.begin_wait(self.own), self.begin_wait(other)
        self.call("POST", DISCARD, {"all": True})
        self.assertEqual([finish()["verdict"] for finish in waits], ["cancelled", "done"])

    def test_a_worker_is_judged_by_its_own_group(self):
        self.call("PUT", G, {"topics": ["mine"]})
        self.call("PUT", "b/groups/other", {"topics": ["secret"]})
        self.publish(["secret"])
        self.settle("b/groups/other", "nack", self.take("b/groups/other"), retry=False)
        self.assertEqual(self.drain(self.token("worker", "work b mine"))["verdict"], "done")


class LossTest(VerdictCase):
    def lose(self, bus):
        self.begin_jobs([], bus=bus)
        self.publish(["t"] * 24, 100_000)
        wait_until(lambda: self.counts(G).get("lost"), "a loss")
        self.work_off(G)

    def test_a_loss_stays_until_it_is_discarded(self):
        self.lose({**DURABLE, "keepBytes": MIB})
        n_lost = self.counts(G)["lost"]
        self.assertEqual(self.wait(topic="t")["verdict"], "lost")
        for _ in range(2):
            answer = self.drain()
            self.assertEqual((answer["verdict"], answer["lost"]), ("lost", 0))
            self.assertIn("headway group discard b g", answer["message"])
            self.crash_after_commit()
        self.assertEqual(self.call("POST", DISCARD, {"all": True}), {"count": n_lost})
        self.restart(is_crash=True)
        self.assertEqual((self.drain()["verdict"], self.verdict()), ("done", "done"))
        self.assertNotIn("verdict", self.wait(topic="t"))

    def test_a_loss_in_memory_outlasts_a_restart(self):
        self.lose({"ringMaxBytes": MIB})
        self.restart()
        self.assertEqual(self.verdict(), "lost")
        self.call("POST", DISCARD, {"all": True})
        finish = self.begin_wait()
        self.restart()
        self.assertEqual(finish()["verdict"], "done")

    def test_the_crash_of_a_bus_in_memory_is_a_loss(self):
        self.begin_jobs(["t"], bus={})
        finish = self.begin_wait()
        self.restart(is_crash=True)
        self.assertEqual((finish()["verdict"], self.verdict()), ("lost", "lost"))

    def test_a_truncated_history_is_a_loss_only_if_nobody_chose_it(self):
        self.begin(ring_size=4)
        for options, n_events, is_created, verdict in (
            ({}, 5, False, "lost"),
            ({}, 4, False, "done"),
            ({}, 5, True, "done"),
            ({"newestOnly": True}, 5, False, "done"),
            ({"from": "now"}, 5, False, "done"),
        ):
            with self.subTest(options=options, n_events=n_events, is_created=is_created):
                if is_created:
                    self.call("PUT", "b", {})
                self.publish(["t"] * n_events)
                self.restart()
                self.call("PUT", G, options)
                self.work_off(G)
                self.assertEqual(self.drain()["verdict"], verdict)
                self.call("DELETE", "b")
                self.call("PUT", "b", {})
                self.call("DELETE", "b")
                self.restart()

    def test_events_that_were_dropped_while_a_wait_had_no_group(self):
        self.begin()
        self.call("PUT", "b", {"ringSize": 2})
        self.publish(["t"])
        finish = self.begin_wait()
        self.publish(["t"] * 2)
        self.call("PUT", G, {})
        self.work_off(G)
        self.assertEqual((finish()["verdict"], self.verdict()), ("lost", "done"))


class UnmatchedTest(VerdictCase):
    def begin_queue(self, topics):
        self.begin()
        self.call("PUT", "b", QUEUE)
        self.publish(topics)
        self.call("PUT", G, {"topics": ["mail"]})
        self.work_off(G)

    def test_a_bus_whose_groups_never_had_a_job(self):
        self.begin_jobs(["other"], bus=DURABLE, types=["rare"])
        self.assertEqual((self.verdict(), self.verdict(group="g")), ("unmatched", "done"))
        self.call("POST", DISCARD, {"all": True})
        self.assertEqual(self.verdict(), "done")

    def test_a_group_for_another_type_takes_no_topic(self):
        self.begin_queue(["mail", "export"])
        self.call("PUT", "b/groups/audit", {"types": ["rare"]})
        self.assertEqual(self.verdict(), "unmatched")

    def test_topics_that_are_discarded_meanwhile_fail_a_wait(self):
        self.begin()
        self.call("PUT", "b", QUEUE)
        self.publish(["mail", "export"])
        earlier = self.begin_wait()
        self.call("PUT", G, {"topics": ["mail"]})
        later = self.begin_wait()
        self.call("POST", DISCARD, {"all": True})
        self.restart(is_crash=True)
        self.work_off(G)
        self.assertEqual((earlier()["verdict"], later()["verdict"]), ("cancelled", "cancelled"))

    def test_topics_stay_until_a_group_takes_them(self):
        self.begin_queue(["mail", "export", *(f"image.{number}" for number in range(40))])
        self.crash_after_commit()
        self.assertRegex(self.wait(wait="20")["message"], r"run: export, (image\.\d+, ){15}…;")
        self.call("PUT", "b/groups/images", {"topics": ["image.*"]})
        self.work_off("b/groups/images")
        self.assertRegex(self.wait(wait="20")["message"], "run: export;")
        self.call("PUT", "b/groups/late", {"topics": ["export"], "from": "now"})
        self.assertEqual(self.verdict(), "unmatched")
        self.call("PUT", "b/groups/exports", {"topics": ["export"]})
        self.work_off("b/groups/exports")
        self.crash_after_commit()
        self.assertEqual(self.verdict(), "done")

    def test_topics_can_be_discarded(self):
        self.begin_queue(["export"])
        self.assertEqual(self.verdict(), "unmatched")
        self.call("POST", DISCARD, {"all": True})
        self.restart(is_crash=True)
        self.call("PUT", "b/groups/second", {"topics": ["second"]})
        self.assertEqual(self.verdict(), "done")


class JoinTest(VerdictCase):
    def join(self, token=None, group=G, **members):
        return self.ask("POST", f"{group}/join", {"worker": "w", **members}, token)

    def test_it_creates_the_queue_and_the_group_once(self):
        self.begin()
        answers = self.join(attempts=3), self.join()
        self.assertEqual(
            [(status, each["attempts"], each["warnings"]) for status, each in answers],
            [(201, 3, []), (200, 3, [])],
        )
        self.assertEqual(self.call("GET", "b")["whenFull"], "refuse")

    def test_it_leaves_the_bus_of_another_program_alone(self):
        self.begin()
        for members in {"topics": ["t"]}, {"from": "now"}:
            self.assertEqual(self.join(**members)[1]["code"], "session_not_found")
        self.publish(["t"])
        self.assertEqual(self.join(awaited=True, **{"from": "now"})[1]["waiting"], 1)

    def test_a_wrong_request_leaves_no_queue_behind(self):
        self.begin()
        for members in (
            {"group": "b/groups/a%20b"},
            {"rate": "fast"},
            {"newestOnly": True, "by": "principal"},
        ):
            self.assertEqual(self.join(**members)[0], 400)
        self.assertEqual(self.ask("GET", "b")[0], 404)

    def test_a_worker_with_the_least_permission_waits_for_both(self):
        self.begin()
        token = self.token("worker", "work b")
        self.assertEqual(self.join(token)[0], 404)
        self.call("PUT", "b", QUEUE)
        status, answer = self.join(token)
        self.assertEqual((status, "retryAfterMs" in answer), (403, True))
        self.call("PUT", G, {})
        self.assertEqual(self.join(token)[0], 200)
        status, answer = self.join(token, attempts=2)
        self.assertEqual((status, "retryAfterMs" in answer), (403, False))

    def test_the_warnings(self):
        self.begin()
        self.call("PUT", "b", {"ringSize": 2})
        self.call("PUT", "b/groups/first", {})
        self.publish(["t"] * 3)
        self.assertRegex(
            "\n".join(self.join()[1]["warnings"]),
            "^.* before id 2, .*\n.* drops jobs .*\n.* beside .*: first\n.* from id 2 to 3$",
        )
        self.assertRegex("\n".join(self.join()[1]["warnings"]), "^.* drops jobs .*$")


class QueueTest(VerdictCase):
    def test_creating_a_queue_is_repeatable(self):
        self.begin()
        self.assertEqual(self.call("PUT", "b", {"queue": True})["keepBytes"], 128 * MIB)
        self.call("PATCH", "b", {"keepBytes": 256 * MIB})
        self.assertEqual(self.call("PUT", "b", {"queue": True})["keepBytes"], 256 * MIB)
        self.assertEqual(self.ask("PUT", "b", {"queue": True, "keepBytes": MIB})[0], 409)
        for _ in range(10):
            self.call("DELETE", "b")
            self.assertEqual(self.ask("PUT", "b", {"queue": True})[0], 201)

    def test_only_an_automatic_bus_becomes_a_queue(self):
        self.begin()
        self.publish(["t"])
        answer = self.call("PUT", "b", {"queue": True})
        self.assertEqual((answer["whenFull"], answer["lastEventId"]), ("refuse", 1))
        self.call("PUT", "chosen", DURABLE)
        self.assertEqual(self.ask("PUT", "chosen", {"queue": True})[0], 409)

    def test_programs_that_start_together_all_get_the_queue(self):
        self.begin(ring_max_bytes=512 * MIB, store_max_bytes=256 * MIB)
        self.publish(["t"])
        self.call("PUT", G, {})

        def create(_):
            with contextlib.closing(self.daemon.http()) as connection:
                status, answer = ask(connection, "PUT", "/bus/b", {"queue": True})
            return status, answer.get("keepBytes")

        with ThreadPoolExecutor(10) as pool:
            self.assertEqual(set(pool.map(create, range(10))), {(200, 128 * MIB)})

    def test_asking_for_a_durable_bus_ends_its_expiry(self):
        self.begin()
        self.publish(["t"])
        self.call("PUT", G, {})
        self.assertIn("expireSeconds", self.call("GET", "b"))
        self.assertNotIn("expireSeconds", self.call("PUT", "b", DURABLE))

    def publish_large(self, n_jobs):
        for _ in range(n_jobs // 10):
            self.publish(["t"] * 10, 500_000)

    def test_an_automatic_bus_keeps_its_backlog(self):
        self.begin()
        self.publish(["t"])
        self.call("PUT", G, {})
        self.publish_large(100)
        self.call("PATCH", "b", {"keepSeconds": 0})
        self.assertEqual(self.ask("PATCH", "b", {"keepBytes": 32 * MIB})[0], 400)
        self.restart()
        self.publish_large(10)
        self.assert_counts(G, waiting=111)
        self.cancel(all=True)
        self.publish(["t"])
        wait_until(lambda: self.call("GET", "b")["storeBytes"] <= 32 * MIB, "the usual size")

    def test_the_setting_keep_bytes_caps_the_backlog_but_not_the_move(self):
        self.begin(keep_bytes=MIB)
        self.publish_large(10)
        self.call("PUT", G, {})
        self.assert_counts(G, waiting=10)
        self.publish_large(20)
        wait_until(lambda: self.counts(G).get("lost"), "a loss")

    def test_a_closed_queue_returns_as_a_queue_or_not_at_all(self):
        self.begin(store_max_bytes=256 * MIB)
        self.call("PUT", "b", {"queue": True})
        self.call("DELETE", "b")
        large = {**QUEUE, "keepBytes": 190 * MIB}
        wait_until(lambda: self.ask("PUT", "other", large)[0] == 201, "the room of the closed bus")
        self.assertEqual(self.ask("POST", "b/events", event(1))[1]["code"], "quota_exceeded")
        self.call("PATCH", "other", {"keepBytes": MIB})
        self.publish(["t"])
        self.assertEqual(self.call("GET", "b")["whenFull"], "refuse")


main()
