# SPDX-License-Identifier: LGPL-2.1-or-later
"""Converts between a message of kombu and the data of an event.

The name of the task and its arguments come first, because lists of jobs show the beginning of the
data:

    {"task": NAME, "args": […], "kwargs": {…}, "embed": {…},
     "contentType": …, "contentEncoding": …, "headers": {…}, "properties": {…}}

Any other JSON is in "body" instead, and any other format in "base64".

Workers send each other all revoked ids, which may be too many for one event. Such a broadcast is
sent in parts:

    {"part": [KEY, NUMBER, COUNT], "base64": …}
"""
# mypy: disable-error-code="import", allow-subclassing-any
from __future__ import annotations

import base64
import json
import zlib
from typing import Any, Callable

import kombu.message
import kombu.utils.json

from .._types import Json

DEPTH_MAX = 32  # deeper JSON is published as base64, to stay well within headwayd's limit
PART_BYTES, PARTS_MAX = 512 << 10, 32
ASSEMBLIES_MAX = 16  # the most incomplete messages that a consumer keeps
_TASK_BODY = "args", "kwargs", "embed"


def _refuse_constant(name: str) -> None:
    raise ValueError(f"{name} is not JSON")


_decoder = json.JSONDecoder(parse_constant=_refuse_constant)


class _Data(Json):
    # The JSON text of the members in _TASK_BODY, as kombu has encoded them, so that encode() does
    # not have to encode them again.
    arguments = ""


def _decode_task_body(payload: str, texts: list[str]) -> Any:
    """Decodes the JSON body of a message.

    If `payload` is a list of three items as kombu formats it, the JSON text of each item is also
    appended to `texts`.
    """
    values, end = [], 0
    for separator in "[", ", ", ", ":
        if (
            not payload.startswith(separator, end)
            or payload[(start := end + len(separator)) : start + 1] in " \t\r\n]"
        ):
            break
        value, end = _decoder.raw_decode(payload, start)
        values.append(value)
        texts.append(payload[start:end])
    if len(values) == len(_TASK_BODY) and payload[end:] == "]":
        return values
    texts.clear()
    return _decoder.decode(payload)


def _is_compact(payload: str) -> bool:
    """Returns whether kombu's JSON text is compact enough to be published unchanged.

    kombu escapes all but ASCII, and puts a blank after each comma. Where that takes much room,
    encoding again is worth its time.
    """
    return (
        "\\u" not in payload and payload.count(", ") + payload.count(": ") < 64 + len(payload) // 16
    )


def parse(
    payload: str | bytes, content_type: str | None, decode: Callable[[str], Any] = _decoder.decode
) -> Any:
    """Returns the decoded `payload`, or None unless it is JSON that headwayd accepts."""
    if content_type != "application/json" or not isinstance(payload, str):
        return None
    try:
        value = decode(payload)
        return (
            None
            if payload.count("[") + payload.count("{") > DEPTH_MAX and _is_deeper(value, DEPTH_MAX)
            else value
        )
    except (ValueError, RecursionError):
        return None


def _is_deeper(value: Any, depth: int) -> bool:
    members = (
        value.values() if isinstance(value, dict) else value if isinstance(value, list) else ()
    )
    return depth < 0 or any(
        _is_deeper(member, depth - 1) for member in members if isinstance(member, (dict, list))
    )


def to_bytes(payload: str | bytes) -> bytes:
    return payload.encode() if isinstance(payload, str) else payload


def to_base64(payload: str | bytes) -> str:
    return base64.b64encode(to_bytes(payload)).decode()


def to_data(
    body: str | bytes,
    content_type: str | None,
    content_encoding: str | None,
    headers: Json,
    properties: Json,
) -> Json:
    task, texts = headers.get("task"), list[str]()
    value = parse(body, content_type, lambda payload: _decode_task_body(payload, texts))
    if task is not None and isinstance(value, list) and len(value) == len(_TASK_BODY):
        content = dict(zip(_TASK_BODY, value))
    else:
        content = {"base64": to_base64(body)} if value is None else {"body": value}
    data = _Data(
        {} if task is None else {"task": task},
        **content,
        contentType=content_type,
        contentEncoding=content_encoding,
        headers=headers,
        properties=properties,
    )
    if texts and "args" in data and isinstance(task, str) and _is_compact(str(body)):
        data.arguments = ",".join(f'"{name}":{text}' for name, text in zip(_TASK_BODY, texts))
    return data


def _to_body(data: Json) -> bytes:
    if "base64" in data:
        return base64.b64decode(data["base64"], validate=True)
    return json.dumps(
        data["body"] if "body" in data else [data[name] for name in _TASK_BODY]
    ).encode()


def compress(data: Json) -> Json:
    """Returns the message with a compressed body.

    The format is that of Celery's option compression="zlib", so that every worker can read it.
    """
    if "headers" not in data or data["headers"].get("compression"):
        return data
    rest = {
        name: value for name, value in data.items() if name not in ("body", "base64", *_TASK_BODY)
    }
    return {
        **rest,
        "base64": to_base64(zlib.compress(_to_body(data))),
        "headers": {**data["headers"], "compression": "application/x-gzip"},
    }


def encode(envelope: Json) -> bytes:
    """Encodes an event as JSON.

    This uses kombu's encoder, because headers can have the types that it adds, such as datetime.
    """
    if arguments := getattr(envelope.get("data"), "arguments", ""):
        envelope = {**envelope, "data": {**envelope["data"], **dict.fromkeys(_TASK_BODY, 0)}}
    text: str = kombu.utils.json.dumps(envelope, ensure_ascii=False, separators=(",", ":"))
    if arguments:
        # The first match is the placeholder, because only the topic and the name of the task
        # precede it, and any quote within a string is escaped.
        text = text.replace('"args":0,"kwargs":0,"embed":0', arguments, 1)
    return text.encode(errors="backslashreplace")


def is_task(data: Json) -> bool:
    """Returns whether a message is a task.

    With task_protocol=1, the name of the task is only in the body, so the properties decide.
    """
    return "task" in data or {"correlation_id", "reply_to"} <= data["properties"].keys()


def split(data: Json, key: str) -> list[Json]:
    whole = encode(data)
    starts = range(0, len(whole), PART_BYTES)
    if is_task(data) or not 1 < len(starts) <= PARTS_MAX:
        return [data]
    return [
        {"part": [key, number, len(starts)], "base64": to_base64(whole[start : start + PART_BYTES])}
        for number, start in enumerate(starts)
    ]


class Assembler:
    def __init__(self) -> None:
        self.parts: dict[str, list[bytes]] = {}

    def add(self, data: Any) -> Any:
        """Takes a message or a part of one. Returns the message once it is whole, or else None."""
        if not isinstance(data, dict) or "part" not in data:
            return data
        try:
            key, number, count = data["part"]
            parts = [*self.parts.pop(key, ()), base64.b64decode(data["base64"])]
            if len(parts) == count:
                return json.loads(b"".join(parts))
        except (LookupError, TypeError, ValueError, RecursionError):
            return None
        if number == len(parts) - 1 and len(parts) < PARTS_MAX:
            self.parts = dict([*self.parts.items(), (key, parts)][-ASSEMBLIES_MAX:])
        return None


class Message(kombu.message.Message):
    """A received message, which keeps any error from decoding it in `failure`.

    Celery acknowledges a message that it cannot decode, but the job must not count as done.
    """

    failure: Exception | None = None

    def __init__(self, data: Any, channel: object, tag: object, is_redelivered: bool) -> None:
        """Raises ValueError if `data` is not a message."""
        try:
            body = _to_body(data)
            headers, properties = kombu.utils.json.loads(
                json.dumps([{**data["headers"]}, {**data["properties"]}])
            )
            super().__init__(
                body,
                tag,
                data["contentType"],
                data["contentEncoding"],
                {**properties["delivery_info"], "redelivered": is_redelivered},
                properties,
                headers,
                channel=channel,
            )
        except Exception as error:  # the hooks of kombu for its types can raise anything
            cause = f"it has no member {error}" if isinstance(error, KeyError) else repr(error)
            cause = cause if isinstance(data, dict) else "it is no object"
            raise ValueError(f"the event is not a Celery message: {cause}") from None
        if self.errors:
            self.failure = self.errors[0][1]

    def decode(self) -> Any:
        try:
            return super().decode()
        except Exception as error:
            self.failure = error
            raise
