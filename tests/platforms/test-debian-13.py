# SPDX-License-Identifier: LGPL-2.1-or-later
"""The targets of the Makefile do all the set-up on a fresh Debian 13 with its updates."""

from platform_case import PlatformCase, ReadmeChecks
from unittest_tap import main


class Debian13(ReadmeChecks, PlatformCase):
    system = "trixie-test"

    def test_5_check_all(self):
        """Debian 12 has no such case, because `.ci/run` runs `make check-all` on that release."""
        self.assert_tests_pass(f"{self.with_results} make check-all", has_node=True)


if __name__ == "__main__":
    main()
