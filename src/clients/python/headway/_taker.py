# SPDX-License-Identifier: LGPL-2.1-or-later
"""The thread of a worker that asks for as many jobs as there are free slots, and carries
acknowledgments along.

A take that carries acknowledgments never waits for jobs. Its answer therefore confirms them
promptly, and a long poll can be ended without leaving an acknowledgment in doubt.

A stop must not lose an answer with jobs, because their leases would run out and cost them an
attempt. On a Unix socket, the worker shuts down the sending half of the connection, upon which
headwayd ends the poll and still answers. TLS and proxies would drop that answer, and a proxy cannot
be recognized, so over TCP the polls are short and a stop waits for the current one.
"""
from __future__ import annotations

import dataclasses
import socket
import threading
import time
from typing import Callable

from ._group import TICK, TIMEOUT, Group, Values, with_values
from ._leases import RELEASE, Leases, Phase
from ._pool import connect
from ._protocol import Backoff, is_temporary, to_members
from ._types import Error, Job, Json, encode, log, to_event

LONG_POLL_MS = 20000
SHORT_POLL_MS = 2000
JOIN_TIMEOUT = 30  # seconds; a join may have to wait for the disk or for a leader
HANG_UP_WAIT = 2  # seconds for which a stop waits for the answer after a poll has ended


@dataclasses.dataclass(frozen=True)
class Terms:
    """How a taker joins its group and asks for jobs."""

    group_options: Json | None  # None if the group exists already, so that it need not be joined
    take_options: Json
    # Whether a poll can be ended by shutting down the sending half, as on a Unix socket.
    can_hang_up: bool


class Taker:
    def __init__(
        self, group: Group, leases: Leases, terms: Terms, on_jobs: Callable[[], None]
    ) -> None:
        self.group, self.leases, self.terms, self.on_jobs = group, leases, terms, on_jobs
        self.take_options = dict(terms.take_options)
        self.poll_ms = LONG_POLL_MS if terms.can_hang_up else SHORT_POLL_MS
        self.connection = connect(group.endpoint)
        self.should_stop = leases.owner.should_stop

    def run(self) -> None:
        leases = self.leases
        if self.terms.group_options is not None:
            self._join(self.terms.group_options)
        backoff, is_drained = Backoff(), leases.slots.polls_without_slot
        while (take := self._prepare(is_drained)) is not None:
            members, acks = take
            try:
                answer = self.group.post(
                    self.connection,
                    "take",
                    with_values(members, "results", acks),
                    TIMEOUT + members["waitMs"] / 1000,
                )
            except Error as error:
                is_drained = False
                with leases.lock:
                    leases.phase = Phase.PAUSING
                    leases.slots.end_take()
                if leases.restore_acks(acks, error):
                    continue
                if not is_temporary(error):
                    return leases.give_up(error)
                self._pause(backoff, error, f"{error}; trying again")
            else:
                backoff.delay, is_drained = 0, len(answer["jobs"]) < members["max"]
                if acks:
                    leases.confirm([receipt for receipt, _ in acks])
                self._accept(answer)

    def end(self, thread: threading.Thread) -> None:
        """Returns when `thread` has left run(). Call it once should_stop() is true."""
        leases = self.leases
        with leases.lock:
            leases.can_take.notify()
        deadline = (
            time.monotonic() + HANG_UP_WAIT + (0 if self.terms.can_hang_up else self.poll_ms / 1000)
        )
        while thread.is_alive():
            if leases.phase is Phase.JOINING or (
                leases.phase is Phase.POLLING and time.monotonic() >= deadline
            ):
                self.connection.shut_down(socket.SHUT_RDWR)
            elif leases.phase is Phase.POLLING and self.terms.can_hang_up:
                self.connection.shut_down(socket.SHUT_WR)
            thread.join(TICK)
        with leases.lock:
            leases.phase = Phase.ENDED
            leases.can_settle.notify()

    def _pause(self, backoff: Backoff, error: Error, message: str) -> None:
        if backoff.delay == 0 and not self.should_stop():
            log.warning("%s", message)
        with self.leases.lock:
            self.leases.can_take.wait_for(self.should_stop, backoff.next(error))

    def _join(self, options: Json) -> None:
        """Returns when the worker has joined its group, or is to stop."""
        group, backoff = self.group, Backoff()
        members = {**to_members(options), "worker": group.identity["worker"], "awaited": False}
        while not self.should_stop():
            try:
                answer = group.post(self.connection, "join", encode(members), JOIN_TIMEOUT)
            except Error as error:
                lacks_bus = error.code in ("session_not_found", "closed")
                lacks_group = error.code == "not_authorized" and "retryAfterMs" in error.details
                if not (lacks_bus or lacks_group or is_temporary(error)):
                    raise
                members["awaited"] |= lacks_bus
                self._pause(
                    backoff,
                    error,
                    f'waiting for group "{group.name}" of bus "{group.bus}": {error}',
                )
            else:
                for warning in answer["warnings"]:
                    log.warning("%s", warning)
                if self.take_options.get("untilEmpty"):
                    self.take_options["baseline"] = answer["baseline"]
                return

    def _prepare(self, is_drained: bool) -> tuple[Json, Values] | None:
        """Waits until a take is due, and returns its members and acknowledgments.

        Returns None at a stop. `is_drained` says that the previous take got fewer jobs than it
        asked for. Only then may this take be a poll, which waits for jobs.
        """
        leases, slots = self.leases, self.leases.slots
        with leases.lock:
            leases.phase = Phase.READY
            leases.can_take.wait_for(
                lambda: (is_drained and slots.polls_without_slot)
                or slots.count_free() > 0
                or self.should_stop()
            )
            if self.should_stop():
                return None
            acks = leases.pop_acks() if slots.count_free() > 0 else []
            if is_poll := is_drained and not acks:
                leases.phase = Phase.POLLING
                if leases.acks:
                    leases.can_settle.notify()
            wanted = slots.reserve(is_poll)
        members: Json = {
            **self.group.identity,
            **self.take_options,
            "max": wanted,
            "waitMs": self.poll_ms if is_poll else 0,
        }
        # A receipt with a result is sent only in `results`, which acknowledges it too.
        if plain := [receipt for receipt, result in acks if not result]:
            members["ack"] = plain
        return members, acks

    def _accept(self, answer: Json) -> None:
        group, leases = self.group, self.leases
        if answer.get("lost"):
            log.warning(
                'group "%s" of bus "%s" has lost %s jobs', group.name, group.bus, answer["lost"]
            )
        if answer.get("lostUnknown"):
            log.warning(
                'headwayd cannot tell whether group "%s" of bus "%s" still has all its jobs: its state may have been restored '
                "from a backup, a bus in memory has gone through a crash, or the bus had dropped events before the group "
                "was created",
                group.name,
                group.bus,
            )
        source = f"bus {group.bus}, group {group.name}"
        jobs = [
            Job(to_event(job["event"]), job["attempt"], job["receipt"], _source=source)
            for job in answer["jobs"]
        ]
        if jobs:
            self.on_jobs()
        with leases.lock:
            leases.phase = Phase.READY
            leases.note_alive(group.lease_ms)  # the time before this take is no stall of its jobs
            if is_stopping := self.should_stop():
                for job in jobs:
                    leases.add_outcome(job._receipt, RELEASE)
            else:
                leases.running.update((job._receipt, job) for job in jobs)
            leases.slots.end_take()
            if leases.acks and leases.is_settler_to_ack():
                leases.can_settle.notify()
        if not is_stopping:
            leases.owner.start(jobs, answer)
