#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Scheduled events and values that expire, from the command line."""

import json
import sys
import time
from datetime import datetime, timedelta, timezone
from unittest import mock

sys.dont_write_bytecode = True
from cli_case import HEADWAY, PATIENCE, Case, Program, main  # noqa: E402


class Scheduled(Case):
    def scheduled(self):
        return [
            json.loads(line)
            for line in self.run_headway("scheduled", "b", "--json")[0].splitlines()
        ]

    def test_replace_list_and_cancel(self):
        self.run_headway("pub", "b", "t", "1", "--in=1h", "--key=k", "--replace")
        printed = self.run_headway("pub", "b", "t", "2", "--in=2h", "--key=k", "--replace")[
            0
        ].strip()
        self.assertAlmostEqual(
            datetime.fromisoformat(printed).timestamp(), time.time() + 7200, delta=60
        )
        self.run_headway("pub", "b", "u", "--lines", "--in=3h", stdin="x\ny\n")
        self.assertEqual(
            [(row.get("key"), row["event"]["data"]) for row in self.scheduled()],
            [("k", 2), (None, "x"), (None, "y")],
        )
        self.assertEqual(
            self.scheduled()[0]["at"] // 1000, datetime.fromisoformat(printed).timestamp()
        )
        self.assertEqual(self.run_headway("scheduled", "b")[0].split()[:3], [printed, "k", "t"])
        self.assertEqual(self.run_headway("scheduled", "b", "--cancel=k")[0], "1\n")
        self.run_headway("scheduled", "b", "--cancel=k", status=1)
        self.assertEqual(
            self.run_headway("scheduled", "b", "--cancel-all", "--json")[0], '{"count":2}\n'
        )
        self.assertEqual((self.scheduled(), self.run_headway("log", "b")[0]), ([], ""))

    def test_a_copied_transient_value_ends_with_the_copy(self):
        self.run_headway(
            "pub", "bar", "status", "--lines", "--retain", "--transient", stdin="playing\n"
        )
        values = self.run_headway("sub", "bar", "--after=0", "--count=1", "--json")[0]
        self.run_headway("pub", "copy", "--ndjson", stdin=values)
        self.assertEqual(
            self.run_headway("sub", "copy", "--after=0", "--count=2", "--data")[0].split(),
            ["playing", "null"],
        )

    def test_run_publishes_a_copy(self):
        self.run_headway("pub", "b", "t", "7", "--every=1d", "--in=1h", "--key=k")
        before = self.scheduled()
        self.assertEqual(self.run_headway("scheduled", "b", "--run=k")[0], "1\n")
        self.assertEqual(self.run_headway("scheduled", "b", "--run=k", "--json")[0], '{"id":2}\n')
        self.assertEqual(self.run_headway("log", "b", "--data")[0], "7\n7\n")
        self.assertEqual(self.scheduled(), before)
        self.assertIn('event "x"', self.run_headway("scheduled", "b", "--run=x", status=1)[1])
        self.run_headway("scheduled", "b", "--run=k", "--cancel-all", status=2)

    def test_every(self):
        first = self.run_headway("pub", "b", "t", "1", "--every=1d", "--key=k")[0]
        self.assertEqual(
            self.run_headway("pub", "b", "t", "1", "--every=1d", "--key=k", "--in=1h")[0], first
        )
        self.assertEqual(
            json.loads(self.run_headway("info", "b", "--json")[0])["storage"], "durable"
        )
        self.assertIn("repeats every 1d", self.run_headway("scheduled", "b")[0])
        self.run_headway("pub", "b", "t", "2", "--every=1s", "--key=k")
        self.assertEqual(
            self.run_headway("sub", "b", "--after=0", "--count=2", "--data")[0], "2\n2\n"
        )
        self.assertEqual([row["everyMs"] for row in self.scheduled()], [1000])
        self.assertEqual(self.run_headway("scheduled", "b", "--cancel=k")[0], "1\n")
        self.assertIn(
            "--every requires --key",
            self.run_headway("pub", "b", "t", "1", "--every=1d", status=2)[1],
        )
        self.run_headway("pub", "b", "t", "1", "--every=999ms", "--key=k", status=2)

    def test_a_queue_skips_occurrences_while_the_last_one_waits(self):
        def declare(bus):
            self.run_headway("pub", bus, "t", "1", "--every=1s", "--key=k")

        def read(*words):
            return json.loads(self.run_headway(*words, "--json")[0])

        def wait_for_two_periods():
            due_ms = read("scheduled", "b")["at"]
            self.wait(lambda: read("scheduled", "b")["at"] >= due_ms + 2000, "two periods")

        self.run_headway("create", "stream", "--storage=durable")
        self.run_headway("group", "create", "stream", "g")
        self.run_headway("create", "b", "--queue")
        for bus in "stream", "b":
            declare(bus)
        wait_for_two_periods()
        for group in "g", "idle":
            self.run_headway("group", "create", "b", group)
        declare("b")
        wait_for_two_periods()
        self.assertEqual(read("info", "b")["lastEventId"], 1)
        self.run_headway("sub", "stream", "--after=0", "--count=3")
        self.run_headway("work", "b", "g", "--until-empty", "--", "true")
        self.run_headway("sub", "b", "--after=0", "--count=2")

    def test_every_takes_a_new_time_of_day_but_not_another_day(self):
        def errors(at, key="k"):
            return self.run_headway(
                "pub", "b", "t", "1", "--every=7d", f"--key={key}", f"--at={at}"
            )[1]

        day = f"{datetime.now(timezone.utc) + timedelta(days=2):%Y-%m-%d}"
        self.assertEqual(
            errors(f"{day}T09:00:00Z") + errors(f"{day}T09:00:00Z") + errors("+20m", "other"), ""
        )
        self.assertEqual(errors(f"{day}T09:30:00Z"), "")
        later = f"{datetime.fromisoformat(day) + timedelta(days=1):%Y-%m-%d}"
        for at in f"{later}T09:30:00Z", f"{day}T10:00:01Z":
            self.assertIn("--cancel=k", errors(at))
        self.assertEqual(
            self.scheduled()[-1]["at"],
            datetime.fromisoformat(f"{day}T09:30:00+00:00").timestamp() * 1000,
        )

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


class Times(Case):
    def test_time_of_day_is_the_next_one(self):
        self.env["TZ"] = "XYZ-5"
        now = datetime.now(timezone(timedelta(hours=5))).replace(second=0, microsecond=0)
        for minutes, wanted in (10, 10), (-10, 24 * 60 - 10):
            printed = self.run_headway(
                "pub", "b", "t", "1", f"--at={now + timedelta(minutes=minutes):%H:%M}"
            )[0]
            self.assertEqual(printed.strip(), (now + timedelta(minutes=wanted)).isoformat())

    def test_time_in_the_past_is_reported(self):
        self.env["TZ"] = "UTC"
        for time_text, shown in ("2020-02-03 04:05", "2020-02-03T04:05:00"), (
            "@0",
            "1970-01-01T00:00:00",
        ):
            err = self.run_headway(
                "pub", "b", "t", "1", f"--at={time_text}", "--key=k", "--replace"
            )[1]
            self.assertRegex(
                err, rf"\Aheadway: --at is in the past \({shown}.*\); publishing immediately\n\Z"
            )
        for time_text in "now", "00:00", "tomorrow":
            self.assertEqual(self.run_headway("pub", "b", "t", "1", f"--at={time_text}")[1], "")

    def test_time_too_far_ahead(self):
        limit = int(time.time()) + 366 * 86400
        self.run_headway("pub", "b", "t", "1", f"--at=@{limit}")
        self.assertIn(
            "--at can be at most 366 days ahead",
            self.run_headway("pub", "b", "t", "2", f"--at=@{limit + 600}", status=2)[1],
        )


class Tokens(Case):
    def create_token(self, *options):
        return self.run_headway("token", "create", "app", "publish", "b", *options)[0].strip()

    def publish(self, token, *arguments, stdin=""):
        with mock.patch.dict(self.env, HEADWAY_TOKEN=token):
            return self.run_headway(
                f"--http={self.tcp_url}", "pub", "b", "t", *arguments, plain=True, stdin=stdin
            )

    def test_the_recurring_event_of_another_owner_is_not_doubled_in_silence(self):
        token, nightly = self.create_token(), ("1", "--every=1d", "--key=k")
        self.run_headway("create", "b", "--storage=durable")
        self.assertEqual(self.publish(token, *nightly)[1], "")
        self.assertIn("token:app has", self.run_headway("pub", "b", "t", *nightly, status=1)[1])
        self.run_headway("scheduled", "b", "--cancel=k")
        self.run_headway("pub", "b", "t", *nightly)
        for _ in "first", "repeated":
            self.assertIn("both are published", self.publish(token, *nightly)[1])

    def test_revoke_counts_the_waiting_events_of_that_token(self):
        self.run_headway("pub", "b", "t", "0", "--in=1h")
        for count, said in (
            2,
            "headway: 2 scheduled events of this token will be refused when they are due\n",
        ), (0, ""):
            token = self.create_token()
            for _ in range(count):
                self.publish(token, "1", "--in=1h")
            self.run_headway("token", "renew", "app")
            self.assertEqual(self.run_headway("token", "revoke", "app"), ("", said))

    def test_pub_warns_only_if_the_token_expires_first(self):
        self.run_headway("create", "b", "--storage=durable")
        token = self.create_token("--expires=1h")
        for arguments in ["1"], ["--lines"]:
            self.assertEqual(self.publish(token, *arguments, "--in=50m", stdin="x\ny\n")[1], "")
            (warning,) = self.publish(token, *arguments, "--in=70m", stdin="x\ny\n")[1].splitlines()
            expiry = warning.removeprefix("headway: the token expires at ").partition(";")[0]
            self.assertAlmostEqual(
                datetime.fromisoformat(expiry).timestamp(), time.time() + 3600, delta=120
            )
        self.assertEqual(len(self.run_headway("scheduled", "b")[0].splitlines()), 6)
        token = self.run_headway("token", "renew", "app", "--expires=2h")[0].strip()
        self.assertEqual(self.publish(token, "1", "--in=70m")[1], "")


class HttpTokens(Tokens):
    http = True


class Refused(Case):
    def test_list_and_remove(self):
        self.run_headway("pub", "b", "t", "0", "--in=1h", "--key=k", "--replace")
        self.assertEqual(self.run_headway("scheduled", "b")[1], "")
        handler = Program(
            [
                HEADWAY,
                "handle",
                "b",
                "--phase=pre",
                "--name=guard",
                "--",
                "sh",
                "-c",
                r"printf 'no\302\233way' >&2; exit 1",
            ],
            self.env,
        )
        self.programs.append(handler)
        deadline = time.monotonic() + PATIENCE
        while "Denied" not in self.run_headway("pub", "b", "t", "0", status=None)[1]:
            self.assertLess(time.monotonic(), deadline)
        for key in "first", "second":
            self.run_headway("pub", "b", "t", '"a\u009b"', "--in=0", f"--key={key}")
        while (
            len(rows := self.run_headway("scheduled", "b", "--refused", "--json")[0].splitlines())
            < 2
        ):
            self.assertLess(time.monotonic(), deadline)
        row = json.loads(rows[0])
        self.assertEqual(
            (row["key"], row["event"]["data"], row["reason"].partition(":")[0]),
            ("first", "a\u009b", "denied"),
        )
        self.assertTrue(row["at"] <= row["refusedAt"] <= time.time() * 1000)
        out, err = self.run_headway("scheduled", "b", "--refused")
        self.assertRegex(
            out,
            r'\A\S+  first  t  \S+  "a\\u009b"\n    refused at \S+: denied: .*no\\u009bway.*\n\S+  second ',
        )
        self.assertEqual(err, "")
        self.assertIn("--refused lists them", self.run_headway("scheduled", "b")[1])
        self.assertIn(
            "no refused event",
            self.run_headway("scheduled", "b", "--refused", "--cancel=k", status=1)[1],
        )
        for option in "--cancel=first", "--cancel-all":
            self.assertEqual(self.run_headway("scheduled", "b", "--refused", option)[0], "1\n")
        out, err = self.run_headway("scheduled", "b")
        self.assertEqual((out.split()[1], err), ("k", ""))


class HttpRefused(Refused):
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
                return next(
                    int(line.split()[1])
                    for line in file
                    if line.startswith("voluntary_ctxt_switches")
                )

        self.run_headway("pub", "b", "t", "1", "--in=1h")
        self.run_headway("pub", "b", "t", "1", "--retain", "--ttl=1h")
        # The command has read the bus, whose watch takes two more rounds of a second to end.
        time.sleep(3.5)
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
        self.assertEqual(reader.wait_lines(2), ["playing", "playing"])
        self.assertNotIn("line 0", "".join(writer.err))
        writer.kill()
        self.assertEqual(reader.wait_lines(3)[2], "null")


class TransientOverHttp(Transient):
    http = True


if __name__ == "__main__":
    main()
