#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Workers whose message bus ends. tests/system/test-desktop.py has them under systemd."""

import os
import socket

from cli_case import PATIENCE, main
from run_case import HOLD, RECORD, RunCase
from support import MessageBus, long


class Sessions(RunCase):
    def log_out(self, status=0):
        self.bus.process.terminate()
        self.bus.process.wait()
        self.assertEqual(self.daemon.wait(PATIENCE), status)
        self.daemon.close()
        self.daemon = None

    def log_in(self, name):
        self.bus = MessageBus(self.folder, name=name)
        self.addCleanup(self.bus.stop)
        self.env["DBUS_SESSION_BUS_ADDRESS"] = self.bus.address
        self.start_daemon()

    def hold_command(self, *options):
        self.queue(*options, "--", *HOLD, "old")
        self.await_starts(1)

    def finish_commands(self):
        # `headway wait` would start a worker itself.
        self.let_go()
        self.wait(lambda: [job["state"] for job in self.jobs("run", "--all")] == ["done"] * 2)
        self.assertEqual(self.starts(), ["old", "new"])

    def start_worker(self, *options):
        self.headway("create", "jobs", "--storage=durable", "--when-full=refuse")
        self.headway("pub", "jobs", "a", "1")
        worker = self.start("work", "jobs", "all", "--arg", *options, "--", *HOLD)
        self.await_starts(1)
        return worker

    def test_headwayd_asks_a_service_manager_for_a_restart(self):
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.env["NOTIFY_SOCKET"] = f"{self.folder}/notify"
        manager.bind(self.env["NOTIFY_SOCKET"])
        self.restart_daemon()
        self.log_out(os.EX_TEMPFAIL)

    def test_a_command_of_the_next_session_starts_beside_an_old_one(self):
        self.hold_command("-j2")
        self.log_out()
        self.log_in("next")
        self.queue("--", *RECORD, "new")
        self.await_starts(2)
        self.finish_commands()

    @long
    def test_the_next_session_may_use_http(self):
        self.hold_command()
        self.log_out()
        self.log_in("next")
        self.http = True
        self.queue("--", *RECORD, "new")
        self.finish_commands()

    @long
    def test_the_old_session_may_have_used_http(self):
        self.http = True
        self.hold_command()
        self.log_out()
        self.flags = (f"--http-socket={self.folder}/other.sock",)
        self.log_in("next")
        self.queue("--", *RECORD, "new")
        self.finish_commands()

    def test_without_a_next_session_the_worker_ends_with_its_command(self):
        self.hold_command()
        self.log_out()
        self.let_go()
        self.wait(lambda: not self.workers())

    def test_a_unit_settles_the_job_that_has_ended_meanwhile(self):
        self.start_worker("--unit")
        self.log_out()
        self.let_go()
        self.log_in("session")
        self.headway("pub", "jobs", "a", "2")
        self.headway("wait", "jobs")
        self.assertEqual(self.starts(), ["1", "2"])

    def test_a_unit_that_is_older_than_headwayd_keeps_its_job(self):
        """As dbus-daemon stops, it tells the younger connections that the older ones have left."""
        self.start_worker("--unit", "--parallel=3", "--attempts=1")
        self.restart_daemon()
        self.headway("pub", "jobs", "a", "2")
        self.await_starts(2)
        self.log_out()
        self.log_in("session")
        self.assertEqual([job["state"] for job in self.jobs("jobs")], ["running"] * 2)
        self.let_go()
        self.headway("wait", "jobs")
        self.assertEqual(self.starts(), ["1", "2"])

    def check_exit(self, *options):
        worker = self.start_worker(*options)
        self.let_go()
        self.headway("wait", "jobs")
        self.log_out()
        self.assertEqual(worker.process.wait(3 * PATIENCE), 1)

    def test_a_worker_outside_a_unit_ends(self):
        self.check_exit()

    @long
    def test_a_unit_ends_if_the_message_bus_stays_away(self):
        self.check_exit("--unit")


main()
