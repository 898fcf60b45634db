# SPDX-License-Identifier: LGPL-2.1-or-later
"""Maps Celery's names, which can be any text, to valid topics and group names.

Different names never get the same topic segment or group.
"""
from __future__ import annotations

import functools
import hashlib
import re

UNLOCK_TASK = "celery.chord_unlock"
# A lane name with more dot-separated words than this becomes a single segment, because a topic can
# have only 20 segments.
LANE_WORDS_MAX = 16
# The topic of a broadcast has only this many words of the routing key, so that it fits 256 bytes.
KEY_WORDS_MAX = 4

_UNSAFE = re.compile(r"[^\w@:=+,/-]")


def _to_bytes(text: str) -> bytes:
    return text.encode(errors="surrogatepass")


def _escape(match: re.Match[str]) -> str:
    return "".join(f"%{byte:02X}" for byte in _to_bytes(match[0]))


def _hash(text: str) -> str:
    return "~" + hashlib.sha256(_to_bytes(text)).hexdigest()[:32]


def to_segment(text: str, max_bytes: int = 96) -> str:
    """Returns `text` as one topic segment, percent-encoding the characters that are not allowed.

    If the encoded text is longer than `max_bytes`, its end is replaced by a hash of 33 bytes. The
    empty text becomes "%".
    """
    escaped = _UNSAFE.sub(_escape, text) or "%"
    # A topic cannot begin with the segment "headway".
    escaped = "%68eadway" if escaped == "headway" else escaped
    return (
        escaped
        if len(escaped.encode()) <= max_bytes
        else escaped.encode()[: max_bytes - 33].decode(errors="ignore") + _hash(text)
    )


def to_group(queue: str) -> str:
    if re.fullmatch(r"[A-Za-z0-9_][A-Za-z0-9._-]{0,63}", queue):
        return queue
    return re.sub(r"[^A-Za-z0-9_]", "_", queue)[:31] + _hash(queue)


def to_task_pattern(queue: str) -> str:
    return f"{to_segment(queue)}.*"


@functools.lru_cache(maxsize=1024)
def to_task_topic(queue: str, key: str) -> str:
    """Returns the topic for the tasks of `queue` in the lane `key`.

    `key` is usually the tenant of the task, which is a header, or else the name of the task. The
    dots of a key such as "shop.tasks.send" stay, so that patterns can select a module.
    """
    is_short = len(key) <= 150 and key.count(".") < LANE_WORDS_MAX
    is_dotted = is_short and re.fullmatch(r"[\w-]+(\.[\w-]+)+", key, re.ASCII)
    return f"{to_segment(queue)}.{key if is_dotted else to_segment(key, 150)}"


def to_held_topic(topic: str) -> str:
    """Returns the topic for delayed tasks that wait as postponed jobs (see _delays.py).

    These tasks get a lane of their own, so that they use neither the turns of the lane `topic` nor
    its part of the queue, which are needed for tasks that are due.
    """
    return f"{topic}.%held"


def to_held_patterns(queue: str) -> list[str]:
    """Returns patterns for all held topics of `queue`.

    Each number of segments needs its own pattern, because an inner "*" matches only one segment.
    """
    counts = range(1, LANE_WORDS_MAX + 1)
    return [to_held_topic(to_segment(queue) + ".*" * count) for count in counts]


def to_due_topic(topic: str) -> str:
    """Returns the topic for scheduled tasks that have the option `expires`.

    They get a lane of their own, because they could expire while waiting in the lane `topic`.
    """
    return f"{topic}.%due"


def to_broadcast_topic(exchange: str, key: str) -> str:
    return ".".join(
        [
            to_segment(exchange, 64),
            *(to_segment(word, 44) for word in key.split(".")[:KEY_WORDS_MAX]),
        ]
    )


def to_broadcast_pattern(exchange: str, kind: str, binding: str) -> str:
    """Returns a topic pattern that covers at least the routing keys that is_routed() accepts."""
    words = binding.split(".")
    wildcards = (
        [0]
        if kind == "fanout"
        else [index for index, word in enumerate(words) if kind == "topic" and word in ("*", "#")]
    )
    if not wildcards:
        return to_broadcast_topic(exchange, binding)
    # In AMQP, "#" also matches no word at all, whereas the final "*" of a pattern needs a segment.
    # Before a final "#", the pattern therefore has one fixed word less.
    n_fixed = min(wildcards[0] - (set(words[wildcards[0] :]) == {"#"}), KEY_WORDS_MAX - 1)
    if n_fixed > 0:
        return f'{to_broadcast_topic(exchange, ".".join(words[:n_fixed]))}.*'
    return f"{to_segment(exchange, 64)}.*"


def is_routed(kind: str, binding: str, key: str) -> bool:
    """Whether an exchange of that kind passes `key` on to a queue with this binding, as in AMQP."""
    if kind != "topic":
        return kind == "fanout" or binding == key
    wildcards = {"*": r"\.[^.]*", "#": r"(\..*)?"}
    return (
        re.fullmatch(
            "".join(wildcards.get(word, re.escape(f".{word}")) for word in binding.split(".")),
            f".{key}",
            re.DOTALL,
        )
        is not None
    )
