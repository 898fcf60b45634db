# SPDX-License-Identifier: LGPL-2.1-or-later
"""Calls the program's log handlers, which may publish what they get.

Such a publish can fail and cause another report. The *depth* counts the reports that have led to
the running code, so that this chain has an end.
"""
from __future__ import annotations

import contextlib
import contextvars
import logging
import sys
from typing import Any, Iterator

DEPTH_MAX = 2  # at which a report goes to standard error, and runs no code of the program

depth = contextvars.ContextVar("headway_report_depth", default=0)


@contextlib.contextmanager
def at_depth(value: int) -> Iterator[None]:
    token = depth.set(value)
    try:
        yield
    finally:
        depth.reset(token)


class Log:
    """A logger whose handlers cannot abort its caller. Callers must not hold a lock."""

    def __init__(self, name: str) -> None:
        self.logger = logging.getLogger(name)

    def _log(self, level: int, message: str, *arguments: object, **options: Any) -> None:
        is_told = not self.logger.isEnabledFor(level)
        try:
            if depth.get() < DEPTH_MAX:
                with contextlib.suppress(Exception), at_depth(depth.get() + 1):
                    self.logger.log(level, message, *arguments, stacklevel=3, **options)
                    is_told = True
        finally:
            # sys.stderr may lead to a logger, as in a worker of Celery.
            if not is_told and sys.__stderr__ is not None:
                with contextlib.suppress(OSError, ValueError):
                    sys.__stderr__.write(f"{message % arguments if arguments else message}\n")

    def info(self, message: str, *arguments: object) -> None:
        self._log(logging.INFO, message, *arguments)

    def warning(self, message: str, *arguments: object) -> None:
        self._log(logging.WARNING, message, *arguments)

    def error(self, message: str, *arguments: object, **options: Any) -> None:
        self._log(logging.ERROR, message, *arguments, **options)
