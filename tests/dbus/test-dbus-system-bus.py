#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Clients that stop reading or answering, on both system message buses with their stock policy and
limits.
"""
import contextlib
import ctypes
import functools
import os
import resource
import socket

from harness import (
    BUS,
    DEADLINE,
    MANAGER,
    NAME,
    OBJECT_MANAGER,
    ROOT,
    Gio,
    GLib,
    Server,
    Suite,
    expect,
    same,
    settle,
    variants,
    wait_until,
)
from raw import DRIVER, MIB, Raw
from support import MessageBus, long, missing

resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)

suite = Suite()
PAYLOAD = '"' + "x" * 500000 + '"'
HANDLER = Gio.DBusNodeInfo.new_for_xml(
    f"""<node><interface name="{NAME}.Handler"><method name="HandleEvent">
<arg type="(tsssxsa{{sv}})"/><arg type="a{{sv}}"/><arg type="s" direction="out"/><arg type="s" direction="out"/>
<arg type="a{{sv}}" direction="out"/></method></interface></node>"""
).interfaces[0]


def on(*titles):
    """Registers a test once for each of these message buses."""

    def run(test, title, server, name):
        if problem := MessageBus.missing("system", title) or missing("root"):
            return problem
        own = Server(
            "--system", "--rule=everyone publish,subscribe *", "--max-buses=20000", system_bus=title
        )
        try:
            test(own, own.client().bus(name))
        except Exception:
            # A server that the message bus no longer reads from cannot stop by itself.
            own.process.kill()
            own.stop()
            raise
        same(own.stop(), 0)
        return None

    def register(test):
        for title in titles:
            case = functools.wraps(test)(functools.partial(run, test, title))
            case.__name__ = f"{test.__name__}_under_{title}".replace("-", "_")
            suite.test(case)

    return register


on_both = on(*MessageBus.PROGRAMS)


@contextlib.contextmanager
def as_user(user):
    os.seteuid(user)
    try:
        yield
    finally:
        os.seteuid(0)
        # PR_SET_DUMPABLE, because a change of user hides the process in /proc.
        ctypes.CDLL(None).prctl(4, 1, 0, 0, 0)


def raw_of(server, user):
    with as_user(user):
        raw = Raw(server)
        raw.socket.settimeout(DEADLINE)
        raw.call(NAME, ROOT, MANAGER, "ListTokens")
    return raw


def client_of(server, user):
    with as_user(user):
        client = server.client()
        client.manager("ListTokens")
    return client


def stall(raw, bus):
    """Fills the socket of @raw, so that whatever follows stays in the message bus."""
    raw.fetch(bus.path)


def publish_through_a_socket(bus):
    reply, fds = bus.client.connection.call_with_unix_fd_list_sync(
        NAME,
        bus.path,
        BUS,
        "OpenPublisher",
        GLib.Variant("(sa{sv})", ("ndjson", {})),
        None,
        0,
        10000,
        None,
        None,
    )
    with socket.socket(fileno=fds.get(reply.unpack()[0])) as end:
        end.sendall(b'{"topic":"a","data":1}\n')
        assert end.recv(100).startswith(b'{"id":')


def ask_for_descriptors(raw, bus, times):
    """Returns when headwayd has seen the calls, which a publish of another connection after them
    shows.
    """
    stall(raw, bus)
    raw.send(NAME, bus.path, BUS, "OpenPublisher", "(sa{sv})", "ndjson", {}, times=times)
    bus.publish()


def held_by_dbus_daemon(bus, quiet_ms=200):
    """The bytes that count toward max_incoming_bytes, once they have stopped growing."""
    before, now = -1, 0
    while now > before:
        settle(quiet_ms)
        stats = bus.client.connection.call_sync(
            DRIVER,
            "/org/freedesktop/DBus",
            f"{DRIVER}.Debug.Stats",
            "GetConnectionStats",
            GLib.Variant("(s)", (NAME,)),
            None,
            0,
            -1,
            None,
        )
        before, now = now, stats.unpack()[0]["IncomingBytes"]
    return now


def stall_with_large_replies(server, bus, user):
    """Returns the connections of @user, which have asked for more than all users together may leave
    unread.
    """
    stalled = [raw_of(server, user) for _ in range(40)]
    for raw in stalled:
        raw.fetch(bus.path, times=8)
        bus.get("Name")
    return stalled


@on_both
def a_client_that_reads_gets_any_amount(server, bus):
    bus.publish(data=PAYLOAD)
    reader = bus.of(client_of(server, 1))
    for _ in range(20):
        same(len(reader.fetch()), 1)
    for _ in range(100):
        publish_through_a_socket(reader)


@on_both
def unread_descriptors_of_one_client_hold_up_no_other(server, bus):
    bus.publish(data=PAYLOAD)
    stalled = raw_of(server, 1)
    ask_for_descriptors(stalled, bus, 64)
    neighbor = bus.of(client_of(server, 1))
    for _ in range(20):
        publish_through_a_socket(neighbor)
    # Its calls have only waited.
    answers = [stalled.answer(serial) for serial in range(stalled.serial - 63, stalled.serial + 1)]
    same({answer.get_error_name() for answer in answers}, {None})
    stalled.leave()


@on_both
def unread_descriptors_of_one_user_hold_up_no_other(server, bus):
    bus.publish(data=PAYLOAD)
    stalled = [raw_of(server, 1) for _ in range(70)]
    for raw in stalled:
        ask_for_descriptors(raw, bus, 2)
    publish_through_a_socket(bus.of(client_of(server, 2)))
    for raw in stalled:
        raw.leave()
    publish_through_a_socket(bus.of(client_of(server, 1)))


def stall_handlers(server, bus, user, timeout_ms):
    stalled = [raw_of(server, user) for _ in range(40)]
    for raw in stalled:
        raw.call(
            NAME,
            bus.path,
            BUS,
            "RegisterHandler",
            "(asoa{sv})",
            ["flood"],
            "/h",
            variants({"timeout-ms": timeout_ms}),
        )
    bus.publish_many([("flood", "1", {"principal": f"p{number}"}) for number in range(32)])
    return stalled


def expect_a_guard_to_work(server, bus, stalled):
    def deny(connection, sender, path, interface, method, arguments, invocation):
        invocation.return_value(GLib.Variant("(ssa{sv})", ("deny", "asked", {})))

    guard = server.client()
    guard.connection.register_object("/h", HANDLER, deny, None, None)
    bus.of(guard).call(
        "RegisterHandler", "(asoa{sv})", ["checked"], "/h", {"phase": GLib.Variant("s", "pre")}
    )
    expect("Denied", bus.publish, "checked", says="asked")
    for raw in stalled:
        raw.leave()


@on_both
def unanswered_handler_calls_of_one_user_hold_up_no_other(server, bus):
    stalled = stall_handlers(server, bus, 1, 20)
    wait_until(
        lambda: all(
            entry["dropped"] > 0 or entry["state"] == "suspended"
            for entry in bus.call("ListHandlers")[0]
        )
    )
    expect_a_guard_to_work(server, bus, stalled)


@on_both
def slow_handlers_of_several_users_leave_calls_to_the_others(server, bus):
    stalled = [raw for user in (1, 2, 3) for raw in stall_handlers(server, bus, user, 60000)]
    expect_a_guard_to_work(server, bus, stalled)


@on("dbus-broker")
def a_client_that_answers_no_ping_gets_any_number_of_descriptors(server, bus):
    """Raw closes the descriptors that it receives, so it never has too many publishers."""
    raw = raw_of(server, 1)
    for _ in range(520):
        same(raw.call(NAME, bus.path, BUS, "OpenPublisher", "(sa{sv})", "ndjson", {}), (0,))
    same(raw.calls, [])
    raw.leave()


@on_both
def the_calls_of_a_client_that_does_not_read_wait_until_it_does(server, bus):
    bus.publish(data=PAYLOAD)
    stalled = raw_of(server, 1)
    stalled.fetch(bus.path, times=20)
    serial = stalled.send(NAME, bus.path, BUS, "Publish", "(ssa{sv})", "a", "1", {})
    # This is more than may be unread, so headwayd has consulted the message bus meanwhile.
    reader = bus.of(client_of(server, 2))
    for _ in range(30):
        same(len(reader.fetch()), 1)
    same(bus.get("LastEventId"), 1)
    same(stalled.answer(serial).get_error_name(), None)
    same(bus.get("LastEventId"), 2)
    stalled.leave()


@on_both
def unread_replies_of_one_user_hold_up_no_other(server, bus):
    bus.publish(data=PAYLOAD)
    stalled = stall_with_large_replies(server, bus, 1)
    settle(500)
    reader = bus.of(client_of(server, 2))
    for _ in range(5):
        same(len(reader.fetch()), 1)
    for raw in stalled:
        raw.leave()


@on("dbus-daemon")
def small_events_count_with_their_size_on_the_wire(server, bus):
    bus.publish_count(1024)
    stalled = raw_of(server, 1)
    stalled.fetch(bus.path, times=128)
    wait_until(lambda: held_by_dbus_daemon(bus) > 4 * MIB)
    held = held_by_dbus_daemon(bus)
    assert held < 7.3 * MIB, held
    stalled.leave()


@on("dbus-daemon")
@long
def small_unread_replies_of_many_users_hold_up_no_reader(server, bus):
    bus.publish(data=PAYLOAD)
    small = bus.client.bus("small")
    small.publish(data='"' + "x" * 15000 + '"')
    stalled = [raw for user in range(1, 7) for raw in stall_with_large_replies(server, bus, user)]
    many = [raw_of(server, user) for user in range(1, 7) for _ in range(180)]
    for raw in many:
        # A signal to itself fills its socket, which takes much less time than small replies would.
        filler = Gio.DBusMessage.new_signal("/a", "a.b", "c")
        filler.set_destination(raw.name)
        raw.repeat(filler, "(s)", ("x" * 300000,), 1)
        raw.fetch(small.path, times=10)
        bus.get("Name")
    # Calls that have waited for 20 s fail, and their errors take room too.
    expect("QuotaExceeded", bus.fetch, says="other clients are not reading")
    held = held_by_dbus_daemon(bus, 2500)
    print(f"# dbus-daemon holds {held / MIB:.1f} MiB")
    assert held < 73.5 * MIB, held

    reader = small.of(client_of(server, 7))
    for _ in range(20):
        published = reader.publish()[0]
        same(len(reader.fetch(published - 1)), 1)

    # Every call is answered once its client reads.
    last = many.pop()
    for raw in stalled + many:
        raw.leave()
    unanswered = set(range(last.serial - 9, last.serial + 1))
    while unanswered:
        unanswered.discard(last.read().get_reply_serial())
    last.leave()


def create_buses(client, numbers):
    """Each takes more than 1 KiB in a listing."""
    for number in numbers:
        client.bus(f"{number}".rjust(255, "-"))


@on(*MessageBus.PROGRAMS)
@long
def unread_listings_hold_up_nobody(server, bus):
    create_buses(bus.client, range(800))
    stalled = [raw_of(server, 1) for _ in range(200)]
    for raw in stalled:
        raw.send(NAME, ROOT, OBJECT_MANAGER, "GetManagedObjects")
        bus.publish()
    neighbor = client_of(server, 1)
    expect(
        "QuotaExceeded",
        neighbor.call,
        ROOT,
        OBJECT_MANAGER,
        "GetManagedObjects",
        says="not reading",
    )
    same(len(bus.client.call(ROOT, OBJECT_MANAGER, "GetManagedObjects")[0]), 801)
    for raw in stalled:
        raw.leave()
    wait_until(lambda: bus.client.test("PeerCount")[0] == 2)
    same(len(neighbor.call(ROOT, OBJECT_MANAGER, "GetManagedObjects")[0]), 801)


@on("dbus-daemon")
@long
def a_reply_is_at_most_20_mib(server, bus):
    """The message bus would disconnect headwayd for a message of 32 MiB."""

    def list_buses():
        return bus.client.connection.call_sync(
            NAME, ROOT, OBJECT_MANAGER, "GetManagedObjects", None, None, 0, DEADLINE * 1000, None
        )

    create_buses(bus.client, range(200))
    fitting = 200 * 20 * MIB // list_buses().get_size()
    create_buses(bus.client, range(200, fitting - 200))
    assert list_buses().get_size() > 19 * MIB
    create_buses(bus.client, range(fitting - 200, fitting + 200))
    expect(
        "TooLarge", bus.client.call, ROOT, OBJECT_MANAGER, "GetManagedObjects", says=str(20 * MIB)
    )
    bus.publish()


suite.main()
