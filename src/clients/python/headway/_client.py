# SPDX-License-Identifier: LGPL-2.1-or-later
"""The two clients. Each carries out the calls of `_calls`, reads a subscription and runs handlers in its own way."""
from __future__ import annotations

import asyncio
import concurrent.futures
import functools
import inspect
import os
import queue
import threading
import time
from typing import Any, AsyncGenerator, Awaitable, Callable, Concatenate, Coroutine, Generator, ParamSpec, TypeVar

from . import _calls
from ._http import AsyncConnection, Connection, Endpoint, Pool
from ._protocol import Call, with_retries
from ._stream import Moment, Names, Subscription, selection
from ._types import Duration, Error, Event, Job, to_ms
from ._worker import Flag, Worker, signals

P = ParamSpec('P')
T = TypeVar('T')
F = TypeVar('F', bound=Callable[..., Any])

_NOT_BLOCKING = 'the handler must be an ordinary function; for an async one, use AsyncClient'


def _describe(method: F, call: Callable[..., Any]) -> F:
    """Gives `method` the name, docstring and parameters of `call`, for help() and for mocks."""
    parameters = [inspect.Parameter('self', inspect.Parameter.POSITIONAL_ONLY), *inspect.signature(call).parameters.values()]
    functools.update_wrapper(method, call, assigned=('__name__', '__qualname__', '__doc__'))
    setattr(method, '__signature__', inspect.Signature(parameters))
    return method


def _blocking(call: Callable[P, Call[T]]) -> Callable[Concatenate[Client, P], T]:
    def method(self: Client, /, *arguments: P.args, **keywords: P.kwargs) -> T:
        return self._run(with_retries(call(*arguments, **keywords), self._retry_for))

    return _describe(method, call)


def _awaitable(call: Callable[P, Call[T]]) -> Callable[Concatenate[AsyncClient, P], Coroutine[Any, Any, T]]:
    async def method(self: AsyncClient, /, *arguments: P.args, **keywords: P.kwargs) -> T:
        return await self._run(with_retries(call(*arguments, **keywords), self._retry_for))

    return _describe(method, call)


class Client:
    """A blocking client. Threads can share it, and it works after fork(). It connects when it is first used.

    `address` is http://HOST:PORT, https://HOST:PORT or http+unix:/PATH. It defaults to HEADWAY_ADDRESS and then to the
    user's own socket, and `token` to HEADWAY_TOKEN. A call is repeated for `retry_for` seconds while headwayd is away.
    """

    def __init__(self, address: str | None = None, *, token: str | None = None, ca_file: str | os.PathLike[str] | None = None,
                 retry_for: Duration = 30) -> None:
        self._endpoint = Endpoint(address, token, ca_file)
        self._retry_for = to_ms('retry_for', retry_for) / 1000
        self._pool: Pool[Connection] = Pool(os.getpid)

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes the idle connections. Subscriptions and workers have their own."""
        while connection := self._pool.take():
            connection.transport.close()

    def _run(self, call: Call[T]) -> T:
        connection, is_intact = self._pool.take() or Connection(self._endpoint), False
        try:
            result = connection.run(call)
            is_intact = True
            return result
        except Error:
            is_intact = True
            raise
        finally:
            if not (is_intact and self._pool.keep(connection)):
                connection.transport.close()

    publish = _blocking(_calls.publish)
    publish_many = _blocking(_calls.publish_many)
    schedule = _blocking(_calls.schedule)
    list_scheduled = _blocking(_calls.list_scheduled)
    cancel_scheduled = _blocking(_calls.cancel_scheduled)
    values = _blocking(_calls.values)
    history = _blocking(_calls.history)
    create_ticket = _blocking(_calls.create_ticket)
    create_bus = _blocking(_calls.create_bus)
    create_group = _blocking(_calls.create_group)
    list_jobs = _blocking(_calls.list_jobs)
    cancel_jobs = _blocking(_calls.cancel_jobs)
    retry_jobs = _blocking(_calls.retry_jobs)
    wait = _blocking(_calls.wait)
    wait_until_empty = _blocking(_calls.wait_until_empty)
    request = _blocking(_calls.request)

    def subscribe(self, bus: str, *topics: str, types: Names = None, after: int | str | None = None, last: int | None = None,
                  since: Moment = None, values: bool = False) -> Generator[Event, None, None]:
        """Yields the events that match one of the patterns, or all, until the bus is closed. It resumes after any interruption.

        Without `after`, `last` or `since`, it starts with the events that follow the start of the loop.
        """
        subscription = Subscription(bus, selection(topics, types, after=after, last=last, since=since, values=values))
        connection = Connection(self._endpoint)
        with connection.transport:
            while not subscription.is_over:
                failure = None
                try:
                    with connection.open(subscription.request()) as response:
                        subscription.begin(response.headers)
                        for chunk in response.iter_bytes():
                            yield from subscription.feed(chunk)
                except Error as error:
                    failure = error
                time.sleep(subscription.pause_after(failure))

    def work(self, bus: str, group: str, handler: Callable[[Job], object], *, concurrency: int = 1, lease: Duration = 60,
             until_empty: bool = False, stop: Flag | None = None, **options: Any) -> None:
        """Calls `handler` for each job of the group, in `concurrency` threads. It returns the result, or raises to fail the attempt.

        The worker finishes its jobs and returns after SIGTERM or Ctrl-C. With `stop`, a threading.Event, it waits for
        that instead and leaves signals alone. `options` are those of create_group().
        """
        if not callable(handler) or inspect.iscoroutinefunction(handler):
            raise TypeError(_NOT_BLOCKING)
        ready: queue.SimpleQueue[Job | None] = queue.SimpleQueue()
        worker = Worker(self._endpoint, self._retry_for, bus, group, lambda jobs: list(map(ready.put, jobs)), concurrency=concurrency,
                        lease=lease, until_empty=until_empty, stop=stop, options=options)

        def serve() -> None:
            while job := ready.get():
                try:
                    result = handler(job)
                    if inspect.iscoroutine(result):
                        result.close()
                        worker.fail(mistake := TypeError(_NOT_BLOCKING))
                        raise mistake
                except BaseException as error:
                    if not isinstance(error, Exception):
                        worker.fail(error)
                    worker.finish(job, error=error)
                else:
                    worker.finish(job, result)

        try:
            for _ in range(concurrency):
                threading.Thread(target=serve, name='headway-handler', daemon=True).start()
            with signals.stopping(worker):
                worker.run()
        finally:
            for _ in range(concurrency):
                ready.put(None)


class _Tasks:
    """Runs the jobs of a worker as tasks of the current event loop."""

    def __init__(self, handler: Callable[[Job], Awaitable[object]], make_worker: Callable[[Callable[[list[Job]], object]], Worker]) -> None:
        self.handler = handler
        self.loop = asyncio.get_running_loop()
        self.worker = make_worker(lambda jobs: self.loop.call_soon_threadsafe(self._start, jobs))
        self.tasks: dict[asyncio.Task[tuple[object, BaseException | None]], Job] = {}
        self.is_aborted = False

    def _start(self, jobs: list[Job]) -> None:
        for job in jobs:
            task = self.loop.create_task(self._attempt(job))
            self.tasks[task] = job
            # A task that is cancelled before its first step runs none of its code, but it does run this.
            task.add_done_callback(self._finish)
            job._on_cancel = functools.partial(self.loop.call_soon_threadsafe, task.cancel)
            if self.is_aborted or job.cancelled.is_set():
                task.cancel()

    async def _attempt(self, job: Job) -> tuple[object, BaseException | None]:
        try:
            pending = self.handler(job)
            if not inspect.isawaitable(pending):
                self.worker.fail(error := TypeError('the handler must be an async function; for an ordinary one, use Client'))
                raise error
            return await pending, None
        except BaseException as failure:
            if not isinstance(failure, (Exception, asyncio.CancelledError)):
                self.worker.fail(failure)
            return None, failure

    def _finish(self, task: asyncio.Task[tuple[object, BaseException | None]]) -> None:
        result, error = (None, asyncio.CancelledError()) if task.cancelled() else task.result()
        self.worker.finish(self.tasks.pop(task), result, error, release=self.is_aborted and isinstance(error, asyncio.CancelledError))

    async def run(self) -> None:
        outcome: concurrent.futures.Future[BaseException | None] = concurrent.futures.Future()

        def run_worker() -> None:
            try:
                self.worker.run()
            except BaseException as error:
                outcome.set_result(error)
            else:
                outcome.set_result(None)

        ended = asyncio.wrap_future(outcome)
        with signals.stopping(self.worker):
            threading.Thread(target=run_worker, name='headway-worker', daemon=True).start()
            try:
                error = await asyncio.shield(ended)
            except asyncio.CancelledError:
                self.is_aborted = True
                self.worker.stop()
                for task, job in self.tasks.items():
                    job.cancelled.set()
                    task.cancel()
                await asyncio.shield(ended)
                raise
        if error is not None:
            raise error


class AsyncClient:
    """Like Client, for asyncio."""

    def __init__(self, address: str | None = None, *, token: str | None = None, ca_file: str | os.PathLike[str] | None = None,
                 retry_for: Duration = 30) -> None:
        self._endpoint = Endpoint(address, token, ca_file)
        self._retry_for = to_ms('retry_for', retry_for) / 1000
        self._pool: Pool[AsyncConnection] = Pool(lambda: (os.getpid(), asyncio.get_running_loop()))

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes the idle connections. Subscriptions and workers have their own."""
        while connection := self._pool.take():
            await connection.transport.aclose()

    async def _run(self, call: Call[T]) -> T:
        connection, is_intact = self._pool.take() or AsyncConnection(self._endpoint), False
        try:
            result = await connection.run(call)
            is_intact = True
            return result
        except Error:
            is_intact = True
            raise
        finally:
            if not (is_intact and self._pool.keep(connection)):
                await connection.transport.aclose()

    publish = _awaitable(_calls.publish)
    publish_many = _awaitable(_calls.publish_many)
    schedule = _awaitable(_calls.schedule)
    list_scheduled = _awaitable(_calls.list_scheduled)
    cancel_scheduled = _awaitable(_calls.cancel_scheduled)
    values = _awaitable(_calls.values)
    history = _awaitable(_calls.history)
    create_ticket = _awaitable(_calls.create_ticket)
    create_bus = _awaitable(_calls.create_bus)
    create_group = _awaitable(_calls.create_group)
    list_jobs = _awaitable(_calls.list_jobs)
    cancel_jobs = _awaitable(_calls.cancel_jobs)
    retry_jobs = _awaitable(_calls.retry_jobs)
    wait = _awaitable(_calls.wait)
    wait_until_empty = _awaitable(_calls.wait_until_empty)
    request = _awaitable(_calls.request)

    async def subscribe(self, bus: str, *topics: str, types: Names = None, after: int | str | None = None, last: int | None = None,
                        since: Moment = None, values: bool = False) -> AsyncGenerator[Event, None]:
        """Like Client.subscribe(), for `async for`."""
        subscription = Subscription(bus, selection(topics, types, after=after, last=last, since=since, values=values))
        connection = AsyncConnection(self._endpoint)
        async with connection.transport:
            while not subscription.is_over:
                failure = None
                try:
                    async with connection.open(subscription.request()) as response:
                        subscription.begin(response.headers)
                        async for chunk in response.aiter_bytes():
                            for event in subscription.feed(chunk):
                                yield event
                except Error as error:
                    failure = error
                await asyncio.sleep(subscription.pause_after(failure))

    async def work(self, bus: str, group: str, handler: Callable[[Job], Awaitable[object]], *, concurrency: int = 1, lease: Duration = 60,
                   until_empty: bool = False, stop: Flag | None = None, **options: Any) -> None:
        """Like Client.work(), with a task for each job, which is cancelled if the job is cancelled or its lease is lost.

        `stop` is an asyncio.Event. Cancelling this call cancels the running handlers and returns their jobs to the group.
        """
        if not callable(handler):
            raise TypeError('the handler must be an async function')
        await _Tasks(handler, lambda start: Worker(self._endpoint, self._retry_for, bus, group, start, concurrency=concurrency, lease=lease,
                                                   until_empty=until_empty, stop=stop, options=options)).run()
