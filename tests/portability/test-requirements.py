# SPDX-License-Identifier: LGPL-2.1-or-later
"""Without dpkg, the Makefile lists all that is required and missing, and nothing optional."""

import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from unittest_tap import main

SOURCE = pathlib.Path(__file__).resolve().parents[2]
BASICS = "bash dirname grep sed pkg-config".split()
PROGRAMS = """meson ninja python3 msgfmt gdbus-codegen glib-compile-resources
    glib-compile-schemas dbus-daemon gdbus curl""".split()
LIBRARIES = """glib-2.0 gobject-2.0 gio-unix-2.0 libsoup-3.0 json-glib-1.0 gnutls sqlite3
    libdeflate""".split()


class Requirements(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in BASICS:
            (self.folder / name).symlink_to(shutil.which(name))

    def provide(self, programs, libraries, version="99"):
        for name in programs:
            (self.folder / name).symlink_to(shutil.which("false"))
        for name in libraries:
            (self.folder / f"{name}.pc").write_text(
                f"Name: a\nDescription: a\nVersion: {version}\n"
            )

    def find_missing(self):
        done = subprocess.run(
            [SOURCE / "scripts/install-packages.sh", "build", "demo"],
            env={"PATH": self.folder, "PKG_CONFIG_LIBDIR": self.folder},
            capture_output=True,
            text=True,
        )
        missing = re.findall(r"the (?:program|library) ([^\s,]+)", done.stderr)
        self.assertEqual(done.returncode, 1 if missing else 0, done.stderr)
        return missing

    def test_all_are_listed_at_once(self):
        self.assertCountEqual(self.find_missing(), PROGRAMS + LIBRARIES)

    def test_they_are_enough_even_beside_a_dpkg_without_packages(self):
        self.provide([*PROGRAMS, "dpkg-query"], LIBRARIES)
        self.assertEqual(self.find_missing(), [])

    def test_a_library_that_is_too_old_is_listed(self):
        self.provide(PROGRAMS, LIBRARIES)
        self.provide([], ["glib-2.0"], "2.72")
        self.assertEqual(self.find_missing(), ["glib-2.0"])


if __name__ == "__main__":
    main()
