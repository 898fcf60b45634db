# SPDX-License-Identifier: LGPL-2.1-or-later
"""A headwayd with a given memory limit, and a caller that has a bus on it."""

from __future__ import annotations

import json
import os
import socket
from typing import Any

from access_case import AccessCase
from callers import RIGHTS, SITE, BusConnection, Caller
from daemon_harness import NO_RATES, PATIENCE, Case, Refused, Stream, read_text
from support import MessageBus

LARGE = 1_000_000  # bytes of data, just below event-max-bytes
LARGE_TEXT = b"x" * LARGE
# These fill the 16 KiB of a request's headers.
HTTP_PATTERN_LENGTH = 236


def long_patterns(key: Any, length: int = 256) -> list[str]:
    """63 patterns of 20 segments, which share no node of the index with those of another @key."""
    tail = ".abcdefghij" * 19
    return [f"p{key}x{number}".ljust(length - len(tail), "y") + tail for number in range(63)]


def topic_parameters(patterns: list[str]) -> list[str]:
    return [f"topic={pattern}" for pattern in patterns]


class Writer:
    """An HTTP connection that reads each answer."""

    def __init__(self, caller: Caller):
        self.caller = caller
        self.socket = caller.case.enterContext(caller.connect_http())
        self.socket.settimeout(PATIENCE)
        self.file = caller.case.enterContext(self.socket.makefile("rb"))

    def ask(self, method: str, path: str, body: Any = b"", *parameters: str) -> Any:
        """@body: text as bytes, or a value for JSON. Raises Refused with the status as its name."""
        kind = "text/plain" if isinstance(body, bytes) else "application/json"
        body = body if isinstance(body, bytes) else json.dumps(body).encode()
        headers = {"Content_Type": kind, "Content_Length": len(body)}
        self.socket.sendall(self.caller.head(method, path, list(parameters), **headers) + body)
        status, length = self.file.readline().split()[1].decode(), 0
        while line := self.file.readline().strip().lower():
            if line.startswith(b"content-length:"):
                length = int(line.partition(b":")[2])
        text = self.file.read(length)
        if not status.startswith("2"):
            raise Refused(status, text.decode())
        return json.loads(text) if text else None

    def publish(self, text: bytes, topic: str = "t", *parameters: str, bus: str = SITE) -> int:
        return self.ask("POST", f"/bus/{bus}/topics/{topic}", text, *parameters).get("id")


class MemoryCase(AccessCase):
    def setUp(self) -> None:
        """begin() does this, because the message bus depends on the caller."""

    def begin(self, kind: type[Caller], limit: int, settings: str = NO_RATES) -> None:
        """Without rates, a case takes seconds to reach what a caller could reach in minutes."""
        self.kind = kind
        if kind.needs_root and os.getuid() != 0:
            self.skipTest("only root can be another user or make a sandbox")
        if kind.is_on_system_instance:
            AccessCase.setUp(self)
        else:
            Case.setUp(self)
            self.root = self.client()
        self.launch(limit, settings)
        self.caller = kind(self)
        self.writer = Writer(self.caller.writer)
        self.writer.ask("PUT", f"/bus/{SITE}", {})

    def start_message_bus(self) -> MessageBus:
        return MessageBus(self.folder, "system" if self.kind.is_on_system_instance else "session")

    def launch(self, limit: int, settings: str = NO_RATES) -> None:
        settings += f"memory-max-bytes={limit}\nhttp-host-names=['localhost']\n"
        if self.kind.is_on_system_instance:
            config = self.rules(f"uid:{self.kind.uid} {RIGHTS}", settings=settings)
        else:
            config = self.config(settings)
        instance = "--system" if self.kind.is_on_system_instance else "--session"
        self.daemon = self.run_daemon(instance, "--http-address=127.0.0.1:0", f"--config={config}")
        os.chmod(f"{self.folder}/run", 0o755)

    def anonymous_memory(self) -> int:
        status = read_text(f"/proc/{self.daemon.pid}/status")
        return int(status.split("RssAnon:")[1].split()[0]) * 1024

    def reported_memory(self) -> int:
        metrics = self.root.metrics()
        return int(sum(metrics[key] for key in metrics if key[0] == "headway_memory_bytes"))

    def bus_connection(self) -> BusConnection:
        connection = BusConnection(self.caller, self.message_bus)
        self.enterContext(connection.socket)
        return connection

    def subscribe(self, caller: Caller, *parameters: str, bus: str = SITE) -> Stream:
        connected: socket.socket = self.enterContext(caller.connect_http())
        headers = [f"{key}: {value}" for key, value in caller.headers.items()]
        query = "?" + "&".join([*caller.parameters, *parameters])
        stream = Stream(connected, bus, *headers, root="bus", query=query)
        self.assertEqual(stream.status, 200, stream.header)
        return stream
