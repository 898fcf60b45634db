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
    """Returns the Losses of this process. One with pending reports outlives its publisher."""
    return [losses for losses in list(_instances) if losses.pid == os.getpid()]


@dataclasses.dataclass(eq=False)
class _Loss:
    error: Error
    count: int
    depth: int  # the report depth (see _reports.py) at which the events were sent


class Losses:
    """The failed events of one publisher, until the program has been told about them.

    The program learns of a failure from the next flush(), and also from `on_error` or a warning.
    Its callback and its log handlers run in threads of their own, never in the sender's thread. A
    log handler that waits for the publisher holds the handler's lock, so a sender that logged would
    deadlock with it.

    No thread blocks on the locks of this class: they only decide which thread makes the reports.
    The sender's lock has to be held for add() and take_failure(), and for nothing else.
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
        self.for_close: dict[int, _Loss] = {}  # those that no close of the client has raised yet
        # Ordered sets. A loss stays in them until its callback or its warning has returned.
        self.for_callback: dict[_Loss, None] = {}
        self.for_warning: dict[_Loss, None] = {}
        self.calling, self.warning = threading.Lock(), threading.Lock()
        # One item for each waiting flush. Warnings are held back meanwhile, because the flush will
        # raise the failure instead.
        self.flushes: list[None] = []
        self.quiet_until = -math.inf
        self.is_callback_slow = False

    def add(self, error: Error, count: int, sent_at: int) -> None:
        """Records `count` failed events that were sent at the report depth `sent_at`.

        The flush and the report each get a copy of `error`, because raising an exception changes
        its traceback.
        """
        for totals in self.for_flush, self.for_close:
            total = totals.setdefault(sent_at, _Loss(copy.copy(error), 0, sent_at))
            total.count += count
            total.error.in_doubt |= error.in_doubt
        calls_back = self.on_error is not None and sent_at < DEPTH_MAX
        untold = self.for_callback if calls_back else self.for_warning
        untold[_Loss(copy.copy(error), count, sent_at)] = None

    # For flushes

    @contextlib.contextmanager
    def awaited(self) -> Iterator[None]:
        """Holds warnings back while a flush waits, because the flush raises the failures instead.

        If the flush is interrupted, the warnings follow after all.
        """
        flushes = self.flushes if self.on_error is None else []
        flushes.append(None)
        try:
            yield
        finally:
            flushes.pop()
            self.report()

    def take_failure(self, is_of_client: bool) -> Error | None:
        """Returns the error for a flush to raise, if any, and forgets the failures that it covers.

        A flush in a log handler or in `on_error` takes only the failures of events that were sent
        at its own depth or deeper. The other failures are left for the program's own flush.
        A close of the client leaves all of them for that flush too, because it may run in another
        thread or task, which would otherwise take its events for published.
        """
        least = get_depth()
        taken = [self.for_close.pop(key) for key in list(self.for_close) if key >= least]
        if not is_of_client:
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
        """Waits until `on_error` has been called for the failures so far.

        If a call of `on_error` stalls, this stops waiting, now and in all later flushes, because
        the callback may need a lock that the caller holds.
        """
        for loss in list(self.for_callback) if get_depth() == 0 else []:
            count, deadline = 0, math.inf
            while loss in self.for_callback and not self.is_callback_slow:
                if loss.count != count:
                    count, deadline = loss.count, time.monotonic() + CALLBACK_PATIENCE
                self.is_callback_slow = time.monotonic() > deadline
                time.sleep(POLL)

    # Reporting

    def report(self) -> bool:
        """Starts threads for pending callbacks and warnings. Returns False if one cannot start."""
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
        """Continues the pending reports, in this thread if no other thread can start.

        Returns whether all failures are reported, except for a warning that is being held back.
        """
        if not self.report():
            self.call_back()
            self.warn()
        is_held = self.flushes or time.monotonic() < self.quiet_until
        return not self.for_callback and bool(is_held or not self.for_warning)

    def warn_at_exit(self) -> None:
        """Logs all failures whose report has not finished.

        This includes those that another thread is still reporting, because the exit waits no
        longer.
        """
        if losses := [*self.for_callback, *self.for_warning]:
            self._log(losses, get_depth())
