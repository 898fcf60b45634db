# SPDX-License-Identifier: LGPL-2.1-or-later
"""The targets of the Makefile do all the set-up on a fresh Debian 13 with its updates."""

from platform_case import PlatformCase, ReadmeChecks
from unittest_tap import main

OTHER_SUITES = """
scripts/install-packages.sh build check check-all packages clients
scripts/install-npm.sh
scripts/run-tests.py --short $(scripts/list-tests.py --suites clients cluster)
"""


class Debian13(ReadmeChecks, PlatformCase):
    system = "trixie-test"

    def test_3_check(self):
        self.assertRegex(self.assert_tests_pass("make check"), r"\n\d+ passed, 0 failed\n$")
        self.assert_has_no_servers()

    def test_4_deb_with_clang(self):
        """The test of Debian 12 builds the packages with GCC, and runs their tests."""
        self.shell("DEBIAN_FRONTEND=noninteractive apt-get install --yes clang-22")
        output = self.shell("CC=clang-22 DEB_BUILD_OPTIONS=nocheck make deb")
        self.assertIn("(clang 22.", output)

    def test_5_clients_and_clusters(self):
        """These suites depend most on the versions of the interpreters and the servers."""
        self.assert_tests_pass(OTHER_SUITES, has_node=True)


if __name__ == "__main__":
    main()
