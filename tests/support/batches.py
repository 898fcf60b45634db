# SPDX-License-Identifier: LGPL-2.1-or-later
"""Requests to `POST /batches`."""

import contextlib
import http.client
import json
import re
from collections.abc import Iterable
from typing import Any

NDJSON = "application/x-ndjson"
# A guard that holds each event of the bus `slow` until the file `open` exists.
SLOW_GUARD = (
    "exec headway handle slow --phase=pre --name=guard --timeout=60s -- "
    "sh -c 'until [ -e open ]; do sleep 0.02; done'"
)


def has_guard(connection: http.client.HTTPConnection) -> bool:
    """Whether a handler is registered. Closes `connection`."""
    with contextlib.closing(connection):
        connection.request("GET", "/metrics")
        return bool(re.search(rb"(?m)^headway_handlers\S* 1$", connection.getresponse().read()))


def batch(bus: str, *values: Any, **members: Any) -> dict[str, Any]:
    return {"bus": bus, "events": [{"topic": "t", "data": value} for value in values], **members}


def encode(lines: Iterable[Any]) -> bytes:
    """A line that is a string is taken as it is."""
    return "".join(f"{x if isinstance(x, str) else json.dumps(x)}\n" for x in lines).encode()


def send(
    connection: http.client.HTTPConnection, body: bytes, path: str = "/batches", **headers: str
) -> http.client.HTTPResponse:
    """Returns the answer, whose body is unread."""
    named = {name.replace("_", "-"): value for name, value in headers.items()}
    connection.request("POST", path, body, {"Content-Type": NDJSON, **named})
    return connection.getresponse()


def read(answer: http.client.HTTPResponse, count: int | None = None) -> dict[int, dict[str, Any]]:
    """The next `count` results, or all remaining ones, by their lines."""
    assert (answer.status, answer.headers["Content-Type"]) == (200, NDJSON), answer.read()
    lines = answer.read().splitlines() if count is None else [next(answer) for _ in range(count)]
    results = {result.pop("line"): result for result in map(json.loads, lines)}
    assert len(results) == len(lines), "a line has two results"
    return dict(sorted(results.items()))


def ids(first: int, count: int = 1) -> dict[str, Any]:
    return {"firstId": first, "lastId": first + count - 1, "count": count}
