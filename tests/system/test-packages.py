#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The packages of `make deb` in a clean Debian 12: they install, work, and leave nothing when they are purged.

Environment: HEADWAY_DEBS (optional): a folder with packages that are built already.
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
SOURCE = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(1, str(SOURCE / "tests"))
import container  # noqa: E402
from unittest_tap import main  # noqa: E402

PACKAGES = "headway libheadway-1-0 gir1.2-headway-1 libheadway-dev libheadway-doc"
INSTALL = "apt-get install --yes --no-install-recommends"


class Packages(unittest.TestCase):
    """The tests run in the order of their names, in one root."""

    @classmethod
    def setUpClass(cls):
        if "HEADWAY_DEBS" not in os.environ:
            env = {"PATH": os.environ["PATH"], "DEB_BUILD_OPTIONS": "nocheck"}
            subprocess.run([SOURCE / "scripts/deb.sh"], env=env, stdout=sys.stderr, check=True)
        cls.root = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()), "debian")
        subprocess.run(["mmdebstrap", "--quiet", "--variant=apt", "--include=python3-gi,gjs,dbus-daemon", "bookworm", cls.root], check=True)
        shutil.copy("/etc/hosts", cls.root / "etc")
        (cls.root / "usr/sbin/policy-rc.d").write_text("#!/bin/sh\nexit 101\n")
        (cls.root / "usr/sbin/policy-rc.d").chmod(0o755)
        for package in PACKAGES.split():
            shutil.copy(*pathlib.Path(os.environ.get("HEADWAY_DEBS", SOURCE / "build/deb")).glob(f"{package}_*.deb"), cls.root / "tmp")
        for name, text in re.findall(r"(?ms)^<!-- (\w+\.\w+) -->\n```\w+\n(.*?)^```$", (SOURCE / "docs/clients.md").read_text()):
            (cls.root / "tmp" / name).write_text(text)

    def inside(self, script):
        """Runs a script in the root. All that it starts ends with it."""
        env = {name: value for name, value in os.environ.items() if name.lower().endswith("_proxy")}
        env.update(PATH="/usr/sbin:/usr/bin:/sbin:/bin", HOME="/tmp", XDG_RUNTIME_DIR="/tmp/run", DEBIAN_FRONTEND="noninteractive")
        done = subprocess.run(["unshare", "--pid", "--fork", "--mount", f"--root={self.root}", "--wd=/tmp", "--mount-proc", "bash", "-ec", script],
                              env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout[-2000:] + done.stderr)
        return done.stdout

    def first_line(self, command):
        """The message bus starts headwayd, which prints a line of its own into the same output."""
        return self.inside(f"grep -v -m 1 tokenFile <(timeout 60 dbus-run-session -- {command})").strip()

    def test_1_programs_need_no_development_files(self):
        self.inside(f"mkdir -m 700 run; apt-get update; {INSTALL} ./headway_*.deb ./libheadway-1-0_*.deb ./gir*.deb")
        self.assertEqual(self.first_line("python3 -u hello.py"), 'weather.wind {"knots":17}')
        self.assertEqual(self.first_line("gjs -m hello.js"), 'weather.wind {"knots":17}')

    def test_2_python_finds_its_override_and_the_library_its_module(self):
        script = "headway buses >&2; headway --http=unix:/tmp/run/headway/http.sock pub news t 7 >&2; python3 -u read.py"
        self.assertRegex(self.first_line(f"sh -ec '{script}'"), r"^\d+ t 7$")

    def test_3_all_packages_install(self):
        self.inside(f"{INSTALL} ./*.deb")
        self.assertIn("-lheadway-1", self.inside("pkg-config --libs headway-1"))
        self.assertIn("Start here", self.inside("cat /usr/share/doc/libheadway-1/start.html"))

    def test_4_tab_completes_commands(self):
        self.inside(f"{INSTALL} bash-completion")
        keys = r". /usr/share/bash-completion/bash_completion\nheadway \t\t\025exit\n"
        self.assertRegex(self.inside(f"printf '{keys}' | bash --norc -i 2>&1"), r"(?s)\bbuses\b.*\btop\b|\btop\b.*\bbuses\b")

    def test_5_a_purge_leaves_no_file(self):
        self.inside(f"apt-get purge --yes {PACKAGES}")
        self.assertEqual(self.inside("find / -xdev -path /tmp -prune -o -iname '*headway*' -print"), "")


if __name__ == "__main__":
    main(container.missing() or "")
