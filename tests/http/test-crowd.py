# SPDX-License-Identifier: LGPL-2.1-or-later
"""Many readers that leave and return together."""

import pathlib
import re
import resource
import signal
import socket

import harness
from daemon_case import DaemonCase, main
from support import long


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

    @long
    def test_the_kernel_sizes_the_listen_queue(self):
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        allowed = int(pathlib.Path("/proc/sys/net/core/somaxconn").read_text(encoding="ascii"))
        self.headwayd.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.headwayd.process.send_signal, signal.SIGCONT)
        for _ in range(min(allowed, most // 2, 2000)):
            self.connect()


if __name__ == "__main__":
    main()
