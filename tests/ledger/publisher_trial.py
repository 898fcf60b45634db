# SPDX-License-Identifier: LGPL-2.1-or-later
"""Takes many publishing programs through one disruption. Each has a topic on the same bus."""
import collections
import math

from gate import Gate
from publisher_clients import Program, run_node
from publisher_judge import REPORTS_MAX, Facts, count_silent, judge
from publisher_table import LIVES, OBSTACLES, TABLE, TIMES, WAYS

# The number of events that a program has got at the end of each stage.
STARTED, BEFORE, DURING, AFTER = 2, 3, 5, 7
# One Ctrl-C may end a call, and each further one a wait at the exit.
PRESSES = 3
LOOKS = 15  # at which a program was asleep, after which it counts as waiting


class PublisherTrial:
    table = TABLE

    def __init__(self, world, cells):
        self.world, self.loop = world, world.loop
        self.disruption = OBSTACLES[cells[0].disruption]
        self.bus = self.disruption.bus(
            world, self.bus_name(cells[0]), ring_size=(2 + REPORTS_MAX) * AFTER * len(cells)
        )
        self.gates = {}
        self.programs = [Program(world, c, WAYS[c.way], self.find_gate(c)) for c in cells]
        self.logs = []
        world.n_clients = len(cells)

    @staticmethod
    def bus_name(cell):
        return "feed"

    @staticmethod
    def needs_node(cell):
        return WAYS[cell.way].run is run_node

    def find_gate(self, cell):
        key = cell.time, LIVES[cell.life].is_interrupted
        if key not in self.gates:
            self.gates[key] = Gate(self.world, f"gate-{len(self.gates)}", math.inf)
        return self.gates[key]

    def begin_log(self):
        self.logs.append(collections.defaultdict(list))
        self.position = 0

    def read_log(self):
        while page := self.bus.call("GET", f"/log?after={self.position}"):
            for event in page["events"]:
                if str(event["data"]).startswith("event-"):
                    self.logs[-1][event["topic"]].append(int(event["data"].split("-")[1]))
                self.position = event.get("id", self.position)
            if not page["more"]:
                break

    def facts(self, program):
        cell, way = program.cell, program.way
        # An exit has only so much time.
        has_time = cell.life == "flush" or LIVES[cell.life].stays
        return Facts(
            program.handed,
            [log[program.topic] for log in self.logs],
            may_repeat=way.repeats and self.disruption.cuts,
            may_fail=not (has_time and cell.disruption in way.outlasts),
        )

    def count_open(self, program):
        if program.has_ended:
            return 0
        is_ending = program.handed == AFTER and not LIVES[program.cell.life].stays
        return is_ending + count_silent(self.facts(program), program.record)

    def await_outcomes(self, programs):
        """It is for the judge to say what a program lacks that does not get there."""

        def remaining():
            self.read_log()
            return sum(map(self.count_open, programs))

        self.loop.count_down(remaining)

    def begin(self):
        if self.disruption is OBSTACLES["failover"]:
            self.world.declare_token()
            # Over D-Bus, only a named principal has the same keys on all machines.
            self.world.env["LEDGER_PRINCIPAL"] = "shared"
        self.bus.create()
        self.disruption.prepare(self.world)
        self.begin_log()
        for (moment, _), gate in self.gates.items():
            gate.trigger = b"event-%d" % STARTED if TIMES[moment] else None
        for run in {program.way.run for program in self.programs}:
            run(self.world, [program for program in self.programs if program.way.run is run])
        for end in STARTED, BEFORE:
            for program in self.programs:
                program.hand_over(end)
            self.await_outcomes(self.programs)

    def disrupt(self):
        self.world.settle()
        for gate in self.gates.values():
            gate.shut()
        for program in self.programs:
            if TIMES[program.cell.time]:
                program.hand_over(DURING)
        self.disruption.happen(self.world)
        self.begin_log()
        for gate in self.gates.values():
            if self.disruption.cuts:
                gate.cut()
            gate.thaw()
            gate.open()

    def await_sleep(self, programs):
        """A signal would otherwise hit Python between two exit handlers, or within a warning."""
        looks = dict.fromkeys(programs, LOOKS)

        def remaining():
            for program in programs:
                looks[program] = 0 if program.has_ended else looks[program] - program.is_asleep()
            return sum(max(count, 0) for count in looks.values())

        self.loop.count_down(remaining)

    def finish(self):
        interrupted = [p for p in self.programs if LIVES[p.cell.life].is_interrupted]
        for gate in {program.gate for program in interrupted}:
            gate.shut()
            for link in gate.links:
                link.freeze()
        for program in self.programs:
            program.hand_over(AFTER)
            if not LIVES[program.cell.life].stays:
                program.end_input()
        for _ in range(PRESSES):
            self.await_sleep(interrupted)
            for program in interrupted:
                program.press_ctrl_c()
        self.await_outcomes([program for program in self.programs if not program.way.awaits_room])
        self.disruption.relieve(self.world)
        self.await_outcomes([program for program in self.programs if program.way.awaits_room])
        self.read_log()

    def verdict(self, program):
        facts = self.facts(program)
        verdict, explanation = judge(facts, program.record)
        if not explanation and self.count_open(program):
            verdict, explanation = "stuck", "the program does not end"
        if 0 not in facts.logs[0]:
            verdict, explanation = "broken", "the program has failed before the disruption"
        return verdict, explanation and f"{explanation}; {facts.logs}; it printed {program.lines}"

    def run(self):
        self.begin()
        self.disrupt()
        self.finish()
        verdicts = {"/".join(program.cell): self.verdict(program) for program in self.programs}
        for gate in self.gates.values():
            gate.shut()
            gate.cut()
        self.world.machine.stop()
        return verdicts
