#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""pinger.py ADDRESS: pings through a message bus, one after the other.

Each quarter of a second it tells, as a line of JSON, the milliseconds that each ping took: {"peer": [...], "headwayd": [...]}; `peer` is another
connection, to which headwayd is nothing. Standard input holds it.
"""

from __future__ import annotations

import json
import os
import sys
import threading
import time

from support.dbus_client import Gio, GLib, connect

INTERVAL = 0.002
REPORT = 0.25


def leave_with_parent() -> None:
    sys.stdin.read()
    os._exit(0)


def main() -> None:
    caller, peer = (connect(sys.argv[1]) for _ in range(2))
    threading.Thread(target=leave_with_parent, daemon=True).start()
    names = {"peer": peer.get_unique_name(), "headwayd": "org.headway.Headway1"}
    print(json.dumps({"ready": [caller.get_unique_name(), peer.get_unique_name()]}), flush=True)
    while True:
        took: dict[str, list[float]] = {key: [] for key in names}
        until = time.monotonic() + REPORT
        while time.monotonic() < until:
            for key, name in names.items():
                start = time.monotonic()
                caller.call_sync(name, "/", "org.freedesktop.DBus.Peer", "Ping", None, None, Gio.DBusCallFlags.NONE, GLib.MAXINT, None)
                took[key].append((time.monotonic() - start) * 1000)
                time.sleep(INTERVAL)
        print(json.dumps(took), flush=True)


if __name__ == "__main__":
    main()
