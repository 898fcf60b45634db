# SPDX-License-Identifier: LGPL-2.1-or-later
"""A system that has neither dpkg nor apt, and nothing of what is optional.

It builds with the Clang of Debian, as the README suggests.
"""

from platform_case import PlatformCase
from unittest_tap import main

REQUIRED = """clang-22 curl dbus-daemon gettext libc6-dev libdeflate-dev libglib2.0-dev
    libgnutls28-dev libjson-glib-dev libsoup-3.0-dev libsqlite3-dev meson""".split()
HIDE = "mkdir -p /hidden; mv /usr/bin/dpkg* /usr/bin/apt* /hidden; rm -f /var/log/dpkg.log"


class WithoutDpkg(PlatformCase):
    system = "trixie-nodpkg"

    def add_packages(self, names):
        self.shell(
            "mv /hidden/* /usr/bin; apt-get update; DEBIAN_FRONTEND=noninteractive "
            f"apt-get install --yes --no-install-recommends {' '.join(names)}; {HIDE}"
        )

    def test_1_all_that_is_missing_is_listed(self):
        self.shell(HIDE)
        for goal, last in ("demo", "program curl"), ("install", "library libdeflate"):
            output = self.shell(f"make {goal}", status=2)
            self.assertRegex(output, rf"(?s)program meson\n.*libsoup-3.0 >= 3.2.*{last}")

    def test_2_demo(self):
        self.add_packages(REQUIRED)
        self.shell("rm -f /usr/lib/*/pkgconfig/libsystemd.pc /usr/bin/rst2man")
        self.assertIn("(clang 22.", self.shell("export CC=clang-22; make demo"))
        self.assertIn("HAVE_SYSTEMD 0", self.shell("cat build/config.h"))

    def test_3_install(self):
        self.assert_installs()

    def test_4_systemd_can_start_it_without_libsystemd(self):
        self.add_packages(["python3-gi", "systemd"])
        self.assert_tests_pass(
            "scripts/run-tests.py build/daemon-start:{SocketActivationTest,NotifyTest}"
        )


if __name__ == "__main__":
    main()
