#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""A purge deletes what is finished and loses no job, also on a full file system."""
import contextlib
import os
import pathlib
import subprocess
import time

from daemon_harness import main, wait_until
from jobs_case import G, JobsCase
from limits_case import DAY_MS, DURABLE, MIB, QUEUE, event
from support import needs


class PurgeCase(JobsCase):
    def purge(self, bus="b", **options):
        return self.call("POST", f"{bus}/purge", options)

    def logged_ids(self):
        return [each["id"] for each in self.call("GET", "b/log?after=0&limit=9999")["events"]]


class PurgeTest(PurgeCase):
    def test_a_queue_keeps_each_job_that_is_not_done(self):
        self.begin_jobs("aaaaaa")
        first, failed, retrying, running, last = self.take(G, 5)
        self.settle(G, "ack", [first], result="gone")
        self.settle(G, "ack", [last])
        self.settle(G, "nack", [failed], reason="stays", retry=False)
        self.settle(G, "nack", [retrying], delayMs=DAY_MS)
        freed = self.purge()
        self.assertEqual((freed["events"], freed["results"]), (2, 1))
        self.assertGreater(freed["bytes"], 0)
        self.restart(is_crash=True)
        self.assert_counts(G, waiting=1, inFlight=1, retrying=1, failed=1, done=2)
        self.assertEqual(self.jobs("id=2")[0]["history"][0]["reason"], "stays")
        for job in self.jobs("id=1&id=5"):
            self.assertFalse({"event", "result", "history"} & set(job), job)
        self.settle(G, "nack", [running], release=True)
        self.call("POST", "b/jobs/retry", {"all": True})
        self.assertCountEqual([each["id"] for each in self.work(G)], [2, 3, 4, 6])

    def test_a_queue_without_a_group_keeps_everything(self):
        self.begin()
        self.call("PUT", "b", QUEUE)
        self.publish("abab")
        self.assertEqual(self.purge(), {"events": 0, "results": 0, "bytes": 0, "stoppedAt": 1})
        for topic in "ab":
            self.call("PUT", f"b/groups/{topic}", {"topics": [topic]})
            self.assertEqual(self.work_off(f"b/groups/{topic}"), 2)
            self.purge()

    def test_a_job_that_ends_after_a_purge_is_done_and_belongs_only_to_its_group(self):
        self.begin_jobs([], QUEUE)
        self.call("PUT", "b/groups/other", {"topics": ["other"]})
        self.publish("a")
        self.purge()
        self.work_off(G)
        self.restart()
        for query in "id=1", "state=done&topic=a":
            self.assertEqual(
                [(job["group"], job["state"]) for job in self.jobs(query)], [("g", "done")]
            )

    def test_a_job_stays_until_every_group_has_done_it(self):
        self.begin_jobs([])
        self.call("PUT", "b/groups/h", {})
        self.publish("aaa")
        self.work_off(G)
        self.assertEqual(self.purge()["events"], 0)
        self.assertEqual(self.work_off("b/groups/h"), 3)
        wait_until(lambda: b'"topic":"a"' not in self.database(), "the deletion")

    def test_a_repeated_publish_is_still_recognized(self):
        def publish(key):
            return self.ask("POST", "b/events", event(1), Idempotency_Key=key)[1]["id"]

        self.begin_jobs([])
        self.assertEqual(list(map(publish, "ab")), [1, 2])
        self.settle(G, "ack", self.take(G))
        self.assertEqual(self.purge()["events"], 1)
        self.restart(is_crash=True)
        self.assertEqual(list(map(publish, "abc")), [1, 2, 3])

    def test_another_bus_stops_at_the_oldest_unfinished_job(self):
        self.begin_jobs([], DURABLE)
        for _ in range(4):
            self.publish("a")
        first, _, third = self.take(G, 3)
        self.settle(G, "ack", [first, third])
        self.assertEqual(self.purge()["events"], 1)
        self.assertEqual(self.logged_ids(), [2, 3, 4])

    def test_until_spares_newer_events_and_results(self):
        self.begin_jobs([])
        for is_first in True, False:
            self.publish("aa")
            for job in self.take(G, 2):
                self.settle(G, "ack", [job], result="r")
            if is_first:
                time.sleep(0.05)
                until = f"@{time.time():.3f}"
                time.sleep(0.05)
        self.assertEqual(self.purge(until="1d")["events"], 0)
        self.assertEqual(self.purge(until=until)["events"], 2)
        self.assertEqual([job.get("result") for job in self.jobs("id=2&id=3")], [None, "r"])
        self.assertEqual(self.logged_ids(), [3, 4])

    def test_values_scheduled_events_and_ids_stay_and_readers_get_a_gap(self):
        self.begin()
        self.call("PUT", "b", DURABLE)
        self.call("POST", "b/events", [event(1), event(2, "state", retain=True), event(1)])
        self.call("POST", "b/events", event(3, delayMs=DAY_MS))
        self.assertEqual(self.purge()["events"], 3)
        self.restart(is_crash=True)
        self.assertEqual(self.call("POST", "b/events", event(4))["id"], 4)
        self.assertEqual([each["data"] for each in self.call("GET", "b/values")], ["xx"])
        self.assertEqual(self.scheduled("b"), ["xxx"])
        self.assertEqual(self.log("b"), ["xxxx"])
        stream = self.stream(self.daemon, "b", "Last-Event-ID: 1", root="bus")
        self.assertEqual(stream.read_frames(1)[0]["type"], "gap")

    def test_it_needs_manage(self):
        self.begin_jobs("a")
        token = self.token("app", "publish,subscribe,work b")
        self.assertEqual(self.ask("POST", "b/purge", {}, token)[0], 403)
        self.call("POST", "b/purge", {}, self.token("operator", "manage b"))

    def test_the_bytes_leave_the_file(self):
        self.begin_jobs([], retryMs=0)
        self.call("POST", "b/events", [event(1, data=text) for text in ("secret data", "waits")])
        self.settle(G, "nack", self.take(G), reason="secret reason")
        self.settle(G, "ack", self.take(G, waitMs=20_000), result="secret result")
        self.assertEqual(self.purge()["events"], 1)
        wait_until(lambda: b"secret" not in self.database(), "the deletion")
        self.assertIn(b"waits", self.database())


class MemoryPurgeTest(PurgeCase):
    def test_the_reserve_goes_too(self):
        self.begin()
        self.call("PUT", "b", {"ringSize": 1024})
        self.call("POST", "b/events", event(1, "battery", principal="quiet"))
        self.publish("a" * 2000)
        quiet = "b/log?after=0&topic=battery"
        self.assertEqual(len(self.call("GET", quiet)["events"]), 1)
        self.assertGreater(self.purge()["events"], 1024)
        self.assertEqual((self.call("GET", quiet)["events"], self.logged_ids()), ([], []))

    def test_it_stops_at_the_oldest_unfinished_job(self):
        self.begin_jobs("aaa", {})
        self.settle(G, "ack", self.take(G, 3)[::2])
        self.assertEqual(self.purge()["events"], 1)
        self.assertEqual(self.logged_ids(), [2, 3])


@needs("root", "mount namespace")
class FullDiskTest(PurgeCase):
    """The state directory is a file system of 64 MiB, in a mount namespace of its own."""

    def setUp(self):
        super().setUp()
        state = pathlib.Path(self.folder, "state")
        state.mkdir(exist_ok=True)
        script = 'mount -t tmpfs -o size=64m,mode=700 none "$0" && echo && exec cat'
        self.holder = self.enterContext(
            subprocess.Popen(
                ["unshare", "--mount", "sh", "-c", script, state],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
            )
        )
        self.assertEqual(self.holder.stdout.readline(), b"\n")
        self.state = pathlib.Path(f"/proc/{self.holder.pid}/root{state}")
        self.begin()
        for bus in "b", "other":
            self.call("PUT", bus, DURABLE)
        self.publish("a" * 40, 500_000)
        self.call("POST", "other/events", event(1))
        self.fill()

    def publish(self, topics, size=1):
        for topic in topics:
            super().publish(topic, size)

    def start_daemon(self):
        wrapper = ["nsenter", f"--target={self.holder.pid}", "--mount"]
        self.daemon = self.run_daemon(f"--config={self.settings}", wrapper=wrapper)

    def fill(self):
        with contextlib.suppress(OSError), open(self.state / "filler", "ab", buffering=0) as file:
            while True:
                file.write(bytes(4096))
        self.assertEqual(os.statvfs(self.state).f_bavail, 0)

    def assert_recovers(self):
        for _ in range(8):
            self.call("POST", "other/events", event(500_000))
        self.assertGreaterEqual((self.state / "spare").stat().st_size, 4 * MIB)
        self.restart(is_crash=True)
        self.assertEqual(len(self.log("other")), 9)

    def test_purge(self):
        self.assertEqual(self.purge()["events"], 40)
        self.assert_recovers()

    def test_close(self):
        self.call("DELETE", "b")
        self.assert_recovers()
        self.assertEqual(self.ask("GET", "b")[0], 404)

    def test_a_smaller_keep_bytes(self):
        self.call("PATCH", "b", {"keepBytes": MIB})
        self.assert_recovers()

    def test_retention_leaves_the_spare_file_to_the_operator(self):
        os.truncate(self.state / "filler", (self.state / "filler").stat().st_size - MIB)
        self.call("PATCH", "other", {"keepSeconds": 1})
        self.fill()
        time.sleep(3)
        self.fill()
        self.assertEqual(self.purge()["events"], 40)

    def test_outcomes_are_stored_while_publishes_are_refused(self):
        os.truncate(self.state / "filler", (self.state / "filler").stat().st_size - MIB)
        self.call("PUT", "other/groups/g", {})
        self.assert_clean(self.daemon)
        (self.state / "spare").write_bytes(b"")
        self.fill()
        os.truncate(self.state / "filler", (self.state / "filler").stat().st_size - 2 * MIB)
        self.start_daemon()
        self.assertEqual(self.work_off("other/groups/g"), 1)
        self.assertEqual(self.ask("POST", "other/events", event(1))[0], 503)
        self.restart()
        self.assert_counts("other/groups/g", done=1)

    def test_a_close_is_refused_without_the_spare_file(self):
        (self.state / "spare").unlink()
        self.fill()
        self.assertEqual(self.ask("POST", "b/events", [event(900_000)] * 6)[0], 503)
        self.assertIn("was not closed", self.ask("DELETE", "b")[1]["error"])
        self.call("GET", "b")

    def test_a_close_after_a_refused_publish(self):
        self.assertEqual(self.ask("POST", "b/events", [event(900_000)] * 6)[0], 503)
        self.test_close()

    def test_a_start_after_a_crash_leaves_the_room_to_a_purge(self):
        self.daemon.stop(9)
        self.fill()
        self.start_daemon()
        self.assertEqual(len(self.log("other")), 1)
        status, answer = self.ask("POST", "b/events", [event(900_000)] * 6)
        self.assertEqual(status, 503, answer)
        self.assertEqual(self.purge()["events"], 40)
        self.assert_recovers()


if __name__ == "__main__":
    main()
