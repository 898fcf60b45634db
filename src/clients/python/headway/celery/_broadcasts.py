# SPDX-License-Identifier: LGPL-2.1-or-later
"""Reads the messages of a transient queue, which are events of the control bus."""
from __future__ import annotations

import collections
import threading
from typing import Any, Callable

from .._endpoint import Endpoint
from .._pool import connect
from .._stream import Subscription, add_loss
from .._types import Error, Json
from ._buses import Buses
from ._inbox import Delivery, Inbox
from ._messages import Assembler
from ._routing import Filter
from ._window import Window

BROADCASTS_MAX = 1000  # the most unsettled messages of a consumer, whatever its prefetch count
# The most cursors that a process keeps. With rpc://, each thread of a web server has a queue.
CURSORS_MAX = 4096


def _to_id(position: str) -> int:
    return int(position.partition("@")[0])


class Cursor:
    """The read position of a transient queue on the control bus.

    Connections share it, because the backend rpc:// declares its queue on one connection and reads
    it on others.
    """

    def __init__(self, position: str) -> None:
        self.position = position  # after the last message that consumers have received
        self.polled = position  # after the last message that poll() has fetched
        self.fetched: collections.deque[Any] = collections.deque()
        self.assembler = Assembler()

    def poll(self, buses: Buses, selected: Filter) -> Any:
        """Returns the next message, or None."""
        has_more = True
        while has_more and not self.fetched:
            page = buses.read_page(
                buses.control,
                topic=selected.patterns,
                after=max(self.position, self.polled, key=_to_id),
            )
            if page is None:
                break
            for gap in page["gaps"]:
                add_loss(buses.control, 0, gap)
            self.fetched.extend(
                filter(selected, (self.assembler.add(event["data"]) for event in page["events"]))
            )
            self.polled, has_more = page["next"], page["more"]
        return self.fetched.popleft() if self.fetched else None


_cursors: dict[tuple[Buses, str], Cursor] = {}


def open_cursor(buses: Buses, queue: str) -> Cursor:
    """Returns the cursor of `queue`. A new cursor starts after the last broadcast.

    Beyond CURSORS_MAX, the least recently used cursor is dropped.
    """
    known = _cursors.pop((buses, queue), None)
    cursor = _cursors[buses, queue] = known or Cursor(buses.find_control_position())
    if len(_cursors) > CURSORS_MAX:
        _cursors.pop(next(iter(_cursors.copy())), None)
    return cursor


def close_cursor(buses: Buses, queue: str) -> None:
    _cursors.pop((buses, queue), None)


class Broadcasts:
    """The Source of a transient queue: a subscription to the control bus.

    It stops reading while its consumer has enough messages, so the rest wait in headwayd.
    """

    def __init__(
        self,
        endpoint: Endpoint,
        bus: str,
        parameters: Json,
        is_wanted: Callable[[Any], bool],
        window: Window,
        inbox: Inbox,
    ) -> None:
        self.subscription, self.connection = Subscription(bus, parameters), connect(endpoint)
        self.is_wanted, self.window, self.inbox = is_wanted, window, inbox
        self.assembler = Assembler()
        self.n_held = 0
        self.stop = threading.Event()

    def begin(self) -> None:
        threading.Thread(target=self._serve, name="headway-celery", daemon=True).start()

    def _add_held(self, count: int) -> None:
        with self.window.lock:
            self.n_held += count
            self.window.set_held(self, 0 if self.stop.is_set() else self.n_held)

    def _hand_over(self, data: Any, position: str | None) -> None:
        """Waits for room in the window, and passes a message to Celery.

        A consumer without any message does not wait, so that prefetched tasks cannot block it.
        """
        with self.window.lock:
            self.window.changed.wait_for(
                lambda: self.stop.is_set()
                or self.n_held == 0
                or (self.n_held < BROADCASTS_MAX and self.window.count_room() > 0)
            )
            self._add_held(1)
        self.inbox.put([Delivery(self, data, position=position)])

    def _read(self) -> Error | None:
        try:
            with self.connection.open(self.subscription.request()) as (headers, chunks):
                self.subscription.begin(headers)
                while not self.stop.is_set() and (chunk := next(chunks, b"")):
                    for event in self.subscription.feed(chunk):
                        if self.is_wanted(data := self.assembler.add(event.data)):
                            self._hand_over(data, event.position)
        except Error as error:
            return error
        return None

    def _serve(self) -> None:
        try:
            while not self.stop.is_set() and not self.subscription.is_over:
                failure = self._read()
                if not self.stop.is_set():
                    self.stop.wait(self.subscription.pause_after(failure))
            if not self.stop.is_set():
                raise Error(f'bus "{self.subscription.bus}" was closed', "closed")
        except Error as error:
            self.inbox.put([error])
        finally:
            self.connection.close()

    def settle_delivery(self, delivery: Delivery, nack: Json | None) -> None:
        self._add_held(-1)

    def request_stop(self) -> None:
        self.stop.set()
        self._add_held(0)
        self.connection.abort()
