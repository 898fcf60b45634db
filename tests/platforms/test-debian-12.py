# SPDX-License-Identifier: LGPL-2.1-or-later
"""The targets of the Makefile do all the set-up on a fresh Debian 12 with its updates."""

from platform_case import PlatformCase, ReadmeChecks
from unittest_tap import main


class Debian12(ReadmeChecks, PlatformCase):
    system = "bookworm-test"

    def test_3_the_packages_of_check(self):
        """The quick set itself runs in the next case, and in `.ci/run`."""
        self.shell("scripts/install-packages.sh build check")
        self.assert_has_no_servers()

    def test_4_deb(self):
        self.assertRegex(self.shell("make deb"), r"(?m)^Ok: +[1-9]\d+")


if __name__ == "__main__":
    main()
