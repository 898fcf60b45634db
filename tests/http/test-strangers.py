# SPDX-License-Identifier: LGPL-2.1-or-later
"""What another user may do on the Unix socket."""

import os
import subprocess
import sys

from http_case import PATIENCE, Server, main, test
from support import require

require("root")

SCRIPT = r"""
import os, socket, sys
path, method, bus = sys.argv[1:]
os.setuid(65534)
peer = socket.socket(socket.AF_UNIX)
peer.connect(path)
peer.sendall(f'{method} /session/{bus} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n'.encode())
print(peer.recv(4096).decode().split()[1])
"""


def ask(server, method, bus):
    command = [sys.executable, "-c", SCRIPT, server.socket_path, method, bus]
    return int(subprocess.check_output(command, timeout=PATIENCE))


@test
def other_users_by_unix_socket():
    for args, status in (
        ((), 403),
        (("--system",), 403),
        (("--system", "--rule=uid:65534 subscribe b", "--rule=uid:65534 manage mine"), 200),
    ):
        with Server(*args) as server:
            os.chmod(server.folder.name, 0o755)
            os.chmod(server.socket_path, 0o666)
            server.create("b")
            assert ask(server, "GET", "b") == status
            if status == 200:
                # It may close what is its own, and nothing else.
                assert ask(server, "DELETE", "b") == 403
                assert ask(server, "PUT", "mine") == 201
                assert ask(server, "DELETE", "mine") == 204


sys.exit(main())
