#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""`headway bridge` follows the units of a real systemd, to which nobody else has subscribed."""

import json
import subprocess
import time

from support.headwayd import wait_until
from support import needs
from unittest_tap import main
from user_manager import ManagerCase

SYSTEMD = "org.freedesktop.systemd1"
ROOT = "/org/freedesktop/systemd1"
# Longer than each of the first retries and delays of the bridge.
QUIET_S = 1.5


@needs("dbus-monitor")
class Units(ManagerCase):
    def setUp(self):
        super().setUp()
        (self.units / "sync.service").write_text("[Service]\nExecStart=/bin/sleep 1000\n")
        self.sh("systemctl --user daemon-reload; systemctl --user start sync; headway create units")
        self.calls = self.home / "calls"
        self.start(self.calls, "dbus-monitor", f"type=method_call,path_namespace={ROOT}")
        wait_until(lambda: "NameLost" in self.calls.read_text())

    def start(self, output, *command):
        with output.open("w") as file:
            process = subprocess.Popen(command, env=self.env, stdout=file, stderr=file)
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)

    def start_bridge(self, *paths):
        self.start(self.home / "errors", "headway", "bridge", "units", SYSTEMD, *paths)
        self.expect_state("active")

    def expect_state(self, wanted):
        def has_state():
            text = self.sh("headway get units systemd1.sync_2eservice.Unit --data || :")
            return (json.loads(text)["ActiveState"] if text else None) == wanted

        wait_until(has_state, f"the state {wanted}")

    def expect_no_more_calls(self):
        def is_quiet():
            before = self.calls.read_text()
            time.sleep(QUIET_S)
            return self.calls.read_text() == before

        wait_until(is_quiet, "the end of the calls")
        self.assertIn("member=GetAll", self.calls.read_text())

    def test_a_crash_is_published_and_an_idle_systemd_is_not_called(self):
        self.start_bridge()
        self.expect_no_more_calls()
        self.sh("systemctl --user kill --signal=KILL sync")
        self.expect_state("failed")
        # systemd now unloads the unit, and would load it again for each call to it.
        self.sh("systemctl --user reset-failed sync")
        self.expect_state(None)
        self.expect_no_more_calls()
        self.expect_state(None)
        self.assertEqual((self.home / "errors").read_text(), "")

    def test_a_named_unit_is_followed_through_a_stop_a_reload_and_a_new_systemd(self):
        self.start_bridge(f"{ROOT}/unit/sync_2eservice", f"{ROOT}/unit/missing_2eservice")
        self.sh("systemctl --user stop sync")
        self.expect_state(None)
        self.expect_no_more_calls()
        for verb in "daemon-reload", "daemon-reexec":
            self.sh(f"systemctl --user {verb}; systemctl --user start sync")
            self.expect_state("active")
            self.sh("systemctl --user kill --signal=KILL sync")
            self.expect_state("failed")


main()
