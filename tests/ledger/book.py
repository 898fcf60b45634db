# SPDX-License-Identifier: LGPL-2.1-or-later
"""The ledger of a bus, which is the list of its acknowledged publishes.

Ids start again or jump after some disruptions, so the type of an event has its number in the
ledger instead, as in `n17`.
"""
import collections
import time

RING_SIZE = 32
BATCH_MAX = 4096  # events in one request
KEEP_BYTES = 1 << 20

Entry = collections.namedtuple("Entry", "topic principal retain data", defaults=(False, 1))
# What a bus has at some moment: the length of its ledger, and the numbers of its stored events and
# of its values.
Snapshot = collections.namedtuple("Snapshot", "length stored values")


def number_of(event_type):
    """Returns None for an event that headwayd or a client has made."""
    return int(event_type[1:]) if event_type[1:].isdigit() else None


def numbers_of(events):
    return {number_of(event["type"]) for event in events} - {None}


class Bus:
    has_reserve = False
    options = {}

    def __init__(self, world, name, ring_size=RING_SIZE):
        self.world, self.name, self.storage = world, name, world.storage
        self.ring_size, self.entries = ring_size, []
        self.rounds = self.ballast_id = self.bookmarked = self.closed = 0
        self.position = self.time_ms = None
        world.buses.append(self)

    def call(self, method, path="", body=None):
        return self.world.machine.call(method, f"/bus/{self.name}{path}", body)

    def create(self):
        options = {"storage": self.storage, "ringSize": self.ring_size, **self.options}
        return self.call("GET") or self.call("PUT", body=options)

    def close(self):
        self.create()
        self.call("DELETE")
        self.closed = len(self.entries)

    def publish(self, *entries):
        self.create()
        numbered = enumerate(entries, len(self.entries))
        events = [{**entry._asdict(), "type": f"n{number}"} for number, entry in numbered]
        answer = self.call("POST", "/events", events)
        self.entries += entries
        return answer["lastId"]

    def publish_round(self):
        """Adds a value, changes one and removes one, among events of two principals."""
        self.rounds += 1
        removal = [Entry(f"in.value{self.rounds - 1}", "ann", True, None)] * (self.rounds > 2)
        self.publish(
            Entry(f"in.value{self.rounds}", "ann", True),
            *removal,
            Entry("in.news", "ann"),
            Entry("in.state", "bob", True),
            Entry("in.news", "bob"),
            Entry("out.news", "bob"),
        )

    def publish_marks(self):
        """Returns their numbers. Every reader gets them, and after all earlier events."""
        self.publish(Entry("in.ann", "ann", True), Entry("in.bob", "bob", True))
        return {len(self.entries) - 2, len(self.entries) - 1}

    def flood(self):
        some = [Entry("in.flood", "ann"), Entry("out.flood", "ann"), Entry("out.flood", "bob")]
        entries = some * (self.ring_size // len(some) + 1)
        for start in range(0, len(entries), BATCH_MAX):
            self.publish(*entries[start : start + BATCH_MAX])

    def overflow(self):
        """Makes the bus drop all its present events, whatever its storage."""
        size = 1 if self.storage == "memory" else KEEP_BYTES
        self.ballast_id = self.publish(Entry("out.ballast", "ann", data="x" * size))
        self.flood()

    def has_dropped_ballast(self):
        return not self.ballast_id or self.call("GET")["firstEventId"] > self.ballast_id

    def bookmark(self):
        """Notes the present position and time, for the readers that start from one."""
        with self.world.machine.request("GET", f"/bus/{self.name}/events") as stream:
            self.position = next(line for line in stream if line.startswith(b"id:"))[3:]
        self.position = self.position.decode().strip()
        self.bookmarked = len(self.entries)
        # Timestamps are in milliseconds, and no event may share this one.
        self.time_ms = int(time.time() * 1000) + 1
        time.sleep(0.002)

    def snapshot(self):
        stored, page = set(), {"more": True, "next": 0}
        while page["more"] and (page := self.call("GET", f"/log?after={page['next']}")):
            stored |= numbers_of(page["events"])
        return Snapshot(len(self.entries), stored, numbers_of(self.call("GET", "/values") or []))


class ExpiringBus(Bus):
    options = {"expireSeconds": 3600}


class ReservingBus(Bus):
    """Only a third principal floods it, on a topic of its own.

    Each principal's share of the reserve is 4 KiB, which holds all events of the other two. One
    event of the flood fills the ring, which costs less than thousands of small ones.
    """

    has_reserve = True
    options = {"ringSize": 65536, "ringMaxBytes": KEEP_BYTES}
    ballast = "x" * (KEEP_BYTES - 300)
    is_flooded = False

    @property
    def noisy(self):
        """One principal for all buses would run into its rate limit."""
        return f"noisy-{self.name}"

    def overflow(self):
        self.ballast_id = self.publish(Entry("noise.level", self.noisy, data=self.ballast))
        self.publish(*[Entry("noise.level", self.noisy)] * 5)
        assert self.has_dropped_ballast()

    def flood(self):
        self.overflow()
        self.is_flooded = True

    def publish_marks(self):
        """The flood would drop an earlier mark of its principal, which every pattern matches."""
        marks = super().publish_marks()
        if self.is_flooded:
            marks.add(len(self.entries))
            self.publish(Entry("in.noisy", self.noisy))
        return marks

    def with_reserve(self, snapshot):
        """Adds what the bus has to keep. That comes from the ledger, and not from headwayd."""
        numbers = range(self.closed, snapshot.length)
        quiet = {number for number in numbers if self.entries[number].principal != self.noisy}
        return snapshot._replace(stored=snapshot.stored | quiet)
