# SPDX-License-Identifier: LGPL-2.1-or-later
"""Keeps a publish from overtaking the subscriptions for new events of its own client.

A subscription connects only when it is read. Before a publish, the client therefore *places* each
one that has no position yet: it sends a *probe*, which is a request for an empty replay, and the
subscription later starts at the position in the answer. Unlike the description of a bus, a probe
needs only the permissions of the subscription, and gets a position for a missing bus too.

Probes run in threads or tasks of their own, so that they overlap, and so that the time limit holds
even if a name lookup hangs. There is no lock, which fork() could leave locked, and which a publish
in a signal handler could wait for in vain.
"""
from __future__ import annotations

import asyncio
import contextlib
import functools
import os
import re
import time
import weakref
from typing import Callable, Iterator

from ._endpoint import Endpoint
from ._pool import AsyncPool, send_once
from ._protocol import (
    BACKOFF_MIN,
    Answer,
    Call,
    Request,
    bus_path,
    carry_out,
    carry_out_async,
    is_temporary,
    with_query,
)
from ._threads import start_bare_thread
from ._types import Error

WAIT_MAX = 1  # seconds for which a publish waits
POLL_MIN, POLL_MAX = 0.0005, 0.02  # seconds
LATENESS_MAX = 0.05  # seconds by which a sleep can overrun and still count as waiting
PROBES_MAX = 16  # that one publish runs at a time

# An event loop refers to its tasks only weakly.
_probing_tasks: set[asyncio.Task[None]] = set()


class Start:
    """Where a subscription for new events begins. It lives as long as that subscription.

    The first to know decides: a probe, a publish that waits no longer, or the subscription itself.
    """

    def __init__(self, target: str, unplaced: dict[weakref.ref[Start], None]) -> None:
        self.target = target  # of its probe
        self.next_probe = 0, 0.0  # a process id, and the time before which it sends no probe
        self._decision: dict[str, str | None] = {}  # a dictionary, because setdefault() is atomic
        self._unplaced = unplaced
        unplaced[weakref.ref(self, lambda reference: unplaced.pop(reference, None))] = None

    @property
    def is_decided(self) -> bool:
        return bool(self._decision)

    @property
    def position(self) -> str | None:
        return self._decision.get("position")

    def decide(self, position: str | None) -> str | None:
        """Proposes a position, and returns the one that holds.

        "" means that the subscription needs none, and None that a publish may have overtaken it.
        """
        position = self._decision.setdefault("position", position)
        self._unplaced.pop(weakref.ref(self), None)
        return position


def _postpone(starts: list[Start], seconds: float) -> None:
    for start in starts:
        start.next_probe = os.getpid(), time.monotonic() + seconds


def _probe(groups: list[list[Start]], deadline: float) -> Call[None]:
    """Sends one probe for each group of subscriptions with the same bus and patterns."""
    for group in groups:
        # With this header, the answer says that its connection cannot be used again.
        request = Request(
            "GET", group[0].target, headers={"Prefer": "unchunked"}, deadline=deadline
        )
        try:
            found = re.search(rb"(?m)^id: *(\d+(@[\w-]+)?)", (yield request).body)
            if found is None:
                raise Error("the subscription is refused for now", "unavailable")
            position = found[1].decode()
        except Error as error:
            if is_temporary(error):
                _postpone(group, error.retry_after or BACKOFF_MIN)
                continue
            position = None
        for start in group:
            start.decide(position)


def _start_task(pool: AsyncPool, groups: list[list[Start]], deadline: float) -> None:
    def note_end(task: asyncio.Task[None]) -> None:
        _probing_tasks.discard(task)
        # The end of asyncio.run() cancels the task, and a later publish must not wait for it.
        if task.cancelled():
            _postpone([start for group in groups for start in group], 0)

    task = asyncio.create_task(carry_out_async(_probe(groups, deadline), pool.send_once))
    _probing_tasks.add(task)
    task.add_done_callback(note_end)


def _start_thread(
    send: Callable[[Request], Answer], groups: list[list[Start]], deadline: float
) -> None:
    probes = _probe(groups, deadline)
    try:
        start_bare_thread(lambda _ticket: carry_out(probes, send))
    except RuntimeError:  # as during an exit of Python 3.12
        carry_out(probes, send)


class Starts:
    """The subscriptions of one client that have no position yet."""

    def __init__(self, endpoint: Endpoint) -> None:
        self.send_blocking = functools.partial(send_once, endpoint)
        self.unplaced: dict[weakref.ref[Start], None] = {}

    def add(self, bus: str, topics: tuple[str, ...]) -> Start | None:
        """Returns None for invalid arguments, which the subscription reports when it is read."""
        with contextlib.suppress(Error, ValueError):
            parameters = {"topic": topics, "follow": 0, "last": 0}
            return Start(with_query(f"{bus_path(bus)}/events", parameters), self.unplaced)
        return None

    def _place(self, launch: Callable[[list[list[Start]], float], None]) -> Iterator[float]:
        """Yields the seconds to sleep, until the subscriptions so far are placed or time is up."""
        began, pid = time.monotonic(), os.getpid()
        starts = [start for reference in self.unplaced.copy() if (start := reference())]
        while (now := time.monotonic()) < began + WAIT_MAX:
            if not (starts := [start for start in starts if not start.is_decided]):
                return
            due: dict[str, list[Start]] = {}
            for start in starts:
                if start.next_probe[0] != pid or start.next_probe[1] <= now:
                    due.setdefault(start.target, []).append(start)
            groups = list(due.values())
            for group in groups:
                _postpone(group, WAIT_MAX)
            for first in range(min(len(groups), PROBES_MAX)):
                launch(groups[first::PROBES_MAX], began + WAIT_MAX)
            seconds = min(max((now - began) / 4, POLL_MIN), POLL_MAX, began + WAIT_MAX - now)
            wake_by = time.monotonic() + seconds + LATENESS_MAX
            yield seconds
            # No probe can run while the event loop is blocked, so that time does not count.
            began += max(time.monotonic() - wake_by, 0)
        for start in starts:
            start.decide(None)

    def place(self) -> None:
        for seconds in self._place(functools.partial(_start_thread, self.send_blocking)):
            time.sleep(seconds)

    async def place_async(self, pool: AsyncPool) -> None:
        for seconds in self._place(functools.partial(_start_task, pool)):
            await asyncio.sleep(seconds)

    def send_batch(self, send: Callable[[Request], Answer], request: Request) -> Answer:
        """Sends a batch of a publisher. The wait does not count toward its deadline."""
        if self.unplaced:
            began = time.monotonic()
            self.place()
            request.deadline += time.monotonic() - began
        return send(request)
