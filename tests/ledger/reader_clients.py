# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs the real clients, and keeps a record of what each reader tells its application.

reader_judge.py describes the items of a record.
"""
import datetime
import json
import os
import pathlib
import re
import socket
import sys

from book import number_of
from gate import receive

HERE = pathlib.Path(__file__).resolve().parent


class Reader:
    def __init__(self, cell, client, bus, gate, parameters):
        self.cell, self.client, self.bus, self.gate = cell, client, bus, gate
        self.parameters = parameters
        self.address = gate.addresses[client.transport]
        self.record = []
        self.seen = set()
        self.has_ended = False

    def note(self, kind, *details):
        if kind == "event":
            event_type, topic, is_null = details
            if event_type == "session_closed":
                self.record.append(("closed",))
                return
            details = (number_of(event_type), topic, is_null)
            self.seen.add(details[0])
        self.has_ended |= kind == "end"
        self.record.append((kind, *details))


class Runner:
    """Runs all readers of one kind. Most clients leave and return by themselves."""

    def __init__(self, world, readers):
        self.world, self.readers = world, readers
        self.start()

    def spawn(self, command, on_line, on_exit):
        ours, theirs = socket.socketpair()
        env = self.world.setup.client_env
        with theirs:
            process = self.world.spawn(command, env, stdout=theirs, stderr=theirs)
        self.world.cleanups.enter_context(ours)
        rest = b""

        def on_readable():
            nonlocal rest
            data = receive(ours)
            *lines, rest = (rest + data).split(b"\n")
            for line in lines:
                on_line(line.decode())
            if not data:
                self.world.loop.close(ours)
                on_exit(process.wait())

        self.world.loop.watch(ours, on_readable)
        return process

    def leave(self):
        """The streams have been cut."""

    def come_back(self):
        """The gates are open again."""


class Driver(Runner):
    """One process for many readers, which prints each item with the index of its reader."""

    def start(self):
        self.messages = []
        orders = [[r.client.flavor, r.address, r.bus.name, r.parameters] for r in self.readers]
        path = self.world.folder / f"{type(self).__name__}.json"
        path.write_text(json.dumps(orders))
        self.spawn([*self.command(), path], self.on_line, self.on_exit)

    def on_line(self, line):
        if line.startswith("["):
            index, *item = json.loads(line)
            self.readers[index].note(*item)
        else:
            self.messages.append(line)

    def on_exit(self, status):
        raise AssertionError("\n".join([f"a driver has exited with {status}", *self.messages]))


class PythonDriver(Driver):
    def command(self):
        return [sys.executable, "-B", HERE / "reader-driver.py"]


class NodeDriver(Driver):
    def command(self):
        return ["node", HERE / "reader-driver.mjs", self.world.setup.node_package]


def to_argument(name, value):
    if name == "since":
        value = datetime.datetime.fromtimestamp(value / 1000, datetime.timezone.utc).isoformat()
    if name == "topic":
        return value
    return f"--{name}" if value is True else f"--{name}={value}"


class Command(Runner):
    def start(self):
        for reader in self.readers:
            self.run(reader)

    def run(self, reader, *arguments):
        connection = "--http" if reader.client.transport == "http" else "--bus-address"
        command = [
            f"{self.world.setup.client_build}/src/cli/headway",
            *(reader.client.flavor, reader.bus.name, "--json", f"{connection}={reader.address}"),
            *(to_argument(*parameter) for parameter in reader.parameters.items()),
            *arguments,
        ]
        reader.message = ""
        reader.process = self.spawn(
            command,
            lambda line: self.on_line(reader, line),
            lambda status: self.on_exit(reader, status),
        )

    def on_line(self, reader, line):
        if line.startswith("{"):
            self.on_envelope(reader, json.loads(line))
        else:
            self.on_message(reader, line)

    def on_message(self, reader, line):
        reader.message = line

    def on_envelope(self, reader, envelope):
        kind, data = envelope["type"], envelope["data"]
        if "topic" in envelope:
            reader.note("event", kind, envelope["topic"], data is None)
        elif kind == "gap":
            reader.note("loss", data.get("count") or -1)
        elif kind == "replay_complete" and data.get("truncated"):
            reader.note("truncated")

    def on_exit(self, reader, status):
        assert status >= 0, f"{reader.cell} has died of signal {-status}: {reader.message}"
        reader.note("end", f"status {status}: {reader.message}")


class CursorFile(Command):
    """`log --follow`, which is stopped while it is away, so that only its file has the position."""

    LOSS = re.compile(
        r"(?P<count>\d+) events? (of \S+ )?lost (between|at id) (?P<first>\d+)"
        r"|may be missing(; continuing with| between) (?P<next>\d+)|unknown position"
    )

    def run(self, reader):
        reader.losses, reader.is_leaving, reader.is_away = [], False, False
        path = os.path.join(self.world.folder, "-".join(reader.cell))
        is_live = reader.cell.start == "live"
        super().run(reader, "--follow", f"--cursor-file={path}", *["--last=0"] * is_live)

    def on_message(self, reader, line):
        super().on_message(reader, line)
        if found := self.LOSS.search(line):
            place = int(found["first"] or found["next"] or 0)
            reader.losses.append((place, int(found["count"] or -1)))
        elif "no longer stores its older events" in line:
            reader.note("truncated")

    def note_losses(self, reader, up_to):
        """Standard error overtakes the buffered events, so the ids of a loss give its place."""
        while reader.losses and reader.losses[0][0] <= up_to:
            reader.note("loss", reader.losses.pop(0)[1])

    def on_envelope(self, reader, envelope):
        self.note_losses(reader, envelope.get("seq") or envelope["id"])
        super().on_envelope(reader, envelope)

    def on_exit(self, reader, status):
        self.note_losses(reader, float("inf"))
        reader.is_away = reader.is_leaving and status in (0, 3)
        if not reader.is_away:
            super().on_exit(reader, status)

    def stop_those_that_wait(self):
        running = [reader for reader in self.readers if not (reader.is_away or reader.has_ended)]
        for reader in running:
            if "waiting to reconnect" in reader.message and not reader.is_leaving:
                reader.is_leaving = True
                reader.process.terminate()
        return len(running)

    def leave(self):
        assert self.world.loop.count_down(self.stop_those_that_wait), "`log` has missed the cut"

    def come_back(self):
        for reader in self.readers:
            if reader.is_away:
                self.run(reader)
