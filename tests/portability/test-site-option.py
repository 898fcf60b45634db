# SPDX-License-Identifier: LGPL-2.1-or-later
"""`build.sh --site` in a folder that exists. A project without sources keeps Meson quick."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

from support import needs
from unittest_tap import main

SOURCE = pathlib.Path(__file__).resolve().parents[2]
PROJECT = """project('small')
if get_option('site')
  assert(import('fs').exists('sphinx'), 'no Sphinx')
  custom_target('site', output: 'html', command: ['touch', '@OUTPUT@'])
endif
"""


@needs("meson")
class SiteOption(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "scripts").mkdir()
        shutil.copy(SOURCE / "scripts/build.sh", self.folder / "scripts")
        shutil.copy(SOURCE / "meson_options.txt", self.folder)
        (self.folder / "meson.build").write_text(PROJECT)
        self.build("--configure", "build")

    def build(self, *arguments, status=0):
        command = self.folder / "scripts/build.sh", *arguments
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, status, done)

    def test_the_site_is_built_at_the_first_attempt(self):
        (self.folder / "sphinx").touch()
        self.build("--site", "build", "site")
        self.assertTrue((self.folder / "build/html").exists())
        # Asking for the same settings again must not make Meson read the project again.
        written = (self.folder / "build/build.ninja").stat().st_mtime_ns
        self.build("--configure", "--site", "build")
        self.assertEqual((self.folder / "build/build.ninja").stat().st_mtime_ns, written)

    def test_without_sphinx_the_folder_stays_usable(self):
        self.build("--site", "build", "site", status=1)
        self.build("build")


if __name__ == "__main__":
    main()
