# SPDX-License-Identifier: LGPL-2.1-or-later
"""Converts the output of Celery's result serializer to and from the data of events.

JSON stays an object, and any other format becomes a base64 string. A payload that is too large for
that becomes {"zlib": BASE64}. Celery's own lists of tasks can have any size, so they are split into
*pieces*, which are further events on the topic piece.KEY. Such a topic holds either one payload, or
a *series* of payloads that can grow.
"""
from __future__ import annotations

import base64
import json
import os
import zlib
from typing import Any, Callable, Iterable, Iterator

from .._answers import inflate
from .._types import ANSWER_MAX, Error, Json
from ._buses import Buses
from ._messages import parse, to_base64, to_bytes

PIECE_BYTES_MAX = 512 << 10

Tally = Callable[[Any], None]  # is called with the data of each event that has been published


def to_data(payload: str | bytes, content_type: str) -> Any:
    parsed = parse(payload, content_type)
    return parsed if isinstance(parsed, dict) else to_base64(payload)


def to_compressed(payload: str | bytes) -> Json:
    return {"zlib": to_base64(zlib.compress(to_bytes(payload)))}


def _decompress(packed: bytes) -> bytes:
    """A small event can expand a thousand times, so this has the limit of an answer."""
    if len(payload := inflate(packed, ANSWER_MAX)) > ANSWER_MAX:
        raise Error("a stored state is larger than 256 MiB after decompression", "too_large")
    return payload


def to_payload(data: Any) -> str | bytes:
    if isinstance(data, str):
        return base64.b64decode(data)
    # A state always has the member "result", which tells it from the output of to_compressed().
    return (
        _decompress(base64.b64decode(data["zlib"]))
        if "zlib" in data and "result" not in data
        else json.dumps(data)
    )


def _create_topic() -> str:
    return f"piece.{os.urandom(16).hex()}"


def _split(buses: Buses, payload: str | bytes) -> list[list[Any]]:
    """Compresses `payload`, and returns the offset and the text of each piece."""
    size = min(buses.find_size_limit() // 2, PIECE_BYTES_MAX)
    whole = zlib.compress(to_bytes(payload))
    return [[start, to_base64(whole[start : start + size])] for start in range(0, len(whole), size)]


def _join(texts: Iterable[str]) -> bytes:
    return _decompress(b"".join(map(base64.b64decode, texts)))


def _read_data(buses: Buses, bus: str, topic: str) -> Iterator[Any]:
    return (event["data"] for page in buses.read_pages(bus, [topic]) for event in page["events"])


def write_pieces(buses: Buses, bus: str, payload: str | bytes, tally: Tally | None = None) -> Json:
    """Publishes `payload` in compressed pieces, and returns the reference for read_pieces()."""
    topic, pieces = _create_topic(), _split(buses, payload)
    for data in pieces:
        buses.publish(bus, topic, data)
        if tally is not None:
            tally(data)
    return {"topic": topic, "count": len(pieces)}


def read_pieces(buses: Buses, bus: str, reference: Json) -> bytes | None:
    """Returns the payload from write_pieces(), or None if the bus has dropped a piece."""
    pieces = dict(_read_data(buses, bus, reference["topic"]))
    return _join(pieces.values()) if len(pieces) == reference["count"] else None


def extend_series(
    buses: Buses, bus: str, series: Json | None, payload: str | bytes, tally: Tally
) -> Json:
    """Adds `payload` to a series or begins one, and returns the reference for read_series()."""
    topic, count = (series["topic"], series["count"]) if series else (_create_topic(), 0)
    for piece in _split(buses, payload):
        data = [count, piece]
        buses.publish(bus, topic, data)
        tally(data)
        count += 1
    return {"topic": topic, "count": count}


def read_series(buses: Buses, bus: str, series: Json) -> list[bytes] | None:
    """Returns the payloads that `series` refers to, or None if the bus has dropped a piece."""
    pieces = dict(_read_data(buses, bus, series["topic"]))
    payloads: list[list[str]] = []
    for number in range(series["count"]):
        if number not in pieces:
            return None
        start, text = pieces[number]
        if start == 0:
            payloads.append([])
        payloads[-1].append(text)
    return [_join(texts) for texts in payloads]
