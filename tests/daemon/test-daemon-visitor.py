#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""A hostile visitor tries every route with one ticket, and the back end must not notice."""
import contextlib
import gzip
import json
import pathlib
import re
import select

from daemon_harness import main
from support import IS_LONG, long
from visitor_case import BUS, VisitorCase

OPENAPI = pathlib.Path(__file__).resolve().parents[2] / "data" / "openapi.json"
METHODS = "GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"
MIB = 1 << 20
# The token's share of request bodies, and the largest body of a route that does not publish.
SHARE, SMALL_BODY = 16 * MIB, MIB // 2
# More than a token's share of connections, and of unread answers if each has 1 MB.
MAX_CONNECTIONS, CROWD = 192, 100

SPACES = memoryview(b" " * SHARE)
PACKED = gzip.compress(SPACES[:-10])


def list_requests():
    """The suite `long` also tries the methods that a route does not have."""
    for pattern, route in json.loads(OPENAPI.read_text())["paths"].items():
        path = re.sub("{.*?}", "g", pattern.replace("{bus}", BUS))
        yield from ((each, path) for each in METHODS if IS_LONG or each.lower() in route)


def send_until_answered(peer, body):
    with contextlib.suppress(ConnectionError):
        while body and not select.select([peer], [peer], [])[0]:
            body = body[peer.send(body[:65536]) :]


@long(also_small=True)
class HostileVisitor(VisitorCase):
    settings = (f"http-max-connections={MAX_CONNECTIONS}",)

    def try_all(self, count, length=0, body=b"", *headers):
        """Sends `body` of the announced `length` on `count` connections, and reads nothing."""
        self.fill_bus()
        for method, path in list_requests():
            with self.subTest(method=method, path=path), contextlib.ExitStack() as peers:
                for _ in range(count):
                    lines = "Content-Type: application/json", f"Content-Length: {length}", *headers
                    peer = peers.enter_context(self.visit(method, path, *lines))
                    send_until_answered(peer, body)
                self.assert_back_end_works()
        self.assertEqual(self.call("GET", f"/bus/{BUS}")["lastEventId"], 100)

    def test_a_large_body(self):
        self.try_all(1, SHARE, SPACES[:-10])

    def test_unfinished_bodies(self):
        self.try_all(SHARE // SMALL_BODY + 1, SMALL_BODY, SPACES[: SMALL_BODY - 10])

    def test_a_compressed_body(self):
        self.try_all(2, len(PACKED), PACKED[:-4], "Content-Encoding: gzip")

    def test_unread_answers_on_many_connections(self):
        self.try_all(CROWD)


if __name__ == "__main__":
    main()
