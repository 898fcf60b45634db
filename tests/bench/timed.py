# SPDX-License-Identifier: LGPL-2.1-or-later
"""How long and how often a run is timed, and two ways to make work of a fixed size last that long.
"""
import dataclasses
import statistics
import time
from collections.abc import Callable, Hashable
from typing import TypeVar

Numbers = dict[str, float]
Result = TypeVar("Result")

# A published figure needs at least this many rounds of at least this length.
ROUNDS = 5
SECONDS = 2.0
# A backlog is this much larger than the highest rate so far requires, so that few runs end too
# early.
MARGIN = 1.15
highest_rates: dict[Hashable, float] = {}


@dataclasses.dataclass
class Scale:
    seconds: float = SECONDS
    warm: float = 0.2
    repetitions: int = ROUNDS
    size: float = 1.0  # below 1, the large backlogs and histories shrink for a trial
    adapts_backlogs: bool = True

    def count(self, full: int) -> int:
        return max(int(full * self.size), 1)


def repeat(seconds: float, action: Callable[[], Result]) -> list[Result]:
    """Calls @action at least once, and again until @seconds have passed."""
    deadline = time.monotonic() + seconds
    results = [action()]
    while time.monotonic() < deadline:
        results.append(action())
    return results


def duration(action: Callable[[], object]) -> float:
    start = time.perf_counter()
    action()
    return time.perf_counter() - start


def median_ms(seconds: float, action: Callable[[], object]) -> float:
    return 1000 * statistics.median(repeat(seconds, lambda: duration(action)))


def drain_long_enough(
    scale: Scale,
    contender: Hashable,
    expected_rate: float,
    drain: Callable[[int], Numbers],
    least: int = 100,
) -> Numbers:
    """Calls @drain with a number of jobs that takes `scale.seconds`, and again with more if they
    took less.

    The contenders of a row can differ fiftyfold, so one size would be too short for some and take
    minutes for others.
    """
    if not scale.adapts_backlogs:
        return drain(max(int(scale.seconds * expected_rate), least))
    while True:
        count = max(
            int(MARGIN * scale.seconds * highest_rates.get(contender, expected_rate)) + 1, least
        )
        numbers = drain(count)
        highest_rates[contender] = max(highest_rates.get(contender, 0), numbers["jobs_per_s"])
        if count / numbers["jobs_per_s"] >= scale.seconds:
            return numbers
