# SPDX-License-Identifier: LGPL-2.1-or-later
"""Plain Meson commands test the release archive, without root, git or a network."""

import json

from platform_case import PlatformCase
from unittest_tap import main

APT = "DEBIAN_FRONTEND=noninteractive apt-get --yes --no-install-recommends"
# `meson dist` packs the last commit, so the copy of the sources gets one with all changes.
UNPACK = f"""
scripts/install-packages.sh build
{APT} install git
rm -rf .git
git init --quiet
git add --all
git -c user.name=test -c user.email=test@localhost commit --quiet --message=sources
meson setup build -Dtests=false
meson dist -C build --no-tests --formats=gztar
{APT} purge --autoremove git
mkdir -p /srv/headway
tar -xf build/meson-dist/*.tar.gz -C /srv/headway --strip-components=1
chown -R nobody /srv/headway
"""
# SIOCSIFFLAGS with IFF_UP, because `ip` is no build dependency.
LOOPBACK = "fcntl.ioctl(socket.socket(), 0x8914, struct.pack('16sH22x', b'lo', 1))"
AS_PACKAGER = f"""
cd /srv/headway
unshare --net sh -ec 'python3 -c "$0"; exec "$@"' "import fcntl, socket, struct; {LOOPBACK}" \\
    setpriv --reuid=nobody --regid=nogroup --clear-groups \\
    env --ignore-environment PATH=/usr/local/bin:/usr/bin HOME=/nonexistent LANG=C.UTF-8"""


class Dist(PlatformCase):
    system = "trixie-dist"

    def meson_test(self, names=()):
        """Returns Meson's record of each program, by name."""
        self.shell(f"{AS_PACKAGER} meson test -C build --print-errorlogs {' '.join(names)}")
        return self.read_records()

    def read_records(self):
        lines = self.shell("cat /srv/headway/build/meson-logs/testlog.json").splitlines()
        return {record["name"].split()[-1]: record for record in map(json.loads, lines)}

    def test_1_with_only_the_build_dependencies(self):
        self.shell(UNPACK)
        self.shell("command -v git curl jq", status=1)
        # Other tests cover optimized builds, which take three times as long.
        self.shell(f"{AS_PACKAGER} meson setup build -Doptimization=0 -Ddebug=false")
        records = self.meson_test()
        for name in "ring", "base-json", "http/publish-protocol":
            self.assertEqual(records[name]["result"], "OK")
        self.assertIn("# SKIP the Python module gi is missing", records["dbus-bus"]["stdout"])

    def test_2_with_pygobject(self):
        self.shell(f"{APT} install python3-gi")
        records = self.read_records()
        # The other programs have already run completely.
        records |= self.meson_test(
            [
                name
                for name, record in records.items()
                if record["result"] != "OK" or "# SKIP" in record["stdout"]
            ]
        )
        for name in "cli-sub", "daemon-storage", "dbus-activation", "dbus-bus", "lib-api":
            self.assertEqual(records[name]["result"], "OK")
        self.assertIn("# SKIP curl is missing", records["http/docs"]["stdout"])


if __name__ == "__main__":
    main()
