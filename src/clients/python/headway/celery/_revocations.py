# SPDX-License-Identifier: LGPL-2.1-or-later
"""Stores revocations on a bus of their own, and checks delayed tasks against them.

A delayed task reaches a worker only when it is due. By then, the workers may have restarted or
forgotten the revocation. Each revocation is an event on the topic task.ID or stamp.HEADER.VALUE.
"""
from __future__ import annotations

import contextlib
import time
from typing import Any, Iterable

from .._protocol import is_temporary
from .._types import Error, Json, warn_once
from ._buses import Buses, in_batches
from ._delays import find_header
from ._health import warn_of_local_bus
from ._names import to_segment

SENT_AT = "headway_sent_at"  # a property of a delayed task, in seconds since 1970
# A revocation also applies to tasks that are sent up to this many seconds after it, as it does in
# Celery's workers.
MEMORY = 3 * 3600
EVENTS_MAX = 1000  # in one publish
REFUSAL_PAUSE = 60  # seconds

_refused_until: dict[Buses, float] = {}


def _to_list(value: Any) -> list[Any]:
    return (
        list(value) if isinstance(value, (list, tuple, set)) else [] if value is None else [value]
    )


def _to_topics(task_ids: Any, stamps: Iterable[tuple[Any, Any]]) -> list[str]:
    return [
        *(f"task.{to_segment(str(task_id))}" for task_id in _to_list(task_ids)),
        *(
            f"stamp.{to_segment(str(name))}.{to_segment(str(value))}"
            for name, values in stamps
            for value in _to_list(values)
        ),
    ]


def _may_have_other_machines(buses: Buses) -> bool:
    is_in_cluster = buses.is_in_cluster(buses.revoked)
    return buses.has_cluster() if is_in_cluster is None else is_in_cluster


def _ensure_bus(buses: Buses) -> bool:
    """Creates or joins the revocation bus if need be, and returns whether it can be used."""
    bus = buses.ensure_optional(buses.revoked)
    # This check only leads to a warning, so its failure must not keep a revocation from being
    # stored.
    with contextlib.suppress(Error):
        if bus is not None and bus["storage"] != "cluster" and _may_have_other_machines(buses):
            warn_of_local_bus(buses, buses.revoked)
    return bus is not None


def record(buses: Buses, method: object, arguments: Json) -> bool:
    """Stores a control command if it is a revocation, and returns whether it was stored."""
    if method in ("revoke", "terminate"):
        topics = _to_topics(arguments.get("task_id"), ())
    elif method == "revoke_by_stamped_headers":
        headers = arguments.get("headers") or {}
        topics = _to_topics(
            None,
            headers.items()
            if isinstance(headers, dict)
            else (text.partition("=")[::2] for text in headers),
        )
    else:
        return False
    if topics and _ensure_bus(buses):
        with buses.using_optional(buses.revoked):
            for first in range(0, len(topics), EVENTS_MAX):
                buses.publish_all(
                    buses.revoked, [(topic, None) for topic in topics[first : first + EVENTS_MAX]]
                )
            return True
    return False


def is_revoked(buses: Buses, data: Json) -> bool:
    """Returns whether a stored revocation applies to the task in `data`.

    A temporary error is raised. After a permanent one, the task counts as not revoked.
    """
    if time.monotonic() < _refused_until.get(buses, 0):
        return False
    stamps, properties = find_header(data, "stamps"), data.get("properties")
    sent_at = properties.get(SENT_AT) if isinstance(properties, dict) else None
    since_ms = (sent_at - MEMORY) * 1000 if isinstance(sent_at, (int, float)) else 0
    try:
        # A machine that has not joined the bus answers as if nothing had ever been revoked.
        if buses.is_in_cluster(buses.revoked):
            _ensure_bus(buses)
        pages = (
            buses.read_page(buses.revoked, topic=topics, last=1)
            for topics in in_batches(
                _to_topics(
                    find_header(data, "id"), stamps.items() if isinstance(stamps, dict) else ()
                )
            )
        )
        return any(
            event["_meta"]["serverTimestamp"] >= since_ms
            for page in pages
            if page
            for event in page["events"]
        )
    except Error as error:
        if is_temporary(error):
            raise
        _refused_until[buses] = time.monotonic() + REFUSAL_PAUSE
        warn_once(
            "a delayed task that was revoked may run all the same, "
            f'because bus "{buses.revoked}" cannot be read: {error}'
        )
        return False
