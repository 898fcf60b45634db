# SPDX-License-Identifier: LGPL-2.1-or-later
"""Reads and watches objects with a client of daemon_harness."""

from xml.etree import ElementTree

from daemon_harness import ROOT, SUBSCRIPTION, Gio, GLib

PROPERTIES = "org.freedesktop.DBus.Properties"
INTROSPECTABLE = "org.freedesktop.DBus.Introspectable"
SUBSCRIPTIONS = ROOT + "/subscription"
TYPES = {bool: "b", int: "i", str: "s", list: "as"}


def options(**given):
    """Numbers have the type that gdbus gives them."""
    return {
        key.replace("_", "-"): GLib.Variant(TYPES[type(value)], value)
        for key, value in given.items()
    }


def get_all(client, path):
    return client.call(path, PROPERTIES, "GetAll", "(s)", "")[0]


def introspect(client, path):
    return ElementTree.fromstring(client.call(path, INTROSPECTABLE, "Introspect")[0])


def children(client, path):
    return [node.get("name") for node in introspect(client, path).findall("node")]


def subscribe(client, patterns=(), **given):
    return client.bus("b", "Subscribe", "(asa{sv})", patterns, options(**given))[0]


def create_group(client, name, **given):
    return client.bus("b", "CreateGroup", "(sa{sv})", name, options(**given))[0]


def dispatch():
    while GLib.MainContext.default().iteration(False):
        pass


class Signals:
    """The signals @member that reach @client. Its match rule would bring broadcasts too."""

    def __init__(self, client, member="PropertiesChanged"):
        self.client = client
        self.received = []
        flags = Gio.DBusSignalFlags.NONE
        client.connection.signal_subscribe(None, None, member, None, None, flags, self.on_signal)

    def on_signal(self, connection, sender, path, interface, member, arguments):
        self.received.append((path, arguments.unpack()))

    def so_far(self):
        """The reply to a call comes after all signals that headwayd has sent before."""
        self.client.call("/", "org.freedesktop.DBus.Peer", "Ping")
        dispatch()
        return self.received

    def changes(self):
        """Path → the latest value of each property that was announced."""
        merged = {}
        for path, (_, values, _) in self.so_far():
            merged.setdefault(path, {}).update(values)
        return merged


def last_element(path):
    return path.rpartition("/")[2]


def list_principals(client, path):
    return client.call(path, SUBSCRIPTION, "ListPrincipals")[0]


def publish_as(client, *principals, size=10):
    events = [("t", f'"{"x" * size}"', options(principal=name)) for name in principals]
    client.bus("b", "PublishMany", "(a(ssa{sv})a{sv})", events, {})
