# SPDX-License-Identifier: LGPL-2.1-or-later
"""The iterators that subscribe() of the two clients returns. They do the I/O of a Subscription.

An exception ends a generator, but a timeout must not end a subscription. The generators here
therefore yield None for a timeout, and the classes around them raise TimeoutError. A read that has
timed out cannot be resumed either, so with a timeout, a thread or a task does the reading.
"""
from __future__ import annotations

import asyncio
import contextlib
import math
import os
import queue
import threading
from typing import TYPE_CHECKING, Any, AsyncGenerator, Callable, Generator

from ._endpoint import Endpoint
from ._http import Connection
from ._pool import connect, new_queue
from ._starts import Start
from ._stream import Subscription
from ._types import Error, Event

if TYPE_CHECKING:
    from ._httpx import AsyncConnection

# An event loop refers to its tasks only weakly. Without this set, the garbage collector would
# destroy the task of a dropped subscription before its generator can cancel it.
_reading_tasks: set[asyncio.Task[None]] = set()


def _check_arrival(event: Event | None) -> Event:
    if event is None:
        raise TimeoutError("no event has arrived in time")
    return event


class _Reader:
    """Reads a subscription until any thread stops it.

    It uses queues instead of locks, because stop() may be called from a signal handler or by the
    garbage collector, where taking a lock could deadlock.
    """

    def __init__(self, endpoint: Endpoint, begin: Callable[[], Subscription]) -> None:
        self.endpoint, self.begin = endpoint, begin
        self.connection: Connection | None = None
        self.pid = 0  # of the process that has connected
        self.is_stopped = False
        # Wakes the reading thread, which waits before it reconnects, and in _serve() until its
        # last list of events has been taken.
        self.alarm = new_queue()
        self.results = new_queue()  # lists of events, an exception, or None for the end

    def stop(self) -> None:
        self.is_stopped = True
        if self.connection is not None and self.pid == os.getpid():
            self.connection.abort()
        self.alarm.put(None)
        self.results.put(None)

    def _read_lists(self) -> Generator[list[Event], None, None]:
        subscription = self.begin()
        self.pid, self.connection = os.getpid(), connect(self.endpoint)
        with contextlib.closing(self.connection) as connection:
            while not subscription.is_over and not self.is_stopped:
                failure = None
                try:
                    with connection.open(subscription.request()) as (headers, chunks):
                        subscription.begin(headers)
                        yield from filter(None, map(subscription.feed, chunks))
                except Error as error:
                    failure = error
                if not self.is_stopped:
                    with contextlib.suppress(queue.Empty):
                        self.alarm.get(timeout=subscription.pause_after(failure))

    def read(self) -> Generator[Event | None, None, None]:
        with contextlib.closing(self._read_lists()) as lists:
            for events in lists:
                for event in events:  # with `yield from`, send() would reach the list
                    yield event

    def _serve(self) -> None:
        try:
            with contextlib.closing(self._read_lists()) as lists:
                for events in lists:
                    self.results.put(events)
                    self.alarm.get()
                    if self.is_stopped:
                        break
        except Exception as error:
            self.results.put(error)
        self.results.put(None)

    def _await_events(self, timeout: float) -> list[Event | None] | None:
        try:
            result = self.results.get(timeout=timeout)
        except queue.Empty:
            return [None]
        if isinstance(result, Exception):
            raise result
        self.alarm.put(None)
        events: list[Event | None] | None = result
        return events

    def read_with_timeout(self, timeout: float) -> Generator[Event | None, None, None]:
        try:
            threading.Thread(target=self._serve, name="headway-subscriber", daemon=True).start()
            while events := self._await_events(timeout):
                for event in events:
                    yield event
        finally:
            self.stop()


class Events(Generator[Event, None, None]):
    """A generator that survives a TimeoutError, and that any thread can close."""

    def __init__(
        self,
        endpoint: Endpoint,
        begin: Callable[[], Subscription],
        start: Start | None,
        timeout: float,
    ) -> None:
        self._start = start
        self._reader = reader = _Reader(endpoint, begin)
        self._events = reader.read() if timeout == math.inf else reader.read_with_timeout(timeout)
        self._is_closed = False

    def __getattr__(self, name: str) -> Any:
        """Forwards attributes such as gi_frame, which inspect.getgeneratorstate() reads."""
        return getattr(super().__getattribute__("_events"), name)

    def send(self, value: None) -> Event:
        try:
            if not self._is_closed:
                return _check_arrival(self._events.send(value))
        except ValueError:
            if not self._is_closed:  # otherwise, another thread is closing the generator
                raise
        self.close()
        raise StopIteration

    def throw(self, *exception: Any) -> Event:
        return _check_arrival(self._events.throw(*exception))

    def close(self) -> None:
        self._is_closed = True
        if self._start is not None:
            self._start.decide("")
        self._reader.stop()
        # ValueError means that the generator is running in another thread, where it will end.
        with contextlib.suppress(ValueError):
            self._events.close()


async def read_async(
    open_connection: Callable[[], AsyncConnection], begin: Callable[[], Subscription]
) -> AsyncGenerator[Event, None]:
    subscription, connection = begin(), open_connection()
    try:
        while not subscription.is_over:
            failure = None
            try:
                headers, chunks = await connection.open(subscription.request())
                subscription.begin(headers)
                async for chunk in chunks:
                    for event in subscription.feed(chunk):
                        yield event
            except Error as error:
                failure = error
            await connection.close()
            await asyncio.sleep(subscription.pause_after(failure))
    finally:
        await connection.close()


def _forget_reader(task: asyncio.Task[None]) -> None:
    _reading_tasks.remove(task)
    if not task.cancelled():
        task.exception()  # asyncio would log an error that nobody has retrieved


async def _read_async_with_timeout(
    events: AsyncGenerator[Event, None], timeout: float
) -> AsyncGenerator[Event | None, None]:
    ready: asyncio.Queue[Event] = asyncio.Queue(1)

    async def serve() -> None:
        async with contextlib.aclosing(events):
            async for event in events:
                await ready.put(event)

    reader, getter = asyncio.create_task(serve()), asyncio.create_task(ready.get())
    _reading_tasks.add(reader)
    reader.add_done_callback(_forget_reader)
    try:
        while getter.done() or not ready.empty() or not reader.done():
            await asyncio.wait([reader, getter], timeout=timeout, return_when="FIRST_COMPLETED")
            if getter.done() or not ready.empty():
                yield await getter
                getter = asyncio.create_task(ready.get())
            elif not reader.done():
                yield None
        reader.result()
    finally:
        getter.cancel()
        reader.cancel()
        await asyncio.wait(
            [reader, getter]
        )  # a cancel scope of anyio 3 would get stuck in gather()


class AsyncEvents(AsyncGenerator[Event, None]):
    """An asynchronous generator that survives a TimeoutError."""

    def __init__(self, events: AsyncGenerator[Event, None], timeout: float) -> None:
        self._events = _read_async_with_timeout(events, timeout)

    async def asend(self, value: None) -> Event:
        return _check_arrival(await self._events.asend(value))

    async def athrow(self, *exception: Any) -> Event:
        return _check_arrival(await self._events.athrow(*exception))

    async def aclose(self) -> None:
        await self._events.aclose()
