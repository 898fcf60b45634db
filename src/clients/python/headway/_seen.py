# SPDX-License-Identifier: LGPL-2.1-or-later
"""The events that a fair subscription has delivered ahead of its position."""
from __future__ import annotations

import array
import bisect

SEEN_MAX = 8 * 65536  # eight times the events of a default ring


class Seen:
    """A full set forgets its smallest id. That event may then come twice, but none is lost."""

    def __init__(self) -> None:
        self.ids = array.array("Q")  # rising
        self.start = 0  # the ids before it are forgotten

    def add(self, event_id: int) -> bool:
        """Returns whether the id is new."""
        place = bisect.bisect_left(self.ids, event_id, self.start)
        if place < len(self.ids) and self.ids[place] == event_id:
            return False
        if place == self.start > 0:  # the oldest waiting event needs no others to move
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
