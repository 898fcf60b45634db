# SPDX-License-Identifier: LGPL-2.1-or-later
"""Many readers that leave and return together."""

import pathlib
import re
import resource
import select
import signal
import socket

import harness
from daemon_case import DaemonCase, main
from support import long


def raise_descriptor_limit():
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    return most


class CrowdTest(DaemonCase):
    def connect(self):
        peer = self.enterContext(socket.socket(socket.AF_UNIX))
        peer.settimeout(harness.PATIENCE)
        peer.connect(self.environment["S"])
        return peer

    def read_through_a_stop(self, paths):
        """Returns the last `retry:` of each stream."""
        self.publish(1)
        peers = []
        for path in paths:
            peers.append(self.connect())
            peers[-1].sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
            peers[-1].recv(1, socket.MSG_PEEK)
        self.headwayd.process.terminate()
        retries = []
        for peer in peers:
            with peer, peer.makefile("rb") as stream:
                retries.append(int(re.findall(rb"retry: (\d+)\n", stream.read())[-1]))
        self.assertEqual(self.headwayd.process.wait(harness.PATIENCE), 0)
        return retries

    def test_a_stop_spreads_the_return_of_a_crowd(self):
        retries = self.read_through_a_stop(["/session/b/events"] * 4 + ["/bus/b/events"] * 196)
        self.assertEqual(retries[:4], [3000] * 4)
        self.assertLessEqual(set(retries), set(range(3000, 3050)))
        self.assertGreater(len(set(retries)), 25)

    def test_a_few_readers_return_as_usual(self):
        self.assertEqual(self.read_through_a_stop(["/bus/b/events"] * 20), [3000] * 20)

    def resume_beside_another_bus(self, size):
        """The other bus has the longest replay, which would end last if readers took turns."""
        for bus, batches in ("crowded", 4), ("other", 24):
            self.shell(f"headway create {bus} --storage=durable")
            for _ in range(batches):
                self.publish(*["x" * 100] * 250, bus=bus)
            self.publish("wanted", bus=bus, topic="the.last")
        self.headwayd.restart(signal.SIGKILL)
        other, *crowd = peers = [self.connect() for _ in range(1 + size)]
        self.ask("GET", "/bus/crowded")
        self.ask("GET", "/bus/other")
        # epoll keeps the order in which the streams end, however late this process looks.
        ends = self.enterContext(select.epoll())
        self.headwayd.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.headwayd.process.send_signal, signal.SIGCONT)
        for peer in peers:
            ends.register(peer, select.EPOLLRDHUP | select.EPOLLONESHOT)
            # The index of topics cannot help with this pattern.
            peer.sendall(
                f"GET /bus/{'other' if peer is other else 'crowded'}/events?topic=*.last&follow=0"
                " HTTP/1.1\r\nHost: localhost\r\nLast-Event-ID: 1\r\n\r\n".encode()
            )
        self.headwayd.process.send_signal(signal.SIGCONT)
        order = []
        while len(order) < len(peers):
            self.assertTrue(ended := ends.poll(3 * harness.PATIENCE))
            order += [descriptor for descriptor, _ in ended]
        for peer in peers:
            with peer.makefile("rb") as stream:
                self.assertEqual(stream.read().count(b'"wanted"'), 1)
        self.assertLess(order.index(other.fileno()), len(crowd) // 2)

    def test_a_resuming_crowd_does_not_stall_another_bus(self):
        self.resume_beside_another_bus(120)

    @long
    def test_a_large_resuming_crowd_does_not_stall_another_bus(self):
        self.resume_beside_another_bus(min(raise_descriptor_limit() // 4, 1000))

    @long
    def test_the_kernel_sizes_the_listen_queue(self):
        most = raise_descriptor_limit()
        allowed = int(pathlib.Path("/proc/sys/net/core/somaxconn").read_text(encoding="ascii"))
        self.headwayd.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.headwayd.process.send_signal, signal.SIGCONT)
        for _ in range(min(allowed, most // 2, 2000)):
            self.connect()


if __name__ == "__main__":
    main()
