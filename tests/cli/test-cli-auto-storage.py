# SPDX-License-Identifier: LGPL-2.1-or-later
"""A bus that a publish has created moves to the disk with its first group or scheduled event."""

import json

from run_case import RunCase
from unittest_tap import main


class Moving(RunCase):
    def describe(self, bus="b"):
        return json.loads(self.headway("info", bus, "--json"))

    def storage(self, bus="b"):
        return self.describe(bus).get("storage", "memory")

    def test_a_group_makes_it_durable_but_no_queue(self):
        self.headway("pub", "b", "t", "1")
        self.restart_daemon()
        self.assertEqual(self.storage(), "memory")
        self.headway("group", "create", "b", "g")
        self.assertEqual(self.storage(), "durable")
        self.assertEqual(self.describe().get("whenFull", "drop"), "drop")
        self.assertEqual(self.headway("work", "b", "g", "--until-empty", "--", "cat"), b"1\n")

    def test_concurrent_groups_and_scheduled_events_all_succeed(self):
        self.headway("pub", "b", "t", "1")
        commands = [self.start("group", "create", "b", f"g{i}") for i in range(3)]
        commands += [self.start("pub", "b", "t", "2", "--in=1d") for _ in range(3)]
        self.assertEqual([command.wait_exit() for command in commands], [0] * 6)
        self.assertEqual(self.storage(), "durable")
        self.assertEqual(len(self.headway("scheduled", "b", "--json").splitlines()), 3)

    def test_a_chosen_storage_stays_and_a_group_from_now_moves_nothing(self):
        self.headway("create", "created")
        self.headway("pub", "changed", "t", "1")
        self.headway("set", "changed", "--storage=memory")
        for bus in "created", "changed":
            self.headway("group", "create", bus, "g")
            self.headway("pub", bus, "t", "1", "--in=1d")
            self.assertIn("is in memory", self.errors)
            self.assertEqual(self.storage(bus), "memory")
        self.headway("pub", "b", "t", "1")
        self.headway("group", "create", "b", "g", "--from=now")
        self.assertEqual(self.storage(), "memory")

    def test_it_expires_until_somebody_chooses_its_options(self):
        self.headway("pub", "b", "t", "1")
        self.headway("pub", "b", "t", "1", "--in=1d")
        self.assertEqual(self.describe()["expireSeconds"], 7 * 86400)
        self.headway("set", "b", "--storage=durable")
        self.assertNotIn("expireSeconds", self.describe())

    def test_a_bus_that_is_created_for_a_scheduled_event_does_not_expire(self):
        self.headway("pub", "b", "t", "1", "--in=1d")
        self.assertEqual(self.storage(), "durable")
        self.assertNotIn("expireSeconds", self.describe())

    def test_an_event_that_the_command_refuses_creates_no_bus(self):
        self.headway("pub", "b", "t", "{", "--in=1d", status=2)
        self.headway("info", "b", status=1)

    def test_only_a_request_for_nothing_but_persistence_brings_back_a_closed_queue(self):
        for connection in [], [f"--http={self.unix_url}"]:
            for command, expected in [
                (["pub", "b", "t", "1", "--in=1h"], ("refuse", 500 << 20)),
                (["create", "b", "--storage=persistent"], ("refuse", 500 << 20)),
                (["create", "b", "--storage=persistent", "--keep-bytes=2M"], ("drop", 2 << 20)),
                (["create", "b", "--storage=durable"], ("drop", 32 << 20)),
                (["group", "create", "b", "g"], ("refuse", 128 << 20)),
            ]:
                with self.subTest(connection=connection, command=command):
                    self.headway("create", "b", "--queue", "--keep-bytes=500M")
                    self.headway("close", "b")
                    self.headway(*connection, *command)
                    info = self.describe()
                    self.headway("close", "b")
                    self.assertEqual((info.get("whenFull", "drop"), info["keepBytes"]), expected)


if __name__ == "__main__":
    main()
