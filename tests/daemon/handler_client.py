# SPDX-License-Identifier: LGPL-2.1-or-later
"""A `pre` handler on plain D-Bus, for the tests that run a real headwayd."""

from daemon_harness import BUS, HANDLER_XML, NAME, PATIENCE, Gio, GLib, path_of_bus
from support.dbus_client import iterate_until

REGISTRATION = f"{NAME}.HandlerRegistration"
CAUSES = "verdict", "error", "timeout", "absence"
INFO = Gio.DBusNodeInfo.new_for_xml(HANDLER_XML).interfaces[0]


def typed(options):
    """The names of @options may have `_` for `-`. A GLib.Variant keeps its type."""
    types = {str: "s", bool: "b", int: "u"}
    return {
        key.replace("_", "-"): (
            value if isinstance(value, GLib.Variant) else GLib.Variant(types[type(value)], value)
        )
        for key, value in options.items()
    }


def start_publish(client, bus, topic, data="1", **options):
    """The handlers of this process are called while the test waits for the result."""
    arguments = topic, data, typed(options)
    return client.start(path_of_bus(bus), BUS, "Publish", "(ssa{sv})", *arguments)


def count_denials(entry):
    """Returns the counts in an @entry of ListHandlers() that are not 0."""
    return {cause: count for cause in CAUSES if (count := entry[f"denied-by-{cause}"])}


class Call:
    def __init__(self, invocation, event, context):
        self.invocation, self.context = invocation, context
        self.topic, self.data = event[1], event[5]

    def answer(self, verdict="continue", data=""):
        self.invocation.return_value(GLib.Variant("(ssa{sv})", (verdict, data, {})))

    def fail(self, name="org.example.Failed", message="the guard's words"):
        self.invocation.return_dbus_error(name, message)


def by_topic(call):
    """Does what the last word of the topic says, and accepts all other events."""
    word = call.topic.rpartition(".")[2]
    if word == "deny":
        call.answer("deny", "the guard's words")
    elif word == "fail":
        call.fail()
    elif word != "hold":
        call.answer()


def hold(call):
    """Leaves the answer to the test."""


class PreHandler:
    """Passes only the given options, so it is a guard by default. It needs a @client of its own."""

    def __init__(self, client, bus="b", reply=by_topic, patterns=("t.*",), **options):
        self.client, self.reply, self.calls = client, reply, []
        client.connection.register_object("/h", INFO, self.on_call, None, None)
        arguments = patterns, "/h", typed({"phase": "pre", **options})
        (self.path,) = client.bus(bus, "RegisterHandler", "(asoa{sv})", *arguments)

    def on_call(self, *arguments):
        *_, parameters, invocation = arguments
        self.calls.append(Call(invocation, *parameters.unpack()))
        self.reply(self.calls[-1])

    def wait(self, count=1):
        """Returns call number @count."""
        iterate_until(lambda: len(self.calls) >= count, PATIENCE)
        return self.calls[count - 1]

    def unregister(self):
        self.client.start(self.path, REGISTRATION, "Unregister").wait()
