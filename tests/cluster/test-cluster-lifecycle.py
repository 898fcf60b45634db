# SPDX-License-Identifier: LGPL-2.1-or-later
"""Random clients create, use, move and close cluster buses, while random faults strike.

Each case is one round, and any seed runs by the name of its case, such as LifeCycle.test_seed_42.
The seed fixes the choices of a round but not its timing, so a failure may need several runs to
return. tests/README.md describes the parts of this test.
"""

from __future__ import annotations

import functools
import json
import os
import pathlib
import random
import re
import sys
import unittest

from cluster_harness import diagnose, main, tell, wait_until
from leader_case import JobsCase
from lifecycle_checks import abandon_statement
from lifecycle_clients import Bus, Kind, Publish, Subscriber
from lifecycle_faults import FAULTS
from lifecycle_machines import History
from lifecycle_round import Plan, Round
from support import IS_LONG, SEED, long, needs

# Most of these stall or fill a disk while its machine joins a bus.
FIXED_SEEDS = [2, 3, 4, 6, 7, 10, 12]
N_LONG_ROUNDS = 52


class Seeds(unittest.TestCase):
    def test_the_fixed_seeds_have_every_fault(self) -> None:
        planned = {fault for seed in FIXED_SEEDS for fault in Plan(seed).faults}
        self.assertEqual(planned, set(FAULTS))


class Clashes(unittest.TestCase):
    MESSAGE = {"id": 4, "type": "message", "data": 7}
    CLOSE = {"id": 4, "type": "session_closed", "data": {}}

    def find(self, *subscribers: list[dict], publishes: tuple[Publish, ...] = ()) -> set[int]:
        """Each subscriber gets each of its events on a connection of its own."""
        bus = Bus("jobs", Kind.SHARED, list(publishes))
        for events in subscribers:
            bus.subscribers.append(Subscriber(History(), bus, []))
            for event in events:
                bus.subscribers[-1].read([f"data: {json.dumps(event)}\n".encode(), b"\n"])
        return {event.id for event in bus.find_clashes()}

    def test_two_events_with_one_id_are_found(self) -> None:
        for other in self.CLOSE, {**self.MESSAGE, "data": 8}:
            self.assertEqual(self.find([other, self.MESSAGE]), {4})
            self.assertEqual(self.find([other], [self.MESSAGE]), {4})
            self.assertEqual(self.find([other], publishes=(Publish(7, 4, 0, 0),)), {4})

    def test_one_event_with_two_ids_is_found(self) -> None:
        self.assertEqual(self.find([self.MESSAGE, {**self.MESSAGE, "id": 5}]), {4, 5})

    def test_an_event_may_be_repeated(self) -> None:
        for event in self.MESSAGE, self.CLOSE:
            self.assertEqual(self.find([event, event], [event]), set())


class Remedy(JobsCase):
    def test_the_reference_frees_a_name_after_a_crash_at_the_end_of_a_move_out(self) -> None:
        a, b = self.pair()
        frames = b.follow()
        a.post({}, {})
        self.sql(
            "CREATE FUNCTION headway.stall() RETURNS trigger LANGUAGE plpgsql "
            "AS 'BEGIN PERFORM pg_sleep(300); RETURN NULL; END';"
            "CREATE TRIGGER stall AFTER UPDATE ON headway.bus FOR EACH ROW "
            "WHEN (NEW.state = 'closed') EXECUTE FUNCTION headway.stall()"
        )
        a.call("PATCH", "", {"storage": "durable"})
        stalled = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
        pid = wait_until(lambda: self.sql(stalled), "the last step of the move")
        a.daemon.close()
        self.sql(f"SELECT pg_terminate_backend({pid}); DROP TRIGGER stall ON headway.bus")
        a.start()
        b.post({}, status=503)
        c = self.machine("c")
        refusal = c.call("PUT", "", {"storage": "cluster"}, 409)
        self.assertIn("machine a has not finished moving", refusal["error"])

        self.sql(abandon_statement("jobs"))
        wait_until(lambda: b.ask("GET")[0] == 404, "the close on b")
        self.assertEqual(tell(frames), [1, 2, "bus"])
        self.assertEqual((a.call("GET")["storage"], a.replay()), ("durable", [1, 2]))
        c.join().post({})


@needs("preloading")
@long(also_small=True)
class LifeCycle(JobsCase):
    def run_round(self, seed: int) -> None:
        round = Round(self, Plan(seed))
        round.run()
        if round.failure is not None:
            # The summary of a run quotes only the last lines, so the history comes first.
            diagnose(round.report())
            build = pathlib.Path(os.environ["G_TEST_BUILDDIR"]).parent.name
            command = f"scripts/run-tests.py {build}/cluster-lifecycle:LifeCycle.test_seed_{seed}"
            self.fail(f"{round.failure}\nin the round with {round.plan}\nTo repeat it: {command}")
        n_events = sum(len(bus.publishes) for bus in round.buses)
        n_buses, n_shared = len(round.database.rows()), round.database.count_shared_commits()
        diagnose(f"{round.plan}: {n_buses} buses, {n_events} events, {n_shared} shared commits")


def choose_seeds() -> list[int]:
    names = " ".join([os.environ.get("HEADWAY_CASE", ""), *sys.argv[1:]])
    if named := re.findall(r"test_seed_(\d+)", names):
        return list(map(int, named))
    return random.Random(SEED).sample(range(10**6), N_LONG_ROUNDS) if IS_LONG else FIXED_SEEDS


if __name__ == "__main__":
    for seed in choose_seeds():
        setattr(LifeCycle, f"test_seed_{seed}", functools.partialmethod(LifeCycle.run_round, seed))
    main()
