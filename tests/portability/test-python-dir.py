#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""python-dir.py names a directory in which PyGObject finds the override, for each prefix and each
layout of Python.
"""

import os
import pathlib
import shutil
import site
import subprocess
import sys
import tempfile
import unittest
import venv

import gi

from unittest_tap import main

SOURCE = pathlib.Path(__file__).resolve().parents[2]
BINDINGS = SOURCE / "src/lib/bindings"
PYGOBJECT = pathlib.Path(gi.__file__).parent
VERSION = f"python{sys.version_info.major}.{sys.version_info.minor}"
FIND_OVERRIDE = (
    "import importlib.util; print(importlib.util.find_spec('gi.overrides.Headway').origin)"
)


class Case(unittest.TestCase):
    python = sys.executable

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {"HOME": str(self.folder), "PYTHONDONTWRITEBYTECODE": "1"}

    def run_python(self, *arguments):
        return subprocess.run(
            [self.python, *arguments],
            env=self.environment,
            cwd=self.folder,
            capture_output=True,
            text=True,
            check=True,
        )

    def directory_for(self, prefix):
        done = self.run_python(BINDINGS / "python-dir.py", prefix)
        self.assertEqual(done.stderr, "")
        return pathlib.Path(done.stdout.strip())

    def assert_override_is_found_in(self, directory):
        self.assertTrue(directory.is_relative_to(self.folder), directory)
        (directory / "gi/overrides").mkdir(parents=True, exist_ok=True)
        installed = shutil.copy(BINDINGS / "gi/overrides/Headway.py", directory / "gi/overrides")
        self.assertEqual(self.run_python("-c", FIND_OVERRIDE).stdout.strip(), installed)


class ThisSystem(Case):
    """tests/system installs under the two system prefixes, and imports the override from there."""

    def test_usr_is_next_to_pygobject(self):
        self.assertEqual(self.directory_for("/usr"), PYGOBJECT.parent)

    @unittest.skipUnless(os.path.exists("/etc/debian_version"), "not Debian")
    def test_usr_local_stays_under_the_prefix_on_debian(self):
        directory = self.directory_for("/usr/local")
        self.assertEqual(directory, pathlib.Path("/usr/local/lib", VERSION, "dist-packages"))
        self.assertIn(str(directory), site.getsitepackages())

    def test_a_home_prefix_needs_no_variable(self):
        self.assert_override_is_found_in(self.directory_for(self.folder / ".local"))

    def test_another_prefix_gets_a_warning_whose_advice_works(self):
        done = self.run_python(BINDINGS / "python-dir.py", self.folder / "opt/my headway")
        directory = pathlib.Path(done.stdout.strip())
        self.assertTrue(directory.is_relative_to(self.folder / "opt/my headway"), directory)
        self.assertIn(f"add {directory} to PYTHONPATH", done.stderr)
        self.environment["PYTHONPATH"] = str(directory)
        self.assert_override_is_found_in(directory)


class OtherSystems(Case):
    """A virtual environment stands in for the /usr of a distribution whose Python ignores
    /usr/local.
    """

    def create_system(self, lib):
        """Returns the prefix and the directory with PyGObject."""
        prefix = self.folder / "usr"
        prefix.mkdir()
        (prefix / "lib64").mkdir()  # venv would make it a link to lib
        venv.create(prefix, symlinks=True)
        packages = prefix / lib / VERSION / "site-packages"
        shutil.copytree(PYGOBJECT, packages / "gi", ignore=shutil.ignore_patterns("Headway.*"))
        (prefix / "lib" / VERSION / "site-packages/platform.pth").write_text(f"{packages}\n")
        self.python = prefix / "bin/python3"
        return prefix, packages

    def test_site_packages_in_lib_as_on_arch(self):
        prefix, packages = self.create_system("lib")
        self.assertEqual(self.directory_for(prefix), packages)
        self.assert_override_is_found_in(packages)

    def test_site_packages_in_lib64_as_on_fedora(self):
        prefix, packages = self.create_system("lib64")
        self.assertEqual(self.directory_for(prefix), packages)
        self.assert_override_is_found_in(packages)

    def test_usr_local_is_left_if_python_ignores_it(self):
        self.create_system("lib")
        self.assert_override_is_found_in(self.directory_for("/usr/local"))

    def test_a_package_can_be_built_without_pygobject(self):
        prefix, packages = self.create_system("lib")
        shutil.rmtree(packages / "gi")
        self.assertEqual(self.directory_for(prefix), packages)


if __name__ == "__main__":
    main()
