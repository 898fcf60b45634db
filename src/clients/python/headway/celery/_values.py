# SPDX-License-Identifier: LGPL-2.1-or-later
"""What Celery's result serializer has produced, as the data of events.

JSON stays an object, and any other format becomes a base64 string. What is too large for that is
{"zlib": BASE64}. Celery's own lists of tasks can have any size, so they go into further events on
the topic piece.KEY.
"""
from __future__ import annotations

import base64
import json
import os
import zlib
from typing import Any, Callable

from .._types import Json
from ._buses import Buses
from ._messages import parse, to_base64, to_bytes

PIECE_BYTES_MAX = 512 << 10

Tally = Callable[[Any], None]  # is called with the data of each event that has been published


def to_data(payload: str | bytes, content_type: str) -> Any:
    parsed = parse(payload, content_type)
    return parsed if isinstance(parsed, dict) else to_base64(payload)


def to_compressed(payload: str | bytes) -> Json:
    return {"zlib": to_base64(zlib.compress(to_bytes(payload)))}


def to_payload(data: Any) -> str | bytes:
    if isinstance(data, str):
        return base64.b64decode(data)
    return (
        zlib.decompress(base64.b64decode(data["zlib"]))
        if "zlib" in data and "result" not in data
        else json.dumps(data)
    )


def write_pieces(buses: Buses, bus: str, payload: str | bytes, tally: Tally | None = None) -> Json:
    """Publishes `payload` in compressed pieces, and returns the reference for read_pieces()."""
    size = min(buses.find_size_limit() // 2, PIECE_BYTES_MAX)
    whole, topic = zlib.compress(to_bytes(payload)), f"piece.{os.urandom(16).hex()}"
    starts = range(0, len(whole), size)
    for start in starts:
        data = [start, to_base64(whole[start : start + size])]
        buses.publish(bus, topic, data)
        if tally is not None:
            tally(data)
    return {"topic": topic, "count": len(starts)}


def read_pieces(buses: Buses, bus: str, reference: Json) -> bytes | None:
    """Returns the payload from write_pieces(), or None if the bus has dropped a piece."""
    pieces = dict(
        event["data"]
        for page in buses.read_pages(bus, [reference["topic"]])
        for event in page["events"]
    )
    return (
        zlib.decompress(b"".join(map(base64.b64decode, pieces.values())))
        if len(pieces) == reference["count"]
        else None
    )
