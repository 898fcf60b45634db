# SPDX-License-Identifier: LGPL-2.1-or-later
"""Everything that a caller can hold or leave behind. A new case is one entry in HOLDINGS."""

from __future__ import annotations

import contextlib
import dataclasses
import zlib
from collections.abc import Callable
from typing import Any

from bound import KIB, MIB
from callers import SITE, BusConnection, VariantText, variant_text
from daemon_harness import NAME, NO_RATES, Refused, path_of_bus
from memory_case import LARGE, LARGE_TEXT, long_patterns
from scene import IDLE, PACES, SITE_PATH, STALLED, TRICKLE, Scene

Take = Callable[[Scene], Any]
BUS_URL = f"/bus/{SITE}"
EVENTS_URL = f"{BUS_URL}/events"
LINE_BREAKS = b"\n" * LARGE
FILTER_BYTES = 200 * KIB


@dataclasses.dataclass
class Holding:
    name: str
    needs: str  # one of the abilities of a caller
    take: Take  # takes one more
    size: int = MIB  # what one could cost with its data if nothing bounded it
    idle_size: int = FILTER_BYTES  # the same without data
    most: int = 7000  # below the quotas of connections and subscribers
    pools: tuple[str, ...] = ()  # those that it fills
    paces: tuple[str, ...] = PACES
    settings: str = NO_RATES
    sample: str = ""  # the pace at which the sample has it, if it does


# --- Reading over HTTP


def replay(*parameters: str, text: bytes = LARGE_TEXT) -> Take:
    """Each stream stops at an event of its own, which the bus then drops."""

    def take(scene: Scene) -> None:
        position = scene.last_id
        scene.feed(text=text)
        scene.get(EVENTS_URL, f"after={position}", *parameters, *scene.http_filter())

    return take


def live(*parameters: str, url: str = EVENTS_URL, small: bool = False) -> Take:
    """Each stream gets a frame to stop at, and more events for its buffer."""

    def take(scene: Scene) -> None:
        scene.get(url, *parameters, *scene.http_filter())
        if small:
            scene.feed_small(2000)
        else:
            scene.feed(text=LARGE_TEXT[: LARGE * 9 // 10], times=2)

    return take


def durable(take: Take) -> Take:
    def take_on_disk(scene: Scene) -> None:
        if scene.is_first:
            scene.ask("PATCH", BUS_URL, {"storage": "durable"})
        take(scene)

    return take_on_disk


def crowd(prepare: Take, *parameters: str, url: str = EVENTS_URL) -> Take:
    """All read the same, which must not be copied for each. NAME stands for a name of its own."""

    def take(scene: Scene) -> None:
        if scene.is_first:
            prepare(scene)
        own = [parameter.replace("NAME", scene.name(128)) for parameter in parameters]
        scene.get(url, *own, *scene.http_filter("t.0"))

    return take


def one_event(scene: Scene) -> None:
    scene.feed()


def line_breaks(scene: Scene) -> None:
    scene.feed(text=LINE_BREAKS)


def small_events(scene: Scene) -> None:
    scene.feed_small(4000)


def one_value(scene: Scene) -> None:
    scene.feed("retain=1")


def snapshot(scene: Scene) -> None:
    if scene.pace != IDLE:
        scene.ask("PUT", f"{BUS_URL}/snapshot", {"text": scene.name(LARGE)})


def replaced_value(scene: Scene) -> None:
    if scene.pace != IDLE:
        scene.case.writer.publish(LARGE_TEXT, "t", "retain=1")
    scene.get(EVENTS_URL, "values=1", *scene.http_filter("t"))


def replaced_snapshot(scene: Scene) -> None:
    snapshot(scene)
    scene.get(EVENTS_URL, "snapshot=1", *scene.http_filter())


def stream_of_missing_bus(scene: Scene) -> None:
    scene.get(f"{BUS_URL}.{scene.name(200)}/events", *scene.http_filter())


def stream_of_closed_bus(scene: Scene) -> None:
    bus = f"{SITE}.{scene.name(200)}"
    scene.case.writer.publish(b"1" if scene.pace == IDLE else LARGE_TEXT, scene.topic, bus=bus)
    scene.get(f"/bus/{bus}/events", "after=0", *scene.http_filter())
    scene.ask("DELETE", f"/bus/{bus}")


def long_poll(scene: Scene) -> None:
    position = f"after={scene.last_id}"
    end = scene.request("GET", f"{BUS_URL}/log", position, "wait=60", *scene.http_filter())
    scene.check_waiting(end)
    scene.feed()


def pipelined_requests(scene: Scene) -> None:
    if scene.is_first:
        scene.feed(text=LARGE_TEXT[:15000])
    scene.check_answer(scene.send(scene.case.caller.head("GET", f"{BUS_URL}/log", []) * 100))


# --- Writing and working over HTTP


def unfinished_headers(scene: Scene) -> None:
    head = scene.case.caller.head("GET", EVENTS_URL, [], X_Filler="x" * 15000)
    scene.check_waiting(scene.send(head[:-4], b"x"))


def upload_batch(scene: Scene) -> None:
    headers = {"Content_Type": "application/json", "Content_Length": 16 * MIB}
    scene.upload(EVENTS_URL, b'[{"topic":"t","data":"' + LARGE_TEXT, b"x" * KIB, **headers)


def upload_body(scene: Scene) -> None:
    scene.upload(f"{BUS_URL}/topics/t", LARGE_TEXT, b"x" * KIB, "raw=1", Content_Length=MIB)


def upload_lines(finished: bool) -> Take:
    def take(scene: Scene) -> None:
        line = b'{"topic":"t","data":"' + LARGE_TEXT + (b'"}\n{"data":"' if finished else b"")
        headers = {"Content_Type": "application/x-ndjson", "Content_Length": 1 << 40}
        scene.upload(EVENTS_URL, line, b"x", **headers)

    return take


def upload_compressed(text: bytes) -> Take:
    packer = zlib.compressobj(wbits=31)
    start = packer.compress(text) + packer.flush(zlib.Z_SYNC_FLUSH)
    empty_block = b"\0\0\0\xff\xff"
    headers = {"Content_Encoding": "gzip", "Content_Length": MIB}
    kind = "application/x-ndjson"
    return lambda scene: scene.upload(EVENTS_URL, start, empty_block, Content_Type=kind, **headers)


def connection_after_upload(scene: Scene) -> None:
    scene.check_answer(scene.request("POST", EVENTS_URL, body={"topic": "t", "data": "x" * LARGE}))


def presence(scene: Scene) -> None:
    url = f"/presences/{scene.name(128)}"
    scene.ask("PUT", url)
    scene.check_waiting(scene.request("PUT", url, "wait=60"))
    scene.feed("retain=1", "transient=1", f"presence={scene.name(128)}", text=LARGE_TEXT[:60000])


def create_group(scene: Scene) -> None:
    if scene.is_first:
        scene.ask("PUT", f"{BUS_URL}/groups/g", {"attempts": 1})


def worker(lease_ms: int) -> Take:
    """A job whose lease has expired leaves room for the next, although its answer is unread."""

    def take(scene: Scene) -> None:
        create_group(scene)
        scene.feed()
        wish = {"max": 1024, "leaseMs": lease_ms, "worker": scene.name(96)}
        scene.check_waiting(scene.request("POST", f"{BUS_URL}/groups/g/take", body=wish))

    return take


def unfinished_jobs(scene: Scene, count: int) -> list[int]:
    if scene.is_first:
        create_group(scene)
        scene.ask("POST", EVENTS_URL, [{"topic": "t.0", "data": 1}] * count)
    return list(range(1, count + 1))


def wait_for_jobs(scene: Scene) -> None:
    ids = [f"id={number}" for number in unfinished_jobs(scene, 1900)]
    scene.check_waiting(scene.request("GET", f"{BUS_URL}/jobs", "wait=60s", *ids))


# --- What stays without a connection


def own_bus(scene: Scene) -> str:
    url = f"{BUS_URL}.{scene.name(230)}"
    scene.ask("PUT", url, {})
    scene.opened["bus"] += 1
    return url


def history(scene: Scene) -> None:
    scene.ask("POST", f"{own_bus(scene)}/topics/t", LARGE_TEXT)


def values(scene: Scene) -> None:
    scene.ask("POST", f"{own_bus(scene)}/topics/t", LARGE_TEXT, "retain=1")


def snapshots(scene: Scene) -> None:
    scene.ask("PUT", f"{own_bus(scene)}/snapshot", {"text": "x" * LARGE})


def scheduled_events(scene: Scene) -> None:
    scene.ask("POST", f"{own_bus(scene)}/topics/t", LARGE_TEXT, "delayMs=3600000")


def principals(scene: Scene) -> None:
    events = [{"topic": "t", "data": 1, "principal": f"{n}{scene.name(120)}"} for n in range(1000)]
    scene.ask("POST", f"{own_bus(scene)}/events", events)


def groups(scene: Scene) -> None:
    scene.ask("PUT", url := f"{BUS_URL}.{scene.number // 100}", {})
    wish = {"topics": long_patterns(scene.number), "types": scene.types()}
    scene.ask("PUT", f"{url}/groups/{scene.name(64)}", wish)


def job_results(scene: Scene) -> None:
    create_group(scene)
    scene.ask("POST", EVENTS_URL, [{"topic": "t", "data": 1}] * 7)
    jobs = scene.ask("POST", f"{BUS_URL}/groups/g/take", {"max": 7, "waitMs": 0})["jobs"]
    if results := {job["receipt"]: "x" * 65000 for job in jobs}:
        scene.ask("POST", f"{BUS_URL}/groups/g/ack", {"results": results})


# --- D-Bus


def subscription(options: dict[str, Any]) -> Take:
    """Nothing reads it, except for a Receive now and then in a trickle."""

    def take(scene: Scene) -> None:
        connection = scene.bus()
        own = {key: scene.name(128) if value == "NAME" else value for key, value in options.items()}
        path = scene.subscribe(connection, own)
        scene.feed(text=LARGE_TEXT[: LARGE // 2], times=2)

        def receive() -> None:
            # headwayd is free to end it.
            with contextlib.suppress(Refused):
                connection.call(path, "Subscription.Receive", "ui", 1, 0)

        if scene.pace == TRICKLE:
            scene.movers.append(receive)

    return take


def open_stream(form: str, options: dict[str, Any], close: bool = False) -> Take:
    def take(scene: Scene) -> None:
        connection = scene.bus()
        path = scene.subscribe(connection, options)
        scene.keep(connection.call_for_socket(path, "Subscription.OpenStream", "sa{sv}", form, {}))
        scene.feed()
        if close:
            connection.call(path, "Subscription.Close")

    return take


def leave_unread(scene: Scene, connection: BusConnection) -> None:
    """The connection makes no further call whose reply it needs."""
    scene.keep(connection.socket)


def per_connection(count: int, prepare: Callable[[Scene, BusConnection], Any]) -> Take:
    """A holding is a connection with @count objects, which then get an event."""

    def take(scene: Scene) -> None:
        connection = scene.bus(1, count)
        prepare(scene, connection)
        leave_unread(scene, connection)
        scene.feed()

    return take


def own_patterns(scene: Scene, number: int) -> list[str]:
    others = [] if scene.pace == STALLED else long_patterns(f"{scene.number}x{number}")
    return [scene.topic, *others]


def subscribe_eight(scene: Scene, connection: BusConnection) -> list[str]:
    method = SITE_PATH, "Bus.Subscribe", "asa{sv}"
    return [connection.call(*method, own_patterns(scene, number), {})[0] for number in range(8)]


def signals(scene: Scene, connection: BusConnection) -> None:
    for path in subscribe_eight(scene, connection):
        connection.call(path, "Subscription.StartSignals", "u", 1024)


def receives(scene: Scene, connection: BusConnection) -> None:
    for path in subscribe_eight(scene, connection):
        connection.send(path, "Subscription.Receive", "ui", 1024, 20000)


def fetches(scene: Scene, connection: BusConnection) -> None:
    for number in range(8):
        wish = {
            "patterns": own_patterns(scene, number),
            "types": scene.types(),
            "timeout-ms": 20000,
        }
        connection.send(SITE_PATH, "Bus.Fetch", "tua{sv}", scene.last_id, 1024, wish)


def padded_fetch(scene: Scene) -> None:
    """Repeats an option, so that the call is large and its filter is not."""
    types = variant_text(["x" * 128] * 64)
    wish = VariantText("{" + f'"types": <{types}>, ' * 100 + '"timeout-ms": <20000>}')
    connection = scene.bus(64)
    connection.send(SITE_PATH, "Bus.Fetch", "tua{sv}", 0, 1, wish)
    connection.call(SITE_PATH, "Bus.ListGroups")


def takes(scene: Scene, connection: BusConnection) -> None:
    create_group(scene)
    wish = {"max": 1024, "lease-ms": 86_400_000, "worker": scene.name(96)}
    connection.send(f"{SITE_PATH}/group/g", "Group.Take", "a{sv}", wish, times=64)


def list_jobs(scene: Scene, connection: BusConnection) -> None:
    wish = {"ids": unfinished_jobs(scene, 4096), "wait": "60s"}
    connection.send(SITE_PATH, "Bus.ListJobs", "a{sv}", wish, times=8)


def monitors(scene: Scene) -> None:
    connection = scene.bus(1, 16)
    buses = [f"{SITE}.{scene.number // 16}.{number}" for number in range(16)]
    for bus in buses:
        scene.ask("PUT", f"/bus/{bus}", {})
        connection.call(path_of_bus(bus), "Bus.Monitor", "s", connection.name)
    leave_unread(scene, connection)
    if scene.pace != IDLE:
        scene.case.writer.publish(LARGE_TEXT, bus=buses[scene.number % 16])


def watches(scene: Scene) -> None:
    """A watch keeps the properties of its object, which are largest for a group."""
    names = [f"g{number}" for number in range(30)]
    for name in names if scene.is_first else []:
        wish = {"topics": long_patterns(name), "types": scene.types()}
        scene.ask("PUT", f"{BUS_URL}/groups/{name}", wish)
    connection = scene.bus(1, 0)
    for name in names:
        method = "org.freedesktop.DBus.Properties.GetAll"
        connection.call(f"{SITE_PATH}/group/{name}", method, "s", f"{NAME}.Group")


def register(
    scene: Scene, connection: BusConnection, options: dict[str, Any], path_length: int = 255
) -> None:
    bus = f"{SITE}.{scene.number // 500}" if scene.pace == IDLE else SITE
    scene.ask("PUT", f"/bus/{bus}", {})
    options = {"name": scene.name(128), "timeout-ms": 60000, **options}
    arguments = scene.patterns(), f"/{scene.name(path_length - 1)}", options
    connection.call(path_of_bus(bus), "Bus.RegisterHandler", "asoa{sv}", *arguments)


def post_handler(scene: Scene) -> None:
    register(scene, scene.bus(), {})
    scene.feed(times=2)


def handler_with_long_path(scene: Scene) -> None:
    register(scene, scene.bus(), {}, 255 if scene.is_first else LARGE)


def pre_handler(scene: Scene) -> None:
    """The publishes that wait for it come with principals of their own."""
    register(scene, scene.bus(), {"phase": "pre"})
    if scene.pace != IDLE:
        event = {"topic": scene.topic, "data": "x" * LARGE, "principal": scene.name(128)}
        scene.check_waiting(scene.request("POST", EVENTS_URL, body=event))


def publishes_behind_handler(scene: Scene) -> None:
    if scene.is_first:
        register(scene, scene.bus(1), {"phase": "pre"})
    data, options = f'"{"x" * LARGE}"', {"principal": scene.name(128)}
    scene.bus(1, 8).send(SITE_PATH, "Bus.Publish", "ssa{sv}", "t.0", data, options, times=8)


def gone_guard(scene: Scene) -> None:
    connection = scene.case.bus_connection()
    scene.opened["D-Bus object"] += 1
    with connection.socket:
        register(scene, connection, {"phase": "pre"})


def guard_of_missing_bus(scene: Scene) -> None:
    connection = scene.case.bus_connection()
    options = {"phase": "pre", "await": True}
    with connection.socket:
        path = path_of_bus(f"{SITE}.{scene.number}")
        connection.call(path, "Bus.RegisterHandler", "asoa{sv}", ["t"], "/h", options)


def publisher(text: bytes) -> Take:
    def take(scene: Scene) -> None:
        wish = "ndjson", {"client": scene.name(128)}
        end = scene.bus(64, 0).call_for_socket(SITE_PATH, "Bus.OpenPublisher", "sa{sv}", *wish)
        scene.keep(end, b"x")
        scene.opened["publisher socket"] += 1
        # headwayd may close the socket, or pause reading it.
        end.settimeout(0.1)
        with contextlib.suppress(ConnectionError, TimeoutError):
            end.sendall(b"" if scene.pace == IDLE else text)

    return take


def queued_calls(scene: Scene) -> None:
    """Unread replies make headwayd queue the calls that follow."""
    if scene.is_first:
        scene.feed()
    connection = scene.bus(1, 0)
    connection.send(SITE_PATH, "Bus.Fetch", "tua{sv}", 0, 1, {}, times=12)
    connection.send(SITE_PATH, "Bus.Publish", "ssa{sv}", "t", f'"{"x" * LARGE}"', {}, times=24)
    leave_unread(scene, connection)


ANSWERS = ("unread HTTP answers",)
BODIES = ("request bodies",)
WITH_DATA = (STALLED, TRICKLE)
LEFT = (IDLE,)
SMALL = {"size": 64 * KIB, "idle_size": 64 * KIB}
# The system bus allows a user 256 connections.
EIGHT = {"size": 2 * MIB, "idle_size": 8 * FILTER_BYTES, "most": 250}
LONG_LINE = b'{"topic":"t","data":"' + LARGE_TEXT

HOLDINGS = [
    Holding("stream", "read", replay(), sample=STALLED),
    Holding(
        "stream_of_plain_data",
        "read",
        replay("format=data", text=LINE_BREAKS),
        7 * MIB,
        sample=TRICKLE,
    ),
    Holding("stream_of_small_events", "read", live(small=True), 512 * KIB),
    Holding("broadcast_stream", "read", live("mode=broadcast")),
    Holding("buffered_stream", "read", live("maxQueued=65536"), sample=IDLE),
    Holding("routed_stream", "read", live("mode=routed", "eviction=fair")),
    Holding("routed_stream_of_small_events", "read", live("mode=routed", small=True)),
    Holding("fair_stream", "read", live("fair=1"), sample=TRICKLE),
    Holding(
        "session_stream",
        "read",
        live("maxQueued=2048", url=f"/session/{SITE}/events"),
        sample=STALLED,
    ),
    Holding("durable_stream", "disk", durable(replay()), paces=WITH_DATA, sample=STALLED),
    Holding("durable_fair_stream", "disk", durable(live("fair=1")), paces=WITH_DATA),
    Holding("stream_of_values", "read", replaced_value, sample=STALLED),
    Holding("stream_of_snapshot", "read", replaced_snapshot, sample=TRICKLE),
    Holding("stream_of_missing_bus", "write", stream_of_missing_bus, paces=LEFT),
    Holding("stream_of_closed_bus", "write", stream_of_closed_bus, sample=STALLED),
    Holding("crowd", "read", crowd(one_event, "after=0")),
    Holding("crowd_at_small_events", "read", crowd(small_events, "after=0"), 128 * KIB),
    Holding("fair_crowd", "read", crowd(one_event, "after=0", "fair=1")),
    Holding("crowd_at_value", "read", crowd(one_value, "values=1")),
    Holding("crowd_at_snapshot", "read", crowd(snapshot, "snapshot=1"), sample=STALLED),
    Holding("crowd_at_plain_data", "read", crowd(line_breaks, "after=0", "format=data"), 4 * MIB),
    Holding(
        "crowd_with_names",
        "read",
        crowd(one_event, "after=0", "format=data", "event=NAME"),
        sample=STALLED,
    ),
    Holding("long_poll", "read", long_poll, pools=ANSWERS, sample=IDLE),
    Holding("page_of_log", "read", crowd(small_events, url=f"{BUS_URL}/log"), pools=ANSWERS),
    Holding("page_of_values", "read", crowd(one_value, url=f"{BUS_URL}/values"), pools=ANSWERS),
    Holding("pipelined_requests", "read", pipelined_requests, 256 * KIB, paces=WITH_DATA),
    Holding("unfinished_headers", "read", unfinished_headers, 64 * KIB, paces=WITH_DATA),
    Holding("upload_of_batch", "write", upload_batch, pools=BODIES, sample=TRICKLE),
    Holding("upload_of_body", "write", upload_body, pools=BODIES),
    Holding("upload_of_line", "write", upload_lines(finished=False), pools=BODIES),
    Holding(
        "upload_after_line", "write", upload_lines(finished=True), pools=BODIES, sample=STALLED
    ),
    Holding("compressed_upload", "write", upload_compressed(LONG_LINE), pools=BODIES),
    Holding("compressed_blanks", "write", upload_compressed(b"\n" * 40000), pools=BODIES, **SMALL),
    Holding("connection_after_upload", "write", connection_after_upload, idle_size=MIB, paces=LEFT),
    Holding("presence", "write", presence, **SMALL),
    Holding("worker", "write", worker(86_400_000), pools=ANSWERS),
    Holding(
        "worker_with_short_leases",
        "write",
        worker(1),
        pools=ANSWERS,
        paces=WITH_DATA,
        sample=STALLED,
    ),
    Holding("wait_for_jobs", "write", wait_for_jobs, paces=LEFT),
    Holding("buses", "write", own_bus, idle_size=32 * KIB, paces=LEFT),
    Holding("history", "write", history, idle_size=MIB, paces=LEFT),
    Holding("values", "write", values, idle_size=MIB, paces=LEFT, sample=IDLE),
    Holding("snapshots", "write", snapshots, idle_size=MIB, paces=LEFT),
    Holding("scheduled_events", "write", scheduled_events, idle_size=MIB, paces=LEFT),
    Holding("principals", "write", principals, idle_size=MIB, paces=LEFT),
    Holding("groups", "write", groups, idle_size=64 * KIB, paces=LEFT),
    Holding("job_results", "write", job_results, idle_size=448 * KIB, paces=LEFT),
    Holding("subscription", "dbus", subscription({}), sample=IDLE),
    Holding("buffered_subscription", "dbus", subscription({"max-queued": 65536})),
    Holding("routed_subscription", "dbus", subscription({"mode": "routed"}), sample=TRICKLE),
    Holding("fair_subscription", "dbus", subscription({"fair": True})),
    Holding("gated_subscription", "dbus", subscription({"gate": "NAME"}), paces=LEFT),
    Holding("socket", "dbus", open_stream("ndjson", {}), sample=STALLED),
    Holding("fair_sse_socket", "dbus", open_stream("sse", {"fair": True})),
    Holding(
        "socket_of_closed_subscription",
        "dbus",
        open_stream("ndjson", {}, close=True),
        sample=STALLED,
    ),
    Holding("signals", "dbus", per_connection(8, signals), **EIGHT, sample=STALLED),
    Holding("receive", "dbus", per_connection(16, receives), **EIGHT),
    Holding("fetch", "dbus", per_connection(8, fetches), **EIGHT, sample=IDLE),
    Holding("padded_fetch", "dbus", padded_fetch, idle_size=800 * KIB, paces=LEFT),
    Holding("take", "dbus", per_connection(64, takes), most=250),
    Holding("list_jobs", "dbus", per_connection(8, list_jobs), most=250, paces=LEFT),
    Holding("monitors", "dbus", monitors, idle_size=MIB, most=250, sample=STALLED),
    Holding("watches", "dbus", watches, idle_size=MIB, most=250, paces=LEFT),
    Holding("post_handler", "dbus", post_handler, 2 * MIB, sample=IDLE),
    Holding(
        "handler_with_long_path",
        "dbus",
        handler_with_long_path,
        idle_size=MIB,
        paces=LEFT,
        sample=IDLE,
    ),
    Holding("pre_handler", "dbus", pre_handler, pools=BODIES),
    Holding(
        "publishes_behind_handler",
        "dbus",
        publishes_behind_handler,
        8 * MIB,
        most=250,
        paces=(STALLED,),
        sample=STALLED,
    ),
    Holding("gone_guard", "dbus", gone_guard, paces=LEFT),
    Holding(
        "guard_of_missing_bus",
        "dbus",
        guard_of_missing_bus,
        idle_size=8 * KIB,
        paces=LEFT,
        sample=IDLE,
    ),
    Holding("publisher", "dbus", publisher(LONG_LINE), pools=BODIES),
    Holding(
        "publisher_after_line",
        "dbus",
        publisher(LONG_LINE + b'"}\n{'),
        pools=BODIES,
        sample=TRICKLE,
    ),
    Holding(
        "publisher_over_rate",
        "dbus",
        publisher(LONG_LINE + b'"}\n'),
        512 * KIB,
        pools=BODIES,
        paces=(STALLED,),
        settings="",
        sample=STALLED,
    ),
    Holding("publisher_with_unread_replies", "dbus", publisher(b"x\n" * 4000), 256 * KIB),
    Holding(
        "queued_calls", "dbus", queued_calls, 24 * MIB, pools=("queued calls",), paces=WITH_DATA
    ),
]
