#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Clients cache a property that is annotated `const`, so no call may change one.

Against a real headwayd.
"""

from __future__ import annotations

from xml.etree import ElementTree

from daemon_harness import BUS, Case, GLib, main, path_of_bus

CHANGES = {
    "RingSize": ("ring-size", "u", 5),
    "RingEviction": ("ring-eviction", "s", "oldest"),
    "RingMaxBytes": ("ring-max-bytes", "t", 1000),
    "MaxSubscribers": ("max-subscribers", "u", 1),
    "MaxQueuedBytes": ("max-queued-bytes", "t", 7),
    "ChannelCapacity": ("channel-capacity", "u", 3),
    "ReplayBudgetBytes": ("replay-budget-bytes", "t", 9),
    "Storage": ("storage", "s", "durable"),
    "KeepBytes": ("keep-bytes", "t", 2**20),
    "KeepSeconds": ("keep-seconds", "t", 60),
    "WhenFull": ("when-full", "s", "refuse"),
    "ExpireSeconds": ("expire-seconds", "t", 3600),
}


class PropertiesTest(Case):
    def test_set_storage_changes_no_constant_property(self) -> None:
        daemon = self.run_daemon()
        client = self.client()
        client.create("b")
        before = client.list_buses()["b"]
        client.bus(
            "b",
            "SetStorage",
            "(a{sv})",
            {key: GLib.Variant(kind, value) for key, kind, value in CHANGES.values()},
        )
        after = client.list_buses()["b"]
        self.assertEqual(
            {name: after[name] for name in CHANGES},
            {name: value for name, (_, _, value) in CHANGES.items()},
        )

        xml = client.call(path_of_bus("b"), "org.freedesktop.DBus.Introspectable", "Introspect")[0]
        found = ElementTree.fromstring(xml).findall(
            f"interface[@name='{BUS}']/property/annotation[@value='const']/.."
        )
        constant = [element.attrib["name"] for element in found]
        self.assertIn("Name", constant)
        self.assertEqual(
            {name: after[name] for name in constant}, {name: before[name] for name in constant}
        )
        self.assert_clean(daemon)


if __name__ == "__main__":
    main()
