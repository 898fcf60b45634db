# SPDX-License-Identifier: LGPL-2.1-or-later
"""Priorities, postponed jobs and calendar events in a cluster."""
import signal
import time

from cluster_harness import HERE, main, wait_until
from leader_case import DAY_MS, JobsCase, settle, take, work_off

YEARLY = {"topic": "t", "data": 1, "key": "k", "cron": "@yearly", "timeZone": "Europe/Berlin"}


def wait_leader(machine, name):
    wait_until(
        lambda: machine.call("GET").get("leader") == name
        and machine.ask("GET", "/groups")[0] == 200,
        f"the leader {name}",
    )


class PriorityTest(JobsCase):
    def test_priorities_and_postponed_jobs_outlast_their_leader(self):
        a, b = self.queue()
        b.post(*({"data": priority, "priority": priority} for priority in (0, -1, 2, 1, 3, 4)))
        self.assert_counts(b, waiting=6)
        settle(b, "ack", take(b))
        settle(b, "nack", take(b), release=True, delayMs=DAY_MS)
        a.daemon.stop(signal.SIGKILL)
        self.assert_counts(b, waiting=4, retrying=1, done=1)
        self.assertEqual(
            [(job["priority"], job["postponed"]) for job in b.call("GET", "/jobs?id=5")["jobs"]],
            [(3, True)],
        )
        self.assertEqual([each["data"] for each in work_off(b)], [2, 1, 0, -1])

    def test_sql(self):
        _, b = self.queue()
        self.sql("CREATE USER urgent; SELECT headway.allow('urgent', 'jobs')")
        run = self.open_session("urgent")
        self.assertEqual(
            run("SELECT headway.publish('jobs', 't', '0')")
            + run("SELECT headway.publish_with_priority('jobs', 't', '5', 5)")
            + run(
                "SELECT headway.publish_with_priority('jobs', 't', '-9', -9, at => now() + '0.2 s')"
            ),
            "",
        )
        for value in "10", "1.5", "'NaN'":
            self.assertIn(
                f"is {value.strip(chr(39))}; expected a whole number from -9 to 9",
                run(f"SELECT headway.publish_with_priority('jobs', 't', '1', {value})"),
            )
        self.assertIn(
            "may not publish", run("SELECT headway.publish_with_priority('other', 't', '1', 1)")
        )
        self.assert_counts(b, waiting=3)
        self.assertEqual(
            [(each["data"], each.get("_meta", {}).get("jobPriority")) for each in work_off(b)],
            [(5, 5), (0, None), (-9, -9)],
        )
        self.sql("SELECT headway.disallow('urgent', 'jobs')")
        self.assertIn(
            "permission denied", run("SELECT headway.publish_with_priority('jobs', 't', '1', 1)")
        )

    def test_the_migration_grants_the_new_function_to_the_same_roles(self):
        self.assertEqual(self.run_file(HERE / "schema-8.sql").stderr, b"")
        self.sql("CREATE USER early; CREATE USER stranger; SELECT headway.allow('early', 'inbox')")
        self.machine("a").join()
        self.assertEqual(
            self.sql(
                "SELECT has_function_privilege(role, 'headway.publish_with_priority'::regproc, 'EXECUTE') "
                "FROM unnest('{early,stranger}'::name[]) role"
            ).split(),
            ["t", "f"],
        )


class CalendarTest(JobsCase):
    def test_the_leader_changes_at_the_due_time(self):
        a, b = self.queue()
        at = b.call("POST", "/events", YEARLY)["at"]
        self.assertEqual(
            [
                (each["at"], each["cron"], each["timeZone"])
                for each in b.call("GET", "/scheduled")["events"]
            ],
            [(at, "@yearly", "Europe/Berlin")],
        )
        # A cluster follows the clock of its database, which cannot be set here, so the test moves
        # the event.
        for count, (leader, other, early_s) in enumerate([(a, b, 0.02), (b, a, -0.005)], 1):
            other.stop()
            leader.stop()
            due = round(time.time() * 1000) + 2500
            self.sql(
                f"UPDATE headway.record SET text = replace(text, '{at}', '{due}') WHERE name LIKE ' at %'"
            )
            leader.start()
            wait_leader(leader, leader.name)
            other.start()
            time.sleep(max(due / 1000 - early_s - time.time(), 0))
            leader.daemon.stop(signal.SIGKILL)
            wait_leader(other, other.name)
            wait_until(
                lambda: [each["at"] for each in other.call("GET", "/scheduled")["events"]] == [at],
                "the next time",
            )
            events = other.call("GET", "/log?after=0")["events"]
            self.assertEqual((len(events), events[-1]["_meta"]["scheduledAt"]), (count, due))
            leader.start()


if __name__ == "__main__":
    main()
