#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Who calls: order of the first calls, quotas, leaving."""
import contextlib
import functools
import os
import shutil
import signal
import socket
import struct

from harness import BUS, MANAGER, NAME, ROOT, Gio, GLib, Server, Suite, expect, ids, same, wait_until
from raw import Raw

suite = Suite()


@suite.test
def the_first_calls_stay_in_order(server, name):
    server.client().bus(name)
    for count in (2, 33, 64, 300, 1000):
        client = server.client()
        bus = f'{ROOT}/bus/{name}'
        before = client.get(bus, BUS, 'LastEventId')
        calls = [client.start(bus, BUS, 'Publish', '(ssa{sv})', 'a', str(n), {}) for n in range(count)]
        same([call.wait()[0] for call in calls], list(range(before + 1, before + count + 1)))
        events = client.call(bus, BUS, 'Fetch', '(tua{sv})', before, 1024, {})[0]
        same([event[5] for event in events], [str(n) for n in range(count)])


@suite.test
def first_calls_of_different_kinds_stay_in_order(server, name):
    client = server.client()
    bus = f'{ROOT}/bus/{name}'
    # Each needs what the one before has made.
    calls = [client.start(ROOT, MANAGER, 'CreateBus', '(sa{sv})', name, {})]
    wait_until(lambda: calls[0].is_done)
    client = server.client()
    calls = [client.start(bus, BUS, 'Subscribe', '(asa{sv})', [], {}),
             client.start(bus, BUS, 'Publish', '(ssa{sv})', 'a', '1', {}),
             client.start(bus, BUS, 'Subscribe', '(asa{sv})', [], {}),
             client.start(bus, BUS, 'Publish', '(ssa{sv})', 'a', '2', {})]
    same([call.wait()[1]['subscriptions'] for call in calls[1::2]], [1, 2])


@suite.test
def a_peer_in_its_first_calls_blocks_no_other(server, name):
    server.client().bus(name)
    bus = f'{ROOT}/bus/{name}'
    clients = [server.client() for _ in range(20)]
    calls = [client.start(bus, BUS, 'Publish', '(ssa{sv})', 'a', '1', {}) for client in clients for _ in range(10)]
    same(sorted(call.wait()[0] for call in calls), list(range(1, 201)))


@suite.test
def a_burst_of_first_calls_is_answered(server, name):
    server.client().bus(name)
    bus = f'{ROOT}/bus/{name}'
    client = server.client()
    calls = [client.start(bus, BUS, 'Publish', '(ssa{sv})', 'a', '1', {}) for _ in range(1500)]
    wait_until(lambda: all(call.is_done for call in calls))
    done = [call.value[0] for call in calls if call.error is None]
    same(done, list(range(1, 1501)))


@suite.test
def a_connection_has_256_subscriptions(server, name):
    client, other = server.client(), server.client()
    bus = client.bus(name, max_subscribers=1000)
    subscriptions = [bus.subscribe() for _ in range(256)]
    expect('QuotaExceeded', bus.subscribe, says=('256', client.name))
    bus.of(other).subscribe()
    # Which quota is hit first is told first; nothing of it counts on the bus.
    same(bus.get('SubscriberCount'), 257)
    subscriptions[100].call('Close')
    bus.subscribe()
    expect('QuotaExceeded', bus.subscribe)
    # A refused one gives its place back.
    subscriptions[101].call('Close')
    expect('InvalidPattern', bus.subscribe, [''])
    bus.subscribe()


@suite.test
def a_refusal_of_a_connection_is_counted(server, name):
    client = server.client()
    bus = client.bus(name)

    def count():
        return sum(value for metric, labels, value in client.manager('ListMetrics')[0]
                   if metric == 'headway_security_events_total' and 'quota_exceeded' in labels.values())

    for _ in range(64):
        bus.start_fetch(timeout_ms=20000)
    before = count()
    expect('QuotaExceeded', bus.fetch, timeout_ms=20000, says='limit per connection is 64')
    same(count(), before + 1)
    client.leave()


@suite.test
def a_connection_has_64_pending_calls(server, name):
    client = server.client()
    bus = client.bus(name, max_subscribers=100)
    subscriptions = [bus.subscribe() for _ in range(66)]
    waiting = [subscription.start_receive() for subscription in subscriptions[:64]]
    expect('QuotaExceeded', subscriptions[64].receive, 1, 20000, says=('64', client.name))
    # What need not wait is no pending call.
    same(subscriptions[65].receive(1, 0), [])
    subscriptions[3].call('Close')
    expect('Closed', waiting[3].wait)
    more = subscriptions[64].start_receive()
    bus.publish()
    same(ids(more.wait()[0]), [1])
    same([ids(call.wait()[0]) for number, call in enumerate(waiting) if number != 3], [[1]] * 63)
    same(ids(subscriptions[65].receive(1, 20000)), [1])


@suite.test
def a_caller_that_leaves_frees_its_slots_at_once(server, name):
    own = Server()
    client, leaver = own.client(), own.client()
    bus = client.bus(name, max_subscribers=3)
    before = client.test('PeerCount')[0]
    mine = bus.of(leaver)
    waiting = mine.subscribe()
    waiting.start_receive()
    mine.subscribe(last_event_id=0)
    unread = mine.subscribe()
    bus.publish()
    waiting.start_receive()
    expect('SubscriberLimit', bus.subscribe)
    same(client.test('PeerCount')[0], before + 1)
    leaver.leave()
    wait_until(lambda: bus.get('SubscriberCount') == 0)
    same(client.test('PeerCount')[0], before)
    expect('org.freedesktop.DBus.Error.UnknownMethod', unread.of(client).receive)
    for _ in range(3):
        bus.subscribe()
    bus.publish()
    same(own.stop(), 0)


@suite.test
def who_leaves_before_it_is_known_leaves_nothing(server, name):
    own = Server()
    client = own.client()
    bus = client.bus(name)
    for _ in range(50):
        leaver = own.client()
        for _ in range(5):
            bus.of(leaver).start('Subscribe', '(asa{sv})', [], {})
        leaver.connection.flush_sync(None)
        leaver.leave()
    wait_until(lambda: client.test('PeerCount')[0] == 1)
    wait_until(lambda: client.test('IsIdle')[0])
    wait_until(lambda: bus.get('SubscriberCount') == 0)
    same(own.stop(), 0)


@suite.test
def who_only_reads_properties_is_forgotten_when_it_leaves(server, name):
    own = Server()
    client, reader = own.client(), own.client()
    bus = client.bus(name)
    same(bus.of(reader).get('Name'), name)
    same(client.test('PeerCount')[0], 2)
    reader.leave()
    wait_until(lambda: client.test('PeerCount')[0] == 1)
    same(own.stop(), 0)


@suite.test
def more_peers_than_match_rules_all_free_their_slots(server, name):
    """A system message bus allows 512 rules."""
    own = Server(policy='<limit name="max_match_rules_per_connection">4</limit>')
    bus = own.client().bus(name)
    leavers = [own.client() for _ in range(8)]
    for leaver in leavers:
        bus.of(leaver).subscribe()
    for leaver in leavers:
        leaver.leave()
    wait_until(lambda: bus.get('SubscriberCount') == 0)
    same(own.stop(), 0)


@suite.test
def publishes_of_who_left_are_published(server, name):
    client, leaver = server.client(), server.client()
    bus = client.bus(name)
    bus.of(leaver).publish()
    bus.of(leaver).start('PublishMany', '(a(ssa{sv})a{sv})', [('a', '1', {})] * 4000, {})
    leaver.connection.flush_sync(None)
    leaver.leave()
    wait_until(lambda: bus.get('LastEventId') == 4001)


def refusals(client):
    return sum(value for metric, labels, value in client.call(ROOT, MANAGER, 'ListMetrics')[0]
               if metric == 'headway_security_events_total' and labels['kind'] == 'not_authorized')


def connection_of_the_dead(server):
    """A connection whose process has ended."""
    ours, theirs = socket.socketpair()
    child = os.fork()
    if child == 0:
        connected = socket.socket(socket.AF_UNIX)
        connected.connect(server.socket)
        socket.send_fds(theirs, [b'x'], [connected.fileno()])
        os._exit(0)
    _, fds, _, _ = socket.recv_fds(ours, 1, 1)
    os.waitpid(child, 0)
    return Raw(server, socket.socket(fileno=fds[0]))


def publish_and_leave(server, bus):
    """Leaves before the server can know who called."""
    os.kill(server.process.pid, signal.SIGSTOP)
    raw = Raw(server)
    raw.send(NAME, bus.path, BUS, 'Publish', '(ssa{sv})', 'a', '1', {})
    raw.call('org.freedesktop.DBus', '/org/freedesktop/DBus', 'org.freedesktop.DBus', 'GetId')
    raw.leave()
    os.kill(server.process.pid, signal.SIGCONT)


@contextlib.contextmanager
def flatpaks(server):
    """Within it, the machine looks as if a Flatpak had run."""
    folder = os.path.join(server.folder, '.flatpak')
    os.mkdir(folder)
    try:
        yield
    finally:
        os.rmdir(folder)


def without_snapd(test):
    """Where snapd is, who left might have been a snap, and is refused."""
    @functools.wraps(test)
    def run(server, name):
        return 'snapd is there' if os.path.exists('/run/snapd.socket') else test(server, name)
    return run


@suite.test
@without_snapd
def a_call_whose_process_has_ended_is_that_of_its_user(server, name):
    bus = server.client().bus(name)
    raw = connection_of_the_dead(server)
    answer = raw.answer(raw.send(NAME, bus.path, BUS, 'Publish', '(ssa{sv})', 'a', '1', {}))
    same(answer.get_body().unpack()[0], 1)
    raw.leave()
    same([event[3] for event in bus.fetch()], [f'uid:{os.getuid()}'])


@suite.test
@without_snapd
def a_call_of_who_left_before_he_was_known_is_that_of_its_user(server, name):
    bus = server.client().bus(name)
    publish_and_leave(server, bus)
    same([event[3] for event in bus.fetch(timeout_ms=20000)], [f'uid:{os.getuid()}'])


@suite.test
@without_snapd
def no_event_of_a_program_that_does_not_wait_is_lost(server, name):
    if shutil.which('busctl') is None:
        return 'busctl is missing'
    bus = server.client().bus(name)
    for _ in range(50):
        server.run('busctl', '--user', '--expect-reply=no', 'call', NAME, bus.path, BUS, 'Publish', 'ssa{sv}', 'a', '1', '0')
    wait_until(lambda: bus.get('LastEventId') == 50)
    return None


@suite.test
def who_may_have_left_a_sandbox_is_refused_aloud(server, name):
    client = server.client()
    bus = client.bus(name)
    before = refusals(client)
    with flatpaks(server):
        raw = connection_of_the_dead(server)
        answer = raw.answer(raw.send(NAME, bus.path, BUS, 'Publish', '(ssa{sv})', 'a', '1', {}))
        same(answer.get_error_name(), NAME + '.Error.NotAuthorized')
        same(refusals(client) - before, 1)
        raw.leave()
        publish_and_leave(server, bus)
        wait_until(lambda: refusals(client) - before == 2)
    same(bus.fetch(), [])


@suite.test
@without_snapd
def no_publish_of_who_left_is_lost(server, name):
    """The events want no answer. When the message bus cannot deliver an answer, it drops what it has not read yet."""
    bus = server.client().bus(name)
    message = Gio.DBusMessage.new_method_call(NAME, bus.path, BUS, 'Publish')
    message.set_flags(Gio.DBusMessageFlags.NO_REPLY_EXPECTED)
    message.set_body(GLib.Variant('(ssa{sv})', ('a', '1', {})))
    for _ in range(50):
        leaver = server.client()
        for _ in range(100):
            leaver.connection.send_message(message.copy(), Gio.DBusSendMessageFlags.NONE)
        leaver.connection.flush_sync(None)
        leaver.leave()
    wait_until(lambda: bus.get('LastEventId') == 5000)


def lingering():
    """Returns a socket whose last close takes ten minutes, and its other end."""
    with socket.create_server(('127.0.0.1', 0)) as listener:
        sender = socket.create_connection(listener.getsockname())
        reader = listener.accept()[0]
    sender.setblocking(False)
    with contextlib.suppress(BlockingIOError):
        while True:
            sender.send(b'x' * 65536)
    sender.setblocking(True)
    sender.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', 1, 600))
    return sender, reader


@suite.test
def a_descriptor_that_is_slow_to_close_holds_up_nobody(server, name):
    client = server.client()
    bus = client.bus(name)
    sender, reader = lingering()
    message = Gio.DBusMessage.new_method_call(NAME, bus.path, BUS, 'Publish')
    message.set_body(GLib.Variant('(ssa{sv})', ('a', '1', {})))
    message.set_unix_fd_list(Gio.UnixFDList.new_from_array([os.dup(sender.fileno())]))
    # The server has to be the last to close it, after this client and the message bus.
    os.kill(server.process.pid, signal.SIGSTOP)
    # Until its main thread has taken the signal, its other threads can still read and close it.
    os.waitid(os.P_PID, server.process.pid, os.WSTOPPED)
    client.connection.send_message(message, Gio.DBusSendMessageFlags.NONE)
    client.connection.flush_sync(None)
    del message
    sender.close()
    for _ in range(2):
        client.connection.call_sync('org.freedesktop.DBus', '/', 'org.freedesktop.DBus', 'GetId', None, None,
                                    Gio.DBusCallFlags.NONE, -1, None)
    os.kill(server.process.pid, signal.SIGCONT)
    wait_until(lambda: bus.get('LastEventId') == 1)
    bus.publish()
    reader.close()


@suite.test
def a_service_with_nobody_is_idle(server, name):
    own = Server()
    client = own.client()
    wait_until(lambda: client.test('IsIdle')[0])
    subscription = client.bus(name).subscribe()
    assert not client.test('IsIdle')[0]
    subscription.call('Close')
    assert client.test('IsIdle')[0]
    bus = client.bus(name + 'x')
    pending = bus.start_fetch(timeout_ms=20000)
    assert not client.test('IsIdle')[0]
    bus.publish()
    pending.wait()
    bus.fetch(1, timeout_ms=1)
    assert client.test('IsIdle')[0]
    same(own.stop(), 0)


suite.main()
