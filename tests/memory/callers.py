# SPDX-License-Identifier: LGPL-2.1-or-later
"""The callers of the memory tests, and their connections, which read only when they are told to."""

from __future__ import annotations

import contextlib
import json
import os
import socket
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

from access_case import AccessCase, bearer
from daemon_harness import NAME, PATIENCE, Gio, GLib, Refused, ask
from support import MessageBus

# The id of the application, so that it can use this bus and those that begin with its name.
SITE = "org.example.Site"
RIGHTS = f"publish,subscribe,work,manage {SITE}*"
ORIGIN = "http://site.example"
DRIVER = "org.freedesktop.DBus"

# Runs a program in a root directory that looks like that of a Flatpak.
SANDBOX = """set -e
root=$1; id=$2; shift 2
mount -t tmpfs none "$root"
for path in /*; do
    if [ -L "$path" ]; then cp -P "$path" "$root$path"
    elif [ -d "$path" ]; then mkdir "$root$path"; mount --rbind "$path" "$root$path"; fi
done
printf '[Application]\\nname=%s\\n' "$id" > "$root/.flatpak-info"
exec chroot "$root" "$@"
"""
# The kernel attributes a connection to the process that has made it, whoever uses it afterwards.
CONNECTOR = """import socket
control = socket.socket(fileno=0)
while path := control.recv(4096):
    with socket.socket(socket.AF_UNIX) as connected:
        connected.connect(path)
        socket.send_fds(control, [b"."], [connected.fileno()])
"""


class Caller:
    """An account that is not the owner's. `writer` is the caller that publishes for it."""

    name = ""
    abilities: set[str] = set()
    is_on_system_instance = False
    needs_root = False
    uid = os.geteuid()

    def __init__(self, case: AccessCase):
        self.case = case
        self.writer = self
        self.headers: dict[str, str] = {}
        self.parameters: list[str] = []

    def connect(self, path: str) -> socket.socket:
        connected = socket.socket(socket.AF_UNIX)
        connected.connect(path)
        return connected

    def connect_http(self) -> socket.socket:
        return self.connect(self.case.daemon.socket)

    def head(self, method: str, path: str, parameters: list[str], **headers: Any) -> bytes:
        query = "&".join(self.parameters + parameters)
        lines = [f"{method} {path}{'?' if query else ''}{query} HTTP/1.1", "Host: localhost"]
        for key, value in {**self.headers, **headers}.items():
            lines.append(f"{key.replace('_', '-')}: {value}")
        return "\r\n".join([*lines, "", ""]).encode()


class Token(Caller):
    name = "token"
    abilities = {"read", "write", "disk"}

    def __init__(self, case: AccessCase, name: str = "site", rights: str = RIGHTS):
        super().__init__(case)
        self.headers = bearer(case.token(name, rights))


class Ticket(Caller):
    """A visitor on a slow TCP link."""

    name = "ticket"
    abilities = {"read", "disk"}

    def __init__(self, case: AccessCase):
        super().__init__(case)
        self.writer = Token(case)
        with contextlib.closing(case.daemon.http()) as connection:
            wish = {"bus": SITE, "origin": ORIGIN}
            _, answer = ask(connection, "POST", "/tickets", wish, **self.writer.headers)
        self.headers = {"Origin": ORIGIN}
        self.parameters = [f"ticket={answer['ticket']}"]

    def connect_http(self) -> socket.socket:
        connected = socket.socket()
        # The kernel sizes the send buffer by the segment, and would take megabytes on loopback.
        connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)
        connected.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
        connected.connect(self.case.daemon.tcp_address())
        return connected


class Process(Caller):
    """A caller whose connections are made by a process that @wrapper starts."""

    needs_root = True

    def __init__(self, case: AccessCase, wrapper: list[str]):
        super().__init__(case)
        self.control, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        with theirs:
            command = [*wrapper, sys.executable, "-IS", "-c", CONNECTOR]
            case.enterContext(subprocess.Popen(command, stdin=theirs, user=self.uid, cwd="/"))
        case.enterContext(self.control).settimeout(PATIENCE)

    def connect(self, path: str) -> socket.socket:
        self.control.send(path.encode())
        return socket.socket(fileno=socket.recv_fds(self.control, 1, 1)[1][0])


class Application(Process):
    name = "application"
    abilities = {"read", "write", "dbus"}

    def __init__(self, case: AccessCase):
        os.mkdir(root := f"{case.folder}/root")
        super().__init__(case, ["unshare", "--mount", "sh", "-c", SANDBOX, "sh", root, SITE])


class User(Process):
    name = "user"
    abilities = {"read", "write", "dbus", "disk"}
    is_on_system_instance = True
    uid = 1

    def __init__(self, case: AccessCase):
        super().__init__(case, [])


CALLERS = [Ticket, Token, Application, User]


class VariantText(str):
    """A value that is in the text format already."""


def variant_text(value: Any) -> str:
    """In the text format of GVariant, which GLib parses many times faster than PyGObject builds."""
    if isinstance(value, VariantText):
        return value
    if isinstance(value, dict):
        members = (f'"{key}": <{variant_text(member)}>' for key, member in value.items())
        return "@a{sv} {" + ", ".join(members) + "}"
    if isinstance(value, list):
        return ("@at " if value and isinstance(value[0], int) else "@as ") + json.dumps(value)
    return json.dumps(value)


class BusConnection:
    """A connection to the message bus that answers no call."""

    def __init__(self, caller: Caller, message_bus: MessageBus):
        self.socket = caller.connect(message_bus.socket)
        self.socket.settimeout(PATIENCE)
        self.serial = 0
        self.buffer = b""
        self.descriptors: list[int] = []
        for line in f"\0AUTH EXTERNAL {str(caller.uid).encode().hex()}", "NEGOTIATE_UNIX_FD":
            self.socket.sendall(f"{line}\r\n".encode())
            self.socket.recv(100)
        self.socket.sendall(b"BEGIN\r\n")
        self.name = self.call("/org/freedesktop/DBus", f"{DRIVER}.Hello", destination=DRIVER)[0]

    def send(
        self,
        path: str,
        method: str,
        signature: str = "",
        *values: Any,
        times: int = 1,
        destination: str = NAME,
    ) -> None:
        """@method: with its interface, which may be one of headwayd's without the prefix."""
        interface, _, member = method.rpartition(".")
        interface = interface if "." in interface else f"{NAME}.{interface}"
        message = Gio.DBusMessage.new_method_call(destination, path, interface, member)
        message.set_serial(1)
        if values:
            text = f"({', '.join(map(variant_text, values))}{',' if len(values) == 1 else ''})"
            message.set_body(GLib.Variant.parse(GLib.VariantType(f"({signature})"), text))
        blob = message.to_blob(Gio.DBusCapabilityFlags.NONE)
        for _ in range(times):
            self.serial += 1
            self.socket.sendall(blob[:8] + self.serial.to_bytes(4, sys.byteorder) + blob[12:])

    def call(self, *arguments: Any, **options: Any) -> GLib.Variant:
        """Reads everything up to the reply."""
        self.send(*arguments, **options)
        reply = next(each for each in self.messages() if each.get_reply_serial() == self.serial)
        if reply.get_error_name() is not None:
            raise Refused(reply.get_error_name(), reply.get_body()[0])
        return reply.get_body()

    def call_for_socket(self, *arguments: Any) -> socket.socket:
        self.call(*arguments)
        end = socket.socket(fileno=self.descriptors.pop())
        end.settimeout(PATIENCE)
        return end

    def messages(self) -> Iterator[Gio.DBusMessage]:
        while True:
            self.fill(16)
            self.fill(size := Gio.DBusMessage.bytes_needed(self.buffer[:16]))
            blob, self.buffer = self.buffer[:size], self.buffer[size:]
            yield Gio.DBusMessage.new_from_blob(blob, Gio.DBusCapabilityFlags.UNIX_FD_PASSING)

    def fill(self, size: int) -> None:
        while len(self.buffer) < size:
            data, descriptors, _, _ = socket.recv_fds(self.socket, 1 << 18, 16)
            if not data:
                raise ConnectionError("the message bus has closed the connection")
            self.buffer += data
            self.descriptors += descriptors
