# SPDX-License-Identifier: LGPL-2.1-or-later
"""notifier.py BUS: shows a notification for each open request of an agent; see docs/agents.md."""
import contextlib
import signal
import sys

import gi

gi.require_version("Headway", "1")
from gi.repository import Gio, GLib, Headway  # noqa: E402

NAME, PATH = "org.freedesktop.Notifications", "/org/freedesktop/Notifications"
SIGNATURE = "(susssasa{sv}i)"
FLAGS = Gio.DBusProxyFlags.DO_NOT_LOAD_PROPERTIES  # or it would notice a new daemon late
desktop = Gio.DBusProxy.new_for_bus_sync(Gio.BusType.SESSION, FLAGS, None, NAME, PATH, NAME, None)
owner = desktop.get_name_owner()
actions: dict[str, str] = {}  # those of the open requests, by topic
shown: dict[str, int] = {}  # the id of a notification, by topic


def end(message: str | None = None) -> None:
    for topic in list(shown):
        close(topic)
    sys.exit(message)


def close(topic: str) -> None:
    # A notification daemon can refuse this if the user has dismissed the notification.
    with contextlib.suppress(GLib.Error):
        desktop.CloseNotification("(u)", shown.pop(topic))


def show(topic: str) -> None:
    title = f"The agent of answer {topic.split('.')[2]} asks for permission"
    body = actions[topic]
    try:
        if "body-markup" in desktop.GetCapabilities():
            body = GLib.markup_escape_text(body)
        shown[topic] = desktop.Notify(SIGNATURE, "Chat", 0, "", title, body, [], {}, 0)
    except GLib.Error as error:
        end(f"cannot show a notification: {error.message}")


def change_daemon(*_: object) -> None:
    global owner
    # The next notification daemon gives the same ids to other programs. Without an earlier owner,
    # the ids are those of the daemon that show() has just started.
    if owner is not None:
        shown.clear()
    owner = desktop.get_name_owner()
    for topic in actions:
        if owner is not None and topic not in shown:
            show(topic)


def update(_: Headway.Subscription, event: Headway.Event) -> None:
    if event.json is None:
        actions.pop(event.topic, None)
        if event.topic in shown:
            close(event.topic)
    elif event.retain and event.topic not in actions:
        actions[event.topic] = event.json["action"]
        show(event.topic)


if len(sys.argv) != 2:
    sys.exit(__doc__)
client = Headway.Client()
requests = Headway.Subscription(
    client=client, bus=sys.argv[1], patterns=["permission.*"], values=True
)
requests.connect("event", update)
requests.connect("waiting", lambda _, error: print("waiting:", error.message, file=sys.stderr))
requests.connect("closed", lambda _, error: end(error.message if error else "the bus was closed"))
requests.start()
desktop.connect("notify::g-name-owner", change_daemon)
for number in signal.SIGTERM, signal.SIGINT, signal.SIGHUP:
    GLib.unix_signal_add(GLib.PRIORITY_DEFAULT, number, end)
GLib.MainLoop().run()
