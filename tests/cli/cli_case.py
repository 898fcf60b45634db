# SPDX-License-Identifier: LGPL-2.1-or-later
"""A message bus, a state directory and a headwayd of its own for each test of `headway`.

Environment: HEADWAY, HEADWAYD: the programs. HEADWAY_TEST_VERBOSE: pass the daemon's output through.
HEADWAY_LONG: run the bursts at full size. HEADWAY_SHORT: run the costliest cases at a small one.
"""

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest

sys.path.insert(1, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from support.headwayd import start_headwayd, wait_until  # noqa: E402
from program import Program  # noqa: E402
from support import IS_LONG, MessageBus, needs
from unittest_tap import main  # noqa: E402, F401

HEADWAY = os.environ["HEADWAY"]
HEADWAYD = os.environ["HEADWAYD"]
LONG = IS_LONG
PATIENCE = 20  # seconds until something that must happen counts as missing


@needs("dbus-daemon")
class Case(unittest.TestCase):
    http = False
    flags = ()  # of headwayd
    bus_kind = "session"
    via = None  # of `sub`, where it is not the default
    wait = staticmethod(wait_until)

    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="headway-cli-")
        self.addCleanup(shutil.rmtree, self.folder)
        self.programs = []
        self.addCleanup(self.stop_programs)
        self.bus_socket = f"{self.folder}/session"
        self.bus = MessageBus(self.folder, self.bus_kind, name="session")
        self.addCleanup(self.bus.stop)
        self.env = dict(
            os.environ, DBUS_SESSION_BUS_ADDRESS=self.bus.address, LC_ALL="C.UTF-8",
            XDG_RUNTIME_DIR=self.folder, XDG_STATE_HOME=self.folder, XDG_CONFIG_HOME=self.folder,
        )
        self.env.pop("HEADWAY_TOKEN", None)
        self.daemon = None
        self.settings = ""
        self.start_daemon()

    def stop_programs(self):
        for program in self.programs:
            program.stop()
        self.stop_daemon(signal.SIGKILL)

    def start_daemon(self):
        command = [HEADWAYD, "--state-dir", f"{self.folder}/state", "--runtime-dir", f"{self.folder}/run", "--http-address", "127.0.0.1:0", *self.flags]
        if self.settings:
            with open(f"{self.folder}/headway.conf", "w", encoding="utf-8") as file:
                file.write("[headway]\n" + self.settings)
            command += ["--config", f"{self.folder}/headway.conf"]
        errors = None if os.environ.get("HEADWAY_TEST_VERBOSE") else subprocess.DEVNULL
        self.daemon = start_headwayd(command, self.env, errors=errors)
        self.ready = self.daemon.ready
        self.unix_url = next(uri for uri in self.ready["http"] if uri.startswith("unix:"))
        self.tcp_url = next(uri for uri in self.ready["http"] if uri.startswith("http:"))

    def stop_daemon(self, number=signal.SIGTERM):
        if self.daemon is None:
            return
        status = self.daemon.stop(number, PATIENCE)
        self.daemon = None
        if number == signal.SIGTERM:
            self.assertEqual(status, 0)

    def restart_daemon(self, number=signal.SIGTERM):
        self.stop_daemon(number)
        self.start_daemon()

    def command(self, *arguments):
        connection = [f"--http={self.unix_url}"] if self.http else []
        way = [f"--via={self.via}"] if self.via and arguments[0] == "sub" else []
        return [HEADWAY, *connection, *arguments, *way]

    def start(self, *arguments):
        program = Program(self.command(*arguments), self.env)
        self.programs.append(program)
        return program

    def run_headway(self, *arguments, status=0, stdin="", plain=False):
        command = [HEADWAY, *arguments] if plain else self.command(*arguments)
        if isinstance(stdin, str):
            stdin = stdin.encode()
        timeout = 3 * PATIENCE + 0.01 * stdin.count(b"\n")
        done = subprocess.run(command, env=self.env, input=stdin, capture_output=True, timeout=timeout, check=False)
        if status is not None:
            self.assertEqual(done.returncode, status, done)
        return done.stdout.decode(), done.stderr.decode()

    def subscribe(self, *arguments):
        """A reader that is subscribed for sure when this returns."""
        before = self.subscribers(arguments[0])
        program = self.start("sub", *arguments)
        deadline = time.monotonic() + PATIENCE
        while self.subscribers(arguments[0]) <= before:
            self.assertLess(time.monotonic(), deadline, "no subscription")
            self.assertIsNone(program.process.poll(), program.err)
        return program

    def subscribers(self, bus):
        return json.loads(self.run_headway("info", bus, "--json")[0])["subscribers"]


def own_id(event):
    """The id of an event itself; in mode routed `id` says where to go on."""
    return event.get("seq", event.get("id"))


def weigh(line):
    """How many events @line stands for: an event, or those lost in a gap."""
    event = json.loads(line)
    return event["data"]["count"] if event["type"] == "gap" else 1


def numbers(reader):
    return [event["data"] for event in map(json.loads, list(reader.out)) if own_id(event)]
