# SPDX-License-Identifier: LGPL-2.1-or-later
"""Tests in a fresh release of Debian. After a failure, scripts/platform.sh can still enter it."""

import pathlib
import re
import subprocess
import unittest

from support import needs
from timing import report_repetition
from unittest_tap import diagnose

PLATFORM = pathlib.Path(__file__).resolve().parents[2] / "scripts/platform.sh"


@needs("root")
class PlatformCase(unittest.TestCase):
    """The tests run in the order of their names, in one system."""

    system = ""

    @classmethod
    def setUpClass(cls):
        subprocess.run([PLATFORM, "--fresh", cls.system, "true"], stdout=2, check=True)

    def shell(self, script, status=0, has_node=False):
        """Returns the output. CI=true makes warnings and skipped tests fail."""
        options = [] if has_node else ["--no-node"]
        done = subprocess.run(
            [PLATFORM, *options, self.system, "env", "CI=true", "bash", "-ec", script],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
        )
        self.assertEqual(done.returncode, status, f"in {self.system}:\n{done.stdout[-8000:]}")
        return done.stdout

    def assert_installs(self):
        self.shell("make install")
        session = "headway pub news t 7 && headway sub news --after=0 --count=1 --data"
        output = self.shell(f"XDG_RUNTIME_DIR=$(mktemp -d) dbus-run-session sh -c '{session}'")
        self.assertIn("7", output.splitlines())

    def assert_tests_pass(self, script, has_node=False):
        output = self.shell(script, has_node=has_node)
        self.assertRegex(output, r"(?m)^[1-9]\d* passed, 0 failed")
        diagnose("\n".join(re.findall(r"(?m)^(?:skipped: |\d+ passed, ).*", output)))
        for line in re.findall(r"(?m)^repeated: (.*)", output):
            report_repetition(line)
        return output


class ReadmeChecks:
    """For a PlatformCase. Targets that install more come later, because they hide missing packages."""

    def test_1_demo(self):
        self.shell("make demo")

    def test_2_install(self):
        self.assert_installs()
        self.shell("python3 -c 'from gi.repository import Headway; Headway.Event()'")
        self.shell("make uninstall; ! find /usr -name Headway-1.typelib | grep .")
        # The tests must not be disturbed by an installed Headway.
        self.shell("make install")

    def assert_has_no_servers(self):
        self.shell("command -v chromium nginx node pg_ctlcluster prometheus sphinx-build", status=1)
