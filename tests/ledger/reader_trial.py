# SPDX-License-Identifier: LGPL-2.1-or-later
"""Takes many readers through one disruption of one headwayd."""
import collections
import itertools
import math

from book import Entry
from gate import Gate
from reader_clients import NodeDriver, Reader
from reader_judge import NEEDLESS, RIGHT, Facts, has_close, judge
from reader_table import (
    BUSES,
    CLIENTS,
    DISRUPTIONS,
    OPTIONS,
    PUBLISHES,
    STARTS,
    TABLE,
    TIMES,
    has_replay,
)


def describe(item):
    kind, *details = item
    if kind == "event":
        return f"-{details[1]}" if details[0] is None else str(details[0])
    return f"{kind}({details[0]})" if details else kind


class ReaderTrial:
    table = TABLE

    def __init__(self, world, cells):
        self.world, self.loop = world, world.loop
        self.disruption = DISRUPTIONS[cells[0].disruption]
        self.buses, self.gates = {}, {}
        self.passed = {}
        self.snapshots = collections.defaultdict(list)
        self.readers = [self.add_reader(cell) for cell in cells]

    @staticmethod
    def bus_name(cell):
        return f"{cell.time}-{cell.publishes}-{cell.bus}"

    @staticmethod
    def needs_node(cell):
        return CLIENTS[cell.client].runner is NodeDriver

    def add_reader(self, cell):
        name, gate_name = self.bus_name(cell), f"{cell.time}-{cell.publishes}"
        if name not in self.buses:
            self.buses[name] = self.disruption.bus(self.world, name)
            for step in BUSES[cell.bus]:
                step(self.buses[name])
        if gate_name not in self.gates:
            self.gates[gate_name] = Gate(self.world, gate_name, TIMES[cell.time])
        bus = self.buses[name]
        parameters = {**STARTS[cell.start].parameters(bus), **OPTIONS[cell.option].parameters}
        return Reader(cell, CLIENTS[cell.client], bus, self.gates[gate_name], parameters)

    def take_snapshots(self):
        for bus in self.buses.values():
            self.snapshots[bus].append(bus.snapshot())

    def count_unconnected(self):
        running = sum(not reader.has_ended for reader in self.readers)
        return running - sum(gate.streams() for gate in self.gates.values())

    def count_unstalled(self):
        due = [r for r in self.readers if has_replay(r.cell) and r.gate.allowance < math.inf]
        return sum(not r.has_ended for r in due) - sum(g.stalled() for g in self.gates.values())

    def catch_up(self, readers):
        """It is for the judge to say what a reader lacks that does not get there."""
        marks = {bus: bus.publish_marks() for bus in {reader.bus for reader in readers}}
        self.loop.count_down(
            lambda: sum(not r.has_ended and not marks[r.bus] <= r.seen for r in readers)
        )

    def begin(self):
        for bus in self.buses.values():
            self.loop.until(bus.has_dropped_ballast, f"{bus.name} has overflowed")
        self.disruption.prepare(self.world)
        self.take_snapshots()
        kinds = collections.defaultdict(list)
        for reader in self.readers:
            kinds[reader.client.runner].append(reader)
        self.runners = [runner(self.world, readers) for runner, readers in kinds.items()]
        assert self.loop.count_down(self.count_unconnected), "not all readers have connected"
        assert self.loop.count_down(self.count_unstalled), "not all replays have begun"
        for bus in {reader.bus for reader in self.flowing()}:
            bus.publish_round()
        self.catch_up(self.flowing())

    def flowing(self):
        return [reader for reader in self.readers if reader.gate.allowance == math.inf]

    def missing_publishes(self, when):
        return [reader for reader in self.readers if when in PUBLISHES[reader.cell.publishes]]

    def publish(self, when):
        for bus in {reader.bus for reader in self.missing_publishes(when)}:
            bus.publish_round()

    def cut(self, readers):
        if not self.disruption.cuts:
            return
        self.world.settle()
        for gate in self.gates.values():
            gate.shut()
        for gate in {reader.gate for reader in readers}:
            gate.cut()

    def outrun_filters(self):
        """Only the notice that ends a stream takes a reader with a pattern past this event."""
        leaving = self.missing_publishes("before")
        for bus in {reader.bus for reader in self.flowing()} - {reader.bus for reader in leaving}:
            bus.publish(Entry("out.news", "bob"))
            self.passed[bus] = len(bus.entries)

    def disrupt(self):
        """A reader that is to miss no earlier publish stays until the disruption, and sees it."""
        if self.disruption.is_visit:
            self.cut([])
        else:
            self.cut(self.missing_publishes("before"))
            self.publish("before")
        if self.disruption.stops:
            self.outrun_filters()
        self.disruption.happen(self.world)
        self.cut(self.readers)
        for runner in self.runners if self.disruption.cuts else []:
            runner.leave()
        self.publish("after")

    def must_close(self, reader):
        """A reader that returns to a new bus of that name may go on with it after a gap."""
        return self.disruption.is_visit and "after" not in PUBLISHES[reader.cell.publishes]

    def finish(self):
        for reader, status in zip(self.readers, itertools.cycle(self.disruption.statuses)):
            reader.gate.statuses.append(status)
        for gate in self.gates.values():
            gate.open()
        for runner in self.runners:
            runner.come_back()
        self.loop.count_down(self.count_unconnected)
        closing = list(filter(self.must_close, self.readers))
        self.loop.count_down(lambda: sum(not has_close(reader.record) for reader in closing))
        self.world.settle()
        # Any earlier, this would make a machine join the buses before its readers ask for them.
        self.take_snapshots()
        # The first marks can be part of a replay, which the removals of values follow.
        for _ in range(2):
            self.catch_up(self.readers)
            self.take_snapshots()

    def facts(self, reader, snapshot):
        bus, start, option = reader.bus, STARTS[reader.cell.start], OPTIONS[reader.cell.option]
        matching = {number for number, entry in enumerate(bus.entries) if option.matches(entry)}
        is_fair = "fair" in reader.parameters
        end = self.snapshots[bus][-1]
        is_protected = bus.has_reserve and bool(option.parameters) and reader.cell.start != "values"
        if is_protected:
            snapshot, end = bus.with_reserve(snapshot), bus.with_reserve(end)
        return Facts(
            bus.entries,
            matching,
            sorted(matching.intersection(start.replay(bus, snapshot)))[-start.limit :],
            snapshot,
            end,
            has_values="values" in reader.parameters,
            is_fair=is_fair,
            may_repeat=is_fair and reader.client.repeats and self.disruption.cuts,
            may_end=self.disruption.ends_streams,
            is_blind=self.world.storage in self.disruption.blinds,
            knows_topics=is_protected,
            passed=self.passed.get(bus, 0),
            closed=bus.closed if self.must_close(reader) else 0,
        )

    def verdict(self, reader):
        cell, snapshots = reader.cell, self.snapshots[reader.bus]
        # A stream needs no position before its replay has begun. If it is cut that early, the
        # reader may start with its next connection.
        may_start_later = has_replay(cell) and TIMES[cell.time] == 0 and self.disruption.cuts
        for snapshot in snapshots[:-1] if may_start_later else snapshots[:1]:
            verdict, explanation = judge(self.facts(reader, snapshot), reader.record)
            if verdict in (RIGHT, NEEDLESS):
                return verdict, ""
        told = " ".join(map(describe, reader.record))
        return verdict, f"{explanation}; it began at {snapshot.length}, and got: {told}"

    def run(self):
        self.begin()
        self.disrupt()
        self.finish()
        verdicts = {"/".join(reader.cell): self.verdict(reader) for reader in self.readers}
        for gate in self.gates.values():
            gate.shut()
            gate.cut()
        self.world.machine.stop()
        return verdicts
