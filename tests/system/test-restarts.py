#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""systemd never gives up on the system service or its socket.

A user manager runs the two units without the settings that need a whole system. Its message bus
disconnects headwayd by restarting. test-disconnects.py has the unchanged units and a full quota.
"""

import re
import socket

from support.headwayd import wait_until
from support import needs
from unittest_tap import main
from user_manager import DATA, HEADWAYD, STOCK, ManagerCase

KEPT = r"Type|BusName|ExecStart|Restart\w*|SuccessExitStatus|StartLimit\w*|RuntimeDirectory\w*"
# The default start limit of systemd is five starts.
ROUNDS = 6


@needs(str(STOCK / "dbus-broker.service"))
class Restarts(ManagerCase):
    bus_unit = "dbus-broker.service"
    # With this interval, even a slow machine reaches a start limit that the unit leaves on.
    manager_settings = "DefaultStartLimitIntervalSec=1h\n"

    def install(self):
        text = (DATA / "systemd/headwayd.system.service.in").read_text()
        unit, service = text.split("[Service]")
        service = "\n".join(re.findall(rf"(?m)^(?:{KEPT})=.*", service))
        service = service.replace("@libexecdir@", str(HEADWAYD.parent))
        service = service.replace("--system", "--session")
        (self.units / "headwayd.service").write_text(f"{unit}[Service]\n{service}\n")
        text = (DATA / "systemd/headwayd.system.socket.in").read_text()
        text = re.sub(r"(?m)^(ExecStartPre|SocketUser|SocketGroup)=.*", "", text)
        (self.units / "headwayd.socket").write_text(text)
        self.sh("systemctl --user daemon-reload; systemctl --user start headwayd.socket")

    def request(self):
        """Sends a request, which keeps triggering the socket unit until headwayd accepts it."""
        client = self.enterContext(socket.socket(socket.AF_UNIX))
        client.settimeout(60)
        client.connect(f"{self.home}/run/headway/http.sock")
        client.sendall(b"GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n")
        return self.enterContext(client.makefile("rb"))

    def assert_served(self, answer):
        self.assertEqual(answer.readline(), b"HTTP/1.1 200 OK\r\n")
        self.assertEqual(self.show("headwayd.socket", "ActiveState"), "active")

    def test_both_units_outlast_repeated_disconnects(self):
        self.sh("headway --http=unix:$XDG_RUNTIME_DIR/headway/http.sock pub news a 17")
        for _ in range(ROUNDS):
            wait_until(lambda: self.show("headwayd", "SubState") == "running")
            pid = self.show("headwayd", "MainPID")
            self.sh("systemctl --user reset-failed dbus.service dbus.socket")
            self.sh("systemctl --user --no-block restart dbus.service")
            wait_until(lambda: self.show("headwayd", "MainPID") != pid)
            self.assert_served(self.request())
        self.assertEqual(self.sh("headway log news --data"), "17")

    def test_a_start_with_invalid_settings_is_repeated_until_they_are_corrected(self):
        self.sh("gsettings set org.headway.Headway1 http-addresses \"['https://127.0.0.1:0']\"")
        answer = self.request()
        starts = set()

        def has_started_often():
            self.assertEqual(self.show("headwayd.socket", "ActiveState"), "active")
            starts.add(self.show("headwayd", "ExecMainPID"))
            return len(starts - {"0"}) >= ROUNDS

        wait_until(has_started_often)
        self.sh("gsettings reset org.headway.Headway1 http-addresses")
        self.assert_served(answer)


main()
