# SPDX-License-Identifier: LGPL-2.1-or-later
"""A headwayd with the bus `b`, and guards on plain D-Bus."""

import contextlib
import signal

from daemon_harness import NO_RATES, PATIENCE, GLib, ask, wait_until
from handler_client import PreHandler, start_publish
from objects_case import SessionCase
from support.dbus_client import iterate_until

AWAIT = {"await": True}
DURABLE = GLib.Variant("s", "durable")
MINUTE = 60_000
SOON = {"delay_ms": GLib.Variant("t", 1)}


class GuardCase(SessionCase):
    def guard(self, *arguments, **options):
        return PreHandler(self.client(), *arguments, **options)

    def absent_guard(self, bus="b", **options):
        """Leaves a guard `g` whose timeout has passed."""
        self.guard(bus, name="g", timeout_ms=1, **options).client.leave()
        self.assert_states("gone", bus=bus)

    def start_publish(self, topic="t.a", data="1", bus="b", **options):
        """headwayd has read the publish when this returns."""
        pending = start_publish(self.root, bus, topic, data, **options)
        self.listed(bus)
        return pending

    def publish(self, topic="t.a", data="1", bus="b", **options):
        return start_publish(self.root, bus, topic, data, **options).wait()[0]

    def assert_denied(self, reason, *arguments, **options):
        is_absent = reason == "handler_gone" and "request" not in options
        refused = self.assert_refused(
            "Unavailable" if is_absent else "Denied", lambda: self.publish(*arguments, **options)
        )
        self.assertTrue(refused.message.endswith(reason), refused)
        return refused.message

    def assert_gone_over_http(self, bus):
        """This publish creates the bus if it is missing."""
        with contextlib.closing(self.daemon.http()) as connection:
            status, answer = ask(
                connection, "POST", f"/bus/{bus}/events", {"topic": "t.a", "data": 1}
            )
        self.assertEqual((status, answer["reason"]), (503, "handler_gone"))

    def listed(self, bus="b"):
        return self.root.bus(bus, "ListHandlers")[0]

    def assert_states(self, *states, bus="b"):
        self.assert_becomes(lambda: [each["state"] for each in self.listed(bus)], list(states))

    def logged(self):
        return [(each["topic"], each["data"]) for each in self.http("GET", "/bus/b/log")["events"]]

    def assert_logged(self, *events):
        iterate_until(lambda: len(self.logged()) >= len(events), PATIENCE)
        self.assertEqual(self.logged(), list(events))

    def remove(self, bus="b", name="g"):
        self.root.manager("RemoveGuard", "(ss)", bus, name)

    def close(self, bus="b"):
        self.root.bus(bus, "Close")
        wait_until(lambda: bus not in self.root.list_buses(), "the end of the bus")

    def restart(self, *options, number=signal.SIGTERM):
        if number == signal.SIGTERM:
            self.assert_clean(self.daemon)
        else:
            self.daemon.stop(number)
        self.daemon = self.run_daemon(f"--config={self.config(NO_RATES)}", *options)
        self.addCleanup(self.daemon.end)
