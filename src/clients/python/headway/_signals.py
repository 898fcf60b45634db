# SPDX-License-Identifier: LGPL-2.1-or-later
"""Stops the workers of a process on SIGTERM and SIGINT.

Signal handlers exist once per process, so all workers of the main thread share them. The first
signal lets the running jobs finish, and a later one ends the process at once. The *host* is the
program that has called work(). Its own signal handlers are called too.
"""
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
# For this many seconds after a signal, a further signal counts as the same request, because a
# launcher may forward a signal that the process has also received directly.
REPEAT_WINDOW = 0.5
# That window ends with TURNS pauses of TURN seconds. In each, the main thread can get the
# interpreter lock and handle a pending signal.
TURNS, TURN = 5, 0.02
# After a signal that only the workers have handled, the program has this many seconds to exit
# before a warning says that it is still running.
EXIT_GRACE = 5


def _is_own_handler_of_host(handler: Any) -> bool:
    """Returns whether the host has installed `handler`, which then has to be called too.

    The default handlers of Python and of asyncio.run() do not count, because they would interrupt
    the running jobs.
    """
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
        # What the host's signal handler has raised, such as SystemExit. It is raised again when the
        # last worker has ended.
        self.raised: BaseException | None = None
        self.previous: dict[int, Any] = {}
        self.pid = 0
        self.is_unheard = False  # the host has no handler for the signal that came
        self.came_at: float | None = None
        self.closed: float | None = None  # equals `came_at` when no repeat can be pending any more

    def handle(self, number: int, frame: FrameType | None) -> None:
        previous = self.previous[number]
        if not self.workers and self.pid == os.getpid():
            # The host has replaced this handler for a while. Now that the workers have ended, it
            # has either put the handler back or calls it from its own.
            if signal.getsignal(number) == self.handle:
                signal.signal(number, previous)
                signal.raise_signal(number)
            elif _is_own_handler_of_host(previous):
                previous(number, frame)
        # A second request to stop ends the process at once. So does any signal in a forked process,
        # which gets here if the host has wrapped this handler, and must remain possible to
        # terminate.
        elif self.pid != os.getpid() or (
            self.came_at is not None and self.closed == self.came_at and not self.window_left()
        ):
            signal.signal(number, signal.SIG_DFL)
            signal.raise_signal(number)
            # The first process of a container is immune to the default action.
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
                    # The error is raised again later, from the task of work(). Only these two types
                    # reach the host from a task, so any other is raised now.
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
        # threading.Thread would take locks, which a signal handler must not do. If no thread can
        # start, the next signal closes the window instead.
        with contextlib.suppress(RuntimeError):
            start_bare_thread(lambda _ticket: self._close_window(came_at))

    def _close_window(self, came_at: float) -> None:
        """Ends the window in which further signals are ignored. It runs in a thread of its own.

        The clock alone is not enough. A repeated signal stays pending while a job holds the
        interpreter lock, so it may be handled long after it has arrived. This thread therefore
        first gives the main thread some turns to handle it. The main thread cannot be asked to
        close the window, because a job may block its event loop for good.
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
        """Returns the seconds for which a further signal still counts as the same request.

        A worker delays its return for this long. Otherwise the repeated signal would find the
        handlers restored, and kill the program while it cleans up.
        """
        return (
            0 if self.came_at is None else max(self.came_at + REPEAT_WINDOW - time.monotonic(), 0)
        )

    @contextlib.contextmanager
    def stopping(self, worker: Worker) -> Iterator[None]:
        """Makes SIGTERM and SIGINT stop `worker` during the block.

        It does nothing for a worker that has a `stop` flag or is not in the main thread.
        """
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
            # Only the last worker raises the host's exception, which would otherwise end the event
            # loop while another worker still runs jobs.
            if not self.workers and self.raised is not None:
                raise self.raised


signals = _Signals()
_forking = threading.local()


def _block_before_fork() -> None:
    """Blocks the stop signals during fork(), so that they stay pending in the child.

    Python discards a signal that reaches the child before its interpreter is ready.
    """
    _forking.mask = (
        signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS) if signals.workers else None
    )


def _unblock_after_fork() -> None:
    if (mask := getattr(_forking, "mask", None)) is not None:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _reset_in_child() -> None:
    """Restores the default action of the stop signals in a forked child.

    A handler that is written in Python misses a signal that comes just before the child waits for a
    lock. A process pool that terminates the child would then wait for it forever.
    """
    for number in STOP_SIGNALS:
        if signal.getsignal(number) == signals.handle:
            signal.signal(number, signal.SIG_DFL)
    _unblock_after_fork()


os.register_at_fork(
    before=_block_before_fork, after_in_parent=_unblock_after_fork, after_in_child=_reset_in_child
)
