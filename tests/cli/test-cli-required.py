#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""`headway handle --required`: no event passes unchecked while the guard is away."""
import json
import os
import pathlib
import signal
import subprocess

from cli_case import Case, main
from support import needs

GUARD = "handle", "b", "t.*", "--phase=pre", "--on-error=deny", "--name=guard"
# It denies the topic t.bad, marks all other events, and waits while the file `hold` exists.
SCRIPT = """touch "$0/asked"; while [ -e "$0/hold" ]; do sleep 0.02; done
[ $HEADWAY_TOPIC != t.bad ] && echo '"checked"'"""
NAME = "org.headway.Headway1"


class Required(Case):
    def setUp(self):
        super().setUp()
        self.run_headway("create", "b", "--storage=durable")

    def guard(self, options="--required --timeout=60s"):
        program = self.start(*GUARD, *options.split(), "--", "sh", "-c", SCRIPT, self.folder)
        program.wait_error("registered")
        return program

    def stop(self, guard):
        guard.process.terminate()
        self.assertEqual(guard.wait_exit(), 0)

    def handlers(self, member="state"):
        info = json.loads(self.run_headway("info", "b", "--json")[0])
        return [handler[member] for handler in info.get("handlers", [])]

    def logged(self, pattern="t.*"):
        lines = self.run_headway("log", "b", pattern, "--json")[0].splitlines()
        return [(event["topic"], event["data"]) for event in map(json.loads, lines)]

    def wait_for_publishes(self, count):
        line = f"headway_publishes_undecided {count}\n"
        self.wait(lambda: line in self.run_headway("metrics")[0])

    def assert_gone(self):
        self.assertIn("handler_gone", self.run_headway("pub", "b", "t.a", "1", status=1)[1])

    def assert_unguarded(self):
        self.run_headway("pub", "b", "t.bad", "1")
        self.restart_daemon(signal.SIGKILL)
        self.assertEqual(self.handlers(), [])

    def test_publishes_wait_for_the_guard_after_a_crash_and_a_restart(self):
        guard = self.guard()
        for number in signal.SIGKILL, signal.SIGTERM:
            guard.process.send_signal(signal.SIGSTOP)
            self.restart_daemon(number)
            self.assertEqual((self.handlers(), self.handlers("required")), (["expected"], [True]))
            publishers = [
                self.start(*way, "pub", "b", topic, "1")
                for way in ([], [f"--http={self.unix_url}"])
                for topic in ("t.bad", "t.good")
            ]
            self.wait_for_publishes(4)
            self.run_headway("pub", "b", "other", "1")
            guard.process.send_signal(signal.SIGCONT)
            self.assertEqual([each.wait_exit() for each in publishers], [1, 0, 1, 0])
        self.assertEqual(self.logged(), [("t.good", "checked")] * 4)

    def test_it_is_gone_after_its_exit_and_after_its_timeout_at_each_start(self):
        guard = self.guard("--required --timeout=300ms")
        self.stop(guard)
        self.assertIn("without --required", guard.err[-1])
        self.assertIn(", required: gone", self.run_headway("info", "b")[0])
        self.assert_gone()
        for _ in range(2):
            self.restart_daemon()
            self.assert_gone()
        self.guard()
        self.assertEqual(self.handlers(), ["ready"])

    def test_it_decides_on_the_waiting_events_before_it_leaves(self):
        guard, hold = self.guard(), pathlib.Path(self.folder, "hold")
        hold.touch()
        early = self.start("pub", "b", "t.good", "1")
        self.wait_for_publishes(1)
        guard.process.terminate()
        self.wait(lambda: self.handlers() == ["leaving"])
        late = self.start("pub", "b", "t.bad", "1")
        self.wait_for_publishes(2)
        hold.unlink()
        self.assertEqual([each.wait_exit() for each in (early, late, guard)], [0, 1, 0])
        self.assert_gone()

    def test_its_next_version_may_start_before_it_stops(self):
        old = self.guard()
        for number in signal.SIGTERM, signal.SIGKILL:
            new = self.guard()
            old.process.send_signal(number)
            self.wait(lambda: self.handlers() == ["ready"])
            old = new
        self.stop(old)
        self.restart_daemon(signal.SIGKILL)
        self.assertEqual(self.handlers(), ["expected"])

    def test_a_namesake_with_other_patterns_does_not_stand_in_for_it(self):
        guard, namesake = self.guard(), ("handle", "b", "u.*", *GUARD[3:])
        refusal = self.run_headway(*namesake, "--required", "--", "true", status=1)[1]
        self.assertIn("other patterns", refusal)
        self.start(*namesake, "--", "true").wait_error("registered")
        self.stop(guard)
        self.assert_gone()

    def test_due_events_and_reports_wait_until_it_returns(self):
        self.stop(self.guard("--required --timeout=1ms"))
        self.run_headway("create", "q", "--queue")
        self.run_headway("group", "create", "q", "g", "--report-to=b")
        self.run_headway("pub", "q", "t.job", "1")
        self.run_headway("work", "q", "g", "--until-empty", "--", "true")
        for topic in "t.first", "t.bad", "t.second":
            self.run_headway("pub", "b", topic, "1", "--in=1ms")
        self.restart_daemon()
        self.assert_gone()
        self.run_headway("pub", "b", "other", "1", "--in=1ms", "--principal=p")
        self.wait(lambda: self.logged("other"))
        self.assertEqual(self.logged(), [])
        self.guard()
        self.wait(lambda: self.logged("t.second") and self.logged("t.job"))
        due = [event for event in self.logged() if event != ("t.job", "checked")]
        self.assertEqual(due, [("t.first", "checked"), ("t.second", "checked")])

    def test_a_due_event_outlasts_a_crash_of_the_guard_during_its_request(self):
        guard, hold = self.guard(), pathlib.Path(self.folder, "hold")
        hold.touch()
        self.run_headway("pub", "b", "t.due", "1", "--in=1ms")
        self.wait(lambda: os.path.exists(f"{self.folder}/asked"))
        guard.process.kill()
        self.wait(lambda: self.handlers() == ["gone"])
        hold.unlink()
        self.guard()
        self.assertEqual(self.wait(self.logged), [("t.due", "checked")])

    def test_a_move_into_memory_does_not_end_it(self):
        self.stop(self.guard())
        self.run_headway("set", "b", "--storage=memory")
        self.restart_daemon()
        self.assertEqual(self.handlers(), ["expected"])
        self.guard()

    def test_a_successor_without_the_option_ends_it(self):
        self.stop(self.guard())
        self.stop(self.guard(""))
        self.assert_unguarded()

    def test_closing_the_bus_ends_it(self):
        self.stop(self.guard())
        self.restart_daemon()
        self.run_headway("close", "b")
        self.run_headway("create", "b", "--storage=durable")
        self.assert_unguarded()

    @needs("gdbus")
    def test_unregistering_the_absent_registration_ends_it(self):
        for then in bool, self.restart_daemon:
            self.stop(self.guard())
            then()
            path = f"/org/headway/Headway1/handler/{self.handlers('number')[0]}"
            call = f"gdbus call -e -d {NAME} -o {path} -m {NAME}.HandlerRegistration.Unregister"
            subprocess.run(call.split(), env=self.env, check=True, capture_output=True)
            self.restart_daemon(signal.SIGKILL)
            self.assert_unguarded()

    def test_a_refusal_says_what_is_missing(self):
        self.run_headway("create", "volatile")
        for bus, options, status, words in (
            ("b", GUARD[2:-1], 2, "--name"),
            ("volatile", GUARD[2:], 1, "headway set volatile --storage=durable"),
            ("missing", GUARD[2:], 1, "headway create missing --storage=durable"),
        ):
            arguments = "handle", bus, *options, "--required", "--", "true"
            self.assertIn(words, self.run_headway(*arguments, status=status)[1])
        self.run_headway("create", "missing")


if __name__ == "__main__":
    main()
