#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What the groups of a real headwayd answer after a crash, a restore or a change of owner."""
import os
import pathlib
import shutil
import signal
import sqlite3
import subprocess
from contextlib import closing

from jobs_case import G, JobsCase
from daemon_harness import main


class ReceiptTest(JobsCase):
    def take_and_forget(self, most):
        """headwayd is killed before it has stored the start of these jobs."""
        self.restart()
        self.assert_counts(G, waiting=self.call("GET", "b")["lastEventId"])
        with self.failing_disk():
            jobs = self.take(G, most)
            self.daemon.stop(signal.SIGKILL)
        self.start_daemon()
        return jobs

    def test_a_receipt_counts_in_any_order_and_only_once(self):
        self.begin_jobs("aaaaa")
        jobs = self.take_and_forget(4)
        self.assert_counts(G, waiting=5)
        for _ in range(2):
            self.settle(G, "ack", [jobs[2]], result={"pages": 3})
            self.settle(G, "ack", [jobs[0], jobs[3]])
        self.assert_counts(G, waiting=2, done=3)
        self.assertEqual(self.jobs("id=3")[0]["result"], {"pages": 3})
        self.restart()
        self.assertEqual(self.states(1, 2, 3, 4, 5), ["done", "waiting", "done", "done", "waiting"])
        self.assertEqual([each["id"] for each in self.work(G)], [2, 5])
        self.assert_counts(G, done=5)

    def test_a_job_whose_event_is_only_on_the_disk_does_not_run_again(self):
        self.begin_jobs("abab", by="topic")
        jobs = self.take_and_forget(3)
        self.settle(G, "ack", jobs[1:])
        self.assertCountEqual(
            [each["id"] for each in self.work(G)],
            {1, 2, 3, 4} - {job["event"]["id"] for job in jobs[1:]},
        )
        self.assert_counts(G, done=4)

    def test_such_a_job_is_done_without_a_further_take(self):
        self.begin_jobs("ab", by="topic")
        self.settle(G, "ack", self.take_and_forget(2))
        self.assert_counts(G, done=2)
        self.restart()
        self.assertEqual(self.states(1, 2), ["done", "done"])

    def test_repeated_receipts_of_finished_jobs_keep_no_memory(self):
        self.begin_jobs(
            "pp" + "a" * 600, settings={"memory_max_bytes": 32 << 20}, by="topic", ordered=True
        )
        self.call("PUT", "b/groups/behind", {})
        done = []
        while len(done) < 600:
            jobs = [
                job
                for job in self.take(G, 2, waitMs=1000, leaseMs=600_000)
                if job["event"]["topic"] == "a"
            ]
            self.settle(G, "ack", jobs)
            done += jobs
        self.restart()
        self.assertEqual(self.states(3), ["waiting", "done"])
        for job in done:
            self.settle(G, "ack", [job], result="x" * 60_000)
        self.call("PUT", "b/groups/new", {})
        self.assertEqual(self.call("GET", G)["done"], 600)

    def test_a_receipt_that_comes_during_the_scan_counts(self):
        self.begin_jobs("a" * 20_000)
        jobs = self.take_and_forget(3)
        self.settle(G, "ack", jobs)
        self.assert_counts(G, waiting=19_997, done=3)

    def test_a_nack_counts_once_with_its_reason_and_its_terms(self):
        self.begin_jobs("aaaaa", retryMs=3_600_000)
        jobs = self.take_and_forget(4)
        for _ in range(2):
            self.settle(
                G, "nack", [jobs[3]], retry=False, reason="no such customer", stack="at charge()"
            )
            self.settle(G, "nack", [jobs[1]], reason="later")
            self.settle(G, "nack", [jobs[2]], release=True)
            self.assert_counts(G, waiting=3, retrying=1, failed=1)
            self.assertEqual(
                [(job["state"], job["attempts"], job["reason"]) for job in self.jobs("id=2&id=4")],
                [("retrying", 1, "later"), ("failed", 1, "no such customer")],
            )
            self.assertEqual(self.jobs("id=4")[0]["stack"], "at charge()")
            self.restart()
        self.assertEqual([each["id"] for each in self.work(G)], [1, 3, 5])
        self.assert_counts(G, retrying=1, failed=1, done=3)

    def test_the_jobs_ahead_of_a_failed_one_still_get_their_outcomes(self):
        self.begin_jobs("aaa")
        jobs = self.take_and_forget(3)
        self.settle(G, "nack", [jobs[2]], retry=False)
        self.assert_counts(G, waiting=2, failed=1)
        self.settle(G, "ack", [jobs[0]], result=7)
        self.settle(G, "nack", [jobs[1]], retry=False)
        self.assert_counts(G, done=1, failed=2)
        self.assertEqual([(job["attempts"], job["result"]) for job in self.jobs("id=1")], [(1, 7)])

    def forget_second_attempt(self, is_nack_stored):
        self.begin_jobs("a")
        first = self.take(G)
        if is_nack_stored:
            self.settle(G, "nack", first, delayMs=0)
        # The answer waits for the disk.
        self.call("POST", f"{G}/failed/retry", {"all": True})
        with self.failing_disk():
            self.settle(G, "nack", first, delayMs=0)
            second = self.take(G, waitMs=20_000)
            self.daemon.stop(signal.SIGKILL)
        self.start_daemon()
        return first, second

    def test_the_nack_of_a_forgotten_retry_counts_but_not_that_of_the_attempt_before(self):
        first, second = self.forget_second_attempt(is_nack_stored=True)
        self.settle(G, "nack", first, retry=False, reason="first")
        self.settle(G, "nack", second, retry=False, reason="second")
        self.assert_counts(G, failed=1)
        self.assertEqual(
            [(job["attempts"], job["reason"]) for job in self.jobs("id=1")], [(2, "second")]
        )
        self.call("POST", f"{G}/failed/retry", {"all": True})
        self.settle(G, "nack", self.take(G), delayMs=0)
        self.restart()
        self.settle(G, "nack", first + second, retry=False)
        self.assertEqual([job["attempt"] for job in self.take(G, waitMs=20_000)], [2])

    def test_it_counts_too_while_the_attempt_before_seems_to_run(self):
        _, second = self.forget_second_attempt(is_nack_stored=False)
        self.assert_counts(G, inFlight=1)
        self.settle(G, "nack", second, retry=False)
        self.assert_counts(G, failed=1)

    def test_a_nack_reaches_only_the_first_1024_jobs_of_a_lane(self):
        self.begin_jobs("a" * 1100)
        self.restart()
        with self.failing_disk():
            jobs = self.take(G, 1024) + self.take(G, 76)
            self.daemon.stop(signal.SIGKILL)
        self.start_daemon()
        self.settle(G, "nack", [jobs[1024]], retry=False)
        self.assertEqual(len(self.take(G)), 1)
        self.assertEqual(self.counts(G), {"waiting": 1099, "inFlight": 1})
        self.settle(G, "nack", [jobs[1024]], retry=False)
        self.assert_counts(G, waiting=1098, inFlight=1, failed=1)

    def test_a_receipt_for_another_id_is_ignored(self):
        self.begin_jobs("aa")
        (job,) = self.take_and_forget(1)
        self.settle(G, "ack", [{"receipt": job["receipt"].replace("-1-", "-2-")}])
        self.settle(G, "nack", [{"receipt": job["receipt"].replace("-1-", "-2-")}], retry=False)
        self.assertEqual(self.work_off(G), 2)


class DiscardTest(JobsCase):
    def check(self, bus, is_crash):
        self.begin_jobs("aaa", bus)
        self.settle(G, "ack", self.take(G))
        self.settle(G, "nack", self.take(G, 2), retry=False)
        self.call("POST", f"{G}/failed/discard", {"ids": [2]})
        self.cancel(ids=[3])
        for _ in range(2):
            for counts in self.call("GET", G), self.call("GET", "b")["jobs"]:
                self.assertEqual(
                    (counts["done"], counts["discarded"], counts["cancelled"]), (1, 2, 2)
                )
            self.assertEqual(self.metric("headway_group_jobs_discarded_total"), 2)
            self.restart(is_crash)
        self.call("DELETE", G)
        self.call("PUT", G, {"from": "now"})
        self.restart()
        self.assertEqual(self.call("GET", G)["discarded"], 0)

    def test_discarded_jobs_are_counted_over_a_crash(self):
        self.check({"storage": "durable"}, is_crash=True)
        self.call("DELETE", G)
        self.restart()
        self.assert_clean(self.daemon)
        with closing(sqlite3.connect(f"{self.folder}/state/headway.db")) as database:
            self.assertNotIn("g+ head", "".join(database.iterdump()))

    def test_they_are_counted_over_a_restart_in_memory(self):
        self.check({}, is_crash=False)


class OwnerTest(JobsCase):
    def touch_files(self):
        for path in pathlib.Path(self.folder, "state").iterdir():
            os.chown(path, os.getuid(), os.getgid())
            os.chmod(path, 0o600)

    def copy(self, source, target):
        subprocess.run(
            ["cp", "-aT", f"{self.folder}/{source}", f"{self.folder}/{target}"], check=True
        )

    def test_a_change_of_owner_after_a_stop_changes_nothing(self):
        self.begin_jobs("a")
        if subprocess.check_output(["stat", "--format=%W", self.folder]) == b"0\n":
            self.skipTest("the file system has no birth times")
        for count in 2, 3:
            self.assert_clean(self.daemon)
            self.touch_files()
            self.start_daemon()
            self.publish("a")
            self.assert_counts(G, waiting=count)
            self.assertEqual(self.call("GET", "b")["lastEventId"], count)
            self.assertNotRegex(self.daemon.errors(), "restored|lost")

    def test_a_copy_over_the_files_is_noticed_however_either_run_has_ended(self):
        self.begin_jobs("a")
        for is_saved_after_a_crash in False, True:
            for is_restored_after_a_crash in False, True:
                self.daemon.stop(signal.SIGKILL if is_saved_after_a_crash else signal.SIGTERM)
                shutil.rmtree(f"{self.folder}/saved", ignore_errors=True)
                self.copy("state", "saved")
                self.start_daemon()
                self.publish("a")
                before = self.call("GET", "b")
                self.daemon.stop(signal.SIGKILL if is_restored_after_a_crash else signal.SIGTERM)
                self.copy("saved", "state")
                self.start_daemon()
                self.publish("a")
                self.assertGreater(self.call("GET", "b")["lastEventId"], before["lastEventId"])
                self.assertNotEqual(self.call("GET", "b")["epoch"], before["epoch"])

    def test_after_a_crash_it_cannot_tell_and_says_so(self):
        self.begin_jobs("a")
        for count in 2, 3, 4:
            self.daemon.stop(signal.SIGKILL)
            self.touch_files()
            self.start_daemon()
            self.publish("a")
            self.assert_counts(G, waiting=count, lostUnknown=True)
        self.assertEqual(self.work_off(G), 4)
        self.assertEqual(
            [gap["reason"] for gap in self.call("GET", "b/log?after=0")["gaps"]], ["restart"] * 3
        )
        self.assertIn("may have been restored", self.daemon.errors())
        self.assertNotRegex(self.daemon.errors(), "damaged|lost")


if __name__ == "__main__":
    main()
