# SPDX-License-Identifier: LGPL-2.1-or-later
"""SIGTERM and SIGINT, which exist once per process, however many workers share its event loop."""
from __future__ import annotations

import contextlib
import os
import signal
import threading
import time
from types import FrameType
from typing import Any, Iterator

from ._worker import Worker

STOP_SIGNALS: tuple[int, ...] = (signal.SIGTERM, signal.SIGINT)
# Seconds in which a further signal is the same request. Launchers pass on a signal that the process has also got directly.
REPEAT_WINDOW = 0.5


def _is_own_handler_of_host(handler: Any) -> bool:
    """Those of Python and of asyncio.run() would interrupt the running jobs."""
    module = getattr(getattr(handler, 'func', handler), '__module__', None)
    return callable(handler) and handler is not signal.default_int_handler and module != 'asyncio.runners'


class _Signals:
    def __init__(self) -> None:
        self.workers: list[Worker] = []
        self.blocking: Worker | None = None  # the one that runs in the main thread
        self.previous: dict[int, Any] = {}
        self.pid = 0
        self.came_at: float | None = None

    def _handle(self, number: int, frame: FrameType | None) -> None:
        previous = self.previous[number]
        if not self.workers and self.pid == os.getpid():
            # The host has replaced this function for a while, and put it back or calls it after the end of the workers.
            if signal.getsignal(number) == self._handle:
                signal.signal(number, previous)
                signal.raise_signal(number)
            elif _is_own_handler_of_host(previous):
                previous(number, frame)
        # A process that a handler has forked inherits this function, and must still be able to be terminated.
        elif self.pid != os.getpid() or (self.came_at is not None and not self.window_left()):
            signal.signal(number, signal.SIG_DFL)
            signal.raise_signal(number)
            os._exit(128 + number)  # the first process of a container is immune to the default action
        elif self.came_at is None:
            self.came_at = time.monotonic()
            for worker in self.workers:
                worker.request_stop(by_signal=True)
            if _is_own_handler_of_host(previous):
                try:
                    previous(number, frame)
                except BaseException as error:
                    if self.blocking is None:
                        raise
                    self.blocking.fail(error)  # such as SystemExit, which work() raises when the jobs have finished
                finally:
                    self.came_at = time.monotonic()

    def window_left(self) -> float:
        """A worker stays for this long. Otherwise the repeat of its signal would kill the program while that cleans up."""
        return 0 if self.came_at is None else max(self.came_at + REPEAT_WINDOW - time.monotonic(), 0)

    @contextlib.contextmanager
    def stopping(self, worker: Worker, is_blocking: bool = False) -> Iterator[None]:
        if worker.flag is not None or threading.current_thread() is not threading.main_thread():
            yield
            return
        is_first = not self.workers or self.pid != os.getpid()
        if is_first:
            self.workers, self.pid, self.came_at = [], os.getpid(), None
        self.workers.append(worker)
        self.blocking = worker if is_blocking else None
        try:
            for number in STOP_SIGNALS if is_first else ():
                if (previous := signal.getsignal(number)) != self._handle:
                    self.previous[number] = signal.SIG_DFL if previous is None else previous
                    signal.signal(number, self._handle)
            if self.came_at is not None:
                worker.request_stop()
            yield
        finally:
            self.blocking = None
            self.workers.remove(worker)
            for number, previous in () if self.workers else self.previous.items():
                if signal.getsignal(number) == self._handle:
                    signal.signal(number, previous)


signals = _Signals()
