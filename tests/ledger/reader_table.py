# SPDX-License-Identifier: LGPL-2.1-or-later
"""The dimensions of the test of readers. A new value is one entry here or in disruptions.py."""
import collections
import math

import disruptions
from book import Bus
from crossing import Table
from disruptions import NOISES, OUTAGES, STORAGES, VISITS
from reader_clients import Command, CursorFile, NodeDriver, PythonDriver

LAST = 3
DISRUPTIONS = {**disruptions.DISRUPTIONS, **NOISES, **OUTAGES, **VISITS}

# @lacks are the starts that a client does not have. A client that @repeats passes on
# what a resumed fair stream sends twice.
Client = collections.namedtuple(
    "Client", "runner flavor transport lacks repeats", defaults=("http", (), False)
)
CLIENTS = {
    "command-dbus": Client(Command, "sub", "dbus"),
    "command-http": Client(Command, "sub"),
    "library-dbus": Client(PythonDriver, "library", "dbus"),
    "library-http": Client(PythonDriver, "library"),
    "cursor-file": Client(CursorFile, "log", "dbus", lacks=("values",)),
    "python": Client(PythonDriver, "blocking"),
    "asyncio": Client(PythonDriver, "asyncio"),
    "node": Client(NodeDriver, "node"),
    "browser": Client(NodeDriver, "browser"),
    "eventsource": Client(NodeDriver, "eventsource", repeats=True),
}

# parameters(bus) are those of the HTTP API, with `since` in milliseconds. replay(bus, snapshot)
# has the numbers of the earlier events that they ask for, of which the last @limit matching count.
Start = collections.namedtuple("Start", "parameters replay limit", defaults=(0,))
STARTS = {
    "live": Start(lambda bus: {}, lambda bus, now: ()),
    "zero": Start(lambda bus: {"after": "0"}, lambda bus, now: now.stored),
    "position": Start(
        lambda bus: {"after": bus.position}, lambda bus, now: range(bus.bookmarked, now.length)
    ),
    "last": Start(lambda bus: {"last": LAST}, lambda bus, now: now.stored, LAST),
    "since": Start(
        lambda bus: {"since": bus.time_ms}, lambda bus, now: now.stored - set(range(bus.bookmarked))
    ),
    "values": Start(lambda bus: {"values": True}, lambda bus, now: now.values),
}


def is_inside(entry):
    return entry.topic.startswith("in.")


Option = collections.namedtuple("Option", "parameters matches", defaults=(lambda entry: True,))
OPTIONS = {
    "none": Option({}),
    "pattern": Option({"topic": "in.*"}, is_inside),
    "fair": Option({"fair": True}),
    "fair-pattern": Option({"fair": True, "topic": "in.*"}, is_inside),
}

HISTORY = [Bus.publish_round, Bus.bookmark, Bus.publish_round]
BUSES = {
    "missing": [Bus.bookmark],
    "closed": [*HISTORY, Bus.close],
    "empty": [Bus.create, Bus.bookmark],
    "filled": HISTORY,
    "overflowed": [*HISTORY, lambda bus: bus.overflow()],
}

# The number of events that a reader gets before the disruption. The third of a fair replay has
# overtaken others, so headwayd sends it again.
TIMES = {"first": 0, "replay": 1, "ahead": 3, "later": math.inf}

PUBLISHES = {"before": {"before"}, "after": {"after"}, "both": {"before", "after"}}


def has_replay(cell):
    return cell.start != "live" and cell.bus in ("filled", "overflowed")


def has_turns(cell):
    return has_replay(cell) and cell.start == "zero" and "fair" in OPTIONS[cell.option].parameters


TABLE = Table(
    {
        "client": CLIENTS,
        "start": STARTS,
        "option": OPTIONS,
        "bus": BUSES,
        "storage": STORAGES,
        "disruption": DISRUPTIONS,
        "time": TIMES,
        "publishes": PUBLISHES,
    },
    impossible={
        "there is no replay": lambda cell: cell.time == "replay" and not has_replay(cell),
        "the client has no such start": lambda cell: cell.start in CLIENTS[cell.client].lacks,
        "no event overtakes": lambda cell: cell.time == "ahead" and not has_turns(cell),
        "these options are crossed only on a bus with a reserve": lambda cell: (
            cell.option == "fair-pattern" and cell.disruption not in NOISES
        ),
        "only a reader that waits for its bus can miss all of it": lambda cell: (
            cell.disruption in VISITS
            and (cell.bus not in ("missing", "closed") or cell.time != "first")
        ),
        "a restored database knows nothing of a later bus, nor does a reader without its events": (
            lambda cell: (cell.disruption, cell.bus, cell.time) == ("backup", "missing", "first")
            and cell.storage != "cluster"
            and cell.publishes != "after"
        ),
        "the bus has events before its close": lambda cell: (
            cell.disruption in VISITS and cell.publishes == "after"
        ),
        "D-Bus has no proxy": lambda cell: (
            cell.disruption in OUTAGES and CLIENTS[cell.client].transport == "dbus"
        ),
        "the standard makes an EventSource give up at a 5xx": lambda cell: (
            cell.disruption in OUTAGES and cell.client == "eventsource"
        ),
        "it cannot happen to this storage": lambda cell: (
            cell.storage not in DISRUPTIONS[cell.disruption].storages
        ),
    },
)
