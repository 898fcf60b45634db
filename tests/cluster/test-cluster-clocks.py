#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""A machine whose wall clock differs from that of the database. libfaketime leaves its monotonic
clock alone.
"""
import contextlib
import os
import pathlib
import re
import signal
import time

from cluster_harness import Machine, main, wait_until
from leader_case import JobsCase, count, settle, take
from support import faketime_library, needs

HALF_HOUR_MS = 1_800_000
SUSPEND = os.path.join(os.environ["G_TEST_BUILDDIR"], "daemon", "libsuspend.so")


def get_offset(machine):
    with contextlib.closing(machine.daemon.http()) as connection:
        connection.request("GET", "/metrics")
        return int(
            re.search(
                rb"(?m)^headway_cluster_clock_offset_seconds (-?\d+)$",
                connection.getresponse().read(),
            )[1]
        )


@needs("libfaketime")
class ClockTest(JobsCase):
    def set_clock(self, offset):
        pathlib.Path(self.folder, "clock.new").write_text(offset)
        os.rename(f"{self.folder}/clock.new", f"{self.folder}/clock")

    def wrong_machine(self, offset):
        self.set_clock(offset)
        wrapper = [
            "env",
            f"LD_PRELOAD={faketime_library()}",
            "FAKETIME_NO_CACHE=1",
            f"FAKETIME_TIMESTAMP_FILE={self.folder}/clock",
            "FAKETIME_DONT_FAKE_MONOTONIC=1",
        ]
        return Machine(self, "wrong", f"cluster='{self.servers.address()}'\n", wrapper)

    def lead(self, machine):
        machine.join(whenFull="refuse").call("PUT", "/groups/g", {}, 201)
        return machine

    def assert_due_in(self, delay_ms, call):
        before = time.time()
        due = call() / 1000 - delay_ms / 1000
        self.assertTrue(before - 5 < due < time.time() + 5, due - before)

    def assert_only_a_short_delay_ends(self, machine):
        last_id = machine.call("GET")["lastEventId"]
        machine.call("POST", "/events", {"topic": "t", "data": "soon", "delayMs": 100})
        machine.wait_for(last_id + 1)
        self.assertEqual(
            [each["data"] for each in machine.call("GET", f"/log?after={last_id}")["events"]],
            ["soon"],
        )

    def test_a_delay_through_a_machine_that_is_behind(self):
        leader, wrong = self.lead(self.machine("a")), self.wrong_machine("-1h").join()
        for members in {"delayMs": HALF_HOUR_MS}, {"everyMs": HALF_HOUR_MS, "key": "k"}:
            self.assert_due_in(
                HALF_HOUR_MS,
                lambda: wrong.call("POST", "/events", {"topic": "t", "data": 1, **members})["at"],
            )
        at = round(time.time() * 1000) + HALF_HOUR_MS
        self.assertEqual(
            wrong.call("POST", "/events", {"topic": "t", "data": 1, "at": at})["at"], at
        )
        self.assert_only_a_short_delay_ends(wrong)
        self.assertRegex(
            wrong.daemon.errors(),
            r'the clock of machine "wrong" is 3\d\d\d s behind that of the database',
        )
        self.assertAlmostEqual(get_offset(wrong), -3600, delta=5)
        self.assertEqual(get_offset(leader), 0)

    @needs("preloading")
    def test_a_delay_through_a_machine_that_has_just_resumed(self):
        self.lead(self.machine("a"))
        seconds = pathlib.Path(self.folder, "suspended")
        wrapper = ["env", f"LD_PRELOAD={SUSPEND}", f"HEADWAY_SUSPENDED={seconds}"]
        laptop = Machine(self, "laptop", f"cluster='{self.servers.address()}'\n", wrapper).join()
        laptop.call("POST", "/events", {"topic": "t", "data": 1, "delayMs": HALF_HOUR_MS})
        os.kill(laptop.daemon.pid, signal.SIGSTOP)
        time.sleep(3.1)
        seconds.write_text("...")
        os.kill(laptop.daemon.pid, signal.SIGCONT)
        before = time.time()
        due = laptop.call("POST", "/events", {"topic": "t", "data": 1, "delayMs": HALF_HOUR_MS})[
            "at"
        ]
        self.assertGreater((due - HALF_HOUR_MS) / 1000, before - 1)

    def test_a_local_bus_keeps_the_clock_of_its_machine(self):
        wrong = self.lead(self.wrong_machine("-1h"))
        self.assert_due_in(
            -HALF_HOUR_MS,
            lambda: wrong.request(
                "POST", "/bus/local/events", {"topic": "t", "data": 1, "delayMs": HALF_HOUR_MS}
            )[1]["at"],
        )

    def test_a_leader_whose_clock_jumps_either_way(self):
        wrong, other = self.lead(self.wrong_machine("+0")), self.machine("b").join()
        other.call("POST", "/events", {"topic": "t", "data": "late", "delayMs": HALF_HOUR_MS})
        for offset in "+1h", "-1h":
            self.set_clock(offset)
            self.assert_only_a_short_delay_ends(other)
        wait_until(lambda: "the clock of machine" in wrong.daemon.errors(), "the warning")
        self.set_clock("+0")
        wait_until(
            lambda: "agrees with that of the database again" in wrong.daemon.errors(), "the message"
        )

    def test_a_calendar_event_follows_only_the_clock_of_the_database(self):
        def is_due_within_an_hour():
            events = wrong.ask("GET", "/scheduled")[1].get("events")
            return events and 0 < events[0]["at"] / 1000 - time.time() < 3600

        wrong = self.wrong_machine("+3h")
        wrong.call("PUT", "", {"storage": "durable"}, 201)
        cron = f"{(time.gmtime().tm_min + 30) % 60} * * * *"
        wrong.call("POST", "/events", {"topic": "t", "data": 1, "key": "k", "cron": cron})
        wrong.call("PATCH", "", {"storage": "cluster"})
        wait_until(is_due_within_an_hour, "the next match")
        wrong.stop()
        self.set_clock("-3h")
        wrong.start()
        wait_until(is_due_within_an_hour, "the next match after a start")
        self.assertEqual(wrong.call("GET", "/log")["events"], [])

    def test_a_retry_keeps_its_time_under_the_next_leader(self):
        wrong, other = self.lead(self.wrong_machine("-1h")), self.machine("b").join()
        other.post({})
        jobs = wait_until(lambda: take(other), "the job")

        def fail():
            settle(other, "nack", jobs, delayMs=HALF_HOUR_MS)
            return other.call("GET", "/jobs")["jobs"][0]["retryAt"]

        self.assert_due_in(HALF_HOUR_MS, fail)
        wrong.stop()
        wait_until(lambda: other.call("GET").get("leader") == "b", "the new leader")
        self.assertEqual((take(other), count(other)), ([], {"retrying": 1}))


if __name__ == "__main__":
    main()
