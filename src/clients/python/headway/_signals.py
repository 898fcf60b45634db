# SPDX-License-Identifier: LGPL-2.1-or-later
"""SIGTERM and SIGINT, which exist once per process, however many workers share its event loop."""
from __future__ import annotations

import asyncio
import contextlib
import os
import signal
import sys
import threading
import time
from types import FrameType
from typing import Any, Iterator

from ._threads import start_bare_thread
from ._types import log
from ._worker import Worker

STOP_SIGNALS: tuple[int, ...] = (signal.SIGTERM, signal.SIGINT)
# Seconds in which a further signal is the same request. Launchers pass on a signal that the process
# has also got directly.
REPEAT_WINDOW = 0.5
# The number and length in seconds of the pauses at the end of that window, in which the main thread
# can get the interpreter lock.
TURNS, TURN = 5, 0.02
# Seconds that a program gets for its own cleanup after a signal that only its workers have heard.
EXIT_GRACE = 5


def _is_own_handler_of_host(handler: Any) -> bool:
    """Those of Python and of asyncio.run() would interrupt the running jobs."""
    module = getattr(getattr(handler, "func", handler), "__module__", None)
    if sys.version_info >= (3, 11) and module == asyncio.Runner.__module__:
        return False
    return callable(handler) and handler is not signal.default_int_handler


def _is_in_event_loop() -> bool:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


class _Signals:
    def __init__(self) -> None:
        self.workers: list[Worker] = []
        self.raised: BaseException | None = None  # by the handler of the host, such as SystemExit
        self.previous: dict[int, Any] = {}
        self.pid = 0
        self.is_unheard = False  # the host has no handler for the signal that came
        self.came_at: float | None = None
        self.closed: float | None = None  # equals `came_at` when no repeat can be pending any more

    def handle(self, number: int, frame: FrameType | None) -> None:
        previous = self.previous[number]
        if not self.workers and self.pid == os.getpid():
            # The host has replaced this function for a while, and put it back or calls it after the
            # end of the workers.
            if signal.getsignal(number) == self.handle:
                signal.signal(number, previous)
                signal.raise_signal(number)
            elif _is_own_handler_of_host(previous):
                previous(number, frame)
        # A forked process gets here if the host has wrapped this function, and must still be able
        # to be terminated.
        elif self.pid != os.getpid() or (
            self.came_at is not None and self.closed == self.came_at and not self.window_left()
        ):
            signal.signal(number, signal.SIG_DFL)
            signal.raise_signal(number)
            # the first process of a container is immune to the default action
            os._exit(128 + number)
        elif self.came_at is None:
            self._open_window()
            self.is_unheard = (
                not _is_own_handler_of_host(previous) and signal.getsignal(number) == self.handle
            )
            for worker in self.workers:
                worker.request_stop(by_signal=True)
            if _is_own_handler_of_host(previous):
                try:
                    previous(number, frame)
                except BaseException as error:
                    # Out of a task, only these two would reach the host.
                    if _is_in_event_loop() and not isinstance(
                        error, (SystemExit, KeyboardInterrupt)
                    ):
                        raise
                    self.raised = error
                finally:
                    self._open_window()
        elif not self.window_left():
            self.closed = self.came_at

    def _open_window(self) -> None:
        self.came_at = came_at = time.monotonic()
        # threading.Thread would take locks, which a signal handler must not.
        # without a thread, the next signal closes the window
        with contextlib.suppress(RuntimeError):
            start_bare_thread(lambda _ticket: self._close_window(came_at))

    def _close_window(self, came_at: float) -> None:
        """A repeat waits while a job holds the interpreter lock, so the time at which it is handled
        says too little.

        The main thread cannot be asked to close the window, because a job may block its event loop
        for good.
        """
        time.sleep(REPEAT_WINDOW - TURNS * TURN)
        for _ in range(TURNS):
            time.sleep(TURN)
        if self.came_at == came_at:
            self.closed = came_at

    def _check_exit(self, came_at: float) -> None:
        if self.came_at == came_at:  # otherwise the program has started another worker
            log.warning(
                "the worker has stopped after a signal, but the program runs on; close its servers when work() returns"
            )

    def window_left(self) -> float:
        """A worker stays for this long.

        Otherwise the repeat of its signal would kill the program while that cleans up.
        """
        return (
            0 if self.came_at is None else max(self.came_at + REPEAT_WINDOW - time.monotonic(), 0)
        )

    @contextlib.contextmanager
    def stopping(self, worker: Worker) -> Iterator[None]:
        if worker.flag is not None or threading.current_thread() is not threading.main_thread():
            yield
            return
        is_first = not self.workers or self.pid != os.getpid()
        if is_first:
            self.workers, self.pid, self.came_at, self.raised = [], os.getpid(), None, None
        self.workers.append(worker)
        try:
            for number in STOP_SIGNALS if is_first else ():
                if (previous := signal.getsignal(number)) != self.handle:
                    self.previous[number] = signal.SIG_DFL if previous is None else previous
                    signal.signal(number, self.handle)
            if self.came_at is not None:
                worker.request_stop()
            yield
        finally:
            self.workers.remove(worker)
            for number, previous in () if self.workers else self.previous.items():
                if signal.getsignal(number) == self.handle:
                    signal.signal(number, previous)
            if not self.workers and self.came_at is not None and self.is_unheard:
                timer = threading.Timer(EXIT_GRACE, self._check_exit, [self.came_at])
                timer.name, timer.daemon = "headway-worker", True
                timer.start()
            if worker.error is not None:  # the host must not exit with 0
                self.raised = None
            # Any earlier, it would end the event loop under the jobs of another worker.
            if not self.workers and self.raised is not None:
                raise self.raised


signals = _Signals()
_forking = threading.local()


def _block_before_fork() -> None:
    """Python discards a signal that reaches the child before its interpreter is ready."""
    _forking.mask = (
        signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS) if signals.workers else None
    )


def _unblock_after_fork() -> None:
    if (mask := getattr(_forking, "mask", None)) is not None:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _reset_in_child() -> None:
    """A handler in Python misses a signal that comes just before the child waits for a lock.

    A process pool that terminates this child would then wait for it forever.
    """
    for number in STOP_SIGNALS:
        if signal.getsignal(number) == signals.handle:
            signal.signal(number, signal.SIG_DFL)
    _unblock_after_fork()


os.register_at_fork(
    before=_block_before_fork, after_in_parent=_unblock_after_fork, after_in_child=_reset_in_child
)
