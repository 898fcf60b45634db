#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Cluster buses that nobody uses. The tests move the times in the database instead of waiting."""
import itertools
import json
import re
from pathlib import Path
from typing import Any

from cluster_harness import Machine, diagnose, main, tell, wait_until
from leader_case import DAY_MS, JobsCase

HOUR = 3600
DAY = 24 * HOUR

# The lock keeps the look() of a machine from taking the turn of this one.
LOCK = "SELECT FROM pg_advisory_xact_lock(hashtext('headway'));"
LOOK = "headway.look(false, '')"


class UnusedCase(JobsCase):
    numbers = itertools.count()

    def machine(self, name: str, address: str | None = None) -> Machine:
        settings = f"cluster='{address or self.servers.address()}'\nstorage='cluster'\n"
        return Machine(self, name, settings)

    def create(self, machine: Machine, *names: str, **options: Any) -> None:
        for name in names:
            body = {"storage": "cluster", "expireSeconds": DAY, **options}
            status, answer = machine.request("PUT", f"/bus/{name}", body)
            self.assertIn(status, (200, 201), answer)

    def look(self) -> None:
        while "more" in self.sql(f"{LOCK} SELECT kind FROM {LOOK}"):
            pass

    def advance(self, seconds: int, has_outage: bool = False) -> None:
        """Lets time pass, in which the machines call look() unless there is an outage."""
        self.look()
        span = f"interval '{seconds} s'"
        self.sql(
            f"""{LOCK} UPDATE headway.bus SET era = era - 8 * {seconds}, touched = touched - {span},
                  last_used = last_used - {span}, alarm = alarm - {span},
                  first_time = greatest(first_time - {seconds}000000, 0);
                UPDATE headway.commit SET time = time - {seconds}000000;
                UPDATE headway.expiry SET paused_until = paused_until - {span},
                  looked = looked - {span} * {int(has_outage)}"""
        )
        self.look()

    def let_report(self, machine: Machine) -> None:
        """Returns once the database has all earlier uses of the machine. A new local bus makes a
        machine call look(), and the use of the bus `probe` shows that it has."""
        self.create(machine, "probe", expireSeconds=999 * DAY)
        self.sql("UPDATE headway.bus SET last_used = now() - interval '9 d' WHERE name = 'probe'")
        machine.request("GET", "/bus/probe/log")
        machine.request("PUT", f"/bus/local{next(self.numbers)}", {"storage": "memory"})
        query = "SELECT last_used > now() - interval '8 d' FROM headway.bus WHERE name = 'probe'"
        wait_until(lambda: self.sql(query) == "t", "the report")

    def list_open(self, condition: str = "true") -> set[str]:
        query = f"SELECT name FROM headway.bus WHERE state = 'open' AND {condition}"
        return set(self.sql(query).split()) - {"probe"}

    def settle(self, *machines: Machine) -> None:
        """Leaves all buses resting, with no use that is still to be reported."""
        for machine in machines:
            self.let_report(machine)
        self.advance(61)

    def wait_until_gone(self, machine: Machine) -> None:
        wait_until(lambda: machine.ask("GET")[0] == 404, "the close")


class RestTest(UnusedCase):
    def count_pages(self) -> int:
        """Of the periodic queries of a machine in 30 s."""
        session = self.open_session()
        session(
            "SET enable_seqscan = off; SET enable_sort = off; SET jit = off;"
            "SELECT FROM headway.begin_session('s', 'psql', 's')"
        )
        total = 0
        for call, times in (
            ("look(false, '')", 1),
            ("beat('s')", 10),
            ("exchange('s', '{}', '{}', '', '{}', true)", 30),
        ):
            # The first call reads the catalogs.
            for _ in range(2):
                output = session(
                    "BEGIN; SET LOCAL headway.survey = '';"
                    "UPDATE headway.expiry SET looked = now();"
                    f"EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) SELECT FROM headway.{call}; ROLLBACK"
                )
            plan = json.loads(output)[0]["Plan"]
            total += times * (plan["Shared Hit Blocks"] + plan["Shared Read Blocks"])
        session("DELETE FROM headway.session; SELECT pg_advisory_unlock_all()")
        return total

    def test_unused_buses_cost_no_pages(self) -> None:
        a = self.machine("a").join(keepSeconds=DAY, expireSeconds=DAY)
        a.post({})
        a.stop()
        before = self.count_pages()
        self.sql(
            """INSERT INTO headway.bus (name, state, epochs, options, start, first, last, first_time)
               SELECT n, state, epochs, options, start, first, last, first_time
               FROM headway.bus, generate_series(1, 1000) n;
               INSERT INTO headway.sender SELECT 0, n, 1, NULL, now() FROM generate_series(1, 2000) n"""
        )
        self.look()
        self.sql("VACUUM headway.bus")
        after = self.count_pages()
        diagnose(f"pages: {before} with one bus, {after} with 1000 more")
        self.assertLessEqual(after, 2 * before)

    def test_a_resting_bus_keeps_its_times_and_takes_rows_from_sql(self) -> None:
        a = self.machine("a").join(keepSeconds=HOUR)
        a.post({})
        self.settle(a)
        self.assertEqual(self.list_open("alarm IS NOT NULL"), {"jobs"})
        self.advance(HOUR)
        self.assertEqual(self.sql("SELECT count(*) FROM headway.commit"), "0")
        for last_id, publish in enumerate(
            (
                lambda: self.sql("SELECT headway.publish('jobs', 't', '1')"),
                lambda: self.sql("SELECT headway.publish('jobs', 't', '1', at => now() + '0.3 s')"),
                lambda: a.call("POST", "/events", {"topic": "t", "data": 1, "delayMs": 300}),
            ),
            2,
        ):
            self.advance(61)
            publish()
            a.wait_for(last_id)
        self.advance(61)
        self.sql("SELECT headway.publish('jobs', 't', '1', at => now() + '1 h')")
        wait_until(lambda: a.call("GET").get("inboxWaiting") == 1, "the count")

    def test_a_machine_asks_for_the_resting_buses_only_to_check_a_new_name(self) -> None:
        self.sql("ALTER ROLE postgres SET log_statement = 'all'")
        self.addCleanup(self.sql, "ALTER ROLE postgres RESET ALL")
        a = self.machine("a").join(expireSeconds=DAY)
        self.let_report(a)
        a.call("GET", "/log")
        a.stop()
        log = Path(self.servers.first.folder + ".log").read_text(errors="replace")
        self.assertEqual(re.findall(r"\$1 = '(.)', \$2 = '[a-z ]*jobs ", log)[-1], "f")

    def test_a_local_bus_is_told_of_a_resting_namesake(self) -> None:
        a, b = self.machine("a").join(), self.machine("b")
        self.settle(a, b)
        b.call("PUT", "", {"storage": "local"}, 201)
        wait_until(lambda: "shares nothing" in b.daemon.errors(), "the warning")
        self.let_report(b)
        self.assertEqual(b.call("GET")["conflict"], "cluster-bus")


class ExpiryTest(UnusedCase):
    def test_a_bus_expires_only_with_the_option_and_never_early(self) -> None:
        a, b = self.pair(expireSeconds=DAY)
        self.create(a, "lasting", expireSeconds=0)
        a.post({})
        self.settle(a, b)
        self.advance(DAY - 61)
        self.assertEqual(self.list_open(), {"jobs", "lasting"})
        self.advance(2 * HOUR)
        self.assertEqual(self.list_open(), {"lasting"})
        for machine in a, b:
            self.wait_until_gone(machine)
        self.advance(400 * DAY)
        self.assertEqual(self.list_open(), {"lasting"})
        self.assertEqual(self.sql("SELECT count(*) FROM headway.commit"), "0")

    def test_the_machine_that_expires_a_bus_learns_of_it(self) -> None:
        a = self.machine("a").join(expireSeconds=DAY)
        a.post({})
        self.settle(a)
        self.sql(
            f"""{LOCK} UPDATE headway.bus SET last_used = last_used - interval '2 d', alarm = now()
                WHERE name = 'jobs'"""
        )
        # A machine ignores the notifications of its own connection.
        self.let_report(a)
        self.assertEqual(self.list_open(), set())
        self.wait_until_gone(a)
        self.assertEqual(a.post({})["lastId"], 3)

    def test_what_counts_as_a_use(self) -> None:
        a, b = self.machine("a"), self.machine("b")
        used = {"read", "published", "created", "joined", "changed", "stopped"}
        kept = {"jobs", "grouped", "target", "timed", "inbox", "queue"}
        self.create(a, *used, *kept - {"queue"}, "asked", "looked-up")
        self.create(a, "queue", "empty-queue", whenFull="refuse")
        self.create(a, "trimmed", keepSeconds=DAY // 2)
        a.shell(
            "headway pub queue t 1; headway pub trimmed t 1;"
            "headway group create grouped g --report-to=target"
        )
        a.request("POST", "/bus/timed/events", {"topic": "t", "data": 1, "delayMs": DAY_MS})
        self.sql("SELECT headway.publish('inbox', 't', '1', at => now() + '9 d')")
        self.create(b, "jobs")
        next(b.follow("?after=0"))
        self.settle(a, b)
        self.advance(DAY * 3 // 4)
        a.shell("headway log read; headway pub published t 1; headway info asked")
        a.shell("headway set changed --keep-seconds=9d")
        b.shell("headway info looked-up")
        self.create(a, "created")
        self.create(b, "joined")
        # A machine notes the use by a subscriber only at its next tick.
        is_recent = "last_used > now() - interval '1 h'"
        wait_until(lambda: self.let_report(b) or "jobs" in self.list_open(is_recent), "the use")
        self.settle(a, b)
        a.shell("headway log stopped")
        a.stop()
        self.advance(DAY // 2)
        self.assertEqual(self.list_open(), used | kept)

    def test_a_local_group_keeps_a_bus_that_its_machine_has_not_joined(self) -> None:
        a, b = self.machine("a"), self.machine("b")
        self.create(a, "target", "other")
        self.settle(a)
        self.advance(DAY * 3 // 4)
        b.call("PUT", "", {"storage": "local"}, 201)
        b.call("PUT", "/groups/g", {"reportTo": "target"}, 201)

        def is_reported() -> bool:
            self.let_report(b)
            return "target" in self.list_open("last_used > now() - interval '1 h'")

        wait_until(is_reported, "the use")
        self.advance(DAY // 2)
        self.assertEqual(self.list_open(), {"target"})

    def test_a_restart_and_a_reconnect_are_no_use(self) -> None:
        a, b = self.pair(expireSeconds=DAY)
        self.settle(a, b)
        self.advance(DAY * 3 // 4)
        a.stop()
        self.sql(
            """SET client_min_messages = error;
               SELECT pg_terminate_backend(pid) FROM pg_stat_activity
               WHERE application_name LIKE 'headwayd%'"""
        )
        wait_until(lambda: self.list_open("alarm IS NULL"), "the reconnect")
        a.start()
        self.settle(a, b)
        self.advance(DAY // 2)
        self.assertEqual(self.list_open(), set())

    def test_a_use_of_a_locked_bus_is_reported_again(self) -> None:
        a = self.machine("a").join(expireSeconds=DAY)
        self.settle(a)
        self.advance(DAY * 3 // 4)
        session = self.open_session()
        session("BEGIN; SELECT FROM headway.bus WHERE name = 'jobs' FOR UPDATE")
        a.call("GET", "/log")
        self.let_report(a)
        session("COMMIT")
        self.let_report(a)
        self.advance(DAY // 2)
        self.assertEqual(self.list_open(), {"jobs"})

    def test_an_outage_does_not_count_and_pauses_expiry(self) -> None:
        a = self.machine("a").join(expireSeconds=DAY)
        self.create(a, "brief", expireSeconds=1)
        a.stop()
        self.advance(100)
        self.advance(2 * DAY, has_outage=True)
        self.advance(500)
        self.assertEqual(self.list_open(), {"jobs", "brief"})
        self.advance(101)
        self.assertEqual(self.list_open(), {"jobs"})
        self.advance(DAY + HOUR)
        self.assertEqual(self.list_open(), set())

    def test_a_publish_brings_an_expired_or_closed_bus_back_with_its_options(self) -> None:
        options = {"expireSeconds": DAY, "maxSubscribers": 7}
        a, b = self.machine("a").join(**options), self.machine("b")
        a.post({})
        self.settle(a)
        self.advance(2 * DAY)
        self.wait_until_gone(a)
        self.assertIn(
            "no cluster bus", self.open_session()("SELECT headway.publish('jobs', 't', '1')")
        )
        b.post({})
        self.create(a, "jobs", **options)
        self.assertEqual(b.call("GET")["expireSeconds"], DAY)
        self.assertEqual(tell(a.follow("?last=1"), 1), [3])
        a.call("DELETE", status=204)
        self.wait_until_gone(b)
        b.post({})
        found = b.call("GET")
        self.assertEqual(found, found | options | {"storage": "cluster"})
        self.create(a, "jobs", **options)
        a.call("DELETE", status=204)
        self.wait_until_gone(b)
        self.create(b, "jobs")
        self.assertNotEqual(b.call("GET")["maxSubscribers"], 7)

    def test_an_expired_name_keeps_one_row_and_takes_other_options(self) -> None:
        a = self.machine("a")
        for seconds in HOUR, DAY:
            self.assertEqual(a.join(expireSeconds=seconds).call("GET")["expireSeconds"], seconds)
            self.settle(a)
            self.advance(2 * DAY)
            self.wait_until_gone(a)
        self.advance(61)
        self.assertEqual(self.sql("SELECT count(*) FROM headway.bus WHERE name = 'jobs'"), "1")


if __name__ == "__main__":
    main()
