# SPDX-License-Identifier: LGPL-2.1-or-later
"""Fetches the tasks of a lasting queue, which are the jobs of a group, for Celery's consumer."""
from __future__ import annotations

import contextlib
import threading
import time
from typing import Any

from .._group import TIMEOUT, Group
from .._http import Connection
from .._leases import RELEASE, Leases, Phase
from .._membership import Membership
from .._protocol import Backoff, is_temporary
from .._taker import Terms
from .._types import Error, Job, Json
from ._buses import MISSING, Buses
from ._delays import find_due_ms, find_postponement
from ._inbox import Delivery, Inbox
from ._names import to_group
from ._revocations import is_revoked
from ._window import Window

LEASE = 20  # seconds
SETTLE_FOR = 10  # seconds for which a closing channel tries to report outcomes
# A job that a poll has fetched may wait for a free slot until this many seconds after the worker
# last freed one.
SLOT_WAIT = 0.1


class _Group(Group):
    def __init__(self, buses: Buses, queue: str, stop: threading.Event) -> None:
        super().__init__(buses.endpoint, buses.tasks, to_group(queue), LEASE)
        self.buses, self.queue, self.stop = buses, queue, stop

    def post(
        self, connection: Connection, action: str, body: bytes, timeout: float = TIMEOUT
    ) -> Any:
        """Sends a request to the group, and creates the group again if it was deleted.

        The deletion is raised as a temporary error, which the Membership retries. If the error
        reached Celery, it would reconnect and return the tasks of its other queues.
        """
        try:
            return super().post(connection, action, body, timeout)
        except Error as error:
            if error.code not in MISSING or self.stop.is_set():
                raise
            self.buses.ensure_group(self.queue)
            raise Error(
                f'the group of queue "{self.queue}" was deleted, and has been created again',
                "unavailable",
            ) from error


class _Slots:
    """The Slots of one queue, which are its part of the channel's Window.

    A *poll* is a take that waits for a job, because the group had none left. It asks for one job
    and reserves no slot, because an idle queue would otherwise keep the other queues from filling
    the window.
    """

    polls_without_slot = True

    def __init__(self, window: Window, source: Jobs) -> None:
        self.window, self.source = window, source
        self.n_asked = 0
        self.is_poll = False  # whether the last take was a poll
        self.asked_at = 0.0

    def can_ask(self) -> bool:
        return (
            self.source.leases.phase is Phase.READY
            and self.n_asked == 0
            and not self.source.should_stop()
        )

    def wake(self) -> None:
        self.source.leases.can_take.notify()

    def count_free(self) -> int:
        """Returns how many jobs this queue may take, or has asked for in a pending take.

        Counting the pending take makes acknowledgments wait for the next take, instead of costing a
        request of their own.
        """
        return self.n_asked or self.window.count_free(self)

    def reserve(self, is_poll: bool) -> int:
        self.n_asked, self.is_poll, self.asked_at = (
            0 if is_poll else self.count_free(),
            is_poll,
            time.monotonic(),
        )
        if is_poll:
            self.window.leave(self)
        self.offer()
        return max(self.n_asked, 1)

    def end_take(self) -> None:
        self.n_asked = 0
        if not self.source.should_stop():
            self.window.join(self)
        self.offer()

    def offer(self) -> None:
        self.window.set_held(self, self.source.leases.count_slots() + self.n_asked)


class Jobs:
    """The Source of a lasting queue: takes the jobs of its group, and passes them to Celery.

    It is the Owner of a Membership. Celery gets only tasks that are due and that have a slot.
    """

    def __init__(self, buses: Buses, queue: str, window: Window, inbox: Inbox) -> None:
        self.buses, self.window, self.inbox = buses, window, inbox
        self.stop = threading.Event()
        self.group = _Group(buses, queue, self.stop)
        self.slots = _Slots(window, self)
        self.leases = Leases(window.lock, self.slots, self)
        self.membership = Membership(
            self.group, self.leases, Terms(None, {"isolated": True}, can_hang_up=True), SETTLE_FOR
        )
        self.ender = threading.Thread(target=self._end, name="headway-celery", daemon=True)

    def begin(self) -> None:
        self.membership.begin()

    def settle_delivery(self, delivery: Delivery, nack: Json | None) -> None:
        assert delivery.job is not None
        self.leases.settle(delivery.job, nack)

    def find_attempts(self) -> int:
        """Returns how many attempts the group allows, or in an outage the last known number."""
        with contextlib.suppress(Error):
            self.buses.verify_group(self.group.queue)
        group = self.buses.groups[self.group.queue].description
        assert group is not None
        return int(group["attempts"])

    def request_stop(self) -> None:
        """Stops taking jobs, without waiting.

        The messages that Celery has keep their leases until it settles them, which may take hours.
        """
        with self.window.lock:
            if not self.stop.is_set():
                self.stop.set()
                self.window.leave(self.slots)
                self.window.announce()
                self.ender.start()

    def close(self) -> None:
        """Returns the unacknowledged jobs to the group. `ender` ends when that is done."""
        with self.window.lock:
            self.request_stop()
            for job in list(self.leases.running.values()):
                self.leases.settle(job, RELEASE)

    def has_ended(self) -> bool:
        return self.stop.is_set() and not self.ender.is_alive()

    def _end(self) -> None:
        self.membership.end()
        with self.window.lock:
            self.window.set_held(self.slots, 0)
            if self.buses.keeper is not None:
                self.buses.keeper.remove(self.group, None)

    def should_stop(self) -> bool:
        return self.stop.is_set()

    def cancel(self, jobs: list[Job]) -> None:
        """Does nothing, because only Celery can end a running task."""

    def forget(self, receipts: list[str]) -> None:
        if self.buses.keeper is not None:
            self.buses.keeper.remove(self.group, receipts)

    def give_up(self, error: Error) -> None:
        self.fail(error)

    def fail(self, error: BaseException) -> None:
        if not self.stop.is_set():
            self.request_stop()
            self.inbox.put(
                [
                    error
                    if isinstance(error, Error)
                    else Error(f"cannot fetch tasks: {error!r}", "unavailable")
                ]
            )

    def start(self, jobs: list[Job], answer: Json) -> None:
        due = []
        for job in jobs:
            if (nack := find_postponement(job.data)) is None:
                due.append(job)
            else:
                self.leases.settle(job, nack)
        if not due:
            return
        self._keep(due)
        unwanted = (
            due
            if self.slots.is_poll and not self._may_keep_polled_job()
            else self._find_expired(due)
        )
        for job in unwanted:
            self.leases.settle(job, RELEASE)
        if deliveries := [
            Delivery(self, job.data, job, is_revoked=self._is_revoked(job))
            for job in due
            if job not in unwanted
        ]:
            self.inbox.put([*deliveries], is_task=True)

    def _keep(self, jobs: list[Job]) -> None:
        if self.buses.keeper is not None:
            with self.window.lock:
                self.buses.keeper.add(
                    self.group,
                    [job._receipt for job in jobs if job._receipt in self.leases.running],
                )

    def _may_keep_polled_job(self) -> bool:
        """Returns whether to keep a job that a poll has fetched without reserving a slot.

        If the window has filled up during the poll, the job should be released, because another
        worker may be idle. A group with a rate limit is the exception: each released job would use
        up one of the starts that the limit allows, and the queue might never get a slot.
        """
        window = self.window
        with window.lock:
            # The window already counts the polled job, so a room of 0 is enough.
            if window.changed.wait_for(
                lambda: window.count_room() >= 0, window.freed_at + SLOT_WAIT - time.monotonic()
            ):
                return True
        with contextlib.suppress(Error):
            return bool(self.buses.fetch("GET", self.group.path)["rate"])
        return False

    def _find_expired(self, jobs: list[Job]) -> list[Job]:
        """Returns those of the newly taken `jobs` whose leases may have expired already.

        While a task blocks the interpreter, the answer to a take waits in its socket, and its jobs
        can go to another worker.
        """
        if time.monotonic() - self.slots.asked_at < LEASE * 0.75:
            return []
        try:
            answer = self.buses.fetch(
                "POST",
                f"{self.group.path}/extend",
                {**self.group.identity, "receipts": [job._receipt for job in jobs]},
            )
        except Error:
            return jobs
        return [job for job in jobs if job._receipt in answer["expired"]]

    def _is_revoked(self, job: Job) -> bool:
        """Returns whether `job` is a delayed task that was revoked, and waits out an outage.

        After a stop, the answer does not matter, because Celery gets no further task.
        """
        backoff = Backoff()
        while find_due_ms(job.data) is not None and not self.stop.is_set():
            try:
                return is_revoked(self.buses, job.data)
            except Error as error:
                if not is_temporary(error):
                    raise
                self.stop.wait(backoff.next(error))
        return False
