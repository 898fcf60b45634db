#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Values that expire and scheduled events in a real headwayd: restarts, crashes, a clock that
jumps, and docs/scheduled.md.
"""
import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import time

from cli_case import HEADWAY, Case, main
from daemon_harness import Case as DaemonCase, ask, read_text, wait_until
from support import faketime_library, needs
from timing import stretched

HERE = os.path.dirname(os.path.abspath(__file__))


class TimedCase(Case):
    def events(self, bus="b"):
        return [json.loads(line) for line in self.run_headway("log", bus, "--json")[0].splitlines()]

    def value(self):
        return self.run_headway("get", "b", "--data", status=None)[0]

    def schedule(self, delays_ms):
        lines = "".join(
            json.dumps({"topic": "t", "data": n, "delayMs": delay}) + "\n"
            for n, delay in enumerate(delays_ms)
        )
        self.run_headway("pub", "b", "--ndjson", stdin=lines)

    def assert_arrive_once(self, count):
        wait_until(
            lambda: len(self.events()) >= count
            and not self.run_headway("scheduled", "b", "--json")[0].strip("[]\n"),
            "all events",
        )
        self.assertEqual([event["data"] for event in self.events()], list(range(count)))


class RestartTest(TimedCase):
    def test_events_arrive_once_over_clean_restarts(self):
        self.schedule(range(300, 1500, 2))
        for _ in range(4):
            time.sleep(0.25)
            self.restart_daemon()
        self.assert_arrive_once(600)

    def test_events_arrive_once_over_crashes_on_a_durable_bus(self):
        self.run_headway("create", "b", "--storage=durable")
        self.schedule(range(300, 1500, 2))
        for _ in range(8):
            time.sleep(0.12)
            self.restart_daemon(signal.SIGKILL)
        self.assert_arrive_once(600)

    def test_a_recurring_event_keeps_its_next_time_over_a_crash(self):
        self.run_headway("pub", "b", "t", "1", "--every=1d", "--in=0", "--key=k")
        wait_until(self.events, "the first occurrence")
        before = self.run_headway("scheduled", "b")[0]
        self.restart_daemon(signal.SIGKILL)
        self.assertIn("repeats every 1d", before)
        self.assertEqual((self.run_headway("scheduled", "b")[0], len(self.events())), (before, 1))

    def test_a_schedule_moves_with_its_bus(self):
        self.schedule([1500])
        self.run_headway("set", "b", "--storage=durable")
        self.restart_daemon(signal.SIGKILL)
        self.assert_arrive_once(1)

    def test_a_revoked_token_publishes_nothing(self):
        self.run_headway("create", "b", "--storage=durable")
        for name in "kept", "revoked":
            self.env["HEADWAY_TOKEN"] = self.run_headway("token", "create", name, "publish", "b")[
                0
            ].strip()
            self.run_headway(f"--http={self.tcp_url}", "pub", "b", name, "1", "--in=2s")
        self.run_headway("token", "revoke", "revoked")
        self.restart_daemon()
        wait_until(
            lambda: "headway_scheduled_refused_total 1" in self.run_headway("metrics")[0],
            "the refusal",
        )
        self.assertEqual([event["topic"] for event in self.events()], ["kept"])

    def test_values_expire_across_a_restart(self):
        for storage, number in ("memory", signal.SIGTERM), ("durable", signal.SIGKILL):
            with self.subTest(storage):
                self.run_headway("create", "b", f"--storage={storage}")
                lines = self.start("pub", "b", "passing", "--lines", "--retain", "--transient")
                print("a", file=lines.process.stdin, flush=True)
                wait_until(self.value, "the transient value")
                self.run_headway("pub", "b", "brief", "1", "--retain", "--ttl=800ms")
                self.run_headway("pub", "b", "lasting", "2", "--retain", "--ttl=1h")
                lines.process.send_signal(signal.SIGSTOP)
                self.restart_daemon(number)
                wait_until(lambda: self.value() == "2\n", "both removals")
                self.assertEqual(
                    {
                        event["topic"]: event["_meta"]["expired"]
                        for event in self.events()
                        if event["data"] is None
                    },
                    {"passing": "disconnected", "brief": "ttl"},
                )
                lines.stop()
                self.run_headway("close", "b")


class PromiseTest(TimedCase):
    """What was accepted happens, and what does not happen is said."""

    def setUp(self):
        super().setUp()
        self.run_headway("create", "b", "--storage=durable")

    def test_a_time_in_seconds_is_refused(self):
        at = int(time.time()) + 86400
        self.assertIn(
            "is in milliseconds",
            self.run_headway(
                "pub", "b", "t", "--ndjson", stdin=f'{{"data":1,"at":{at}}}', status=None
            )[1],
        )
        self.assertIn(
            f"--at=@{at}", self.run_headway("pub", "b", "t", "1", f"--at={at}", status=2)[1]
        )
        self.assertIn(
            "milliseconds",
            self.run_headway("pub", "b", "t", "1", f"--at=@{at // 1000}", status=None)[1],
        )
        self.assertEqual((self.events(), self.run_headway("scheduled", "b")[0]), ([], ""))

    def test_the_next_run_takes_the_key_of_the_last(self):
        self.assertEqual(self.run_headway("pub", "b", "t", "1", "--in=0", "--key=tick")[1], "")
        wait_until(self.events, "the first run")
        self.assertRegex(
            self.run_headway("pub", "b", "t", "1", "--in=1m", "--key=tick")[1],
            "nothing was scheduled.*--replace",
        )
        self.assertEqual(self.run_headway("scheduled", "b")[0], "")
        self.assertEqual(self.run_headway("pub", "b", "t", "1", "--in=1h", "--key=tick")[1], "")
        for option in "--in=1h", "--in=20m", "--in=2h", "--at=+3h":
            self.assertRegex(
                self.run_headway("pub", "b", "t", "1", option, "--key=tick")[1],
                "nothing was scheduled.*--replace",
            )
        self.assertEqual(
            self.run_headway("pub", "b", "t", "1", "--in=1h", "--key=tick", "--replace")[1], ""
        )
        self.assertEqual(len(self.run_headway("scheduled", "b")[0].splitlines()), 1)

    def test_close_counts_the_scheduled_events(self):
        self.schedule([3_600_000] * 3)
        self.assertIn("3 scheduled events were deleted", self.run_headway("close", "b")[1])
        self.run_headway("create", "other")
        self.assertEqual(self.run_headway("close", "other")[1], "")


class HttpPromiseTest(PromiseTest):
    http = True


class ShortageTest(TimedCase):
    flags = ("--set=values-max=2",)

    def test_a_value_whose_room_goes_while_a_handler_decides_is_delayed(self):
        self.run_headway("create", "b")
        script = f"touch {self.folder}/asked; until [ -e {self.folder}/taken ]; do sleep 0.01; done"
        self.start(
            "handle",
            "b",
            "due",
            "--phase=pre",
            "--name=guard",
            "--timeout=1m",
            "--",
            "sh",
            "-c",
            script,
        ).wait_error("registered")
        self.run_headway("pub", "b", "due", "1", "--retain", "--in=0")
        wait_until(lambda: os.path.exists(f"{self.folder}/asked"), "the call of the handler")
        self.run_headway("pub", "b", "other", "2", "--retain")
        pathlib.Path(self.folder, "taken").touch()
        wait_until(lambda: self.run_headway("scheduled", "b") != ("", ""), "the refusal")
        self.run_headway("pub", "b", "other", "null", "--retain")
        wait_until(lambda: self.value() == "1\n", "the scheduled value")


class EndTest(DaemonCase):
    def test_a_close_tells_its_caller_and_the_journal(self):
        daemon = self.run_daemon()
        with contextlib.closing(daemon.http()) as connection:
            for _ in range(2):
                ask(
                    connection,
                    "POST",
                    "/bus/b/events",
                    {"topic": "t", "data": 1, "delayMs": 3_600_000},
                )
            connection.request("DELETE", "/bus/b")
            self.assertEqual(connection.getresponse().headers["Headway-Scheduled-Events"], "2")
        wait_until(
            lambda: 'bus "b" was closed with 2 scheduled events' in daemon.errors(),
            "the line in the journal",
        )

    def test_a_stop_tells_a_handler_what_it_has_missed(self):
        def note(_connection, message, *_):
            if message.get_member() == "Lost":
                signals.append(message.get_body().unpack())
            return message

        daemon = self.run_daemon("--set=drain-window-ms=100")
        client, signals = self.client(), []
        client.create("b")
        client.connection.add_filter(note)
        client.hold_events("b", "post")
        client.publish_many("b", 3)
        self.assert_clean(daemon)
        # It was called for the first event.
        self.assertEqual(wait_until(lambda: signals, "the signal"), [(2,)])


@needs("libfaketime")
class ClockTest(TimedCase):
    """libfaketime sets the wall clock of headwayd and leaves its monotonic clock alone, as a
    suspend does.
    """

    def set_clock(self, offset):
        with open(f"{self.folder}/clock.new", "w", encoding="utf-8") as file:
            file.write(offset)
        os.rename(file.name, f"{self.folder}/clock")

    def start_daemon(self):
        plain = self.env
        self.set_clock("+0")
        self.env = dict(
            plain,
            LD_PRELOAD=faketime_library(),
            FAKETIME_TIMESTAMP_FILE=f"{self.folder}/clock",
            FAKETIME_NO_CACHE="1",
            FAKETIME_DONT_FAKE_MONOTONIC="1",
        )
        super().start_daemon()
        self.env = plain

    @stretched
    def test_the_clock_jumps_an_hour_either_way(self, stretch):
        self.schedule([1000 * stretch, 1_800_000, 1_800_001])
        self.set_clock("-1h")
        time.sleep(0.5 + stretch)
        self.assertEqual(self.events(), [])
        self.set_clock("+1h")
        self.assert_arrive_once(3)
        self.set_clock("+0")
        time.sleep(1.1)
        self.assertEqual(len(self.events()), 3)


class ExamplesTest(TimedCase):
    def test_the_page(self):
        pages = "".join(
            read_text(os.path.join(HERE, "..", "..", "docs", name))
            for name in ("events.md", "scheduled.md")
        ).partition("## Retained values")[2]
        blocks = re.findall(r"^```sh\n(.*?)^```$", pages, re.M | re.S)
        env = {**self.env, "PATH": os.path.dirname(HEADWAY) + os.pathsep + self.env["PATH"]}
        done = subprocess.run(
            ["sh", "-ec", "".join(blocks)], env=env, capture_output=True, text=True, check=True
        )
        self.assertIn("backup.missing", done.stdout)
        self.assertIn("repeats every 1d", done.stdout)
        self.assertIn(
            'repeats at "@monthly" in Europe/Berlin', self.run_headway("scheduled", "chores")[0]
        )
        self.assertEqual(self.events("bar")[0]["_meta"]["ttlMs"], 60_000)
        self.assertIn("tea", self.run_headway("scheduled", "reminders")[0])
        self.assertNotIn("backup", self.run_headway("scheduled", "alarms")[0])


if __name__ == "__main__":
    main()
