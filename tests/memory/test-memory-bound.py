#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Whatever a caller holds, the anonymous memory of headwayd stays within the bound of bound.py.

Each case is a holding, a caller and a pace, such as `Bound.test_stream_ticket_stalled`.
The suite `long` has every holding at every pace, and the callers take turns. With HEADWAY_SOAK=1 it
has every caller too. HEADWAY_CALLER selects the cases of one caller.
"""

from __future__ import annotations

import itertools
import os
import time
from collections.abc import Iterator

from bound import FIXED, MIB, POOLS, WORKING_MEMORY
from callers import CALLERS, Caller, Token
from daemon_harness import Stream, diagnose, main, summary
from holdings import HOLDINGS, Holding
from memory_case import MemoryCase, Writer
from scene import IDLE, STALLED, TRICKLE, Scene
from support import IS_LONG, long
from support.sizes import by_name_only
from timing import SOAK

LIMIT = (512 if IS_LONG else 16) * MIB
# A caller tries to hold this many times the limit and the pools.
GREED = 2 if IS_LONG else 4
# It gives up after this many refusals.
REFUSALS = 1000 if IS_LONG else 20
# How long it then stays. The longer time outlasts the patience of headwayd with a blocked stream.
STAY_SECONDS = 7 if IS_LONG else 0.3


class Neighbour:
    """A quiet account with a stream and a few events on a bus of its own."""

    def __init__(self, case: MemoryCase):
        self.case = case
        self.token = Token(case, "neighbour", "publish,subscribe quiet")
        self.publish(3)
        self.stream = self.subscribe()

    def publish(self, count: int) -> None:
        writer = Writer(self.token)
        for _ in range(count):
            writer.publish(b"x" * 1000, "news.local", bus="quiet")

    def subscribe(self) -> Stream:
        return self.case.subscribe(self.token, "after=0", "topic=news.*", "topic=a.b", bus="quiet")

    def check(self) -> None:
        self.publish(1)
        events = (frame for frame in self.stream.follow() if frame["type"] != "position")
        self.case.assertEqual(summary(itertools.islice(events, 5)), "#1 #2 #3 rc(3) #4")
        self.case.assertEqual(summary(self.subscribe().read_frames(5)), "#1 #2 #3 #4 rc(4)")


@long(also_small=True)
class Bound(MemoryCase):
    def judge(self, holding: Holding, kind: type[Caller], pace: str) -> None:
        self.begin(kind, LIMIT, holding.settings)
        neighbour, scene = Neighbour(self), Scene(self, pace)
        pools = 0 if pace == IDLE else sum(POOLS[name] for name in holding.pools)
        # A trickle lets go of a part of what it has.
        size = {IDLE: holding.idle_size, STALLED: holding.size, TRICKLE: holding.size * 2 // 3}[
            pace
        ]
        at_start = peak = self.anonymous_memory()

        for scene.number in range(min(holding.most, (GREED * LIMIT + 2 * pools) // size)):
            with scene.up_to_a_limit():
                holding.take(scene)
            scene.move(1)
            peak = max(peak, self.anonymous_memory())
            if scene.refused == REFUSALS:
                break
        end = time.monotonic() + STAY_SECONDS
        while time.monotonic() < end:
            time.sleep(0.05)
            scene.move(16)
            peak = max(peak, self.anonymous_memory())

        fixed = sum(FIXED[name] * count for name, count in scene.opened.items())
        bound = LIMIT + WORKING_MEMORY + pools + fixed
        diagnose(
            f"grew by {(peak - at_start) / MIB:.1f} of {bound / MIB:.1f} MiB; {scene.accepted} "
            f"taken, {scene.refused} refused; {dict(scene.opened)}"
        )
        self.assertGreater(scene.accepted, 0)
        self.assertLessEqual(peak - at_start, bound)
        neighbour.check()


def cases() -> Iterator[tuple[Holding, type[Caller], str, bool]]:
    """The last value says whether it is the turn of that caller, for this holding and pace."""
    # The holdings of the sample have their own count, so that the callers take turns there too.
    counts = {True: itertools.count(), False: itertools.count()}
    for holding in HOLDINGS:
        kinds = [kind for kind in CALLERS if holding.needs in kind.abilities]
        turn = next(counts[bool(holding.sample)])
        for pace in sorted(holding.paces, key=lambda pace: pace != holding.sample):
            for kind in kinds:
                if os.environ.get("HEADWAY_CALLER", kind.name) == kind.name:
                    yield holding, kind, pace, kind is kinds[turn % len(kinds)]
            turn += 1


def add_case(holding: Holding, kind: type[Caller], pace: str, is_its_turn: bool) -> None:
    def test(self: Bound) -> None:
        self.judge(holding, kind, pace)

    if is_its_turn or SOAK > 1:
        long(test, also_small=is_its_turn and pace == holding.sample)
    else:
        by_name_only(test)
    setattr(Bound, f"test_{holding.name}_{kind.name}_{pace}", test)


for case in cases():
    add_case(*case)

if __name__ == "__main__":
    main()
