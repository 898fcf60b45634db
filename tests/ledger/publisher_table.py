# SPDX-License-Identifier: LGPL-2.1-or-later
"""The dimensions of the test of publishers. A new value is one entry here or in disruptions.py."""
import collections
import dataclasses

from crossing import Table
from disruptions import DISRUPTIONS, REFUSALS, STORAGES
from publisher_clients import run_commands, run_node, run_pipes, run_python

OBSTACLES = {**DISRUPTIONS, **REFUSALS}

# What the process does. Only the first one calls flush(), and one that @stays never gets to the end
# of its input. With "logging", a log handler publishes the events, and also the client's own
# reports. One that @is_interrupted gets Ctrl-C while its last events cannot leave. The last three
# publish one event, and leave the others to a child.
Life = collections.namedtuple("Life", "stays is_interrupted", defaults=(False, False))
LIVES = {
    "flush": Life(),
    "exit": Life(),
    "service": Life(stays=True),
    "logging": Life(),
    "ctrl-c": Life(is_interrupted=True),
    "fork": Life(),
    "multiprocessing": Life(),
    "gevent": Life(stays=True),
}
# A program with a client in its own process can have these, whichever way it publishes.
EMBEDDED = ("logging", "ctrl-c")
CALLS = ("flush", *EMBEDDED)
UNFLUSHED = ("exit", "service", *EMBEDDED)
UNFORKED = ("flush", *UNFLUSHED)
ENDING = ("flush", "ctrl-c")  # of a command
PIPED = (*ENDING, "service")
FORKED = (*UNFORKED, "fork", "multiprocessing")


@dataclasses.dataclass
class Way:
    run: object
    flavor: str
    lives: tuple = CALLS
    transport: str = "http"
    outlasts: tuple = ("none", "flood", "cut", "restart")  # without losing an event
    repeats: bool = False  # unconfirmed events, after it has lost its connection
    awaits_room: bool = False  # without a limit
    line: bytes = b"%s"  # the form of an event in its input


def over_both(name, *arguments, **options):
    return {
        f"{name}-{transport}": Way(*arguments, transport=transport, **options)
        for transport in ("dbus", "http")
    }


STREAM = {"repeats": True, "awaits_room": True}
WAYS = {
    **over_both("command", run_commands, "--string", ENDING, outlasts=("none",)),
    **over_both("lines", run_pipes, "--lines", PIPED, outlasts=("none",), **STREAM),
    **over_both("retry", run_pipes, "--lines --retry=5m", PIPED, **STREAM),
    **over_both("json-lines", run_pipes, "--json-lines --retry=5m", ENDING, line=b'"%s"', **STREAM),
    **over_both(
        "ndjson", run_pipes, "--ndjson --retry=5m", ENDING, line=b'{"data":"%s"}', **STREAM
    ),
    **over_both("library-publish", run_python, "library publish", (*CALLS, "fork")),
    **over_both("library-async", run_python, "library publish_async", UNFLUSHED),
    **over_both("library-unheard", run_python, "library publish_unheard", UNFLUSHED),
    **over_both("library-unawaited", run_python, "library-asyncio publish_unheard", UNFLUSHED),
    **over_both("library-send", run_python, "library send", FORKED, **STREAM),
    **over_both("library-send-async", run_python, "library send_async", UNFORKED, **STREAM),
    "python-many": Way(run_python, "blocking publish_many"),
    "python-publish": Way(run_python, "blocking publish", (*CALLS, "fork", "gevent")),
    "python-send": Way(run_python, "blocking send", tuple(LIVES)),
    "python-pipe": Way(run_python, "blocking pipe", (*CALLS, "fork", "gevent")),
    "asyncio-many": Way(run_python, "asyncio publish_many"),
    "asyncio-publish": Way(run_python, "asyncio publish", (*CALLS, "fork")),
    "asyncio-send": Way(run_python, "asyncio send", FORKED),
    "asyncio-pipe": Way(run_python, "asyncio pipe", (*CALLS, "fork")),
    "node-many": Way(run_node, "publishMany"),
    "node-publish": Way(run_node, "publish"),
    "node-send": Way(run_node, "send", UNFORKED),
    "node-pipe": Way(run_node, "pipe"),
}

# Whether the answer to an event is still on its way at the disruption.
TIMES = {"idle": False, "unanswered": True}

TABLE = Table(
    {"way": WAYS, "life": LIVES, "storage": STORAGES, "disruption": OBSTACLES, "time": TIMES},
    impossible={
        "the way has no such life": lambda cell: cell.life not in WAYS[cell.way].lives,
        "D-Bus has no tokens": lambda cell: (
            cell.disruption == "revoked" and WAYS[cell.way].transport == "dbus"
        ),
        "it cannot happen to this storage": lambda cell: (
            cell.storage not in OBSTACLES[cell.disruption].storages
        ),
    },
)
