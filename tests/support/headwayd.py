# SPDX-License-Identifier: LGPL-2.1-or-later
"""The process of a headwayd under test, and waiting for what it does."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import re
import selectors
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterable, Mapping
from typing import Any

PATIENCE = 30  # seconds until something that must happen counts as missing


def wait_until(
    condition: Callable[[], Any], what: str = "a condition", patience: float = PATIENCE
) -> Any:
    """For what has no event to wait on: asks until it is so."""
    began = time.monotonic()
    while not (value := condition()):
        waited = time.monotonic() - began
        if waited > patience:
            raise AssertionError(f"{what}: not within {patience} s")
        # A question can cost a process, and would take the processor from the program that is
        # awaited.
        time.sleep(min(0.005 + waited / 8, 0.1))
    return value


def read_text(path: str) -> str:
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()


class Headwayd:
    """The caller or a subclass chooses the command line.

    It can launch a new process after the last one has stopped.
    """

    log = ""  # the file that gets its messages
    socket = ""

    def launch(
        self,
        command: list[str],
        env: Mapping[str, str],
        pass_fds: Iterable[int] = (),
        errors: Any = None,
    ) -> None:
        """@errors: gets its messages if `log` is empty."""
        with open(self.log, "ab") if self.log else contextlib.nullcontext(errors) as stderr:
            self.process = subprocess.Popen(
                command,
                env=env,
                pass_fds=tuple(pass_fds),
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=stderr,
            )
        self.ready: dict[str, Any] = {}
        self.output = b""

    @property
    def pid(self) -> int:
        return self.process.pid

    def read_line(self) -> bytes:
        """The next line of its output, empty if it ended without one."""
        assert self.process.stdout is not None
        deadline = time.monotonic() + PATIENCE
        # select() would refuse the high descriptors of a test that has many connections.
        poller = selectors.PollSelector()
        poller.register(self.process.stdout, selectors.EVENT_READ)
        while b"\n" not in self.output:
            if not poller.select(deadline - time.monotonic()):
                raise AssertionError(
                    f"headwayd said nothing within {PATIENCE} s: {self.errors()[-2000:]}"
                )
            data = os.read(self.process.stdout.fileno(), 65536)
            if not data:
                return b""
            self.output += data
        line, _, self.output = self.output.partition(b"\n")
        return line

    def wait_ready(self) -> Headwayd:
        line = self.read_line()
        if not line:
            raise AssertionError(
                f"headwayd ended with exit status {self.wait()}: {self.errors()[-2000:]}"
            )
        self.ready = json.loads(line)
        return self

    def errors(self) -> str:
        return read_text(self.log) if self.log else ""

    def wait(self, patience: float = PATIENCE) -> int:
        """Its exit status."""
        return self.process.wait(patience)

    def is_running(self) -> bool:
        return self.process.poll() is None

    def kill(self, number: int = signal.SIGKILL) -> None:
        self.process.send_signal(number)

    def stop(self, number: int = signal.SIGTERM, patience: float = PATIENCE) -> int:
        self.kill(number)
        try:
            return self.wait(patience)
        finally:
            self.close()

    def end(self, number: int = signal.SIGTERM) -> None:
        """Stops it unless that has been done. A sanitizer reports by the status."""
        assert self.process.stdout is not None
        if (
            not self.process.stdout.closed
            and (status := self.stop(number)) != 0
            and number == signal.SIGTERM
        ):
            raise AssertionError(f"headwayd ended with {status}")

    def close(self) -> None:
        """Whatever state it is in: it is gone afterwards."""
        if self.is_running():
            self.kill()
        self.process.wait()
        if self.process.stdout is not None:
            self.process.stdout.close()

    def http(self) -> UnixConnection:
        return UnixConnection(self.socket)

    def tcp_address(self) -> tuple[str, int]:
        host, _, port = (
            next(uri for uri in self.ready["http"] if uri.startswith("http://"))
            .removeprefix("http://")
            .rpartition(":")
        )
        return host.strip("[]"), int(port)


def start_headwayd(
    command: list[str], env: Mapping[str, str], log: str = "", errors: Any = None
) -> Headwayd:
    """Returns it once it is ready. Its messages go to the file @log, or else to @errors."""
    daemon = Headwayd()
    daemon.log = log
    daemon.launch(command, env, errors=errors)
    try:
        return daemon.wait_ready()
    except BaseException:
        daemon.close()
        raise


class HostRewriter:
    """Makes the requests of one TCP connection look local, for a relay to the Unix socket.

    headwayd takes a Host with a dot or a port for a sign of a proxy. The new Host has the same
    length, so a request may arrive in any pieces.
    """

    def __init__(self) -> None:
        self.tail = b""

    def rewrite(self, data: bytes) -> bytes:
        text = re.sub(
            rb"\n[Hh]ost: [\w.:-]+",
            lambda host: host[0][:7] + re.sub(rb"[.:]", b"-", host[0][7:]),
            self.tail + data,
        )
        start, self.tail = len(self.tail), text[-256:]
        return text[start:]


class UnixConnection(http.client.HTTPConnection):
    """HTTP over a Unix socket."""

    def __init__(self, path: str):
        super().__init__("localhost", timeout=PATIENCE)
        self.path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.sock.settimeout(PATIENCE)
        self.sock.connect(self.path)
