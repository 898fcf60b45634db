# SPDX-License-Identifier: LGPL-2.1-or-later
"""Follows the bus for chords in each worker, and wakes the chords that no member can wake.

A member that wakes its chord gives its part the name of its Waker as the event type. The relay asks
only for other types, so it reads no parts while all workers have this version and the same user or
token. The parts of version 0.5 have the type "message".
"""
from __future__ import annotations

import contextlib
import time
from typing import Any

from .. import _calls
from .._protocol import Backoff, bus_path, fetch, is_temporary, with_query
from .._types import Error, Json
from ._buses import MISSING, Buses
from ._chords import has_turned_over
from ._health import PERIOD, QUIET
from ._waking import KEY_PREFIX, WAKE_TOPIC, Waker, to_key

TOPICS = ["chord.*.part.*", WAKE_TOPIC]
PAUSE_MIN, PAUSE_MAX = 0.05, 0.5  # seconds between two reads of a busy bus
RECENT_EVENTS = 256
WAKERS_MAX = 32  # with more, the parts of all types are read


class Relay:
    def __init__(self, buses: Buses, waker: Waker, retry_interval: float) -> None:
        self.buses, self.waker = buses, waker
        self.pause = min(max(retry_interval, PAUSE_MIN), PAUSE_MAX)
        self.epoch: str | None = None  # of the bus, while it is being followed
        self.position = "0"
        self.sweeps: dict[str, int] = {}  # by the name of a Waker: the id of its last event
        self.is_sweep_due = False
        self.reports_at = 0.0

    def _wake(self, **selection: Any) -> None:
        for page in self.buses.read_pages(self.buses.chords, TOPICS, **selection):
            for event in page["events"]:
                if event["topic"] != WAKE_TOPIC:
                    self.waker.wake(to_key(event["topic"]))
                elif str(event["data"]).startswith(KEY_PREFIX):
                    self.waker.wake(event["data"])

    def _relay(self, bus: Json) -> None:
        sweeps = dict(self.sweeps)
        for page in self.buses.read_pages(self.buses.chords, ["waker.*"], self.position):
            for event in page["events"]:
                sweeps[event["topic"].removeprefix("waker.")] = event["id"]
        others, end = sweeps.keys() - {self.waker.name}, bus["lastEventId"] + 1
        # A worker may have died right after a part, or have written parts before its name.
        if self.epoch is None or others - self.sweeps.keys():
            self._wake(after=str(max(end - RECENT_EVENTS, 0)), before=end)
        if self.epoch is not None:
            types = ",".join(["message", *others]) if len(others) <= WAKERS_MAX else None
            self._wake(after=self.position, before=end, types=types)
        self.epoch, self.position, self.sweeps = bus["epoch"], _calls.to_position(bus), sweeps

    def _look(self) -> bool:
        """Wakes what has to be woken, and returns whether there is a bus to follow."""
        bus, name = self.buses.find(bus_path(self.buses.chords)), self.waker.name
        if self.waker.is_refused():
            bus = None
        if self.epoch is not None and (bus is None or bus["epoch"] != self.epoch):
            self.epoch, self.position, self.sweeps, self.is_sweep_due = None, "0", {}, True
        if bus is not None:
            self._relay(bus)
            # A chord is copied once it is in the older half, so it has to look in each quarter.
            if name not in self.sweeps or has_turned_over(bus, self.sweeps[name], 1 / 4):
                self.is_sweep_due = True
                self.buses.publish(self.buses.chords, f"waker.{name}", None)
        if self.is_sweep_due and self.waker.probe():
            self.waker.wake_all()
            self.is_sweep_due = False
        if bus is not None and not self.waker.is_refused() and time.monotonic() >= self.reports_at:
            self.reports_at = time.monotonic() + PERIOD
            with contextlib.suppress(Error):  # a missing warning must not stop the waking
                self.waker.report_refused()
        return bus is not None

    def _await_event(self) -> None:
        query = {"after": self.position, "limit": 1, "wait": f"{_calls.WAIT_MAX}s"}
        target = with_query(f"{bus_path(self.buses.chords)}/log", query)
        timeout = _calls.WAIT_MAX + _calls.WAIT_SLACK
        self.buses.call(fetch("GET", target, timeout=timeout, is_long_poll=True))

    def run(self) -> None:
        """Never returns. Errors are not logged, because the unlock task meets them too."""
        backoff = Backoff()
        while True:
            try:
                while self._look():
                    time.sleep(self.pause)
                    self._await_event()
                    backoff = Backoff()
                time.sleep(PERIOD)
            except Error as error:
                if is_temporary(error) or error.code in MISSING:
                    time.sleep(backoff.next(error))
                else:
                    time.sleep(QUIET if error.code == "not_authorized" else PERIOD)
