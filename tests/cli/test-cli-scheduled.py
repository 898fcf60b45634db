#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Scheduled events and values that expire, from the command line."""

import json
import sys
import time
from datetime import datetime, timedelta, timezone

sys.dont_write_bytecode = True
from cli_case import Case, main  # noqa: E402


class Scheduled(Case):
    def scheduled(self):
        return [json.loads(line) for line in self.run_headway("scheduled", "b", "--json")[0].splitlines()]

    def test_replace_list_and_cancel(self):
        self.run_headway("pub", "b", "t", "1", "--in=1h", "--key=k", "--replace")
        printed = self.run_headway("pub", "b", "t", "2", "--in=2h", "--key=k", "--replace")[0].strip()
        self.assertAlmostEqual(datetime.fromisoformat(printed).timestamp(), time.time() + 7200, delta=60)
        self.run_headway("pub", "b", "u", "--lines", "--in=3h", stdin="x\ny\n")
        self.assertEqual([(row.get("key"), row["event"]["data"]) for row in self.scheduled()], [("k", 2), (None, "x"), (None, "y")])
        self.assertEqual(self.scheduled()[0]["at"] // 1000, datetime.fromisoformat(printed).timestamp())
        self.assertEqual(self.run_headway("scheduled", "b")[0].split()[:3], [printed, "k", "t"])
        self.assertEqual(self.run_headway("scheduled", "b", "--cancel=k")[0], "1\n")
        self.run_headway("scheduled", "b", "--cancel=k", status=1)
        self.assertEqual(self.run_headway("scheduled", "b", "--cancel-all", "--json")[0], '{"count":2}\n')
        self.assertEqual((self.scheduled(), self.run_headway("log", "b")[0]), ([], ""))

    def test_events_arrive_in_the_order_of_their_times(self):
        self.run_headway("pub", "b", "t", "2", "--in=1h", "--key=k", "--replace")
        self.run_headway("pub", "b", "t", "1", "--at=yesterday")
        self.run_headway("pub", "b", "t", "3", "--in=50ms", "--key=k", "--replace")
        self.assertEqual(self.run_headway("sub", "b", "--after=0", "--count=2", "--data")[0], "1\n3\n")

    def test_time_of_day_is_the_next_one(self):
        self.env["TZ"] = "XYZ-5"
        now = datetime.now(timezone(timedelta(hours=5))).replace(second=0, microsecond=0)
        for minutes, wanted in (10, 10), (-10, 24 * 60 - 10):
            printed = self.run_headway("pub", "b", "t", "1", f"--at={now + timedelta(minutes=minutes):%H:%M}")[0]
            self.assertEqual(printed.strip(), (now + timedelta(minutes=wanted)).isoformat())

    def test_time_in_the_past_is_reported(self):
        self.env["TZ"] = "UTC"
        for time_text, shown in ("2020-02-03 04:05", "2020-02-03T04:05:00"), ("@0", "1970-01-01T00:00:00"):
            err = self.run_headway("pub", "b", "t", "1", f"--at={time_text}", "--key=k", "--replace")[1]
            self.assertRegex(err, rf"\Aheadway: --at is in the past \({shown}.*\); publishing immediately\n\Z")
        for time_text in "now", "00:00", "tomorrow":
            self.assertEqual(self.run_headway("pub", "b", "t", "1", f"--at={time_text}")[1], "")

    def test_time_too_far_ahead(self):
        limit = int(time.time()) + 366 * 86400
        self.run_headway("pub", "b", "t", "1", f"--at=@{limit}")
        self.assertIn("--at can be at most 366 days ahead", self.run_headway("pub", "b", "t", "2", f"--at=@{limit + 600}", status=2)[1])

    def test_ttl(self):
        self.run_headway("create", "b")
        reader = self.subscribe("b", "--values", "--data")
        self.run_headway("pub", "b", "t", "1", "--retain", "--ttl=50ms")
        self.assertEqual(reader.wait_lines(2), ["1", "null"])
        self.run_headway("pub", "b", "t", "2", "--retain", "--ttl=1h")
        self.run_headway("pub", "copy", "--ndjson", stdin=self.run_headway("get", "b", "--json")[0])
        self.assertEqual(self.run_headway("get", "copy", "--data")[0], "2\n")


class HttpScheduled(Scheduled):
    http = True


class Waiting(Case):
    def test_due_event_is_a_job(self):
        self.run_headway("create", "b", "--queue")
        worker = self.start("work", "b", "g", "--", "cat")
        self.run_headway("pub", "b", "t", '"later"', "--in=100ms")
        self.assertEqual(worker.wait_lines(1), ["later"])

    def test_waiting_events_and_values_do_not_wake_the_daemon(self):
        def count_wakeups():
            with open(f"/proc/{self.daemon.pid}/status", encoding="utf-8") as file:
                return next(int(line.split()[1]) for line in file if line.startswith("voluntary_ctxt_switches"))

        self.run_headway("pub", "b", "t", "1", "--in=1h")
        self.run_headway("pub", "b", "t", "1", "--retain", "--ttl=1h")
        time.sleep(1)
        began, before = time.monotonic(), count_wakeups()
        time.sleep(3)
        # The daemon has one housekeeping tick a second.
        self.assertLessEqual(count_wakeups() - before, time.monotonic() - began + 2)


class Transient(Case):
    def test_value_outlives_a_restart_but_not_its_publisher(self):
        self.run_headway("create", "b")
        reader = self.subscribe("b", "--values", "--data")
        writer = self.start("pub", "b", "t", "--lines", "--retain", "--transient")
        writer.process.stdin.write("playing\n")
        writer.process.stdin.flush()
        self.assertEqual(reader.wait_lines(1), ["playing"])
        self.restart_daemon()
        self.assertEqual(reader.wait_lines(3), ["playing", "null", "playing"])
        self.assertNotIn("line 0", "".join(writer.err))
        writer.kill()
        self.assertEqual(reader.wait_lines(4)[3], "null")


class TransientOverHttp(Transient):
    http = True


if __name__ == "__main__":
    main()
