# SPDX-License-Identifier: LGPL-2.1-or-later
"""Writes and reads the record of a chord, which tells when its callback can start.

A *member* is a task in the header of the chord, and a *part* is the event with a member's outcome.
The record consists of these events on the chord bus, which keeps events for as long as it has room:

    chord.ID.header    the ids of its tasks, nested like the argument of the callback
    chord.ID.added     a further id, from add_to_chord()
    chord.ID.part.ID   the outcome of a task
    chord.ID.claim     an unlock message asks to start the callback; the first claim wins
    chord.ID.done      the callback has been started, or has been failed

A worker that may not use the chord bus publishes no parts, and Celery itself skips them after some
failures. A result on the results bus therefore also ends a member, unless it is marked as
provisional.
"""
# mypy: disable-error-code="import"
from __future__ import annotations

import dataclasses
import json
from typing import Any, Iterable, Iterator

from celery import states
from celery.result import ResultSet

from .._types import Error, Json
from ._buses import Buses, in_batches
from ._names import to_segment
from ._states import refuse_result
from ._values import read_pieces, to_compressed, to_data, to_payload, write_pieces
from ._waking import WAKE_TOPIC, find_waker, to_key

INLINE_BYTES_MAX = 8 << 10  # a larger header is published in pieces
ENVELOPE_BYTES = 200  # the size of an event apart from its topic and its data

Shape = list[Any]  # the members of a chord: task ids, and a nested Shape for each group


def to_shape(results: Iterable[Any]) -> Shape:
    return [
        to_shape(result.results) if isinstance(result, ResultSet) else result.id
        for result in results
    ]


def flatten(shape: Shape) -> Iterator[Any]:
    for item in shape:
        yield from flatten(item) if isinstance(item, list) else [item]


def has_turned_over(bus: Json, event_id: int, share: float) -> bool:
    """Returns whether the event `event_id` is at risk of being dropped from `bus`.

    That is so if the bus is more than a quarter full, and more than `share` of its events are
    newer.
    """
    if bus.get("storeBytes", 0) <= bus.get("keepBytes", 0) // 4:
        return False
    return bool(bus["lastEventId"] - event_id > share * (bus["lastEventId"] - bus["firstEventId"]))


def find_members(signatures: Iterable[Any]) -> Iterator[Json]:
    """Yields the options of the tasks in `signatures` that belong to a chord, at any depth."""
    for signature in signatures:
        options, kind = signature.get("options", {}), signature.get("subtask_type")
        if all(map(options.get, ("chord", "group_id", "task_id"))):
            yield options
        if kind in ("chain", "group", "chord"):
            inner = signature["kwargs"].get("body" if kind == "chord" else "tasks") or []
            yield from find_members([inner] if isinstance(inner, dict) else inner)


def _ignores_arguments(callback: Any) -> bool:
    """Returns whether `callback` is immutable. For a chain, its first task decides."""
    while (
        isinstance(callback, dict)
        and callback.get("subtask_type") == "chain"
        and callback["kwargs"].get("tasks")
    ):
        callback = callback["kwargs"]["tasks"][0]
    return (
        isinstance(callback, dict)
        and not callback.get("subtask_type")
        and bool(callback.get("immutable"))
    )


@dataclasses.dataclass
class Record:
    """What has been read of a chord."""

    position: str  # the position on the chord bus at which reading continues
    header: Shape | None = None
    # When the chord began. An earlier result belongs to another task with the same id.
    began_ms: int = 0
    added: dict[str, None] = dataclasses.field(default_factory=dict)
    parts: dict[str, Any] = dataclasses.field(default_factory=dict)  # the data by topic
    # The stored results of the tasks that have published no part, by task id.
    results: dict[Any, Json] = dataclasses.field(default_factory=dict)
    claims: list[str] = dataclasses.field(default_factory=list)
    is_done: bool = False
    is_damaged: bool = False  # whether headwayd has skipped damaged events of the bus

    def get_shape(self) -> Shape:
        return [*(self.header or ()), *self.added]

    def count_bytes(self) -> int:
        return len(json.dumps([self.get_shape(), self.parts])) + ENVELOPE_BYTES * len(self.parts)


class Chord:
    def __init__(self, backend: Any, group_id: object) -> None:
        self.backend = backend
        self.buses: Buses = backend.buses
        self.bus = self.buses.chords
        self.prefix = f"chord.{to_segment(str(group_id))}"

    def _to_topic(self, task_id: object) -> str:
        return f"{self.prefix}.part.{to_segment(str(task_id))}"

    def to_key(self, task_id: object) -> str:
        return to_key(self._to_topic(task_id))

    def write(self, kind: str, data: Any) -> None:
        self.buses.publish(self.bus, f"{self.prefix}.{kind}", data)

    def write_header(self, shape: Shape, began_ms: int | None) -> None:
        """Publishes the ids of the members of the chord.

        `began_ms` is the time when the chord began: None if none of its tasks has been sent yet,
        and 0 if the time is unknown.
        """
        text = json.dumps(shape, default=str)
        content = (
            {"pieces": write_pieces(self.buses, self.bus, text)}
            if len(text) > INLINE_BYTES_MAX
            else {"ids": json.loads(text)}
        )
        self.write("header", {"beganMs": began_ms, **content})

    def write_copy(self, record: Record) -> None:
        assert record.header is not None
        self.write_header(record.header, record.began_ms)
        if events := [
            *((f"{self.prefix}.added", task_id) for task_id in record.added),
            *record.parts.items(),
        ]:
            self.buses.publish_all(self.bus, events)

    def _publish_part(self, task_id: object, data: Any) -> None:
        topic, waker = self._to_topic(task_id), find_waker(self.backend.app)
        self.buses.publish(self.bus, topic, data, None if waker is None else waker.name)
        if waker is not None and not waker.wake(to_key(topic)):
            self.buses.publish(self.bus, WAKE_TOPIC, to_key(topic))

    def write_part(self, request: Any, state: str, result: Any) -> None:
        """Publishes the outcome of one member, and wakes the chord if it waits for this member.

        Raises ResultTooLarge if a result does not fit into an event. Celery then fails the task,
        and reports that failure as the outcome.
        """
        backend = self.backend
        part: Json = {"status": state, "result": None}
        if state != states.SUCCESS or not _ignores_arguments(request.chord):
            part["result"] = backend.encode_result(result, state)
        if backend.app.conf.task_inherit_parent_priority:
            part["priority"] = (getattr(request, "delivery_info", None) or {}).get("priority")
        payload = backend.encode(part)
        for is_compressed in False, True:
            data = (
                to_compressed(payload) if is_compressed else to_data(payload, backend.content_type)
            )
            try:
                return self._publish_part(request.id, data)
            except Error as error:
                if error.status != 413:
                    raise
                refusal = refuse_result(self.buses, data, error)
        if state == states.SUCCESS or isinstance(result, type(refusal)):
            raise refusal
        self.write_part(request, state, refusal)

    def _apply(self, record: Record, event: Json) -> None:
        kind, data = event["topic"][len(self.prefix) + 1 :], event["data"]
        if kind == "header":
            text = (
                json.dumps(data["ids"])
                if "ids" in data
                else read_pieces(self.buses, self.bus, data["pieces"])
            )
            record.header = None if text is None else json.loads(text)
            record.began_ms = (
                event["_meta"]["serverTimestamp"] if data["beganMs"] is None else data["beganMs"]
            )
        elif kind == "added":
            record.added[data] = None
        elif kind == "claim":
            record.claims.append(data)
        elif kind == "done":
            record.is_done = True
        elif (
            event["topic"] not in record.parts
            or self._decode(record.parts[event["topic"]])["status"] != states.SUCCESS
        ):
            # A member can run more than once. Its later part counts, unless one was a SUCCESS.
            record.parts[event["topic"]] = data

    def read(self, record: Record) -> None:
        """Adds the events after the position of `record`."""
        for page in self.buses.read_pages(self.bus, [f"{self.prefix}.*"], record.position):
            record.position = page["next"]
            record.is_damaged |= any(gap["reason"] == "damaged" for gap in page["gaps"])
            for event in page["events"]:
                self._apply(record, event)

    def find_result(self, task_id: object, began_ms: int) -> Json | None:
        topic = self.backend.get_key_for_task(task_id)
        meta: Json | None = self.backend.states.find_outcome(topic, began_ms)
        return meta

    def find_missing(self, record: Record) -> list[Any]:
        """Reads the rest of the chord, and returns the ids of the tasks that may not have ended.

        Stored results are checked backward from the last member, and only up to the first one
        without a result, so only the last id is known to be unfinished. A task can add members to
        the chord until its result is stored, so the record is read again before the chord counts as
        complete.
        """
        while True:
            self.read(record)
            missing = [
                task_id
                for task_id in flatten(record.get_shape())
                if task_id not in record.results and self._to_topic(task_id) not in record.parts
            ]
            if not missing or record.is_done:
                return missing
            while missing and (meta := self.find_result(missing[-1], record.began_ms)) is not None:
                record.results[missing.pop()] = meta
            if missing:
                return missing

    def drop_ended(self, task_ids: list[Any], position: str, began_ms: int) -> list[Any]:
        """Returns those of `task_ids` that may not have ended.

        Unlike find_missing(), this has a cost that does not depend on the size of the chord.
        """
        ended = {
            event["topic"]
            for topics in in_batches(map(self._to_topic, task_ids))
            for page in self.buses.read_pages(self.bus, topics, position)
            for event in page["events"]
        }
        missing = [task_id for task_id in task_ids if self._to_topic(task_id) not in ended]
        while missing and self.find_result(missing[-1], began_ms) is not None:
            missing.pop()
        return missing

    def _decode(self, data: Any) -> Json:
        meta: Json = self.backend.decode_result(to_payload(data))
        return meta

    def find_priority(self, record: Record) -> Any:
        """Returns the priority of the last member to end that has recorded one, or None."""
        parts = (self.backend.decode(to_payload(data)) for data in reversed(record.parts.values()))
        return next((part["priority"] for part in parts if "priority" in part), None)

    def get_outcome(self, record: Record, task_id: object) -> Json:
        return record.results.get(task_id) or self._decode(record.parts[self._to_topic(task_id)])
