#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Requests about jobs that reach the leader late, or after their caller has given up."""
import contextlib
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from support import IS_LONG, long, require

require("module:gi")
from gi.repository import GLib

from cluster_harness import main, wait_until
from leader_case import DAY_MS, JobsCase, take, work_off
from support.dbus_client import connect


@long(also_small=True)
class LateRequestTest(JobsCase):
    def test_a_cancellation_spares_the_jobs_that_come_while_the_leader_is_frozen(self):
        a, b = self.queue()
        b.post({})
        a.daemon.kill(signal.SIGSTOP)
        with ThreadPoolExecutor() as pool:
            answer = pool.submit(b.call, "POST", "/jobs/cancel", {"all": True})
            wait_until(lambda: self.sql("SELECT 1 FROM headway.mail"), "the request")
            b.post({}, {})
            a.daemon.kill(signal.SIGCONT)
            self.assertEqual(answer.result()["count"], 1)
        self.assert_counts(b, cancelled=1, waiting=2)

    def test_a_cancellation_spares_the_rows_that_are_committed_later(self):
        a, b = self.queue()
        late = self.open_session()
        publish = "SELECT headway.publish('jobs', '{0}', '1'), headway.publish('jobs', '{0}', '1', at => now() + '1 day')".format
        a.daemon.kill(signal.SIGSTOP)
        late(f"BEGIN; {publish('late')}")
        self.sql(publish("older"))
        with ThreadPoolExecutor() as pool:
            answers = [
                pool.submit(b.shell, f"headway {command}")
                for command in ("cancel jobs --all", "scheduled jobs --cancel-all")
            ]
            wait_until(
                lambda: self.sql(
                    "SELECT sum(regexp_count(encode(body, 'escape'), '[0-9]:[0-9]+:')) FROM headway.mail"
                )
                == "2",
                "the requests",
            )
            late("COMMIT")
            self.sql(publish("newer"))
            a.daemon.kill(signal.SIGCONT)
            self.assertEqual([answer.result() for answer in answers], ["1\n", "1\n"])
        self.assertEqual(
            [each["event"]["topic"] for each in b.call("GET", "/scheduled")["events"]],
            ["late", "newer"],
        )
        self.assertEqual([event["topic"] for event in work_off(b)], ["late", "newer"])

    def test_a_cancellation_spares_the_events_that_are_scheduled_later(self):
        a, b = self.queue()
        c = self.machine("c").join()
        # The leader reads its mail sender by sender, so one of the first two orders lets the newer
        # event overtake.
        for asking, scheduling in (b, c), (c, b), (b, a):
            for _ in range(11):
                asking.post({"delayMs": DAY_MS})
            a.daemon.kill(signal.SIGSTOP)
            with ThreadPoolExecutor() as pool:
                answer = pool.submit(asking.shell, "headway scheduled jobs --cancel-all")
                wait_until(
                    lambda: self.sql("SELECT count(*) FROM headway.mail") == "1", "the request"
                )
                newer = pool.submit(scheduling.post, {"topic": "newer", "delayMs": DAY_MS})
                if scheduling is a:
                    time.sleep(0.3)
                else:
                    wait_until(
                        lambda: self.sql("SELECT count(*) FROM headway.mail") == "2", "the event"
                    )
                a.daemon.kill(signal.SIGCONT)
                self.assertEqual(answer.result(), "11\n")
                newer.result()
            self.assertEqual(
                [each["event"]["topic"] for each in b.call("GET", "/scheduled")["events"]],
                ["newer"],
            )
            self.assertEqual(a.shell("headway scheduled jobs --cancel-all"), "1\n")

    def test_a_cancellation_keeps_its_place_among_the_calls_of_a_connection(self):
        options = {"delay-ms": GLib.Variant("t", DAY_MS), "key": GLib.Variant("s", "k")}
        calls = {
            "schedule": ("Publish", GLib.Variant("(ssa{sv})", ("t", "1", options))),
            "cancel": (
                "CancelScheduled",
                GLib.Variant("(sa{sv})", ("", {"all": GLib.Variant("b", True)})),
            ),
        }
        for machine in self.queue():
            connection = connect(machine.message_bus.address)
            self.addCleanup(connection.close_sync, None)
            for order in 5 * [
                ("schedule", "cancel"),
                ("cancel", "schedule"),
                ("schedule", "cancel", "schedule"),
            ]:
                results = []
                for name in order:
                    connection.call(
                        "org.headway.Headway1",
                        "/org/headway/Headway1/bus/jobs",
                        "org.headway.Headway1.Bus",
                        *calls[name],
                        None,
                        0,
                        -1,
                        None,
                        lambda _, result, kept: kept.append(result),
                        results,
                    )
                while len(results) < len(order):
                    GLib.MainContext.default().iteration(True)
                for result in results:
                    connection.call_finish(result)
                self.assertEqual(
                    machine.call("DELETE", "/scheduled?all=1")["count"],
                    int(order[-1] == "schedule"),
                    order,
                )

    @contextlib.contextmanager
    def late_cancellation(self, machine):
        """Keeps a request to cancel all scheduled events from the leader until the block ends, and
        expects its refusal.
        """
        machine.call("GET", "/groups/g")
        session = self.open_session()
        session("SELECT pg_advisory_lock(1)")
        self.sql(
            """CREATE FUNCTION headway.hold() RETURNS trigger LANGUAGE plpgsql
                    AS 'BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN NEW; END';
                    CREATE TRIGGER hold BEFORE INSERT ON headway.mail FOR EACH ROW EXECUTE FUNCTION headway.hold()"""
        )
        with ThreadPoolExecutor() as pool:
            answer = pool.submit(machine.ask, "DELETE", "/scheduled?all=1")
            wait_until(lambda: self.sql("SELECT 1 FROM pg_locks WHERE NOT granted"), "the request")
            yield
            session("SELECT pg_advisory_unlock(1)")
            self.assertEqual(answer.result()[0], 503)

    def test_a_cancellation_spares_the_events_that_an_earlier_leader_has_stored_since(self):
        a, b = self.queue()
        with self.late_cancellation(b):
            a.post({"delayMs": DAY_MS})
            self.sql("UPDATE headway.bus SET term = NULL, leader = NULL")
            a.ask("PUT", "/groups/g", {"retryMs": 1})
            time.sleep(2)
        self.assertEqual(a.call("DELETE", "/scheduled?all=1")["count"], 1)

    @long
    def test_a_cancellation_that_is_older_than_what_the_leader_remembers_changes_nothing(self):
        a, b = self.queue()
        a.post({"delayMs": DAY_MS})
        with self.late_cancellation(b):
            for _ in range(1030):
                a.post({"delayMs": DAY_MS})
        self.assertEqual(a.call("DELETE", "/scheduled?all=1")["count"], 1031)

    def test_a_request_that_waits_for_a_stalled_database_is_withdrawn(self):
        a, b = self.queue()
        b.call("GET", "/groups/g")
        self.servers.first.signal_all(signal.SIGSTOP)
        try:
            time.sleep(0.6)
            with contextlib.closing(b.daemon.http()) as connection:
                connection.request("DELETE", "/bus/jobs/groups/g")
            time.sleep(2)
        finally:
            self.servers.first.signal_all(signal.SIGCONT)
        wait_until(lambda: b.ask("GET", "/groups")[0] == 200, "the database")
        a.call("GET", "/groups/g")

    def test_the_commands_wait_for_a_database_that_is_away(self):
        a = self.machine("a").join(whenFull="refuse")
        self.sql("CREATE USER away SUPERUSER")
        self.addCleanup(self.sql, "DROP USER away")
        b = self.machine("b", self.servers.address(user="away")).join()
        a.post({})
        self.sql("ALTER USER away NOLOGIN")
        self.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'away'")
        b.wait_for_state("cluster_away")
        self.assertIn(
            "database is unavailable", b.shell("timeout 10 headway wait jobs --timeout=1", 4)
        )
        with ThreadPoolExecutor() as pool:
            waiter = pool.submit(b.shell, "headway wait jobs 1")
            worker = pool.submit(b.shell, "headway work jobs g --until-empty -- true 2>&1")
            time.sleep(17 if IS_LONG else 1)
            self.sql("ALTER USER away LOGIN")
            self.assertEqual(
                (waiter.result(), "waiting to reconnect" in worker.result()), ("", IS_LONG)
            )

    def test_what_a_caller_has_given_up_is_not_sent_later(self):
        a = self.machine("a").join(whenFull="refuse")
        a.call("PUT", "/groups/g", {}, 201)
        self.sql("CREATE USER cut SUPERUSER")
        self.addCleanup(self.sql, "DROP USER cut")
        b = self.machine("b", self.servers.address(user="cut")).join()
        self.sql("ALTER USER cut NOLOGIN")
        self.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'cut'")
        b.wait_for_state("cluster_away")
        with contextlib.closing(b.daemon.http()) as connection:
            connection.request("DELETE", "/bus/jobs/groups/g")
        b.shell(
            "gdbus call --session --timeout=1 -d org.headway.Headway1 -o /org/headway/Headway1/bus/jobs "
            "-m org.headway.Headway1.Bus.CreateGroup g \"{'paused': <true>}\" 2>&1 | grep -i timeout"
        )
        self.assertIn("none was changed", b.shell("headway cancel jobs --all", 1))
        a.post({})
        self.sql("ALTER USER cut LOGIN")
        wait_until(lambda: b.ask("GET", "/groups")[0] == 200, "the connection")
        self.assertEqual(len(take(b)), 1)


if __name__ == "__main__":
    main()
