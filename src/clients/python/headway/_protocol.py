# SPDX-License-Identifier: LGPL-2.1-or-later
"""Requests, answers and the rules for repeating a request, without sockets.

A call is a generator. It yields a Request and gets the Answer, or has an Error thrown in, or it
yields a number of seconds to sleep. The blocking and the asyncio client differ only in how they
carry out these two steps.
"""
from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import email.utils
import math
import random
import re
import time
import urllib.parse
from typing import Any, Awaitable, Callable, Generator, Mapping, TypeVar, Union

from ._types import Error, Json, decode, encode_and_warn

T = TypeVar("T")

_NAME = re.compile(r"[A-Za-z0-9._~-]{1,255}")

BACKOFF_MIN, BACKOFF_MAX = 0.1, 3.0
# seconds; with less time left, a further attempt would only hide the error of the last one
ATTEMPT_MIN = 0.1


@dataclasses.dataclass(slots=True)
class Request:
    method: str
    target: str
    body: bytes = b""
    headers: Mapping[str, str] = dataclasses.field(default_factory=dict)
    timeout: float = 30  # seconds of silence after which the connection counts as lost
    is_repeatable: bool = True  # whether it does no harm if it takes effect twice
    # seconds for which it is repeated, if not the client's `retry_for`
    patience: float | None = None
    deadline: float = math.inf  # by time.monotonic(), for all its attempts
    is_long_poll: bool = False
    # the same without waiting, for a client that has too many long polls
    fallback: Request | None = None
    was_in_doubt: bool = False  # an attempt that failed may have taken effect

    def time_left(self) -> float:
        """Seconds for the next step on the connection."""
        return (
            self.timeout
            if self.deadline == math.inf
            else min(self.timeout, self.deadline - time.monotonic())
        )


@dataclasses.dataclass(slots=True)
class Answer:
    status: int
    headers: Mapping[str, str]
    body: bytes

    def json(self) -> Any:
        try:
            return decode(self.body) if self.body else None
        except ValueError:
            raise Error(
                f"the answer is not JSON, so it is not from headwayd: {self.body[:80]!r}",
                "invalid_answer",
                self.status,
            ) from None


# What the methods of a client are made of. A Request comes back as a successful Answer, or as an
# Error.
Call = Generator[Union[Request, float], Answer, T]


def check_name(kind: str, name: str) -> str:
    """Only valid names reach a URL, where a slash or ".." would select another route."""
    if not isinstance(name, str) or not _NAME.fullmatch(name) or name in (".", ".."):
        raise Error(
            f"{name!r} is not a valid {kind} name; expected letters, digits and ._~-",
            "invalid_name",
        )
    return name


def bus_path(bus: str, group: str | None = None) -> str:
    return f'/bus/{check_name("bus", bus)}' + (
        "" if group is None else f'/groups/{check_name("group", group)}'
    )


def with_query(path: str, parameters: Mapping[str, Any]) -> str:
    """Leaves out None and False, and repeats a parameter for each item of a list."""
    pairs = {
        name: 1 if value is True else value
        for name, value in parameters.items()
        if value is not None and value is not False
    }
    query = urllib.parse.urlencode(pairs, doseq=True, quote_via=urllib.parse.quote)
    return f'{path}{"&" if "?" in path else "?"}{query}' if query else path


def to_members(options: Mapping[str, Any]) -> Json:
    """Turns keywords such as `retry_ms` and `from_` into the members `retryMs` and `from`, and
    leaves out None.
    """
    return {
        re.sub(r"_(.?)", lambda match: match[1].upper(), name): value
        for name, value in options.items()
        if value is not None
    }


def is_idempotent(method: str, target: str) -> bool:
    """A PUT to a topic publishes an event."""
    return method in ("GET", "HEAD") or (
        method == "PUT" and not re.match(r"/bus/[^/]+/topics/", target)
    )


def fetch(method: str, target: str, body: Any = None, **options: Any) -> Call[Any]:
    options.setdefault("is_repeatable", is_idempotent(method, target))
    answer = yield Request(
        method, target, b"" if body is None else encode_and_warn(body), **options
    )
    return answer.json()


def parse_retry_after(headers: Mapping[str, str]) -> float | None:
    text = headers.get("retry-after", "").strip()
    if re.fullmatch(r"[0-9]{1,9}", text):
        return float(text)
    try:
        return max(0, email.utils.parsedate_to_datetime(text).timestamp() - time.time())
    except ValueError:
        return None


def to_error(answer: Answer) -> Error:
    details: Json = {}
    with contextlib.suppress(Error):  # a proxy answers with HTML
        if isinstance(members := answer.json(), dict):
            details = members
    error = Error(
        str(details.get("error") or f"the request got HTTP status {answer.status}"),
        details.get("code"),
        answer.status,
    )
    error.details = details
    delay_ms = details.get("retryAfterMs")
    error.retry_after = (
        delay_ms / 1000 if isinstance(delay_ms, (int, float)) else parse_retry_after(answer.headers)
    )
    # A proxy cannot know how far the request got, and neither can headwayd when its disk fails.
    error.in_doubt = answer.status >= 500 and answer.status != 501
    return error


def is_error_of_headwayd(error: Error) -> bool:
    """Some proxies have errors in JSON too, but with other members."""
    return all(isinstance(error.details.get(name), str) for name in ("error", "code"))


def is_closed(error: Error) -> bool:
    """Whether the bus is closed or missing. The status cannot tell, because a proxy has 404 too."""
    return error.code in ("closed", "session_not_found")


def is_temporary(error: Error) -> bool:
    if error.status == 429:
        return (
            error.code not in ("bus_full", "quota_exceeded")
            or error.details.get("scope") == "connection"
        )
    return error.status in (408, 502, 503, 504) or error.code in ("unavailable", "busy")


class Backoff:
    """The pauses between attempts.

    Jitter keeps clients that failed together from returning together.
    """

    def __init__(self) -> None:
        self.delay = 0.0

    def next(self, error: Error | None = None, asked: float | None = None) -> float:
        self.delay = min(max(2 * self.delay, BACKOFF_MIN), BACKOFF_MAX)
        return (error and error.retry_after or asked or self.delay) * random.uniform(1, 1.1)


def _deliver(request: Request, retry_for: float) -> Call[Answer]:
    patience = retry_for if request.patience is None else request.patience
    backoff, deadline = Backoff(), request.deadline - ATTEMPT_MIN
    while True:
        try:
            return (yield request)
        except Error as error:
            # A refusal of a later attempt says nothing about an earlier one.
            in_doubt = request.was_in_doubt = error.in_doubt = request.method != "GET" and (
                request.was_in_doubt or error.in_doubt
            )
            deadline = min(deadline, time.monotonic() + patience)
            left = deadline - time.monotonic()
            if (
                not is_temporary(error)
                or (in_doubt and not request.is_repeatable)
                or left <= (error.retry_after or 0)
            ):
                error.key = request.headers.get("Idempotency-Key")
                if in_doubt:
                    error.args = (f"{error}; the request may have taken effect",)
                raise
            delay = min(backoff.next(error), left)
        yield delay


def with_retries(call: Call[T], retry_for: float, timeout: float = math.inf) -> Call[T]:
    """Repeats each request of `call` after a temporary failure, for up to `retry_for` seconds from
    the first one.

    `timeout` bounds the whole call. One that waits for jobs has a timeout of its own, which a
    silent headwayd can exceed by this.
    """
    deadline = time.monotonic() + timeout
    try:
        step = next(call)
        while True:
            if isinstance(step, Request) and timeout < math.inf:
                if step.fallback is None:
                    step.deadline = deadline
                else:
                    step.fallback.deadline = step.deadline = (
                        time.monotonic() + step.timeout - step.fallback.timeout + timeout
                    )
            try:
                answer = (
                    (yield from _deliver(step, retry_for))
                    if isinstance(step, Request)
                    else (yield step)
                )
            except Error as error:
                step = call.throw(error)
            else:
                step = call.send(answer)
    except StopIteration as end:
        result: T = end.value
        return result


def carry_out(call: Call[T], send: Callable[[Request], Answer]) -> T:
    try:
        step = next(call)
        while True:
            if not isinstance(step, Request):
                time.sleep(step)
                step = next(call)
                continue
            try:
                answer = send(step)
            except Error as error:
                step = call.throw(error)
            else:
                step = call.send(answer)
    except StopIteration as end:
        result: T = end.value
        return result


async def carry_out_async(call: Call[T], send: Callable[[Request], Awaitable[Answer]]) -> T:
    try:
        step = next(call)
        while True:
            if not isinstance(step, Request):
                await asyncio.sleep(step)
                step = next(call)
                continue
            try:
                answer = await send(step)
            except Error as error:
                step = call.throw(error)
            else:
                step = call.send(answer)
    except StopIteration as end:
        result: T = end.value
        return result
