# SPDX-License-Identifier: LGPL-2.1-or-later
"""For the tests that explore and watch the objects of a real headwayd."""

import contextlib
import os
import subprocess
import tempfile

from access_case import AccessCase
from daemon_harness import NO_RATES, PATIENCE, Case, ask, read_text, wait_until
from raw import Raw
from support import MessageBus


class Tools:
    """For a case with `daemon`, its bus `b`, and the client `root`, which may do everything."""

    maxDiff = None

    def http(self, method, path, body=None):
        with contextlib.closing(self.daemon.http()) as connection:
            status, answer = ask(connection, method, path, body)
        self.assertLess(status, 300, answer)
        return answer

    def subscribe_over_http(self, query=""):
        """Returns the stream and the path of its object."""
        stream = self.stream(self.daemon, "b", root="bus", query=query)
        return stream, self.root.bus("b", "ListSubscriptions")[0][-1]["path"]

    def spawn(self, *command):
        """Returns the process, and a function that returns its output so far."""
        with tempfile.NamedTemporaryFile(dir=self.folder, delete=False) as output:
            process = subprocess.Popen(command, stdout=output, env=self.environment())
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process, lambda: read_text(output.name)

    def environment(self):
        address = self.message_bus.address
        return {**os.environ, "LC_ALL": "C.UTF-8", "DBUS_SESSION_BUS_ADDRESS": address}

    def shell(self, script):
        return subprocess.check_output(
            ["sh", "-ec", script], env=self.environment(), cwd=self.folder, text=True
        ).strip()

    def raw(self):
        raw = Raw(self.message_bus)
        raw.socket.settimeout(PATIENCE)
        self.addCleanup(raw.leave)
        return raw

    def stall(self, raw):
        """Gives @raw more unread replies than it may have. Returns the serial of its last call."""
        path = self.root.create("large")
        self.root.publish("large", f'"{"x" * 500_000}"')
        serial = raw.fetch(path, times=24)
        # Callers take turns, so headwayd has answered all that it will when it has answered more.
        for _ in range(30):
            self.root.bus("large", "Fetch", "(tua{sv})", 0, 1, {})
        return serial

    def assert_becomes(self, read, wanted):
        with contextlib.suppress(AssertionError):
            wait_until(lambda: read() == wanted)
        self.assertEqual(read(), wanted)

    def count_security_events(self):
        metrics = self.root.metrics()
        return sum(metrics[key] for key in metrics if key[0] == "headway_security_events_total")


class SessionCase(Tools, Case):
    def start_message_bus(self):
        if problem := MessageBus.missing("session", MessageBus.CHOSEN):
            self.skipTest(problem)
        return MessageBus(self.folder, "session", MessageBus.CHOSEN)

    def setUp(self):
        super().setUp()
        self.daemon = self.run_daemon(f"--config={self.config(NO_RATES)}")
        self.addCleanup(self.daemon.end)
        self.root = self.client()
        self.bus = self.root.create("b")


class SystemCase(Tools, AccessCase):
    # dbus-daemon admits only users that exist.
    MANAGER, READER, WORKER, STRANGER = 1, 2, 3, 4
    RULES = f"uid:{MANAGER} manage b*", f"uid:{READER} subscribe b*", f"uid:{WORKER} work b mine"

    def setUp(self):
        super().setUp()
        self.daemon = self.run_daemon("--system", f"--config={self.rules(*self.RULES)}")
        self.addCleanup(self.daemon.end)
        self.bus = self.root.create("b")
