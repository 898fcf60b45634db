# SPDX-License-Identifier: LGPL-2.1-or-later
"""The checks of the life cycle test, which run for each name once all faults and clients have ended.

A check waits for the state that it expects, and raises AssertionError if that state does not come.
"""

from __future__ import annotations

import math
import pathlib
import re
import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from lifecycle_clients import EXPIRE_SECONDS, Bus, Client, Kind
from lifecycle_machines import Row
from support.headwayd import PATIENCE

if TYPE_CHECKING:
    from lifecycle_round import Round

REFERENCE = pathlib.Path(__file__).resolve().parents[2] / "docs/reference/cluster.md"
# The members of a bus's description that must be the same on all machines.
AGREED = ("epoch", "lastEventId", "storeState", "ringSize", "keepSeconds")


def abandon_statement(name: str) -> str:
    """The remedy of the reference for a move that blocks a name."""
    statement = re.search(
        r"^```sql\n(UPDATE headway\.bus .*?)^```", REFERENCE.read_text(), re.M | re.S
    )
    assert statement is not None
    return statement[1].replace("'orders'", f"'{name}'")


class Checker:
    def __init__(self, round: Round, bus: Bus) -> None:
        self.round, self.bus = round, bus
        self.random = round.plan.random(f"checks of {bus.name}")
        self.clients = [Client(machine, bus, self.random) for machine in round.machines]

    def run(self) -> None:
        for check, kinds in CHECKS:
            if self.bus.kind in kinds and self.round.failure is None:
                self.round.history.note("CHECK", self.bus.name, check.__name__)
                check(self)

    def wait_for_none(self, what: str, find: Callable[[], Any]) -> None:
        """Waits until @find returns nothing. Otherwise the failure quotes its last result."""
        deadline, pause = time.monotonic() + PATIENCE, 0.02
        while (found := find()) and not self.round.is_over.wait(pause):
            assert time.monotonic() < deadline, f"{self.bus.name}: {what}: {found}"
            pause = min(2 * pause, 0.5)

    def insist(self, client: Client, action: Callable[[Client], Any]) -> Any:
        """Repeats a request until it succeeds, and returns its result."""
        results = []

        def find_refusal() -> str | None:
            results.append(action(client))
            return None if results[-1] else f"{action.__name__} on {client.machine.name}"

        self.wait_for_none("a request keeps failing", find_refusal)
        return results[-1]

    def rows(self, *states: str) -> list[Row]:
        rows = self.round.database.rows(f"name = '{self.bus.name}'")
        return [row for row in rows if not states or row.state in states]

    def descriptions(self) -> list[tuple[Client, dict[str, Any]]]:
        """Those of the machines that have a bus of this name, whatever its storage is."""
        pairs = [(client, client.machine.describe(self.bus.name)) for client in self.clients]
        return [(client, description) for client, description in pairs if description]

    def no_move_stays_half_done(self) -> None:
        def find_half_done() -> list[Row]:
            rows = self.rows("left", "imported")
            members = [
                client.machine.name
                for client, description in self.descriptions()
                if description["storage"] == "cluster"
            ]
            # A known limit: a machine that restarts with a local bus, or with none, does not
            # finish its move. The remedy of the reference must then free the name.
            for row in rows:
                if row.number in self.round.interrupted_moves and row.holder not in members:
                    self.round.history.note("ABANDON", row)
                    self.round.case.sql(abandon_statement(self.bus.name))
            return rows

        self.wait_for_none("a move stays half done", find_half_done)

    def machines_agree_with_the_database(self) -> None:
        def find_disagreement() -> Any:
            rows, views = self.rows("open"), {}
            for client, description in self.descriptions():
                if description["storage"] == "cluster":
                    status, values = client.machine.attempt("GET", f"{self.bus.path}/values")
                    values = (
                        [(each["id"], each["data"]) for each in values] if status == 200 else status
                    )
                    views[client.machine.name] = [*map(description.get, AGREED), values]
            expected = [[row.epoch, row.last, "ok"] for row in rows]
            first = next(iter(views.values()), None)
            if any(view != first or [view[:3]] != expected for view in views.values()):
                return rows, views
            return None

        self.wait_for_none("the machines disagree", find_disagreement)

    def readers_have_created_no_bus(self) -> None:
        rows = [row for row in self.rows() if row.creator != self.round.machines[0].name]
        assert not rows, f"a machine with only readers has created a bus: {rows}"

    def all_machines_can_join_and_publish(self) -> None:
        def join_and_publish(client: Client) -> Any:
            return client.create() and client.publish()

        # A close whose caller has given up may still be on its way. After the first pass no machine
        # has such a close left, so the second pass brings all machines to the same bus.
        for client in self.clients * 2:
            self.insist(client, join_and_publish)

    def a_scheduled_job_runs(self) -> None:
        self.insist(self.random.choice(self.clients), Client.create_group)
        job = self.insist(self.random.choice(self.clients), Client.schedule)
        self.wait_for_none(
            "a scheduled job does not run",
            lambda: None if job.data in self.random.choice(self.clients).work() else job,
        )

    def subscribers_have_each_event_or_a_gap(self) -> None:
        self.insist(self.random.choice(self.clients), Client.publish)
        self.wait_for_none(
            "a subscriber misses events without a gap",
            lambda: {
                each.name: ids for each in self.bus.subscribers if (ids := each.find_missed())
            },
        )

    def histories_have_each_event_of_the_present_bus(self) -> None:
        start = self.rows("open")[0].start
        present = [each for each in self.bus.publishes if each.id is not None and each.id > start]
        # A scheduled event has no id, so only its time tells which bus has accepted it.
        created = min((each.confirmed for each in present), default=math.inf)
        present += [each for each in self.bus.publishes if each.id is None and each.sent > created]

        def find_lost(client: Client) -> list[Any]:
            status, answer = client.machine.attempt("GET", f"{self.bus.path}/log")
            kept = {event["data"] for event in answer["events"]} if status == 200 else ()
            return [each for each in present if each.data not in kept]

        self.wait_for_none(
            "a history lacks confirmed events",
            lambda: {each.machine.name: lost for each in self.clients if (lost := find_lost(each))},
        )

    def ids_and_events_match_one_to_one(self) -> None:
        clashes = self.bus.find_clashes()
        assert not clashes, f"{self.bus.name}: these ids and events are not unique: {clashes}"

    def closes_have_the_ids_that_the_database_has_given_them(self) -> None:
        """This finds an invented id even if no other event has got it yet."""
        rows = self.rows()

        def is_invented(id: int) -> bool:
            # The database deletes the rows of older buses, so an id outside of all rows may be right.
            if any(row.last == id for row in rows if row.state == "closed"):
                return False
            return id > rows[-1].start or any(row.start < id <= row.last for row in rows)

        invented = {
            (subscriber.name, event.id)
            for subscriber in self.bus.subscribers
            for event in subscriber.events
            if event.data is None and is_invented(event.id)
        }
        assert not invented, f"{self.bus.name}: no bus has ended at these ids: {invented}, {rows}"

    def an_expired_bus_returns_with_its_options(self) -> None:
        (row,) = self.rows("open")

        def find_unexpired() -> list[Row]:
            if rows := [each for each in self.rows("open") if each.number == row.number]:
                self.round.database.skip_day(self.bus.name)
            return rows

        self.wait_for_none("an overdue bus stays open", find_unexpired)
        self.wait_for_none(
            "an expired bus stays", lambda: [each.machine.name for each, _ in self.descriptions()]
        )
        # The last machine may lack the setting `storage`.
        client = self.random.choice(self.clients[:2])
        publish = self.insist(client, Client.publish)
        description = client.machine.describe(self.bus.name) or {}
        assert description.get("expireSeconds") == EXPIRE_SECONDS, description
        assert publish.id > row.last, f"{publish} reuses an id of {row}"

    def a_closed_bus_goes_away_everywhere(self) -> None:
        """Only this close must take effect: one that meets another machine's move may be lost."""

        def close_if_open(client: Client) -> bool:
            return not self.rows("open") or (client.create() and client.close())

        for client, description in self.descriptions():
            if description["storage"] != "cluster":
                self.insist(client, Client.close)
        self.insist(self.random.choice(self.clients), close_if_open)
        # The database gives up a row in the state `importing` only after a minute.
        self.wait_for_none(
            "a closed bus stays",
            lambda: [client.machine.name for client, _ in self.descriptions()]
            + self.rows("open", "left", "imported"),
        )


# Local buses of one name give out the same ids, so events are not compared on a name that moves.
CLUSTER_ONLY = Kind.SHARED | Kind.OWNED | Kind.EXPIRING
# The checks run in this order, and each may rely on the state that the earlier ones have left.
CHECKS: list[tuple[Callable[[Checker], None], Kind]] = [
    (Checker.no_move_stays_half_done, Kind.MOVING),
    (Checker.machines_agree_with_the_database, Kind.ANY),
    (Checker.readers_have_created_no_bus, Kind.OWNED),
    (Checker.all_machines_can_join_and_publish, CLUSTER_ONLY),
    (Checker.a_scheduled_job_runs, Kind.SHARED | Kind.OWNED),
    (Checker.an_expired_bus_returns_with_its_options, Kind.EXPIRING),
    (Checker.all_machines_can_join_and_publish, Kind.EXPIRING),
    (Checker.subscribers_have_each_event_or_a_gap, CLUSTER_ONLY),
    (Checker.histories_have_each_event_of_the_present_bus, CLUSTER_ONLY),
    (Checker.ids_and_events_match_one_to_one, CLUSTER_ONLY),
    (Checker.closes_have_the_ids_that_the_database_has_given_them, CLUSTER_ONLY),
    (Checker.machines_agree_with_the_database, CLUSTER_ONLY),
    (Checker.a_closed_bus_goes_away_everywhere, Kind.ANY),
]
