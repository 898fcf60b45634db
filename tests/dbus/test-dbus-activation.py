#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""When the message bus cannot start headwayd, the command and the library report its reason.

HEADWAY_MESSAGE_BUS selects the message bus. dbus-broker activates services only as a system bus,
which needs a mount namespace. dbus-daemon runs as a session bus, which needs neither privileges nor
the configuration of the system bus.
"""

from __future__ import annotations

import functools
import os
import pathlib
import subprocess
import sys
import tempfile
from collections.abc import Callable

from harness import DEADLINE, NAME, ROOT, Client, Refused, Suite, same
from support import MessageBus

suite = Suite()
KIND = "session" if MessageBus.CHOSEN == "dbus-daemon" else "system"

# No systemd is on the message bus, so dbus-broker cannot start the unit, and dbus-daemon runs
# the program itself.
SERVICE = (
    f"[D-BUS Service]\nName={NAME}\nExec=/bin/false\nUser=root\nSystemdService=headwayd.service\n"
)
PROGRAM = """
import gi, sys
gi.require_version('Headway', '1')
from gi.repository import Headway
try:
    Headway.Client(uri=sys.argv[1], retry_ms=0).publish('news', 'a', '1')
except Headway.Error as error:
    print(error.code == Headway.Error.UNAVAILABLE, error.message)
"""


def ask_for_the_reason(message_bus: MessageBus) -> str:
    """What the message bus says to a plain D-Bus client."""
    client = Client(message_bus)
    try:
        client.call(ROOT, "org.freedesktop.DBus.Peer", "Ping")
    except Refused as refused:
        return refused.message
    finally:
        client.leave()
    raise AssertionError("something has answered")


def run(*command: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        command,
        capture_output=True,
        text=True,
        timeout=DEADLINE,
        check=False,
        env={**os.environ, "LC_ALL": "C.UTF-8"},
    )


def by_command(address: str) -> str:
    done = run(os.environ["HEADWAY"], f"--bus-address={address}", "pub", "news", "a", "1")
    same((done.returncode, done.stdout), (1, ""))
    return done.stderr


def by_library(address: str) -> str:
    done = run(sys.executable, "-c", PROGRAM, address)
    assert done.stdout.startswith("True "), done
    return done.stdout


def check(publish: Callable[[str], str], is_installed: bool, *_: object) -> str | None:
    if problem := MessageBus.missing(KIND, MessageBus.CHOSEN):
        return problem
    with tempfile.TemporaryDirectory(prefix="headway-dbus-") as folder:
        services = pathlib.Path(folder, "system-services")
        services.mkdir()
        if is_installed:
            (services / f"{NAME}.service").write_text(SERVICE)
        rules = f"<servicedir>{services}</servicedir>" if KIND == "session" else ""
        message_bus = MessageBus(folder, KIND, MessageBus.CHOSEN, rules)
        try:
            reason, said = ask_for_the_reason(message_bus), publish(message_bus.address)
        finally:
            message_bus.stop()
    # dbus-broker uses the same error name for both cases.
    failure = "failed to start", "headwayd --check-config", "journalctl", reason
    for text in failure if is_installed else ("not running",):
        assert text in said, f'"{text}" is not in "{said}"'
    return None


# A build with sanitizers has no bindings, because Python cannot load such a library.
CLIENTS = (by_command, by_library) if "LIBRARY_DIR" in os.environ else (by_command,)

for client in CLIENTS:
    for what, has_service in (
        ("a_failed_activation_keeps_the_reason", True),
        ("a_missing_service_is_no_failed_activation", False),
    ):
        case = functools.partial(check, client, has_service)
        case.__name__ = f"{what}_{client.__name__}_under_{MessageBus.CHOSEN}"
        suite.test(case)

suite.main()
