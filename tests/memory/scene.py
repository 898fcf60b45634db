# SPDX-License-Identifier: LGPL-2.1-or-later
"""The steps from which a holding is made, and the record of what a caller has opened."""

from __future__ import annotations

import collections
import contextlib
import json
import re
import select
import socket
from collections.abc import Callable, Iterator
from typing import Any

from callers import SITE, BusConnection
from daemon_harness import PATIENCE, Refused, path_of_bus
from memory_case import HTTP_PATTERN_LENGTH, LARGE_TEXT, MemoryCase, long_patterns, topic_parameters

IDLE, STALLED, TRICKLE = PACES = ("idle", "stalled", "trickle")
SITE_PATH = path_of_bus(SITE)
# Any other refusal means that the case asks for the wrong thing.
AT_A_LIMIT = {"409", "413", "429", "503", "Busy", "QuotaExceeded", "SubscriberLimit", "Unavailable"}


class Scene:
    """A caller that takes one holding after another. `number` is that of the current one.

    An idle caller gets and sends no data. A stalled one has short patterns, so that no refusal of a
    filter keeps it from its data. The others have the largest filter.
    """

    def __init__(self, case: MemoryCase, pace: str):
        self.case = case
        self.pace = pace
        self.number = 0
        self.last_id = 0
        self.opened: collections.Counter[str] = collections.Counter()
        self.accepted = 0
        self.refused = 0
        self.movers: collections.deque[Callable[[], Any]] = collections.deque()
        self.connection: BusConnection | None = None

    @property
    def topic(self) -> str:
        return f"t.{self.number}"

    @property
    def is_first(self) -> bool:
        return self.number == 0

    def name(self, length: int) -> str:
        return f"n{self.number}".ljust(length, "x")

    def patterns(self, length: int = 256, topic: str = "") -> list[str]:
        others = [] if self.pace == STALLED else long_patterns(self.number, length)
        return [topic or self.topic, *others]

    def types(self) -> list[str]:
        count = 0 if self.pace == STALLED else 63
        return ["message", *(f"{number}{self.name(126)}" for number in range(count))]

    def http_filter(self, topic: str = "") -> list[str]:
        return topic_parameters(self.patterns(HTTP_PATTERN_LENGTH, topic))

    @contextlib.contextmanager
    def up_to_a_limit(self) -> Iterator[None]:
        try:
            yield
        except Refused as refused:
            if refused.word not in AT_A_LIMIT:
                raise
            self.refused += 1
        else:
            self.accepted += 1

    def ask(self, *arguments: Any) -> Any:
        return self.case.writer.ask(*arguments)

    def feed(self, *parameters: str, text: bytes = LARGE_TEXT, times: int = 1) -> None:
        """Publishes on the topic of this holding, unless the caller is idle."""
        for _ in range(0 if self.pace == IDLE else times):
            self.last_id = self.case.writer.publish(text, self.topic, *parameters)

    def feed_small(self, count: int, size: int = 200) -> None:
        if self.pace != IDLE:
            events = [{"topic": self.topic, "data": "x" * size}] * count
            self.last_id = self.ask("POST", f"/bus/{SITE}/events", events)["lastId"]

    def keep(self, end: socket.socket, drip: bytes = b"") -> socket.socket:
        """In a trickle, it gets @drip, or without that it is read."""
        self.case.addCleanup(end.close)

        def move() -> None:
            end.setblocking(False)
            # headwayd is free to end it.
            with contextlib.suppress(BlockingIOError, ConnectionError):
                end.send(drip) if drip else end.recv(200_000)
            end.settimeout(PATIENCE)

        end.settimeout(PATIENCE)
        if self.pace == TRICKLE:
            self.movers.append(move)
        return end

    def move(self, count: int) -> None:
        for _ in range(min(count, len(self.movers))):
            self.movers[0]()
            self.movers.rotate(-1)

    def send(self, data: bytes, drip: bytes = b"") -> socket.socket:
        """Opens an HTTP connection."""
        end = self.keep(self.case.caller.connect_http(), drip)
        is_stream = re.match(rb"GET [^ ?]*/events[ ?]", data) and data.endswith(b"\r\n\r\n")
        self.opened["HTTP stream" if is_stream else "HTTP request"] += 1
        with contextlib.suppress(ConnectionError):
            end.sendall(data)
        return end

    def request(self, method: str, path: str, *parameters: str, body: Any = None) -> socket.socket:
        text = b"" if body is None else json.dumps(body).encode()
        headers = {"Content_Type": "application/json", "Content_Length": len(text)} if text else {}
        return self.send(self.case.caller.head(method, path, list(parameters), **headers) + text)

    def get(self, path: str, *parameters: str) -> None:
        self.check_answer(self.request("GET", path, *parameters))

    def check_answer(self, end: socket.socket) -> None:
        """Waits for the answer to begin, and leaves it unread."""
        start = end.recv(1024, socket.MSG_PEEK).decode(errors="replace")
        if not start.startswith("HTTP/1.1 2"):
            raise Refused(start[9:12], start)

    def check_waiting(self, end: socket.socket) -> None:
        """For a request that gets no answer yet, unless it is refused."""
        self.ask("GET", "/health")
        poll = select.poll()
        poll.register(end, select.POLLIN)
        if poll.poll(0):
            self.check_answer(end)

    def upload(
        self, path: str, start: bytes, drip: bytes, *parameters: str, **headers: Any
    ) -> None:
        """Begins a request with the largest headers, whose body never ends."""
        head = self.case.caller.head(
            "POST", path, list(parameters), X_Filler="x" * 15000, **headers
        )
        self.check_waiting(self.send(head + (b"" if self.pace == IDLE else start), drip))

    def bus(self, holdings: int = 256, objects: int = 1) -> BusConnection:
        """The D-Bus connection for this holding, which adds @objects. Each carries @holdings."""
        if self.connection is None or self.number % holdings == 0:
            self.connection = self.case.bus_connection()
            self.opened["D-Bus connection"] += 1
        self.opened["D-Bus object"] += objects
        return self.connection

    def subscribe(self, connection: BusConnection, options: dict[str, Any], topic: str = "") -> str:
        options = {"types": self.types(), **options}
        patterns = self.patterns(topic=topic)
        return connection.call(SITE_PATH, "Bus.Subscribe", "asa{sv}", patterns, options)[0]
