#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The handlers of several users of a system instance: their permissions and their quotas."""
import itertools
import signal

from access_case import AccessCase
from daemon_harness import HANDLER_XML, PATIENCE, Gio, GLib, Refused, main, wait_until
from handler_client import REGISTRATION, PreHandler, start_publish, typed
from support.dbus_client import iterate_until

ALICE, BOB = 5, 65534
MANAGE = f"uid:{ALICE} manage b"
GUARD = {"phase": "pre", "name": "guard", "timeout-ms": 1}


def register(client, options, patterns=(), bus="b"):
    return client.bus(bus, "RegisterHandler", "(asoa{sv})", patterns, "/h", typed(options))[0]


class ChainTest(AccessCase):
    def handle(self, client, priority, *answer):
        """Returns the list of the data that the handler gets."""

        def on_call(*arguments):
            *_, parameters, invocation = arguments
            seen.append(parameters[0][5])
            invocation.return_value(GLib.Variant("(ssa{sv})", (*answer, {})))

        seen, info = [], Gio.DBusNodeInfo.new_for_xml(HANDLER_XML).interfaces[0]
        client.connection.register_object("/h", info, on_call, None, None)
        register(client, {"priority": priority})
        return seen

    def test_only_a_manager_changes_what_another_user_gets(self):
        self.run_system("everyone subscribe b")
        self.root.create("b")
        self.handle(self.root, 5, "continue", '"root"')
        self.handle(self.client_of(ALICE), 10, "continue", '"alice"')
        own, other = (self.handle(self.client_of(user), 20, "final", "") for user in (ALICE, BOB))

        def publish():
            count = self.root.publish("b")
            context = GLib.MainContext.default()
            wait_until(lambda: not context.iteration(False) and len(own) == len(other) == count)

        publish()
        self.change_rules("everyone subscribe b", MANAGE)
        publish()
        self.assertEqual((own, other), (['"alice"'] * 2, ['"root"', '"alice"']))


class GuardTest(AccessCase):
    def begin(self, settings=""):
        self.run_system(MANAGE, settings=settings)
        self.root.create("b", storage=GLib.Variant("s", "durable"))
        self.alice = self.client_of(ALICE)

    def crash(self, *rules, settings=""):
        self.daemon.process.send_signal(signal.SIGKILL)
        self.daemon.process.wait()
        self.run_system(*rules, settings=settings)

    def listed(self):
        return self.root.bus("b", "ListHandlers")[0]

    def fill(self, patterns=()):
        """Returns how many of Alice's guards are gone when the next is refused, and why."""
        for count in itertools.count():
            try:
                path = register(self.alice, {**GUARD, "name": f"g{count}"}, patterns)
            except Refused as refused:
                self.assertEqual(refused.word, "QuotaExceeded")
                return count, str(refused)
            self.alice.call(path, REGISTRATION, "Unregister")

    def remove(self, client, name="guard", bus="b"):
        client.manager("RemoveGuard", "(ss)", bus, name)

    def assert_absent(self):
        refused = self.assert_refused("Unavailable", self.root.publish, "b", "1", "t.a")
        self.assertIn('"headway --system handle b --remove=guard"', refused.message)

    def test_it_is_absent_once_its_owner_loses_the_permission(self):
        self.begin()
        guard, removed = PreHandler(self.alice, **GUARD), []
        self.alice.connection.signal_subscribe(
            None, None, "InterfacesRemoved", None, None, 0, lambda *each: removed.append(each[5][0])
        )
        self.change_rules("everyone subscribe b")
        iterate_until(lambda: guard.path in removed, PATIENCE)
        self.assert_absent()
        self.assert_refused("NotAuthorized", register, self.alice, GUARD)
        self.assert_refused("NotAuthorized", self.remove, self.alice)
        guard.unregister()
        self.crash("everyone subscribe b")
        self.assert_absent()
        self.assertEqual(guard.calls, [])
        self.change_rules(MANAGE)
        PreHandler(self.client_of(ALICE), name="guard")
        self.assertEqual(start_publish(self.root, "b", "t.a").wait()[0], 1)

    def test_only_a_manager_removes_it(self):
        self.begin()
        register(self.root, GUARD)
        self.crash(MANAGE, "everyone publish,subscribe b")
        bob, call = self.client_of(BOB), (self.listed()[0]["registration"], REGISTRATION)
        self.assert_refused("NotAuthorized", bob.call, *call, "Unregister")
        for name in "guard", "unknown":
            self.assert_refused("NotAuthorized", self.remove, bob, name)
        self.assert_absent()
        self.remove(self.client_of(ALICE))
        self.root.publish("b")

    def test_a_stranger_cannot_list_the_guards_of_a_missing_bus(self):
        self.begin()
        for bus in "b", "missing":
            register(self.root, {**GUARD, "await": True}, bus=bus)
            self.assert_refused("NotAuthorized", self.client_of(BOB).bus, bus, "ListHandlers")

    def test_the_permission_to_manage_is_enough_to_return_to_a_closed_bus(self):
        self.begin()
        PreHandler(self.alice, name="guard").unregister()
        self.root.bus("b", "Close")
        wait_until(lambda: "b" not in self.root.list_buses(), "the end of the bus")
        self.assert_refused("NotAuthorized", register, self.alice, {"await": True})
        register(self.alice, {**GUARD, "await": True})
        self.assertEqual([each["state"] for each in self.listed()], ["ready"])

    def test_the_derived_names_of_two_users_differ(self):
        self.run_system("everyone manage b")
        self.root.create("b")
        for user in ALICE, BOB, ALICE:
            PreHandler(self.client_of(user)).unregister()
        self.assertEqual(len({each["name"] for each in self.listed()}), 2)

    def test_the_guards_of_missing_buses_count_towards_the_memory_of_their_owner(self):
        self.run_system("everyone manage b*", settings="memory-max-bytes=8M\n")
        alice, options = self.client_of(ALICE), {**GUARD, "await": True}
        with self.assertRaisesRegex(Refused, "QuotaExceeded.*memory-max-bytes"):
            for number in range(1024):
                alice.call(register(alice, options, bus=f"b{number}"), REGISTRATION, "Unregister")
        register(self.client_of(BOB), options)
        for bus in "b0", "b1":
            self.remove(alice, bus=bus)
        register(alice, options, bus=f"b{number}")

    def test_it_counts_towards_the_quota_of_handlers_and_can_return_to_a_full_one(self):
        self.begin()
        count, reason = self.fill()
        self.assertIn("handlers", reason)
        self.crash(MANAGE)
        self.alice = self.client_of(ALICE)
        self.assertEqual(len(self.listed()), count)
        self.assert_refused("QuotaExceeded", register, self.alice, GUARD)
        register(self.alice, {**GUARD, "name": "g0"})

    def test_it_counts_towards_the_memory_of_its_owner(self):
        patterns = [f"{'x' * 60}.{'y' * 60}.{number}" for number in range(64)]
        self.begin("memory-max-bytes=64M\n")
        self.assertIn("memory-max-bytes", self.fill(patterns)[1])
        register(self.alice, {**GUARD, "name": "g0"}, patterns)
        self.remove(self.alice, "g1")
        register(self.alice, GUARD, patterns)


if __name__ == "__main__":
    main()
