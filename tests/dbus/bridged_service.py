# SPDX-License-Identifier: LGPL-2.1-or-later
"""A D-Bus service that the tests of the bridge control from their own process."""

from __future__ import annotations

import threading
from typing import Any

from support.dbus_client import Gio, GLib, connect

STANDARD = "org.freedesktop.DBus."


class Service:
    """Answers in the thread of GDBus, so it needs no main loop.

    `objects` is path → interface → property → GLib.Variant.
    """

    def __init__(
        self,
        address: str,
        name: str,
        objects: dict[str, Any],
        signals: str = "",
        is_manager: bool = False,
    ):
        """@signals: XML that every interface gets.

        @is_manager: objects are listed by ObjectManager instead of introspection.
        """
        self.connection = connect(address)
        self.objects, self.signals, self.is_manager = objects, signals, is_manager
        self.methods: dict[str, Any] = {}  # further methods: name → function that returns the reply
        self.lock = threading.Lock()
        self.reads: list[str] = []  # the path of each GetAll that was answered
        self.unanswered: list[Gio.DBusMessage] | None = None
        self.connection.add_filter(self.on_message)
        self.name = name

    def start(self) -> Service:
        self.connection.call_sync(
            "org.freedesktop.DBus",
            "/",
            "org.freedesktop.DBus",
            "RequestName",
            GLib.Variant("(su)", (self.name, 0)),
            None,
            0,
            -1,
            None,
        )
        return self

    def stop(self) -> None:
        if not self.connection.is_closed():
            self.connection.close_sync(None)

    def hang(self) -> Service:
        self.unanswered = []
        return self

    def resume(self) -> None:
        with self.lock:
            calls, self.unanswered = self.unanswered or [], None
        for call in calls:
            self.reply(call)

    def introspect(self, path: str) -> str:
        interfaces = [
            *self.objects.get(path, {}),
            *([STANDARD + "ObjectManager"] if self.is_manager and path == "/" else []),
        ]
        prefix = path.rstrip("/") + "/"
        below = {
            other[len(prefix) :].split("/")[0]
            for other in self.objects
            if other.startswith(prefix) and other != path
        }
        return "".join(
            [
                "<node>",
                *(f'<interface name="{name}">{self.signals}</interface>' for name in interfaces),
                *(f'<node name="{name}"/>' for name in sorted(below) if not self.is_manager),
                "</node>",
            ]
        )

    def reply(self, call: Gio.DBusMessage) -> None:
        if call.get_member() == "GetAll":
            self.reads.append(call.get_path())
        reply = call.new_method_reply()
        try:
            reply.set_body(
                {
                    "Introspect": lambda: GLib.Variant("(s)", (self.introspect(call.get_path()),)),
                    "GetAll": lambda: GLib.Variant(
                        "(a{sv})", (self.objects[call.get_path()][call.get_body().unpack()[0]],)
                    ),
                    "GetManagedObjects": lambda: GLib.Variant("(a{oa{sa{sv}}})", (self.objects,)),
                    **self.methods,
                }[call.get_member()]()
            )
        except KeyError:
            reply = call.new_method_error_literal(STANDARD + "Error.UnknownMethod", "unknown")
        self.connection.send_message(reply, Gio.DBusSendMessageFlags.NONE)

    def on_message(
        self, connection: Gio.DBusConnection, message: Gio.DBusMessage, is_incoming: bool
    ) -> Gio.DBusMessage | None:
        if not is_incoming or message.get_message_type() != Gio.DBusMessageType.METHOD_CALL:
            return message
        with self.lock:
            if self.unanswered is None:
                self.reply(message)
            else:
                self.unanswered.append(message.copy())
        return None

    def emit(
        self, path: str, interface: str, member: str, signature: str = "()", *values: Any
    ) -> None:
        self.connection.emit_signal(None, path, interface, member, GLib.Variant(signature, values))

    def change(self, path: str, interface: str, **properties: GLib.Variant) -> None:
        # A real service never sends a reply with the old values after the signal with the new ones.
        with self.lock:
            self.objects[path][interface].update(properties)
            self.emit(
                path,
                STANDARD + "Properties",
                "PropertiesChanged",
                "(sa{sv}as)",
                interface,
                properties,
                [],
            )
