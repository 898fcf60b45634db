# SPDX-License-Identifier: LGPL-2.1-or-later
"""A private message bus, real headwayd processes, and their clients.

HEADWAYD in the environment is the program. Everything started is stopped by its process id; every
test has a folder of its own.
"""

from __future__ import annotations

import http.client
import json
import os
import shutil
import signal
import socket
import sys
import tempfile
import threading
import unittest
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from support import MessageBus, require

require("module:gi", "dbus-daemon")
sys.path.insert(1, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from support.dbus_client import (  # noqa: E402, F401
    BUS, HANDLER, HANDLER_XML, MANAGER, NAME, ROOT, SUBSCRIPTION, Client, Gio, GLib, Refused, path_of_bus)
from support.headwayd import PATIENCE, Headwayd, UnixConnection, read_text, wait_until  # noqa: E402, F401
from unittest_tap import diagnose, main  # noqa: E402, F401

HEADWAYD = os.environ["HEADWAYD"]
ID_MAX = 2**53 - 1
NO_RATES = "".join(f"{who}-{what}-per-second=0\n" for who in ("principal", "uid") for what in ("bytes", "events"))
# Of the message bus, where nobody owns the name or its owner has gone with the call.
NOBODY_THERE = {
    "org.freedesktop.DBus.Error.ServiceUnknown",
    "org.freedesktop.DBus.Error.NameHasNoOwner",
    "org.freedesktop.DBus.Error.NoReply",
}


class Daemon(Headwayd):
    """A headwayd on a message bus."""

    def __init__(self, folder: str, address: str, *options: str, state: str = "state", runtime: str = "run",
                 env: Mapping[str, str] | None = None, wrapper: Iterable[str] = (), pass_fds: Iterable[int] = (), log: str = "log"):
        self.socket = os.path.join(folder, runtime, "http.sock")
        self.log = os.path.join(folder, log)
        folders = [f"--state-dir={os.path.join(folder, state)}", f"--runtime-dir={os.path.join(folder, runtime)}"]
        self.launch([*wrapper, HEADWAYD, f"--bus-address={address}", *folders, *options],
                    {**os.environ, "LC_ALL": "C.UTF-8", **(env or {})}, pass_fds)


def ask(connection: http.client.HTTPConnection, method: str, path: str, body: Any = None, **headers: str) -> tuple[int, Any]:
    """The status and the JSON of an answer; @body becomes JSON unless it is bytes or chunks of them."""
    if body is not None and not isinstance(body, bytes) and not hasattr(body, "__next__"):
        body = json.dumps(body).encode()
        headers.setdefault("Content_Type", "application/json")
    connection.request(method, path, body, {key.replace("_", "-"): value for key, value in headers.items()}, encode_chunked=hasattr(body, "__next__"))
    answer = connection.getresponse()
    text = answer.read()
    return answer.status, json.loads(text) if text else None


class Stream:
    """A reader over HTTP, on a raw socket."""

    def __init__(self, connected: socket.socket, bus: str, *headers: str, root: str = "session", query: str = ""):
        self.socket = connected
        self.socket.settimeout(PATIENCE)
        self.rest = b""
        self.body = b""
        self.is_complete = False  # the final chunk has come
        self.is_at_end = False    # and so has the end of the connection
        self.socket.sendall("\r\n".join([f"GET /{root}/{bus}/events{query} HTTP/1.1", "Host: localhost", *headers, "", ""]).encode())
        while b"\r\n\r\n" not in self.rest:
            self.receive()
            if self.is_at_end:
                raise ConnectionError("the stream ended inside its header")
        header, _, self.rest = self.rest.partition(b"\r\n\r\n")
        self.header = header.decode()
        self.status = int(self.header.split(" ")[1])

    @classmethod
    def over_unix(cls, path: str, bus: str, *headers: str, root: str = "session", query: str = "") -> Stream:
        connected = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        try:
            connected.connect(path)
            return cls(connected, bus, *headers, root=root, query=query)
        except BaseException:
            connected.close()
            raise

    def receive(self) -> None:
        data = self.socket.recv(65536)
        self.is_at_end = not data
        self.rest += data

    def decode(self) -> None:
        """Moves whole chunks from `rest` to `body`."""
        pieces, at = [], 0
        while not self.is_complete and (found := self.rest.find(b"\r\n", at)) >= 0:
            start, length = found + 2, int(self.rest[at:found], 16)
            if len(self.rest) < start + length + 2:
                break
            at = start + length + 2
            if self.rest[at - 2:at] != b"\r\n":
                raise AssertionError(f"no CRLF behind a chunk of {length}")
            pieces.append(self.rest[start:start + length])
            self.is_complete = length == 0
        self.body += b"".join(pieces)
        self.rest = self.rest[at:]

    def read(self) -> bool:
        """Waits for more; False at the end."""
        if not self.is_at_end:
            self.receive()
            self.decode()
        return not self.is_at_end

    def read_to_end(self) -> None:
        self.decode()
        while self.read():
            pass

    def frames(self) -> list[dict[str, Any]]:
        """The envelopes of the whole frames so far."""
        self.decode()
        whole = self.body.rpartition(b"\n\n")[0].decode()
        return [json.loads(line[6:]) for line in whole.split("\n") if line.startswith("data: ")]

    def read_frames(self, count: int) -> list[dict[str, Any]]:
        while len(self.frames()) < count:
            if not self.read():
                raise AssertionError(f"the stream ended after {len(self.frames())} of {count} frames")
        return self.frames()

    def follow(self) -> Iterator[dict[str, Any]]:
        """The envelopes as they come, until the stream ends."""
        while True:
            frames = self.frames()
            self.body = self.body.rpartition(b"\n\n")[2]
            yield from frames
            if not self.read():
                return

    def close(self) -> None:
        self.socket.close()


def summary(frames: Iterable[Mapping[str, Any]]) -> str:
    """Frames as one line of text, such as `resync(ring_evicted,50,10001) #10001 rc(1)`."""
    words = []
    for frame in frames:
        data = frame["data"]
        if frame["type"] == "state_resync_required":
            detail = f",{data['detail']}" if "detail" in data else ""
            words.append(f"resync({data['reason']},{data['lastDeliveredId']},{data['earliestAvailableId']}{detail})")
        elif frame["type"] == "replay_complete":
            words.append(f"rc({data['replayedCount']})")
        elif "id" in frame:
            words.append(f"#{frame['id']}")
        else:
            words.append(frame["type"])
    return " ".join(words)


class Case(unittest.TestCase):
    """A test with a folder, a message bus, and daemons of its own."""

    def setUp(self) -> None:
        self.folder = tempfile.mkdtemp(prefix="headway-daemon-")
        self.addCleanup(shutil.rmtree, self.folder)
        self.message_bus = self.start_message_bus()
        self.addCleanup(self.message_bus.stop)

    def start_message_bus(self) -> MessageBus:
        return MessageBus(self.folder, "small")

    def start(self, *options: str, **arguments: Any) -> Daemon:
        """Started, maybe not ready."""
        daemon = Daemon(self.folder, arguments.pop("address", self.message_bus.address), *options, **arguments)
        self.addCleanup(daemon.close)
        return daemon

    def run_daemon(self, *options: str, **arguments: Any) -> Daemon:
        """Started and ready."""
        return self.start(*options, **arguments).wait_ready()

    def client(self) -> Client:
        client = Client(self.message_bus.address)
        self.addCleanup(client.connection.close, None, None)
        return client

    def stream(self, daemon: Daemon, bus: str, *headers: str, root: str = "session", query: str = "") -> Stream:
        stream = Stream.over_unix(daemon.socket, bus, *headers, root=root, query=query)
        self.addCleanup(stream.close)
        self.assertEqual(stream.status, 200, stream.header)
        return stream

    def config(self, text: str) -> str:
        """Puts @text into the key file, whole or not at all; returns its path."""
        path = os.path.join(self.folder, "headway.conf")
        with open(path + ".new", "w", encoding="utf-8") as file:
            file.write("[headway]\n" + text)
        os.rename(path + ".new", path)
        return path

    def assert_clean(self, daemon: Daemon, number: int = signal.SIGTERM, patience: float = PATIENCE) -> None:
        self.assertEqual(daemon.stop(number, patience), 0, daemon.errors()[-2000:])

    def assert_refused(self, word: str, func: Callable[..., Any], *arguments: Any) -> Refused:
        with self.assertRaises(Refused) as raised:
            func(*arguments)
        self.assertEqual(raised.exception.word, word, raised.exception)
        return raised.exception

    def assert_fails(self, daemon: Daemon, status: int, *words: str) -> str:
        """It ends with @status, says nothing on its output and why on one line that has all @words."""
        self.assertEqual(daemon.read_line(), b"")
        self.assertEqual(daemon.wait(), status, daemon.errors())
        said = daemon.errors().splitlines()
        # Besides where its settings come from, and what it made of them.
        lines = [line for line in said if line and "using the default settings" not in line and ": limits: " not in line]
        self.assertEqual(len(lines), 1, said)
        self.assertTrue(lines[0].startswith("headwayd: "), said)
        for word in words:
            self.assertIn(word, lines[0])
        return lines[0]


def start_thread(func: Callable[[], None]) -> threading.Thread:
    thread = threading.Thread(target=func, daemon=True)
    thread.start()
    return thread
