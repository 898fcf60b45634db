#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The system instance on a stock Debian 12 whose dbus-broker disconnects it.

Environment: MESON_BUILD: the build folder, configured for the prefix /usr/local.
"""

import os
import pathlib
import shutil
import subprocess

import container
from support.headwayd import wait_until
from unittest_tap import main

# The default start limit of systemd is five starts.
ROUNDS = 6
HEALTH = "curl --silent --show-error --unix-socket /run/headway/http.sock http://localhost/health"
HEALTHY = '{"status":"ok"}'


class Disconnects(container.Case):
    @staticmethod
    def prepare(root):
        options = "--quiet", "--register=no", "--keep-unit", "--console=pipe", f"--directory={root}"
        script = "apt-get update; apt-get install --yes dbus-broker"
        install = "meson", "install", "-C", os.environ["MESON_BUILD"], "--no-rebuild"
        for command in (
            ["systemd-nspawn", *options, "sh", "-ec", script],
            [*install, "--destdir", root],
            ["chroot", root, "glib-compile-schemas", "/usr/local/share/glib-2.0/schemas"],
            ["chroot", root, "systemd-sysusers"],
        ):
            done = subprocess.run(command, capture_output=True, check=False)
            assert done.returncode == 0, done
        shutil.copy(pathlib.Path(__file__).with_name("overflow.py"), f"{root}/root")
        # With this interval, even a slow machine reaches a start limit that the unit leaves on.
        with open(f"{root}/etc/systemd/system.conf", "a", encoding="utf-8") as file:
            file.write("DefaultStartLimitIntervalSec=1h\n")

    def show(self, name, unit="headwayd"):
        return self.machine.enter("systemctl", "show", "--value", "-p", name, unit).stdout.strip()

    def count_in_journal(self, text):
        return self.machine.enter("journalctl", "--output=cat").stdout.count(text)

    def configure(self, text):
        self.machine.run(f"mkdir -p /etc/headway; printf '{text}' > /etc/headway/headway.conf")

    def test_1_both_units_outlast_repeated_disconnects(self):
        self.configure("[access]\\nnews = user:alice subscribe news\\n")
        self.machine.run("headway --system create news; headway --system pub news first 17")
        for number in range(ROUNDS):
            wait_until(lambda: self.show("SubState") == "running", "a restart")
            pid = self.show("MainPID")
            self.machine.run(f"python3 /root/overflow.py {pid} news alice")
            wait_until(lambda: self.show("MainPID") != pid, "an exit")
            # In the other rounds, headwayd has to come back without a caller.
            if number % 2 == 1:
                self.assertEqual(self.machine.run(HEALTH), HEALTHY)
        self.assertEqual(self.count_in_journal("resources to receive a reply"), ROUNDS)
        self.assertEqual(self.show("ActiveState", "headwayd.socket"), "active")
        # A bus in memory survives only a clean stop.
        self.assertEqual(self.machine.run("headway --system log news first --data"), "17\n")

    def test_2_a_handler_needs_a_permission(self):
        pid = self.show("MainPID")
        refused = self.machine.try_run(f"python3 /root/overflow.py {pid} news bob")
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("no access rule grants it any permission", refused.stderr)
        self.assertEqual(self.show("MainPID"), pid)

    def test_3_a_start_with_invalid_settings_is_repeated_until_they_are_corrected(self):
        self.configure("[headway]\\nmax=1\\n")
        self.assertNotEqual(self.machine.try_run("systemctl restart headwayd").returncode, 0)
        self.machine.run(f"systemd-run --property=StandardOutput=file:/root/answer {HEALTH}")
        wait_until(lambda: self.count_in_journal('there is no setting "max"') >= ROUNDS, "starts")
        self.assertEqual(self.show("ActiveState", "headwayd.socket"), "active")
        self.configure("")
        wait_until(lambda: self.machine.run("cat /root/answer") == HEALTHY, "the answer")


if __name__ == "__main__":
    main()
