# SPDX-License-Identifier: LGPL-2.1-or-later
"""Passes messages from the threads that fetch them to Celery's own thread.

Those threads can extend leases and wait out an outage whatever Celery is doing. Celery therefore
never sees a lost connection, after which it would repeat its running tasks.
"""
from __future__ import annotations

import collections
import dataclasses
import socket
import threading
from typing import Any, Protocol

from .._types import Error, Job, Json


class Source(Protocol):
    """Fetches the messages of one consumer."""

    def begin(self) -> None:
        ...

    def settle_delivery(self, delivery: Delivery, nack: Json | None) -> None:
        ...

    def request_stop(self) -> None:
        ...


@dataclasses.dataclass(eq=False, slots=True)
class Delivery:
    source: Source
    data: Any
    job: Job | None = None
    position: str | None = None  # the position on the control bus, for a broadcast
    is_revoked: bool = False
    nack: Json | None = None  # set if the process of the task has died

    def is_lost(self) -> bool:
        """Returns whether headwayd has said that the lease has ended or the job is cancelled."""
        return self.job is not None and self.job.cancelled.is_set()


class Inbox:
    """A thread-safe queue of the deliveries and errors that Celery has yet to receive.

    Broadcasts go first, so that a command does not wait for prefetched tasks.
    """

    def __init__(self) -> None:
        self.changed = threading.Condition()
        self.broadcasts: collections.deque[Delivery | Error] = collections.deque()
        self.tasks: collections.deque[Delivery | Error] = collections.deque()
        # A socket pair that wakes Celery's event loop. Its first socket is readable while
        # `is_ringing` is true.
        self.bell: tuple[socket.socket, socket.socket] | None = None
        self.is_ringing = False

    def open_bell(self) -> socket.socket:
        with self.changed:
            self.bell = self.bell or socket.socketpair()
            self.put([])
            return self.bell[0]

    def close_bell(self) -> None:
        with self.changed:
            for end in self.bell or ():
                end.close()
            self.bell, self.is_ringing = None, False

    def put(self, items: list[Delivery | Error], is_task: bool = False) -> None:
        """Adds `items`, and wakes Celery's event loop even if the list is empty."""
        with self.changed:
            (self.tasks if is_task else self.broadcasts).extend(items)
            self.changed.notify()
            if self.bell is not None and not self.is_ringing:
                self.is_ringing = bool(self.bell[1].send(b"."))

    def get(self, timeout: float | None) -> Delivery | Error | None:
        with self.changed:
            if timeout != 0:
                self.changed.wait_for(lambda: self.broadcasts or self.tasks, timeout)
            item = items.popleft() if (items := self.broadcasts or self.tasks) else None
            if self.bell is not None and self.is_ringing and not (self.broadcasts or self.tasks):
                self.is_ringing = not self.bell[0].recv(1)
            return item
