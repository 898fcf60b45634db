# SPDX-License-Identifier: LGPL-2.1-or-later
"""The clients of the life cycle test: what they ask for, and what they remember for the checks."""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import enum
import http.client
import itertools
import json
import math
import socket
import threading
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from random import Random
from typing import Any, NamedTuple

from lifecycle_machines import FaultyMachine, History

EXPIRE_SECONDS = 3600


class Kind(enum.Flag):
    """How the clients use the buses of a name."""

    SHARED = enum.auto()  # all machines create, fill, change and close them, and run their jobs
    OWNED = enum.auto()  # the first machine creates, fills and closes them, and the others read
    MOVING = enum.auto()  # all machines also create local ones, and move them in and out
    EXPIRING = enum.auto()  # all machines create and fill them, and only the database closes them
    ANY = SHARED | OWNED | MOVING | EXPIRING


class Publish(NamedTuple):
    """A publish that headwayd has confirmed. Its times are those of the history."""

    data: int  # unique among the events of a name
    id: int | None  # None for a scheduled event
    sent: float
    confirmed: float


@dataclasses.dataclass
class Bus:
    """A name, with what the clients know about all buses that have had it."""

    name: str
    kind: Kind
    publishes: list[Publish] = dataclasses.field(default_factory=list)
    subscribers: list[Subscriber] = dataclasses.field(default_factory=list)
    neighbors: list[Bus] = dataclasses.field(default_factory=list)  # which may share its commits
    numbers: Iterator[int] = dataclasses.field(default_factory=itertools.count)

    @property
    def path(self) -> str:
        return f"/bus/{self.name}"

    def find_clashes(self) -> list[Delivery]:
        """The events that share their id with another event, or that have had two ids."""
        events = {event for subscriber in self.subscribers for event in subscriber.events}
        events |= {Delivery(each.id, each.data) for each in self.publishes if each.id is not None}
        per_id = collections.Counter(id for id, _ in events)
        per_data = collections.Counter(data for _, data in events if data is not None)
        return [event for event in events if per_id[event.id] > 1 or per_data[event.data] > 1]


class Delivery(NamedTuple):
    """An event that a subscriber has got."""

    id: int
    data: int | None  # None for the event that closes a bus


class Subscriber:
    """Follows a name through all its buses, and reconnects as an EventSource does."""

    def __init__(self, history: History, bus: Bus, machines: list[FaultyMachine]) -> None:
        self.history, self.bus, self.machines = history, bus, machines
        self.name = f"subscriber of {bus.name} on {'/'.join(each.name for each in machines)}"
        self.socket: socket.socket | None = None
        self.position = "0"
        self.first_position_at = math.inf
        self.events: list[Delivery] = []
        self.gaps: list[range] = []
        self.open_gap: int | None = None  # the first id of a loss whose end is not known yet

    def run(self, random: Random, is_over: threading.Event) -> None:
        while not is_over.wait(random.uniform(0.02, 0.3)):
            machine = random.choice(self.machines)
            with contextlib.suppress(OSError, http.client.HTTPException):
                self.follow(machine)

    def follow(self, machine: FaultyMachine) -> None:
        with contextlib.closing(machine.daemon.http()) as connection:
            connection.request("GET", f"{self.bus.path}/events?after={self.position}")
            self.socket = connection.sock
            self.socket.settimeout(None)
            self.history.note(self.name, "connects to", machine.name, "after", self.position)
            with connection.getresponse() as stream:
                self.read(stream)

    def disconnect(self) -> None:
        if self.socket is not None:
            with contextlib.suppress(OSError):
                self.socket.shutdown(socket.SHUT_RDWR)

    def read(self, stream: Iterable[bytes]) -> None:
        next_id = None
        for position, frame in parse_frames(stream):
            self.history.note(self.name, "gets", position, frame.get("type"), frame.get("data"))
            if frame.get("type") == "gap":
                next_id = None
            elif "id" in frame:
                assert next_id in (None, frame["id"]), f"{self.name} gets {frame}, not {next_id}"
                next_id = frame["id"] + 1
            self.remember(position, frame)

    def remember(self, position: str | None, frame: dict[str, Any]) -> None:
        kind, data = frame.get("type"), frame.get("data")
        is_truncated = kind in ("position", "replay_complete") and data.get("truncated")
        if "id" in frame:
            self.events.append(Delivery(frame["id"], data if kind == "message" else None))
        elif kind == "gap" and "lastId" in data:
            self.gaps.append(range(data["firstId"], data["lastId"] + 1))
        elif kind == "gap" or (is_truncated and not self.events):
            self.open_gap = max((event.id for event in self.events), default=0)
        if position is None:
            return
        self.position = position
        self.first_position_at = min(self.first_position_at, self.history.now())
        # A loss of unknown extent ends where the stream goes on.
        if self.open_gap is not None:
            self.gaps.append(range(self.open_gap, int(position.partition("@")[0]) + 1))
            if kind == "replay_complete" or "id" in frame:
                self.open_gap = None

    def find_missed(self) -> list[int]:
        """The confirmed ids since it began to read, for which it has neither an event nor a gap."""
        seen = {event.id for event in self.events}
        first = min(seen, default=math.inf)
        return [
            each.id
            for each in self.bus.publishes
            if each.id is not None and (each.id > first or each.sent > self.first_position_at)
            if each.id not in seen and not any(each.id in gap for gap in self.gaps)
        ]


def parse_frames(lines: Iterable[bytes]) -> Iterator[tuple[str | None, dict[str, Any]]]:
    """Yields the position and the envelope of each whole server-sent event."""
    fields: dict[str, str] = {}
    for line in lines:
        if line == b"\n":
            yield fields.get("id"), json.loads(fields.get("data", "{}"))
            fields = {}
        else:
            name, _, value = line.decode().rstrip("\n").partition(": ")
            fields[name] = value


@dataclasses.dataclass
class Client:
    """Makes requests for one bus on one machine. While faults strike, any of them may be refused."""

    machine: FaultyMachine
    bus: Bus
    random: Random

    def ask(self, method: str, path: str = "", body: Any = None) -> bool:
        """Returns whether the request has succeeded."""
        return 200 <= self.machine.attempt(method, self.bus.path + path, body)[0] < 300

    def describe(self) -> bool:
        return self.ask("GET")

    def read_history(self) -> bool:
        return self.ask("GET", "/log?last=3")

    def disconnect_subscriber(self) -> None:
        self.random.choice(self.bus.subscribers).disconnect()

    def create(self) -> bool:
        options = {"expireSeconds": EXPIRE_SECONDS} if self.bus.kind is Kind.EXPIRING else {}
        return self.ask("PUT", "", {"storage": "cluster", **options})

    def create_local(self) -> bool:
        return self.ask("PUT", "", {"storage": self.random.choice(["durable", "local", "memory"])})

    def close(self) -> bool:
        return self.ask("DELETE")

    def change_options(self) -> bool:
        ring, keep = self.random.choice([4, 300]), self.random.choice([900, 999])
        return self.ask("PATCH", "", {"ringSize": ring, "keepSeconds": keep})

    def move(self) -> bool:
        storage = self.random.choice(["cluster", "cluster", "durable", "memory"])
        return self.ask("PATCH", "", {"storage": storage})

    def publish(self, **members: Any) -> Publish | None:
        data, sent = next(self.bus.numbers), self.machine.history.now()
        event = {"topic": f"t{data % 3}", "data": data, **members}
        status, answer = self.machine.attempt("POST", f"{self.bus.path}/events", event)
        if status != 200:
            return None
        publish = Publish(data, answer.get("id"), sent, self.machine.history.now())
        self.bus.publishes.append(publish)
        return publish

    def publish_with_neighbors(self) -> None:
        """Publishes to several buses at once, so that the machine can commit them together."""
        buses = self.bus, *self.bus.neighbors
        with ThreadPoolExecutor(len(buses)) as pool:
            list(pool.map(Client.publish, [dataclasses.replace(self, bus=bus) for bus in buses]))

    def publish_value(self) -> Publish | None:
        return self.publish(retain=True)

    def schedule(self) -> Publish | None:
        return self.publish(delayMs=self.random.randint(1, 900))

    def create_group(self) -> bool:
        return self.ask("PUT", "/groups/g", {"from": "oldest"})

    def delete_group(self) -> bool:
        return self.ask("DELETE", "/groups/g")

    def work(self) -> list[int]:
        """Returns the data of the jobs that it has got."""
        request = {"waitMs": 100, "max": 1000, "leaseMs": 2000}
        status, answer = self.machine.attempt("POST", f"{self.bus.path}/groups/g/take", request)
        jobs = answer["jobs"] if status == 200 else []
        if jobs:
            self.ask("POST", "/groups/g/ack", {"receipts": [job["receipt"] for job in jobs]})
        return [job["event"]["data"] for job in jobs]

    def live_briefly(self, is_calm: threading.Event) -> None:
        """Creates, fills and closes one bus after another, while other machines try to join them."""
        while not is_calm.wait(self.random.uniform(0, 0.4)):
            for _ in range(self.random.randint(2, 5)):
                self.publish()
                is_calm.wait(self.random.uniform(0, 0.2))
            self.close()


class Action(NamedTuple):
    run: Callable[[Client], object]
    kinds: Kind
    weights: tuple[float, ...]  # each round picks one of these relative frequencies


WRITTEN = Kind.SHARED | Kind.MOVING
ACTIONS = [
    Action(Client.describe, Kind.ANY, (8,)),
    Action(Client.read_history, Kind.ANY, (3,)),
    Action(Client.disconnect_subscriber, Kind.ANY, (3,)),
    Action(Client.create, WRITTEN | Kind.EXPIRING, (10,)),
    Action(Client.close, WRITTEN, (1, 3, 6)),
    Action(Client.change_options, WRITTEN, (4,)),
    Action(Client.publish, WRITTEN | Kind.EXPIRING, (30,)),
    Action(Client.publish_with_neighbors, WRITTEN | Kind.EXPIRING, (3, 10)),
    Action(Client.publish_value, WRITTEN | Kind.EXPIRING, (5,)),
    Action(Client.schedule, Kind.SHARED, (5,)),
    Action(Client.create_group, Kind.SHARED, (3,)),
    Action(Client.delete_group, Kind.SHARED, (1,)),
    Action(Client.work, Kind.SHARED, (6,)),
    Action(Client.create_local, Kind.MOVING, (6,)),
    Action(Client.move, Kind.MOVING, (15,)),
]
