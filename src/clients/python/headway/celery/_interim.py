# SPDX-License-Identifier: LGPL-2.1-or-later
"""Keeps the states of an unfinished task from filling the results bus.

Redis overwrites a state, whereas here each one takes new room, and Celery repeats the arguments and
the children of a task in all of them. Large members that stay the same therefore go into pieces,
to which later states refer.
"""
from __future__ import annotations

import dataclasses
import hashlib
import math
import time
from typing import Any

from .._protocol import bus_path
from .._types import Error, Json, encode, log
from ._buses import RETRY_FOR
from ._health import count_room, to_resize
from ._messages import to_bytes
from ._states import BOOKKEEPING, INNER_PIECES, States
from ._values import to_data, write_pieces

BULK_BYTES_MIN = 4 << 10  # a smaller member stays in its state
CHECK_BYTES = 16 << 10  # of states, before the size of the bus is looked up
WARNING_SHARE = 16  # a task gets a warning if its states take more than this part of the bus


@dataclasses.dataclass(frozen=True)
class _Pieces:
    reference: Json
    digests: dict[str, bytes]  # of the members that they hold
    bus: Json  # its description just before they were written
    written_at: float

    def will_last(self, bus: Json) -> bool:
        """Returns False well before `bus` drops the pieces, so that a new state stays whole."""
        own_id, first_id = self.bus["lastEventId"] + 1, bus["firstEventId"]
        if bus["epoch"] != self.bus["epoch"] or not first_id or first_id > own_id:
            return False
        if time.time() - self.written_at > (bus.get("keepSeconds") or math.inf) / 2:
            return False
        is_filling = bus.get("storeBytes", math.inf) > count_room(bus) // 4
        return not is_filling or 2 * own_id >= first_id + bus["lastEventId"]


class InterimStates:
    """Writes the states of one task that are not final."""

    def __init__(self, states: States, topic: str) -> None:
        self.states, self.backend, self.topic = states, states.backend, topic
        self.digests: dict[str, bytes] = {}  # of the large members of the previous state
        self.pieces: _Pieces | None = None
        self.repeated_bytes = 0  # outside the pieces, since those were written
        self.n_bytes = 0
        self.checks_at: float = CHECK_BYTES

    def _tally(self, data: Any) -> None:
        self.n_bytes += len(encode(data))

    def _find_unchanged(self, meta: Json) -> dict[str, int]:
        """Returns the size of each large member that the previous state had too."""
        previous, self.digests, sizes = self.digests, {}, {}
        for name in filter(meta.get, BOOKKEEPING):
            if len(encoded := to_bytes(self.backend.encode([meta[name]]))) >= BULK_BYTES_MIN:
                self.digests[name] = hashlib.sha256(encoded).digest()
                if self.digests[name] == previous.get(name):
                    sizes[name] = len(encoded)
        return sizes

    def _update_pieces(self, meta: Json) -> None:
        buses, sizes = self.states.buses, self._find_unchanged(meta)
        old, self.pieces = self.pieces, None
        if not sizes or (bus := buses.find(bus_path(buses.results), RETRY_FOR)) is None:
            return
        if old is not None and old.digests.items() <= self.digests.items() and old.will_last(bus):
            # Adding a member means writing the others again, so that waits until it has paid off.
            self.repeated_bytes += sum(sizes[name] for name in sizes.keys() - old.digests.keys())
            if self.repeated_bytes < sum(sizes.values()):
                self.pieces = old
                return
        bulk = self.backend.encode({name: meta[name] for name in sizes})
        reference = write_pieces(buses, buses.results, bulk, self._tally)
        digests = {name: self.digests[name] for name in sizes}
        self.pieces, self.repeated_bytes = _Pieces(reference, digests, bus, time.time()), 0

    def _write_without_bulk(self, meta: Json) -> bool:
        """Returns False if the state has to be written in the ordinary way."""
        self._update_pieces(meta)
        if self.pieces is None:
            return False
        backend, reference = self.backend, self.pieces.reference
        rest = {**meta, **{name: {} if name == "kwargs" else [] for name in self.pieces.digests}}
        if isinstance(data := to_data(backend.encode(rest), backend.content_type), dict):
            data["pieces"] = reference
        else:
            data = to_data(backend.encode({**rest, INNER_PIECES: reference}), backend.content_type)
        try:
            self.states.publish(self.topic, data)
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
        self.checks_at = count_room(bus) // WARNING_SHARE
        if self.n_bytes > self.checks_at:
            self.checks_at = math.inf
            log.warning(
                'the states of task %s take over a sixteenth of bus "%s", and can push out other '
                "results; call update_state() less often or with less data, or run: %s",
                self.topic.removeprefix("task."),
                buses.results,
                to_resize(buses, bus, max(2 * count_room(bus) >> 20, 1)),
            )

    def write(self, payload: str | bytes) -> None:
        if len(payload) < BULK_BYTES_MIN or not self._write_without_bulk(self.states.load(payload)):
            self.states.write(self.topic, payload, self._tally)
        if self.n_bytes > self.checks_at:
            self._check_share()
