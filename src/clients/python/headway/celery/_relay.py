# SPDX-License-Identifier: LGPL-2.1-or-later
"""A thread in each worker that follows the chord bus, and wakes chords whose members cannot.

A member that wakes its chord itself publishes its part with the name of its Waker as the event
type. The relay asks only for the other types, so it reads no parts as long as all workers have the
same user or token. See _waking.py for how a chord is woken.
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
RECENT_EVENTS = 256  # how far back _relay() looks for parts that may not have woken their chord
WAKERS_MAX = 32  # with more other Wakers than this, the parts of all types are read


class Relay:
    def __init__(self, buses: Buses, waker: Waker, retry_interval: float) -> None:
        self.buses, self.waker = buses, waker
        self.pause = min(max(retry_interval, PAUSE_MIN), PAUSE_MAX)
        self.epoch: str | None = None  # the epoch of the chord bus, while it is being followed
        self.position = "0"
        # For each Waker's name, the id of its last event on waker.NAME. That event announces a
        # sweep, in which the Waker wakes all its messages.
        self.sweeps: dict[str, int] = {}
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
        # At the start, and when a new Waker appears, recent parts of all types are read. A worker
        # may have died between writing a part and waking its chord, or may have written parts
        # before it announced its name.
        if self.epoch is None or others - self.sweeps.keys():
            self._wake(after=str(max(end - RECENT_EVENTS, 0)), before=end)
        if self.epoch is not None:
            types = ",".join(["message", *others]) if len(others) <= WAKERS_MAX else None
            self._wake(after=self.position, before=end, types=types)
        self.epoch, self.position, self.sweeps = bus["epoch"], _calls.to_position(bus), sweeps

    def _wake_chords(self) -> bool:
        """Wakes the chords that need it, and returns whether there is a chord bus to follow."""
        bus, name = self.buses.find(bus_path(self.buses.chords)), self.waker.name
        if self.waker.is_refused():
            bus = None
        if self.epoch is not None and (bus is None or bus["epoch"] != self.epoch):
            self.epoch, self.position, self.sweeps, self.is_sweep_due = None, "0", {}, True
        if bus is not None:
            self._relay(bus)
            # The unlock task copies its chord once that is in the older half of the bus, but only
            # while it is awake. All chords are therefore woken whenever a quarter of the bus has
            # been replaced.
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
        """Follows the bus forever. Errors are not logged, because the unlock task gets them too."""
        backoff = Backoff()
        while True:
            try:
                while self._wake_chords():
                    time.sleep(self.pause)
                    self._await_event()
                    backoff = Backoff()
                time.sleep(PERIOD)
            except Error as error:
                if is_temporary(error) or error.code in MISSING:
                    time.sleep(backoff.next(error))
                else:
                    time.sleep(QUIET if error.code == "not_authorized" else PERIOD)
