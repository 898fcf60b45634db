# SPDX-License-Identifier: LGPL-2.1-or-later
"""A publish that wants no reply is either published, or counted and logged."""

import contextlib
import os
import signal

from daemon_harness import BUS, MANAGER, NAME, ROOT, Gio, main, path_of_bus, wait_until
from objects import options
from objects_case import SessionCase, SystemCase
from raw import DRIVER
from support import long

BURST = 3000
DROPPED = "headway_security_events_total", ("kind", "publish_dropped")


def send(raw, path, interface, method, signature, *values, times=1):
    """Returns when the message bus has passed the calls on."""
    message = Gio.DBusMessage.new_method_call(NAME, path, interface, method)
    message.set_flags(Gio.DBusMessageFlags.NO_REPLY_EXPECTED)
    raw.repeat(message, signature, values, times)
    raw.call(DRIVER, "/org/freedesktop/DBus", DRIVER, "GetId")


def publish(raw, bus, text="1", topic="a", times=1):
    send(raw, ROOT, MANAGER, "Publish", "(sss)", bus, topic, text, times=times)


class OnBothInstances:
    @contextlib.contextmanager
    def frozen(self):
        """Calls pile up as during an activation, and arrive before their sender is identified."""
        os.kill(self.daemon.pid, signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(self.daemon.pid, signal.SIGCONT)

    def count(self, bus):
        """Returns how many were published, and how many dropped."""
        published = self.root.list_buses().get(bus, {}).get("LastEventId", 0)
        return published, self.root.metrics().get(DROPPED, 0)

    def test_a_first_burst_creates_its_bus_and_keeps_its_order(self):
        raw = self.raw()
        with self.frozen():
            publish(raw, "new", times=BURST)
            send(raw, path_of_bus("new"), BUS, "Publish", "(ssa{sv})", "last", "1", {})
        self.assert_becomes(lambda: self.count("new"), (BURST + 1, 0))
        self.assertEqual(self.root.bus("new", "Fetch", "(tua{sv})", BURST, 1, {})[0][0][1], "last")

    def test_every_kind_of_refusal_is_counted_and_few_are_logged(self):
        raw = self.raw()
        send(raw, path_of_bus("none"), BUS, "Publish", "(ssa{sv})", "a", "1", {}, times=100)
        send(raw, self.bus, BUS, "Publish", "(ssa{sv})", "a", "{private", {})
        send(raw, self.bus, BUS, "Publish", "(s)", "private")
        send(raw, self.bus, BUS, "PublishMany", "(a(ssa{sv})a{sv})", [], {})
        publish(raw, "private\nname")
        publish(raw, "b", topic="private..topic")
        # Neither of these counts.
        send(raw, path_of_bus("none"), BUS, "Close", "()")
        raw.call(NAME, self.bus, BUS, "Publish", "(s)", "answered")
        self.assertEqual(self.count("b"), (0, 105))
        self.assert_clean(self.daemon)
        lines = [line for line in self.daemon.errors().splitlines() if "publish_dropped" in line]
        self.assertRegex(lines[0], f'on bus "none": .*{raw.name} .*NoSuchBus')
        self.assertLess(len(lines), 10)
        self.assertNotIn("private", self.daemon.errors())


class SessionTest(OnBothInstances, SessionCase):
    def test_a_first_burst_outlives_its_sender(self):
        self.root.create("disk", **options(storage="durable"))
        raw = self.raw()
        with self.frozen():
            publish(raw, "disk", times=BURST)
            raw.leave()
        self.assert_becomes(lambda: sum(self.count("disk")), BURST)
        # With snapd, a process that has ended might have been confined.
        if not os.path.exists("/run/snapd.socket"):
            self.assertEqual(self.count("disk"), (BURST, 0))

    def overflow(self, text, times):
        raw = self.raw()
        with self.frozen():
            publish(raw, "b", text, times=times)
        self.assert_becomes(lambda: sum(self.count("b")), times)
        return self.count("b")[0]

    def test_large_first_calls_are_bounded(self):
        self.assertEqual(self.overflow("x" * 1_000_000, 36), 33)

    @long
    def test_small_first_calls_are_bounded(self):
        self.assertIn(self.overflow("1", 210_000), range(150_000, 210_000))

    def test_publishes_during_a_replacement_are_counted(self):
        raw, owner = self.raw(), self.root.owner()
        # The old headwayd waits for this subscriber, and the new one for the old one.
        self.root.subscribe("b")
        self.root.publish("b")
        new = self.start("--replace", log="new-log")
        wait_until(lambda: self.root.owner() != owner, "the takeover")
        publish(raw, "b", times=5)
        self.root.leave()
        new.wait_ready()
        self.root = self.client()
        self.assert_becomes(lambda: sum(self.count("b")), 6)
        self.assert_clean(new)


class SystemTest(OnBothInstances, SystemCase):
    pass


if __name__ == "__main__":
    main()
