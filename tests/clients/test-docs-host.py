#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The host with a bus for each session of docs/handlers.md, run as it stands there."""
import json
import pathlib
import signal
import sys

import harness
from shell_case import ShellCase, blocks
from support import IS_LONG, long
from support.dbus_client import GLib

GUARD, CHECK, AGENT, READER = blocks("docs/handlers.md", "A host with a bus for each session")
SESSIONS = 2000 if IS_LONG else 100

# Agents on plain D-Bus, which all have one principal. Each of the sessions from the first argument up
# to the second has as many calls under way as the third says. It asks for an allowed and a forbidden
# tool in turn, until the file "stop" exists and each was decided once. Prints each outcome.
AGENTS = """
import itertools, json, os, sys
from gi.repository import Gio, GLib

NAME = 'org.headway.Headway1'
first, last, width = map(int, sys.argv[1:])
connection, numbers, running = Gio.bus_get_sync(Gio.BusType.SESSION), itertools.count(), 0
sessions = itertools.cycle(range(first, last))
calls = ((f'session.{session}', tool) for session in sessions for tool in ('search', 'shell'))

def send(bus, call):
    arguments = GLib.Variant('(sss)', (bus, 'tool.call', json.dumps(call)))
    connection.call(NAME, '/org/headway/Headway1', NAME + '.Manager', 'Publish', arguments, None,
                    0, 120000, None, on_answer, (bus, call))

def on_answer(_, result, sent):
    global running
    error = None
    try:
        connection.call_finish(result)
    except GLib.Error as failure:
        error = failure.message
    if error is not None and 'Error.Denied' not in error:
        GLib.timeout_add(100, send, *sent)
        return
    print(json.dumps({'bus': sent[0], **sent[1], 'error': error}), flush=True)
    running -= 1
    start_next()

def start_next():
    global running
    number = next(numbers)
    if number < 2 * (last - first) or not os.path.exists('stop'):
        bus, tool = next(calls)
        running += 1
        send(bus, {'id': number, 'tool': tool})

for _ in range(width):
    start_next()
while running:
    GLib.MainContext.default().iteration(True)
"""


class Host(ShellCase):
    def setUp(self):
        super().setUp()
        self.script("check", CHECK)

    def start_guard(self, text=GUARD):
        guard = self.start(text)
        guard.wait_error("registered")
        return guard

    def follow(self, count):
        reader = self.start(READER)
        events = []

        def has_all():
            lines = [line for line in reader.out if line.startswith("data:")]
            events[:] = [each for line in lines if "topic" in (each := json.loads(line[5:]))]
            return len(events) >= count

        reader.wait(has_all, "the events")
        return [(event["topic"], event["data"].get("id")) for event in events]

    def test_the_calls_of_the_page(self):
        self.start_guard()
        agent = self.start(AGENT)
        self.assertEqual(agent.wait_exit(), 1)
        self.assertIn(AGENT.partition("# ")[2].strip(), agent.err[0])
        self.assertEqual(self.follow(2), [("update", None), ("tool.call", 1)])
        self.run_shell("headway close session.17")
        self.assertEqual(self.start(AGENT.replace("session.17", "session.18")).wait_exit(), 1)

    def test_only_a_trusted_session_may_use_other_tools(self):
        pathlib.Path(self.folder, "trusted").write_text("session.17\n")
        self.start_guard()
        self.run_shell(AGENT)
        self.assertEqual(self.follow(3)[-1], ("tool.call", 2))
        self.assertEqual(self.start(AGENT.replace("session.17", "session.1")).wait_exit(), 1)

    def test_a_malformed_call_is_denied(self):
        self.start_guard()
        self.server.bus("session.1")
        for call in "search", ["search"], None, {}, {"tool": ["search"]}:
            self.assertRaises(harness.Refused, self.server.publish, "session.1", "tool.call", call)

    def start_agents(self, *numbers):
        command = sys.executable, "-c", AGENTS, *map(str, numbers)
        return harness.Program(self, command, self.environment, self.folder)

    @long(also_small=True)
    def test_the_guard_and_headwayd_are_killed_beside_a_flood(self):
        # A crash erases a bus in memory, and with it any call that had passed unchecked.
        for session in range(SESSIONS + 1):
            self.server.bus(f"session.{session}", storage=GLib.Variant("s", "durable"))
        # A busy machine must be able to start the commands in time. jq takes 30 ms to start.
        command = GUARD.replace("--name=policy", "--name=policy --timeout=1m")
        self.script(
            "check",
            'read -r event; case $event in *search*) exit 0; esac; echo "not allowed" >&2; exit 1',
        )
        guard = self.start_guard(command)
        quiet, flood = self.start_agents(1, SESSIONS + 1, 16), self.start_agents(0, 1, 60)

        def wait_for_progress():
            for agents, count in [(each, len(each.out) + 40) for each in (quiet, flood)]:
                agents.wait_lines(count)

        for number in (signal.SIGKILL, signal.SIGTERM) * (5 if IS_LONG else 1):
            wait_for_progress()
            guard.process.send_signal(number)
            guard.process.wait()
            guard = self.start_guard(command)
            wait_for_progress()
            self.server.restart(number)
        wait_for_progress()
        pathlib.Path(self.folder, "stop").touch()
        for count in range(200, 2 * SESSIONS + 1, 200):
            quiet.wait_lines(count)
        self.assertEqual([each.wait_exit() for each in (quiet, flood)], [0, 0])
        self.judge([json.loads(line) for line in quiet.out + flood.out])

    def read_calls(self, bus):
        calls, after = [], 0
        while events := self.server.http("GET", f"/bus/{bus}/log?after={after}").json()["events"]:
            calls += [(bus, event["data"]["id"], event["data"]["tool"]) for event in events]
            after = events[-1]["id"]
        return calls

    def judge(self, outcomes):
        buses = {f"session.{session}" for session in range(SESSIONS + 1)}
        published = {call for bus in buses for call in self.read_calls(bus)}
        allowed = {
            (each["bus"], each["id"], "search") for each in outcomes if each["tool"] == "search"
        }
        self.assertEqual({bus for bus, *_ in allowed}, buses)
        self.assertEqual(published, allowed)
        self.assertEqual(
            {(each["tool"], (each["error"] or "").rpartition(": ")[2]) for each in outcomes},
            {("search", ""), ("shell", "not allowed")},
        )


if __name__ == "__main__":
    harness.main()
