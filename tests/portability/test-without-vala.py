#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""On a machine without Vala, the build still has the typelib and the overrides, and Python can use
them.
"""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

from unittest_tap import main

SOURCE = pathlib.Path(__file__).resolve().parents[2]

USE = "import gi; gi.require_version('Headway', '1'); from gi.repository import Headway; print(Headway.Client.__gtype__.name)"


class WithoutVala(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "bin").mkdir()
        programs = {}
        for folder in os.get_exec_path():
            for program in pathlib.Path(folder).glob("*"):
                programs.setdefault(program.name, program)
        for name, program in programs.items():
            if not name.startswith(("vala", "vapigen")):
                (self.folder / "bin" / name).symlink_to(program)

    def output(self, *command, **variables):
        environment = {
            "PATH": str(self.folder / "bin"),
            "HOME": os.environ.get("HOME", "/"),
            "CC": os.environ.get("CC", "cc"),
            **variables,
        }
        done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout[-3000:] + done.stderr)
        return done.stdout

    def test_the_typelib_is_built_and_installed(self):
        build = self.folder / "build"
        self.output(
            "meson",
            "setup",
            build,
            SOURCE,
            "--buildtype=plain",
            "-Dintrospection=enabled",
            "-Dtests=false",
        )
        installed = {
            os.path.basename(path)
            for path in json.loads(
                self.output("meson", "introspect", "--installed", build)
            ).values()
        }
        self.assertLessEqual(
            {"Headway-1.typelib", "Headway-1.gir", "Headway.py", "Headway.js"}, installed
        )
        self.assertNotIn("headway-1.vapi", installed)

        self.output("meson", "compile", "-C", build, "Headway-1.typelib")
        library = str(build / "src/lib")
        self.assertEqual(
            self.output(
                sys.executable,
                "-B",
                "-c",
                USE,
                GI_TYPELIB_PATH=library,
                LD_LIBRARY_PATH=library,
                PYTHONPATH=str(SOURCE / "src/lib/bindings"),
            ),
            "HeadwayClient\n",
        )

    def test_options_turn_off_vala_and_link_time_optimization(self):
        build = self.folder / "build"
        options = "-Dvapi=disabled", "-Dlto=false", "-Dtests=false", "-Ddocs=disabled"
        summary = self.output("meson", "setup", build, SOURCE, *options, PATH=os.environ["PATH"])
        self.assertRegex(summary, r"\(introspection\) *: YES\s+Vala \(vapi\) *: NO")
        rules = (build / "build.ninja").read_text()
        self.assertEqual([word for word in (" -O2 ", "-flto", ".vapi") if word in rules], [" -O2 "])


if __name__ == "__main__":
    main()
