# SPDX-License-Identifier: LGPL-2.1-or-later
"""Tracks the calls that an event loop runs in threads, such as those of asyncio.to_thread().

Such a call keeps running after its task was cancelled, and the worker has to know when it hangs.
asyncio offers no access to its default executor, and installing a new executor would displace the
program's own. The loop's run_in_executor() is therefore wrapped while a worker runs.
"""
from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import contextvars
import functools
import inspect
import threading
from typing import Any, Callable, Iterator

from ._group import TICK
from ._types import warn_once

PROBE_PATIENCE = 3  # seconds in which a free thread would have run an empty call

# Identifies an attempt in the tasks and threads that its async handler starts. The value is a plain
# object instead of the Job, because those tasks and threads may live long and would keep it alive.
attempt_token: contextvars.ContextVar[object] = contextvars.ContextVar("headway_attempt")


def _find_attempt(function: object) -> object:
    """Returns the token of the attempt that a call belongs to, or None.

    asyncio.to_thread() passes a partial of Context.run(), whose context holds the token.
    """
    context = getattr(getattr(function, "func", None), "__self__", None)
    return context.get(attempt_token) if isinstance(context, contextvars.Context) else None


class _Call:
    """Wraps a function for the executor, and registers it with the tracker while it runs."""

    def __init__(self, tracker: Tracker, function: Callable[..., Any]) -> None:
        self.tracker, self.function = tracker, function
        self.attempt = _find_attempt(function)

    def __call__(self, *arguments: Any) -> Any:
        self.tracker.running[threading.get_ident()] = self.attempt
        try:
            return self.function(*arguments)
        finally:
            self.tracker.last_return = object()
            del self.tracker.running[threading.get_ident()]

    def __reduce__(self) -> tuple[Any, ...]:
        """Pickles only the function, as an InterpreterPoolExecutor cannot share the tracker."""
        return functools.partial, (self.function,)


class Tracker:
    """Stands in for run_in_executor(). The workers of one event loop share it."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self.run_in_executor = loop.run_in_executor
        self.running: dict[int, object] = {}  # the attempt of each call, or None, by thread id
        self.abandoned: set[object] = set()  # the tokens of the attempts that were abandoned
        self.last_return = object()  # is replaced whenever a call ends
        self.n_workers = 0

    def __call__(self, executor: Any, func: Any, *arguments: Any) -> asyncio.Future[Any]:
        has_threads = isinstance(executor, concurrent.futures.ThreadPoolExecutor)
        is_tracked = executor is None or (has_threads and _find_attempt(func) is not None)
        # Anything but an ordinary function stays unwrapped, so that the loop can still refuse it.
        if is_tracked and callable(func) and not inspect.iscoroutinefunction(func):
            func = _Call(self, func)
        return self.run_in_executor(executor, func, *arguments)

    async def verify(self) -> None:
        """Warns if to_thread() bypasses the tracker. Python does not promise that it calls
        run_in_executor().
        """
        attempt_token.set(self)
        with contextlib.suppress(Exception):
            if await asyncio.to_thread(lambda: self.running.get(threading.get_ident())) is self:
                return
        warn_once(
            "with this event loop, a worker cannot notice calls of asyncio.to_thread() that "
            "hang; give the blocking calls a timeout"
        )


@contextlib.contextmanager
def tracking(loop: asyncio.AbstractEventLoop) -> Iterator[Tracker]:
    """Installs a Tracker on `loop` for the block, or shares the one that is installed already."""
    current: Any = loop.run_in_executor
    tracker = current if isinstance(current, Tracker) else Tracker(loop)
    with contextlib.suppress(AttributeError):  # verify() reports it
        setattr(loop, "run_in_executor", tracker)
    tracker.n_workers += 1
    verification = loop.create_task(tracker.verify())
    try:
        yield tracker
    finally:
        if not loop.is_closed():
            verification.cancel()
        tracker.n_workers -= 1
        current = loop.run_in_executor
        if tracker.n_workers == 0 and current is tracker:
            delattr(loop, "run_in_executor")
            if loop.run_in_executor != tracker.run_in_executor:  # the program has wrapped it too
                setattr(loop, "run_in_executor", tracker.run_in_executor)


class Leftovers:
    """The calls of the current attempt that have outlived its handler."""

    def __init__(self, tracker: Tracker) -> None:
        self.tracker = tracker
        self.attempt = attempt_token.get()
        self.last_return = tracker.last_return
        self.probe: asyncio.Future[int] | None = None
        # Time is counted in ticks, because unlike a clock they stand still while the event loop is
        # blocked or the process is suspended.
        self.n_ticks = 0

    def list_threads(self) -> list[int]:
        running = self.tracker.running.copy()
        return [ident for ident, attempt in running.items() if attempt is self.attempt]

    async def wait_a_tick(self) -> None:
        if self.n_ticks == 0:
            with contextlib.suppress(RuntimeError):  # the executor has been shut down
                self.probe = self.tracker.run_in_executor(None, int)
        await asyncio.sleep(TICK)
        self.n_ticks += 1

    def abandon(self) -> None:
        self.tracker.abandoned.add(self.attempt)

    def is_executor_used_up(self) -> bool:
        """Returns whether calls of abandoned handlers occupy all threads of the default executor.

        The size of the executor is private, so an empty call serves as a probe. The executor is
        used up if the probe has waited for PROBE_PATIENCE, no call has ended meanwhile, and all
        running calls belong to abandoned attempts.
        """
        if self.probe is None or self.probe.done() or self.n_ticks * TICK < PROBE_PATIENCE:
            return False
        attempts = {self.attempt, *self.tracker.running.copy().values()}
        return attempts <= self.tracker.abandoned and self.tracker.last_return is self.last_return

    def close(self) -> None:
        self.tracker.abandoned.discard(self.attempt)
        if self.probe is not None and not self.tracker.loop.is_closed():
            self.probe.cancel()
