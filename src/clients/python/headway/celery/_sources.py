# SPDX-License-Identifier: LGPL-2.1-or-later
"""The threads that fetch the messages of a consumer: jobs of a group, or broadcasts of the control bus.

They only fill an Inbox, and Celery's own thread takes the messages from there. So leases are extended and outages
are bridged whatever Celery is doing, and Celery sees no lost connection, after which it would repeat its running tasks.
"""
from __future__ import annotations

import collections
import contextlib
import dataclasses
import math
import socket
import threading
import time
from typing import Any, Callable, Union

from .._endpoint import Endpoint
from .._http import Connection
from .._pool import connect
from .._stream import Subscription
from .._types import Error, Job, Json
from .._worker import TAKE_MAX, Worker
from ._buses import Buses
from ._messages import Assembler
from ._names import to_group

LEASE = 20  # seconds
POLL_MS = 20000
SETTLE_FOR = 10  # seconds for which a closing channel tries to report outcomes
BROADCASTS_MAX = 1000  # that wait in the inbox for a consumer without a prefetch count


@dataclasses.dataclass(eq=False, slots=True)
class Delivery:
    source: Source
    data: Any
    job: Job | None = None


class Inbox:
    """Broadcasts go first, so that a command does not wait for prefetched tasks."""

    def __init__(self) -> None:
        self.changed = threading.Condition()
        self.broadcasts: collections.deque[Delivery | Error] = collections.deque()
        self.tasks: collections.deque[Delivery | Error] = collections.deque()
        self.bell: tuple[socket.socket, socket.socket] | None = None  # its first end is readable while `is_ringing`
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
        with self.changed:
            (self.tasks if is_task else self.broadcasts).extend(items)
            self.changed.notify()
            if self.bell is not None and not self.is_ringing:
                self.is_ringing = bool(self.bell[1].send(b'.'))

    def get(self, timeout: float | None) -> Delivery | Error | None:
        with self.changed:
            if timeout != 0:
                self.changed.wait_for(lambda: self.broadcasts or self.tasks, timeout)
            item = items.popleft() if (items := self.broadcasts or self.tasks) else None
            if self.bell is not None and self.is_ringing and not (self.broadcasts or self.tasks):
                self.is_ringing = not self.bell[0].recv(1)
            return item


class Window:
    """The prefetch count of a channel, which its sources share. `lock` protects all of them."""

    def __init__(self) -> None:
        self.lock = threading.RLock()
        self.size: float = math.inf
        self.sources: list[Source] = []

    def count_room(self) -> float:
        return self.size - sum(source.count_held() for source in self.sources)

    def announce(self, origin: Source | None = None) -> None:
        """The room has changed."""
        with self.lock:
            for source in self.sources:
                if source is not origin:
                    source.wake()


class Jobs(Worker):
    """The package's worker, whose slots are those of a Window, and whose handler is Celery.

    A poll asks for one job and reserves no slot, or an idle queue would keep the others from filling the window.
    """

    def __init__(self, buses: Buses, queue: str, window: Window, inbox: Inbox) -> None:
        super().__init__(buses.endpoint, SETTLE_FOR, buses.tasks, to_group(queue), _Runner(self, inbox), concurrency=1, lease=LEASE,
                         until_empty=False, stop=None, options={}, lock=window.lock)
        self.buses, self.queue, self.window, self.inbox = buses, queue, window, inbox
        self.poll_ms, self.can_hang_up = POLL_MS, True
        self.take_options = {'isolated': True}
        self.n_asked = 0
        self.asked_at = 0.0
        self.thread = threading.Thread(target=self._serve, name='headway-celery', daemon=True)

    def _serve(self) -> None:
        try:
            self.run()
        except Error as error:
            self._report(error)
        finally:
            with self.lock:
                self.window.sources.remove(self)
                self.window.announce()

    def _report(self, error: Error) -> None:
        if not self.has_request:
            self.request_stop()
            self.inbox.put([error])

    def _give_up(self, error: Error) -> None:
        """run() returns only when Celery has settled all its messages, which may take hours."""
        self._report(error)
        super()._give_up(error)

    def _join(self) -> None:
        """The channel has declared the queue."""

    def _post(self, connection: Connection, action: str, body: bytes, wait: float = 0) -> Any:
        """If Celery heard of a deleted group, it would connect again, and return the tasks of its other queues."""
        try:
            return super()._post(connection, action, body, wait)
        except Error as error:
            if error.code not in ('closed', 'session_not_found', 'no_such_group') or self.is_stopping:
                raise
            self.buses.ensure_group(self.queue)
            raise Error(f'the group of queue "{self.queue}" was deleted, and has been created again', 'unavailable') from error

    def count_held(self) -> int:
        return len(self.running) + len(self.singles) + (0 if self.is_taker_away else self.n_asked)

    def is_waiting(self) -> bool:
        return not self.is_taker_away and not self.is_stopping

    def wake(self) -> None:
        self.can_take.notify()
        self.can_settle.notify()

    def _count_free_slots(self) -> int:
        """Queues that have jobs get equal shares, and take turns if there are more of them than slots."""
        room = self.window.count_room()
        if rivals := [other for other in self.window.sources if other is not self and isinstance(other, Jobs) and other.is_waiting()]:
            room -= sum(other.count_held() == 0 and other.asked_at < self.asked_at for other in rivals)
            room = min(room, (self.window.size + len(rivals)) / (len(rivals) + 1) - self.count_held())
        return int(min(room, TAKE_MAX))

    def _reserve_slots(self) -> int:
        self.n_asked, self.asked_at = 1 if self.is_polling else self._count_free_slots(), time.monotonic()
        self.window.announce(self)
        return self.n_asked

    def _offer_slot(self) -> None:
        super()._offer_slot()
        self.window.announce(self)

    def _end_take(self) -> None:
        self.n_asked = 0
        self.window.announce(self)

    def settle_delivery(self, delivery: Delivery, nack: Json | None) -> None:
        assert delivery.job is not None
        self.settle(delivery.job, nack)

    def close(self) -> None:
        """Returns the unacknowledged jobs to the group."""
        with self.lock:
            self.request_stop()
            for job in list(self.running.values()):
                self.settle(job, {'release': True})


@dataclasses.dataclass
class _Runner:
    source: Jobs
    inbox: Inbox

    def start(self, jobs: list[Job]) -> None:
        self.inbox.put([Delivery(self.source, job.data, job) for job in jobs], is_task=True)

    def abandon(self, job: Job) -> None:
        """Only Celery can end a task."""


class Broadcasts:
    """A subscription. It holds back while its consumer has enough, so the rest waits in headwayd."""

    def __init__(self, endpoint: Endpoint, bus: str, parameters: Json, is_wanted: Callable[[Any], bool], window: Window,
                 inbox: Inbox) -> None:
        self.subscription, self.connection = Subscription(bus, parameters), connect(endpoint)
        self.is_wanted, self.window, self.inbox = is_wanted, window, inbox
        self.changed = threading.Condition(window.lock)
        self.assembler = Assembler()
        self.n_held = 0
        self.is_stopping = False
        self.thread = threading.Thread(target=self._serve, name='headway-celery', daemon=True)

    def count_held(self) -> int:
        return self.n_held

    def wake(self) -> None:
        self.changed.notify()

    def _hand_over(self, data: Any) -> None:
        with self.changed:
            self.changed.wait_for(lambda: self.is_stopping or self.n_held == 0
                                  or (self.n_held < BROADCASTS_MAX and self.window.count_room() > 0))
            self.n_held += 1
        self.inbox.put([Delivery(self, data)])

    def _read(self) -> Error | None:
        try:
            with self.connection.open(self.subscription.request()) as (headers, chunks):
                self.subscription.begin(headers)
                while not self.is_stopping and (chunk := next(chunks, b'')):
                    for event in self.subscription.feed(chunk):
                        if self.is_wanted(data := self.assembler.add(event.data)):
                            self._hand_over(data)
        except Error as error:
            return error
        return None

    def _serve(self) -> None:
        try:
            while not self.is_stopping and not self.subscription.is_over:
                failure = self._read()
                with self.changed:
                    if not self.is_stopping:
                        self.changed.wait_for(lambda: self.is_stopping, self.subscription.pause_after(failure))
            if not self.is_stopping:
                raise Error(f'bus "{self.subscription.bus}" was closed', 'closed')
        except Error as error:
            self.inbox.put([error])
        finally:
            self.connection.close()
            with self.changed, contextlib.suppress(ValueError):
                self.window.sources.remove(self)
                self.window.announce()

    def settle_delivery(self, delivery: Delivery, nack: Json | None) -> None:
        with self.changed:
            self.n_held -= 1
            self.window.announce()

    def request_stop(self) -> None:
        with self.changed:
            self.is_stopping = True
            self.wake()
        self.connection.shut_down(socket.SHUT_RDWR)


Source = Union[Jobs, Broadcasts]
