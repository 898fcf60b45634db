# SPDX-License-Identifier: LGPL-2.1-or-later
"""A relay between clients and headwayd, which stalls or cuts streams and keeps clients away.

Over D-Bus, a stream is a socket that headwayd passes to the client. The gate replaces that socket
with one of its own, so that it can cut the stream while the client stays on the message bus.
"""
import contextlib
import math
import re
import socket
import struct

from support.headwayd import HostRewriter

CHUNK_BYTES = 1 << 16
EVENT = re.compile(rb'"type":"n\d+"')
REFUSAL = b"HTTP/1.1 %d Down\r\nConnection: close\r\nContent-Length: 6\r\n\r\n<html>"


def connect(path):
    connection = socket.socket(socket.AF_UNIX)
    # A socket that is not connected reads as ended, which the client then sees too.
    connection.connect_ex(path)
    return connection


def receive(connection):
    try:
        return connection.recv(CHUNK_BYTES)
    except OSError:
        return b""


def send(connection, data):
    with contextlib.suppress(OSError):
        connection.sendall(data)


class Link:
    """The two connections of one client. Subclasses pass on what the server says."""

    is_frozen = False

    def __init__(self, gate, client, server):
        self.gate, self.client, self.server = gate, client, server
        self.waiting = b""
        gate.links.add(self)
        self.watch()

    def watch(self):
        self.is_frozen = False
        self.gate.loop.watch(self.client, self.on_client)
        self.gate.loop.watch(self.server, self.on_server)

    def freeze(self):
        self.is_frozen = True
        self.gate.loop.unwatch(self.client)
        self.gate.loop.unwatch(self.server)

    def on_client(self):
        if data := receive(self.client):
            self.request(data)
            if self.gate.trigger and self.gate.trigger in data:
                self.freeze()
        else:
            self.close()

    def request(self, data):
        send(self.server, data)

    def close(self):
        self.gate.links.discard(self)
        self.gate.loop.close(self.client)
        self.gate.loop.close(self.server)


class Stream(Link):
    separator = b"\n"
    events = 0
    is_stalled = False
    is_stream = True

    def on_server(self):
        if data := receive(self.server):
            self.waiting += data
            self.resume()
        else:
            self.close()

    def resume(self):
        end = len(self.waiting) if self.gate.allowance == math.inf else 0
        while (found := self.waiting.find(self.separator, end)) >= 0:
            if EVENT.search(self.waiting, end, found):
                self.is_stalled = self.events == self.gate.allowance
                if self.is_stalled:
                    break
                self.events += 1
            end = found + len(self.separator)
        send(self.client, self.waiting[:end])
        self.waiting = self.waiting[end:]


class HttpLink(Stream):
    separator = b"\n\n"
    is_stream = False

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.hosts = HostRewriter()

    def request(self, data):
        """Without chunks, a stream can end after any of its frames."""
        if self.gate.statuses:
            send(self.client, REFUSAL % self.gate.statuses.pop())
            self.close()
            return
        data = self.hosts.rewrite(data)
        super().request(data.replace(b" HTTP/1.1\r\n", b" HTTP/1.1\r\nPrefer: unchunked\r\n", 1))

    def resume(self):
        if not self.is_stream:
            head, blank, body = self.waiting.partition(b"\r\n\r\n")
            self.is_stream = b"text/event-stream" in head
            send(self.client, head + blank if self.is_stream else self.waiting)
            self.waiting = body if self.is_stream else b""
        # The gate decides when a client returns, so this pause would only cost time.
        self.waiting = self.waiting.replace(b"retry: 3000\n", b"retry: 100\n", 1)
        super().resume()


def message_size(data):
    """Of the D-Bus message or line of authentication that @data starts with."""
    if data[:1] not in (b"l", b"B"):
        return data.find(b"\n") + 1 or math.inf
    if len(data) < 16:
        return math.inf
    body, _, fields = struct.unpack_from("<III" if data[:1] == b"l" else ">III", data, 4)
    return 16 + (fields + 7) // 8 * 8 + body


class MessageBusLink(Link):
    is_stream = is_stalled = False
    calls = b""
    passed = None

    def request(self, data):
        self.calls += data
        self.resume()

    def resume(self):
        if self.gate.is_open:
            send(self.server, self.calls)
            self.calls = b""

    def on_server(self):
        data, descriptors = b"", []
        with contextlib.suppress(OSError):
            data, descriptors, _, _ = socket.recv_fds(self.server, CHUNK_BYTES, 1)
        if not data:
            self.close()
            return
        # A read ends within the message that carries a descriptor, so that is the last one.
        self.forward(data[:-1])
        for descriptor in descriptors:
            ours, self.passed = socket.socketpair()
            Stream(self.gate, ours, socket.socket(fileno=descriptor))
        self.forward(data[-1:])

    def forward(self, data):
        self.waiting += data
        while (size := message_size(self.waiting)) <= len(self.waiting):
            message, self.waiting = self.waiting[:size], self.waiting[size:]
            if self.passed is None:
                send(self.client, message)
                continue
            with self.passed, contextlib.suppress(OSError):
                socket.send_fds(self.client, [message], [self.passed.fileno()])
            self.passed = None


class Gate:
    """Each stream stalls after @allowance events, until open() is called.

    After a request that contains `trigger`, nothing passes on its connection until thaw().
    """

    trigger = None

    def __init__(self, world, name, allowance):
        self.world, self.loop = world, world.loop
        self.links = set()
        self.statuses = []  # with which the gate itself answers the next HTTP requests
        path = f"{world.folder}/{name}"
        self.http = socket.create_server(("127.0.0.1", 0), backlog=4096)
        self.dbus = socket.create_server(path, family=socket.AF_UNIX, backlog=4096)
        self.addresses = {
            "http": f"http://127.0.0.1:{self.http.getsockname()[1]}",
            "dbus": f"unix:path={path}",
        }
        self.loop.watch(self.dbus, self.accept_dbus)
        self.is_open = False
        self.open(allowance)
        world.cleanups.callback(self.close)

    def accept_http(self):
        client, _ = self.http.accept()
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        HttpLink(self, client, connect(self.world.machine.socket))

    def accept_dbus(self):
        MessageBusLink(self, self.dbus.accept()[0], connect(self.world.message_bus.socket))

    def streams(self):
        return sum(link.is_stream for link in self.links)

    def stalled(self):
        return sum(link.is_stalled for link in self.links)

    def open(self, allowance=math.inf):
        if not self.is_open:
            self.loop.watch(self.http, self.accept_http)
        self.is_open, self.allowance = True, allowance
        for link in self.links:
            link.resume()

    def shut(self):
        """New requests wait, and the present streams go on."""
        self.is_open = False
        self.loop.unwatch(self.http)

    def thaw(self):
        self.trigger = None
        for link in self.links:
            if link.is_frozen:
                link.watch()

    def cut(self):
        for link in [link for link in self.links if isinstance(link, Stream)]:
            link.close()

    def close(self):
        for link in list(self.links):
            link.close()
        self.loop.close(self.http)
        self.loop.close(self.dbus)
