# SPDX-License-Identifier: LGPL-2.1-or-later
"""The daemon of tests/cli for tests of libheadway, and a TCP line to it that breaks on demand."""

import collections
import contextlib
import json
import os
import re
import select
import socket
import sys
import textwrap
import threading
import time

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(1, os.path.join(TESTS, "cli"))
import cli_case  # noqa: E402
from cli_case import HEADWAYD, PATIENCE, Program, main  # noqa: E402, F401
from support.headwayd import HostRewriter  # noqa: E402

PYTHON = "import gi\ngi.require_version('Headway', '1')\nfrom gi.repository import Gio, GLib, Headway\n"


class Case(cli_case.Case):
    @property
    def uri(self):
        return "http+" + self.unix_url if self.http else "session"

    def python(self, *lines):
        # Since version 3.12, Python warns about fork() in a process with threads.
        return self.launch(sys.executable, "-u", "-Wignore:This process (pid=:DeprecationWarning", "-c", PYTHON + "\n".join(lines))

    def script(self, text):
        """Runs an indented Python program that has a `client` for the transport of this case."""
        return self.python("import asyncio, json, os, signal, sys, time", f"client = Headway.Client(uri={self.uri!r})", textwrap.dedent(text))

    def gjs(self, text):
        path = f"{self.folder}/program{len(self.programs)}.js"
        with open(path, "w", encoding="utf-8") as file:
            file.write(f"import Headway from 'gi://Headway?version=1';\nconst client = new Headway.Client({{uri: {self.uri!r}}});\n{text}")
        return self.launch("gjs", "-m", path)

    def output(self, program, calls=0, advice=None):
        """It must succeed without a word on standard error, except for advice that matches this pattern."""
        status = program.wait_exit(calls)
        complaints = [line for line in program.err if advice is None or not re.search(f"Advice.*({advice})", line)]
        # On a busy machine, a refusal can be logged before the flush that raises it.
        complaints = [
            line for line in complaints if not ("-Message: " in line and "call flush()" in line)
        ]
        self.assertEqual((status, complaints), (0, []), f"\n{program.out}\n{program.err}")
        return program.out

    def proceed(self, program):
        """Ends an input() of the program."""
        print(file=program.process.stdin, flush=True)

    def last_id(self, bus):
        return json.loads(self.run_headway("info", bus, "--json", status=None)[0] or "{}").get("lastEventId", 0)

    def launch(self, *command):
        program = Program(command, self.env)
        self.programs.append(program)
        return program

    def configure(self, settings):
        self.settings = settings
        self.restart_daemon()

    def open_line(self):
        listener = socket.create_server(("127.0.0.1", 0))
        line = Line(listener, f"http://127.0.0.1:{listener.getsockname()[1]}", self.unix_url.removeprefix("unix:"))
        self.addCleanup(line.stop)
        return line

    def open_bus_line(self):
        path = f"{self.folder}/line"
        line = Line(socket.create_server(path, family=socket.AF_UNIX), f"unix:path={path}", self.bus_socket)
        self.addCleanup(line.stop)
        return line

    def open_screen(self):
        server = self.launch("Xvfb", "-displayfd", "1", "-nolisten", "tcp")
        self.addCleanup(server.process.wait)
        self.addCleanup(server.process.terminate)
        self.env.update(DISPLAY=":" + server.wait_lines(1)[0], GDK_BACKEND="x11", GSK_RENDERER="cairo", GDK_DEBUG="gl-disable", GTK_A11Y="none")

    def show_topics(self, row=("GtkLabel", "label")):
        """Runs screen.py on a bus with 1000 topics."""
        self.open_screen()
        self.run_headway("pub", "news", "--ndjson", stdin=topic_lines(range(1000)))
        screen = self.launch(sys.executable, os.path.join(TESTS, "lib/screen.py"), *row)
        look(screen)
        return screen


def topic_lines(numbers):
    return "".join(f'{{"topic":"t.{number % 1000}","data":{number}}}\n' for number in numbers)


def look(screen, question=""):
    count = len(screen.out)
    print(question, file=screen.process.stdin, flush=True)
    return json.loads(screen.wait_lines(count + 1)[-1])


class Line:
    """A listening socket in front of a Unix socket. The line passes no descriptors, and spoils the request of D-Bus for them."""

    def __init__(self, listener, uri, target):
        self.listener = listener
        self.uri = uri
        self.ends = [self.listener]
        self.silent = set()  # ends that swallow all
        self.heartbeats = collections.Counter()  # by end
        self.answers_to_lose = 0
        self.answer_delay = 0  # seconds
        self.connect_delay = 0  # seconds; a client that hangs up earlier has sent nothing
        self.pauses = 0  # answers with Retry-After
        self.passes_ends = True  # False: like a proxy that reads from its client only between requests
        self.takes = 0
        self.extensions = 0  # calls that extend leases
        threading.Thread(target=self.accept, args=(target,), daemon=True).start()

    def accept(self, target):
        with contextlib.suppress(OSError):
            while True:
                client, server = self.listener.accept()[0], socket.socket(socket.AF_UNIX)
                if server.connect_ex(target) != 0:
                    client.close()
                    server.close()
                    continue
                self.ends += [client, server]
                for pair in (client, server), (server, client):
                    threading.Thread(target=self.carry, args=pair, daemon=True).start()

    def carry(self, source, target):
        hosts = HostRewriter()
        with contextlib.suppress(OSError):
            if self.connect_delay and source.family != socket.AF_UNIX:
                hangup = select.poll()
                hangup.register(source, select.POLLRDHUP)
                if hangup.poll(self.connect_delay * 1000):
                    raise ConnectionAbortedError
            while data := source.recv(1000):
                if data.startswith(b"HTTP/") and self.answers_to_lose > 0:
                    self.answers_to_lose -= 1
                    break
                if data.startswith(b"HTTP/"):
                    time.sleep(self.answer_delay)
                self.pauses += data.count(b"Retry-After: ")
                self.takes += data.count(b"/take ")
                self.extensions += data.count(b"Heartbeat") + data.count(b"/extend")
                if source.family != socket.AF_UNIX:
                    data = hosts.rewrite(data)
                if target not in self.silent:
                    target.sendall(data.replace(b"NEGOTIATE_UNIX_FD", b"UNKNOWN"))
                    self.heartbeats[target] += data.count(b": heartbeat")
        if self.passes_ends or source.family == socket.AF_UNIX:
            self.cut([source, target])

    def cut(self, ends=None):
        for end in ends or self.ends[1:]:
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

    def stop(self):
        self.cut(self.ends)
        for end in self.ends:
            end.close()
