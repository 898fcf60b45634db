# SPDX-License-Identifier: LGPL-2.1-or-later
"""Handlers for all buses that begin with a prefix, on plain D-Bus with a real headwayd."""

import signal

from daemon_harness import PATIENCE, main, path_of_bus, wait_until
from guards_case import DURABLE, MINUTE, SOON, GuardCase
from handler_client import PreHandler, by_topic, count_denials, hold, start_publish
from objects_case import SystemCase
from support.dbus_client import iterate_until


class PrefixCase(GuardCase):
    def setUp(self):
        super().setUp()
        for bus in "s.1", "s.2":
            self.root.create(bus)

    def publish_new(self, bus, topic):
        """This publish creates the bus if it is missing."""
        return self.root.start(
            "/org/headway/Headway1",
            "org.headway.Headway1.Manager",
            "Publish",
            "(sss)",
            bus,
            topic,
            "",
        ).wait()


class ScopeTest(PrefixCase):
    def test_it_checks_present_and_future_buses_from_their_first_event(self):
        for bus in "s.1", "b":
            self.publish("t.deny", bus=bus)
        guard = self.guard("s.*", name="g")
        for bus in "s.1", "s.", "s.new":
            self.assert_refused("Denied", self.publish_new, bus, "t.deny")
        for bus in "b", "s", "xs.1":
            self.publish_new(bus, "t.deny")
        self.assertEqual(
            [(call.context["bus-name"], call.context["bus"]) for call in guard.calls],
            [(bus, path_of_bus(bus)) for bus in ("s.1", "s.", "s.new")],
        )
        self.assertNotIn("s.*", self.root.list_buses())
        self.assertEqual(self.root.metrics()["headway_awaited_buses",], 0)

    def test_a_post_handler_outlasts_its_buses_and_never_gets_the_statistics(self):
        observer = self.guard("*", patterns=[], phase="post")
        self.root.receive(self.root.subscribe("headway"), PATIENCE * 1000)
        self.publish(bus="s.1")
        self.close("s.1")
        observer.wait(2)
        self.publish(bus="b")
        observer.wait(3)
        self.assertEqual([call.context["bus-name"] for call in observer.calls], ["s.1", "s.1", "b"])

    def test_it_takes_its_place_by_the_usual_order(self):
        def add(bus, name, **options):
            def append(call):
                call.answer("continue", f'{call.data[:-1]}{name}"')

            self.guard(bus, append, name=name, **{"on_error": "continue", **options})

        add("b", "c")
        add("*", "d")
        add("b*", "a")
        add("b", "y", priority=99)
        add("*", "z", rewrite=True)
        self.publish("t.a", '""')
        self.assert_logged(("t.a", "yzacd"))
        self.assertEqual([each["bus"] for each in self.listed()], ["b", "b", "*", "*", "b*"])
        self.assertEqual([each["name"] for each in self.listed("b*")], ["a", "d", "z"])

    def test_only_a_final_star_makes_a_prefix(self):
        for name in "s*.*", "**", "a/*":
            self.assert_refused("InvalidName", self.guard, name)
        self.assert_refused("InvalidName", self.root.create, "s.*")
        self.assert_refused("InvalidName", self.root.subscribe, "s.*")

    def test_it_keeps_a_bus_from_expiring_only_while_a_publish_waits(self):
        self.restart("--set=bus-expire-seconds=1")
        guard = self.guard("s.*", hold, timeout_ms=MINUTE)
        self.root.create("s.busy")
        waiting = self.start_publish(bus="s.busy")
        for bus in "s.idle", "s.later":
            self.publish_new(bus, "free")
            wait_until(lambda bus=bus: bus not in self.root.list_buses(), "the expiry")
        guard.wait().answer()
        self.assertEqual(waiting.wait()[0], 1)


class AbsenceTest(PrefixCase):
    def test_it_outlasts_a_stop_and_a_crash_until_it_is_removed(self):
        self.guard("s.*", name="g", timeout_ms=1)
        for number in signal.SIGTERM, signal.SIGKILL:
            self.restart(number=number)
            self.assert_states("gone", bus="s.*")
            self.assert_gone_over_http(f"s.new{number}")
        (listed,) = self.root.manager("ListAwaitingGuards")[0]
        self.assertEqual((listed["bus"], listed["name"]), ("s.*", "g"))
        self.assert_refused("InvalidName", self.remove, "s.1")
        self.remove("s.*")
        self.publish(bus="s.1")
        self.restart(number=signal.SIGKILL)
        self.assertEqual(self.listed("s.1"), [])

    def test_the_publishes_of_all_buses_wait_for_its_successor(self):
        self.guard("s.*", name="g", timeout_ms=MINUTE).unregister()
        bad, good = self.start_publish("t.deny", bus="s.1"), self.start_publish(bus="s.2")
        self.guard("s.*", name="g")
        self.assert_refused("Denied", bad.wait)
        self.assertEqual(good.wait()[0], 1)

    def test_it_decides_on_the_waiting_publishes_of_its_buses_before_it_leaves(self):
        other = self.guard(reply=hold, timeout_ms=MINUTE)
        self.start_publish()
        other.wait()
        guard = self.guard("s.*", hold, timeout_ms=MINUTE)
        waiting = [self.start_publish(bus="s.1") for _ in range(2)]
        leaving = guard.client.start(
            guard.path, "org.headway.Headway1.HandlerRegistration", "Unregister"
        )
        self.assert_states("leaving", bus="s.1")
        for number in 1, 2:
            guard.wait(number).answer()
        leaving.wait()
        self.assertEqual([each.wait()[0] for each in waiting], [1, 2])

    def test_a_stop_publishes_nothing_that_waits_for_it(self):
        self.guard("d*", name="g", timeout_ms=MINUTE).unregister()
        self.root.create("durable", storage=DURABLE)
        waiting = self.start_publish(bus="durable")
        self.restart()
        self.assert_refused("Unavailable", waiting.wait)
        self.assertEqual(self.http("GET", "/bus/durable/log")["events"], [])

    def test_a_due_event_waits_for_it(self):
        self.absent_guard("b*")
        self.publish("t.due", **SOON)
        self.publish("free", principal="other", **SOON)
        self.assert_logged(("free", 1))
        self.guard("b*", name="g")
        self.assert_logged(("free", 1), ("t.due", 1))


class IsolationTest(PrefixCase):
    def test_a_hanging_call_holds_up_no_other_bus_of_the_same_principal(self):
        guard = self.guard("s.*", timeout_ms=MINUTE)
        self.start_publish("t.hold", bus="s.1")
        guard.wait()
        self.assertEqual(self.publish(bus="s.2"), 1)

    def test_it_is_suspended_for_one_bus_however_many_principals_that_has(self):
        guard = self.guard("s.*", timeout_ms=50)
        for principal in "abc" * 3:
            self.assert_denied("in time", "t.hold", bus="s.1", principal=principal)
        self.assert_denied("handler_suspended", bus="s.1", principal="a")
        self.assertEqual(
            [self.listed(bus)[0].get("suspended-for") for bus in ("s.1", "s.2", "s.*")],
            [["c", "b", "a"], None, ["s.1/c", "s.1/b", "s.1/a"]],
        )
        self.assert_states("ready", bus="s.2")
        asked = len(guard.calls)
        start_publish(self.root, "s.2", "t.a", principal="a")
        self.assertEqual(guard.wait(asked + 1).context["bus-name"], "s.2")

    def test_a_probe_names_the_bus_of_its_event(self):
        guard = self.guard("s.*", hold, timeout_ms=50)
        for _ in range(3):
            self.assert_denied("in time", bus="s.1")
        guard.reply = by_topic
        guard.wait(3).answer()
        self.assertEqual(
            (guard.wait(4).context["bus-name"], guard.wait(4).context["copy"]), ("s.1", True)
        )

    def test_the_last_call_is_kept_for_another_bus(self):
        guard = self.guard("s.*", timeout_ms=50, parallel=2)
        for _ in range(2):
            self.assert_denied("in time", "t.hold", bus="s.1")
        start_publish(self.root, "s.2", "t.a")
        self.assertEqual(guard.wait(2).context["bus-name"], "s.2")

    def test_a_bus_with_many_principals_leaves_the_last_call(self):
        guard = self.guard("s.*", timeout_ms=MINUTE, parallel=3)
        waiting = [self.start_publish("t.hold", bus="s.1", principal=name) for name in "abcd"]
        guard.wait(2)
        self.assertEqual(self.publish(bus="s.2"), 1)
        self.assertEqual([call.context["bus-name"] for call in guard.calls], ["s.1", "s.1", "s.2"])
        for number in 1, 2, 4, 5:
            guard.wait(number).answer()
        self.assertCountEqual([each.wait()[0] for each in waiting], [1, 2, 3, 4])

    def test_the_principals_of_a_bus_take_turns_at_the_other_calls(self):
        guard = self.guard("s.*", hold, timeout_ms=MINUTE, parallel=2)
        for name in "aabc":
            self.start_publish(f"t.{name}", bus="s.1", principal=name)
        for number in range(1, 5):
            guard.wait(number).answer()
        self.assertEqual([call.topic for call in guard.calls], ["t.a", "t.b", "t.c", "t.a"])

    def test_a_large_event_holds_up_no_other_bus(self):
        guard = self.guard("s.*", timeout_ms=MINUTE)
        start_publish(self.root, "s.1", "t.hold", '"' + "x" * 300_000 + '"')
        guard.wait()
        self.assertEqual(self.publish(bus="s.2"), 1)

    def test_two_buses_at_their_limit_do_not_shut_out_a_third(self):
        data = '"' + "x" * 1_000_000 + '"'
        self.restart("--set=event-max-bytes=1048576")
        self.root.create("s.3")
        self.guard("s.*", timeout_ms=MINUTE)
        for bus, count in ("s.1", 33), ("s.2", 33), ("s.3", 1):
            for _ in range(count):
                start_publish(self.client(), bus, "t.hold", data, principal="p")
        iterate_until(lambda: self.root.metrics()["headway_publishes_undecided",] == 67, PATIENCE)
        self.assertEqual(self.publish("t.a", data, "s.3"), 1)

    def test_one_bus_gets_half_of_the_waiting_publishes_of_its_user(self):
        data = '"' + "x" * 1_000_000 + '"'
        self.restart("--set=event-max-bytes=1048576")
        guard = self.guard("s.*", timeout_ms=MINUTE)
        self.start_publish("t.hold", bus="s.1", principal="p")
        flood = [
            start_publish(self.client(), "s.1", "t.hold", data, principal="p") for _ in range(33)
        ]
        iterate_until(lambda: self.root.metrics()["headway_publishes_undecided",] == 34, PATIENCE)
        refused = self.assert_refused("Unavailable", self.publish, "t.a", data, "s.1")
        self.assertIn("handlers of this bus", refused.message)
        self.assertEqual((self.publish("t.a", data, "s.2"), len(flood)), (1, 33))
        self.assertEqual((count_denials(self.listed("s.1")[0]), len(guard.calls)), ({}, 2))


class PermissionTest(SystemCase):
    def test_one_rule_has_to_cover_the_prefix(self):
        manager, reader = self.client_of(self.MANAGER), self.client_of(self.READER)
        self.assert_refused("NotAuthorized", PreHandler, self.client_of(self.MANAGER), "*")
        self.assert_refused("NotAuthorized", PreHandler, self.client_of(self.READER), "b*")
        self.assert_refused(
            "NotAuthorized", lambda: PreHandler(self.client_of(self.WORKER), "b*", phase="post")
        )
        PreHandler(reader, "b1*", phase="post")
        PreHandler(manager, "b*", name="g", timeout_ms=1).unregister()
        self.assert_refused("NotAuthorized", reader.manager, "RemoveGuard", "(ss)", "b*", "g")
        manager.manager("RemoveGuard", "(ss)", "b*", "g")

    def test_only_those_who_may_use_the_whole_prefix_see_its_list(self):
        PreHandler(self.client_of(self.MANAGER), "b*")
        worker = self.client_of(self.WORKER)
        self.assertEqual(len(worker.bus("b", "ListHandlers")[0]), 1)
        self.assert_refused("NoSuchBus", worker.bus, "b*", "ListHandlers")
        self.assertEqual(worker.manager("ListAwaitingGuards")[0], [])
        self.assertEqual(len(self.client_of(self.READER).manager("ListAwaitingGuards")[0]), 1)

    def test_it_counts_as_absent_when_the_rule_becomes_narrower(self):
        PreHandler(self.client_of(self.MANAGER), "b*", timeout_ms=1)
        self.change_rules(f"uid:{self.MANAGER} manage b")
        self.assert_becomes(lambda: self.root.bus("b", "ListHandlers")[0][0]["state"], "gone")


if __name__ == "__main__":
    main()
