# SPDX-License-Identifier: LGPL-2.1-or-later
"""A closed bus counts as missing, even while a subscriber is still reading it."""

import json
import signal
import time

from run_case import RunCase
from unittest_tap import main


class Draining(RunCase):
    def stop_reader(self, drain_ms=1000):
        self.settings = f"drain-window-ms={drain_ms}\n"
        self.restart_daemon()
        self.headway("create", "run", "--storage=durable")
        self.subscribe("run").process.send_signal(signal.SIGSTOP)
        # This is more than the socket of the reader takes.
        self.headway("pub", "run", "t", "--lines", stdin=b'"%s"\n' % (b"x" * 50_000) * 40)

    def describe(self):
        return json.loads(self.headway("info", "run", "--json"))

    def test_it_is_neither_listed_nor_described(self):
        self.stop_reader(drain_ms=600_000)
        self.headway("close", "run")
        for connection in [], [f"--http={self.unix_url}"]:
            self.assertEqual(json.loads(self.headway(*connection, "buses", "--json")), [])
            self.headway(*connection, "info", "run", status=1)
            self.assertIn("NoSuchBus", self.errors)

    def test_a_scheduled_event_gets_a_durable_bus(self):
        self.stop_reader()
        self.headway("close", "run")
        self.headway("pub", "run", "t", "1", "--in=1h")
        self.assertEqual(self.describe()["storage"], "durable")

    def test_a_scheduled_event_gets_a_durable_bus_even_if_a_publish_has_created_it_first(self):
        self.stop_reader(drain_ms=2000)
        self.headway("close", "run")
        self.start("pub", "run", "first", "1")
        # Nothing shows that this publish is waiting for the name.
        time.sleep(0.5)
        self.headway("pub", "run", "t", "1", "--in=1h")
        self.assertNotIn("is in memory", self.errors)
        self.assertEqual(self.describe()["storage"], "durable")

    def test_a_new_subscriber_fails_because_it_could_miss_the_next_bus(self):
        self.stop_reader(drain_ms=600_000)
        self.headway("close", "run")
        for connection in [], [f"--http={self.unix_url}"]:
            reader = self.start(*connection, "sub", "run")
            self.wait(lambda: reader.err)
            self.assertNotIn("waiting", reader.err[0])
            self.assertEqual(reader.wait_exit(), 1)

    def test_a_group_gets_a_queue(self):
        self.stop_reader()
        self.headway("close", "run")
        self.headway("group", "create", "run", "workers")
        self.assertEqual(self.describe()["whenFull"], "refuse")

    def test_a_command_gets_a_new_queue(self):
        self.stop_reader()
        self.headway("close", "run")
        self.assertEqual(self.headway("run", "--wait", "echo", "done"), b"done\n")


if __name__ == "__main__":
    main()
