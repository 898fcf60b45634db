# SPDX-License-Identifier: LGPL-2.1-or-later
"""Empties a queue, and warns of the deleted tasks that a purge on Redis would have left."""
from __future__ import annotations

from .. import _calls
from .._types import log
from ._buses import Buses
from ._names import UNLOCK_TASK, to_group, to_held_patterns, to_held_topic, to_task_pattern


def purge(buses: Buses, queue: str) -> int:
    """Cancels the waiting and the delayed tasks of `queue`, and returns their number."""

    def cancel(topics: list[str] | None) -> int:
        states = ["waiting", "retrying"]
        return buses.call(
            _calls.cancel_jobs(buses.tasks, group=to_group(queue), states=states, topics=topics)
        )

    prefix = to_task_pattern(queue).removesuffix("*")
    unlock_topic = prefix + UNLOCK_TASK
    n_chords = cancel([unlock_topic, to_held_topic(unlock_topic)])
    n_delayed = cancel(to_held_patterns(queue))
    n_waiting = cancel(None)
    for item in buses.call(_calls.list_scheduled(buses.tasks)):
        topic, key = item["event"].get("topic", ""), item.get("key")
        if (
            key
            and topic.startswith(prefix)
            and buses.call(_calls.cancel_scheduled(buses.tasks, key))
        ):
            if topic == unlock_topic:
                n_chords += 1
            else:
                n_delayed += 1
    if n_delayed:
        log.warning('the purge of queue "%s" has also deleted %d delayed tasks', queue, n_delayed)
    if n_chords:
        log.warning(
            'the purge of queue "%s" has also ended %d chords; their callbacks will not run',
            queue,
            n_chords,
        )
    return n_chords + n_delayed + n_waiting
