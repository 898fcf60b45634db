#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Headway's user units after an installation and a restart of the message bus."""

import json
import subprocess
import time

from support.headwayd import wait_until
from support import needs
from timing import limit
from unittest_tap import main
from user_manager import STOCK, ManagerCase

HOLD = 'echo "$1" >> starts; until [ -e "go-$1" ] || [ -e go ]; do sleep 0.05; done'
# Versions of GNOME use one or the other at a logout.
VERBS = "try-restart", "stop"


class DBusDaemon(ManagerCase):
    def starts(self):
        return sorted((self.home / "starts").read_text().split())

    def restart_bus(self, verb):
        # systemd allows five starts in ten seconds. A worker that reconnects cancels a stop job.
        self.sh(f"systemctl --user reset-failed; systemctl --user --no-block {verb} dbus.service")

    def await_successor(self, unit, pid):
        wait_until(lambda: self.show(unit, "MainPID") not in (pid, "0"), unit)
        wait_until(lambda: self.show(unit, "SubState") == "running", unit)

    def test_the_first_command_works_and_the_socket_can_be_enabled_after_it(self):
        self.sh("headway pub news a 17")
        self.sh("systemctl --user enable --now headwayd.socket")
        self.assertEqual(self.sh("headway log news --data"), "17")
        pid = self.show("headwayd", "MainPID")
        self.sh("systemctl --user enable --now headwayd.socket; headway buses")
        self.assertEqual(self.show("headwayd", "MainPID"), pid)
        self.sh("systemctl --user stop headwayd")
        http = "--http=unix:$XDG_RUNTIME_DIR/headway/http.sock"
        self.assertEqual(self.sh(f"headway {http} log news --data"), "17")

    def test_the_login_unit_resumes_a_delayed_command(self):
        self.sh("systemctl --user daemon-reload; systemctl --user start --wait headway-resume")
        self.assertEqual(self.show("headwayd", "ActiveState"), "inactive")
        self.assertNotIn("--resume", self.sh("headway run --queue=late --in=1h true 2>&1"))
        self.sh("headway run --queue=plain sleep 600; headway run --queue=plain true")
        self.sh("systemctl --user stop 'headway-run-*'; systemctl --user stop headwayd")
        self.sh("systemctl --user start --wait headway-resume")
        workers = self.sh("systemctl --user list-units --plain --quiet 'headway-run-*'")
        self.assertRegex(workers, r"\Aheadway-run-late-.* running .*\Z")

    def test_a_backup_can_be_the_first_command(self):
        self.sh("systemctl --user enable --now headwayd.socket; headway backup copy; test -s copy")

    def test_invalid_settings_are_explained(self):
        self.sh("systemctl --user enable --now headwayd.socket")
        self.sh("gsettings set org.headway.Headway1 http-addresses \"['https://127.0.0.1:0']\"")
        self.assertIn("/headwayd --check-config", self.sh("! headway pub news a 1 2>&1"))
        self.assertIn("tls-certificate", self.sh("! headwayd --check-config 2>&1"))
        wait_until(lambda: self.show("headwayd", "ActiveState") == "failed")
        self.assertEqual(self.show("headwayd.socket", "ActiveState"), "active")
        self.sh("gsettings reset org.headway.Headway1 http-addresses; headway pub news a 1")

    def test_headwayd_comes_back_without_a_caller(self):
        self.sh("headway pub news a 17; headway pub chores tick null --every=1s --key=tick")
        for verb in VERBS:
            pid, began = self.show("headwayd", "MainPID"), time.monotonic()
            self.restart_bus(verb)
            self.await_successor("headwayd", pid)
            self.assertLess(time.monotonic() - began, limit(10))
            self.sh("headway sub chores --count=1")
            # A bus in memory survives only a clean stop.
            self.assertEqual(self.sh("headway log news --data"), "17")

    def assert_stays_down(self):
        wait_until(lambda: self.show("headwayd", "SubState") == "dead")
        self.assertEqual(self.show("headwayd", "NRestarts"), "0")

    def test_headwayd_stays_down_when_it_is_replaced(self):
        self.sh("headway buses")
        command = ["headwayd", "--replace"]
        other = self.enterContext(subprocess.Popen(command, env=self.env, stdout=subprocess.PIPE))
        self.addCleanup(other.terminate)
        self.assertTrue(other.stdout.readline())
        self.assert_stays_down()

    def test_headwayd_stays_down_when_it_is_idle(self):
        self.sh("sed -i s/idle-exit=600/idle-exit=1/ units/headwayd.service")
        self.sh("systemctl --user start headwayd")
        self.assert_stays_down()

    def test_the_bridge_comes_back(self):
        self.sh("systemctl --user start headway-bridge")
        wait_until(lambda: "org.headway.Bridge" in self.sh("busctl --user list"))
        pid = self.show("headway-bridge", "MainPID")
        self.restart_bus("stop")
        self.await_successor("headway-bridge", pid)
        wait_until(lambda: "org.headway.Bridge" in self.sh("busctl --user list"))

    def test_workers_go_on_and_run_each_job_once(self):
        """In each queue, job 0 runs throughout, and one other ends during each restart."""
        (self.home / "hold").write_text(HOLD)
        self.addCleanup((self.home / "go").touch)
        self.sh("touch starts; headway create jobs --storage=durable --when-full=refuse")
        self.sh("headway work jobs all --parallel=2 --arg --install -- sh hold")
        for number in range(4):
            self.sh(f"headway pub jobs a {number}; headway run -j2 -- sh hold {number}")
        wait_until(lambda: len(self.starts()) == 4)
        # A subscriber that ends with the message bus must not hold up the restart.
        command = ["headway", "sub", "jobs", "--after=0", "--via=receive"]
        reader = self.enterContext(subprocess.Popen(command, env=self.env, stdout=subprocess.PIPE))
        self.addCleanup(reader.kill)
        self.assertTrue(reader.stdout.readline())
        for number, verb in enumerate(VERBS, 1):
            pid, began = self.show("headwayd", "MainPID"), time.monotonic()
            self.restart_bus(verb)
            wait_until(lambda: self.show("headwayd", "MainPID") != pid)
            (self.home / f"go-{number}").touch()
            wait_until(lambda: self.starts().count(str(number + 1)) == 2)
            print(f"# {verb}: the next jobs started after {time.monotonic() - began:.1f} s")
            self.assertLess(time.monotonic() - began, limit(10))
        self.sh("touch go; headway wait jobs; headway wait run")
        self.assertEqual(self.starts(), list("00112233"))
        for bus in "jobs", "run":
            jobs = self.sh(f"headway jobs {bus} --all --json").splitlines()
            self.assertEqual([json.loads(job)["state"] for job in jobs], ["done"] * 4)


@needs(str(STOCK / "dbus-broker.service"))
class DBusBroker(DBusDaemon):
    bus_unit = "dbus-broker.service"


main()
