# SPDX-License-Identifier: LGPL-2.1-or-later
"""The newest compiler, libraries and interpreters, as Debian unstable has them today."""

from platform_case import PlatformCase
from unittest_tap import main


class Unstable(PlatformCase):
    system = "sid-test"

    def test_1_it_builds_without_a_warning(self):
        self.shell("scripts/install-packages.sh build")
        self.assertNotRegex(self.shell("scripts/build.sh build"), r"(?i)\b(warning|deprecation):")

    def test_2_check(self):
        self.assert_tests_pass("make check")


if __name__ == "__main__":
    main()
