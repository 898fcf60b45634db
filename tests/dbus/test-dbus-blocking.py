#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Clients without a main loop get any amount of replies, although they never answer a Ping."""
import contextlib
import os
import subprocess
import unittest

from harness import BUS, NAME, Server
from support import IS_LONG, long, needs
from support.message_bus import STOCK_SYSTEM_CONFIG
from unittest_tap import main

PAYLOAD = '"' + "x" * 500_000 + '"'
# 50 MB, or just beyond the 7 MiB that a connection may leave unread.
FETCHES = 100 if IS_LONG else 18
SD_BUS_CLIENT = os.environ["HEADWAY_SD_BUS_CLIENT"]


@long(also_small=True)
class BlockingClients:
    @classmethod
    def setUpClass(cls):
        if cls.kind == "system":
            cls.server = Server("--system", system_bus=cls.program)
        else:
            cls.server = Server(program=cls.program)
        cls.addClassCleanup(cls.server.stop)
        cls.bus = cls.server.client().bus("large")
        cls.bus.publish(data=PAYLOAD)

    def run_sd_bus(self, publishes, fetches):
        arguments = self.server.address, self.bus.path, str(publishes), str(fetches)
        return int(subprocess.check_output([SD_BUS_CLIENT, *arguments]))

    @needs(SD_BUS_CLIENT)
    def test_sd_bus(self):
        self.assertEqual(self.run_sd_bus(0, FETCHES), FETCHES * len(PAYLOAD))

    @long
    @needs(SD_BUS_CLIENT)
    def test_sd_bus_with_small_replies(self):
        self.run_sd_bus(30_000, 0)
        self.assertEqual(self.bus.get("LastEventId"), 30_001)

    @needs("module:dbus")
    def test_dbus_python(self):
        from dbus.bus import BusConnection

        with contextlib.closing(BusConnection(self.server.address)) as connection:
            for _ in range(FETCHES):
                events = connection.call_blocking(
                    NAME, self.bus.path, BUS, "Fetch", "tua{sv}", [0, 1, {}]
                )
                self.assertEqual(len(events[0][5]), len(PAYLOAD))

    @needs("module:jeepney")
    def test_jeepney(self):
        from jeepney import DBusAddress, new_method_call
        from jeepney.io.blocking import open_dbus_connection

        call = new_method_call(
            DBusAddress(self.bus.path, NAME, BUS), "Fetch", "tua{sv}", (0, 1, {})
        )
        with open_dbus_connection(self.server.address) as connection:
            for _ in range(FETCHES):
                events = connection.send_and_get_reply(call).body[0]
                self.assertEqual(len(events[0][5]), len(PAYLOAD))


class SessionDaemon(BlockingClients, unittest.TestCase):
    kind, program = "session", "dbus-daemon"


@needs("dbus-broker")
class SessionBroker(BlockingClients, unittest.TestCase):
    kind, program = "session", "dbus-broker"


@needs("root", STOCK_SYSTEM_CONFIG)
class SystemDaemon(BlockingClients, unittest.TestCase):
    kind, program = "system", "dbus-daemon"


@needs("root", STOCK_SYSTEM_CONFIG, "dbus-broker-launch", "mount namespace")
class SystemBroker(BlockingClients, unittest.TestCase):
    kind, program = "system", "dbus-broker"


if __name__ == "__main__":
    main()
