#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""`headway handle --phase=pre`: no event passes a guard unchecked."""
import fcntl
import json
import os
import pathlib
import pty
import re
import signal
import subprocess
import termios

from cli_case import HEADWAY, Case, Program, main
from support import needs

GUARD = "handle", "b", "t.*", "--phase=pre"
# It denies the topic t.bad, marks all other events, and waits while the file `hold` exists.
SCRIPT = """touch "$0/asked"; while [ -e "$0/hold" ]; do sleep 0.02; done
[ $HEADWAY_TOPIC != t.bad ] && echo '"checked"'"""
NAME = "org.headway.Headway1"
# With this timeout, publishers hardly wait for a guard that has left.
BRIEF = "--name=guard --timeout=1ms"


class GuardCase(Case):
    storage = "memory"

    def setUp(self):
        super().setUp()
        self.run_headway("create", "b", f"--storage={self.storage}")
        self.hold = pathlib.Path(self.folder, "hold")

    def handle(self, options, *command):
        name = [] if "--name" in options else ["--name=guard"]
        program = self.start(*GUARD, *name, *options.split(), "--", *command)
        program.wait_error("registered")
        return program

    def guard(self, options="--name=guard --timeout=1m"):
        return self.handle(f"--rewrite {options}", "sh", "-c", SCRIPT, self.folder)

    def stop(self, guard):
        guard.process.terminate()
        self.assertEqual(guard.wait_exit(), 0)

    def handlers(self, member="state"):
        info = json.loads(self.run_headway("info", "b", "--json", status=None)[0] or "{}")
        return [handler[member] for handler in info.get("handlers", [])]

    def logged(self, pattern="t.*"):
        lines = self.run_headway("log", "b", pattern, "--json")[0].splitlines()
        return [(event["topic"], event["data"]) for event in map(json.loads, lines)]

    def wait_for_publishes(self, count):
        line = f"headway_publishes_undecided {count}\n"
        self.wait(lambda: line in self.run_headway("metrics")[0])

    def deny(self, topic="t.a", data="1"):
        error = self.run_headway("pub", "b", topic, data, status=1)[1]
        self.assertIn("Denied: ", error)
        return error

    def assert_gone(self):
        error = self.run_headway("pub", "b", "t.a", "1", status=1)[1]
        self.assertRegex(error, "Unavailable: .*handler_gone")
        return error

    def assert_unguarded(self):
        self.run_headway("pub", "b", "t.bad", "1")
        self.restart_daemon(signal.SIGKILL)
        self.assertEqual(self.handlers(), [])

    def run_printed(self, command, **variables):
        path = os.path.dirname(HEADWAY) + os.pathsep + self.env["PATH"]
        subprocess.run(
            ["sh", "-c", command], env=dict(self.env, PATH=path, **variables), check=True
        )


class Verdicts(GuardCase):
    def test_a_command_that_fails_denies_the_event(self):
        self.handle("--timeout=1m", "sh", "-c", "exit 3")
        self.assertIn("gave no verdict", self.deny())

    def test_a_command_that_is_late_denies_the_event(self):
        self.handle("--timeout=50ms", "sleep", "600")
        self.assertIn("gave no verdict", self.deny())

    def test_a_handler_that_continues_on_errors_is_no_guard(self):
        handler = self.handle("--on-error=continue --name=h --timeout=1m", "sh", "-c", "exit 3")
        self.run_headway("pub", "b", "t.a", "1")
        self.assertNotIn(", guard", self.run_headway("info", "b")[0])
        self.assertEqual(self.handlers("guard"), [False])
        self.stop(handler)
        self.assertNotIn("--remove", "".join(handler.err))
        self.assert_unguarded()

    @needs("jq")
    def test_a_test_with_jq_leaves_the_data_alone(self):
        self.handle("--timeout=1m", "jq", "-e", ".data.amount > 0")
        self.run_headway("pub", "b", "t.a", '{"amount": 3}')
        self.deny(data='{"amount": 0}')
        self.assertEqual(self.logged(), [("t.a", {"amount": 3})])

    def test_other_output_is_an_error_that_names_the_option(self):
        output = pathlib.Path(self.folder, "output")
        guard = self.handle("--timeout=1m", "cat", str(output))
        for count, text in enumerate(("false", "2", "ok", '"true"', "true\ntrue", "true\0"), 1):
            output.write_text(text)
            self.assertIn("gave no verdict", self.deny())
            guard.wait_error("add --rewrite", count)
        for text in "", "\n", "true", " true\n":
            output.write_text(text)
            self.run_headway("pub", "b", "t.a", "1")
        self.assertEqual(self.logged(), [("t.a", 1)] * 4)

    def test_with_rewrite_a_pipeline_that_prints_nothing_is_an_error(self):
        guard = self.handle("--rewrite --timeout=1m", "sh", "-c", "no-such-tool | cat; echo")
        self.assertIn("gave no verdict", self.deny())
        guard.wait_error("has printed nothing")

    def test_with_rewrite_even_true_is_the_new_data(self):
        self.handle("--rewrite --timeout=1m", "echo", "true")
        self.run_headway("pub", "b", "t.a", "1")
        self.assertIs(self.logged()[0][1], True)

    @needs("jq")
    def test_rewrites_add_up_and_come_before_the_checks_of_their_priority(self):
        self.handle("--name=a --timeout=1m", "jq", "-e", '.data == "-yz"')
        for name in "zy":
            self.handle(f"--name={name} --rewrite --timeout=1m", "jq", f'.data + "{name}"')
        self.handle("--name=0 --rewrite --priority=101 --timeout=1m", "jq", '.data + "0"')
        self.run_headway("pub", "b", "t.a", '"-"')
        self.assertEqual(self.logged(), [("t.a", "-yz0")])

    def test_a_denial_costs_a_recurring_event_one_occurrence(self):
        script = '[ -e "$0/seen" ] || { touch "$0/seen"; exit 1; }'
        self.handle("--timeout=1m", "sh", "-c", script, self.folder)
        self.run_headway("pub", "b", "t.tick", "1", "--every=1s", "--key=k")
        self.wait(self.logged)
        self.assertEqual(self.handlers("deniedByVerdict"), [1])


class Options(GuardCase):
    def refuse(self, *arguments):
        return self.run_headway("handle", "b", *arguments, status=2)[1]

    def test_a_timeout_below_1000_needs_a_unit(self):
        for text in "1", "30", " 30", "999":
            error = self.refuse(f"--timeout={text}", "--", "true")
            self.assertIn(f"needs a unit; write {int(text)}s or {int(text)}ms", error)
        for text in "1000", "30ms", "30s":
            self.handle(f"--timeout={text} --name={text}", "true")

    def test_rewrite_needs_the_pre_phase(self):
        self.assertIn("--phase=pre", self.refuse("--rewrite", "--", "true"))

    def test_remove_takes_only_the_bus(self):
        for more in ("t.*",), ("--", "true"):
            self.assertIn("--remove takes no", self.refuse("--remove=guard", *more))


class Restarts(GuardCase):
    def test_publishes_wait_for_the_guard_after_a_crash_and_a_restart(self):
        guard = self.guard()
        for number in signal.SIGKILL, signal.SIGTERM:
            guard.process.send_signal(signal.SIGSTOP)
            self.restart_daemon(number)
            self.assertEqual(self.handlers(), ["expected"])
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

    def test_the_metrics_count_a_guard_until_it_returns_or_is_removed(self):
        def count():
            return self.run_headway("metrics")[0].split("\nheadway_absent_guards ")[1].split()[0]

        guard = self.guard()
        self.assertEqual(count(), "0")
        self.stop(guard)
        self.wait(lambda: self.handlers() == ["expected"])
        self.assertEqual(count(), "1")
        guard = self.guard(BRIEF)
        self.assertEqual(count(), "0")
        self.stop(guard)
        self.wait(lambda: self.handlers() == ["gone"])
        self.assertEqual(count(), "1")
        self.run_headway("handle", "b", "--remove=guard")
        self.assertEqual(count(), "0")

    def test_a_restart_of_the_guard_denies_nothing(self):
        guard = self.guard("--timeout=1m")
        for number in signal.SIGTERM, signal.SIGKILL:
            guard.process.send_signal(number)
            self.wait(lambda: self.handlers() == ["expected"])
            publishers = [self.start("pub", "b", topic, "1") for topic in ("t.bad", "t.good")]
            self.wait_for_publishes(2)
            guard = self.guard("--timeout=59s")
            self.assertEqual([each.wait_exit() for each in publishers], [1, 0])
        self.assertEqual(self.logged(), [("t.good", "checked")] * 2)

    def test_the_successor_decides_on_the_event_of_a_killed_guard(self):
        guard = self.guard()
        self.hold.touch()
        publisher = self.start("pub", "b", "t.good", "1")
        self.wait(lambda: os.path.exists(f"{self.folder}/asked"))
        guard.process.kill()
        self.wait(lambda: self.handlers() == ["expected"])
        self.hold.unlink()
        self.guard()
        self.assertEqual((publisher.wait_exit(), self.logged()), (0, [("t.good", "checked")]))

    def test_it_is_gone_after_its_exit_and_after_its_timeout_at_each_start(self):
        self.stop(self.guard(BRIEF))
        self.assert_gone()
        self.assertIn(", guard: gone, its events are refused", self.run_headway("info", "b")[0])
        self.wait(lambda: "gone, its events are refused" in self.run_headway("top", "--once")[0])
        for number in signal.SIGTERM, signal.SIGKILL:
            self.restart_daemon(number)
            self.assert_gone()
        self.guard()
        self.assertEqual(self.handlers(), ["ready"])

    def test_it_decides_on_the_waiting_events_before_it_leaves(self):
        guard = self.guard()
        self.hold.touch()
        early = self.start("pub", "b", "t.good", "1")
        self.wait_for_publishes(1)
        guard.process.terminate()
        self.wait(lambda: self.handlers() == ["leaving"])
        late = self.start("pub", "b", "t.bad", "1")
        self.wait_for_publishes(2)
        self.hold.unlink()
        self.assertEqual([each.wait_exit() for each in (early, guard)], [0, 0])
        self.guard()
        self.assertEqual((late.wait_exit(), self.logged()), (1, [("t.good", "checked")]))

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
        guard, namesake = self.guard(BRIEF), ("handle", "b", "u.*", "--phase=pre", "--name=guard")
        self.assertIn("other patterns", self.run_headway(*namesake, "--", "true", status=1)[1])
        self.start(*namesake, "--on-error=continue", "--", "true").wait_error("registered")
        self.stop(guard)
        self.assert_gone()

    def test_without_a_terminal_it_needs_a_name(self):
        for options in (), ("--name=",):
            error = self.run_headway(*GUARD, *options, "--", "true", status=1)[1]
            self.assertRegex(error, "a guard needs a name; set it with --name")
            self.assertNotIn(".auto", error)
        self.assertEqual(self.handlers(), [])

    def test_it_can_take_the_derived_name_of_its_predecessor(self):
        self.stop(self.handle("--name=jq-3f2a9c01.auto --timeout=1ms", "false"))
        self.stop(self.guard("--name=other"))
        error = self.run_headway(*GUARD, "--", "true", status=1)[1]
        self.assertRegex(error, r"use its name: jq-3f2a9c01\.auto\n")
        self.guard("--name=jq-3f2a9c01.auto")
        self.assertEqual(self.handlers(), ["expected", "ready"])

    def test_streams_outwait_a_slow_restart(self):
        self.stop(self.guard(BRIEF))
        self.assert_gone()
        ways = [], [f"--http={self.unix_url}"]
        streams = []
        for number, way in enumerate(ways):
            command = " ".join(self.command(*way, "pub", "b", f"t.s{number}", "--lines"))
            script = f"seq 200 | {command}"
            streams.append(Program(["sh", "-c", script], self.env))
        self.programs += streams
        for stream in streams:
            stream.wait_error("guard guard is not running")
        self.assertEqual(self.logged(), [])
        self.handle("--timeout=1m", "true")
        self.assertEqual([each.wait_exit() for each in streams], [0, 0])
        for topic in "t.s0", "t.s1":
            self.assertEqual([int(data) for _, data in self.logged(topic)], list(range(1, 201)))


class Stored(GuardCase):
    storage = "durable"

    def test_due_events_and_reports_wait_until_it_returns(self):
        self.stop(self.guard(BRIEF))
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
        guard = self.guard()
        self.hold.touch()
        self.run_headway("pub", "b", "t.due", "1", "--in=1ms")
        self.wait(lambda: os.path.exists(f"{self.folder}/asked"))
        guard.process.kill()
        self.wait(lambda: self.handlers() == ["expected"])
        self.hold.unlink()
        self.guard()
        self.assertEqual(self.wait(self.logged), [("t.due", "checked")])

    def test_a_move_into_memory_does_not_end_it(self):
        self.stop(self.guard())
        self.run_headway("set", "b", "--storage=memory")
        self.restart_daemon()
        self.assertEqual(self.handlers(), ["expected"])
        self.guard()


class Removal(GuardCase):
    def test_the_command_in_the_error_of_a_publisher_removes_the_guard(self):
        self.stop(self.guard(BRIEF))
        self.run_printed(re.search(r'remove it with "(.*)": handler_gone', self.assert_gone())[1])
        self.assert_unguarded()

    def test_the_command_that_the_guard_prints_removes_it(self):
        for options in f"--bus-address={self.bus.address}", "":
            guard = self.guard(options)
            self.stop(guard)
            # The command must not depend on the session bus unless the guard did.
            session = f"unix:path={self.folder}/none" if options else self.bus.address
            self.run_printed(guard.err[-1].partition("run: ")[2], DBUS_SESSION_BUS_ADDRESS=session)
            self.assertEqual(self.handlers(), [])

    def test_waiting_publishers_go_on(self):
        self.stop(self.guard())
        publisher = self.start("pub", "b", "t.bad", "1")
        self.wait_for_publishes(1)
        self.assertEqual(self.run_headway("handle", "b", "--remove=guard"), ("", ""))
        self.assertEqual(publisher.wait_exit(), 0)

    def test_a_running_or_unknown_guard_is_not_removed(self):
        self.guard()
        for bus, name, words in (
            ("b", "guard", "stop it first"),
            ("b", "other", "no guard of that name"),
            ("missing", "guard", "no guard of that name"),
        ):
            self.assertIn(words, self.run_headway("handle", bus, f"--remove={name}", status=1)[1])
        self.deny("t.bad")
        self.run_headway("info", "missing", status=1)

    def test_closing_the_bus_keeps_its_guards_and_names_them(self):
        self.stop(self.guard(BRIEF))
        running = self.guard("--name=running --timeout=1m")
        self.handle("--name=optional --on-error=continue", "true")
        notes = self.run_headway("close", "b")[1]
        commands = dict(re.findall(r"the guard (\S+) stays.* run: (.*)", notes))
        self.assertEqual(sorted(commands), ["guard", "running"])
        self.assert_gone()
        self.run_printed(commands["guard"])
        self.deny("t.bad")
        self.run_headway("pub", "b", "t.good", "1")
        self.assertEqual(self.logged(), [("t.good", "checked")])
        self.assertIsNone(running.process.poll())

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


@needs("root")
class SystemInstance(GuardCase):
    bus_kind = "system"
    flags = ("--system",)

    def start_daemon(self):
        self.env["DBUS_SYSTEM_BUS_ADDRESS"] = self.bus.address
        self.env["DBUS_SESSION_BUS_ADDRESS"] = f"unix:path={self.folder}/none"
        super().start_daemon()

    def command(self, *arguments):
        return super().command("--system", *arguments)

    def test_each_printed_command_removes_the_guard(self):
        for source in "publisher", "guard", "close":
            guard = self.guard(BRIEF)
            self.stop(guard)
            if source == "close":
                text = self.run_headway("close", "b")[1]
            else:
                text = self.assert_gone() if source == "publisher" else guard.err[-1]
            self.run_printed(re.search(r"headway --system handle b --remove=\w+", text)[0])
            self.assertEqual(self.handlers(), [])


class Terminal(GuardCase):
    def start_in_terminal(self, *options):
        """Returns the process, what it has said until it was registered, and the terminal."""
        master, slave = pty.openpty()
        terminal = self.enterContext(open(master, "r+b", buffering=0))
        guard = subprocess.Popen(
            self.command(*GUARD, *options, "--", "false"),
            env=self.env,
            stdin=slave,
            stderr=slave,
            start_new_session=True,
            preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),
        )
        self.addCleanup(self.enterContext(guard).kill)
        os.close(slave)
        self.assertIn(b"registered", terminal.readline())
        return guard, terminal

    def test_a_guard_without_a_name_ends_with_the_command(self):
        for end in (
            lambda guard, terminal: terminal.write(b"\x03"),
            lambda guard, terminal: terminal.close(),
            lambda guard, terminal: guard.terminate(),
            lambda guard, terminal: guard.kill(),
        ):
            guard, terminal = self.start_in_terminal()
            self.assertIn(b"is not stored", terminal.readline())
            self.assertIn("the command denied it", self.deny())
            self.assertIn(", temporary guard", self.run_headway("info", "b")[0])
            end(guard, terminal)
            guard.wait()
            self.wait(lambda: self.handlers() == [])
            self.run_headway("pub", "b", "t.a", "1")

    def test_a_guard_without_a_name_is_not_stored(self):
        guard, _terminal = self.start_in_terminal()
        guard.send_signal(signal.SIGSTOP)
        self.restart_daemon(signal.SIGKILL)
        self.assertEqual(self.handlers(), [])
        guard.send_signal(signal.SIGCONT)
        self.wait(lambda: self.handlers() == ["ready"])
        self.deny()

    def test_ctrl_c_keeps_a_guard_with_a_name(self):
        guard, terminal = self.start_in_terminal(*BRIEF.split())
        terminal.write(b"\x03")
        self.assertEqual(guard.wait(), 0)
        self.assertIn(b"--remove=guard", terminal.readline())
        self.assert_gone()


class Prefixes(GuardCase):
    def handle_prefix(self, *arguments):
        program = self.start("handle", "s.*", *arguments)
        program.wait_error("registered")
        return program

    def test_a_command_gets_the_events_of_each_bus_with_its_name(self):
        observer = self.handle_prefix("t.*", "--", "sh", "-c", "echo $HEADWAY_BUS")
        for count, bus in enumerate(("s.1", "s.2"), 1):
            self.run_headway("pub", "b", "t.a", "1")
            self.run_headway("pub", bus, "t.a", "1")
            observer.wait_lines(count)
            self.run_headway("close", bus)
        self.assertEqual(observer.out, ["s.1", "s.2"])
        self.restart_daemon(signal.SIGKILL)
        observer.wait_error("were not handled")

    def test_eight_commands_run_at_a_time(self):
        script = 'touch "$0/$HEADWAY_BUS"; while [ -e "$0/hold" ]; do sleep 0.02; done'
        self.hold.touch()
        options = "--phase=pre", "--name=g", "--timeout=1m"
        self.handle_prefix(*options, "--", "sh", "-c", script, self.folder)
        publishers = [self.start("pub", f"s.{number}", "t.a", "1") for number in range(9)]
        self.wait_for_publishes(9)
        self.wait(lambda: len(list(pathlib.Path(self.folder).glob("s.*"))) == 8)
        self.assertIn("headway_handler_calls 8\n", self.run_headway("metrics")[0])
        self.hold.unlink()
        self.assertEqual([each.wait_exit() for each in publishers], [0] * 9)

    def test_each_printed_command_removes_its_guard(self):
        for source in "guard", "publisher", "buses":
            guard = self.handle_prefix("--phase=pre", *BRIEF.split(), "--", "true")
            self.assertEqual(self.run_headway("buses")[1], "")
            self.stop(guard)
            refusal = self.run_headway("pub", "s.1", "t", "1", status=1)[1]
            for name in "s.1", "s.*":
                self.assertRegex(
                    self.run_headway("info", name)[0], r"guard: gone.*\n  buses +s\.\*"
                )
            self.wait(lambda: "s.*" in self.run_headway("top", "--once")[0])
            self.assertEqual(self.run_headway("close", "s.1")[1], "")
            texts = {"guard": guard.err[-1], "publisher": refusal}
            text = texts.get(source) or self.run_headway("buses")[1]
            self.run_printed(re.search(r"headway .*handle '\S+' --remove=\w+", text)[0])
            self.run_headway("info", "s.*", status=1)
            self.run_headway("pub", "s.1", "t", "1")


class Info(GuardCase):
    def test_denials_are_counted_by_their_cause(self):
        script = "case $HEADWAY_TOPIC in t.no) exit 1;; t.fail) exit 3;; esac"
        guard = self.handle("--name=guard --timeout=1m", "sh", "-c", script)
        for topic in ["t.no"] * 4 + ["t.fail"] * 3:
            self.deny(topic)
        self.run_headway("pub", "b", "t.good", "1")
        self.stop(guard)
        guard = self.handle("--name=guard --timeout=20ms", "true")
        guard.process.send_signal(signal.SIGSTOP)
        self.deny()
        guard.kill()
        self.wait(lambda: self.handlers() == ["gone"])
        for _ in range(2):
            self.assert_gone()
        self.assertRegex(
            self.run_headway("info", "b")[0],
            r"\nhandler +guard of prog:\S+, phase pre, guard: gone, its events are refused\n"
            r"  topics +t\.\*\n"
            r"  denied +4 by verdict, 3 by error, 1 by timeout, 2 by absence\n",
        )
        counts = {"Verdict": 4, "Error": 3, "Timeout": 1, "Absence": 2}
        self.assertEqual({key: self.handlers(f"deniedBy{key}")[0] for key in counts}, counts)

    def test_each_handler_has_its_patterns_and_options(self):
        self.guard("--name=guard --priority=7")
        self.start("handle", "b", "--name=observer", "--", "true").wait_error("registered")
        self.assertRegex(
            self.run_headway("info", "b")[0], r"observer of \S+, phase post\n  topics +all\n\Z"
        )
        self.assertEqual(
            [self.handlers(member) for member in ("patterns", "guard", "rewrite", "priority")],
            [[["t.*"], []], [True, False], [True, False], [7, 100]],
        )

    def test_a_missing_bus_shows_its_guards(self):
        self.stop(self.guard())
        self.run_headway("close", "b")
        self.restart_daemon(signal.SIGKILL)
        out, err = self.run_headway("info", "b", status=1)
        self.assertRegex(out, r"\Aname +b\nhandler +guard of .*, guard: expected.*\n  topics +t")
        self.assertIn("NoSuchBus", err)
        info = json.loads(self.run_headway("info", "b", "--json", status=1)[0])
        self.assertEqual((info["name"], info["handlers"][0]["guard"]), ("b", True))

    def test_the_list_of_buses_names_a_missing_one_with_a_guard(self):
        self.stop(self.guard())
        self.assertEqual(self.run_headway("buses")[1], "")
        self.run_headway("close", "b")
        out, err = self.run_headway("buses", "--json")
        self.assertEqual(json.loads(out), [])
        self.assertIn('bus "b" does not exist, but has the guard guard', err)
        self.run_printed(err.partition("run: ")[2])
        self.assertEqual(self.run_headway("buses")[1], "")

    def test_a_missing_bus_without_handlers_prints_only_the_error(self):
        self.start("sub", "awaited").wait_error("does not exist")
        for bus in "awaited", "missing":
            for options in (), ("--json",):
                self.assertEqual(self.run_headway("info", bus, *options, status=1)[0], "")


if __name__ == "__main__":
    main()
