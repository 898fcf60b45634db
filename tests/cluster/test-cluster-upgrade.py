# SPDX-License-Identifier: LGPL-2.1-or-later
"""The database of 0.3.0 opens whole, and its jobs and its inbox go on."""

import sys

sys.dont_write_bytecode = True
from cluster_harness import HERE, ClusterCase, main, wait_until  # noqa: E402
from release_case import ReleaseChecks  # noqa: E402


class UpgradeTest(ReleaseChecks, ClusterCase):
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
            # This waits until the machine leads the bus, and has loaded it.
            self.call("GET", f"{bus}/groups")

    def assert_published_from_sql(self, *expected):
        wait_until(lambda: self.call("GET", "inbox")["lastEventId"] >= len(expected), "the rows of the inbox")
        events = self.call("GET", "inbox/log?after=0")["events"]
        self.assertCountEqual([(each["topic"], each["type"], each["principal"], each["data"]) for each in events], expected)

    def test_everything_loads_and_goes_on(self):
        self.join(self.machine("a"))
        self.assert_same_answers()
        self.assert_jobs_go_on()
        self.assert_keys_hold()
        ready = ("first", "message", "sql:postgres", "é"), ("second", "order", "shop", {"a": 2})
        self.assert_published_from_sql(*ready)
        self.sql("UPDATE headway.inbox SET due = now() WHERE topic = 'later'")
        self.assert_published_from_sql(*ready, ("later", "message", "sql:postgres", 3))
        self.assertEqual(self.sql("SELECT topic, split_part(reason, ':', 1) FROM headway.inbox"), "deep|invalid_json")


if __name__ == "__main__":
    main()
