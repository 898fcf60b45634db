# SPDX-License-Identifier: LGPL-2.1-or-later
"""Encodes the events of a publisher, and keeps the strings that a pipe joins until they are due."""
from __future__ import annotations

import math
import time
from typing import TYPE_CHECKING, Any, Callable

from ._calls import to_envelope
from ._types import Duration, Error, Json, encode, encode_and_warn, to_ms

if TYPE_CHECKING:
    from ._outbox import Entry

JOIN_BYTES = 64 << 10  # the most text that a pipe joins into one event
PHASES = 3  # of a window, at most
PHASE_MIN = 0.01  # seconds
PHASE_PIPES = 16  # that stay in one phase if they start together

_OPTIONS = "type", "retain", "ttl", "meta", "principal", "priority"


def _to_event(topic: str, data: Any, options: Json) -> Json:
    for name in options:
        if name not in _OPTIONS:
            raise TypeError(
                f'a publisher has no keyword {name}; expected one of {", ".join(_OPTIONS)}; '
                "for a key or a later time, use publish() or schedule()"
            )
    return to_envelope(topic, data, **options)


def encode_event(topic: str, data: Any, options: Json) -> bytes:
    return encode_and_warn(_to_event(topic, data, options))


class Pipe:
    """The state of one call of pipe()."""

    def __init__(self, topic: str, join: Duration | None, options: Json) -> None:
        if isinstance(join, bool):
            raise TypeError(f"join is {join}; expected a number of seconds, or a timedelta")
        self.topic = topic
        self.join = 0 if join is None else to_ms("join", join) / 1000
        event = _to_event(topic, None, options)
        del event["data"]
        self.head = encode_and_warn(event)[:-1]  # without the closing brace, so data can follow
        self.held: list[str] = []  # the strings to join
        self.held_bytes = 0
        self.half = ""  # the first half of a surrogate pair, which waits for the next string
        self.due = -math.inf  # by time.monotonic(); until then, strings are held
        self.last: Entry | None = None  # the latest event of this pipe
        self.is_ended = False
        self.error: Error | None = None
        self.on_failure: Callable[[], object] = lambda: None

    def encode(self, data: Any) -> bytes:
        text = encode(data) if isinstance(data, str) else encode_and_warn(data)
        return b'%s,"data":%s}' % (self.head, text)

    def convert(self, item: Any) -> str | bytes:
        """Returns `item` itself if it is a string, or else its encoded event.

        Encoding can log a warning, so the caller must not hold a lock.
        """
        if isinstance(item, (bytes, bytearray)):
            raise TypeError("pipe() got bytes; decode them first, as text=True of Popen does")
        return item if isinstance(item, str) else self.encode(item)

    def keep_pairs(self, text: str) -> str | None:
        """Moves a final half of a surrogate pair to the next string. None: nothing is left."""
        text, self.half = self.half + text, ""
        if not "\ud800" <= text[-1:] <= "\udbff":
            return text
        self.half = text[-1]
        return text[:-1] or None

    def begin_window(self, now: float) -> None:
        self.due = now + self.join

    def check(self) -> None:
        if self.error is not None:
            raise self.error


class AlignedPipe(Pipe):
    """A pipe whose windows end together with those of other pipes, so that they share a request.

    The clock is divided into *phases*, up to PHASES to a window, and each window ends with a phase.
    If all pipes ended their windows at once, each event would wait for the work on all the others.
    """

    def __init__(self, topic: str, join: Duration | None, options: Json, n_others: int) -> None:
        super().__init__(topic, join, options)
        self.n_phases = min(max(int(self.join / PHASE_MIN), 1), PHASES)
        # The phases by which the first window is shorter, which spreads pipes that start together.
        self.lead = n_others // PHASE_PIPES % self.n_phases

    def begin_window(self, now: float) -> None:
        length = self.join / self.n_phases
        # A late timer must not move a pipe to another phase, or all would end up in the same one.
        is_next = self.due <= now < self.due + self.join
        first = round(self.due / length) if is_next else now // length - self.lead
        self.due, self.lead = (first + self.n_phases) * length, 0

    def try_to_join(self, item: Any) -> bool:
        """The quick way for most tokens: adds `item` to strings whose release is planned."""
        if not self.held or self.half or type(item) is not str or time.monotonic() >= self.due:
            return False
        try:
            size = self.held_bytes + len(item.encode())
        except UnicodeEncodeError:  # it has a surrogate
            return False
        if size >= JOIN_BYTES:
            return False
        self.held.append(item)
        self.held_bytes = size
        return True
