# SPDX-License-Identifier: LGPL-2.1-or-later
"""A test that builds a web site from the examples of the manual, and visits it in a browser."""
import contextlib
import json
import os
import pathlib
import re
import socket

import harness
import node_package
from browser_case import DOCS, BrowserCase
from support.requirements import find_program

ROOT = pathlib.Path(DOCS).parent
BROWSER_MODULE = ROOT / "src/clients/node/src/browser.js"


def changed(text, changes):
    if not changes:
        return text
    return re.sub("|".join(map(re.escape, changes)), lambda match: str(changes[match[0]]), text)


def example(language, part="", changes=None, page="web.md"):
    """The block of @page in @language that has @part, with the @changes that this machine needs."""
    document = pathlib.Path(DOCS, page).read_text(encoding="utf-8")
    blocks = re.findall(rf"(?ms)^```{language}\n(.*?)^```", document)
    (text,) = (block for block in blocks if part in block)
    return changed(text, changes)


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def make_path(folder):
    """Returns a PATH with Debian's Python, but not with the old Node.js that may be beside it."""
    programs = pathlib.Path(folder, "interpreters")
    programs.mkdir()
    (programs / "python3").symlink_to("/usr/bin/python3")
    return f'{os.path.dirname(os.environ["HEADWAY"])}:{programs}:{os.environ["PATH"]}'


class SiteCase(BrowserCase):
    def write(self, name, text):
        pathlib.Path(self.folder, name).write_text(text, encoding="utf-8")

    def install_package(self, interpreter):
        if interpreter == "node":
            modules = pathlib.Path(self.folder, "node_modules")
            modules.symlink_to(f"{node_package.built()}/node_modules")
        else:
            paths = str(ROOT / "src/clients/python"), self.environment["PYTHONPATH"]
            self.environment["PYTHONPATH"] = ":".join(paths)

    def serve(self, port, *command):
        def is_ready():
            self.assertIsNone(server.process.poll(), server.errors)
            return is_listening(port)

        server = self.start(*command)
        harness.wait_for(is_ready, f"listening of {command[0]}")
        return server

    def serve_nginx(self, port, server):
        self.write("headway-away.conf", example("nginx", "location @away", page="proxies.md"))
        kinds = "client_body", "proxy", "fastcgi", "uwsgi", "scgi"
        folders = "".join(f"{kind}_temp_path temp;" for kind in kinds)
        self.write(
            f"{port}.conf",
            "daemon off; master_process off; pid pid; error_log error.log; "
            "events { worker_connections 4096; } "
            f"http {{ access_log error.log; {folders} {server} }}",
        )
        options = "-p", self.folder, "-c", f"{port}.conf", "-e", "stderr"
        return self.serve(port, find_program("nginx"), *options)

    def serve_balancer(self, port, first, second):
        """The load balancer of docs/cluster.md, for headwayds on these two ports."""
        changes = {
            "listen 8000": f"listen 127.0.0.1:{port}",
            "192.0.2.11:8080": f"127.0.0.1:{first}",
            "192.0.2.12:8080": f"127.0.0.1:{second}",
        }
        self.serve_nginx(port, example("nginx", "upstream", changes, "cluster.md"))

    def wait_readers(self, bus, count):
        def readers():
            return json.loads(self.shell(f"headway info {bus} --json"))["subscribers"]

        harness.wait_for(lambda: readers() == count, f"{count} readers of {bus}")

    def go_back(self):
        """Returns to a page in the back-forward cache, and fails if it has to be loaded again."""
        if self.is_firefox:
            self.skipTest("only with Chromium, which caches a page that has a stream")
        before = len(self.page.events("Page.frameNavigated"))
        self.page.run("setTimeout(() => history.back())")
        visits = harness.wait_for(lambda: self.page.events("Page.frameNavigated")[before:], "Back")
        reasons = self.page.events("Page.backForwardCacheNotUsed")
        self.assertEqual(visits[0]["type"], "BackForwardCacheRestore", reasons)

    @contextlib.contextmanager
    def page_left(self, bus):
        """During the block, the only reader of @bus is in the cache, and has no connection."""
        self.wait_readers(bus, 1)
        self.write("elsewhere.html", "<p>Elsewhere</p>")
        self.page.load(self.page.run("location.origin") + "/elsewhere.html")
        self.wait_readers(bus, 0)
        yield
        self.go_back()
