# SPDX-License-Identifier: LGPL-2.1-or-later
"""Other processors: on ARM, char is unsigned, and armhf has longs and pointers of 32 bits."""

from platform_case import PlatformCase
from unittest_tap import main


class Arm(PlatformCase):
    system = "trixie-arm"

    def test_aarch64(self):
        self.assert_tests_pass("tests/platforms/cross.sh arm64 aarch64-linux-gnu")

    def test_armhf(self):
        self.assert_tests_pass("tests/platforms/cross.sh armhf arm-linux-gnueabihf")


if __name__ == "__main__":
    main()
