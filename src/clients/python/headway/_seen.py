# SPDX-License-Identifier: LGPL-2.1-or-later
"""Remembers the events that a fair subscription has delivered ahead of its position.

headwayd sends these events again after a reconnect, and the subscription has to skip them.
"""
from __future__ import annotations

import array
import bisect

SEEN_MAX = 8 * 65536  # eight times the events of a default ring


class Seen:
    """A set of at most SEEN_MAX event ids.

    A full set forgets its smallest id. That event may then be delivered twice, but none is lost.
    """

    def __init__(self) -> None:
        self.ids = array.array("Q")  # in ascending order
        self.start = 0  # the ids before this index are forgotten

    def add(self, event_id: int) -> bool:
        """Returns whether the id is new."""
        place = bisect.bisect_left(self.ids, event_id, self.start)
        if place < len(self.ids) and self.ids[place] == event_id:
            return False
        # A new smallest id reuses a forgotten element, so that no other ids have to move.
        if place == self.start > 0:
            self.start -= 1
            self.ids[self.start] = event_id
        else:
            self.ids.insert(place, event_id)
        if len(self.ids) - self.start > SEEN_MAX:
            self.forget_up_to(self.ids[self.start])
        return True

    def forget_up_to(self, event_id: int) -> None:
        self.start = bisect.bisect_right(self.ids, event_id, self.start)
        if 2 * self.start > len(self.ids):
            del self.ids[: self.start]
            self.start = 0
