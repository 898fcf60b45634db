# SPDX-License-Identifier: LGPL-2.1-or-later
"""The Makefile and Meson refuse a compiler that is too old, and `make deb` uses that of its caller.

The compilers are that of this machine, with the version macros of other releases.
"""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from support import needs
from unittest_tap import main

SOURCE = pathlib.Path(__file__).resolve().parents[2]
MESSAGE = "Headway needs GCC 16 or Clang 22"
GOALS = """build demo shell test stress coverage check check-all check-long bench lint docs install
    deb"""


def gcc(version):
    return f"cc -U__clang__ -U__GNUC__ -D__GNUC__={version}"


def clang(version):
    return f"{gcc(4)} -D__clang__ -U__clang_major__ -D__clang_major__={version}"


@needs("cc", "make", "meson")
class Compiler(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(SOURCE / "scripts", self.root / "scripts")
        shutil.copy(SOURCE / "Makefile", self.root)
        self.write_script("scripts/install-packages.sh", f"touch {self.root}/installed")
        self.write_script("scripts/build.sh", "true")

    def write_script(self, name, text):
        (self.root / name).parent.mkdir(exist_ok=True)
        (self.root / name).write_text(f"#!/bin/sh\n{text}\n")
        (self.root / name).chmod(0o755)

    def call(self, *command, **env):
        return subprocess.run(
            command,
            cwd=self.root,
            env={"PATH": os.environ["PATH"], **env},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def assert_refused(self, done):
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(MESSAGE, done.stdout)
        self.assertFalse((self.root / "installed").exists())

    def test_each_goal_that_compiles_stops_before_it_installs_anything(self):
        for goal in GOALS.split():
            with self.subTest(goal):
                self.assert_refused(self.call("make", goal, CC=gcc(15)))

    def test_both_sides_of_each_limit(self):
        for compiler in gcc(12), gcc(15), clang(14), clang(21):
            self.assert_refused(self.call("make", "build", CC=compiler))
        for compiler in gcc(16), gcc(17), clang(22), clang(23):
            done = self.call("make", "build", f"CC={compiler}")
            self.assertEqual(done.returncode, 0, done.stdout)

    def test_a_missing_compiler_is_named(self):
        done = self.call("make", "demo", CC="gcc-99")
        self.assert_refused(done)
        self.assertIn('"gcc-99" is missing', done.stdout)

    def test_the_readme_has_the_commands_of_the_message(self):
        lines = self.call("make", "demo", CC=gcc(12)).stdout.splitlines()
        commands = [line.strip() for line in lines if line.startswith(" ")]
        self.assertEqual(len(commands), 2)
        for command in commands:
            self.assertIn(f"`{command}`", (SOURCE / "README.md").read_text())

    def test_a_configured_folder_needs_no_variable(self):
        """sudo drops CC before `make install`."""
        self.write_script("build/build.ninja", "")
        self.assertEqual(self.call("make", "build", CC=gcc(12)).returncode, 0)

    def test_meson_stops_before_it_looks_for_libraries(self):
        done = self.call("meson", "setup", "build", SOURCE, CC=gcc(15))
        self.assert_refused(done)
        self.assertNotIn("glib", done.stdout)

    @needs("root", "mount namespace", "/usr/bin/dpkg-buildpackage")
    def test_make_deb_finds_the_compiler_of_the_callers_path(self):
        self.write_script("own/cc", f'exec {shutil.which("cc")} {gcc(16).removeprefix("cc")} "$@"')
        self.write_script("report", f'echo "$CC" > {self.root}/used; exit 1')
        script = "mount --bind report /usr/bin/dpkg-buildpackage; make deb"
        path = f"{self.root}/own:{os.environ['PATH']}"
        for env, expected in ({}, "{}"), ({"CC": "env cc -g"}, shutil.which("env") + " {} -g"):
            self.call("unshare", "--mount", "sh", "-ec", script, PATH=path, **env)
            used = (self.root / "used").read_text().strip()
            self.assertEqual(used, expected.format(self.root / "own/cc"))


if __name__ == "__main__":
    main()
