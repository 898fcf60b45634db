#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The jobs of one user, who is a topic here, do not depend on the jobs of the others."""
import pathlib
import random

from jobs_case import G, JobsCase
from limits_case import DAY_MS, MIB, QUEUE, event
from daemon_harness import main, wait_until

IN_MEMORY = {"storage": "memory"}
ALL_STATES = "waiting,running,retrying,done,failed,cancelled,unknown"

# These two topics have the same hash, and so the same bucket and the same shared lane.
TWINS = "user.ab", "user.bA"


class LaneTest(JobsCase):
    def check_first_lanes(self, bus):
        self.begin_jobs([], bus, {"memory_max_bytes": 16 * MIB}, by="topic", maxRunningPerQueue=1)
        # The lanes of another group take all the memory that is open to further lanes.
        self.call("PUT", "crowd", bus)
        self.call("PUT", "crowd/groups/g", {"by": "topic"})
        count = 0
        while self.call("GET", "crowd/groups/g")["sharedQueues"] < 100:
            self.call("POST", "crowd/events", [event(1, f"{count + n:0200}") for n in range(500)])
            count += 500
        self.publish([*TWINS, *(f"user{number}" for number in range(1022))])
        self.assert_counts(G, waiting=1024)
        self.assertEqual(self.call("GET", G)["sharedQueues"], 0)
        self.restart()
        self.assert_counts(G, waiting=1024)
        self.assertEqual(len(self.take(G, 1024)), 1024)
        self.assertEqual(self.call("GET", G)["sharedQueues"], 0)
        wait_until(lambda: self.call("GET", "crowd/groups/g")["waiting"] == count, "the scan")
        self.publish(["late"])
        wait_until(lambda: self.call("GET", G)["sharedQueues"] == 1, "a shared lane")

    def test_the_first_1024_are_not_shared_when_memory_is_short(self):
        self.check_first_lanes(QUEUE)

    def test_nor_are_they_on_a_bus_in_memory(self):
        self.check_first_lanes(IN_MEMORY)


class TopicTest(JobsCase):
    def count_read_bytes(self):
        return int(pathlib.Path(f"/proc/{self.daemon.pid}/io").read_text().split()[1])

    def test_the_events_of_other_topics_are_not_read(self):
        self.begin_jobs([], {**QUEUE, "ringSize": 1}, by="topic")
        self.publish([f"other.{number % 100}" for number in range(400)], size=20_000)
        self.settle(G, "nack", self.take(G, 50), retry=False)
        self.settle(G, "nack", self.take(G, 50), delayMs=DAY_MS)
        self.take(G, 50, leaseMs=600_000)
        self.publish(["user.1"])
        self.restart()
        self.assert_counts(G, waiting=251, inFlight=50, retrying=50, failed=50)
        # A list waits for the scan of the log that follows a start.
        self.assertEqual(self.states(401), ["waiting"])
        before = self.count_read_bytes()
        for query, ids in (
            ("topic=user.2", []),
            ("topic=user.1&topic=user.2", [401]),
            ("topic=user.2&order=newest", []),
            ("topic=user.*&state=running,retrying,failed", []),
        ):
            self.assertEqual([job["id"] for job in self.jobs(query)], ids, query)
        self.assertEqual(self.call("POST", "b/jobs/retry", {"topics": ["user.1"]})["count"], 0)
        self.assertEqual(self.cancel(topics=["user.1"]), 1)
        self.assertLess(self.count_read_bytes() - before, MIB)

    def assert_filters_agree(self, topics):
        """Compares lists by topic with the full list, which reads every event."""
        for more in f"state={ALL_STATES}", "limit=1000", "order=newest&state=waiting,done":
            jobs = self.jobs(more)
            for patterns, wanted in (
                *(([topic], {topic}) for topic in topics),
                (["user.*"], {*TWINS}),
                (["*"], {"a", "b"}),
                (["a", "*.ab"], {"a", TWINS[0]}),
                (["a", "b", "user"], {"a", "b"}),
            ):
                query = "&".join([more, *(f"topic={pattern}" for pattern in patterns)])
                expected = [job for job in jobs if job["event"]["topic"] in wanted]
                self.assertTrue(expected, query)
                self.assertEqual(self.jobs(query), expected, query)

    def check_filters(self, bus):
        choices, topics = random.Random(1), [*TWINS, "a", "b"]
        self.begin()
        self.call("PUT", "b", bus)
        self.publish([choices.choice(topics) for _ in range(80)])
        for query in f"topic={TWINS[0]}", "topic=*.ab":
            self.assertEqual(
                self.jobs(query), [job for job in self.jobs() if job["event"]["topic"] == TWINS[0]]
            )
        for group, options in (G, {"by": "topic"}), ("b/groups/h", {"topics": ["user.*"]}):
            self.call("PUT", group, options)
            jobs = self.take(group, 30, leaseMs=600_000)
            choices.shuffle(jobs)
            self.settle(group, "ack", jobs[:5])
            self.settle(group, "ack", jobs[5:6], result=1)
            self.settle(group, "nack", jobs[6:12], retry=False)
            self.settle(group, "nack", jobs[12:18], delayMs=DAY_MS)
            self.settle(group, "nack", jobs[18:24], release=True)
        self.cancel(ids=[2, 70, 71])
        self.assert_filters_agree(topics)
        self.restart()
        self.assert_filters_agree(topics)

    def test_a_filter_selects_exactly_its_jobs(self):
        self.check_filters(QUEUE)

    def test_it_does_so_on_a_bus_in_memory(self):
        self.check_filters(IN_MEMORY)

    def test_it_does_so_in_a_shared_lane(self):
        self.begin_jobs([], settings={"memory_max_bytes": 16 * MIB}, by="topic")
        count = 0
        while self.call("GET", G)["sharedQueues"] == 0:
            self.publish([f"{count + number:0200}" for number in range(1000)])
            count += 1000
        self.publish(TWINS * 2)
        for _ in range(2):
            for first, topic in enumerate(TWINS, count + 1):
                ids = [job["id"] for job in self.jobs(f"topic={topic}")]
                self.assertEqual(ids, [first, first + 2])
            self.restart()
        self.assertEqual(self.cancel(topics=[TWINS[1]]), 2)
        self.assertEqual(self.states(count + 1, count + 2), ["waiting", "cancelled"])


class DeadWorkerTest(JobsCase):
    def let_expire(self):
        """Returns the number of jobs that a worker gets before it falls silent."""
        jobs = self.take(G, 100, worker="w", leaseMs=1000)
        wait_until(lambda: "inFlight" not in self.counts(G), "the end of the leases")
        return len(jobs)

    def check_second_expiry(self, bus):
        self.begin_jobs("abc", bus, by="topic", attempts=3, retryMs=0)
        for _ in range(2):
            self.assertEqual(self.let_expire(), 3)
            self.restart()
            self.assert_counts(G, waiting=3)
        self.assertEqual([job["attempt"] for job in self.take(G, 100, worker="w")], [3])

    def test_its_jobs_run_alone_only_after_the_second_expiry(self):
        self.check_second_expiry(QUEUE)

    def test_they_do_so_on_a_bus_in_memory(self):
        self.check_second_expiry(IN_MEMORY)


if __name__ == "__main__":
    main()
