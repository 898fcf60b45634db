# SPDX-License-Identifier: LGPL-2.1-or-later
"""Clients keep trying while the listen queue of a Unix socket is full."""
import contextlib
import os
import socket
import subprocess
import sys

import node_package
import rig
from support import long, needs


class FullQueue(rig.Case):
    def check(self, *command):
        self.start_daemon()
        path = f"{self.folder}/full"
        listener = self.enterContext(socket.create_server(path, family=socket.AF_UNIX, backlog=0))
        self.enterContext(socket.socket(socket.AF_UNIX)).connect(path)
        client = self.launch(list(command), HEADWAY_ADDRESS=f"http+unix:{path}")
        # A refused attempt leaves no trace to wait for.
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.fail(f"it has exited with {client.process.wait(1.5)}: {client.err}")
        listener.settimeout(60)
        listener.accept()[0].close()
        self.assertIn(b" /bus/b", self.enterContext(listener.accept()[0]).recv(4096))

    def test_command(self):
        self.check(os.environ["HEADWAY"], "--http", f"http+unix:{self.folder}/full", "sub", "b")

    def test_blocking(self):
        call = "headway.Client(retry_for=0).publish('b', 't', 1)"
        self.check(sys.executable, "-c", f"import headway; {call}")

    def test_asyncio(self):
        call = "headway.AsyncClient(retry_for=0).publish('b', 't', 1)"
        self.check(sys.executable, "-c", f"import asyncio, headway; asyncio.run({call})")

    @needs("node")
    @long
    def test_node(self):
        load = "require('node:module').createRequire(process.argv[1])('headway-client')"
        call = f"new ({load}.Client)({{ retryMs: 0 }}).publish('b', 't', 1)"
        self.check("node", "--eval", call, f"{node_package.built()}/")


if __name__ == "__main__":
    rig.main()
