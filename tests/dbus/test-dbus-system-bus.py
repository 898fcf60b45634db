#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Clients that stop reading or answering, on both system message buses with their stock policy and limits."""
import contextlib
import ctypes
import functools
import os
import socket

from harness import BUS, IS_LONG, MANAGER, NAME, OBJECT_MANAGER, ROOT, Gio, GLib, Server, Suite, expect, same, variants, wait_until
from raw import Raw
from system_bus import KINDS

suite = Suite()
PAYLOAD = '"' + 'x' * 500000 + '"'
HANDLER = Gio.DBusNodeInfo.new_for_xml(f'''<node><interface name="{NAME}.Handler"><method name="HandleEvent">
<arg type="(tsssxsa{{sv}})"/><arg type="a{{sv}}"/><arg type="s" direction="out"/><arg type="s" direction="out"/>
<arg type="a{{sv}}" direction="out"/></method></interface></node>''').interfaces[0]


def on_both(test):
    """Registers @test once for each message bus."""
    def run(kind, server, name):
        if problem := kind.missing() or (os.getuid() != 0 and 'only root can be other users'):
            return problem
        own = Server('--system', '--rule=everyone publish,subscribe *', message_bus=kind)
        test(own, own.client().bus(name))
        same(own.stop(), 0)
        return None

    for title, kind in KINDS.items():
        case = functools.partial(run, kind)
        case.__name__ = f'{test.__name__}_under_{title}'
        suite.test(case)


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
        raw.call(NAME, ROOT, MANAGER, 'ListTokens')
    return raw


def client_of(server, user):
    with as_user(user):
        client = server.client()
        client.manager('ListTokens')
    return client


def stall(raw, bus):
    """Fills the socket of @raw, so that whatever follows stays in the message bus."""
    raw.fetch(bus.path)


def publish_through_a_socket(bus):
    reply, fds = bus.client.connection.call_with_unix_fd_list_sync(
        NAME, bus.path, BUS, 'OpenPublisher', GLib.Variant('(sa{sv})', ('ndjson', {})), None, 0, 10000, None, None)
    with socket.socket(fileno=fds.get(reply.unpack()[0])) as end:
        end.sendall(b'{"topic":"a","data":1}\n')
        assert end.recv(100).startswith(b'{"id":')


def ask_for_descriptors(raw, bus, times):
    """Returns when headwayd has seen the calls, which a publish of another connection after them shows."""
    stall(raw, bus)
    raw.send(NAME, bus.path, BUS, 'OpenPublisher', '(sa{sv})', 'ndjson', {}, times=times)
    bus.publish()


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


@on_both
def unanswered_handler_calls_of_one_user_hold_up_no_other(server, bus):
    stalled = [raw_of(server, 1) for _ in range(40)]
    for raw in stalled:
        raw.call(NAME, bus.path, BUS, 'RegisterHandler', '(asoa{sv})', ['flood'], '/h', variants({'timeout-ms': 20}))
    bus.publish_many([('flood', '1', {'principal': f'p{number}'}) for number in range(32)])
    wait_until(lambda: all(entry['dropped'] > 0 or entry['state'] == 'suspended' for entry in bus.call('ListHandlers')[0]))

    def deny(connection, sender, path, interface, method, arguments, invocation):
        invocation.return_value(GLib.Variant('(ssa{sv})', ('deny', 'asked', {})))

    guard = server.client()
    guard.connection.register_object('/h', HANDLER, deny, None, None)
    bus.of(guard).call('RegisterHandler', '(asoa{sv})', ['checked'], '/h', {'phase': GLib.Variant('s', 'pre')})
    expect('Denied', bus.publish, 'checked', says='asked')
    for raw in stalled:
        raw.leave()


def unread_listings_hold_up_nobody(server, bus):
    for number in range(800):
        bus.client.bus(f'{number}'.rjust(255, '-'))
    stalled = [raw_of(server, 1) for _ in range(200)]
    for raw in stalled:
        raw.send(NAME, ROOT, OBJECT_MANAGER, 'GetManagedObjects')
        bus.publish()
    expect('QuotaExceeded', bus.client.call, ROOT, OBJECT_MANAGER, 'GetManagedObjects', says='not reading')
    for raw in stalled:
        raw.leave()
    wait_until(lambda: bus.client.test('PeerCount')[0] == 1)
    same(len(bus.client.call(ROOT, OBJECT_MANAGER, 'GetManagedObjects')[0]), 801)


if IS_LONG:
    on_both(unread_listings_hold_up_nobody)

suite.main()
