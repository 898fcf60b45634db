# SPDX-License-Identifier: LGPL-2.1-or-later
"""Subscriptions, principal queues and registrations as objects."""

import time

from daemon_harness import NAME, ROOT, diagnose, main, path_of_bus
from objects import (
    INTROSPECTABLE,
    PROPERTIES,
    SUBSCRIPTIONS,
    children,
    get_all,
    last_element,
    list_principals,
    publish_as,
    subscribe,
)
from objects_case import SessionCase
from support import IS_LONG, long, needs
from timing import limit

MISSING = "org.freedesktop.DBus.Error.UnknownMethod"
QUEUE_PROPERTIES = "Principal", "Queued", "QueuedBytes", "Lost", "OldestId"


class TreeTest(SessionCase):
    def read_queues(self, path):
        """Asserts that they agree with ListPrincipals."""
        names = children(self.root, f"{path}/principal")
        queues = {name: get_all(self.root, f"{path}/principal/{name}") for name in names}
        listed = [dict(zip(QUEUE_PROPERTIES, row)) for row in list_principals(self.root, path)]
        self.assertCountEqual(queues.values(), listed)
        return queues

    def test_a_subscription_over_http_is_an_object_while_it_lasts(self):
        self.assertEqual(children(self.root, ROOT), ["bus"])
        stream, path = self.subscribe_over_http("?fair=1")
        self.assertEqual(children(self.root, ROOT), ["bus", "subscription"])
        self.assertEqual(children(self.root, SUBSCRIPTIONS), [last_element(path)])
        found = get_all(self.root, path)
        owner = self.root.bus("b", "ListSubscriptions")[0][0]["owner"]
        wanted = {"Bus": self.bus, "Owner": owner, "Sink": "sse", "Lag": 0, "Fair": True}
        self.assertEqual({name: found[name] for name in wanted}, wanted)
        for alias in f"{SUBSCRIPTIONS}/0{last_element(path)}", path + "x", path + "/principal":
            self.assert_refused(MISSING, get_all, self.root, alias)
        stream.close()
        self.assert_becomes(lambda: children(self.root, SUBSCRIPTIONS), [])
        self.assert_refused(MISSING, get_all, self.root, path)

    def test_a_queue_is_an_object_while_it_has_events(self):
        paths = subscribe(self.root, mode="routed"), subscribe(self.root, fair=True)
        plain = subscribe(self.root)
        publish_as(self.root, "alice", "alice", "7-up", "")
        self.assertEqual(children(self.root, plain), [])
        managed = self.root.call(ROOT, "org.freedesktop.DBus.ObjectManager", "GetManagedObjects")
        self.assertEqual([path for path in managed[0] if "/bus/" not in path], [])
        for path in paths:
            self.assertEqual(children(self.root, path), ["principal"])
            queues = self.read_queues(path)
            self.assertEqual((queues["alice"]["Queued"], queues["alice"]["OldestId"]), (2, 1))
            self.assertEqual(queues[last_element(path_of_bus("7-up"))]["Principal"], "7-up")
            self.root.receive(path, 0)
            self.assertEqual(children(self.root, path), [])
            self.assert_refused(MISSING, get_all, self.root, f"{path}/principal/alice")

    def test_a_queue_is_an_object_until_its_losses_are_reported(self):
        path = subscribe(self.root, mode="routed", budget_bytes=1000)
        publish_as(self.root, "alice", size=900)
        publish_as(self.root, "bob", size=200)
        queue = self.read_queues(path)["alice"]
        self.assertEqual((queue["Queued"], queue["Lost"]), (0, 1))
        self.root.receive(path, 0)
        self.assertEqual(self.read_queues(path), {})

    @needs("gdbus")
    def test_gdbus_shows_the_whole_tree(self):
        subscribe(self.root, mode="routed")
        self.subscribe_over_http()
        publish_as(self.root, "alice")
        shown = self.shell(f"gdbus introspect -e -d {NAME} -o {ROOT} -r -p")
        for text in f"{NAME}.PrincipalQueue", "s Principal = 'alice'", "s Sink = 'sse'":
            self.assertIn(text, shown)
        self.assertEqual(self.count_security_events(), 0)


class SizeTest(SessionCase):
    def assert_quick(self, path, interface=INTROSPECTABLE, method="Introspect", *arguments):
        """The processor time of the main thread is the pause that an idle machine has."""

        def read_clock():
            with open(f"/proc/{self.daemon.pid}/schedstat", encoding="ascii") as file:
                return int(file.read().split()[0]) / 1e9

        used, began = read_clock(), time.monotonic()
        self.root.call(path, interface, method, *arguments)
        elapsed = time.monotonic() - began
        used = read_clock() - used
        diagnose(f"{method} {path}: {used * 1000:.1f} ms, answered after {elapsed * 1000:.1f} ms")
        self.assertLess(used, limit(0.05))

    @long(also_small=True)
    @needs("/proc/self/schedstat")
    def test_introspection_lists_1000_principals(self):
        names = [f"p{number}" for number in range(5000 if IS_LONG else 1001)]
        paths = subscribe(self.root, mode="routed"), subscribe(self.root, fair=True)
        for first in range(0, len(names), 500):
            events = [{"topic": "t", "data": 1, "principal": name} for name in names[first:][:500]]
            self.http("POST", "/bus/b/events", events)
        for path in paths:
            listed = {row[0] for row in list_principals(self.root, path)}
            self.assertEqual(len(listed), 1000)
            self.assertEqual(set(children(self.root, f"{path}/principal")), listed)
            unlisted = f"{path}/principal/{next(name for name in names if name not in listed)}"
            self.assertEqual(get_all(self.root, unlisted)["Queued"], 1)
            self.assert_quick(path)
            self.assert_quick(f"{path}/principal")
            self.assert_quick(unlisted, PROPERTIES, "GetAll", "(s)", "")

    @long
    @needs("/proc/self/schedstat")
    def test_introspection_of_5000_subscriptions(self):
        for _ in range(10):
            client = self.client()
            for _ in range(250):
                path = subscribe(client)
                self.stream(self.daemon, "b", root="bus")
        for each in ROOT, SUBSCRIPTIONS, path:
            self.assert_quick(each)
        self.assertEqual(len(children(self.root, SUBSCRIPTIONS)), 5000)


if __name__ == "__main__":
    main()
