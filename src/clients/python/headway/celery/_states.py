# SPDX-License-Identifier: LGPL-2.1-or-later
"""Stores and reads the states of tasks on the results bus.

Each state of a task is an event on the topic task.ID, and the last event counts. forget() publishes
an event whose data is null.
"""
# mypy: disable-error-code="import", allow-subclassing-any
from __future__ import annotations

import functools
import math
import time
from typing import Any, Callable, Collection, Iterator

import kombu.serialization
from celery import exceptions
from celery.states import READY_STATES, RETRY, SUCCESS
from kombu.exceptions import DecodeError, EncodeError

from .. import _calls
from .._protocol import Backoff, bus_path, fetch, is_temporary, with_query
from .._types import ANSWER_MAX, Error, Json, encode, log, warn_once
from ._buses import RETRY_FOR, Buses, in_batches
from ._health import describe_loss
from ._messages import to_bytes
from ._values import (
    Tally,
    read_pieces,
    read_series,
    to_compressed,
    to_data,
    to_payload,
    write_pieces,
)

# The members that Celery itself adds to a state. They go into pieces if the state is too large.
BOOKKEEPING = "children", "args", "kwargs"
# The following members are added inside the serialized state instead of beside it in the event,
# because the data of an event can be a plain string in a format other than JSON.
PROVISIONAL = "headway_provisional"  # marks a final state that does not prove the end of its task
INNER_PIECES = "headway_pieces"  # the reference to the pieces of a state that is not JSON
LATER_CHILDREN = "headway_children"  # the children gained since the pieces were written
SENT_AFTER = "headway_sent_after"  # in a RETRY: the last event id before the next attempt was sent
# The most provisional states that find_outcome() skips. After a revocation, each worker stores one.
PROVISIONAL_MAX = 256
LATE_RETRIES_MAX = 8  # the most RETRY states that can follow an outcome and be skipped
# After this many seconds, a Watch checks whether the bus may have dropped its results.
SILENCE = 10

PageReader = Callable[[Json], Json]


class ResultTooLarge(EncodeError):
    """A result does not fit into an event.

    This is an EncodeError, so that Celery fails the task.
    """


def refuse_result(buses: Buses, data: Any, error: Error) -> ResultTooLarge:
    return ResultTooLarge(buses.explain_size("result", len(encode(data)), error))


class States:
    """Reads and writes the states that `backend` has serialized."""

    def __init__(self, backend: Any, buses: Buses) -> None:
        self.backend, self.buses, self.bus = backend, buses, buses.results
        # Whether the last read found the bus. Celery reads a state before it stores one, so
        # publish() seldom has to check.
        self.has_bus = False

    def create_bus(self) -> None:
        self.buses.create_results(math.ceil(self.backend.expires or 0), RETRY_FOR)

    def find_event(self, topic: str) -> Json | None:
        page = self.buses.read_page(self.bus, RETRY_FOR, topic=topic, last=1)
        self.has_bus = page is not None
        return (
            page["events"][-1]
            if page and page["events"] and page["events"][-1]["data"] is not None
            else None
        )

    def _decode_if(self, event: Json, statuses: Collection[str]) -> Json | None:
        """Returns the state in `event`, without its pieces, if it has one of `statuses`."""
        if (data := event["data"]) is None:
            return None
        # These checks save a second decoding of most results.
        names_status = isinstance(data, dict) and "status" in data
        if names_status and str(data["status"]) not in statuses:
            return None
        payload = to_payload(data)
        if not names_status and not any(name.encode() in to_bytes(payload) for name in statuses):
            return None
        try:
            meta: Json = self.backend.decode(payload)
        except DecodeError:  # an earlier state may have a class that only workers know
            return None
        return meta if meta.get("status") in statuses else None

    def _read_back(
        self, topic: str, before: int | None, count: int, read: PageReader | None = None
    ) -> Iterator[Json]:
        """Yields up to `count` events of `topic` before the id `before`, the newest first.

        It asks for one event at a time, because a page that reaches its size limit lacks the newest
        events.
        """
        for _ in range(count):
            query = {"topic": topic, "before": before, "last": 1}
            page = read(query) if read else self.buses.read_page(self.bus, RETRY_FOR, **query)
            if page is None or not page["events"]:
                return
            yield page["events"][-1]
            before = page["events"][-1]["id"]

    def find_last_id(self) -> int:
        bus = self.buses.find(bus_path(self.bus))
        return 0 if bus is None else int(bus["lastEventId"])

    def skip_late_retry(self, event: Json, read: PageReader | None = None) -> Json:
        """Returns `event`, or the outcome of a later attempt if `event` is a RETRY that hides one.

        Celery sends a retry before it stores the state RETRY, so the next attempt can store its
        outcome first. An earlier SUCCESS always wins, because Celery never means to replace one. An
        earlier failure may belong to a previous call with the same id, so it wins only if it was
        stored after the retry was sent.
        """
        if not event["topic"].startswith("task.") or not (retry := self._decode_if(event, [RETRY])):
            return event
        for earlier in self._read_back(event["topic"], event["id"], LATE_RETRIES_MAX, read):
            if (meta := self._decode_if(earlier, [RETRY, *READY_STATES])) is None:
                break
            is_newer = earlier["id"] > retry.get(SENT_AFTER, math.inf)
            if meta["status"] != RETRY:
                is_outcome = is_newer and PROVISIONAL not in meta
                return earlier if is_outcome or meta["status"] == SUCCESS else event
            if SENT_AFTER in retry and not is_newer:
                break
        return event

    def to_payload(self, data: Any) -> str | bytes | None:
        """Returns the serialized state in the data of an event, joined with its pieces.

        If the bus has dropped a piece, a final state gives None, since it is about to be dropped
        too. Any other state can be much younger than its pieces, and is returned without them.
        """
        if not isinstance(data, dict) or "pieces" not in data:
            return to_payload(data)
        rest = to_payload({name: value for name, value in data.items() if name != "pieces"})
        if (pieces := read_pieces(self.buses, self.bus, data["pieces"])) is None:
            return None if data.get("status", SUCCESS) in READY_STATES else rest
        payload: str | bytes = self.backend.encode(
            {**self.backend.decode(rest), **self.backend.decode(pieces)}
        )
        return payload

    def read_inner_pieces(self, reference: Json) -> Json:
        pieces = read_pieces(self.buses, self.bus, reference)
        return {} if pieces is None else dict(self.backend.decode(pieces))

    def join_children(self, first: list[Any], later: Json) -> list[Any]:
        """Returns all children of a state, or none if the bus has dropped some of them."""
        if not first:
            return []
        payloads = read_series(self.buses, self.bus, later["series"]) if later["series"] else []
        if payloads is None:
            return []
        middle = [child for payload in payloads for child in self.backend.decode(payload)]
        return [*first, *middle, *later["last"]]

    def load(self, payload: str | bytes) -> Json:
        """Decodes what this process has serialized, even if it does not accept that format."""
        kind, encoding = self.backend.content_type, self.backend.content_encoding
        meta: Json = kombu.serialization.loads(payload, kind, encoding, accept={kind})
        return meta

    def find_outcome(self, topic: str, since_ms: int) -> Json | None:
        """Returns the state with which a task has ended at or after `since_ms`, or None.

        Provisional states are skipped. They do not end a task, but may follow the state that did.
        """
        for event in map(self.skip_late_retry, self._read_back(topic, None, PROVISIONAL_MAX)):
            if event["data"] is None or event["_meta"]["serverTimestamp"] < since_ms:
                return None
            meta = self.backend.decode(to_payload(event["data"]))
            if meta["status"] not in READY_STATES:
                return None
            if PROVISIONAL not in meta:
                return dict(self.backend.meta_from_decoded(meta))
        return None

    def publish(self, topic: str, data: Any) -> None:
        """Publishes an event on the results bus.

        A missing bus is created first, because a publish would create it only in memory.
        """
        has_bus, self.has_bus = self.has_bus, False
        if not has_bus and self.buses.find(bus_path(self.bus), RETRY_FOR) is None:
            self.create_bus()
        self.buses.publish(self.bus, topic, data)

    def _shrink(self, topic: str, payload: str | bytes, tally: Tally | None) -> Iterator[Any]:
        """Yields ever smaller forms of a state, as the data of an event.

        The compressed form comes last, because it is the slowest to write and to read.
        """
        backend, extra = self.backend, {}
        yield to_data(payload, backend.content_type)
        meta = self.load(payload)
        if bulk := {
            name: meta[name]
            for name in (["result"] if topic.startswith("group.") else BOOKKEEPING)
            if meta.get(name)
        }:
            extra = {"pieces": write_pieces(self.buses, self.bus, backend.encode(bulk), tally)}
            payload = backend.encode({**meta, **dict.fromkeys(bulk, [])})
            if isinstance(data := to_data(payload, backend.content_type), dict):
                yield {**data, **extra}
        if len(to_bytes(payload)) > ANSWER_MAX:  # a reader would refuse to decompress it
            return
        yield {
            **{name: meta[name] for name in ("status", "task_id") if name in meta},
            **to_compressed(payload),
            **extra,
        }

    def write(self, topic: str, payload: str | bytes, tally: Tally | None = None) -> None:
        for data in self._shrink(topic, payload, tally):
            try:
                self.publish(topic, data)
                if tally is not None:
                    tally(data)
                return
            except Error as error:
                if error.status != 413:
                    raise
                refusal = error
        raise refuse_result(self.buses, data, refusal)


class Watch:
    """Follows the states of some tasks, also through restarts of headwayd.

    The caller removes a topic from `topics` when it needs no more of its states.
    """

    def __init__(
        self, states: States, topics: set[str], timeout: float | None, period: float
    ) -> None:
        self.states, self.buses, self.topics, self.period = states, states.buses, topics, period
        self.deadline = time.monotonic() + (timeout or math.inf)
        self.checks_at = time.monotonic() + SILENCE
        self.backoff = Backoff()

    def _try(self, path: str, parameters: Json, wait: float = 0) -> Json | None:
        """Sends a GET request to the bus. After a temporary error, pauses and returns None."""
        try:
            answer: Json = self.buses.call(
                fetch(
                    "GET",
                    with_query(bus_path(self.states.bus) + path, parameters),
                    timeout=wait + _calls.WAIT_SLACK,
                    is_long_poll=True,
                )
            )
        except Error as error:
            if (
                error.code == "session_not_found"
                and self.backoff.delay == 0
                and self._try_to_create_bus()
            ):
                return self._try(path, parameters, wait)
            if not is_temporary(error) and error.code not in ("session_not_found", "closed"):
                raise
            if self.backoff.delay == 0 and is_temporary(error):
                log.warning("%s; trying again", error)
            time.sleep(min(self.backoff.next(error), self._count_seconds_left()))
            return None
        self.backoff = Backoff()
        return answer

    def _try_to_create_bus(self) -> bool:
        """Creates the results bus, or returns False to leave that to the first worker."""
        self.backoff.next()  # counts as a failure, so that _try() does not call this again
        try:
            self.states.create_bus()
        except Error:
            return False
        return True

    def _count_seconds_left(self) -> float:
        return min(
            max(self.deadline - time.monotonic(), 0),
            self.period,
            SILENCE if self.checks_at < math.inf else _calls.WAIT_MAX,
        )

    def _check_time(self) -> None:
        if time.monotonic() >= min(self.checks_at, self.deadline):
            self.checks_at = math.inf
            if self.backoff.delay == 0 and (bus := self._try("", {})) and bus.get("droppedEarly"):
                warn_once(
                    f"a result that does not come may be lost: {describe_loss(self.buses, bus)}"
                )
        if time.monotonic() >= self.deadline:
            raise exceptions.TimeoutError("The operation timed out.")

    def _insist(self, path: str, parameters: Json) -> Json:
        while (answer := self._try(path, parameters)) is None:
            self._check_time()
        return answer

    def _read_current(self, before: int) -> Iterator[Json]:
        for topics in in_batches(list(self.topics)):
            latest: dict[str, Json] = {}
            page: Json = {"more": True, "next": None}
            while page["more"]:
                page = self._insist(
                    "/log", {"topic": topics, "after": page["next"], "before": before}
                )
                latest.update((event["topic"], event) for event in page["events"])
            yield from latest.values()

    def _read(self) -> Iterator[Json | None]:
        start: Json = {"last": 1}
        if len(self.topics) > 1:
            bus = self._insist("", {})
            start = {"after": _calls.to_position(bus)}
            yield from self._read_current(bus["lastEventId"] + 1)
        while self.topics:
            patterns = next(in_batches(self.topics))
            wait = self._count_seconds_left()
            page = self._try(
                "/log",
                {
                    "topic": patterns if len(patterns) == len(self.topics) else "task.*",
                    **start,
                    "wait": f"{math.ceil(wait * 1000)}ms",
                },
                wait,
            )
            if page is not None:
                start = {"after": page["next"]}
                yield from page["events"]
            if self.topics:
                self._check_time()
                yield None

    def __iter__(self) -> Iterator[tuple[str, Json] | None]:
        """Yields the current state of each topic, and then every new state.

        Also yields None at least every `period` seconds.
        """
        for event in self._read():
            if event is None:
                yield None
            elif event["topic"] in self.topics and event["data"] is not None:
                event = self.states.skip_late_retry(event, functools.partial(self._insist, "/log"))
                if payload := self.states.to_payload(event["data"]):
                    yield event["topic"], self.states.backend.decode_result(payload)
