#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""With the prefix ~/.local, the user units are installed where systemd finds them.

Otherwise headwayd cannot start on demand.
"""

import json
import os
import pathlib
import subprocess
import tempfile
import unittest

from unittest_tap import main

SOURCE = pathlib.Path(__file__).resolve().parents[2]


class HomePrefix(unittest.TestCase):
    def test_systemd_finds_the_user_units(self):
        home = self.enterContext(tempfile.TemporaryDirectory())
        build = f"{home}/build"
        subprocess.check_output(
            [
                "meson",
                "setup",
                build,
                SOURCE,
                f"--prefix={home}/.local",
                "-Dtests=false",
                "-Ddocs=disabled",
            ]
        )
        installed = json.loads(
            subprocess.check_output(["meson", "introspect", "--installed", build])
        )
        searched = subprocess.check_output(
            ["systemd-analyze", "--user", "unit-paths"],
            env={"PATH": os.environ["PATH"], "HOME": home},
            text=True,
        ).splitlines()
        found = {
            os.path.basename(source)
            for source, target in installed.items()
            if os.path.dirname(target) in searched
        }
        self.assertEqual(
            found,
            {
                "headwayd.user.service",
                "headwayd.user.socket",
                "headwayd-autostart.user.service",
                "headwayd-handover.user.service",
                "headway-bridge.user.service",
                "headway-resume.user.service",
            },
        )


if __name__ == "__main__":
    main()
