#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The host for plug-ins of docs/handlers.md, run as it stands there."""
import json
import pathlib
import signal
import sys

import harness
from shell_case import ShellCase, blocks
from support import IS_LONG, long

SETUP, POLICY, AUDIT, CALLS = blocks("docs/handlers.md", "A host for plug-ins")
# A job that was running when headwayd crashed is delivered again after its lease.
LEASE_SECONDS = 60

# Publishes calls until the file "stop" exists, and prints the outcome of each. Its arguments are
# the prefix of the ids, the pause after a call in seconds, and the tools that it asks for in turn.
AGENT = """
import gi, itertools, json, os, sys, time
gi.require_version('Headway', '1')
from gi.repository import Headway

client = Headway.Client(retry_ms=60000)
for number, tool in enumerate(itertools.cycle(sys.argv[3:])):
    if os.path.exists('stop'):
        break
    call, error = {'id': f'{sys.argv[1]}-{number}', 'tool': tool}, None
    try:
        client.publish('tools', 'tool.call', call)
    except Headway.Error as failure:
        error = failure.message
    print(json.dumps({**call, 'error': error}), flush=True)
    time.sleep(float(sys.argv[2]))
"""


class Host(ShellCase):
    def setUp(self):
        super().setUp()
        self.run_shell(SETUP)
        self.agents = []

    def start_python(self, text, *arguments, **variables):
        command = sys.executable, "-c", text, *arguments
        return harness.Program(self, command, dict(self.environment, **variables), self.folder)

    def start_policy(self, text=POLICY):
        program = self.start_python(text)
        harness.wait_for(lambda: self.guard().get("state") == "ready", "the guard")
        return program

    def start_agent(self, name, pause, *tools):
        prefix = f"{name}{len(self.agents)}"
        self.agents.append(self.start_python(AGENT, prefix, pause, *tools, HEADWAY_PROGRAM=name))
        return self.agents[-1]

    def guard(self):
        return next(iter(json.loads(self.run_shell("headway info tools --json"))["handlers"]), {})

    def call(self, agent, **call):
        """Returns the error message, which is empty if the call was published."""
        return self.run_shell(
            f"HEADWAY_PROGRAM={agent} headway pub tools tool.call '{json.dumps(call)}' "
            "2>&1 >id || true"
        )

    def published(self):
        lines = self.run_shell("headway log tools --data").splitlines()
        return [json.loads(line) for line in lines]

    def audited(self):
        path = pathlib.Path(self.folder, "audit.jsonl")
        lines = path.read_text().split("\n")[:-1] if path.exists() else []
        return [json.loads(line) for line in lines]

    def test_the_calls_of_the_page(self):
        self.start_policy()
        agent = self.start(CALLS)
        self.assertEqual(agent.wait_exit(), 1)
        self.assertIn(CALLS.partition("# ")[2].strip(), agent.err[0])
        self.assertEqual([call["id"] for call in self.published()], [1])
        self.start(AUDIT)
        harness.wait_for(lambda: len(self.audited()) == 2, "both verdicts")
        self.assertEqual(
            [(each["agent"], each["call"]["id"], each["allowed"]) for each in self.audited()],
            [("prog:coder", 1, True), ("prog:coder", 2, False)],
        )

    def test_a_malformed_call_is_denied_and_recorded(self):
        self.start_policy()
        calls = ["search", ["search"], None, {}, {"tool": ["search"]}]
        for call in calls:
            self.assertRaises(harness.Refused, self.server.publish, "tools", "tool.call", call)
        self.start(AUDIT)
        harness.wait_for(lambda: len(self.audited()) == len(calls), "the verdicts")
        self.assertEqual([each["call"] for each in self.audited()], calls)

    def test_a_flood_that_fills_the_queue_of_verdicts_is_denied_alone(self):
        self.run_shell("headway set verdicts --keep-bytes=1MiB")
        self.start_policy()
        errors = [self.call("flood", id=n, tool="search", query="x" * 100000) for n in range(7)]
        self.assertEqual(errors[0], "")
        self.assertIn("gave no verdict", errors[-1])
        self.assertEqual(self.call("quiet", id=7, tool="search", query="x" * 100000), "")
        verdicts = self.run_shell("headway log verdicts --data").splitlines()
        self.assertEqual([json.loads(line)["call"] for line in verdicts], self.published())

    def test_a_verdict_reaches_the_audit_after_the_queue_was_closed(self):
        self.start_policy()
        self.run_shell("headway close verdicts")
        self.assertEqual(self.call("coder", id=1, tool="search"), "")
        queue = json.loads(self.run_shell("headway info verdicts --json"))
        self.assertEqual((queue["storage"], queue["whenFull"]), ("durable", "refuse"))
        self.start(AUDIT)
        harness.wait_for(self.audited, "the verdict")
        self.assertEqual([each["call"] for each in self.audited()], self.published())

    def test_the_guard_exits_with_the_error_that_ends_it(self):
        other = self.start("exec headway handle tools other --phase=pre --name=policy -- true")
        other.wait_error("registered")
        policy = self.start_python(POLICY)
        self.assertEqual(policy.wait_exit(), 1)
        self.assertIn("other patterns", policy.err[-1])

    def wait_for_progress(self, agents):
        for agent, count in [(agent, len(agent.out) + 3) for agent in agents]:
            agent.wait_lines(count)

    @long(also_small=True)
    def test_every_part_is_killed_beside_a_flood(self):
        # A busy machine must be able to start Python within the guard's timeout.
        policy = POLICY.replace("name='policy'", "name='policy', timeout_ms=60000")
        self.assertNotEqual(policy, POLICY)
        starters = {
            "policy": lambda: self.start_policy(policy),
            "audit": lambda: self.start(AUDIT),
            "flood": lambda: self.start_agent("flood", "0", "shell", "search"),
        }
        parts = {name: start() for name, start in starters.items()}
        quiet = self.start_agent("quiet", "0.02", "read_file")
        floods = [starters["flood"]() for _ in range(3 if IS_LONG else 0)]
        for number in (signal.SIGKILL, signal.SIGTERM) * (10 if IS_LONG else 1):
            for name in parts if IS_LONG or number == signal.SIGKILL else ():
                self.wait_for_progress([quiet, parts["flood"], *floods])
                parts[name].process.send_signal(number)
                parts[name].process.wait()
                parts[name] = starters[name]()
            self.wait_for_progress([quiet, parts["flood"], *floods])
            self.server.restart(number)
        self.wait_for_progress([quiet, parts["flood"], *floods])
        pathlib.Path(self.folder, "stop").touch()
        for agent in quiet, parts["flood"], *floods:
            self.assertEqual(agent.wait_exit(), 0, agent.err)
        self.judge(quiet)

    def wait_for_verdicts(self, ids, allowed):
        """The deadline applies to each step, because the backlog grows with the flood."""

        def count_missing():
            audited = {each["call"]["id"] for each in self.audited() if each["allowed"] == allowed}
            return len(ids - audited)

        while (missing := count_missing()) > 0:
            harness.wait_for(
                lambda: count_missing() < missing,
                f"{missing} verdicts",
                patience=LEASE_SECONDS + harness.PATIENCE,
            )

    def judge(self, quiet):
        published = self.published()
        ids = {call["id"] for call in published}
        outcomes = [json.loads(line) for agent in self.agents for line in agent.out]
        denied = {each["id"] for each in outcomes if "not allowed" in (each["error"] or "")}
        print(f"# {len(published)} calls published, {len(denied)} denied")

        self.assertEqual({call["tool"] for call in published}, {"search", "read_file"})
        self.assertEqual(len(ids), len(published))
        self.assertEqual({each["id"] for each in outcomes if each["error"] is None} - ids, set())
        self.assertEqual([line for line in quiet.out if json.loads(line)["error"]], [])
        self.assertTrue(denied)
        self.wait_for_verdicts(ids, allowed=True)
        self.wait_for_verdicts(denied, allowed=False)


if __name__ == "__main__":
    harness.main()
