# SPDX-License-Identifier: LGPL-2.1-or-later
"""The three threads with which a worker takes part in one group.

The taker asks for jobs, the settler reports their outcomes, and the extender keeps their leases.
Each thread has a connection of its own, so no handler can hold it up, not even one that blocks an
event loop. The settler and the extender start only with the first job, because a worker of Celery
can have hundreds of idle queues.
"""
from __future__ import annotations

import threading
from typing import Callable

from ._extender import Extender
from ._group import Group
from ._leases import Leases
from ._settler import Settler
from ._taker import Taker, Terms
from ._types import log


class Membership:
    def __init__(self, group: Group, leases: Leases, terms: Terms, retry_for: float) -> None:
        self.leases = leases
        self.taker = Taker(group, leases, terms, self._prepare_for_jobs)
        self.settler = Settler(group, leases, retry_for)
        self.extender = Extender(group, leases)
        self.threads: dict[Taker | Settler | Extender, threading.Thread] = {}

    def _guard(self, loop: Callable[[], None]) -> None:
        try:
            loop()
        except BaseException as error:
            self.leases.owner.fail(error)

    def _start(self, part: Taker | Settler | Extender) -> None:
        thread = self.threads[part] = threading.Thread(
            target=self._guard, args=(part.run,), name="headway-worker", daemon=True
        )
        thread.start()

    def _prepare_for_jobs(self) -> None:
        if self.settler not in self.threads:
            self._start(self.settler)
            self._start(self.extender)

    def begin(self) -> None:
        self._start(self.taker)

    def end(self) -> None:
        """Returns when all outcomes are delivered. Call it once should_stop() is true."""
        self.taker.end(self.threads[self.taker])
        if self.settler in self.threads:
            self.threads[self.settler].join()
            self.extender.end(self.threads[self.extender])
        for part in self.threads:
            part.connection.close()
        if self.settler.n_dropped:
            log.error(
                "the outcomes of %d jobs did not reach headwayd, so these jobs may run again",
                self.settler.n_dropped,
            )
