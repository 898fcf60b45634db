# SPDX-License-Identifier: LGPL-2.1-or-later
"""The database of 0.3.0 opens whole, and its jobs and its inbox go on.

HEADWAYD_0_3 in the environment may name the headwayd of that release, in its build directory.
"""

import contextlib
import os
import pathlib
import sys
from unittest import mock

sys.dont_write_bytecode = True
from cluster_harness import HERE, SCRIPT, main, wait_until  # noqa: E402
from leader_case import JobsCase  # noqa: E402
from release_case import ReleaseChecks  # noqa: E402


@contextlib.contextmanager
def as_0_3():
    program = os.environ["HEADWAYD_0_3"]
    with mock.patch("daemon_harness.HEADWAYD", program), \
            mock.patch.dict(os.environ, GSETTINGS_SCHEMA_DIR=str(pathlib.Path(program).parents[2] / "data")):
        yield


class UpgradeTest(ReleaseChecks, JobsCase):
    def setUp(self):
        super().setUp()
        self.assertEqual(self.run_file(HERE / "schema-7.sql").stderr, b"")
        # The clock of the server has set these times.
        self.sql("""UPDATE headway.key SET expires = now() + interval '1 h';
                    UPDATE headway.inbox SET due = now() + interval '1 h' WHERE topic = 'later';
                    UPDATE headway.inbox SET refused = now() WHERE refused IS NOT NULL""")
        self.load_client(HERE / "schema-7.json")

    def join(self, machine):
        self.daemon = machine.daemon
        for bus in "states", "topics", "timed", "inbox":
            self.call("PUT", bus, {"storage": "cluster"})
            # This waits until the bus has a leader that has loaded it. A migration can make one reconnect.
            wait_until(lambda: machine.request("GET", f"/bus/{bus}/groups")[0] == 200, "the leader")

    def assert_published_from_sql(self, *expected):
        wait_until(lambda: self.call("GET", "inbox")["lastEventId"] >= len(expected), "the rows of the inbox")
        events = self.call("GET", "inbox/log?after=0")["events"]
        self.assertCountEqual([(each["topic"], each["type"], each["principal"], each["data"]) for each in events], expected)

    def test_everything_loads_and_goes_on(self):
        self.join(self.machine("a"))
        self.assertNotEqual(self.sql("SELECT * FROM headway.revision"), "7|2")
        self.assert_same_answers()
        self.assert_jobs_go_on()
        self.assert_keys_hold()
        ready = ("first", "message", "sql:postgres", "é"), ("second", "order", "shop", {"a": 2})
        self.assert_published_from_sql(*ready)
        self.assertEqual([(each["event"]["topic"], each["event"]["data"]) for each in self.call("GET", "inbox/scheduled")["events"]],
                         [("later", 3)])
        self.assertEqual(self.sql("SELECT topic, split_part(reason, ':', 1) FROM headway.inbox"), "deep|invalid_json")

    def test_a_user_who_cannot_migrate_keeps_its_jobs(self):
        machine = self.machine("a", self.add_user("typist"))
        application = self.open_session()
        application("BEGIN; SELECT FROM headway.inbox")
        self.join(machine)
        application("COMMIT")
        self.assertNotIn("given way", machine.daemon.errors())
        self.assert_jobs_go_on()
        self.assertEqual(self.sql("SELECT * FROM headway.revision"), "7|2")
        self.assertEqual(self.run_file(SCRIPT).stderr, b"")
        self.sql("SELECT headway.publish('inbox', 'third', '3')")
        wait_until(lambda: self.call("GET", "inbox")["lastEventId"] == 3, "the row")

    def test_the_migration_gives_way_to_an_open_transaction(self):
        application = self.open_session()
        application("BEGIN; SELECT headway.publish('inbox', 'third', '3')")
        machine = self.machine("a")
        wait_until(lambda: machine.request("PUT", "/bus/inbox", {"storage": "cluster"})[0] < 300, "the bus")
        self.assertIn("given way", machine.daemon.errors())
        self.assertEqual(self.sql("SELECT * FROM headway.revision"), "7|2")
        application("COMMIT")
        machine.stop()
        machine.start()
        wait_until(lambda: self.sql("SELECT tables FROM headway.revision") == "8", "the migration")

    def test_attempts_to_connect_do_not_pile_up_behind_a_migration(self):
        self.open_session()("BEGIN; SELECT pg_advisory_xact_lock(hashtext('headway schema'))")
        machine = self.machine("a")
        for _ in range(2):
            self.assertIn("is locked", machine.request("PUT", "/bus/inbox", {"storage": "cluster"})[1]["error"])
        wait_until(lambda: self.sql("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'headwayd'") == "0", "no connection")

    if "HEADWAYD_0_3" in os.environ:
        def test_a_machine_of_0_3_goes_on_beside_a_new_one(self):
            with as_0_3():
                old = self.machine("old")
            self.join(old)
            self.join(self.machine("new"))
            revision = self.sql("SELECT * FROM headway.revision")
            self.assertNotEqual(revision, "7|2")
            self.assert_remaining_jobs("states/groups/late", [13])
            # It connects to the migrated schema too, and then sends its requests to the new leader.
            old.stop()
            wait_until(lambda: self.call("GET", "topics").get("leader") == "new", "the new leader")
            with as_0_3():
                old.start()
            self.join(old)
            self.assert_remaining_jobs("topics/groups/g", [7, 8, 11, 12, 13, 14, 15])
            self.sql("SELECT headway.publish('topics', 't', '1')")
            wait_until(lambda: self.call("GET", "topics")["lastEventId"] == 16, "the event from SQL")
            self.assertEqual(self.sql("SELECT * FROM headway.revision"), revision)


if __name__ == "__main__":
    main()
