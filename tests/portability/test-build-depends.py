#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""`make deb` installs all that debian/control asks for.

Otherwise it works only on a machine that has run `make check-all`.
"""

import pathlib
import re
import unittest

from unittest_tap import main

SOURCE = pathlib.Path(__file__).resolve().parents[2]
PROVIDERS = {
    "debhelper-compat": "debhelper",
    "dh-sequence-gir": "gobject-introspection",
    "dh-sequence-python3": "dh-python",
}


class BuildDepends(unittest.TestCase):
    def test_make_deb_installs_each_of_them(self):
        field = re.search(
            r"(?ms)^Build-Depends:\n(.*?)^\S", (SOURCE / "debian/control").read_text()
        )[1]
        needed = {PROVIDERS.get(name, name) for name in re.findall(r"(?m)^ ([^\s,]+)", field)}
        self.assertIn("meson", needed)
        sections = re.findall(
            r"(?ms)^\[(?:build|docs|deb)\]\n(.*?)^\[", (SOURCE / "scripts/packages.txt").read_text()
        )
        installed = set(re.findall(r"(?m)^[^\s#]+", "".join(sections)))
        # dpkg-buildpackage implies build-essential.
        self.assertEqual((needed | {"build-essential"}) - installed, set())


if __name__ == "__main__":
    main()
