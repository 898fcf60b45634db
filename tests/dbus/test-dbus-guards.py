# SPDX-License-Identifier: LGPL-2.1-or-later
"""No event passes a guard unchecked: the rule on plain D-Bus, with a real headwayd."""

import os
import pathlib
import signal
import subprocess
import time

from daemon_harness import HEADWAYD, PATIENCE, GLib, main, wait_until
from guards_case import AWAIT, DURABLE, MINUTE, SOON, GuardCase
from handler_client import (
    REGISTRATION,
    PreHandler,
    by_topic,
    count_denials,
    hold,
    start_publish,
)
from support.dbus_client import iterate_until
from timing import stretched


class VerdictTest(GuardCase):
    def test_only_an_accepted_event_is_published(self):
        self.guard()
        self.assert_denied("the guard's words", "t.deny")
        name = self.listed()[0]["name"]
        self.assertIn(f"the guard {name} gave no verdict", self.assert_denied("failed", "t.fail"))
        self.assertEqual((self.publish("t.a"), self.publish("free.deny")), (1, 2))

    def test_a_handler_that_continues_on_errors_is_no_guard(self):
        handler = self.guard(on_error="continue")
        self.assertEqual((self.publish("t.fail"), self.listed()[0]["guard"]), (1, False))
        handler.client.leave()
        self.assert_states()
        self.assertEqual(self.publish("t.deny"), 2)

    def test_a_guard_is_asked_about_the_publishes_of_its_own_connection(self):
        guard = self.guard(name="g", timeout_ms=MINUTE)
        self.start_publish("t.hold")
        guard.wait()
        own = start_publish(guard.client, "b", "t.deny", principal="p")
        self.assert_refused("Denied", own.wait)
        guard.client.leave()
        self.assert_states("expected")

    def test_not_supported_skips_no_guard(self):
        def refuse(call):
            call.fail(f"org.{call.data[1:-1]}.Error.NotSupported")

        self.guard(reply=refuse)
        self.guard(reply=refuse, patterns=["u.*"], on_error="continue")
        for number, data in enumerate(('"headway.Headway1"', '"freedesktop.DBus"'), 1):
            self.assert_denied("a handler failed", "t.a", data)
            self.assertEqual(self.publish("u.a", data), number)

    def test_final_skips_no_guard(self):
        self.guard(reply=lambda call: call.answer("final"), priority=1)
        before, guard, after = (
            self.guard(name=f"g{priority}", priority=priority, on_error=on_error)
            for priority, on_error in ((2, "continue"), (3, "deny"), (4, "continue"))
        )
        self.assert_denied("the guard's words", "t.deny")
        self.assertEqual(self.publish(), 1)
        self.assertEqual([len(each.calls) for each in (before, guard, after)], [0, 2, 0])

    def test_handlers_run_in_turn_and_those_that_rewrite_first(self):
        def add(name, **options):
            def append(call):
                call.answer("continue", f'{call.data[:-1]}{name}"')

            self.guard(reply=append, name=name, **options)

        add("b", on_error="continue")
        add("a", on_error="continue")
        add("z", rewrite=True)
        add("y", rewrite=True, on_error="continue")
        add("l", rewrite=True, priority=101)
        add("f", priority=99)
        self.publish("t.a", '""')
        self.assert_logged(("t.a", "fyzabl"))
        listed = [(each["name"], each["priority"], each["rewrite"]) for each in self.listed()]
        self.assertEqual(listed[-2:], [("l", 101, True), ("f", 99, False)])

    def test_a_change_behind_a_guard_of_the_same_priority_is_denied(self):
        self.guard(name="a")
        self.guard(
            reply=lambda call: call.answer("continue", '{"a b": [1, "\\" "]}'),
            name="z",
            on_error="continue",
        )
        for data in '{"ab": [1, "\\" "]}', '{"a b": [1, "\\""]}', '{"a b": [1]}':
            self.assertIn("the guard a", self.assert_denied("called first", "t.a", data))
        self.assertEqual(self.publish("t.a", '{"a b":[1,"\\" "]}'), 1)

    def test_a_change_in_an_order_that_was_chosen_passes(self):
        def change(call):
            call.answer("continue", "2")

        self.guard(name="a", patterns=["t.*"])
        self.guard(name="z", patterns=["t.*"], reply=change, priority=101)
        self.guard(name="b", patterns=["u.*"], rewrite=True)
        self.guard(name="y", patterns=["u.*"], reply=change)
        self.assertEqual((self.publish("t.a"), self.publish("u.a")), (1, 2))

    def test_a_request_skips_only_its_own_guard(self):
        first = self.guard(reply=hold, priority=1, timeout_ms=MINUTE)
        second = self.guard(name="second", priority=2)
        outer = self.start_publish()
        request = GLib.Variant("t", first.wait().context["request"])
        denied = start_publish(first.client, "b", "t.deny", request=request)
        self.assert_refused("Denied", denied.wait)
        self.assertEqual(start_publish(first.client, "b", "t.own", request=request).wait()[0], 1)
        first.calls[0].answer()
        self.assertEqual((outer.wait()[0], len(first.calls)), (2, 1))
        self.assertEqual([call.topic for call in second.calls], ["t.deny", "t.own", "t.a"])

    @stretched
    def test_a_burst_that_outlasts_the_timeout_is_checked(self, stretch):
        bus = f"burst{stretch}"
        self.root.create(bus)
        clients = [self.client() for _ in range(12)]
        self.guard(
            bus,
            lambda call: GLib.timeout_add(50 * stretch, by_topic, call),
            timeout_ms=300 * stretch,
        )
        burst = [start_publish(client, bus, "t.a") for client in clients]
        self.assertCountEqual([each.wait()[0] for each in burst], range(1, 13))


class AbsenceTest(GuardCase):
    def test_publishes_wait_for_a_guard_that_has_left(self):
        for number, leave in enumerate((PreHandler.unregister, lambda each: each.client.leave())):
            leave(self.guard(name="g", timeout_ms=MINUTE))
            self.assert_states("expected")
            bad, good = self.start_publish("t.deny"), self.start_publish()
            guard = self.guard(name="g")
            self.assert_refused("Denied", bad.wait)
            self.assertEqual(good.wait()[0], number + 1)
            guard.unregister()

    def test_after_the_timeout_the_error_says_how_to_remove_it(self):
        self.guard(name="g", timeout_ms=50).unregister()
        self.assertEqual(
            self.assert_denied("handler_gone"),
            "the guard g is not running; start it, or remove it with "
            '"headway handle b --remove=g": handler_gone',
        )
        self.assertEqual(self.publish("free"), 1)

    def test_it_outlasts_a_stop_and_a_crash_of_headwayd_on_every_kind_of_bus(self):
        self.root.create("durable", storage=DURABLE)
        self.root.create("closed")
        buses = "b", "durable", "closed", "missing"
        for bus in buses:
            self.guard(bus, name="g", timeout_ms=1, **AWAIT)
        for number in signal.SIGTERM, signal.SIGKILL:
            self.close("closed")
            self.restart(number=number)
            self.assertEqual(set(self.root.list_buses()) & {"closed", "missing"}, set())
            for bus in buses:
                with self.subTest(bus, number=number):
                    self.assert_states("gone", bus=bus)
                    self.assert_gone_over_http(bus)
            self.close("missing")

    def test_a_restart_of_headwayd_denies_nothing(self):
        self.guard(timeout_ms=MINUTE)
        self.restart(number=signal.SIGKILL)
        waiting = self.start_publish()
        # The derived name is the same, so this guard takes the place of the stored one.
        guard = self.guard()
        waiting.wait()
        self.assertEqual(len(guard.calls), 1)
        self.assert_states("ready")

    def test_a_request_of_an_earlier_headwayd_does_not_wait(self):
        guard = self.guard(timeout_ms=MINUTE)
        self.publish()
        self.restart()
        self.assert_denied(
            "handler_gone", request=GLib.Variant("t", guard.wait().context["request"])
        )
        self.assert_states("expected")

    def test_a_current_request_waits_for_another_guard(self):
        guard = self.guard(patterns=["u.*"])
        self.publish("u.a")
        self.guard(name="g", timeout_ms=MINUTE).unregister()
        request = GLib.Variant("t", guard.wait().context["request"])
        waiting = start_publish(guard.client, "b", "t.a", request=request)
        guard.client.bus("b", "ListHandlers")
        self.guard(name="g")
        self.assertEqual(waiting.wait()[0], 2)

    def crash_during_a_call(self):
        guard = self.guard(reply=hold, name="g", timeout_ms=MINUTE)
        waiting = self.start_publish()
        guard.wait()
        guard.client.leave()
        self.assert_states("expected")
        return waiting

    def test_an_undecided_event_is_put_to_the_successor(self):
        waiting = self.crash_during_a_call()
        successor = self.guard(name="g")
        self.assertEqual((waiting.wait()[0], len(successor.calls)), (1, 1))

    def test_an_event_is_put_to_a_successor_only_once(self):
        waiting = self.crash_during_a_call()
        successor = self.guard(reply=hold, name="g", timeout_ms=MINUTE)
        successor.wait()
        successor.client.leave()
        self.assertIn("handler_gone", self.assert_refused("Denied", waiting.wait).message)
        self.assert_states("expected")

    def test_an_event_that_the_guard_never_got_is_not_blamed_for_its_crashes(self):
        waiting = self.crash_during_a_call()
        innocent = start_publish(self.client(), "b", "t.a")
        for _ in range(2):
            guard = self.guard(reply=hold, name="g", timeout_ms=MINUTE, parallel=1)
            guard.wait()
            guard.client.leave()
            self.assert_states("expected")
        self.assert_refused("Denied", waiting.wait)
        self.guard(name="g")
        self.assertEqual(innocent.wait()[0], 1)

    def test_an_earlier_request_is_denied_after_the_timeout_too(self):
        self.absent_guard()
        self.assert_denied("handler_gone", request=GLib.Variant("t", 1))

    def leave_during_a_stream(self, *options):
        """Returns the command, whose three lines are under way."""
        guard = self.guard(reply=hold, name="g", timeout_ms=1000)
        lines = pathlib.Path(self.folder, "lines")
        lines.write_text(
            "".join(f'{{"topic":"{each}","data":1}}\n' for each in ("t.a", "u", "t.b"))
        )
        command = os.environ["HEADWAY"], *options, "pub", "b", "--ndjson"
        with lines.open() as file:
            stream = subprocess.Popen(command, stdin=file, env=self.environment())
        self.addCleanup(self.enterContext(stream).kill)
        guard.wait()
        guard.client.leave()
        self.assert_states("gone")
        self.assertEqual(self.logged(), [])
        return stream

    def assert_outwaits(self, stream):
        self.guard(name="g")
        self.assert_logged(("t.a", 1), ("u", 1), ("t.b", 1))
        self.assertEqual(stream.wait(), 0)

    def test_the_lines_that_are_under_way_outwait_the_guard_in_order(self):
        self.assert_outwaits(self.leave_during_a_stream())

    def test_those_of_an_upload_do_too(self):
        self.assert_outwaits(self.leave_during_a_stream(f"--http=unix:{self.daemon.socket}"))

    def test_the_lines_of_a_stream_that_has_broken_stop_waiting(self):
        self.leave_during_a_stream().kill()
        self.assert_becomes(lambda: self.root.metrics()["headway_publishes_undecided",], 0)

    def test_an_undecided_event_is_put_to_a_running_namesake(self):
        old = self.guard(reply=hold, name="g", timeout_ms=MINUTE)
        waiting = self.start_publish("t.deny")
        old.wait()
        self.guard(name="g")
        old.client.leave()
        self.assertEqual(self.assert_refused("Denied", waiting.wait).message, "the guard's words")

    def test_an_absent_guard_allows_the_idle_exit(self):
        self.absent_guard()
        self.restart("--idle-exit=1", "--no-http")
        self.assertEqual(self.daemon.wait(), 0)
        self.daemon = self.run_daemon()
        self.addCleanup(self.daemon.end)
        self.assert_states("gone")


class RemovalTest(GuardCase):
    def test_a_removal_releases_the_waiting_publishes_and_is_stored(self):
        self.guard(name="g", timeout_ms=MINUTE).unregister()
        waiting = self.start_publish("t.deny")
        self.remove()
        self.assertEqual(waiting.wait()[0], 1)
        self.restart(number=signal.SIGKILL)
        self.assertEqual(self.listed(), [])

    def test_only_an_absent_guard_can_be_removed(self):
        self.guard(name="g")
        self.guard(name="plain", on_error="continue")
        self.assert_refused("Busy", self.remove)
        for bus, name in ("b", "plain"), ("b", "other"), ("missing", "g"), ("a/b", "g"):
            self.assert_refused("InvalidName", self.remove, bus, name)
        self.assert_refused("InvalidOption", self.remove, "b", "")
        self.assert_states("ready", "ready")

    def test_unregister_removes_it_only_for_another_connection(self):
        guard = self.guard(name="g", timeout_ms=MINUTE)
        self.assert_refused("NotOwner", self.root.call, guard.path, REGISTRATION, "Unregister")
        for _ in range(2):
            guard.unregister()
            self.assert_states("expected")
        self.root.call(guard.path, REGISTRATION, "Unregister")
        self.assert_states()

    def test_the_guard_of_a_missing_bus_is_listed_until_it_is_removed(self):
        self.absent_guard("missing", **AWAIT)
        self.assertNotIn("missing", self.root.list_buses())
        self.remove("missing")
        self.assert_refused("NoSuchBus", self.listed, "missing")
        self.root.create("missing")
        self.assertEqual(self.publish(bus="missing"), 1)


class CloseTest(GuardCase):
    def test_a_running_guard_checks_the_next_bus(self):
        guard = self.guard(name="g")
        self.guard(on_error="continue")
        for options in {"storage": DURABLE}, {}:
            self.close()
            self.assertEqual([each["registration"] for each in self.listed()], [guard.path])
            self.root.create("b", **options)
            self.assert_denied("the guard's words", "t.deny")
            self.publish()
        self.assertEqual(count_denials(self.listed()[0]), {"verdict": 2})

    def test_an_absent_guard_denies_on_the_next_bus(self):
        self.absent_guard()
        self.close()
        self.assert_gone_over_http("b")

    def test_a_close_fails_the_publishes_that_wait_for_a_guard(self):
        running = self.guard(reply=hold, patterns=["u.*"], timeout_ms=MINUTE)
        self.guard(name="g", timeout_ms=MINUTE).unregister()
        waiting = [self.start_publish(topic, principal=topic) for topic in ("t.a", "u.a")]
        running.wait()
        self.close()
        for each in waiting:
            self.assert_refused("Closed", each.wait)
        self.root.create("b")
        running.reply = by_topic
        running.calls[0].answer()
        self.publish("u.b", principal="u.a")
        self.assert_logged(("u.b", 1))

    def test_a_guard_can_register_while_the_bus_drains(self):
        self.restart("--set=drain-window-ms=3600000")
        reader = self.client()
        reader.subscribe("b")
        self.publish()
        self.root.bus("b", "Close")
        self.assert_refused("Closed", lambda: self.guard(on_error="continue"))
        self.guard()
        reader.leave()
        wait_until(lambda: "b" not in self.root.list_buses(), "the end of the bus")
        self.root.create("b")
        self.assert_denied("the guard's words", "t.deny")


class ScheduleTest(GuardCase):
    def count_refused(self):
        return len(self.http("GET", "/bus/b/scheduled?state=refused")["events"])

    def report_a_job(self, *earlier_topics):
        self.http("PUT", "/bus/q", {})
        self.http("PUT", "/bus/q/groups/workers", {"reportTo": "b"})
        for topic in *earlier_topics, "t.job":
            self.root.publish("q", topic=topic)
        self.shell("$HEADWAY work q workers --until-empty -- true")

    def wait_for_report(self):
        iterate_until(self.logged, PATIENCE)
        self.assertEqual({topic for topic, _ in self.logged()}, {"t.job"})

    def test_due_events_wait_for_an_absent_guard_and_hold_back_no_other_principal(self):
        self.absent_guard()
        for topic in "t.first", "t.deny", "t.second":
            self.publish(topic, **SOON)
        self.publish("free", principal="other", **SOON)
        self.assert_logged(("free", 1))
        self.guard(name="g")
        self.assert_logged(("free", 1), ("t.first", 1), ("t.second", 1))
        self.assertEqual(self.count_refused(), 1)
        self.assertEqual(count_denials(self.listed()[0]), {"verdict": 1})

    def test_due_events_wait_for_a_late_guard_and_hold_back_no_other_principal(self):
        guard = self.guard(reply=hold, timeout_ms=100)
        for topic in "t.first", "t.second":
            self.publish(topic, **SOON)
        self.publish("free", principal="other", **SOON)
        self.assert_states("suspended")
        self.assert_logged(("free", 1))
        guard.wait()
        guard.reply = by_topic
        for call in guard.calls:
            call.answer()
        self.assert_logged(("free", 1), ("t.first", 1), ("t.second", 1))
        self.assertEqual((self.count_refused(), count_denials(self.listed()[0])), (0, {}))

    def test_due_events_go_on_although_the_guard_never_answers_its_earlier_calls(self):
        guard = self.guard(reply=hold, timeout_ms=100)
        self.publish("t.first", **SOON)
        # Three calls suspend it, and the fourth is the first probe.
        guard.wait(4)
        guard.reply = by_topic
        self.assert_logged(("t.first", 1))

    def test_a_due_event_that_keeps_ending_its_guard_is_tried_ever_more_slowly(self):
        self.absent_guard()
        self.publish(**SOON)
        began = time.monotonic()
        for _ in range(5):
            guard = self.guard(name="g", reply=hold, timeout_ms=MINUTE)
            guard.wait()
            guard.client.leave()
        self.guard(name="g")
        self.assert_logged(("t.a", 1))
        self.assertGreater(time.monotonic() - began, 0.1 + 0.2 + 0.4 + 0.8 + 1.6)
        self.assertIn('or exiting on an event with the topic "t.a"', self.daemon.errors())

    def test_a_denial_costs_a_recurring_event_one_occurrence(self):
        self.root.bus("b", "SetStorage", "(a{sv})", {"storage": DURABLE})
        guard = self.guard(reply=hold, timeout_ms=MINUTE)
        self.publish(key="k", every_ms=GLib.Variant("t", 1000), **SOON)
        guard.wait(1).answer("deny")
        guard.wait(2).fail()
        guard.wait(3).answer("continue", "3")
        self.assert_logged(("t.a", 3))
        self.assertEqual(self.count_refused(), 0)
        self.assertEqual(count_denials(self.listed()[0]), {"verdict": 1, "error": 1})

    def test_a_recurring_event_waits_for_an_absent_guard(self):
        self.absent_guard()
        self.publish(key="k", every_ms=GLib.Variant("t", 3_600_000), **SOON)
        self.publish("free", principal="other", **SOON)
        self.assert_logged(("free", 1))
        self.guard(name="g")
        self.assert_logged(("free", 1), ("t.a", 1))

    def test_a_report_waits_for_an_absent_guard(self):
        self.absent_guard()
        self.report_a_job()
        self.assertEqual(self.logged(), [])
        self.guard(name="g")
        self.wait_for_report()

    def test_a_report_waits_for_a_late_guard(self):
        guard = self.guard(reply=hold, timeout_ms=100)
        self.report_a_job()
        guard.wait(2)
        self.assertEqual(self.logged(), [])
        guard.reply = by_topic
        for call in guard.calls:
            call.answer()
        self.wait_for_report()

    def test_a_denied_report_takes_no_other_with_it(self):
        self.guard(timeout_ms=MINUTE)
        self.report_a_job("t.deny", "t.fail")
        self.wait_for_report()


class RestoreTest(GuardCase):
    def test_a_restore_keeps_the_guards_of_both_databases(self):
        self.absent_guard()
        self.guard(name="removed").unregister()
        self.shell(f"$HEADWAY backup {self.folder}/backup.db")
        self.remove(name="removed")
        self.guard(name="g", patterns=["u.*"])
        self.guard("s.*", name="added")
        self.assert_clean(self.daemon)
        command = HEADWAYD, f"--state-dir={self.folder}/state", f"--restore={self.folder}/backup.db"
        lines = subprocess.check_output(command, text=True).splitlines()
        self.assertEqual(
            [line for line in lines if "guard" in line],
            [
                "The guard g of b was kept from the previous database.",
                "The guard removed of b was taken from the backup.",
                "The guard added of s.* was kept from the previous database.",
            ],
        )
        self.daemon = self.run_daemon()
        self.addCleanup(self.daemon.end)
        self.assertEqual(
            {each["name"]: each["patterns"] for each in self.listed() + self.listed("s.1")},
            {"g": ["u.*"], "removed": ["t.*"], "added": ["t.*"]},
        )


class VisibilityTest(GuardCase):
    def test_the_counts_pass_to_the_successors(self):
        guard = self.guard(name="g", timeout_ms=MINUTE)
        for topic in ["t.deny"] * 4 + ["t.fail"] * 3:
            self.assert_denied("", topic)
        guard.unregister()
        guard = self.guard(name="g", timeout_ms=1, reply=hold)
        for _ in range(2):
            self.assert_denied("did not answer in time")
        guard.client.leave()
        self.assert_states("gone")
        self.assert_denied("handler_gone")
        self.guard(name="g")
        self.close()
        (entry,) = self.listed()
        self.assertEqual(
            count_denials(entry), {"verdict": 4, "error": 3, "timeout": 2, "absence": 1}
        )
        self.assertEqual((entry["guard"], entry["patterns"]), (True, ["t.*"]))

    def test_the_journal_has_the_cause_but_neither_data_nor_reason(self):
        secret = '"secret"'
        cases = [
            ("verdict", lambda call: call.answer("deny", secret)),
            ("error", lambda call: call.fail(message=secret)),
            ("error", lambda call: call.answer(secret)),
            ("error", lambda call: call.answer("continue", "secret")),
            ("timeout", hold),
            ("absence", None),
        ]
        for cause, reply in cases:
            with self.subTest(cause):
                # A new headwayd has a new rate limit.
                self.restart("--verbose")
                if reply is not None:
                    self.guard(reply=reply, name="g", timeout_ms=1 if reply is hold else MINUTE)
                earlier = self.daemon.errors().count("event_denied")
                self.assert_denied(
                    "" if reply else "handler_gone", "t.a", secret, principal="alice"
                )
                wait_until(
                    lambda: self.daemon.errors().count("event_denied") > earlier, "the report"
                )
                lines = self.daemon.errors().splitlines()
                line = [each for each in lines if "event_denied" in each][-1]
                for word in '"b"', '"t.a"', '"alice"', 'guard "g"', f"cause: {cause}":
                    self.assertIn(word, line)
                self.assertNotIn("secret", self.daemon.errors())

    def test_a_flood_of_denials_does_not_flood_the_journal(self):
        self.absent_guard()
        for _ in range(200):
            self.assert_denied("handler_gone")
        key = "headway_security_events_total", ("kind", "event_denied")
        self.assertEqual(self.root.metrics()[key], 200)
        self.assertIn(self.daemon.errors().count("event_denied"), range(1, 20))


if __name__ == "__main__":
    main()
