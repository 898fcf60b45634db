# SPDX-License-Identifier: LGPL-2.1-or-later
"""Who can read the objects of a system instance, and who can use Manager.Publish.

These cases act as other users on a system bus, so they need root.
"""

from daemon_harness import NAME, SUBSCRIPTION, Refused, main
from objects import (
    INTROSPECTABLE,
    PROPERTIES,
    SUBSCRIPTIONS,
    children,
    get_all,
    introspect,
    last_element,
    list_principals,
    options,
    publish_as,
    subscribe,
)
from objects_case import SystemCase


class PermissionTest(SystemCase):
    def setUp(self):
        super().setUp()
        self.owner = self.client_of(self.READER)
        self.routed = subscribe(self.owner, mode="routed")
        self.handler = self.owner.bus("b", "RegisterHandler", "(asoa{sv})", ["no"], "/h", {})[0]
        _, self.sse = self.subscribe_over_http()
        publish_as(self.root, "alice")
        self.queue = f"{self.routed}/principal/alice"

    def test_a_manager_reads_everything_and_changes_nothing(self):
        manager = self.client_of(self.MANAGER)
        for path in self.routed, self.sse, self.queue, self.handler:
            self.assertIn(last_element(path), children(manager, path.rpartition("/")[0]))
            declared = [each.get("name") for each in introspect(manager, path).iter("property")]
            found = get_all(manager, path)
            self.assertCountEqual(found, declared)
            self.assertEqual(manager.get(path, "", declared[0]), found[declared[0]])
        self.assertEqual(get_all(self.owner, self.queue), get_all(manager, self.queue))
        self.assertEqual(list_principals(manager, self.routed)[0][:2], ("alice", 1))
        self.assertEqual(list_principals(manager, self.sse), [])
        self.assertEqual(self.count_security_events(), 0)

        for path in self.routed, self.sse:
            self.assert_refused("NotOwner", manager.receive, path, 0)
            for method in "Close", "DrainLagged", "StopSignals":
                self.assert_refused("NotOwner", manager.call, path, SUBSCRIPTION, method)
        registration = f"{NAME}.HandlerRegistration"
        self.assert_refused("NotOwner", manager.call, self.handler, registration, "Unregister")
        self.assertEqual(self.count_security_events(), 9)

    def test_a_manager_reads_what_waits_for_its_bus(self):
        manager = self.client_of(self.MANAGER)
        awaits = options(**{"await": True})
        for bus, patterns in ("b2", ["t"]), ("other", None):
            subscription = self.root.bus(bus, "Subscribe", "(asa{sv})", ["t"], {})[0]
            handler = self.root.bus(bus, "RegisterHandler", "(asoa{sv})", ["t"], "/h", awaits)[0]
            for path in subscription, handler:
                self.assertEqual(get_all(manager, path).get("Patterns"), patterns)

    def test_others_read_nothing(self):
        other = self.client_of(self.READER)
        for path in self.routed, self.handler:
            self.assertEqual(get_all(other, path), {})
            self.assert_refused("NotOwner", other.get, path, "", "Patterns")
        self.assert_refused("NotOwner", list_principals, other, self.routed)

    def test_hidden_and_missing_objects_answer_alike(self):
        other = self.client_of(self.READER)

        def answer(path, *call):
            try:
                return other.call(path, *call)
            except Refused as refusal:
                return str(refusal).replace(path, "")

        self.assertNotIn(last_element(self.sse), children(other, SUBSCRIPTIONS))
        self.assertEqual(children(other, self.routed), [])
        for hidden in self.sse, self.queue, f"{self.routed}/principal":
            for call in (
                (INTROSPECTABLE, "Introspect"),
                (PROPERTIES, "GetAll", "(s)", ""),
                (PROPERTIES, "Get", "(ss)", "", "Queued"),
                (SUBSCRIPTION, "ListPrincipals"),
                (SUBSCRIPTION, "Close"),
            ):
                self.assertEqual(answer(hidden, *call), answer(hidden + "9", *call))


class SystemTest(SystemCase):
    def test_a_caller_without_permission_creates_no_bus(self):
        reader = self.client_of(self.READER)
        for bus in "b", "b2", "new":
            self.assert_refused("NotAuthorized", reader.manager, "Publish", "(sss)", bus, "t", "1")
        self.assertEqual(set(self.root.list_buses()) - {"headway"}, {"b"})


if __name__ == "__main__":
    main()
