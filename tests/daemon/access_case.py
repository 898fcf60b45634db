# SPDX-License-Identifier: LGPL-2.1-or-later
"""For the tests of docs/access.md: a system instance with rules, other users, and clients over TCP."""

from __future__ import annotations

import contextlib
import ctypes
import http.client
import json
import os
import resource
import socket
import subprocess
from collections.abc import Iterable, Iterator
from typing import Any

from daemon_harness import PATIENCE, Case, Client, Daemon, ask, read_text, wait_until
from support import IS_LONG, MessageBus

# The suite `long` has the full numbers, and holds headwayd to its times. A loaded machine could not.
SECOND = 1.0 if IS_LONG else PATIENCE

resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)


@contextlib.contextmanager
def as_user(user: int) -> Iterator[None]:
    """Connections that are made and first used inside belong to @user."""
    os.seteuid(user)
    try:
        yield
    finally:
        os.seteuid(0)
        # A change of user hides the process in /proc: PR_SET_DUMPABLE shows it again.
        ctypes.CDLL(None).prctl(4, 1, 0, 0, 0)


def bearer(token: str) -> dict[str, str]:
    return {"Authorization": f"Bearer {token}"}


def next_event(stream: http.client.HTTPResponse) -> dict[str, Any] | None:
    """The next envelope but for `position`; None at the end."""
    for line in stream:
        if line.startswith(b"data: ") and (event := json.loads(line[6:]))["type"] != "position":
            return event
    return None


class AccessCase(Case):
    """`daemon` is the instance that was started last."""

    def setUp(self) -> None:
        if os.getuid() != 0:
            self.skipTest("only root can be other users")
        if problem := MessageBus.missing("system", MessageBus.CHOSEN):
            self.skipTest(problem)
        super().setUp()
        os.chmod(self.folder, 0o755)
        self.root = self.client()

    def start_message_bus(self) -> MessageBus:
        return MessageBus(self.folder, "system", MessageBus.CHOSEN)

    def rules(self, *lines: str, settings: str = "") -> str:
        """Returns the path of the settings file."""
        return self.config("".join([settings, "[access]\n", *(f"rule{number} = {line}\n" for number, line in enumerate(lines))]))

    def change_rules(self, *lines: str, settings: str = "") -> None:
        before = self.daemon.errors().count("were read again")
        self.rules(*lines, settings=settings)
        wait_until(lambda: self.daemon.errors().count("were read again") > before, "the new rules")

    def run_system(self, *lines: str, settings: str = "", options: Iterable[str] = (), **arguments: Any) -> Daemon:
        self.daemon = self.run_daemon("--system", "--http-address=127.0.0.1:0", f"--config={self.rules(*lines, settings=settings)}", *options, **arguments)
        os.chmod(f"{self.folder}/run", 0o755)
        # Sanitizers report leaks when headwayd ends by itself.
        self.addCleanup(lambda daemon: daemon.process.returncode is not None or self.assert_clean(daemon), self.daemon)
        return self.daemon

    def client_of(self, user: int) -> Client:
        with as_user(user):
            client = self.client()
            client.manager("Explain", "(ssss)", "", "", "", "")
        return client

    def unix_of(self, user: int) -> http.client.HTTPConnection:
        connection = self.daemon.http()
        self.addCleanup(connection.close)
        with as_user(user):
            ask(connection, "GET", "/health")
        return connection

    def headway(self, *words: str, status: int = 0) -> str:
        done = subprocess.run([os.environ["HEADWAY"], f"--bus-address={self.message_bus.address}", *words], text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env={**os.environ, "LC_ALL": "C.UTF-8"})
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout.strip()

    def token(self, name: str, rights: str, expires: str = "", maker: Client | None = None) -> str:
        return (maker or self.root).manager("CreateToken", "(sss)", name, rights, expires)[0]

    def own_token(self) -> str:
        return read_text(self.daemon.ready["tokenFile"]).strip()

    def tcp(self) -> http.client.HTTPConnection:
        return http.client.HTTPConnection(*self.daemon.tcp_address(), timeout=PATIENCE)

    def connect(self) -> socket.socket:
        return self.enterContext(socket.create_connection(self.daemon.tcp_address(), PATIENCE))

    def ask(self, method: str, path: str, body: Any = None, **headers: str) -> tuple[int, Any]:
        with contextlib.closing(self.tcp()) as connection:
            return ask(connection, method, path, body, **headers)

    def post(self, token: str, bus: str, topic: str = "a") -> int:
        """The status of a publish."""
        return self.ask("POST", f"/bus/{bus}/events", {"topic": topic, "data": 1}, **bearer(token))[0]

    def get(self, path: str, connection: http.client.HTTPConnection | None = None, **headers: str) -> http.client.HTTPResponse:
        connection = connection or self.tcp()
        self.addCleanup(connection.close)
        connection.request("GET", path, headers=headers)
        return connection.getresponse()

    def assert_closed(self, stream: http.client.HTTPResponse, reason: str) -> None:
        self.assertEqual([(event["type"], event["data"]["reason"]) for event in iter(lambda: next_event(stream), None)], [("closed", reason)])
