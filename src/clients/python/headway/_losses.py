# SPDX-License-Identifier: LGPL-2.1-or-later
"""Tells a program about the failed events of send(), even if it never calls flush()."""
from __future__ import annotations

import _thread
import collections
import contextlib
import copy
import inspect
import math
import time
from typing import Callable, Iterator

from ._types import Error, log

WARNING_INTERVAL = 10  # seconds

OnError = Callable[[Error], object]


class Losses:
    """It has no lock, so that the program's code runs without one. A deque is thread-safe."""

    def __init__(self, bus: str, on_error: OnError | None) -> None:
        if on_error is not None and (
            not callable(on_error) or inspect.iscoroutinefunction(on_error)
        ):
            raise TypeError(f"on_error is {on_error!r}; expected a function that is not async")
        self.bus, self.on_error = bus, on_error
        self.clear()

    def clear(self) -> None:
        # Each has errors with their numbers of events.
        self.for_callback: collections.deque[tuple[Error, int]] = collections.deque()
        self.for_warning: collections.deque[tuple[Error, int]] = collections.deque()
        self.flushes: list[None] = []  # that are waiting
        self.quiet_until = -math.inf
        self.has_timer = False
        # An event counts as told only when its callback or its warning has returned.
        self.n_failed = self.n_told = self.n_failed_at_exit = 0
        self.last_cause = ""

    def add(self, error: Error, count: int) -> None:
        self.last_cause = str(error)
        self.n_failed += count
        queue = self.for_warning if self.on_error is None else self.for_callback
        queue.append((copy.copy(error), count))

    @contextlib.contextmanager
    def awaited(self) -> Iterator[None]:
        """A flush raises the failures instead, unless it is interrupted."""
        self.flushes.append(None)
        try:
            yield
        finally:
            self.flushes.pop()
            self._warn_in_time()

    def report(self) -> None:
        while self.on_error is not None and self.for_callback:
            error, count = self.for_callback.popleft()
            for done in range(count):
                try:
                    self.on_error(error)
                    self.n_told += 1
                except BaseException as mishap:  # even SystemExit would end only the sender
                    cause = Error(f"{error}; on_error has raised {mishap!r}", error.code)
                    self.for_warning.append((cause, count - done))
                    self._warn_soon()
                    break
        self._warn_in_time()

    def _warn_in_time(self) -> None:
        if self.for_warning and not self.flushes:
            self._warn_soon()

    def _warn_soon(self) -> None:
        if (pause := self.quiet_until - time.monotonic()) <= 0:
            self.warn()
        elif not self.has_timer:
            with contextlib.suppress(RuntimeError):  # no thread can start during an exit
                self.has_timer = True
                _thread.start_new_thread(self._warn_after, (pause,))

    def _warn_after(self, pause: float) -> None:
        time.sleep(pause)
        self.has_timer = False
        self._warn_in_time()

    def _take_warnings(self) -> tuple[int, str]:
        """Returns the number of their events, and the last cause."""
        total, error = 0, None
        with contextlib.suppress(IndexError):
            while True:
                error, count = self.for_warning.popleft()
                total += count
        return total, str(error)

    def _log(self, count: int, cause: str) -> None:
        self.quiet_until = time.monotonic() + WARNING_INTERVAL
        noun, verb = ("event", "has") if count == 1 else ("events", "have")
        log.warning('%d %s for bus "%s" %s failed: %s', count, noun, self.bus, verb, cause)

    def drop_warnings(self) -> None:
        count, _ = self._take_warnings()
        self.n_told += count

    def warn(self) -> None:
        count, cause = self._take_warnings()
        if count:
            self._log(count, cause)
            self.n_told += count

    def warn_at_exit(self) -> None:
        """Includes what another thread is about to tell, because the exit does not wait for it."""
        self.warn()
        if self.n_failed > self.n_failed_at_exit and (count := self.n_failed - self.n_told) > 0:
            self.n_failed_at_exit = self.n_failed
            self._log(count, self.last_cause)
