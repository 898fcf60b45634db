# SPDX-License-Identifier: LGPL-2.1-or-later
"""PropertiesChanged: stock proxies stay true, and only those who have read an object are told.

Environment: HEADWAY_PROXY_CLIENT: the program of proxy-client.c.
"""

import os
import subprocess
import time

from daemon_harness import BUS, NAME, ROOT, SUBSCRIPTION, Case, Gio, Refused, main, wait_until
from objects import PROPERTIES, Signals, create_group, dispatch, get_all, options, subscribe
from objects_case import SessionCase, SystemCase
from support import long
from timing import limit, stretched

GROUP = NAME + ".Group"


class OnBothInstances:
    def test_generated_proxies_stay_true(self):
        group = create_group(self.root, "g")
        stream, path = self.subscribe_over_http()
        _, output = self.spawn(os.environ["HEADWAY_PROXY_CLIENT"], self.bus, group, path)
        wait_until(output, "the proxies")
        self.root.manager("OpenPage")
        self.http("PATCH", "/bus/b", {"ringSize": 5})
        self.http("PUT", "/bus/b/groups/g", {"paused": True})
        stream.close()
        began = time.monotonic()
        wanted = "uris=2 ring-size=5 paused=1 state=ended"
        self.assert_becomes(lambda: output().splitlines()[-1], wanted)
        self.assertLess(time.monotonic() - began, limit(2))

    def test_get_starts_a_watch(self):
        group, subscription = create_group(self.root, "g"), subscribe(self.root)
        watcher = Signals(self.client())
        names = {ROOT: "HttpUris", self.bus: "RingSize", group: "Paused", subscription: "State"}
        for path, name in names.items():
            watcher.client.get(path, "", name)
        self.root.manager("OpenPage")
        self.http("PATCH", "/bus/b", {"ringSize": 5})
        self.http("PUT", "/bus/b/groups/g", {"paused": True})
        self.root.call(subscription, SUBSCRIPTION, "Close")
        self.assert_becomes(
            lambda: {path: list(values) for path, values in watcher.changes().items()},
            {path: [name] for path, name in names.items()},
        )

    def test_a_proxy_that_is_older_than_its_object_gets_all_properties(self):
        deleted = create_group(self.root, "deleted")
        get_all(self.root, deleted)
        self.http("DELETE", "/bus/b/groups/deleted")
        new = ROOT + "/bus/b2"
        paths = {new: BUS, new + "/group/g": GROUP, self.bus + "/group/g": GROUP, deleted: GROUP}
        connection = self.client().connection
        proxies = [
            Gio.DBusProxy.new_sync(connection, 0, None, NAME, path, interface, None)
            for path, interface in paths.items()
        ]

        def cached():
            dispatch()
            return [set(proxy.get_cached_property_names()) for proxy in proxies]

        self.root.create("b2")
        for path in "b2/groups/g", "b/groups/g", "b/groups/deleted":
            self.http("PUT", f"/bus/{path}", {})
        self.assert_becomes(cached, [set(get_all(self.root, path)) for path in paths])
        self.http("PUT", "/bus/b2/groups/g", {"paused": True})
        wait_until(lambda: cached() and proxies[1].get_cached_property("Paused"), "the pause")

    def test_an_object_manager_client_stays_true(self):
        flags = Gio.DBusObjectManagerClientFlags.DO_NOT_AUTO_START
        manager = Gio.DBusObjectManagerClient.new_sync(
            self.reader().connection, flags, NAME, ROOT, None, None, None
        )

        def cached(path):
            dispatch()
            proxy = manager.get_interface(path, BUS)
            names = proxy.get_cached_property_names() if proxy else []
            return {name: proxy.get_cached_property(name).unpack() for name in names}

        for size in 7, 8:
            new = self.root.create("b2", **options(ring_size=size))
            self.assert_becomes(lambda: cached(new), get_all(self.root, new))
            self.root.bus("b2", "Close")
            self.assert_becomes(lambda: cached(new), {})
        self.root.create("b2")
        for name in "b", "b2":
            self.http("PATCH", f"/bus/{name}", {"ringSize": 5})
        self.assert_becomes(lambda: [cached(at).get("RingSize") for at in (self.bus, new)], [5, 5])


class SessionTest(OnBothInstances, SessionCase):
    def reader(self):
        return self.client()

    def test_options_and_states_are_announced_but_no_counters(self):
        group = create_group(self.root, "g")
        slow, closed = subscribe(self.root, max_queued=1), subscribe(self.root, ["no"])
        watcher, bystander = Signals(self.client()), Signals(self.client())
        for path in self.bus, group, slow, closed:
            get_all(watcher.client, path)
        bystander.client.bus("b", "ListGroups")
        bystander.client.manager("ListBuses", "(s)", "")
        get_all(bystander.client, ROOT)

        self.root.publish_many("b", 5)
        self.root.bus("b", "SetStorage", "(a{sv})", options(ring_size=50, max_subscribers=9))
        create_group(self.root, "g", attempts=3, max_running=2, rate="5/s")
        self.root.call(closed, SUBSCRIPTION, "Close")
        wanted = {
            self.bus: {"RingSize": 50, "MaxSubscribers": 9},
            group: {"Attempts": 3, "MaxRunning": 2, "Rate": self.root.get(group, "", "Rate")},
            slow: {"State": "evicted"},
            closed: {"State": "ended"},
        }
        self.assert_becomes(watcher.changes, wanted)
        self.assertEqual(bystander.changes(), {})

    def test_a_watch_continues_with_a_new_bus_of_the_same_name(self):
        group = create_group(self.root, "g")
        watcher = Signals(self.client())
        for path in self.bus, group:
            get_all(watcher.client, path)
        self.root.bus("b", "Close")
        self.root.create("b")
        create_group(self.root, "g", attempts=3)
        epoch = self.root.get(self.bus, BUS, "Epoch")
        self.assert_becomes(watcher.changes, {self.bus: {"Epoch": epoch}, group: {"Attempts": 3}})

    def test_a_watcher_that_did_not_read_gets_the_latest_values(self):
        raw, witness = self.raw(), Signals(self.root)
        raw.call(NAME, self.bus, PROPERTIES, "GetAll", "(s)", BUS)
        get_all(self.root, self.bus)
        self.stall(raw)
        for size in 5, 6, 7:
            self.http("PATCH", "/bus/b", {"ringSize": size, "maxSubscribers": 9})
            # Reading it makes headwayd notice the change at once.
            get_all(self.root, self.bus)
            wanted = {"RingSize": size, "MaxSubscribers": 9}
            self.assert_becomes(witness.changes, {self.bus: wanted})
        while (message := raw.read()).get_member() != "PropertiesChanged":
            pass
        self.assertEqual(message.get_body().unpack(), (BUS, wanted, []))


class SystemTest(OnBothInstances, SystemCase):
    def reader(self):
        return self.client_of(self.READER)

    def test_only_those_who_may_still_read_are_told(self):
        group = create_group(self.root, "g", topics=["mine"])
        subscription = subscribe(self.root)
        manager, reader, worker, stranger = (
            Signals(self.client_of(user))
            for user in (self.MANAGER, self.READER, self.WORKER, self.STRANGER)
        )
        witness = Signals(self.root)
        for path in self.bus, group, subscription:
            get_all(manager.client, path)
            get_all(witness.client, path)
        get_all(worker.client, group)
        get_all(reader.client, self.bus)
        stranger.client.list_buses()
        self.change_rules(f"uid:{self.MANAGER} subscribe b", f"uid:{self.WORKER} work b other")

        self.root.create("b2")
        self.http("PATCH", "/bus/b", {"ringSize": 5})
        create_group(self.root, "g", topics=["mine"], attempts=3)
        self.root.call(subscription, SUBSCRIPTION, "Close")
        of_bus, of_group = {self.bus: {"RingSize": 5}}, {group: {"Attempts": 3}}
        everything = {**of_bus, **of_group, subscription: {"State": "ended"}}
        self.assert_becomes(witness.changes, everything)

        def read_all():
            return [each.changes() for each in (manager, reader, worker, stranger)]

        self.assertEqual(read_all(), [of_bus, {}, {}, {}])
        self.change_rules(*self.RULES)
        self.assert_becomes(read_all, [everything, of_bus, of_group, {}])
        self.assertEqual(self.count_security_events(), 0)

    def test_only_those_who_may_read_a_new_object_are_told(self):
        paths = new, mine, other = ROOT + "/bus/b2", self.bus + "/group/m", self.bus + "/group/o"
        users = self.MANAGER, self.READER, self.WORKER, self.STRANGER
        watchers = [Signals(self.client_of(user)) for user in users]
        for watcher in watchers:
            for path in paths:
                self.assertRaises(Refused, watcher.client.get, path, "", "Name")
        self.root.create("b2")
        create_group(self.root, "o", topics=["other"])
        create_group(self.root, "m", topics=["mine"])
        self.assert_becomes(
            lambda: [set(watcher.changes()) for watcher in watchers],
            [{new, mine, other}, {new}, {mine}, set()],
        )


class LimitTest(SessionCase):
    def test_watches_of_missing_objects_are_bounded_and_displace_no_others(self):
        watcher = Signals(self.client())
        get_all(watcher.client, self.bus)
        for number in range(850):
            self.assertRaises(Refused, get_all, watcher.client, f"{self.bus}/group/g{number}")
        self.assertGreater(self.count_security_events(), 0)
        create_group(self.root, "g849")
        first = create_group(self.root, "g0")
        self.http("PATCH", "/bus/b", {"ringSize": 5})
        self.assert_becomes(lambda: set(watcher.changes()), {self.bus, first})

        # Objects that exist displace the others, which is reported once.
        before, topics = self.count_security_events(), [f"{number:0250}" for number in range(64)]
        for name in "large", "last":
            get_all(watcher.client, last := create_group(self.root, name, topics=topics))
        self.assertEqual(self.count_security_events(), before + 1)
        create_group(self.root, "last", paused=True)
        wait_until(lambda: last in watcher.changes(), "the pause")

    @long
    def test_a_connection_has_16_mib_of_watches(self):
        patterns = [f"{number:0250}" for number in range(64)]
        owners = [self.client() for _ in range(5)]
        paths = [subscribe(owner, patterns) for owner in owners for _ in range(210)]
        watcher, other = Signals(self.client()), Signals(self.client())
        for path in paths:
            self.assertEqual(get_all(watcher.client, path)["State"], "live")
        get_all(other.client, paths[-1])
        self.assertGreater(self.count_security_events(), 0)
        for owner in owners:
            owner.leave()
        wait_until(lambda: other.changes() and len(watcher.changes()) >= 990, "the ends")

        # The watches of objects that are gone make room.
        new = subscribe(self.root, patterns)
        get_all(watcher.client, new)
        self.root.call(new, SUBSCRIPTION, "Close")
        wait_until(lambda: new in watcher.changes(), "the end of the new subscription")
        self.assertEqual(set(paths[1024:]) & set(watcher.changes()), set())

    @long
    def test_the_watches_of_deleted_groups_make_room(self):
        topics = [f"{number:0250}" for number in range(64)]
        watcher = Signals(self.client())
        for number in range(1100):
            get_all(watcher.client, create_group(self.root, f"g{number}", topics=topics))
            self.http("DELETE", f"/bus/b/groups/g{number}")
        # This signal shows that headwayd has looked at the watched objects since.
        other = Signals(self.client())
        get_all(other.client, self.bus)
        self.http("PATCH", "/bus/b", {"ringSize": 5})
        wait_until(other.changes, "a round")
        group = create_group(self.root, "live", topics=topics)
        get_all(watcher.client, group)
        create_group(self.root, "live", paused=True)
        wait_until(lambda: group in watcher.changes(), "the pause")


class IdleTest(Case):
    @stretched
    def test_a_watcher_keeps_headwayd_running_until_it_leaves(self, stretch):
        client = self.client()
        daemon = self.run_daemon(f"--idle-exit={2 * stretch}s")
        bus = client.create("b", **options(storage="durable"))
        for path in ROOT, bus, create_group(client, "g"):
            get_all(client, path)
        with self.assertRaises(subprocess.TimeoutExpired):
            daemon.wait(2 * stretch + 2.2)
        client.leave()
        self.assertEqual(daemon.wait(), 0)


if __name__ == "__main__":
    main()
