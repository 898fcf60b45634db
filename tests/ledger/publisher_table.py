# SPDX-License-Identifier: LGPL-2.1-or-later
"""The dimensions of the test of publishers. A new value is one entry here or in disruptions.py."""
import collections
import dataclasses

from crossing import Table
from disruptions import DISRUPTIONS, REFUSALS, STORAGES
from publisher_clients import run_commands, run_node, run_pipes, run_python

OBSTACLES = {**DISRUPTIONS, **REFUSALS}

# What the process does. Only the first one calls flush(), and one that @stays never gets to the end
# of its input. The last three publish one event, and leave the others to a child.
Life = collections.namedtuple("Life", "stays", defaults=(False,))
LIVES = {
    "flush": Life(),
    "exit": Life(),
    "service": Life(stays=True),
    "fork": Life(),
    "multiprocessing": Life(),
    "gevent": Life(stays=True),
}
UNFORKED = ("flush", "exit", "service")
FORKED = (*UNFORKED, "fork", "multiprocessing")


@dataclasses.dataclass
class Way:
    run: object
    flavor: str
    lives: tuple = ("flush",)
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
    **over_both("command", run_commands, "--string", outlasts=("none",)),
    **over_both("lines", run_pipes, "--lines", ("flush", "service"), outlasts=("none",), **STREAM),
    **over_both("retry", run_pipes, "--lines --retry=5m", ("flush", "service"), **STREAM),
    **over_both("json-lines", run_pipes, "--json-lines --retry=5m", line=b'"%s"', **STREAM),
    **over_both("ndjson", run_pipes, "--ndjson --retry=5m", line=b'{"data":"%s"}', **STREAM),
    **over_both("library-publish", run_python, "library publish", ("flush", "fork")),
    **over_both("library-async", run_python, "library publish_async", ("exit", "service")),
    **over_both("library-unheard", run_python, "library publish_unheard", ("exit", "service")),
    **over_both("library-send", run_python, "library send", FORKED, **STREAM),
    **over_both("library-send-async", run_python, "library send_async", UNFORKED, **STREAM),
    "python-many": Way(run_python, "blocking publish_many"),
    "python-publish": Way(run_python, "blocking publish", ("flush", "fork", "gevent")),
    "python-send": Way(run_python, "blocking send", tuple(LIVES)),
    "python-pipe": Way(run_python, "blocking pipe", ("flush", "fork", "gevent")),
    "asyncio-many": Way(run_python, "asyncio publish_many"),
    "asyncio-publish": Way(run_python, "asyncio publish", ("flush", "fork")),
    "asyncio-send": Way(run_python, "asyncio send", FORKED),
    "asyncio-pipe": Way(run_python, "asyncio pipe", ("flush", "fork")),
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
