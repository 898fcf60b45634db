# SPDX-License-Identifier: LGPL-2.1-or-later
"""A pulled cable: a network of its own goes down under an open stream."""

import ctypes
import fcntl
import socket
import struct
import subprocess
import sys
import time
import unittest

from http_case import Server, main, test
from timing import limit

CLONE_NEWUSER, CLONE_NEWNET = 0x10000000, 0x40000000
SIOCSIFFLAGS, IFF_UP = 0x8914, 1
IDLE_MS = 1000


def enter_network():
    """Returns: whether this process may have a network of its own."""
    return ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWUSER | CLONE_NEWNET) == 0


def set_link(is_up):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as control:
        fcntl.ioctl(control, SIOCSIFFLAGS, struct.pack("16sh14x", b"lo", IFF_UP if is_up else 0))


def pull_the_cable():
    set_link(True)
    with Server("--writer-idle-timeout-ms", str(IDLE_MS), "--heartbeat-ms", "200", "--drain-window-ms", "100") as server:
        server.create("b")
        stream = server.stream("b")
        server.wait_streams(1)
        time.sleep(2 * IDLE_MS / 1000)
        assert server.counts()["streams"] == 1, "a quiet reader is not dead"
        set_link(False)
        began = time.monotonic()
        server.wait_streams(0)
        assert time.monotonic() - began < limit(IDLE_MS / 1000 + 5), time.monotonic() - began
        set_link(True)
        stream.close()


@test
def a_pulled_cable_frees_the_place():
    done = subprocess.run([sys.executable, __file__, "--in-a-network"], capture_output=True, text=True, check=False)
    if done.returncode == 77:
        raise unittest.SkipTest("no network namespace can be created")
    assert done.returncode == 0, done.stderr


if sys.argv[1:] == ["--in-a-network"]:
    if not enter_network():
        sys.exit(77)
    pull_the_cable()
else:
    main()
