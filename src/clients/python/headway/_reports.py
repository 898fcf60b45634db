# SPDX-License-Identifier: LGPL-2.1-or-later
"""Logs the package's messages, and keeps log handlers that publish from causing an endless loop.

A *report* is a call of the program's log handlers or of `on_error`. These may publish what they
get, and such a publish can fail and cause another report. The *depth* counts the reports that have
led to the running code, and DEPTH_MAX ends the chain.
"""
from __future__ import annotations

import contextlib
import contextvars
import logging
import math
import sys
import time
from typing import Any, Iterator

# At this depth, a report goes to standard error and runs no code of the program.
DEPTH_MAX = 2
LINGER = 1  # seconds


class Report:
    """Marks the context of a log handler or of `on_error`. Tasks that these start inherit it.

    Such a task may be the program's ordinary work, which the callback has restarted, so it must not
    keep the depth forever. Once the callback has returned, the report therefore ends LINGER seconds
    after one of its events has been published.
    """

    def __init__(self, depth: int) -> None:
        self.depth, self.is_running, self.ends_at = depth, True, math.inf

    def note_success(self) -> None:
        self.ends_at = min(self.ends_at, time.monotonic() + LINGER)


current: contextvars.ContextVar[Report | None] = contextvars.ContextVar(
    "headway_report", default=None
)


def get_depth() -> int:
    report = current.get()
    if report is not None and (report.is_running or time.monotonic() < report.ends_at):
        return report.depth
    return 0


@contextlib.contextmanager
def at_depth(value: int) -> Iterator[None]:
    token = current.set(report := Report(value))
    try:
        yield
    finally:
        report.is_running = False
        current.reset(token)


class Log:
    """A logger that keeps the exceptions of log handlers from its caller, and limits the depth.

    Callers must not hold a lock, because a log handler may call into this package.
    """

    def __init__(self, name: str) -> None:
        self.logger = logging.getLogger(name)

    def _log(self, level: int, message: str, *arguments: object, **options: Any) -> None:
        is_told = not self.logger.isEnabledFor(level)
        try:
            if get_depth() < DEPTH_MAX:
                with contextlib.suppress(Exception), at_depth(get_depth() + 1):
                    self.logger.log(level, message, *arguments, stacklevel=3, **options)
                    is_told = True
        finally:
            # This uses sys.__stderr__, because sys.stderr may be redirected to a logger, as in a
            # worker of Celery.
            if not is_told and sys.__stderr__ is not None:
                with contextlib.suppress(OSError, ValueError):
                    sys.__stderr__.write(f"{message % arguments if arguments else message}\n")

    def info(self, message: str, *arguments: object) -> None:
        self._log(logging.INFO, message, *arguments)

    def warning(self, message: str, *arguments: object) -> None:
        self._log(logging.WARNING, message, *arguments)

    def error(self, message: str, *arguments: object, **options: Any) -> None:
        self._log(logging.ERROR, message, *arguments, **options)
