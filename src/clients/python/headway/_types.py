# SPDX-License-Identifier: LGPL-2.1-or-later
"""The values and exceptions that a program sees, and their conversion to and from JSON."""
from __future__ import annotations

import dataclasses
import datetime
import decimal
import json
import logging
import math
import threading
from typing import Any, Callable, Union

Duration = Union[float, datetime.timedelta]
Json = dict[str, Any]

PROGRESS_MAX_BYTES = 1024
RETRY_MAX_MS = 24 * 3600 * 1000

log = logging.getLogger('headway')
_encoder = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(',', ':'))


class Error(Exception):
    """A failed call. `code` and `status` are those of the HTTP API; without an answer, they are "unavailable" and None.

    If `in_doubt` is true, the call may have taken effect all the same. A publish can then be repeated with `key`.
    """

    def __init__(self, message: str, code: str | None = None, status: int | None = None) -> None:
        super().__init__(message)
        self.code = code
        self.status = status
        self.details: Json = {}  # all members of the answer
        self.retry_after: float | None = None  # seconds
        self.in_doubt = False
        self.key: str | None = None


class JobFailed(Error):
    """The awaited job was not done. `state` is "failed", "cancelled" or "unknown"."""

    def __init__(self, message: str, state: str = 'failed', reason: str | None = None) -> None:
        super().__init__(message, 'job_failed')
        self.state = state
        self.reason = reason


class PermanentFailure(Exception):
    """Raised by a handler to make its job a dead letter without further attempts."""


class Retry(Exception):
    """Raised by a handler to fail this attempt and have the next one start after `delay` seconds, at most a day."""

    def __init__(self, reason: str = 'the handler asked for a retry', *, delay: Duration | None = None) -> None:
        if not isinstance(reason, str):
            raise TypeError('the first argument of Retry is the reason; write Retry(delay=SECONDS)')
        super().__init__(reason)
        self.delay_ms = None if delay is None else to_ms('delay', delay)
        if (self.delay_ms or 0) > RETRY_MAX_MS:
            raise ValueError(f'delay is {delay}; expected at most a day')


@dataclasses.dataclass
class Event:
    """`lost` is the number of events that are missing just before this one, or -1 if an unknown number may be.

    `position` is the `after` that resumes behind this event. `timestamp` is in seconds since 1970.
    """

    id: int
    topic: str
    data: Any
    type: str = 'message'
    principal: str = ''
    timestamp: float = 0
    meta: Json = dataclasses.field(default_factory=dict)
    retain: bool = False
    lost: int = 0
    position: str | None = None


def to_event(envelope: Json, lost: int = 0, position: str | None = None) -> Event:
    kind: str = envelope['type']
    meta = envelope.get('_meta', {})
    return Event(envelope['id'], envelope.get('topic', kind), envelope.get('data'), kind, envelope.get('principal', ''),
                 meta.get('serverTimestamp', 0) / 1000, meta, envelope.get('retain', False), lost, position)


class Job:
    """One attempt at an event. `cancelled` is set when the job is cancelled or its lease is lost."""

    def __init__(self, event: Event, attempt: int = 1, receipt: str = '') -> None:
        self.event = event
        self.id = event.id
        self.topic = event.topic
        self.data = event.data
        self.attempt = attempt
        self.cancelled = threading.Event()
        self._receipt = receipt
        self._progress: bytes | None = None
        self._on_cancel: Callable[[], object] | None = None

    def __repr__(self) -> str:
        return f'Job(id={self.id}, topic={self.topic!r}, attempt={self.attempt})'

    def progress(self, value: Any) -> None:
        """Reports any JSON value of up to 1 KiB. It never blocks: the latest value is sent once a second."""
        self._progress = encode(value, PROGRESS_MAX_BYTES)


def encode(value: Any, max_bytes: float = math.inf) -> bytes:
    # UTF-8 has no lone surrogates, and Python's escape for them is also that of JSON.
    text = _encoder.encode(value).encode(errors='backslashreplace')
    if len(text) > max_bytes:
        raise ValueError(f'the value has {len(text)} bytes as JSON; expected at most {max_bytes}')
    return text


def decode(text: bytes) -> Any:
    try:
        return json.loads(text)
    except ValueError:
        # Python refuses to convert very long integers, and one such event must not stop its readers for good.
        return json.loads(text, parse_int=lambda digits: int(digits) if len(digits) <= 640 else decimal.Decimal(digits))


def to_ms(name: str, duration: Duration) -> int:
    seconds = duration.total_seconds() if isinstance(duration, datetime.timedelta) else duration
    if not isinstance(seconds, (int, float)) or not 0 <= seconds < math.inf:
        raise ValueError(f'{name} is {duration!r}; expected a number of seconds that is not negative, or a timedelta')
    return math.ceil(round(seconds * 1000, 3))
