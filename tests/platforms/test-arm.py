# SPDX-License-Identifier: LGPL-2.1-or-later
"""Other processors: on ARM, char is unsigned, and armhf has longs and pointers of 32 bits.

Debian 13 has no cross compilers of GCC 16, so these tests use Debian testing.
"""

from platform_case import PlatformCase
from unittest_tap import main


class Aarch64(PlatformCase):
    system = "testing-arm64"

    def test_units(self):
        self.assert_tests_pass("tests/platforms/cross.sh arm64 aarch64-linux-gnu")


class Armhf(PlatformCase):
    system = "testing-armhf"

    def test_units(self):
        self.assert_tests_pass("tests/platforms/cross.sh armhf arm-linux-gnueabihf")


if __name__ == "__main__":
    main()
