# SPDX-License-Identifier: LGPL-2.1-or-later
"""Tells a program about the failed events of send(), even if it never calls flush()."""
from __future__ import annotations

import contextlib
import copy
import dataclasses
import inspect
import math
import os
import threading
import time
import weakref
from typing import Callable, Iterator

from ._reports import DEPTH_MAX, at_depth, get_depth
from ._threads import start_thread
from ._types import Error, log

WARNING_INTERVAL = 10  # seconds
CALLBACK_PATIENCE = 2  # seconds for which a flush waits for one call of on_error
POLL = 0.005  # seconds
_FAILED = '%d %s for bus "%s" %s failed: %s'

OnError = Callable[[Error], object]

_instances: weakref.WeakSet[Losses] = weakref.WeakSet()


def find_losses() -> list[Losses]:
    """Those of this process. One that has something to tell outlives its publisher."""
    return [losses for losses in list(_instances) if losses.pid == os.getpid()]


@dataclasses.dataclass(eq=False)
class _Loss:
    error: Error
    count: int
    depth: int  # at which the events were sent


class Losses:
    """The program's code runs in threads of its own, never in the one that sends.

    A log handler that waits for the publisher holds the handler's lock, so a sender that logged
    would wait for it in turn. Nobody waits for the locks of this class: they only decide which
    thread tells. The owner's lock has to be held for add() and take_failure(), and for nothing else.
    """

    def __init__(self, bus: str, on_error: OnError | None) -> None:
        if on_error is not None and (
            not callable(on_error) or inspect.iscoroutinefunction(on_error)
        ):
            raise TypeError(f"on_error is {on_error!r}; expected a function that is not async")
        self.bus, self.on_error = bus, on_error
        self.clear()
        _instances.add(self)

    def clear(self) -> None:
        self.pid = os.getpid()
        self.for_flush: dict[int, _Loss] = {}  # by depth
        # Ordered sets. A loss stays in them until its callback or its warning has returned.
        self.for_callback: dict[_Loss, None] = {}
        self.for_warning: dict[_Loss, None] = {}
        self.calling, self.warning = threading.Lock(), threading.Lock()
        self.flushes: list[None] = []  # that are waiting, and will raise in place of a warning
        self.quiet_until = -math.inf
        self.is_callback_slow = False

    def add(self, error: Error, count: int, sent_at: int) -> None:
        """Each receiver gets a copy, because raising an exception changes its traceback."""
        total = self.for_flush.setdefault(sent_at, _Loss(copy.copy(error), 0, sent_at))
        total.count += count
        total.error.in_doubt |= error.in_doubt
        calls_back = self.on_error is not None and sent_at < DEPTH_MAX
        untold = self.for_callback if calls_back else self.for_warning
        untold[_Loss(copy.copy(error), count, sent_at)] = None

    # For flushes

    @contextlib.contextmanager
    def awaited(self) -> Iterator[None]:
        """A flush raises the failures instead of a warning, unless it is interrupted."""
        flushes = self.flushes if self.on_error is None else []
        flushes.append(None)
        try:
            yield
        finally:
            flushes.pop()
            self.report()

    def take_failure(self) -> Error | None:
        """A flush within a report leaves the failures of the program to the program's own."""
        least = get_depth()
        taken = [self.for_flush.pop(key) for key in list(self.for_flush) if key >= least]
        for loss in list(self.for_warning):
            if self.on_error is None and loss.depth >= least:
                self.for_warning.pop(loss, None)
        if not taken:
            return None
        error = taken[0].error
        error.in_doubt = any(loss.error.in_doubt for loss in taken)
        if (count := sum(loss.count for loss in taken)) > 1:
            error.args = (f"{error}; {count} events have failed in all",)
        return error

    def await_callbacks(self) -> None:
        """Gives up for good if on_error stalls, because it may need a lock that the caller holds."""
        for loss in list(self.for_callback) if get_depth() == 0 else []:
            count, deadline = 0, math.inf
            while loss in self.for_callback and not self.is_callback_slow:
                if loss.count != count:
                    count, deadline = loss.count, time.monotonic() + CALLBACK_PATIENCE
                self.is_callback_slow = time.monotonic() > deadline
                time.sleep(POLL)

    # For telling

    def report(self) -> bool:
        """Starts the threads that are needed. Returns False if one cannot start."""
        if self.for_callback and not self.calling.locked() and not start_thread(self.call_back):
            return False
        if self.for_warning and not self.flushes and not self.warning.locked():
            return start_thread(self.warn, True) is not None
        return True

    def call_back(self) -> None:
        while self.on_error and self.for_callback and self.calling.acquire(blocking=False):
            try:
                for loss in list(self.for_callback):
                    self._call(self.on_error, loss)
                    self.for_callback.pop(loss, None)
            finally:
                self.calling.release()

    def _call(self, on_error: OnError, loss: _Loss) -> None:
        try:
            with at_depth(loss.depth + 1):
                while loss.count > 0:
                    on_error(loss.error)
                    loss.count -= 1
        except BaseException as mishap:  # even SystemExit would end only this thread
            cause = Error(f"{loss.error}; on_error has raised {mishap!r}", loss.error.code)
            self.for_warning[_Loss(cause, loss.count, loss.depth)] = None
            loss.count = 0
            self.report()

    def warn(self, may_sleep: bool = False) -> None:
        while self.for_warning and not self.flushes and self.warning.acquire(blocking=False):
            try:
                if (pause := self.quiet_until - time.monotonic()) <= 0:
                    self._log(list(self.for_warning))
                elif may_sleep:
                    time.sleep(pause)
                else:
                    return
            finally:
                self.warning.release()

    def _log(self, losses: list[_Loss], least: int = 0) -> None:
        try:
            if count := sum(loss.count for loss in losses):
                noun, verb = ("event", "has") if count == 1 else ("events", "have")
                cause = losses[-1].error
                with at_depth(max(least, min(loss.depth for loss in losses))):
                    log.warning(_FAILED, count, noun, self.bus, verb, cause)
        finally:
            self.quiet_until = time.monotonic() + WARNING_INTERVAL
            for loss in losses:
                self.for_callback.pop(loss, None)
                self.for_warning.pop(loss, None)

    def proceed_at_exit(self) -> bool:
        """Returns whether all is told, except for a warning that is held back."""
        if not self.report():
            self.call_back()
            self.warn()
        is_held = self.flushes or time.monotonic() < self.quiet_until
        return not self.for_callback and bool(is_held or not self.for_warning)

    def warn_at_exit(self) -> None:
        """Includes what another thread is still telling, because the exit waits no longer."""
        if losses := [*self.for_callback, *self.for_warning]:
            self._log(losses, get_depth())
