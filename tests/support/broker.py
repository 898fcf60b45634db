# SPDX-License-Identifier: LGPL-2.1-or-later
"""The two ways in which MessageBus starts dbus-broker without systemd."""

import os
import select
import socket
import subprocess
import threading

LAUNCH = (
    'mount --bind "$1" /run && LISTEN_PID=$$ LISTEN_FDS=1 '
    'exec dbus-broker-launch --scope system --config-file "$2" 3<&0 </dev/null'
)
MACHINE_ID = "0123456789abcdef0123456789abcdef"
PATIENCE_MS = 10000
# The type of the rules for one user, as the launcher sends them.
BATCH = "bta(btbs)a(btssssuutt)a(btssssuutt)"
EVERYBODY = 2**32 - 1
MAX_FDS = 2**64 - 1


def listen(path):
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
    listener.bind(path)
    listener.listen(512)
    os.chmod(path, 0o666)
    return listener


def discard(journal, process):
    with journal:
        while process.returncode is None:
            if select.select([journal], [], [], 0.2)[0]:
                journal.recv(65536)


def launch(path, config):
    """Returns the process of the real launcher, which reads the policy in @config.

    The launcher needs a journal, so it gets a /run of its own.
    """
    run = os.path.join(os.path.dirname(path), "broker-run")
    os.makedirs(f"{run}/systemd/journal")
    journal = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    journal.bind(f"{run}/systemd/journal/socket")
    with listen(path) as listener:
        process = subprocess.Popen(
            ["unshare", "--mount", "sh", "-c", LAUNCH, "sh", run, config],
            stdin=listener,
            stderr=subprocess.DEVNULL,
            env={**os.environ, "DBUS_SYSTEM_BUS_ADDRESS": f"unix:path={path}"},
        )
    threading.Thread(target=discard, args=(journal, process), daemon=True).start()
    return process


def open_policies():
    """Yields the type and value of a policy that allows all, with and without an AppArmor flag."""
    anything = [(True, 1, "", "", "", "", 0, 0, 0, MAX_FDS)]
    users = [(EVERYBODY, (True, 1, [(True, 1, True, "")], anything, anything))]
    rules = f"a(u({BATCH}))a(buu({BATCH}))a(ss)"
    yield f"({rules}bs)", (users, [], [], False, "session")
    yield f"({rules}s)", (users, [], [], "session")


def control(path, *options):
    """Takes the place of the launcher, which needs no privileges.

    Returns the process, and the connection that keeps it alive.
    """
    # The other message buses work without PyGObject.
    from gi.repository import Gio, GLib

    fds = Gio.UnixFDList.new()
    with listen(path) as listener:
        index = fds.append(listener.fileno())
    # Only an attempt shows which form this version of dbus-broker understands.
    for policy in open_policies():
        ours, its = socket.socketpair()
        with its:
            process = subprocess.Popen(
                [
                    "dbus-broker",
                    "--controller",
                    str(its.fileno()),
                    "--machine-id",
                    MACHINE_ID,
                    *options,
                ],
                pass_fds=[its.fileno()],
                stderr=subprocess.DEVNULL,
            )
        stream = Gio.Socket.new_from_fd(ours.detach()).connection_factory_create_connection()
        try:
            flags = Gio.DBusConnectionFlags.AUTHENTICATION_CLIENT
            controller = Gio.DBusConnection.new_sync(stream, None, flags, None, None)
            controller.call_with_unix_fd_list_sync(
                None,
                "/org/bus1/DBus/Broker",
                "org.bus1.DBus.Broker",
                "AddListener",
                GLib.Variant("(ohv)", ("/org/bus1/DBus/Listener/0", index, GLib.Variant(*policy))),
                None,
                Gio.DBusCallFlags.NONE,
                PATIENCE_MS,
                fds,
                None,
            )
            return process, controller
        except GLib.Error:
            process.kill()
            process.wait()
    raise RuntimeError("dbus-broker takes no listener")
