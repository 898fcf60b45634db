# SPDX-License-Identifier: LGPL-2.1-or-later
"""A site on a real headwayd: a back end with a token, and visitors with tickets of that token."""
import contextlib
import http.client
import socket
import urllib.parse

from daemon_harness import PATIENCE, Case, ask, read_text, wait_until

ORIGIN = "https://site.example"
BUS = "user.bob"
# Larger than an answer that headwayd sends without charging it.
JOB = "x" * 20000


class VisitorCase(Case):
    settings = ()
    rights = "publish,subscribe,manage *"

    def setUp(self):
        super().setUp()
        settings = ("http-addresses=127.0.0.1:0", *self.settings)
        self.daemon = self.run_daemon(*(f"--set={each}" for each in settings))
        self.addCleanup(self.daemon.end)
        address = next(each for each in self.daemon.ready["http"] if each.startswith("http:"))
        self.port = urllib.parse.urlsplit(address).port
        order = {"name": "web", "rights": self.rights}
        self.token = self.as_owner("POST", "/tokens", order)["token"]
        self.call("PUT", f"/bus/{BUS}")
        self.call("PUT", "/bus/work")
        self.call("PUT", "/bus/work/groups/g")
        self.ticket = self.make_ticket()

    def connect(self):
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE)

    def as_owner(self, method, path, body=None):
        with contextlib.closing(self.daemon.http()) as connection:
            status, answer = ask(connection, method, path, body)
        self.assertLess(status, 300, answer)
        return answer

    def ask(self, method, path, body=None, secret=None):
        """A request of the back end, on a new connection."""
        with contextlib.closing(self.connect()) as connection:
            bearer = f"Bearer {secret or self.token}"
            return ask(connection, method, path, body, Authorization=bearer)

    def call(self, method, path, body=None):
        status, answer = self.ask(method, path, body)
        self.assertLess(status, 300, f"the back end's {method} {path}: {answer}")
        return answer

    def make_ticket(self, **members):
        return self.call("POST", "/tickets", {"bus": BUS, "origin": ORIGIN, **members})["ticket"]

    def fill_bus(self):
        """Gives the visitor's bus a history and values of 1 MB each."""
        events = [{"topic": f"t{n}", "data": "x" * 10000, "retain": True} for n in range(100)]
        self.call("POST", f"/bus/{BUS}/events", events)

    def visit(self, method, path, *headers, ticket=None):
        """Sends the header of a visitor's request. The socket takes little of the answer."""
        peer = socket.socket()
        self.addCleanup(peer.close)
        peer.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)
        peer.settimeout(PATIENCE)
        peer.connect(("127.0.0.1", self.port))
        target = f"{path}{'&' if '?' in path else '?'}ticket={ticket or self.ticket}"
        lines = f"{method} {target} HTTP/1.1", f"Host: 127.0.0.1:{self.port}", f"Origin: {ORIGIN}"
        with contextlib.suppress(ConnectionError):
            peer.sendall("\r\n".join([*lines, *headers, "", ""]).encode())
        return peer

    def wait_until_idle(self):
        """The main loop sleeps only if it has read all the input that it wants."""
        for _ in range(2):
            wait_until(lambda: ") S " in read_text(f"/proc/{self.daemon.pid}/stat"), "a pause")

    def assert_back_end_works(self):
        self.wait_until_idle()
        self.make_ticket()
        self.call("POST", "/bus/work/events", {"topic": "job", "data": JOB})
        self.assertEqual(len(self.call("GET", "/bus/work/jobs")["jobs"]), 1)
        jobs = self.call("POST", "/bus/work/groups/g/take", {})["jobs"]
        self.assertEqual([job["event"]["data"] for job in jobs], [JOB])
        self.call("POST", "/bus/work/groups/g/ack", {"receipts": [jobs[0]["receipt"]]})


def read_answer(peer):
    answer = http.client.HTTPResponse(peer)
    answer.begin()
    return answer
