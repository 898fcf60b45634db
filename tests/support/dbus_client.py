# SPDX-License-Identifier: LGPL-2.1-or-later
"""The D-Bus client of the tests. Importing it skips the program if PyGObject is missing."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from typing import Any

from .headwayd import PATIENCE
from .requirements import require

require("module:gi")
import gi  # noqa: E402

gi.require_version("Gio", "2.0")
from gi.repository import Gio, GLib  # noqa: E402

# PyGObject fills in a type when it is first used, and a second thread could see it half filled. So
# the main thread uses them here: the flags, the errors, and the classes behind a variant.
NO_AUTO_START = Gio.DBusCallFlags.NO_AUTO_START
remote_error_of = Gio.DBusError.get_remote_error
GLib.Variant("(a{sv})", ({},)).unpack()

NAME = "org.headway.Headway1"
ROOT = "/org/headway/Headway1"
MANAGER = NAME + ".Manager"
BUS = NAME + ".Bus"
SUBSCRIPTION = NAME + ".Subscription"
HANDLER = NAME + ".Handler"
PROPERTIES = "org.freedesktop.DBus.Properties"
OBJECT_MANAGER = "org.freedesktop.DBus.ObjectManager"
DRIVER = "org.freedesktop.DBus"
HANDLER_XML = f"""<node><interface name="{HANDLER}"><method name="HandleEvent">
<arg name="event" type="(tsssxsa{{sv}})" direction="in"/>
<arg name="context" type="a{{sv}}" direction="in"/>
<arg name="verdict" type="s" direction="out"/><arg name="data" type="s" direction="out"/>
<arg name="details" type="a{{sv}}" direction="out"/></method></interface></node>"""
OPTIONS_BY_TYPE = {
    "as": "patterns types",
    "b": "fair final follow retain scope-system seed values",
    "s": "client epoch eviction gate meta mode principal scope type",
    "t": "before budget-bytes last last-event-id max-queued-bytes replay-budget-bytes "
    "ring-max-bytes since until",
    "u": "channel-capacity max-queued max-subscribers ring-size timeout-ms",
}
OPTION_TYPES = {name: kind for kind, names in OPTIONS_BY_TYPE.items() for name in names.split()}


def variants(options: Mapping[str, Any]) -> dict[str, GLib.Variant]:
    """The names of @options may have `_` for `-`. A GLib.Variant keeps its type."""
    named = {key.replace("_", "-"): value for key, value in options.items()}
    return {
        key: value if isinstance(value, GLib.Variant) else GLib.Variant(OPTION_TYPES[key], value)
        for key, value in named.items()
    }


def path_of_bus(name: str) -> str:
    """As sd_bus_path_encode() does it."""

    def escaped(i: int, c: str) -> str:
        return c if c.isascii() and (c.isalpha() or c.isdigit() and i > 0) else f"_{ord(c):02x}"

    return f"{ROOT}/bus/" + "".join(escaped(i, c) for i, c in enumerate(name))


class Refused(Exception):
    """An error that a D-Bus call was answered with: its full name, and its message."""

    def __init__(self, name: str, message: str):
        super().__init__(f"{name}: {message}")
        self.name = name
        self.message = message

    @property
    def word(self) -> str:
        """`Unavailable` for org.headway.Headway1.Error.Unavailable; other names whole."""
        return self.name.removeprefix(NAME + ".Error.")


def refused_from(error: GLib.Error) -> Refused:
    """An error of the caller's own connection, such as a timeout, gets the name `local`."""
    name = remote_error_of(error) or "local"
    return Refused(name, error.message.removeprefix(f"GDBus.Error:{name}: "))


def connect(address: str) -> Gio.DBusConnection:
    flags = (
        Gio.DBusConnectionFlags.AUTHENTICATION_CLIENT
        | Gio.DBusConnectionFlags.MESSAGE_BUS_CONNECTION
    )
    connection = Gio.DBusConnection.new_for_address_sync(address, flags, None, None)
    connection.set_exit_on_close(False)
    return connection


def iterate_until(condition: Callable[[], Any], patience: float) -> None:
    """Runs the main loop. @condition may ask the server, so it is tested at least every 5 ms."""
    context = GLib.MainContext.default()
    deadline = time.monotonic() + patience
    tick = GLib.timeout_source_new(5)
    tick.set_callback(lambda *_: True)
    tick.attach(context)
    try:
        while not condition():
            if time.monotonic() > deadline:
                raise AssertionError("the deadline has passed")
            context.iteration(True)
    finally:
        tick.destroy()


class Pending:
    """A call that is under way. Its reply arrives only while the main loop runs."""

    def __init__(self, patience: float):
        self.patience = patience
        self.is_done = False
        self.value: Any = None
        self.error: Refused | None = None

    def on_reply(self, connection: Gio.DBusConnection, result: Gio.AsyncResult) -> None:
        try:
            self.value = connection.call_finish(result).unpack()
        except GLib.Error as error:
            self.error = refused_from(error)
        self.is_done = True

    def wait(self) -> Any:
        iterate_until(lambda: self.is_done, self.patience)
        if self.error is not None:
            raise self.error
        return self.value


class Connection:
    """A connection to a message bus that calls headwayd. One thread at a time may use it."""

    flags = NO_AUTO_START
    patience = PATIENCE

    def __init__(self, address: str):
        self.connection = connect(address)
        self.name = self.connection.get_unique_name()
        self.destination = NAME

    def start(
        self, path: str, interface: str, method: str, signature: str = "()", *values: Any
    ) -> Pending:
        pending = Pending(self.patience)
        message = self.destination, path, interface, method, GLib.Variant(signature, values)
        self.connection.call(
            *message, None, self.flags, self.patience * 1000, None, pending.on_reply
        )
        return pending

    def call(
        self,
        path: str,
        interface: str,
        method: str,
        signature: str = "()",
        *values: Any,
        destination: str | None = None,
    ) -> Any:
        """Blocks without running the main loop.

        Raises Refused if the reply is an error, and GLib.Error if the connection itself fails.
        """
        destination = destination or self.destination
        message = destination, path, interface, method, GLib.Variant(signature, values)
        try:
            reply = self.connection.call_sync(
                *message, None, self.flags, self.patience * 1000, None
            )
        except GLib.Error as error:
            if remote_error_of(error) is None:
                raise
            raise refused_from(error) from None
        return reply.unpack()

    def manager(self, method: str, signature: str = "()", *values: Any) -> Any:
        return self.call(ROOT, MANAGER, method, signature, *values)

    def get(self, path: str, interface: str, name: str) -> Any:
        return self.call(path, PROPERTIES, "Get", "(ss)", interface, name)[0]

    def get_all(self, path: str, interface: str) -> dict[str, Any]:
        return self.call(path, PROPERTIES, "GetAll", "(s)", interface)[0]

    def create(self, name: str, **options: Any) -> str:
        """Creates a bus, and returns its object path."""
        return self.manager("CreateBus", "(sa{sv})", name, variants(options))[0]

    def leave(self) -> None:
        self.connection.close_sync(None)


class Client(Connection):
    """Adds the calls that most tests need. They take a bus by its name."""

    def stay(self) -> None:
        """Talks to this headwayd from now on, even when it has given up its name."""
        self.destination = self.owner()

    def owner(self) -> str:
        question = "/org/freedesktop/DBus", DRIVER, "GetNameOwner", "(s)", NAME
        return self.call(*question, destination=DRIVER)[0]

    def bus(self, name: str, method: str, signature: str = "()", *values: Any) -> Any:
        return self.call(path_of_bus(name), BUS, method, signature, *values)

    def publish(self, name: str, data: str = "1", topic: str = "a.b") -> int:
        return self.bus(name, "Publish", "(ssa{sv})", topic, data, {})[0]

    def publish_many(self, name: str, count: int, data: str = "1", topic: str = "a.b") -> int:
        """Returns the id of the first."""
        events = [(topic, data, {})] * count
        return self.bus(name, "PublishMany", "(a(ssa{sv})a{sv})", events, {})[0]

    def subscribe(self, name: str) -> str:
        return self.bus(name, "Subscribe", "(asa{sv})", [], {})[0]

    def receive(self, subscription: str, timeout_ms: int) -> list[Any]:
        return self.call(subscription, SUBSCRIPTION, "Receive", "(ui)", 1024, timeout_ms)[0]

    def hold_events(self, name: str, phase: str) -> str:
        """Registers a handler that never answers, because nothing runs the main loop for it."""
        info = Gio.DBusNodeInfo.new_for_xml(HANDLER_XML).interfaces[0]
        self.connection.register_object("/handler", info, lambda *_: None, None, None)
        options = {"phase": GLib.Variant("s", phase), "timeout-ms": GLib.Variant("u", 60_000)}
        return self.bus(name, "RegisterHandler", "(asoa{sv})", [], "/handler", options)[0]

    def metrics(self) -> dict[tuple[str, ...], float]:
        """Name of the metric and its labels → its value."""
        rows = self.manager("ListMetrics")[0]
        return {(name, *sorted(labels.items())): value for name, labels, value in rows}

    def list_buses(self) -> dict[str, dict[str, Any]]:
        """Name of the bus → its properties."""
        objects = self.call(ROOT, OBJECT_MANAGER, "GetManagedObjects")[0]
        return {each[BUS]["Name"]: each[BUS] for each in objects.values() if BUS in each}
