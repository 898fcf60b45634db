# SPDX-License-Identifier: LGPL-2.1-or-later
"""One round of the life cycle test: what its seed chooses, and the threads that carry that out."""

from __future__ import annotations

import functools
import re
import signal
import threading
import traceback
from collections.abc import Callable, Iterable
from random import Random
from typing import Any

from cluster_harness import start_thread
from leader_case import JobsCase
from lifecycle_checks import Checker
from lifecycle_clients import ACTIONS, Bus, Client, Kind, Subscriber
from lifecycle_faults import DATABASE_FAULTS, FAULTS
from lifecycle_machines import Database, FaultyMachine, History

SECONDS = 5  # for which clients make requests and faults begin
N_CLIENTS = 8
REQUESTS_PER_SECOND = 10  # of one client, on average
N_FAULTS_AT_ONCE = 2
BAD_LOG_LINE = re.compile(r".*(?:CRITICAL|assertion|has lost events|damaged).*")


class Plan:
    """The choices that hold for a whole round.

    Each choice has a generator of its own, so a new action or fault leaves the other choices of a
    seed as they are.
    """

    def __init__(self, seed: int) -> None:
        self.seed = seed
        # With only some of the faults, the others cannot hide their effects in every round.
        self.faults = [fault for fault in FAULTS if self.random(fault.__name__).random() < 0.35]
        self.weights = {
            each: self.random(each.run.__name__).choice(each.weights) for each in ACTIONS
        }
        self.has_moves = self.random("moves").random() < 0.5
        self.has_manual_machine = self.random("manual").random() < 0.5

    def random(self, purpose: str) -> Random:
        return Random(f"{self.seed} {purpose}")

    def __str__(self) -> str:
        words = [fault.__name__ for fault in self.faults]
        words += ["moves"] * self.has_moves + ["c joins only on request"] * self.has_manual_machine
        return f"seed {self.seed} ({', '.join(words)})"


class Round:
    """Three machines on an empty schema. The first failure in any thread ends the round."""

    def __init__(self, case: JobsCase, plan: Plan) -> None:
        self.case, self.plan = case, plan
        self.history, self.database = History(), Database(case)
        self.failure: str | None = None
        self.is_calm = threading.Event()  # no further request or fault begins
        self.is_over = threading.Event()  # subscribers and checks end too
        self.interrupted_moves: set[int] = set()  # numbers of rows
        joins = "storage='cluster'\n"
        last = "auto-create-buses=false\n" if plan.has_manual_machine else joins
        self.machines = [
            FaultyMachine(case, self.history, name, settings)
            for name, settings in (("a", joins), ("b", joins), ("c", last))
        ]
        self.owned = Bus("owned", Kind.OWNED)
        self.buses = [self.owned, Bus("shared1", Kind.SHARED), Bus("shared2", Kind.SHARED)]
        if plan.has_moves:
            self.buses.append(Bus("moving", Kind.MOVING))
        self.expiring = Bus("expiring", Kind.EXPIRING)
        self.buses.append(self.expiring)
        for bus in self.buses:
            bus.neighbors = [each for each in self.buses[1:] if each is not bus]
            for machines in self.machines[1:2], self.machines[2:], self.machines:
                bus.subscribers.append(Subscriber(self.history, bus, machines))

    def run(self) -> None:
        """Afterwards no headwayd runs, and `failure` has the outcome."""
        subscribers = [
            self.spawn(each.run, self.plan.random(each.name), self.is_over)
            for bus in self.buses
            for each in bus.subscribers
        ]
        for phase in self.make_trouble, self.check_buses, self.check_stop:
            if self.failure is None:
                self.guard(phase)
        self.is_over.set()
        for machine in self.machines:
            machine.daemon.close()
        join(subscribers)

    def guard(self, function: Callable[..., object], *arguments: Any) -> None:
        try:
            function(*arguments)
        except AssertionError as error:
            self.fail(str(error) or traceback.format_exc())
        except Exception:
            self.fail(traceback.format_exc())

    def spawn(self, function: Callable[..., object], *arguments: Any) -> threading.Thread:
        return start_thread(functools.partial(self.guard, function, *arguments))

    def fail(self, text: str) -> None:
        if self.failure is not None:
            return
        self.failure = text
        self.history.note("FAILURE", text.partition("\n")[0])
        self.is_calm.set()
        self.is_over.set()
        # This wakes the threads that wait for an answer.
        for machine in self.machines:
            machine.daemon.kill()

    def make_trouble(self) -> None:
        owner = Client(self.machines[0], self.owned, self.plan.random("owner"))
        # The faults of the database need the schema, which the first bus creates.
        Checker(self, self.owned).insist(owner, Client.create)
        # A publish would create this bus without its option.
        first = Client(self.machines[0], self.expiring, self.plan.random("expiring"))
        Checker(self, self.expiring).insist(first, Client.create)
        clients = [self.spawn(self.act, self.plan.random(f"client {n}")) for n in range(N_CLIENTS)]
        clients.append(self.spawn(owner.live_briefly, self.is_calm))
        clients.append(self.spawn(self.skip_days, self.plan.random("days")))
        faults = [
            self.spawn(self.disturb, self.plan.random(f"faults {n}"))
            for n in range(N_FAULTS_AT_ONCE)
        ]
        self.is_calm.wait(SECONDS)
        self.is_calm.set()
        join(faults)
        self.history.note("CALM")
        self.check_alive()
        join(clients)

    def act(self, random: Random) -> None:
        while not self.is_calm.wait(random.expovariate(REQUESTS_PER_SECOND)):
            client = Client(random.choice(self.machines), random.choice(self.buses), random)
            actions = [action for action in ACTIONS if client.bus.kind in action.kinds]
            random.choices(actions, [self.plan.weights[each] for each in actions])[0].run(client)

    def skip_days(self, random: Random) -> None:
        """Lets a bus rest or expire in the middle of its use, as one that is overdue can."""
        while not self.is_calm.wait(random.uniform(0.2, 1.2)):
            bus = random.choice([self.expiring, random.choice(self.buses)])
            self.history.note("A DAY PASSES for", bus.name)
            self.database.skip_day(bus.name)

    def disturb(self, random: Random) -> None:
        while self.plan.faults and not self.is_calm.wait(random.uniform(0.1, 1.2)):
            fault, machine = random.choice(self.plan.faults), random.choice(self.machines)
            self.history.note("FAULT", fault.__name__, machine.name, "begins")
            fault(self, machine, random)
            self.history.note("FAULT", fault.__name__, machine.name, "ends")

    def note_interrupted_moves(self, machine: FaultyMachine, signal_number: int) -> None:
        """Called while @machine is down. A clean stop must finish a move if the database is there."""
        if signal_number == signal.SIGKILL or set(DATABASE_FAULTS) & set(self.plan.faults):
            rows = self.database.rows(
                f"holder = '{machine.name}' AND state NOT IN ('open', 'closed')"
            )
            self.interrupted_moves.update(row.number for row in rows)

    def check_alive(self) -> None:
        for machine in self.machines:
            self.guard(machine.assert_alive)

    def check_buses(self) -> None:
        join([self.spawn(Checker(self, bus).run) for bus in self.buses])

    def check_stop(self) -> None:
        for machine in self.machines:
            status = machine.end()
            assert status == 0, f"headwayd on {machine.name} ends with {status}"
            line = BAD_LOG_LINE.search(machine.daemon.errors())
            assert line is None, f"the log of {machine.name} has: {line[0]}"

    def report(self) -> str:
        """The history, the log of each machine and the rows of the database."""
        parts = {"history": self.history.lines}
        for machine in self.machines:
            parts[f"log of {machine.name}"] = machine.daemon.errors().splitlines()
        try:
            parts["headway.bus"] = list(map(str, self.database.rows()))
        except AssertionError as error:
            parts["headway.bus"] = [str(error)]
        return "\n".join("\n".join([f"--- {title}", *lines]) for title, lines in parts.items())


def join(threads: Iterable[threading.Thread]) -> None:
    for thread in threads:
        thread.join()
