# SPDX-License-Identifier: LGPL-2.1-or-later
"""Shares the prefetch count of a channel among its queues."""
from __future__ import annotations

import math
import threading
import time
from typing import Protocol

from .._group import TAKE_MAX


class Rival(Protocol):
    """A queue that competes for slots. Its methods are called with the lock of the Window held."""

    def can_ask(self) -> bool:
        ...

    def wake(self) -> None:
        ...


class Window:
    """The prefetch count of a channel, as slots that its queues share.

    Queues that have tasks get equal shares, and take turns. Idle queues are not in `rivals`, so
    they cost no time.

    `lock` protects the window and the leases of all its queues.
    """

    def __init__(self) -> None:
        self.lock = threading.RLock()
        self.changed = threading.Condition(self.lock)
        self.size: float = math.inf
        # How many slots each source holds, including those reserved for a pending take.
        self.held: dict[object, int] = {}
        self.n_held = 0
        # An ordered set. The queue whose last take was longest ago comes first.
        self.rivals: dict[Rival, None] = {}
        self.freed_at = -math.inf

    def count_room(self) -> float:
        return self.size - self.n_held

    def resize(self, size: float) -> None:
        with self.lock:
            self.size = size
            self.announce()

    def set_held(self, source: object, count: int) -> None:
        before = self.held.pop(source, 0)
        if count > 0:
            self.held[source] = count
        if count < before:
            self.freed_at = time.monotonic()
        self.n_held += count - before
        self.announce()

    def join(self, rival: Rival) -> None:
        """Adds `rival` at the end of the order of turns, or moves it there."""
        self.leave(rival)
        self.rivals[rival] = None

    def leave(self, rival: Rival) -> None:
        self.rivals.pop(rival, None)

    def _count_share(self, rival: Rival) -> float:
        """Returns how many further slots `rival` may have. Equal shares are rounded up."""
        return (self.size + len(self.rivals) - 1) / len(self.rivals) - self.held.get(rival, 0)

    def _find_next(self) -> Rival | None:
        if self.count_room() < 1:
            return None
        return next(
            (rival for rival in self.rivals if rival.can_ask() and self._count_share(rival) >= 1),
            None,
        )

    def count_free(self, rival: Rival) -> int:
        return (
            int(min(self.count_room(), self._count_share(rival), TAKE_MAX))
            if rival is self._find_next()
            else 0
        )

    def announce(self) -> None:
        self.changed.notify_all()
        if (rival := self._find_next()) is not None:
            rival.wake()
