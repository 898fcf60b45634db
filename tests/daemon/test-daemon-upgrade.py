# SPDX-License-Identifier: LGPL-2.1-or-later
"""The state directories of 0.3.0 and later open whole, and their jobs and timers go on.

Those of 0.7.0 to 0.9.0 are left to the suite `long`, because that of 0.10.0 has the same format and
all their kinds of records.
"""

import contextlib
import datetime
import gzip
import itertools
import json
import os
import pathlib
import shutil
import subprocess
import time

from daemon_harness import Case, ask, main, wait_until
from release_case import ReleaseChecks, narrow
from support import faketime_library, long, needs
from timing import stretched

STATES = pathlib.Path(__file__).parent / "state"
NEXT_DAY = {
    "LD_PRELOAD": faketime_library(),
    "TZ": "UTC",
    "FAKETIME": "@2100-01-02 12:00:00",
    "FAKETIME_DONT_FAKE_MONOTONIC": "1",
}


def to_ms(text):
    return datetime.datetime.fromisoformat(text).timestamp() * 1000


class FixtureCase(ReleaseChecks, Case):
    fixture = STATES / "format-5"

    def setUp(self):
        super().setUp()
        for folder, name in ("state", "headway.db"), ("run", "rings.db"):
            pathlib.Path(self.folder, folder).mkdir(0o700)
            for packed in self.fixture.glob(f"{name}*.gz"):
                content = gzip.decompress(packed.read_bytes())
                pathlib.Path(self.folder, folder, packed.stem).write_bytes(content)
        for path in self.fixture.iterdir():
            if path.suffix not in (".gz", ".json"):
                folder = "run" if path.name in ("object-number", "last-stop") else "state"
                shutil.copy(path, f"{self.folder}/{folder}")
        self.load_client(self.fixture / "client.json")

    def read_log(self, bus, after):
        return self.call("GET", f"{bus}/log?after={after}")["events"]


class UpgradeTest(FixtureCase):
    remaining = {
        "options/groups/every": [4],
        "options/groups/newest": [8, 9],
        "shared/groups/g": [4, 6, 7, 8],
        "merged/groups/g": [5, 6, 7, 8],
        "lossy/groups/g": [1, 2, 3, 4, *range(14, 31)],
        "ungrouped/groups/new": [1, 2, 3],
    }
    reported_reason = "bad"

    def test_everything_loads_and_survives_a_restart(self):
        for _ in range(2):
            self.daemon = self.run_daemon()
            self.assert_same_answers()
            self.assert_clean(self.daemon)
        for warning in (line for line in self.daemon.errors().splitlines() if "WARNING" in line):
            self.assertIn("share lanes", warning)

    def test_each_unfinished_job_runs_once(self):
        self.daemon = self.run_daemon()
        self.assert_remaining_jobs("chat/groups/g", [2])
        self.call("PUT", "options/groups/every", {"paused": False})
        # After a crash, the queues are rebuilt from whatever the first start has made of their
        # records.
        self.daemon.close()
        self.daemon = self.run_daemon()
        self.assert_jobs_go_on()
        for group, ids in self.remaining.items():
            self.assert_remaining_jobs(group, ids)
        self.assertEqual(
            sorted(self.work_off("suspects/groups/g")), [(1, "t", 2), (2, "t", 2), (3, "t", 1)]
        )

    def test_waiting_reports_arrive(self):
        self.daemon = self.run_daemon()
        last_id = self.saved["answers"]["/bus/reports"]["lastEventId"]
        self.call("PATCH", "reports", {"keepBytes": 2 << 20})
        wait_until(lambda: len(self.read_log("reports", last_id)) >= 3, "the reports")
        self.assertEqual(
            [
                (
                    each["type"],
                    each["topic"],
                    each["data"].get("result"),
                    each["data"].get("reason"),
                )
                for each in self.read_log("reports", last_id)
            ],
            [
                ("job_done", "job.a", "ok", None),
                ("job_failed", "job.b", None, self.reported_reason),
                ("job_cancelled", "job.c", None, None),
            ],
        )

    def test_keys_and_tokens_hold(self):
        self.daemon = self.run_daemon()
        self.assert_keys_hold()
        own = self.call("GET", "timed/scheduled", Authorization=f"Bearer {self.saved['token']}")[
            "events"
        ]
        self.assertEqual([each["event"]["topic"] for each in own], ["of-token"])


@needs("libfaketime")
class ClockTest(FixtureCase):
    def setUp(self):
        super().setUp()
        self.daemon = self.run_daemon(env=NEXT_DAY)

    def test_timers_run_out(self):
        wait_until(lambda: len(self.read_log("timed", 3)) >= 5, "the due events")
        self.assertEqual(
            [each["topic"] for each in self.read_log("timed", 3) if each["data"] is not None],
            ["once", "named", "daily", "of-token"],
        )
        self.assertEqual(
            [each["topic"] for each in self.call("GET", "timed/values")], ["lasting", "named"]
        )
        self.assertEqual(
            [each["key"] for each in self.call("GET", "timed/scheduled")["events"]], ["daily"]
        )
        self.assertEqual([each["topic"] for each in self.read_log("chat", 2)], ["later"])
        self.assertIn((4, "t", 2), self.work_off("states/groups/g"))


class Upgrade04Test(UpgradeTest):
    fixture = STATES / "release-0.4.0"
    remaining = {
        group: ids
        for group, ids in UpgradeTest.remaining.items()
        if not group.startswith("merged/")
    }


class Clock04Test(ClockTest):
    fixture = STATES / "release-0.4.0"


class Upgrade05Test(Upgrade04Test):
    fixture = STATES / "format-8"

    def test_priorities_hold(self):
        self.daemon = self.run_daemon()
        self.assert_priorities_hold()


class Clock05Test(ClockTest):
    fixture = STATES / "format-8"

    def test_a_postponed_job_becomes_due_without_having_used_an_attempt(self):
        self.assertIn((3, "a", 1), self.work_off("urgent/groups/g"))

    def test_a_calendar_event_recurs_in_its_zone(self):
        def list_times():
            return [each["at"] for each in self.call("GET", "calendar/scheduled")["events"]]

        times = [to_ms("2100-01-03T08:30+09:00"), to_ms("2101-01-01T00:00Z")]
        wait_until(lambda: list_times() == times and self.read_log("calendar", 0), "the next time")
        (meta,) = (each["_meta"] for each in self.read_log("calendar", 0))
        self.assertEqual(meta["scheduledAt"], to_ms("2100-01-02T08:30+09:00"))
        self.assertEqual(meta["jobPriority"], 3)


class Killed05Test(FixtureCase):
    fixture = STATES / "format-8-killed"

    def publish(self, number):
        event = {"topic": "t", "data": number, "principal": "shop"}
        return self.call("POST", "keys/events", event, Idempotency_Key=f"order/{number}")

    def test_keys_hold_whose_records_were_deferred(self):
        base = self.saved["answers"]["/bus/keys"]["lastEventId"] - 5
        for _ in range(2):
            self.daemon = self.run_daemon()
            self.assert_same_answers()
            for number in range(1, 6):
                self.assertEqual(self.publish(number), {"id": base + number, "duplicate": True})
            self.assert_clean(self.daemon)
        self.daemon = self.run_daemon()
        self.assertEqual(self.publish(6), {"id": base + 6})


class Upgrade06Test(Upgrade05Test):
    fixture = STATES / "format-9"
    first_id_of_late_buses = 3

    def test_the_time_without_use_still_counts(self):
        self.run_daemon("--config", self.config("bus-expire-seconds=3600\n"))
        client = self.client()
        wait_until(lambda: "idle" not in client.list_buses(), "the end of the unused bus")
        self.assertLessEqual({"kept", "recent"}, client.list_buses().keys())

    def test_buses_that_began_above_the_first_id_are_whole(self):
        self.daemon = self.run_daemon()
        for bus in "session", "recent":
            self.assertEqual(self.read_beginning(bus), (self.first_id_of_late_buses, False), bus)
        self.assertEqual(self.read_beginning("lossy"), (14, True))


class Clock06Test(Clock05Test):
    fixture = STATES / "format-9"


class Killed06Test(Killed05Test):
    fixture = STATES / "format-9-killed"

    def test_a_new_bus_may_have_the_name_of_a_lost_one(self):
        self.daemon = self.run_daemon()
        first_id = self.call("POST", "new/events", {"topic": "t", "data": 1})["id"]
        self.assertEqual(self.read_beginning("new"), (first_id, True))


class Checks07:
    """For what 0.7.0 and later have left both after a clean stop and after SIGKILL."""

    def publish_to(self, bus, topic="t"):
        with contextlib.closing(self.daemon.http()) as connection:
            return ask(connection, "POST", f"/bus/{bus}/events", {"topic": topic, "data": 1})

    def read_reserve(self, bus):
        query = "?after=0&fair=1&follow=0&topic=chatty&topic=quiet.*"
        frames = self.stream(self.daemon, bus, root="bus", query=query).follow()
        return sorted(frame["data"] for frame in frames if frame["type"] == "message")

    def test_an_expired_bus_returns_with_its_options(self):
        self.daemon = self.run_daemon()
        last_id = int(self.saved["positions"]["gone"].partition("@")[0])
        self.assertEqual(self.publish_to("gone"), (200, {"id": last_id + 1}))
        options = {
            "storage": "durable",
            "keepBytes": 2 << 20,
            "expireSeconds": 3600,
            "ringSize": 77,
            "ringEviction": "oldest",
        }
        self.assertEqual(narrow(self.call("GET", "gone"), options), options)

    def test_a_new_epoch_names_the_folder_and_the_closed_bus(self):
        self.daemon = self.run_daemon()
        for bus, position in self.saved["positions"].items():
            self.publish_to(bus)
            former = position.partition("@")[2]
            self.assertRegex(self.call("GET", bus)["epoch"], f"^{former[:3]}.*_{former}$")

    def test_a_required_guard_is_awaited_and_can_return(self):
        self.daemon = self.run_daemon()
        (guard,) = self.client().bus("guarded", "ListHandlers")[0]
        stored = {"name": "amounts", "patterns": ["order.*"], "on-error": "deny", "required": True}
        self.assertEqual(narrow(guard, stored), stored)
        status, answer = self.publish_to("guarded", "order.new")
        self.assertEqual((status, answer["reason"]), (503, "handler_gone"))
        self.assertEqual(self.publish_to("guarded", "other")[0], 200)
        command = [os.environ["HEADWAY"], "handle", "guarded", "order.*", "--name=amounts"]
        command += ["--phase=pre", "--on-error=deny", "--", "true"]
        env = {**os.environ, "DBUS_SESSION_BUS_ADDRESS": self.message_bus.address}
        self.addCleanup(self.enterContext(subprocess.Popen(command, env=env)).kill)
        wait_until(lambda: self.publish_to("guarded", "order.new")[0] == 200, "the guard")

    def test_object_paths_go_on_counting(self):
        self.run_daemon()
        number = int((self.fixture / "object-number").read_text())
        self.assertRegex(self.client().subscribe("guarded"), f"/{number + 1}$")


@long
class Upgrade07Test(Checks07, Upgrade06Test):
    fixture = STATES / "release-0.7.0"

    def test_a_fair_reader_gets_the_reserve(self):
        self.daemon = self.run_daemon()
        self.assertEqual(self.read_reserve("flooded"), [3, 4, 5, 6, 7, 8])

    def test_an_expired_bus_without_events_returns_whole(self):
        self.daemon = self.run_daemon()
        first_id = self.publish_to("void")[1]["id"]
        self.assertEqual(self.call("GET", "void")["storage"], "durable")
        self.assertEqual(self.read_beginning("void"), (first_id, False))

    def test_an_expired_bus_without_a_size_reserves_no_room(self):
        # The other buses leave less than the default of keep-bytes.
        self.daemon = self.run_daemon("--config", self.config(f"store-max-bytes={32 << 20}\n"))
        self.publish_to("unsized")
        bus = self.call("GET", "unsized")
        self.assertEqual((bus["storage"], bus["keepBytes"]), ("durable", 32 << 20))


@long
class Clock07Test(Clock05Test):
    fixture = STATES / "release-0.7.0"


@long
class Killed07Test(Checks07, Killed06Test):
    fixture = STATES / "release-0.7.0-killed"


class Checks08:
    """For what 0.8.0 and later have left both after a clean stop and after SIGKILL."""

    reserving_buses = ("reserved",)

    def list_values(self):
        return [
            [each["topic"] for each in self.call("GET", f"{bus}/values")]
            for bus in ("present", "online")
        ]

    def list_gaps_since_the_value(self, bus, pattern):
        (value,) = self.call("GET", f"{bus}/values")
        return self.call("GET", f"{bus}/log?after={value['id']}&limit=1&topic={pattern}")["gaps"]

    def test_a_durable_reserve_outlasts_another_flood_and_a_crash(self):
        flood = [{"topic": "noise.0", "data": "x" * 1000, "principal": "loud"}] * 600
        for _ in range(2):
            self.daemon = self.run_daemon()
            for bus in self.reserving_buses:
                for _ in range(2):
                    self.call("POST", f"{bus}/events", flood)
                self.assertEqual(self.read_reserve(bus), [3, 4, 5, 6, 7, 8], bus)
                self.assertEqual(self.list_gaps_since_the_value(bus, "quiet.*"), [], bus)
                self.assertTrue(self.list_gaps_since_the_value(bus, "noise.0"), bus)
            self.daemon.close()

    def test_a_transient_value_without_its_publisher_is_removed(self):
        self.daemon = self.run_daemon()
        wait_until(lambda: self.list_values()[0] == ["lasting"], "the removal")
        self.assertEqual(
            [(each["topic"], each["data"]) for each in self.read_log("present", 0)],
            [("lasting", 1), ("status", 2), ("status", None)],
        )


class Upgrade08Test(Checks08, Upgrade07Test):
    fixture = STATES / "release-0.8.0"
    first_id_of_late_buses = 2

    @stretched
    def test_transient_values_wait_for_their_publisher_after_a_recent_stop(self, _):
        note = pathlib.Path(self.folder, "run/last-stop")
        boot_id, uptime_us = note.read_text().split()
        this_boot_id = pathlib.Path("/proc/sys/kernel/random/boot_id").read_text().strip()
        now_us = time.clock_gettime_ns(time.CLOCK_BOOTTIME) // 1000
        note.write_text(
            note.read_text().replace(uptime_us, str(now_us)).replace(boot_id, this_boot_id)
        )
        self.daemon = self.run_daemon()
        self.assertEqual(self.list_values(), [["lasting", "status"]] * 2)


@long
class Clock08Test(Clock05Test):
    fixture = STATES / "release-0.8.0"


class Killed08Test(Checks08, Killed07Test):
    fixture = STATES / "release-0.8.0-killed"
    reserving_buses = "reserved", "trimming"


class Upgrade09Test(Upgrade08Test):
    fixture = STATES / "release-0.9.0"
    first_id_of_late_buses = 3


@long
class Clock09Test(Clock05Test):
    fixture = STATES / "release-0.9.0"


class Killed09Test(Killed08Test):
    fixture = STATES / "release-0.9.0-killed"

    def import_lines(self, numbers):
        """Returns how many of the lines were repeats."""
        lines = (
            json.dumps({"topic": "t", "data": number, "principal": "shop", "key": f"line/{number}"})
            for number in numbers
        )
        body = "".join(f"{line}\n" for line in lines).encode()
        answer = self.call("POST", "import/events", body, Content_Type="application/x-ndjson")
        return answer.get("duplicates", 0)

    def test_deferred_keys_of_lines_that_shared_a_commit_outlast_further_crashes(self):
        for last in 40, 50, 60:
            self.daemon = self.run_daemon()
            self.assertEqual(self.import_lines(range(1, last + 11)), last)
            self.daemon.close()

    def test_a_key_whose_deletion_was_deferred_stays_forgotten(self):
        self.daemon = self.run_daemon()
        self.assertEqual(self.import_lines([0]), 0)


class Checks010:
    """For what 0.10.0 and later have left both after a clean stop and after SIGKILL."""

    def assert_chain_goes_on(self, bus, newest):
        last_id = self.call("GET", bus)["lastEventId"]
        for number in range(newest):
            self.assertEqual(self.send_chained(bus, number).get("code"), "key_reused", number)
        self.assertEqual(self.send_chained(bus, newest), {"id": last_id, "duplicate": True})
        self.assertEqual(self.send_chained(bus, newest + 1), {"id": last_id + 1})

    def test_only_the_newest_key_of_a_chain_holds(self):
        for newest in 4, 5:
            self.daemon = self.run_daemon()
            self.assert_chain_goes_on("chained", newest)
            self.daemon.close()

    def test_an_expired_bus_that_the_floor_has_passed_returns_with_its_options(self):
        self.daemon = self.run_daemon()
        self.assertGreater(self.publish_to("early")[1]["id"], self.last_id_of_early_bus)
        options = {"storage": "durable", "keepBytes": 2 << 20, "expireSeconds": 3600}
        self.assertEqual(narrow(self.call("GET", "early"), options), options)


@long(also_small=True)
class Upgrade010Test(Checks010, Upgrade09Test):
    fixture = STATES / "release-0.10.0"
    remaining = {**Upgrade09Test.remaining, "shared/groups/g": [1027, 1029, 1030, 1031]}
    first_id_of_late_buses, last_id_of_early_bus = 1429, 1

    def test_a_chain_of_a_memory_bus_goes_on(self):
        self.daemon = self.run_daemon()
        self.assert_chain_goes_on("answers", 4)


class Clock010Test(Clock05Test):
    fixture = STATES / "release-0.10.0"


@long(also_small=True)
class Killed010Test(Checks010, Killed09Test):
    fixture = STATES / "release-0.10.0-killed"
    last_id_of_early_bus = 2

    def test_deferred_heads_and_keys_of_many_buses_outlast_a_further_crash(self):
        first_id = self.saved["answers"]["/bus/user0"]["firstEventId"]
        # The second start finds the last key too.
        for count in 8, 9:
            self.daemon = self.run_daemon()
            for bus, number in itertools.product(range(40), range(9)):
                event = {"topic": "t", "data": number, "principal": "shop"}
                answer = self.call(
                    "POST", f"user{bus}/events", event, Idempotency_Key=f"order/{number}"
                )
                self.assertEqual(
                    (answer["id"], "duplicate" in answer), (first_id + number, number < count), bus
                )
            self.daemon.close()


class Killed11Test(FixtureCase):
    fixture = STATES / "format-11-killed"

    def repeat(self, bus, key, data, **headers):
        event = {"topic": "t", "data": data, "principal": "shop"}
        return self.call("POST", f"{bus}/events", event, Idempotency_Key=key, **headers)

    def test_staged_events_and_their_keys_outlast_a_further_crash(self):
        mixed = ["1", "2".ljust(20_000), "3".ljust(3000), *"456789"]
        for _ in range(2):
            self.daemon = self.run_daemon()
            self.assertEqual(self.call("GET", "mixed")["epoch"], self.saved["epoch"])
            self.assertEqual([each["data"] for each in self.read_log("mixed", 0)], mixed)
            for number, data in enumerate(mixed, 1):
                answer = self.repeat("mixed", f"order/{number}", data)
                self.assertEqual(answer, {"id": number, "duplicate": True})
            for bus in (f"user{number}" for number in range(30)):
                self.assertEqual([each["data"] for each in self.read_log(bus, 0)], ["1", "2", "3"])
                answer = self.repeat(bus, "answer.3", "3", Prefer="chained-keys")
                self.assertEqual(answer, {"id": 3, "duplicate": True})
            self.daemon.close()


class Checks011:
    """For what 0.11.0 and later have left both after a clean stop and after SIGKILL."""

    def ask(self, method, path, body=None, **headers):
        """Returns the status and the answer, which can be an error."""
        with contextlib.closing(self.daemon.http()) as connection:
            return ask(connection, method, f"/bus/{path}", body, **headers)

    def assert_has(self, path, **members):
        self.assertEqual(narrow(self.call("GET", path), members), members, path)

    def authorize(self, name):
        return {"Authorization": f"Bearer {self.saved['tokens'][name]}"}

    def list_jobs(self, bus):
        """Returns the data and the state of each job."""
        ids = "&".join(f"id={event['id']}" for event in self.read_log(bus, 0))
        jobs = self.call("GET", f"{bus}/jobs?{ids}")["jobs"]
        return [(job["event"]["data"], job["state"]) for job in jobs]

    def take_loss(self, group):
        """Returns how many lost jobs a worker is told of, and whether more may be lost."""
        answer = self.call("POST", f"{group}/take", {"waitMs": 0})
        return answer["lost"], answer.get("lostUnknown", False)

    def test_a_worker_is_told_of_a_loss_only_if_none_was_told_before(self):
        self.daemon = self.run_daemon()
        for group, count in ("told", 0), ("untold", 9), ("untold", 0):
            self.assertEqual(self.take_loss(f"losses/groups/{group}"), (count, False), group)
            self.assert_has(f"losses/groups/{group}", lost=9, lostUnknown=False)

    def test_a_loss_of_unknown_size_is_also_told_once(self):
        self.daemon = self.run_daemon()
        for group, is_told in ("told", False), ("untold", True), ("untold", False):
            path = f"{self.bus_with_unknown_loss}/groups/{group}"
            self.assertEqual(self.take_loss(path), (0, is_told), group)
            self.assert_has(path, lostUnknown=True)

    def test_losses_from_before_the_upgrade_count_as_discarded(self):
        self.daemon = self.run_daemon()
        for bus in "losses", self.bus_with_unknown_loss:
            self.work_off(f"{bus}/groups/untold")
            answer = self.call("GET", f"{bus}/jobs?group=untold&wait=20")
            self.assertEqual(answer["verdict"], "done", answer)

    def test_a_discarded_job_is_counted_and_cannot_be_retried(self):
        self.daemon = self.run_daemon()
        self.assertEqual(
            self.list_jobs("verdicts"),
            [(1, "cancelled"), (2, "done"), (3, "cancelled"), (4, "failed")],
        )
        self.assert_has("verdicts/groups/g", done=1, discarded=1, cancelled=2, failed=1)
        self.call("POST", "verdicts/groups/g/failed/retry", {"all": True})
        last_id = self.call("GET", "verdicts")["lastEventId"]
        self.assert_remaining_jobs("verdicts/groups/g", [last_id])

    def test_a_deleted_group_returns_only_with_an_explicit_start(self):
        self.daemon = self.run_daemon()
        self.assertEqual(self.ask("PUT", "verdicts/groups/former", {})[1]["code"], "group_exists")
        self.call("PUT", "verdicts/groups/former", {"from": "oldest"})
        self.assertEqual(len(self.work_off("verdicts/groups/former")), 4)

    def test_a_queue_keeps_a_topic_that_its_first_group_has_passed_over(self):
        self.daemon = self.run_daemon()
        self.assertEqual(self.list_jobs("passed"), [(1, "done"), (3, "waiting")])
        self.assertEqual(self.publish_to("passed", "sms")[1]["code"], "invalid_topic")
        self.call("PUT", "passed/groups/sms", {"topics": ["sms"]})
        ids = [event["id"] for event in self.read_log("passed", 0)]
        self.assert_remaining_jobs("passed/groups/mail", [ids[2]])
        self.assert_remaining_jobs("passed/groups/sms", [ids[1], ids[3]])

    def test_a_bus_that_became_durable_by_itself_leaves_no_options(self):
        self.daemon = self.run_daemon()
        self.assertEqual(len(self.work_off("promoted/groups/g")), 2)
        for bus in "promoted", "reminded":
            self.assert_has(bus, storage="durable", expireSeconds=7 * 86400)
            self.call("DELETE", bus)
            # A publish is refused while the bus is still closing.
            wait_until(lambda: self.publish_to(bus)[0] == 200, "the next bus")
            self.assert_has(bus, storage="memory")

    def test_only_a_bus_that_a_publish_has_created_becomes_durable(self):
        self.daemon = self.run_daemon()
        for bus, storage in ("implicit", "durable"), ("checked", "memory"):
            self.assert_has(bus, storage="memory")
            self.call("PUT", f"{bus}/groups/g", {})
            self.assert_has(bus, storage=storage)

    def test_a_closed_queue_returns_without_its_group(self):
        self.daemon = self.run_daemon()
        last_id = int(self.saved["positions"]["shut"].partition("@")[0])
        self.assertGreater(self.publish_to("shut")[1]["id"], last_id)
        self.assert_has("shut", storage="durable", whenFull="refuse", keepBytes=2 << 20)
        self.assertEqual(self.call("GET", "shut/groups"), [])

    def test_a_guard_returns_under_its_derived_name(self):
        self.daemon = self.run_daemon()
        self.assertEqual(self.publish_to("checked", "order.new")[1]["reason"], "handler_gone")
        command = [os.environ["HEADWAY"], "handle", "checked", "order.*", "--phase=pre"]
        env = {**os.environ, "DBUS_SESSION_BUS_ADDRESS": self.message_bus.address}
        refusal = subprocess.run(
            [*command, "--", "true"], env=env, capture_output=True, text=True, check=False
        )
        name = refusal.stderr.split()[-1]
        guard = subprocess.Popen([*command, f"--name={name}", "--", "true"], env=env)
        self.addCleanup(self.enterContext(guard).kill)
        wait_until(lambda: self.publish_to("checked", "order.new")[0] == 200, "the guard")
        (handler,) = self.client().bus("checked", "ListHandlers")[0]
        self.assertEqual(handler["name"], self.saved["guard"])

    def test_a_guard_of_a_closed_bus_denies_its_events(self):
        self.daemon = self.run_daemon()
        self.assertEqual(self.publish_to("vacant", "order.new")[1]["reason"], "handler_gone")
        self.assertEqual(self.publish_to("vacant", "other")[0], 200)

    def test_tokens_stay_valid_or_revoked(self):
        self.daemon = self.run_daemon()
        event = {"topic": "t", "data": 1}
        self.assertEqual(
            {
                name: self.ask("POST", "hooks/events", event, **self.authorize(name))[0]
                for name in self.saved["tokens"]
            },
            {"expiring": 200, "replaced": 401, "renewed": 200, "revoked": 401},
        )

    def test_each_kind_of_key_of_a_token_holds(self):
        self.daemon = self.run_daemon()
        token = self.authorize("expiring")
        later = {"topic": "later", "data": 4, "key": "later", "delayMs": 86_400_000}
        for path, body, headers in (
            ("events", {"topic": "t", "data": 1}, {"Idempotency_Key": "single"}),
            ("topics/t?keyHeader=X-Delivery", 2, {"X_Delivery": "not a key"}),
            ("events", [{"topic": "t", "data": 3}] * 2, {"Idempotency_Key": "batch"}),
            ("events", later, {}),
        ):
            answer = self.call("POST", f"hooks/{path}", body, **headers, **token)
            self.assertIn("duplicate", answer, body)
        self.assertEqual([event["data"] for event in self.read_log("hooks", 0)], [1, 2, 3, 3])

    @needs("libfaketime")
    def test_scheduled_events_become_due(self):
        self.daemon = self.run_daemon(env=NEXT_DAY)

        def find_next_tick():
            return self.call("GET", "periodic/scheduled")["events"][0]["at"]

        wait_until(lambda: find_next_tick() == to_ms("2100-01-02T23:00Z"), "the next time")
        for bus, topic in ("reminded", "reminder"), ("hooks", "later"):
            wait_until(lambda: self.read_log(bus, 0)[-1]["topic"] == topic, topic)


class Upgrade011Test(Checks011, Upgrade010Test):
    fixture = STATES / "release-0.11.0"
    first_id_of_late_buses = 8002
    reported_reason = "error"
    bus_with_unknown_loss = "crashed"


class Clock011Test(Clock05Test):
    fixture = STATES / "release-0.11.0"


class Killed011Test(Checks011, Killed010Test):
    fixture = STATES / "release-0.11.0-killed"
    bus_with_unknown_loss = "restored"


if __name__ == "__main__":
    main()
