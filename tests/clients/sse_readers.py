# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs the stock SSE clients in `sse/`, each behind a relay of its own."""
import contextlib
import http.server
import json
import os
import re
import socket
import threading

import harness


class Relay:
    """Passes bytes between one client and headwayd, and can withhold the end of a frame."""

    def __init__(self, port):
        self.port = port
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.host = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.sockets = []
        self.asked = b""
        self.answered = b""
        self.refusals = 0
        self.cut_pattern = None
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                client = self.listener.accept()[0]
                try:
                    server = socket.create_connection(("127.0.0.1", self.port))
                except ConnectionRefusedError:
                    self.refusals += 1
                    client.close()
                    continue
                self.sockets += client, server
                for carry in self.ask, self.answer:
                    threading.Thread(target=carry, args=(client, server), daemon=True).start()

    def ask(self, client, server):
        with contextlib.suppress(OSError):
            while data := client.recv(65536):
                self.asked += data
                server.sendall(data.replace(self.host.encode(), b"127.0.0.1:%d" % self.port))
        shut_down(server)

    def answer(self, client, server):
        held = b""
        with contextlib.suppress(OSError):
            while data := server.recv(65536):
                pattern = self.cut_pattern
                self.answered += data
                held += data
                if pattern is None:
                    client.sendall(held)
                    held = b""
                elif match := re.search(pattern, held):
                    self.cut_pattern = None
                    client.sendall(held[: match.end()])
                    return
        shut_down(client)

    def hold_until(self, pattern):
        """What headwayd sends next arrives in one piece that ends with the match. The connection
        then stays silent until cut().
        """
        self.cut_pattern = pattern

    def cut(self):
        for end in list(self.sockets):
            shut_down(end)

    def stop(self):
        for end in self.listener, *self.sockets:
            shut_down(end)
            end.close()


def shut_down(end):
    with contextlib.suppress(OSError):
        end.shutdown(socket.SHUT_RDWR)


class Process(harness.Program):
    """A client in Node.js or Python. It has given up when it exits."""

    def __init__(self, test, command):
        names = [name for name in os.environ if not name.lower().endswith("_proxy")]
        super().__init__(test, command, {name: os.environ[name] for name in names}, harness.HERE)

    def take_line(self, line):
        self.out.append(json.loads(line))

    def reports(self):
        if self.process.poll() is None:
            return list(self.out)
        self.wait_exit()
        return [*self.out, {"end": "\n".join(self.err[-10:]) or "exited"}]


class Frame:
    """A client in a frame of `page`. Tabs would hide each other, and some clients then pause."""

    def __init__(self, page, origin, markup, **options):
        self.page = page
        self.taken = []
        script = f'<script type="module" src="{origin}/sse/page.mjs"></script>'
        # Laying out a large text with emoji would keep the browser busy for half a minute.
        document = f"<body hidden>{markup}{script}"
        self.index = page.run(
            f"""{{ const frame = document.createElement('iframe');
            frame.dataset.options = {json.dumps(json.dumps(options))};
            const blob = new Blob([{json.dumps(document)}], {{type: 'text/html'}});
            frame.src = URL.createObjectURL(blob);
            document.body.append(frame);
            frames.length - 1 }}"""
        )

    def reports(self):
        self.taken += self.page.run(f"frames[{self.index}].reports?.splice(0) ?? []")
        return self.taken


class Files(http.server.SimpleHTTPRequestHandler):
    """Serves the drivers and the npm packages."""

    def __init__(self, *arguments):
        super().__init__(*arguments, directory=harness.HERE)

    def translate_path(self, path):
        # The imports of fetch-event-source have no extension, which a bundler would add.
        path = super().translate_path(path)
        return path if os.path.exists(path) else f"{path}.js"

    def log_message(self, *arguments):
        pass
