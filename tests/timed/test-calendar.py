#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Calendar events in a real headwayd. tests/base/test-cron.py has the calculation of their times.
"""
import contextlib
import json
import os
import pathlib
import pty
import shutil
import signal
import subprocess
import time
import zoneinfo
from datetime import datetime

from cli_case import Case, main
from limits_case import DURABLE, LimitsCase
from daemon_harness import GLib, path_of_bus, wait_until
from support import faketime_library, needs

LEAP_DAY = "0 0 29 2 *"


def to_ms(text):
    return int(datetime.fromisoformat(text).timestamp() * 1000)


class CommandTest(Case):
    def scheduled(self):
        return [
            json.loads(line)
            for line in self.run_headway("scheduled", "b", "--json")[0].splitlines()
        ]

    def declare(self, cron, *options, **arguments):
        return self.run_headway(
            "pub", "b", "t", "null", f"--cron={cron}", "--key=k", *options, **arguments
        )

    def test_declare_list_change_and_cancel(self):
        self.env["TZ"] = "Asia/Kolkata"
        printed, errors = self.declare(LEAP_DAY)
        self.assertRegex(printed + errors, r"^\d{4}-02-29T00:00:00\+05:30\n$")
        self.assertEqual(self.declare(f" {LEAP_DAY}\t"), (printed, ""))
        self.assertEqual(
            [(row["at"], row["cron"], row["timeZone"]) for row in self.scheduled()],
            [(to_ms(printed.strip()), LEAP_DAY, "Asia/Kolkata")],
        )
        self.assertIn(
            f'repeats at "{LEAP_DAY}" in Asia/Kolkata', self.run_headway("scheduled", "b")[0]
        )
        self.assertIn("-02-29T05:30", self.declare(LEAP_DAY, "--time-zone=UTC")[0])
        self.assertIn("-01-01T00:00", self.declare("@yearly", "--priority=-2")[0])
        self.assertIn("has priority -2", self.run_headway("scheduled", "b")[0])
        self.restart_daemon(signal.SIGKILL)
        self.assertEqual([row["cron"] for row in self.scheduled()], ["@yearly"])
        self.assertEqual(
            (self.run_headway("scheduled", "b", "--cancel=k")[0], self.scheduled()), ("1\n", [])
        )

    def test_a_terminal_gets_three_times(self):
        leader, follower = pty.openpty()
        with open(leader, "rb", buffering=0) as screen, open(follower, "wb") as output:
            subprocess.run(
                self.command("pub", "b", "t", "1", "--cron=@yearly", "--key=k"),
                env=self.env,
                stdout=output,
                check=True,
            )
            years = [int(screen.readline()[:4]) for _ in range(3)]
        self.assertEqual(years, [years[0], years[0] + 1, years[0] + 2])

    def test_mistakes_are_explained(self):
        for arguments, pattern in [
            (["--cron=Mon..Fri 07:30"], "calendar event of systemd.*30 7"),
            (["--cron=daily"], "systemd.*@daily"),
            (["--cron=30", "7", "a.txt", "b.txt", "a.txt", "b.txt", "1"], "shell.*quotes"),
            (["--cron=0 0 / / / / 1"], "shell.*quotes"),
            (["--cron=17 * * * * root cd / && run-parts"], "without seconds, year or command"),
            (["--cron=0 0 31 2 *"], "never matches"),
            (["--cron=@daily", "--in=1h"], "cannot be used with"),
            (["--cron=@daily", "--every=1h"], "cannot be used with"),
            (["--time-zone=UTC"], "requires --cron"),
        ]:
            self.assertRegex(
                self.run_headway("pub", "b", "t", "1", "--key=k", *arguments, status=2)[1], pattern
            )
        self.assertIn(
            "requires --key", self.run_headway("pub", "b", "t", "1", "--cron=@daily", status=2)[1]
        )
        self.env["TZ"] = "Mars/Gale"
        self.assertRegex(self.declare("@daily", status=2)[1], "Mars/Gale.*--time-zone")
        self.assertRegex(
            self.declare("@daily", "--time-zone=Europe/Bonn", status=1)[1],
            '"Europe/Bonn" is unknown.*tzdata-legacy',
        )
        self.assertEqual(self.scheduled(), [])


class HttpCommandTest(CommandTest):
    http = True


class CalendarCase(LimitsCase):
    environment = {}

    def start_daemon(self):
        self.daemon = self.run_daemon(f"--config={self.settings}", env=self.environment)

    def begin_bus(self, **options):
        self.begin()
        self.call("PUT", "b", {**DURABLE, **options})

    def declare(self, cron, key="k", **members):
        return self.call(
            "POST", "b/events", {"topic": key, "data": 1, "key": key, "cron": cron, **members}
        )

    def listed(self):
        return self.pages("b/scheduled", "events")


class RouteTest(CalendarCase):
    def test_every_way_to_declare(self):
        self.begin_bus()
        at = self.declare(LEAP_DAY)["at"]
        self.assertEqual(time.gmtime(at / 1000)[1:5], (2, 29, 0, 0))
        self.ask(
            "POST", "b/topics/t?cron=0+0+29+2+*&timeZone=Etc/GMT-1", 1, Idempotency_Key="route"
        )
        self.offer(
            "b",
            [{"topic": "t", "data": 1, "key": "line", "cron": LEAP_DAY, "timeZone": "Etc/GMT-2"}],
        )
        options = {"key": "dbus", "cron": LEAP_DAY, "time-zone": "Etc/GMT-3"}
        self.client().bus(
            "b",
            "Publish",
            "(ssa{sv})",
            "t",
            "1",
            {name: GLib.Variant("s", value) for name, value in options.items()},
        )
        self.assertEqual(
            [(each["key"], (at - each["at"]) / 3_600_000) for each in self.listed()],
            [("dbus", 3), ("line", 2), ("route", 1), ("k", 0)],
        )
        self.assertEqual(
            [
                each["time-zone"]
                for each in self.client().bus("b", "DescribeScheduled", "(a{sv})", {})[0]
            ],
            ["Etc/GMT-3", "Etc/GMT-2", "Etc/GMT-1", "UTC"],
        )

    def test_a_refusal_changes_nothing(self):
        self.begin_bus()
        self.declare(LEAP_DAY)
        before = self.listed()
        for members, pattern in [
            ({"cron": "0 0 0 * *"}, "day of the month"),
            ({"timeZone": "Mars/Gale"}, "Mars/Gale"),
            ({"timeZone": "../../../etc/localtime"}, "unknown"),
            ({"everyMs": 1000}, "period"),
            ({"at": 10**12}, "a time"),
            ({"delayMs": 5}, "delay"),
            ({"key": None}, "key"),
            ({"cron": None, "timeZone": "UTC"}, "cron"),
        ]:
            event = {"topic": "k", "data": 2, "key": "k", "cron": "@daily", **members}
            status, answer = self.ask(
                "POST",
                "b/events",
                {name: value for name, value in event.items() if value is not None},
            )
            self.assertEqual((status, answer["code"]), (400, "invalid_option"), members)
            self.assertRegex(answer["error"], pattern)
        self.assertEqual((self.listed(), self.log("b")), (before, []))


class ZoneTest(CalendarCase):
    def install_zone(self):
        pathlib.Path(self.folder, "zones/Europe").mkdir(parents=True, exist_ok=True)
        shutil.copy("/usr/share/zoneinfo/Europe/Berlin", f"{self.folder}/zones/Europe")

    def test_a_cancellation_does_not_overtake_a_publish_that_waits_for_its_zone(self):
        self.begin_bus()
        client = self.client()
        options = {
            "key": GLib.Variant("s", "k"),
            "cron": GLib.Variant("s", "@daily"),
            "time-zone": GLib.Variant("s", "Asia/Tokyo"),
        }
        self.daemon.kill(signal.SIGSTOP)
        for method, arguments in (
            ("Publish", GLib.Variant("(ssa{sv})", ("t", "1", options))),
            ("CancelScheduled", GLib.Variant("(sa{sv})", ("k", {}))),
        ):
            client.connection.call(
                "org.headway.Headway1",
                path_of_bus("b"),
                "org.headway.Headway1.Bus",
                method,
                arguments,
                None,
                0,
                -1,
            )
        client.connection.flush_sync()
        self.daemon.kill(signal.SIGCONT)
        client.bus(
            "b", "Publish", "(ssa{sv})", "t", "1", {**options, "key": GLib.Variant("s", "last")}
        )
        self.assertEqual([each["key"] for each in self.listed()], ["last"])

    def test_everybody_pays_for_the_zones_of_their_own_events(self):
        self.begin(memory_max_bytes=16 << 20)
        self.call("PUT", "b", DURABLE)
        modest, greedy = self.token("modest", "publish b"), self.token("greedy", "publish b")
        for number, zone in enumerate(sorted(zoneinfo.available_timezones() - {"localtime"})):
            event = {"topic": "t", "data": 1, "cron": LEAP_DAY, "timeZone": zone}
            self.call("POST", "b/events", {**event, "key": "k"}, modest)
            if (answer := self.ask("POST", "b/events", {**event, "key": f"k{number}"}, greedy))[
                0
            ] != 200:
                break
        self.assertEqual(answer[1].get("code"), "quota_exceeded")

    def test_an_event_waits_for_its_zone(self):
        self.environment = {"TZDIR": f"{self.folder}/zones"}
        self.install_zone()
        self.begin_bus()
        self.declare(LEAP_DAY, timeZone="Europe/Berlin")
        before = self.listed()
        os.remove(f"{self.folder}/zones/Europe/Berlin")
        self.restart()
        self.assertIn(
            "Europe/Berlin", wait_until(lambda: self.listed()[0].get("reason"), "the reason")
        )
        wait_until(lambda: "Europe/Berlin" in self.daemon.errors(), "the line in the journal")
        self.assertEqual(self.listed()[0].keys() - before[0].keys(), {"reason"})
        self.restart(is_crash=True)
        self.install_zone()
        wait_until(lambda: self.listed() == before, "the zone")


@needs("libfaketime")
class ClockTest(CalendarCase):
    """libfaketime sets the wall clock of headwayd and leaves its monotonic clock alone, as a
    suspend does.
    """

    def set_clock(self, text):
        pathlib.Path(self.folder, "clock.new").write_text(
            f"{to_ms(text) // 1000 - int(time.time()):+}"
        )
        os.rename(f"{self.folder}/clock.new", f"{self.folder}/clock")

    def begin_at(self, text, storage="durable", **variables):
        self.set_clock(text)
        self.environment = {
            "LD_PRELOAD": faketime_library(),
            "FAKETIME_NO_CACHE": "1",
            "FAKETIME_TIMESTAMP_FILE": f"{self.folder}/clock",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            **variables,
        }
        self.begin_bus(storage=storage)

    def assert_published(self, next_time, *times, key="k"):
        with contextlib.suppress(AssertionError):
            wait_until(
                lambda: [each["at"] for each in self.listed() if each["key"] == key]
                == [to_ms(next_time)],
                "the next time",
            )
        self.assertEqual(
            [each["at"] for each in self.listed() if each["key"] == key], [to_ms(next_time)]
        )
        self.assertEqual(
            [
                each["_meta"]["scheduledAt"]
                for each in self.pages("b/log", "events")
                if each["topic"] == key
            ],
            [to_ms(each) for each in times],
        )

    def test_a_restart_and_a_suspend_across_due_times(self):
        self.begin_at("2030-01-04T07:00+01:00")
        self.declare("30 7 * * mon-fri", timeZone="Europe/Berlin", priority=3)
        self.daemon.stop(signal.SIGKILL)
        self.set_clock("2030-01-04T08:00+01:00")
        self.start_daemon()
        self.assert_published("2030-01-07T07:30+01:00", "2030-01-04T07:30+01:00")
        self.restart(is_crash=True)
        self.assertEqual(
            self.declare("30 7 * * MON-FRI", timeZone="Europe/Berlin", priority=3)["at"],
            to_ms("2030-01-07T07:30+01:00"),
        )
        self.set_clock("2030-01-09T12:00+01:00")
        self.assert_published(
            "2030-01-10T07:30+01:00", "2030-01-04T07:30+01:00", "2030-01-07T07:30+01:00"
        )
        self.assertEqual(
            [each["_meta"]["jobPriority"] for each in self.pages("b/log", "events")], [3, 3]
        )
        # A clock that is set back does not bring a time again.
        self.set_clock("2030-01-04T07:29:59+01:00")
        self.restart()
        self.declare("30 7 * * mon-fri", timeZone="Europe/Berlin", priority=3)
        self.assert_published(
            "2030-01-10T07:30+01:00", "2030-01-04T07:30+01:00", "2030-01-07T07:30+01:00"
        )

    def check_a_clock_that_was_ahead(self, storage):
        def list_times():
            return {each["key"]: each["at"] for each in self.listed()}

        def wait_for(text):
            expected = {**before, **dict.fromkeys(keys, to_ms(text))}
            wait_until(lambda: list_times() == expected, text)

        self.begin_at("2030-01-09T12:00Z", storage)
        # More events than one slice of the search has.
        keys = [f"k{number}" for number in range(300)]
        hourly = {"topic": "t", "data": 1, "cron": "30 * * * *", "timeZone": "Asia/Tokyo"}
        self.offer("b", [{**hourly, "key": key} for key in keys])
        self.declare("0 13 * * *", "fixed")
        for name in "everyMs", "delayMs":
            self.call("POST", "b/events", {"topic": "t", "data": 1, "key": name, name: 3_600_000})
        before = list_times()
        self.set_clock("2030-01-07T10:00Z")
        wait_for("2030-01-07T10:30Z")
        self.daemon.stop()
        self.set_clock("2030-01-05T08:00Z")
        self.start_daemon()
        wait_for("2030-01-05T08:30Z")
        self.assertEqual(self.log("b"), [])

    def test_a_clock_that_was_ahead_on_a_durable_bus(self):
        self.check_a_clock_that_was_ahead("durable")

    def test_a_clock_that_was_ahead_on_a_memory_bus(self):
        self.check_a_clock_that_was_ahead("memory")

    def test_the_earlier_time_is_answered_stored_and_published(self):
        self.begin_at("2030-01-09T12:00Z")
        self.declare("*/30 13 * * *")
        self.set_clock("2030-01-08T12:00Z")
        self.assertEqual(self.declare("*/30 13 * * *")["at"], to_ms("2030-01-08T13:00Z"))
        self.set_clock("2030-01-07T12:00Z")
        self.assert_published("2030-01-07T13:00Z")
        self.daemon.stop()
        self.set_clock("2030-01-07T13:10Z")
        self.start_daemon()
        self.assert_published("2030-01-07T13:30Z", "2030-01-07T13:00Z")

    def test_the_start_of_daylight_saving_time(self):
        self.begin_at("2030-03-31T01:50+01:00")
        self.declare("30 2 * * *", timeZone="Europe/Berlin")
        self.declare("30 * * * *", "hourly", timeZone="Europe/Berlin")
        self.set_clock("2030-03-31T03:00+02:00")
        self.assert_published("2030-04-01T02:30+02:00", "2030-03-31T03:00+02:00")
        self.assert_published("2030-03-31T03:30+02:00", key="hourly")

    def test_the_end_of_daylight_saving_time(self):
        first, second = "2030-10-27T02:30+02:00", "2030-10-27T02:30+01:00"
        self.begin_at("2030-10-27T02:00+02:00")
        self.declare("30 2 * * *", timeZone="Europe/Berlin")
        self.declare("30 * * * *", "hourly", timeZone="Europe/Berlin")
        self.set_clock(first)
        self.assert_published(second, first, key="hourly")
        self.restart(is_crash=True)
        self.set_clock(second)
        self.assert_published("2030-10-27T03:30+01:00", first, second, key="hourly")
        self.assert_published("2030-10-28T02:30+01:00", first)

    def test_a_due_event_waits_for_its_zone_and_holds_up_no_other(self):
        zone = pathlib.Path(self.folder, "zones/Japan")
        zone.parent.mkdir()
        shutil.copy("/usr/share/zoneinfo/Asia/Tokyo", zone)
        self.begin_at("2030-01-01T12:00Z", TZDIR=str(zone.parent))
        self.declare("@daily", timeZone="Japan")
        self.declare("@daily", "other")
        zone.unlink()
        self.daemon.stop()
        self.set_clock("2030-01-02T12:00Z")
        self.start_daemon()
        self.assert_published("2030-01-03T00:00Z", "2030-01-02T00:00Z", key="other")
        self.assert_published("2030-01-02T00:00+09:00")
        shutil.copy("/usr/share/zoneinfo/Asia/Tokyo", zone)
        self.assert_published("2030-01-03T00:00+09:00", "2030-01-02T00:00+09:00")


if __name__ == "__main__":
    main()
