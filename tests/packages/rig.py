# SPDX-License-Identifier: LGPL-2.1-or-later
"""What the tests of the packages share: a headwayd without D-Bus, and an HTTP proxy that records
requests and cuts them.
"""
import contextlib
import dataclasses
import json
import os
import re
import signal
import socket
import subprocess
import tempfile
import threading
import unittest

from support.headwayd import HostRewriter, read_text
from support.headwayd import PATIENCE, Headwayd, wait_until as wait_for  # noqa: F401
from program import Program
from unittest_tap import main  # noqa: F401

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
PYTHON_PACKAGE = os.path.join(ROOT, "src/clients/python")
QUEUE = {"storage": "durable", "whenFull": "refuse", "keepBytes": 16 << 20}


class Daemon(Headwayd):
    """Its socket is where a client with `environment` looks by default.

    `addresses` has its listeners by scheme.
    """

    def __init__(self, folder, *arguments):
        self.folder = folder
        self.arguments = list(arguments)
        self.environment = {
            name: value
            for name, value in os.environ.items()
            if not re.fullmatch(r"XDG_.*|HEADWAY_(ADDRESS|TOKEN)|.*_proxy", name, re.IGNORECASE)
        }
        self.environment.update(
            HOME=folder, XDG_RUNTIME_DIR=folder, LC_ALL="C.UTF-8", PYTHONDONTWRITEBYTECODE="1"
        )
        self.log = f"{folder}/headwayd.log"

    def start(self):
        self.launch([os.environ["HEADWAYD"], "--no-dbus", *self.arguments], self.environment)
        self.addresses = {
            address.partition(":")[0]: address for address in self.wait_ready().ready["http"]
        }
        self.socket = self.addresses["unix"].removeprefix("unix:")

    def restart(self, number=signal.SIGTERM):
        self.end(number)
        self.start()

    def connect(self):
        connection = socket.socket(socket.AF_UNIX)
        try:
            connection.connect(self.socket)
        except OSError:
            connection.close()
            raise
        return connection

    def ask(self, method, path, body=None):
        """Returns the status and the parsed answer."""
        with contextlib.closing(self.http()) as connection:
            connection.request(
                method,
                path,
                None if body is None else json.dumps(body),
                {"Content-Type": "application/json"},
            )
            response = connection.getresponse()
            return response.status, json.loads(response.read() or "null")

    def call(self, method, path, body=None):
        status, answer = self.ask(method, path, body)
        if status >= 300:
            raise AssertionError(f"{method} {path}: {status} {answer}")
        return answer

    def token(self, name, rights):
        return self.call("POST", "/tokens", {"name": name, "rights": rights})["token"]


def tls_arguments(folder):
    """Makes a certificate for 127.0.0.1, `cert.pem`, and returns the arguments for a daemon with
    HTTP and HTTPS.
    """
    subprocess.run(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=test -keyout key.pem "
        "-out cert.pem -addext subjectAltName=IP:127.0.0.1".split(),
        cwd=folder,
        check=True,
        capture_output=True,
    )
    return [
        "--http-address=127.0.0.1:0",
        "--http-address=https://127.0.0.1:0",
        f"--set=tls-certificate={folder}/cert.pem",
        f"--set=tls-key={folder}/key.pem",
    ]


def shut_down(sockets):
    for end in list(sockets):
        with contextlib.suppress(OSError):
            end.shutdown(socket.SHUT_RDWR)


@dataclasses.dataclass
class Seen:
    """A request that has reached the proxy."""

    connection: int
    line: str
    headers: dict
    body: object
    is_answered: bool = False


class Proxy:
    """Passes loopback TCP on to the socket of a daemon.

    It adds a token to the requests of pages, and passes on those of programs as its own. While the
    daemon is away, it closes each connection without an answer.
    """

    def __init__(self, daemon):
        self.daemon = daemon
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        self.requests = []
        self.ended = set()  # numbers of connections
        self.faults = []
        self.sockets = []
        self.lock = threading.Lock()
        threading.Thread(target=self.accept, daemon=True).start()

    def spoil(self, pattern, fault, count=1):
        """Applies `fault` to the next `count` requests whose first line or body matches `pattern`.

        'request' and 'answer' cut the connection in the middle of these. A number cuts it after so
        many bytes of the answer.
        A tuple of status, headers and body is answered in place of headwayd. 'silence' drops the
        request and keeps the connection.
        """
        with self.lock:
            self.faults += [(pattern, fault)] * count

    def heal(self):
        with self.lock:
            self.faults.clear()

    def seen(self, pattern):
        return [request for request in list(self.requests) if re.search(pattern, request.line)]

    def open_polls(self):
        """The takes that wait for jobs, and that neither side has ended."""
        return [
            take
            for take in self.seen("/take")
            if take.body.get("waitMs") != 0
            and not take.is_answered
            and take.connection not in self.ended
        ]

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                client = self.listener.accept()[0]
                client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.sockets.append(client)
                threading.Thread(
                    target=self.carry_requests, args=(client, len(self.sockets)), daemon=True
                ).start()

    def read_request(self, reader, number):
        head = b""
        while not head.endswith(b"\r\n\r\n"):
            if not (line := reader.readline()):
                return None
            head += line
        first, *lines = head.decode().strip().split("\r\n")
        headers = {
            name.lower(): value.strip()
            for name, _, value in (line.partition(":") for line in lines)
        }
        body = reader.read(int(headers.get("content-length", 0)))
        if len(body) < int(headers.get("content-length", 0)):
            return None
        if headers.get("content-type") == "application/x-ndjson":
            request = Seen(number, first, headers, [*map(json.loads, body.splitlines())])
        else:
            request = Seen(number, first, headers, json.loads(body or "null"))
        with self.lock:
            self.requests.append(request)
            rule = next(
                (rule for rule in self.faults if re.search(rule[0], f"{first} {body.decode()}")),
                None,
            )
            if rule is not None:
                self.faults.remove(rule)
        if "ticket=" in first:
            token = read_text(self.daemon.ready["tokenFile"]).strip()
            head = head[:-2] + f"Authorization: Bearer {token}\r\n\r\n".encode()
        elif "origin" not in headers:
            head = HostRewriter().rewrite(head)
        # As a forward proxy, it gets whole URLs.
        return request, re.sub(rb"^(\w+) http://[^/]*", rb"\1 ", head), body, rule and rule[1]

    def carry_requests(self, client, number):
        server, current = None, {}
        with contextlib.suppress(OSError), client.makefile("rb") as reader:
            while found := self.read_request(reader, number):
                request, head, body, fault = found
                if fault == "silence":
                    continue
                if isinstance(fault, tuple):
                    lines = "".join(
                        f"{name}: {value}\r\n"
                        for name, value in {**fault[1], "Content-Length": len(fault[2])}.items()
                    )
                    client.sendall(f"HTTP/1.1 {fault[0]} Spoiled\r\n{lines}\r\n{fault[2]}".encode())
                    continue
                if server is None:
                    server = self.daemon.connect()
                    self.sockets.append(server)
                    threading.Thread(
                        target=self.carry_answers, args=(server, client, current), daemon=True
                    ).start()
                if fault == "request":
                    server.sendall(
                        head + body[: len(body) // 2] if body else head[: len(head) // 2]
                    )
                    break
                current.update(request=request, fault=fault)
                server.sendall(head + body)
            else:
                if server is not None:
                    server.shutdown(socket.SHUT_WR)
                    return self.ended.add(number)
        self.ended.add(number)
        self.cut([client, server] if server else [client])

    def carry_answers(self, server, client, current):
        with contextlib.suppress(OSError):
            while data := server.recv(65536):
                fault = current.get("fault")
                if "request" in current:
                    current["request"].is_answered = True
                room = (
                    len(data) - 5
                    if fault == "answer"
                    else len(data) + 1
                    if fault is None
                    else fault
                )
                if isinstance(fault, int):
                    current["fault"] -= len(data)
                client.sendall(data[:room])
                if room <= len(data):
                    break
        self.cut([client, server])

    def cut(self, sockets=None):
        shut_down(sockets or self.sockets)

    def stop(self):
        self.cut([self.listener, *self.sockets])
        for end in self.listener, *self.sockets:
            end.close()


class Relay:
    """Passes bytes on to the daemon, so it also carries TLS. Like nginx, it ends both directions
    when the client ends one.

    It holds back the first piece from the daemon that has more than `hold_above` bytes, until
    `may_go_on` is set.
    """

    def __init__(self, daemon, scheme):
        port = scheme == "https" and int(daemon.addresses[scheme].rpartition(":")[2])
        self.connect = (
            (lambda: socket.create_connection(("127.0.0.1", port))) if port else daemon.connect
        )
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"{scheme}://127.0.0.1:{self.listener.getsockname()[1]}"
        self.hold_above = None
        self.is_holding, self.may_go_on = threading.Event(), threading.Event()
        self.sockets = [self.listener]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                ends = self.listener.accept()[0], self.connect()
                self.sockets += ends
                for source, target in ends, ends[::-1]:
                    threading.Thread(
                        target=self.carry, args=(source, target, source is ends[1]), daemon=True
                    ).start()

    def carry(self, source, target, is_answer):
        hosts = HostRewriter()
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                if target.family == socket.AF_UNIX:
                    data = hosts.rewrite(data)
                if is_answer and self.hold_above is not None and len(data) > self.hold_above:
                    self.is_holding.set()
                    self.may_go_on.wait()
                target.sendall(data)
        shut_down([source, target])

    def stop(self):
        self.may_go_on.set()
        shut_down(self.sockets)
        for end in self.sockets:
            end.close()


class Case(unittest.TestCase):
    """Each test has a folder, and starts what it needs."""

    maxDiff = 4000

    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="headway-packages-"))

    def start_daemon(self, *arguments):
        self.daemon = Daemon(self.folder, *arguments)
        self.addCleanup(self.daemon.end)
        self.daemon.start()
        return self.daemon

    def start_proxy(self):
        self.proxy = Proxy(self.daemon)
        self.addCleanup(self.proxy.stop)
        return self.proxy

    def launch(self, command, kind=Program, **variables):
        """Runs a program in the folder of the test, with the environment of the daemon and
        `variables`.
        """
        program = kind(command, {**self.daemon.environment, **variables}, cwd=self.folder)
        program.patience = PATIENCE
        self.addCleanup(program.stop)
        return program
