#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The time limits of HTTP are for slow clients, and not for a headwayd that gets no processor."""
import contextlib
import os
import signal
import time

from daemon_harness import Case, main
from support.headwayd import PATIENCE

HEADERS_SECONDS = 10
POST = b"POST /bus/b/topics/t HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\n"


class Starved(Case):
    def connect(self, daemon):
        connection = self.enterContext(contextlib.closing(daemon.http()))
        connection.connect()
        return connection.sock

    def publish(self, daemon):
        peer = self.connect(daemon)
        peer.sendall(POST + b"1")
        self.assertIn(b" 200 ", peer.recv(999))

    def test_what_has_arrived_in_time_is_served(self):
        daemon = self.run_daemon()
        headers, bodies = ([self.connect(daemon) for _ in range(200)] for _ in range(2))
        silent = self.connect(daemon)
        for peer in bodies:
            peer.sendall(POST)
        self.publish(daemon)
        daemon.kill(signal.SIGSTOP)
        for peer in headers:
            peer.sendall(POST + b"1")
        for peer in bodies:
            peer.sendall(b"1")
        time.sleep(HEADERS_SECONDS + 1)
        daemon.kill(signal.SIGCONT)
        self.assertEqual({peer.recv(999)[:12] for peer in headers + bodies}, {b"HTTP/1.1 200"})
        self.assertEqual(silent.recv(999), b"")

    def test_a_peer_that_is_not_identified_yet_is_served(self):
        daemon = self.run_daemon()
        # The creation of a bus has a time limit of its own, which the stop would exceed.
        self.publish(daemon)
        daemon.kill(signal.SIGSTOP)
        peers = [self.connect(daemon) for _ in range(400)]
        for peer in peers:
            peer.sendall(POST + b"1")
        descriptors = f"/proc/{daemon.pid}/fd"
        before = len(os.listdir(descriptors))
        daemon.kill(signal.SIGCONT)
        # Accepting is faster than identifying, so some peers are between the two at the stop.
        deadline = time.monotonic() + PATIENCE
        while len(os.listdir(descriptors)) < before + 100:
            self.assertLess(time.monotonic(), deadline, "headwayd accepts no connections")
        daemon.kill(signal.SIGSTOP)
        time.sleep(HEADERS_SECONDS + 1)
        daemon.kill(signal.SIGCONT)
        self.assertEqual({peer.recv(999)[:12] for peer in peers}, {b"HTTP/1.1 200"})


if __name__ == "__main__":
    main()
