#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The library gives the same keys, types, values and error codes over D-Bus and over HTTP.

Each scenario runs once for each transport against a new headwayd, and the two transcripts are
compared. So a scenario only makes calls, and states no results. A call with doubtful input gets a
bus or group of its own, so that one difference does not cause others. The calls go to the blocking
C functions, without the Python overrides.
"""

import collections
import contextlib
import faulthandler
import functools
import multiprocessing
import os
import re
import sqlite3
import tempfile
import time
import unittest
from concurrent.futures import ProcessPoolExecutor

from support import MessageBus, needs, require

require("module:gi")
import gi
from access_case import as_user
from daemon_harness import ID_MAX, PATIENCE, Daemon, main

gi.require_version("Headway", "1")
from gi.repository import GLib, GObject, Headway

V = GLib.Variant
U32, U64 = 2**32 - 1, 2**64 - 1
DAY_MS = 24 * 3600 * 1000
TOMORROW_US = (int(time.time()) * 1000 + DAY_MS) * 1000
NOBODY = 65534
DBUS, HTTP = range(2)
# Each of the hundreds of new buses waits for fsync(), which takes most of the time on a disk.
IN_MEMORY = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None
SETTINGS = "[headway]\nevent-max-bytes=300000\n{}[access]\na = everyone publish,subscribe open a.*\nb = everyone work jobs a.*\n"

BAD_NAMES = ["", ".", "..", "a b", "a/b", "a?b", "%41", "ä", "x" * 256]
BAD_PATTERNS = [[""], ["a..b"], ["a\nb"], ["a*"], [f"t{n}" for n in range(65)]]


def numbers(kind, least, most):
    """Both ends of a range, what lies beyond them, and other types."""
    values = [
        V(kind, n)
        for n in (least - 1, least, most, most + 1)
        if 0 <= n <= {"u": U32, "t": U64}[kind]
    ]
    return values + [V(other, most % 1000 + 1) for other in "utid" if other != kind] + [V("s", "1")]


def words(*valid):
    return [V("s", word) for word in (*valid, "", "other")] + [V("u", 1)]


def lists(*values):
    return [V("as", value) for value in (["a"], ["b", "a", "a"], [], *values)] + [
        V("s", "a"),
        V("au", [1]),
    ]


BUS_OPTIONS = {
    "ring-size": numbers("u", 1, 1000000),
    "ring-max-bytes": numbers("t", 1, ID_MAX),
    "max-subscribers": numbers("u", 1, U32),
    "max-queued-bytes": numbers("t", 1, ID_MAX),
    "channel-capacity": numbers("u", 1, 1000000),
    "replay-budget-bytes": numbers("t", 0, ID_MAX),
    "keep-bytes": numbers("t", 2**20, 2**40),
    "keep-seconds": numbers("t", 0, U32),
    "expire-seconds": [V("t", 0), V("u", 3600), V("t", U32), V("t", U32 + 1), V("s", "1h")],
    "storage": words("memory", "durable", "cluster"),
    "when-full": words("drop", "refuse"),
    "unknown": [V("u", 1)],
    "ringSize": [V("u", 1), V("t", 1), V("t", U32 + 2)],
    "ring_size": [V("u", 1)],
}
GROUP_OPTIONS = {
    "topics": lists(*BAD_PATTERNS),
    "types": lists(*BAD_PATTERNS),
    "from": words("oldest", "now"),
    "by": words("principal", "topic"),
    "ordered": [V("b", True), V("b", False), V("u", 1)],
    "attempts": numbers("u", 1, 1000),
    "retry-ms": numbers("u", 0, 3600000),
    "unknown": [V("u", 1)],
    "retryMs": [V("u", 1)],
}
EVENTS = [
    {},
    {"data": '{ "a": [1.0, "\\u00e4\\n"] }'},
    {"event_type": "kind"},
    {"topic": "kind", "event_type": "kind"},
    {"principal": "alice"},
    {"originator": "tab-1"},
    {"meta": '{"a":1}'},
    {"meta": "{}"},
    {"key": "k"},
    {"final": True},
    {"retain": True},
    {"retain": True, "data": "null"},
    {"retain": True, "ttl_ms": DAY_MS},
    {"retain": True, "transient": True},
    *(
        {name: value}
        for name in ("topic", "event_type", "principal", "originator", "key")
        for value in ("", "a b\n", "x" * 300)
    ),
    {"topic": "a.*"},
    {"event_type": "replay_complete"},
    {"data": ""},
    {"data": "{"},
    {"data": "[" * 200 + "]" * 200},
    {"data": "1" * 300001},
    {"meta": "1"},
    {"meta": "{"},
    {"meta": '{"topic":"b"}'},
    {"ttl_ms": 1},
    {"transient": True},
    {"retain": True, "ttl_ms": 400 * DAY_MS},
    {"retain": True, "ttl_ms": U64},
    {"replace": True},
    {"replace": True, "key": "k"},
]
MANAGER_CALLS = [
    ("ListTokens",),
    ("CreateToken", "one", "publish b", ""),
    ("CreateToken", "two", "subscribe,work b a.*", "1h"),
    ("CreateToken", "one", "publish b", ""),
    *(("CreateToken", name, "publish b", "") for name in BAD_NAMES),
    *(("CreateToken", "bad", rights, "") for rights in ("", "publish", "fly b", "publish b a..b")),
    ("CreateToken", "bad", "publish b", "soon"),
    ("ListTokens",),
    ("RenewToken", "one", ""),
    ("RenewToken", "two", "2h"),
    ("RenewToken", "two", "soon"),
    ("RenewToken", "", ""),
    ("RenewToken", "", "1h"),
    ("Explain", "token:one", "publish", "b", "a"),
    *(("CountScheduled", name) for name in ["one", "missing", *BAD_NAMES]),
    ("RevokeToken", "one"),
    *(("RevokeToken", name) for name in ["one", *BAD_NAMES]),
    *(("RenewToken", name, "") for name in ["one", *BAD_NAMES[1:]]),
    ("ListTokens",),
    ("CreateTicket", "b", [], "https://example.org", ""),
    ("CreateTicket", "b", ["a.*"], "https://example.org", "1h"),
    *(("CreateTicket", name, [], "https://example.org", "") for name in BAD_NAMES),
    *(("CreateTicket", "b", patterns, "https://example.org", "") for patterns in BAD_PATTERNS),
    ("CreateTicket", "b", [], "", ""),
    ("CreateTicket", "b", [], "nowhere", ""),
    ("CreateTicket", "b", [], "https://example.org", "soon"),
    ("Explain", "", "", "", ""),
    ("Explain", "", "publish", "b", "a"),
    ("Explain", f"uid:{NOBODY}", "subscribe", "open", "a.b"),
    ("Explain", f"uid:{NOBODY}", "manage", "open", ""),
    ("Explain", "who", "publish", "b", ""),
    ("Explain", "", "fly", "b", ""),
    ("Explain", "", "publish", "a b", ""),
    ("Explain", "", "publish", "b", "a..b"),
    ("OpenPage",),
    ("HttpTokenFile",),
    ("Unknown",),
    ("ListTokens", "extra"),
]


# --- Transcripts ----------------------------------------------------------------------------------


def flatten(value, path=""):
    """Yields the path, the type and the value of each part of a result.

    Only the order of a dictionary does not count.
    """
    if isinstance(value, GObject.Object):
        for spec in value.list_properties():
            if spec.name not in ("client", "subscription", "item-type"):
                yield from flatten(value.get_property(spec.name), f"{path}/{spec.name}")
    elif isinstance(value, list):
        yield path, "list", len(value)
        for index, item in enumerate(value):
            yield from flatten(item, f"{path}/{index}")
    elif not isinstance(value, V):
        yield path, type(value).__name__, value
    elif (kind := value.get_type_string()) == "a{sv}":
        for key in value.keys():
            yield from flatten(value.lookup_value(key), f"{path}/{key}")
    elif value.is_container() and kind != "as":
        yield path, kind, value.n_children()
        for index in range(value.n_children()):
            yield from flatten(value.get_child_value(index), f"{path}/{index}")
    else:
        yield path, kind, value.unpack()


def digits(number):
    """Keeps the unit of a time, and whether it is set."""
    return number if number in (0, TOMORROW_US) else f"{len(str(number))} digits"


# What differs between two daemons: the call and the path, and what is left of the value.
VARYING = [
    (
        r".*/(timestamp|failed-at|refused-at|first-event-time|at)|Client.schedule\(.*\)|.*'ListTokens'.*/3",
        digits,
    ),
    (r".*/oldest-waiting-ms", lambda age: "an age"),
    (r".*/(spare-jobs|backlog-bytes)", lambda room: "an amount"),
    (r".*/baseline", len),
    (r".*/blocked", lambda cause: cause.replace("no-worker", "")),
    (
        r".*/(epoch|position)",
        lambda text: text and re.sub(r"\w{8}-[\w-]{27}$|(?<=@)\w{8}$", "EPOCH", text),
    ),
    (
        r".*/meta",
        lambda text: text and re.sub(r'("(serverTimestamp|expiresAt)":)\d{13}', r"\1TIME", text),
    ),
    (
        r".*'(Create|Renew)Token'.*/0|.*'CreateTicket'.*/0",
        lambda secret: f"{len(secret)} characters",
    ),
    (r".*'OpenPage'.*/0", lambda link: re.sub(r":\d+/|(?<=[#=])[^#=]+$", "…", link)),
    (
        r".*'HttpTokenFile'.*/0|.*'Explain'.*/1",
        lambda text: re.sub(r"headway-transports-\w+", "FOLDER", text),
    ),
]


def normalize(place, value):
    return next(
        (reduce(value) for pattern, reduce in VARYING if re.fullmatch(pattern, place, re.DOTALL)),
        value,
    )


def unchanged(place, value):
    return value


def show(value):
    if isinstance(value, Headway.Event):
        return value.label
    text = (
        str(value)
        if isinstance(value, V)
        else f"[{', '.join(map(show, value))}]"
        if isinstance(value, list)
        else repr(value)
    )
    return text if len(text) < 70 else text[:70] + "…"


@functools.cache
def functions_of(cls):
    return {
        function.get_name(): function
        for function in cls.__info__.get_methods()
        if function.is_method()
    }


class Recorded:
    """An object of the library whose calls go into the transcript of `run`.

    A call that fails returns None.
    """

    def __init__(self, run, target, label=""):
        self.run, self.target, self.label = run, target, label

    def __getattr__(self, name):
        return functools.partial(self.call, name)

    def call(self, name, *arguments, read=lambda result: result, label=None):
        """@read: turns the result into what is compared. @label: stands for the arguments."""
        function = functions_of(type(self.target))[name]
        rest = [
            None for argument in function.get_arguments() if argument.get_name() == "cancellable"
        ]
        method = f"{type(self.target).__name__}.{name}"
        label = f"{method}({label or ', '.join(map(show, arguments))}){self.label}"
        try:
            result = function(self.target, *arguments, *rest)
            compared = read(result)
        except GLib.Error as error:
            self.run.note(method, label, error)
            return None
        self.run.note(method, label, compared)
        return Recorded(self.run, result, self.label) if isinstance(result, Headway.Job) else result

    def look(self):
        name = type(self.target).__name__
        self.run.note(name, f"{name}{self.label}", self.target)


class Run:
    """The calls over one transport."""

    def __init__(self, uri, normalize=normalize):
        self.uri, self.normalize = uri, normalize
        self.transcript = []  # method, label, {path: type and value} or the code of an error
        self.client = Recorded(self, Headway.Client(uri=uri))

    def note(self, method, label, result):
        if isinstance(result, GLib.Error):
            assert result.domain == GLib.quark_to_string(
                Headway.Error.quark()
            ), f"{label} over {self.uri}: {result}"
            assert (
                result.code != Headway.Error.BUSY
            ), f"the scenario mixes blocking and asynchronous calls: {label}"
            result = Headway.Error(result.code).value_nick
        else:
            result = {
                path: f"{kind} {self.normalize(label + path, value)!r}"
                for path, kind, value in flatten(result)
            }
        self.transcript.append((method, label, result))

    def new(self, cls, **properties):
        return Recorded(
            self, cls(client=self.client.target, **properties), f" with {show(properties)}"
        )

    def read(self, bus):
        reader = Headway.Subscription(client=self.client.target, bus=bus, follow=False)
        return list(iter(reader.next, None))

    def history(self, bus, **properties):
        reader = self.new(Headway.Subscription, bus=bus, follow=False, **properties)
        rest = functools.partial(functions_of(Headway.Subscription)["next"], reader.target, None)
        reader.next(read=lambda first: first and [first, *iter(rest, None)])
        reader.look()


def wait(condition):
    while not condition():
        GLib.MainContext.default().iteration(True)


@contextlib.contextmanager
def start(*options, settings=""):
    """Yields the URIs of a new headwayd for D-Bus and for HTTP."""
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(
            tempfile.TemporaryDirectory(prefix="headway-transports-", dir=IN_MEMORY)
        )
        with open(f"{folder}/headway.conf", "w", encoding="utf-8") as file:
            file.write(SETTINGS.format(settings))
        message_bus = MessageBus(folder)
        stack.callback(message_bus.stop)
        daemon = Daemon(
            folder,
            message_bus.address,
            f"--config={file.name}",
            "--http-address=127.0.0.1:0",
            *options,
        )
        stack.callback(daemon.close)
        daemon.wait_ready()
        for path in folder, os.path.dirname(daemon.socket):
            os.chmod(path, 0o755)
        yield message_bus.address, f"http+unix:{daemon.socket}"
        assert daemon.stop() == 0, daemon.errors()[-2000:]


def watch():
    faulthandler.enable()
    faulthandler.dump_traceback_later(4 * PATIENCE, exit=True)


def in_child(function, *arguments):
    """A crash or a hang in the library prints its place and fails one test, and the daemon is still
    stopped.
    """
    with ProcessPoolExecutor(1, multiprocessing.get_context("fork"), watch) as child:
        return child.submit(function, *arguments).result()


def play(scenario, uri, *normalize):
    run = Run(uri, *normalize)
    with run.client.target:
        scenario(run, run.client)
    return run.transcript


@functools.cache
def record(scenario, transport):
    with start(
        *["--system"] * (scenario is another_user), settings="max-buses=2\n" * (scenario is quotas)
    ) as uris:
        return in_child(play, scenario, uris[transport])


def outcome(result):
    return result if isinstance(result, str) else "succeeds"


def compare(over_dbus, over_http):
    """Returns a line for each kind of difference, with the first call that shows it."""
    found = collections.defaultdict(list)
    for (method, label, dbus), (_, http_label, http) in zip(over_dbus, over_http, strict=True):
        assert (
            label == http_label
        ), f"the scenario has made different calls: {label} and {http_label}"
        if isinstance(dbus, dict) and isinstance(http, dict):
            for path in sorted(dbus.keys() | http.keys()):
                pair = dbus.get(path, "absent"), http.get(path, "absent")
                if pair[0] != pair[1]:
                    kind = method, re.sub(r"\d+", "N", path), *(side.split()[0] for side in pair)
                    found[kind].append(
                        f"{label} {path}: D-Bus {pair[0][:200]}, HTTP {pair[1][:200]}"
                    )
        elif dbus != http:
            found[label].append(f"{label}: D-Bus {outcome(dbus)}, HTTP {outcome(http)}")
    return [
        lines[0] + (f" (and {len(lines) - 1} more)" if lines[1:] else "")
        for lines in found.values()
    ]


# --- Scenarios ------------------------------------------------------------------------------------


def options(**values):
    return V("a{sv}", {key.replace("_", "-"): value for key, value in values.items()})


def each_option(table):
    """Yields a new name and the options for each entry, and for an option that is given twice."""
    cases = [V("a{sv}", {key: value}) for key, values in table.items() for value in values]
    cases.append(V.new_array(None, [cases[1].get_child_value(0)] * 2))
    return ((f"n{number}", case) for number, case in enumerate(cases))


def event(**properties):
    made = Headway.Event(**{"topic": "a.b", "data": "1", **properties})
    made.label = show(properties)
    return made


def call_manager(client):
    for name, *arguments in MANAGER_CALLS:
        client.call_manager(
            name,
            V.new_tuple(
                *(V("as" if isinstance(value, list) else "s", value) for value in arguments)
            ),
        )


def on_bus(client, bus):
    client.describe_bus(bus)
    client.set_storage(bus, options(keep_seconds=V("t", 3600)))
    client.get_values(bus, None)
    client.list_scheduled(bus)
    client.cancel_scheduled(bus, None)
    client.list_refused(bus, 0)
    client.discard_refused(bus, None)
    client.cancel_scheduled_of(bus, "token:none")
    client.purge(bus, "1h")
    client.run_scheduled(bus, "missing")
    client.list_groups(bus)
    client.create_group(bus, "new", None)
    on_group(client, bus, "new")
    client.close_bus(bus)


def on_group(client, bus, group):
    client.describe_group(bus, group)
    client.list_failed(bus, group, 0)
    client.retry_failed(bus, group, None, True)
    client.discard_failed(bus, group, [1], False)
    client.delete_group(bus, group)


def buses(run, client):
    client.list_buses()
    for name in "b", "a.b-c_d", "c", "1":
        client.create_bus(name, None)
    client.list_buses()
    client.create_bus("b", options(ring_size=V("u", 5)))
    for name in "a.b-c_d", "c", "1", "1":
        client.close_bus(name)
    client.publish("b", "a.b", "1")
    client.create_group("b", "g", None)
    client.list_buses()
    for storage in "durable", "memory":
        client.set_storage("b", options(storage=V("s", storage)))
        client.describe_bus("b")
    client.set_storage("b", None)
    for name in "missing", "headway", *BAD_NAMES:
        on_bus(client, name)
        client.create_bus(name, None)
    client.close()
    on_bus(client, "b")
    client.list_buses()
    client.get_metrics()


def bus_options(run, client):
    def describe(name):
        return lambda _: client.target.describe_bus(name)

    for name, given in each_option(BUS_OPTIONS):
        client.create_bus(name, given, read=describe(name))
        client.create_bus(name + ".changed", None)
        client.set_storage(name + ".changed", given, read=describe(name + ".changed"))


def publishing(run, client):
    for number, properties in enumerate(EVENTS):
        for bus, batch in (f"one{number}", []), (f"two{number}", [event()]):
            client.create_bus(bus, None)
            client.publish_events(
                bus, [event(**properties), *batch], read=lambda first: [first, run.read(bus)]
            )
        client.get_values(f"one{number}", None)
    for bus in "b", "headway", *BAD_NAMES:
        client.publish(bus, "a.b", "1")
    for batch in (
        [],
        [event()] * 4096,
        [event()] * 4097,
        [event(), event(key="k")],
        [event(delay_ms=1)],
        [event(), event(topic="a..b")],
    ):
        client.publish_events("b", batch)
    for data in "1", "1", "2":
        client.publish_events("b", [event(key="k", data=data)])
    client.publish_events("b", [event(final=True)])
    client.publish("b", "a.b", "1")


def publishers(run, client):
    for number, properties in enumerate(
        [
            *EVENTS,
            {"delay_ms": DAY_MS},
            {"at": TOMORROW_US, "key": "k"},
            {"delay_ms": U64},
            {"at": 2**63 - 1},
            {"retain": True, "ttl_ms": U64, "key": "k"},
        ]
    ):
        bus = f"b{number}"
        client.create_bus(bus, None)
        publisher = run.new(Headway.Publisher, bus=bus)
        publisher.label += f" after {show(properties)}"
        publisher.send("first", "1")
        publisher.send_event(event(**properties))
        publisher.flush(read=lambda _: run.read(bus))
        publisher.look()
    for bus in "new", "headway", *BAD_NAMES:
        publisher = run.new(Headway.Publisher, bus=bus, stop_on_error=True)
        publisher.would_block()
        # Either call may be the one that reports the error.
        publisher.send("a.b", "1", read=lambda _: publisher.target.flush())


def reading(run, client):
    client.create_bus("b", options(ring_size=V("u", 5)))
    for number in range(8):
        client.publish_events(
            "b",
            [
                event(
                    topic=f"a.t{number % 3}",
                    data=str(number),
                    retain=True,
                    event_type=f"kind{number % 2}",
                )
            ],
        )
    for patterns in None, [], ["a.t1"], ["a.*", "b"], ["none"], *BAD_PATTERNS:
        client.get_values("b", patterns)
        run.history("b", patterns=patterns)
    for name, values in {
        "types": [["kind1"], [], [""], ["a b"]],
        "last": [2, 100, ID_MAX + 1],
        "since": [1000, TOMORROW_US],
        "until": [1000, TOMORROW_US],
        "position": ["0", "1", "6", "8", "99", "6@0123456789abcdef", "junk"],
        "values": [True],
        "notices": [True],
        "fair": [True],
        "mode": ["stream", "routed", "broadcast", "other"],
        "scope": ["other"],
        "eviction": ["other"],
        "max_queued": [1, 16, U32],
    }.items():
        for value in values:
            run.history("b", **{name: value})
    for bus in "missing", *BAD_NAMES:
        run.history(bus)


def following(run, client):
    for number, properties in enumerate(
        [{}, {"values": True}, {"fair": True}, {"position": "0", "notices": True}, {"last": 1}]
    ):
        bus, seen = f"b{number}", []
        client.publish_events(bus, [event(retain=True)])
        reader = run.new(Headway.Subscription, bus=bus, **properties)
        reader.target.connect("event", lambda _, received: seen.append(received))
        reader.start()
        wait(lambda: reader.target.state >= Headway.State.LIVE)
        client.describe_bus(bus, read=lambda found: found.lookup_value("subscriber-count"))
        client.publish(bus, "live", "2")
        wait(lambda: any(received.topic == "live" for received in seen))
        client.close_bus(bus)
        wait(lambda: reader.target.state == Headway.State.CLOSED)
        run.note("Subscription::event", f"Subscription::event{reader.label}", seen)
        reader.look()
    client.publish_events("b", [event(retain=True)])
    reader = run.new(Headway.Subscription, bus="b", position="0")
    for name in "next", "try_next", "pause", "close", "next":
        reader.call(name)
    topics = run.new(Headway.TopicList, bus="b")
    wait(lambda: topics.target.ready)
    for name in "a.b", "missing":
        topics.lookup(name)


def groups(run, client):
    client.publish("b", "a.b", "1")
    client.list_groups("b")
    for given in (
        None,
        None,
        options(attempts=V("u", 3)),
        options(ordered=V("b", True)),
        options(**{"from": V("s", "now")}),
    ):
        client.create_group("b", "g", given)
    client.create_group("b", "a.b-c_d", options(topics=V("as", ["x.*"]), types=V("as", ["kind"])))
    client.create_group("b", "a.b-c_d", options(topics=V("as", [])))
    client.create_group("b", "g", V("a{sv}", {"(rest)": V("u", 1)}))
    client.list_groups("b")
    for name in "g", "g", "x" * 65, *BAD_NAMES:
        on_group(client, "b", name)
    for name in "x" * 64, "x" * 65, *BAD_NAMES:
        client.create_group("b", name, None)
    for name, given in each_option(GROUP_OPTIONS):
        client.create_group("b", name, given)
    for bus, name in ("joined", "g"), ("joined", "g"), ("joined", "h"), ("joined", "a b"):
        client.join_group(bus, name, None)
    client.join_group("foreign", "g", options(topics=V("as", ["x.*"])))


def jobs(run, client):
    outcomes = [
        [("ack",)],
        [("fail", "broken")],
        [("fail", None)],
        [("fail", "ä" * 2000)],
        [("release",), ("ack",)],
        [("postpone", "busy", 0), ("postpone", None, 1), ("ack",)],
        [("nack", "again"), ("nack", None)],
        [("nack_with_delay", 'a "b"\n', 0), ("nack_with_delay", "", U32)],
    ]
    for bus in "memory", "durable":
        client.create_bus(bus, options(storage=V("s", bus)))
        worker = run.new(Headway.Worker, bus=bus, group="g", attempts=2, retry_ms=1)
        worker.try_next()
        for attempts in outcomes:
            client.publish_events(
                bus, [event(meta='{"a":1}', event_type="kind", originator="tab-1")]
            )
            for outcome in attempts:
                worker.next().call(*outcome)
                worker.flush()
        worker.next_within(0)
        worker.look()
        worker.pause()
        worker.close()
        worker.next()
        for after in 0, 3, ID_MAX, U64:
            client.list_failed(bus, "g", after)
        for name, found in ("retry_failed", 2), ("discard_failed", 3):
            for ids, is_all in (
                (None, False),
                ([found], True),
                ([found, found, 99], False),
                ([0], False),
                ([U64], False),
            ):
                client.call(name, bus, "g", ids, is_all)
        client.describe_group(bus, "g")
        client.call("retry_failed" if bus == "memory" else "discard_failed", bus, "g", None, True)
        client.list_groups(bus)


def selected_jobs(run, client):
    def read(jobs):
        return [
            {
                key: key.endswith("-at") or key in ("worker", "event", "history") or value
                for key, value in job.items()
            }
            for job in jobs.unpack()
        ]

    client.publish_events("b", [event(), event(topic="c"), event()])
    client.list_jobs("b", options(ids=V("at", [1])), read=read)
    worker = run.new(Headway.Worker, bus="b", group="g")
    job = worker.next()
    for text in "", "text", "[" * 200 + "]" * 200, "1" * 65537, '{"a":1}':
        job.set_progress(text)
        job.ack_with_result(text)
    job.is_lease_lost()
    worker.next().fail("broken")
    worker.close()
    for selector in (
        None,
        options(ids=V("at", [3, 1, 2])),
        options(ids=V("at", [])),
        options(ids=V("at", [9])),
        options(ids=V("s", "1")),
        options(group=V("s", "other")),
        options(states=V("as", ["done", "failed"]), limit=V("u", 1)),
        options(limit=V("y", 1)),
        options(states=V("as", ["odd"])),
        options(principal=V("s", "")),
        options(other=V("u", 1)),
        options(topics=V("as", ["c", "x.*"])),
        options(all=V("b", True)),
    ):
        client.list_jobs("b", selector, read=read)
        client.retry_jobs("b", selector)
        client.cancel_jobs("b", selector)
    for bus in "b", "missing":
        client.wait_for_jobs(bus, options(ids=V("at", [1, 2, 3])), -1, read=read)
    for group, given in (
        ("g", options(paused=V("b", True))),
        ("g", options(ordered=V("b", True))),
        ("other", options()),
    ):
        client.change_group("b", group, given)


def workers(run, client):
    client.publish_events("b", [event(), event(topic="c", event_type="kind")])
    cases = [
        {name: value}
        for name, values in {
            "patterns": [["c"], [], *BAD_PATTERNS],
            "types": [["kind"], [], ["a b"]],
            "from_now": [True],
            "from_oldest": [True],
            "by": ["topic", "", "other"],
            "ordered": [True],
            "attempts": [1000, 1001],
            "retry_ms": [3600000, 3600001],
            "batch": [0, 1024, 1025],
            "lease_ms": [0, DAY_MS, DAY_MS + 1],
            "group": BAD_NAMES,
        }.items()
        for value in values
    ]
    for number, properties in enumerate([*cases, {"group": "g0", "ordered": True}]):
        worker = run.new(
            Headway.Worker, **{"bus": "b", "group": f"g{number}", "until_empty": True, **properties}
        )
        if job := worker.next():
            job.target.ack()
        worker.flush()
        worker.close()
    for bus in "missing", "a.b-c_d~", "x" * 255, *BAD_NAMES:
        worker, ends = Headway.Worker(client=client.target, bus=bus, group="g", from_now=True), []
        worker.connect("closed", lambda _, error: ends.append(error))
        worker.next_async(None, None)
        wait(lambda: ends or worker.awaited)
        run.note(
            "Worker::closed",
            f"Worker on bus {show(bus)}, which succeeds by waiting for it",
            ends[0] if ends else True,
        )
        worker.close()
    client.create_bus("small", options(ring_size=V("u", 2)))
    client.create_group("small", "g", None)
    for _ in range(5):
        client.publish("small", "a.b", "1")
    worker = run.new(Headway.Worker, bus="small", group="g", until_empty=True)
    while job := worker.next():
        job.ack()
    worker.look()
    client.describe_group("small", "g")
    worker = run.new(Headway.Worker, bus="b", group="closed")
    job = worker.next()
    client.close()
    job.ack()
    worker.flush()


def scheduled(run, client):
    for number, properties in enumerate(
        [
            *EVENTS,
            {"at": 0},
            {"at": 0, "delay_ms": DAY_MS},
            {"delay_ms": DAY_MS},
            {"at": 2**62},
            {"at": -1},
            {"at": 0, "delay_ms": 400 * DAY_MS},
            {"at": 0, "delay_ms": U64},
        ]
    ):
        bus = f"b{number}"
        client.create_bus(bus, None)
        client.schedule(
            bus,
            event(**{"key": "k", **properties, "at": properties.get("at", TOMORROW_US)}),
            read=lambda _: client.target.list_scheduled(bus),
        )
    for bus in "headway", *BAD_NAMES:
        client.schedule(bus, event(at=TOMORROW_US))
    for data, replace in ("1", False), ("1", False), ("2", False), ("3", True):
        client.schedule("b", event(at=TOMORROW_US, key="a/+=@", data=data, replace=replace))
    for number in range(6):  # more than one page
        client.schedule("b", event(at=TOMORROW_US, key=f"k{number}", data=str(number + 1) * 250000))
    client.list_scheduled("b")
    client.list_refused("b", 0)
    client.discard_refused("b", None)
    for owner in "token:none", "":
        client.cancel_scheduled_of("b", owner)
    for key in "a/+=@", "a/+=@", "", "a b", "x" * 129, None, None:
        client.cancel_scheduled("b", key)


def recurring(run, client):
    for key, every_ms in (
        ("k", DAY_MS),
        ("k", DAY_MS),
        (None, DAY_MS),
        ("k", 999),
        ("k", 400 * DAY_MS),
    ):
        client.schedule("b", event(key=key, every_ms=every_ms))
        client.run_scheduled("b", key or "missing")
    assert client.purge("b", "1h")["events"] == 0
    assert [(each.key, each.every_ms, each.reason) for each in client.list_scheduled("b")] == [
        ("k", DAY_MS, None)
    ]


def refuse_when_due(run, client):
    client.target.create_bus("b", None)
    client.target.schedule("b", event(at=TOMORROW_US, key="k0"))
    with Headway.Handler(
        client=client.target, bus="b", phase=Headway.Phase.PRE, name="g"
    ) as handler:
        handler.connect("request", lambda _, request: request.deny("no"))
        handler.start()
        wait(lambda: handler.registered)
        for number in range(1, 8):  # more than one page
            client.target.schedule(
                "b", event(delay_ms=1, key=f"k{number}", data=str(number) * 250000)
            )
        GLib.timeout_add(20, lambda: True)
        wait(lambda: len(client.target.list_refused("b", 0)) == 7)


def refused(run, client):
    for most, count in (0, 7), (1, 1), (5, 5), (7, 7), (U32, 7):
        assert [each.key for each in client.list_refused("b", most)] == [
            f"k{number + 1}" for number in range(count)
        ]
    counts = [client.discard_refused("b", key) for key in ("k0", "k1", "k1", "", "a b", None, None)]
    assert counts == [0, 1, 0, None, None, 6, 0], counts
    assert len(client.list_scheduled("b")) == 1


def administration(run, client):
    call_manager(client)
    client.create_bus("b", options(storage=V("s", "durable")))
    client.publish("b", "a.b", "1")
    client.get_metrics(read=lambda text: re.findall(r"^# .*", text, re.MULTILINE))

    def count_rows(path):
        with contextlib.closing(sqlite3.connect(path)) as copy:
            tables = [
                name
                for name, in copy.execute(
                    "SELECT name FROM sqlite_master WHERE type = 'table' ORDER BY name"
                )
            ]
            return [
                [name, *copy.execute(f"SELECT count(*) FROM {name}").fetchone()] for name in tables
            ]

    for mode in "wb", "rb":
        with tempfile.NamedTemporaryFile() as empty, open(empty.name, mode) as file:
            client.backup(
                file.fileno(),
                label=f"a file with mode {mode}",
                read=lambda _: count_rows(file.name),
            )


def quotas(run, client):
    """Waiting does not free a bus or a group.

    The client is patient, so a call that waits never ends.
    """
    run.client = client = Recorded(run, Headway.Client(uri=run.uri, retry_ms=U32))
    for bus in "a", "b":
        client.target.create_bus(bus, None)
    for number in range(256):
        client.target.create_group("b", f"g{number}", None)
    client.create_bus("c", None)
    client.publish("c", "a.b", "1")
    client.publish_events("c", [event(retain=True, transient=True)])
    client.schedule("c", event(at=TOMORROW_US))
    client.create_group("b", "g", None)
    run.new(Headway.Worker, bus="b", group="g").next()
    client.target.close()


def another_user(run, client):
    """A user with few permissions, on a system instance."""
    for bus in "open", "jobs", "private":
        client.publish_events(bus, [event(retain=True), event(topic="secret", retain=True)])
        client.schedule(bus, event(at=TOMORROW_US, key="k"))
        client.create_group(bus, "all", None)
        client.create_group(bus, "some", options(topics=V("as", ["a.*"])))
    with tempfile.TemporaryFile() as file, as_user(NOBODY), Headway.Client(uri=run.uri) as other:
        run.client = client = Recorded(run, other)
        client.list_buses()
        for bus in "open", "jobs", "private", "missing":
            for group in "all", "some":
                worker = run.new(
                    Headway.Worker,
                    bus=bus,
                    group=group,
                    patterns=["a.*"] * (group == "some") or None,
                    until_empty=True,
                )
                if bus != "missing" and (job := worker.next()):
                    job.target.ack()
                worker.flush()
                worker.close()
                on_group(client, bus, group)
            on_bus(client, bus)
            run.history(bus)
            client.create_bus(bus, None)
            for properties in {}, {"topic": "secret"}, {"principal": "alice"}:
                client.publish_events(bus, [event(**properties)])
                client.schedule(bus, event(at=TOMORROW_US, **properties))
        client.get_metrics()
        client.backup(file.fileno(), label="a file")
        call_manager(client)


def fill(run, client):
    client.create_bus("b", options(storage=V("s", "durable")))
    client.publish_events("b", [event(retain=True, ttl_ms=DAY_MS)])
    client.schedule("b", event(delay_ms=DAY_MS))
    client.call_manager("CreateToken", V("(sss)", ("one", "publish b", "1h")))
    worker = run.new(Headway.Worker, bus="b", group="g")
    worker.next().fail("broken")
    worker.flush()


def look_only(run, client):
    client.describe_bus(
        "b", read=lambda bus: [bus.lookup_value(key) for key in ("epoch", "first-event-time")]
    )
    client.get_values("b", None)
    client.list_scheduled("b")
    client.list_failed("b", "g", 0)
    client.call_manager("ListTokens", None)
    client.get_metrics(
        read=lambda text: re.findall(r"^\w*(?:_jobs|_published)\w*[{ ].*", text, re.MULTILINE)
    )
    run.history("b")


def creating_twice(run, client):
    client.target.create_bus("b", None)
    client.create_bus("b", None)


def only_over_dbus(run, client):
    client.target.publish("b", "a.b", 1)
    client.open_connection(read=bool)
    for properties in {"via": "receive"}, {"via": "signals"}:
        run.new(Headway.Subscription, bus="b", position="0", **properties).next()
    handler, ends = Headway.Handler(client=client.target, bus="b"), []
    handler.connect("closed", lambda _, error: ends.append(error))
    handler.start()
    wait(lambda: ends or handler.registered)
    run.note("Handler::closed", "Handler", ends[0] if ends else True)


SCENARIOS = [
    buses,
    bus_options,
    publishing,
    publishers,
    reading,
    following,
    groups,
    jobs,
    selected_jobs,
    workers,
    scheduled,
    recurring,
    administration,
    quotas,
]


class Transports(unittest.TestCase):
    def assert_same(self, over_dbus, over_http):
        if differences := compare(over_dbus, over_http):
            self.fail("the transports differ:\n" + "\n".join(differences))

    def check(self, scenario):
        self.assert_same(record(scenario, DBUS), record(scenario, HTTP))

    @needs("root")
    def test_another_user(self):
        self.check(another_user)

    def test_one_daemon_gives_exactly_the_same_times_epochs_and_metrics(self):
        with start() as uris:
            in_child(play, fill, uris[DBUS])
            self.assert_same(*(in_child(play, look_only, uri, unchanged) for uri in uris))

    def test_refused(self):
        def record_refused(transport):
            with start() as uris:
                in_child(play, refuse_when_due, uris[DBUS])
                return in_child(play, refused, uris[transport])

        self.assert_same(record_refused(DBUS), record_refused(HTTP))

    def test_the_limits_on_buses_and_groups_are_not_waited_for(self):
        self.assertEqual(
            {outcome(result) for _, _, result in record(quotas, HTTP)}, {"quota-exceeded"}
        )

    def test_a_worker_waits_only_for_a_bus_that_can_exist(self):
        outcomes = [
            outcome(result)
            for method, _, result in record(workers, HTTP)
            if method == "Worker::closed"
        ]
        self.assertEqual(outcomes, ["succeeds"] * 3 + ["invalid-name"] * len(BAD_NAMES))

    def test_what_requires_dbus_is_not_supported_over_http(self):
        for transport, expected in (DBUS, "succeeds"), (HTTP, "not-supported"):
            self.assertEqual(
                [outcome(result) for _, _, result in record(only_over_dbus, transport)],
                [expected] * 4,
            )

    def test_creating_the_same_bus_again_succeeds_only_over_http(self):
        """Released programs rely on each of the two outcomes."""
        for transport, expected in (DBUS, "bus-exists"), (HTTP, "succeeds"):
            self.assertEqual(
                [outcome(result) for _, _, result in record(creating_twice, transport)], [expected]
            )

    def test_every_method_is_compared_with_good_and_with_bad_input(self):
        seen = {
            (method, outcome(result) == "succeeds")
            for scenario in SCENARIOS
            for method, _, result in record(scenario, DBUS)
        }
        wanted = set()
        for cls in (
            Headway.Client,
            Headway.Publisher,
            Headway.Subscription,
            Headway.TopicList,
            Headway.Worker,
            Headway.Job,
        ):
            accessors = {
                f"{verb}_{spec.name.replace('-', '_')}"
                for spec in cls.list_properties()
                for verb in ("get", "set")
            }
            for name, function in functions_of(cls).items():
                # An asynchronous function makes the same request as the blocking one.
                if name not in accessors and name != "open_connection":
                    method = f"{cls.__name__}.{re.sub('_(async|finish)$', '', name)}"
                    wanted |= {(method, True), (method, not function.can_throw_gerror())}
        self.assertEqual(
            sorted(wanted - seen),
            [],
            "no scenario has these methods succeed (True) or fail (False)",
        )


for each in SCENARIOS:
    setattr(Transports, f"test_{each.__name__}", lambda self, scenario=each: self.check(scenario))

if __name__ == "__main__":
    main()
