#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What `make install` does after it has copied the files, with an /etc of its own.

A script stands in for Meson, so that nothing is installed on this machine.
"""

import os
import pathlib
import subprocess
import sysconfig
import tempfile
import unittest

from support import MessageBus, needs
from support.message_bus import OPEN_POLICY
from unittest_tap import main

SOURCE = pathlib.Path(__file__).resolve().parents[2]
NAME = "org.headway.Headway1"
INSTALL = """mkdir -p bin etc meson-info meson-logs
echo '[{"name": "prefix", "value": "/usr/local"}]' > meson-info/intro-buildoptions.json
echo 'echo /usr/local/bin/headway > meson-logs/install-log.txt' > bin/meson
touch bin/ldconfig
chmod +x bin/*
echo root:x:0:0::/root:/bin/sh > etc/passwd
mount --bind etc /etc
mount -t tmpfs none /run
PATH=$PWD/bin:$PATH "$0/scripts/install.sh" . --no-rebuild
"""


@needs("root", "mount namespace", "systemd-sysusers")
class FirstInstall(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def install(self, destdir=""):
        """Returns the commands that it tells the user to run."""
        command = ["unshare", "--mount", "sh", "-ec", INSTALL, SOURCE]
        env = {"PATH": os.defpath, "DESTDIR": destdir}
        output = subprocess.check_output(command, cwd=self.folder, env=env, text=True)
        return [line.strip() for line in output.splitlines() if line.startswith(" ")]

    def test_the_user_of_the_policy_is_created(self):
        self.install()
        self.assertIn("\nheadway:", (self.folder / "etc/passwd").read_text())

    def test_staging_changes_nothing(self):
        self.assertEqual(self.install("stage"), [])
        self.assertEqual(os.listdir(self.folder / "etc"), ["passwd"])

    def test_it_names_a_folder_that_python_does_not_search(self):
        purelib = sysconfig.get_path("purelib")
        for folder, is_named in ("/opt/my python", True), (purelib, False):
            script = INSTALL.replace("/usr/local/bin/headway", f"{folder}/gi/overrides/Headway.py")
            command = ["unshare", "--mount", "sh", "-ec", script, SOURCE]
            env = {"PATH": os.defpath}
            output = subprocess.check_output(command, cwd=self.folder, env=env, text=True)
            self.assertEqual(f"add {folder} to PYTHONPATH" in output, is_named, output)

    def test_the_manual_has_the_printed_step(self):
        reload, enable = self.install()
        for page in "README.md", "docs/installing.md":
            self.assertIn(reload, (SOURCE / page).read_text(), page)
            self.assertIn(enable, (SOURCE / page).read_text(), page)

    @needs("busctl", "dbus-daemon", "dbus-broker-launch")
    def test_the_printed_step_makes_headwayd_activatable(self):
        reload = self.install()[0]
        for program in MessageBus.PROGRAMS:
            services = self.folder / program / "system-services"
            services.parent.mkdir()
            bus = MessageBus(str(services.parent), "system", program, OPEN_POLICY)
            self.addCleanup(bus.stop)
            env = {**os.environ, "DBUS_SESSION_BUS_ADDRESS": bus.address}
            listing = ["busctl", "--user", "list", "--activatable"]
            self.assertNotIn(NAME, subprocess.check_output(listing, env=env, text=True))
            services.mkdir()
            service = (SOURCE / f"data/dbus/{NAME}.session.service.in").read_text()
            (services / f"{NAME}.service").write_text(service)
            subprocess.run(reload.split(), env=env, check=True)
            self.assertIn(NAME, subprocess.check_output(listing, env=env, text=True))


if __name__ == "__main__":
    main()
