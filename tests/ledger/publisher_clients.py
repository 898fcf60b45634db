# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs the real clients, and keeps a record of what each publishing program is told.

A program is a process that publishes the lines of its input, such as `event-3`. It prints the items
that publisher_judge.py describes, among the messages of its client.
"""
import contextlib
import json
import os
import pathlib
import re
import signal
import socket
import sys

from gate import receive, send

HERE = pathlib.Path(__file__).resolve().parent
COUNT = re.compile(r"(\d+) (?:of the|events? for bus)|unsent at exit: (\d+)")
# Ctrl-C ends a command, and the shell goes on to report that.
COMMANDS = """trap 'is_over=1' INT
echo "pid $$"
while [ -z "$is_over" ] && read -r line; do
  if "$@" "$line"; then kind=confirmed; else kind=doubt; fi
  echo "[\\"$kind\\", ${line#event-}]"
done
[ -z "$is_over" ] || echo "[\\"failed\\", ${line#event-}]"
"""
PIPE = """trap : INT
echo "pid $$"
if "$@"; then echo '["flushed"]'; else echo '["failed", 0]'; fi"""


class Program:
    def __init__(self, world, cell, way, gate):
        self.loop, self.cell, self.way, self.gate = world.loop, cell, way, gate
        self.address, self.topic = gate.addresses[way.transport], "_".join(cell)
        self.ours, self.theirs = map(world.cleanups.enter_context, socket.socketpair())
        self.record, self.lines, self.rest = [], [], b""
        self.handed, self.has_ended = 0, False
        self.pid = self.pidfd = None  # from its first line
        self.cleanups = world.cleanups
        self.loop.watch(self.ours, self.on_readable)

    def hand_over(self, end):
        line = self.way.line % b"event-%d" + b"\n"
        send(self.ours, b"".join(line % number for number in range(self.handed, end)))
        self.handed = end

    def end_input(self):
        self.ours.shutdown(socket.SHUT_WR)

    def press_ctrl_c(self):
        """As in a terminal, the signal reaches the command that a shell is running."""
        if self.way.run is not run_python:
            os.killpg(self.pid, signal.SIGINT)
            return
        with contextlib.suppress(ProcessLookupError):
            signal.pidfd_send_signal(self.pidfd, signal.SIGINT)

    def is_asleep(self):
        """Whether none of its threads has work."""
        try:
            paths = pathlib.Path(f"/proc/{self.pid}/task").glob("*/stat")
            states = {path.read_text().rpartition(")")[2].split()[0] for path in paths}
        except OSError:
            return True
        return states <= {"S", "Z"}

    def on_readable(self):
        data = receive(self.ours)
        *lines, self.rest = (self.rest + data).split(b"\n")
        for line in map(bytes.decode, lines):
            self.lines.append(line)
            if line.startswith('["'):
                self.record.append(tuple(json.loads(line)))
            elif line.startswith("pid "):
                self.pid = int(line.split()[1])
                if self.cell.life == "ctrl-c" and self.way.run is run_python:
                    self.pidfd = os.pidfd_open(self.pid)  # the driver reaps it, which frees the id
                    self.cleanups.callback(os.close, self.pidfd)
            elif line.startswith("RecursionError"):
                self.record.append(("crashed", "RecursionError"))
            elif line.startswith("gi.repository.Headway.Error"):  # of the final flush in a child
                self.record.append(("failed", 0))
            elif found := COUNT.search(line):
                self.record.append(("count", int(found[1] or found[2])))
        if not data:
            self.has_ended = True
            self.loop.unwatch(self.ours)


def hear_ctrl_c():
    """A test that runs in the background inherits an ignored SIGINT."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)


def spawn(world, command, **options):
    """Nothing reaps the process before its group is killed, so the id cannot be reused."""
    env = {**world.setup.client_env, "HEADWAY_TOKEN": world.token}
    env = {name: value for name, value in env.items() if value}
    process = world.spawn(command, env, start_new_session=True, preexec_fn=hear_ctrl_c, **options)
    world.cleanups.callback(os.killpg, process.pid, signal.SIGKILL)


def spawn_one(world, program, command):
    with program.theirs as file:
        spawn(world, command, stdin=file, stdout=file, stderr=file)


def run_commands(world, programs, script=COMMANDS):
    for program in programs:
        connection = "--http" if program.way.transport == "http" else "--bus-address"
        command = [f"{world.setup.client_build}/src/cli/headway", "pub"]
        command += [f"{connection}={program.address}", *program.way.flavor.split()]
        command += [world.buses[0].name, program.topic]
        spawn_one(world, program, ["sh", "-c", script, "sh", *command])


def run_pipes(world, programs):
    run_commands(world, programs, PIPE)


def order(world, program):
    target = program.address, world.buses[0].name, program.topic
    return [*program.way.flavor.split(), program.cell.life, *target, world.retry_ms]


def run_node(world, programs):
    command = ["node", HERE / "publisher-driver.mjs", world.setup.node_package]
    for program in programs:
        spawn_one(world, program, [*command, json.dumps(order(world, program))])


def run_python(world, programs):
    orders = {program.theirs.fileno(): order(world, program) for program in programs}
    command = [sys.executable, "-B", HERE / "publisher-driver.py", json.dumps([*orders.items()])]
    command.append(f"{world.setup.source}/src/lib/bindings/gi/overrides")
    spawn(world, command, pass_fds=list(orders))
    for program in programs:
        program.theirs.close()
