# SPDX-License-Identifier: LGPL-2.1-or-later
"""Keeps the states of an unfinished task from filling the results bus.

Redis overwrites a state, whereas here each state is a new event, and Celery repeats the arguments
and the children of a task in every state. Large members that stay the same are therefore stored
once in separate events, called pieces (see _values.py), to which later states refer. Children that
a task gains afterwards are appended to a series of pieces, a few at a time, and only the last few
are in the state itself.
"""
from __future__ import annotations

import dataclasses
import hashlib
import math
import threading
import time
from typing import Any

from .._protocol import bus_path
from .._types import Error, Json, encode, log
from ._buses import RETRY_FOR
from ._health import advise_resize, count_lifted_room, count_room
from ._messages import to_bytes
from ._states import BOOKKEEPING, INNER_PIECES, LATER_CHILDREN, States
from ._values import extend_series, to_data, write_pieces

BULK_BYTES_MIN = 4 << 10  # a smaller member stays in its state
# The most bytes of children in a state whose other children are stored in pieces.
LAST_CHILDREN_BYTES_MAX = 512
# The size of the bus is first looked up when a task has written this many bytes of states.
CHECK_BYTES = 16 << 10
# A task gets a warning if its states take more than 1/WARNING_SHARE of the bus.
WARNING_SHARE = 16


@dataclasses.dataclass(frozen=True)
class _Pieces:
    """The pieces that hold the large members of a task's states."""

    reference: Json
    names: frozenset[str]  # the members of the state that the pieces hold
    bus: Json  # the description of the bus just before the pieces were written
    written_at: float
    n_children: int  # in the pieces and the series together
    series: Json | None = None  # the reference to the series of later children

    def will_last(self, bus: Json) -> bool:
        """Returns whether `bus` will keep the pieces long enough for a new state to refer to them.

        This turns false well before the bus drops them.
        """
        own_id, first_id = self.bus["lastEventId"] + 1, bus["firstEventId"]
        if bus["epoch"] != self.bus["epoch"] or not first_id or first_id > own_id:
            return False
        if time.time() - self.written_at > (bus.get("keepSeconds") or math.inf) / 2:
            return False
        # Other buses may leave a lifted bus much less than its lifted size.
        is_filling = bus.get("storeBytes", math.inf) > count_room(bus) // 4
        return not is_filling or 2 * own_id >= first_id + bus["lastEventId"]


def _digest_children(children: list[Any]) -> bytes:
    """Hashes the list without the serializer, because pickle can encode equal lists differently."""
    return hashlib.sha256(ascii(children).encode()).digest()


class InterimStates:
    """Writes the states that are not final for one task."""

    def __init__(self, states: States, topic: str) -> None:
        self.states, self.backend, self.topic = states, states.backend, topic
        self.digests: dict[str, bytes] = {}  # the hashes of the large members of the previous state
        self.n_children = 0  # the number of children in the previous state
        self.pieces: _Pieces | None = None
        self.pieces_end = 0  # `n_bytes` just after the pieces were written
        self.lock = threading.RLock()  # the threads of a task can share a backend
        self.n_bytes = 0
        self.checks_at: float = CHECK_BYTES  # the `n_bytes` above which _check_share() runs

    def _tally(self, data: Any) -> None:
        self.n_bytes += len(encode(data))

    def _find_repeated(self, meta: Json) -> dict[str, int]:
        """Returns the size of each large member that the previous state had too.

        The list of children also counts as repeated if it has only grown at its end.
        """
        previous, self.digests, sizes = self.digests, {}, {}
        for name in filter(meta.get, BOOKKEEPING):
            if len(encoded := to_bytes(self.backend.encode([meta[name]]))) < BULK_BYTES_MIN:
                continue
            if name == "children":
                repeated = _digest_children(meta[name][: self.n_children])
                self.digests[name], self.n_children = _digest_children(meta[name]), len(meta[name])
            else:
                repeated = self.digests[name] = hashlib.sha256(encoded).digest()
            if repeated == previous.get(name):
                sizes[name] = len(encoded)
        return sizes

    def _is_worth_renewing(self, pieces: _Pieces, sizes: dict[str, int]) -> bool:
        """Returns whether to write the pieces again, including the members and children they lack.

        They are rewritten only when the states since the last time have taken as much room as the
        new pieces will, which keeps the total size linear. Rewriting also keeps the series short.
        """
        has_grown = pieces.series is not None or pieces.n_children < self.n_children
        is_partial = pieces.names != sizes.keys() or ("children" in sizes and has_grown)
        return is_partial and self.n_bytes - self.pieces_end >= sum(sizes.values())

    def _add_children(self, pieces: _Pieces, children: list[Any]) -> _Pieces:
        payload = self.backend.encode(children[pieces.n_children :])
        if len(payload) <= LAST_CHILDREN_BYTES_MAX:
            return pieces
        buses = self.states.buses
        series = extend_series(buses, buses.results, pieces.series, payload, self._tally)
        return dataclasses.replace(pieces, n_children=len(children), series=series)

    def _choose_pieces(self, old: _Pieces | None, meta: Json) -> _Pieces | None:
        buses, sizes = self.states.buses, self._find_repeated(meta)
        if not sizes or (bus := buses.find(bus_path(buses.results), RETRY_FOR)) is None:
            return None
        if old is not None and old.names <= sizes.keys() and old.will_last(bus):
            if not self._is_worth_renewing(old, sizes):
                return self._add_children(old, meta["children"]) if "children" in old.names else old
        bulk = self.backend.encode({name: meta[name] for name in sizes})
        reference = write_pieces(buses, buses.results, bulk, self._tally)
        self.pieces_end = self.n_bytes
        return _Pieces(reference, frozenset(sizes), bus, time.time(), self.n_children)

    def _write_without_bulk(self, topic: str, meta: Json) -> bool:
        """Publishes a state whose large members are in pieces.

        Returns False if the state has to be written in the ordinary way instead.
        """
        # The pieces are forgotten if an error follows, because it can leave half a payload in the
        # series.
        old, self.pieces = self.pieces, None
        pieces = self.pieces = self._choose_pieces(old, meta)
        if pieces is None:
            return False
        backend, reference = self.backend, pieces.reference
        rest = {**meta, **{name: {} if name == "kwargs" else [] for name in pieces.names}}
        last = meta["children"][pieces.n_children :] if "children" in pieces.names else []
        if pieces.series or last:
            rest[LATER_CHILDREN] = {"series": pieces.series, "last": last}
        if isinstance(data := to_data(backend.encode(rest), backend.content_type), dict):
            data["pieces"] = reference
        else:
            data = to_data(backend.encode({**rest, INNER_PIECES: reference}), backend.content_type)
        try:
            self.states.publish(topic, data)
        except Error as error:
            if error.status != 413:
                raise
            return False
        self._tally(data)
        return True

    def _check_share(self) -> None:
        buses = self.states.buses
        if (bus := buses.describe(buses.results, RETRY_FOR)) is None:
            return
        self.checks_at = count_lifted_room(bus) // WARNING_SHARE
        if self.n_bytes > self.checks_at:
            self.checks_at = math.inf
            log.warning(
                'the states of task %s take over a sixteenth of bus "%s", and can push out other '
                "results; call update_state() less often or with less data, or %s",
                self.topic.removeprefix("task."),
                buses.results,
                advise_resize(buses, bus, max(2 * count_room(bus) >> 20, 1)),
            )

    def write(self, topic: str, payload: str | bytes) -> None:
        is_small = len(payload) < BULK_BYTES_MIN
        with self.lock:
            if is_small or not self._write_without_bulk(topic, self.states.load(payload)):
                self.states.write(topic, payload, self._tally)
        if self.n_bytes > self.checks_at:
            self._check_share()
