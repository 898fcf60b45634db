#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Headway calls no function that glibc added in 2.36, such as arc4random_buf(), which RHEL 9 and
musl lack.

Debian 12 has glibc 2.36, so only newer functions fail its build. Later symbol versions are not
checked, because a newer glibc also gives them to old functions such as strtol().

Environment: HEADWAY_BINARIES: the programs and libraries, separated by colons.
"""

import os
import re
import subprocess
import unittest

from unittest_tap import main


class Glibc(unittest.TestCase):
    def test_nothing_imports_a_symbol_of_version_2_36(self):
        for binary in os.environ["HEADWAY_BINARIES"].split(":"):
            with self.subTest(binary):
                imports = subprocess.check_output(
                    ["nm", "--dynamic", "--undefined-only", "--with-symbol-versions", binary],
                    text=True,
                )
                self.assertRegex(imports, r"\bg_object_unref\b")
                self.assertEqual(re.findall(r"(\w+)@GLIBC_2\.36\b", imports), [])


if __name__ == "__main__":
    main()
