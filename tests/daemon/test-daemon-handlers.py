#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The handlers of several users of a system instance: their permissions and their quotas."""
import itertools
import signal

from access_case import AccessCase
from daemon_harness import HANDLER_XML, NAME, Gio, GLib, Refused, main, wait_until

ALICE, BOB = 5, 65534
MANAGE = f"uid:{ALICE} manage b"
REGISTRATION = f"{NAME}.HandlerRegistration"
REQUIRED = {"phase": "pre", "on-error": "deny", "required": True, "name": "guard"}


def register(client, options, patterns=()):
    types = {str: "s", bool: "b", int: "u"}
    options = {key: GLib.Variant(types[type(value)], value) for key, value in options.items()}
    return client.bus("b", "RegisterHandler", "(asoa{sv})", patterns, "/h", options)[0]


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


class RequiredTest(AccessCase):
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
                path = register(self.alice, {**REQUIRED, "name": f"g{count}"}, patterns)
            except Refused as refused:
                self.assertEqual(refused.word, "QuotaExceeded")
                return count, str(refused)
            self.alice.call(path, REGISTRATION, "Unregister")

    def test_it_needs_a_name_the_phase_and_the_verdict(self):
        self.begin()
        for left_out in "name", "phase", "on-error":
            options = {key: value for key, value in REQUIRED.items() if key != left_out}
            self.assert_refused("InvalidOption", register, self.root, options)

    def test_it_ends_with_the_permission_of_its_owner(self):
        self.begin()
        for lose_permission in self.change_rules, self.crash:
            register(self.alice, REQUIRED)
            self.crash(MANAGE, "everyone subscribe b")
            call = self.listed()[0]["registration"], REGISTRATION, "Unregister"
            self.assert_refused("NotAuthorized", self.client_of(BOB).call, *call)
            lose_permission("everyone subscribe b")
            self.root.publish("b")
            self.crash(MANAGE)
            self.assertEqual(self.listed(), [])
            self.alice = self.client_of(ALICE)

    def test_it_counts_towards_the_quota_of_handlers_and_can_return_to_a_full_one(self):
        self.begin()
        count, reason = self.fill()
        self.assertIn("handlers", reason)
        self.crash(MANAGE)
        self.alice = self.client_of(ALICE)
        self.assertEqual(len(self.listed()), count)
        self.assert_refused("QuotaExceeded", register, self.alice, REQUIRED)
        register(self.alice, {**REQUIRED, "name": "g0"})

    def test_it_counts_towards_the_memory_of_its_owner(self):
        patterns = [f"{'x' * 60}.{'y' * 60}.{number}" for number in range(64)]
        self.begin("memory-max-bytes=64M\n")
        self.assertIn("memory-max-bytes", self.fill(patterns)[1])
        register(self.alice, {**REQUIRED, "name": "g0"}, patterns)
        self.alice.call(self.listed()[0]["registration"], REGISTRATION, "Unregister")
        register(self.alice, REQUIRED, patterns)


if __name__ == "__main__":
    main()
