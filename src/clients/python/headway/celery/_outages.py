# SPDX-License-Identifier: LGPL-2.1-or-later
"""Lets a worker wait for headwayd during an outage.

A worker must not give up on publishing a result or the next step of a chain, because no other
process would repeat that.
"""
# mypy: disable-error-code="import"
from __future__ import annotations

import contextlib
import contextvars
import math
import mmap
import os
import struct
import time
from typing import Callable, Iterator, TypeVar

import celery

from .._protocol import Backoff, is_temporary
from .._types import Error, log

T = TypeVar("T")

# A stopping worker still waits this many seconds for headwayd, because a deployment may restart
# both.
STOP_GRACE = 20

_is_reporting = contextvars.ContextVar("headway_is_reporting", default=False)


class WorkerLife:
    """Lets the processes of a worker repeat requests until the worker is asked to stop.

    Celery tells only the main process about a stop, so its time is kept in shared memory.
    """

    def __init__(self) -> None:
        # Shared memory with the monotonic time of the request to stop; None outside a worker.
        self.shared: mmap.mmap | None = None
        self.main_pid = 0
        self.outage_began = math.inf

    def begin(self) -> None:
        self.shared, self.main_pid = mmap.mmap(-1, 8), os.getpid()
        struct.pack_into("d", self.shared, 0, math.inf)

    def stop(self) -> None:
        if self.shared is not None and self._get_stop_time() == math.inf:
            struct.pack_into("d", self.shared, 0, time.monotonic())

    def _get_stop_time(self) -> float:
        assert self.shared is not None
        return float(struct.unpack_from("d", self.shared)[0])

    def _has_main_process(self) -> bool:
        try:
            os.kill(self.main_pid, 0)
        except OSError:
            return False
        return True

    def is_in_task(self) -> bool:
        return self.shared is not None and bool(celery.current_task)

    def is_consumer(self) -> bool:
        return self.shared is not None and os.getpid() == self.main_pid and not celery.current_task

    def is_patient(self) -> bool:
        """Returns whether the caller's requests should wait out an outage with outlast()."""
        return self.shared is not None and (_is_reporting.get() or bool(celery.current_task))

    def outlast(self, send: Callable[[], T]) -> T:
        """Repeats `send` until headwayd is back or the worker has been stopped."""
        backoff, in_doubt = Backoff(), False
        while True:
            try:
                answer = send()
            except Error as error:
                in_doubt = error.in_doubt = in_doubt or error.in_doubt
                if not is_temporary(error):
                    self.outage_began = math.inf
                    raise
                if self.outage_began == math.inf and error.status != 429:
                    log.warning("%s; trying again until headwayd is back", error)
                self.outage_began = min(self.outage_began, time.monotonic())
                if not self._has_main_process():
                    self.stop()
                if time.monotonic() > max(self._get_stop_time(), self.outage_began) + STOP_GRACE:
                    raise
                time.sleep(min(backoff.next(error), 1))
            else:
                self.outage_began = math.inf
                return answer


worker_life = WorkerLife()


@contextlib.contextmanager
def reporting() -> Iterator[None]:
    """Makes a worker's requests in this block wait out an outage, as they do inside a task.

    The main process needs this to store the state of a task that was killed or revoked.
    """
    token = _is_reporting.set(True)
    try:
        yield
    finally:
        _is_reporting.reset(token)
