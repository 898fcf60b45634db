# SPDX-License-Identifier: LGPL-2.1-or-later
"""Wakes the unlock messages that sleep in the schedule of the task bus.

Such a message has a key that is derived from the topic of the part for which it waits. To wake the
message is to advance that key, which makes the scheduled event due now. A member first writes its
part and then advances the key, whereas the unlock task first schedules the message and then checks
for the part. However they interleave, one of them therefore finds what the other has written.

_relay.py wakes the chords of members that cannot do so themselves. Waking uses these topics of the
chord bus:

    awaited.ID   the key of the message that waits for this task; request_wake() reads it
    wake         a key that the relays are to advance
    waker.NAME   a Waker of this name exists, and wakes all its messages now
"""
from __future__ import annotations

import contextlib
import hashlib
import os
import threading
import time
from typing import Any

from .._protocol import bus_path, is_temporary, with_query
from .._types import Error, log
from ._buses import RETRY_FOR, Buses
from ._names import to_segment

KEY_PREFIX = "chord:"
WAKE_TOPIC = "wake"
SLEEP_MAX = 3600  # seconds
REFUSAL_PAUSE = 60  # seconds for which a request that was refused permanently is not repeated
HAND_OVER_MAX = 5  # seconds by which waking may delay the exit of a worker

_unreadable_until: dict[Buses, float] = {}


def to_key(part_topic: str) -> str:
    return KEY_PREFIX + hashlib.sha256(part_topic.encode()).hexdigest()[:32]


def to_awaited_topic(task_id: object) -> str:
    return f"awaited.{to_segment(str(task_id))}"


def request_wake(buses: Buses, task_id: object, waker: Waker | None) -> None:
    """Asks the workers to wake the chord that waits for the task `task_id`, if there is one."""
    if time.monotonic() < _unreadable_until.get(buses, 0):
        return
    try:
        page = buses.read_page(buses.chords, RETRY_FOR, topic=to_awaited_topic(task_id), last=1)
        if page and page["events"]:
            buses.publish(buses.chords, WAKE_TOPIC, key := page["events"][0]["data"])
            # The relays take some time to notice a new bus, so this worker wakes the chord too.
            if waker is not None and str(key).startswith(KEY_PREFIX):
                waker.wake(key)
    except Error as error:
        if is_temporary(error):
            raise
        _unreadable_until[buses] = time.monotonic() + REFUSAL_PAUSE


class Waker:
    """Wakes unlock messages for a worker whose broker is Headway.

    Without the permission `manage`, it can wake only the messages of its own user or token. `name`
    is derived from that identity, so Wakers with the same name can wake each other's messages.
    """

    def __init__(self, broker: Buses) -> None:
        self.broker = broker
        owner = broker.endpoint.headers.get("Authorization") or os.geteuid()
        self.name = hashlib.sha256(f"{broker.tasks} {owner}".encode()).hexdigest()[:12]
        self.refused_until = 0.0
        self.reported: str | None = None  # the position of the last refused event that was seen

    def is_refused(self) -> bool:
        return time.monotonic() < self.refused_until

    def wake(self, key: str) -> bool:
        """Makes the message with `key` due now. Returns False if headwayd refuses."""
        if self.is_refused():
            return False
        target = f"{bus_path(self.broker.tasks)}/scheduled/advance"
        try:
            self.broker.fetch("POST", target, {"key": key}, RETRY_FOR)
        except Error as error:
            if is_temporary(error):
                raise
            self.refused_until = time.monotonic() + REFUSAL_PAUSE
            return False
        return True

    def probe(self) -> bool:
        """Returns whether waking works, by trying a key that no message has."""
        return self.wake(KEY_PREFIX)

    def wake_all(self) -> None:
        """Wakes all sleeping unlock messages.

        All keys are listed first, because a message that was woken soon returns to the schedule,
        where the listing would find it again.
        """
        target, after, keys = f"{bus_path(self.broker.tasks)}/scheduled", None, list[str]()
        end_ms = (time.time() + 2 * SLEEP_MAX) * 1000  # allows for clocks that differ
        while (page := self.broker.find(with_query(target, {"after": after}))) is not None:
            keys += (item.get("key", "") for item in page["events"])
            if not page["more"] or any(item["at"] > end_ms for item in page["events"]):
                break
            after = page["next"]
        for key in keys:
            if key.startswith(KEY_PREFIX):
                self.wake(key)

    def hand_over(self) -> None:
        """Wakes all sleeping messages when a worker that has a token exits.

        They become jobs, which outlive the token. A scheduled event is refused if its token is no
        longer valid when it is due.
        """

        def wake_all() -> None:
            with contextlib.suppress(Error):  # the messages then sleep on, as after a crash
                self.wake_all()

        if "Authorization" in self.broker.endpoint.headers:
            thread = threading.Thread(target=wake_all, name="headway-hand-over", daemon=True)
            thread.start()
            thread.join(HAND_OVER_MAX)

    def report_refused(self) -> None:
        """Warns of unlock messages that headwayd has refused when they were due.

        They are not published again, because that would let a revoked token start tasks.
        """
        broker = self.broker
        query = {"state": "refused", "after": self.reported}
        page = broker.find(with_query(f"{bus_path(broker.tasks)}/scheduled", query))
        if page is None or not page["events"]:
            return
        self.reported = page["next"]
        if items := [item for item in page["events"] if item.get("key", "").startswith(KEY_PREFIX)]:
            log.warning(
                "%d chords cannot end, because headwayd has refused their unlock messages (%s); "
                'to resume a chord, pipe its member "event" from "%s" into "%s"',
                len(items),
                items[0]["reason"],
                broker.to_command("scheduled", broker.tasks, "--refused", "--json"),
                broker.to_command("pub", broker.tasks, "--ndjson"),
            )


def find_waker(app: Any) -> Waker | None:
    """Returns the Waker of this worker.

    Returns None outside a worker, with another broker, and for some time after a refusal.
    """
    waker: Waker | None = getattr(app, "headway_waker", None)
    return None if waker is None or waker.is_refused() else waker
