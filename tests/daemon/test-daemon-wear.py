#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Clients that come and go, or send broken requests, leave nothing behind in headwayd."""

from __future__ import annotations

import collections
import contextlib
import itertools
import random
import socket
import time
from collections.abc import Callable

from access_case import bearer
from daemon_harness import Client, ask, diagnose, main, wait_until
from shares_case import SharesCase
from support import IS_LONG, SEED, long
from timing import SOAK


@long(also_small=True)
class WearTest(SharesCase):
    def visit(self, number: int, token: str) -> Callable[[], None]:
        """A client of one of four kinds comes. Returns how it goes."""
        bus = f"b{number % 64}"
        if number % 16 == 0:
            client = Client(self.message_bus.address)
            client.subscribe(bus)
            client.bus(bus, "RegisterHandler", "(asoa{sv})", ["none"], "/handler", {})
            client.publish(bus)
            return client.leave
        if number % 4 == 1:
            return self.silent().close
        connection = self.daemon.http() if number % 2 else self.tcp()
        ticket = ask(
            connection, "POST", "/tickets", {"bus": bus, "origin": "http://page"}, **bearer(token)
        )[1]["ticket"]
        headers = {"Origin": "http://page", **bearer(token)}
        connection.request("GET", f"/bus/{bus}/events?ticket={ticket}", headers=headers)
        answer = connection.getresponse()
        self.assertEqual((answer.status, answer.headers["Retry-After"]), (200, None))
        return connection.close

    def test_clients_that_come_and_go_leave_nothing_behind(self) -> None:
        self.run_system(settings="ring-size=4\nmax-subscribers=256\nhttp-max-connections=4096\n")
        token, present = self.token("t", "subscribe *"), 2000 if IS_LONG else 32
        for number in range(64):
            self.root.create(f"b{number}")

        def count() -> list[float]:
            return [
                self.descriptors(),
                *(
                    self.total(f"headway_{name}")
                    for name in ("connections", "subscriptions", "handlers", "buses")
                ),
            ]

        before, resident = count(), []
        # The first minute brings the allocator to its working size.
        for seconds in (60, 60 * SOAK) if IS_LONG else (0.2,):
            end, clients = time.monotonic() + seconds, collections.deque()
            for number in itertools.takewhile(
                lambda number: number < present or time.monotonic() < end, itertools.count()
            ):  # noqa: B023
                clients.append(self.visit(number, token))
                if len(clients) > present:
                    clients.popleft()()
                    time.sleep(0.01)
            for leave in clients:
                leave()
            wait_until(
                lambda: all(now <= then for now, then in zip(count(), before)),
                "the counts of the beginning",
            )
            # The current size depends on when headwayd has last trimmed its heap.
            resident.append(self.status_bytes("VmHWM"))
            diagnose(
                f"{number} clients in {seconds} s: {resident[-1]} bytes at most; descriptors and objects {before}, now {count()}"
            )
        self.assertLess(resident[-1], resident[0] * 1.05)

    def test_broken_requests_leave_no_critical(self) -> None:
        self.run_system()
        token = self.token("t", "publish,subscribe a")
        ticket = self.root.manager("CreateTicket", "(sasss)", "a", ["b"], "http://page", "")[0]
        host = "Host: %s:%d\r\nRange: bytes=0-1\r\n" % self.daemon.tcp_address()
        requests = [
            f"GET /bus/a/events?ticket={ticket}&topic=b HTTP/1.1\r\n{host}Origin: http://page\r\nLast-Event-ID: 1\r\n\r\n"
        ]
        for path, body in (
            ("/tickets", '{"bus":"a","topics":["b"],"origin":"http://page","expires":"1h"}'),
            ("/bus/a/events", '{"topic":"b","data":1}'),
        ):
            requests.append(
                f'POST {path} HTTP/1.1\r\n{host}Authorization: Bearer {token}\r\nContent-Type: application/json; charset="utf-8"\r\n'
                f"Expect: 100-continue\r\nContent-Length: {len(body)}\r\n\r\n{body}"
            )
        dice = random.Random(SEED)
        for _ in range(10_000 if IS_LONG else 1000):
            request = bytearray(dice.choice(requests).encode())
            for _ in range(dice.randint(1, 3)):
                at = dice.randrange(len(request))
                request[at : at + dice.choice((0, 1, 1, 1, 9))] = [
                    dice.choice(b'\0\r\n :;,.%/*="[]\\\xff\xc3a0')
                ]
            with self.silent() as peer, contextlib.suppress(OSError):
                peer.sendall(request)
                peer.shutdown(socket.SHUT_WR)
                peer.recv(1)
        self.assertEqual(self.post(token, "a"), 200)
        self.assertNotRegex(self.daemon.errors(), "CRITICAL|WARNING|hw_|hwt_")


if __name__ == "__main__":
    main()
