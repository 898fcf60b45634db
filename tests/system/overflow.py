# SPDX-License-Identifier: LGPL-2.1-or-later
"""overflow.py PID BUS USER: makes a stock dbus-broker disconnect the system instance once.

It runs as root in the container of a test. A handler of USER gets events on BUS, and its replies
fill the quota of headwayd's user. The process PID is stopped meanwhile, so that the outcome does
not depend on how fast headwayd reads.
"""

import os
import pwd
import queue
import signal
import sys

from gi.repository import Gio, GLib

NAME = "org.headway.Headway1"
ROOT = "/org/headway/Headway1"
# Together they exceed the quota of 512 MiB.
REPLIES, REPLY_BYTES = 17, 32 * 1024 * 1024


def connect():
    flags = Gio.DBusConnectionFlags
    return Gio.DBusConnection.new_for_address_sync(
        "unix:path=/run/dbus/system_bus_socket",
        flags.AUTHENTICATION_CLIENT | flags.MESSAGE_BUS_CONNECTION,
    )


def call(connection, path, interface, method, signature, *values):
    arguments = GLib.Variant(signature, values)
    return connection.call_sync(NAME, path, f"{NAME}.{interface}", method, arguments, None, 0, -1)


def collect_requests(path, user):
    """Returns the connection of a new handler, and the calls that it has not answered."""
    requests = queue.Queue()

    def keep(connection, message, is_incoming):
        if is_incoming and message.get_member() == "HandleEvent":
            requests.put(message.copy())
            return None
        return message

    # headwayd identifies the process behind a connection at its first call.
    uid = pwd.getpwnam(user).pw_uid
    os.setresuid(uid, uid, 0)
    handler = connect()
    handler.add_filter(keep)
    options = {"timeout-ms": GLib.Variant("u", 60000)}
    call(handler, path, "Bus", "RegisterHandler", "(asoa{sv})", [], "/handler", options)
    os.setresuid(0, 0, 0)
    publisher = connect()
    # A handler gets one event of a principal at a time.
    for number in range(REPLIES):
        options = {"principal": GLib.Variant("s", f"p{number}")}
        call(publisher, path, "Bus", "Publish", "(ssa{sv})", "a", "1", options)
    return handler, [requests.get(timeout=30) for _ in range(REPLIES)]


def main(pid, bus, user):
    handler, requests = collect_requests(f"{ROOT}/bus/{bus}", user)
    body = GLib.Variant("(ssa{sv})", ("continue", "x" * REPLY_BYTES, {}))
    os.kill(int(pid), signal.SIGSTOP)
    try:
        for request in requests:
            reply = request.new_method_reply()
            reply.set_body(body)
            handler.send_message(reply, Gio.DBusSendMessageFlags.NONE)
        # dbus-broker answers this call after it has handled the replies.
        driver = "org.freedesktop.DBus"
        handler.call_sync(driver, "/", driver, "GetId", None, None, 0, -1)
    finally:
        os.kill(int(pid), signal.SIGCONT)


if __name__ == "__main__":
    main(*sys.argv[1:])
