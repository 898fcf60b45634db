#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""libheadway under the policy of the system bus, and under that of a Flatpak."""

import os
import signal
import sys

from lib_case import PYTHON, Case, main
from support import needs

NAME = "org.headway.Headway1"
SANDBOX = """root=$1; info=$2; shift 2
mount -t tmpfs none "$root"
for path in /*; do
    if [ -L "$path" ]; then cp -P "$path" "$root$path"
    elif [ -d "$path" ]; then mkdir "$root$path"; mount --rbind "$path" "$root$path"; fi
done
echo "$info" > "$root/.flatpak-info"
exec chroot "$root" "$@"
"""


@needs("dbus-monitor", "/usr/share/dbus-1/system.conf")
class SystemBus(Case):
    bus_kind = "system"

    def setUp(self):
        super().setUp()
        self.run_headway("pub", "news", "t", "1")

    def read(self, *options):
        reader = self.start("sub", "news", "--after=0", *options)
        reader.wait_lines(1)
        return reader

    def monitor(self):
        rules = "member=Close", "member=Subscribe"
        monitor = self.launch("dbus-monitor", "--address", self.bus.address, *rules)
        monitor.wait_lines(4)
        return monitor

    def closes(self, monitor):
        """The destinations of Close so far. A last call shows that the monitor has seen all."""
        self.start("sub", "last")
        self.wait(lambda: any("/bus/last" in line for line in monitor.out))
        calls = [line for line in monitor.out if "member=Close" in line]
        return [call.partition("destination=")[2].split()[0] for call in calls]

    @needs("root")
    def test_nothing_is_closed_at_a_daemon_that_stops(self):
        readers = [self.read(f"--via={via}") for via in ("stream", "signals", "receive")]
        readers.append(self.read("--max-queued=100"))
        monitor = self.monitor()
        self.restart_daemon()
        self.wait(lambda: self.subscribers("news") == len(readers))
        self.assertEqual(self.closes(monitor), [])

    @needs("root")
    def test_a_reader_that_is_behind_at_a_stop_resumes(self):
        self.configure("drain-window-ms=60000\n")
        readers = [self.read(f"--via={via}") for via in ("signals", "receive")]
        for reader in readers:
            reader.process.send_signal(signal.SIGSTOP)
        self.run_headway("pub", "news", "t", "--lines", stdin="x\n" * 3000)
        self.daemon.kill(signal.SIGTERM)
        self.wait(lambda: "not running" in self.run_headway("buses", status=None)[1])
        for reader in readers:
            reader.process.send_signal(signal.SIGCONT)
            reader.wait_error("reconnect")

    @needs("root")
    def test_a_stream_is_closed_at_the_name_that_the_policy_allows(self):
        """At a shutdown, a reader stops at the same time as headwayd."""
        monitor = self.monitor()
        text = "events = Headway.Subscription(client=client, bus='news', position='0')\n"
        self.output(self.script(text + "next(iter(events)); events.close(); client.close()"))
        self.assertEqual(self.closes(monitor), [NAME])


@needs("root", "mount namespace")
class Flatpak(Case):
    def fail_in_sandbox(self, info, uri="session"):
        """The proxy of Flatpak answers for a hidden name as a message bus does for a missing one."""
        self.stop_daemon()
        self.env["DBUS_SYSTEM_BUS_ADDRESS"] = f"unix:path={self.folder}/none"
        root = f"{self.folder}/root"
        os.makedirs(root, exist_ok=True)
        info = f"[Application]\nname=org.example.App\n{info}"
        text = f"{PYTHON}Headway.Client(uri={uri!r}, retry_ms=0).publish('b', 't', '1')"
        sandbox = ["unshare", "--mount", "sh", "-ec", SANDBOX, "sh", root, info]
        program = self.launch(*sandbox, sys.executable, "-c", text)
        self.assertEqual(program.wait_exit(), 1)
        return program.err[-1]

    def test_the_missing_permission_is_named(self):
        for info in "", f"[Session Bus Policy]\n{NAME}=see\norg.example.*=talk":
            self.assertIn(f"lacks the permission --talk-name={NAME}", self.fail_in_sandbox(info))
        self.assertIn(f"permission --system-talk-name={NAME}", self.fail_in_sandbox("", "system"))

    def test_a_granted_permission_is_not(self):
        policies = [f"[Session Bus Policy]\n{name}=talk" for name in (NAME, "org.headway.*")]
        for info in *policies, "[Context]\nsockets=x11;session-bus;":
            message = self.fail_in_sandbox(info)
            self.assertIn("headwayd is not running", message)
            self.assertNotIn("--talk-name", message)


if __name__ == "__main__":
    main()
