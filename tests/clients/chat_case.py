# SPDX-License-Identifier: LGPL-2.1-or-later
"""A test that runs the chat of docs/streaming.md behind nginx, with the commands of that page."""
import os

import harness
from browser import SITE_NAME
from site_case import BROWSER_MODULE, ROOT, SiteCase, changed, example

CHAT = ROOT / "docs/examples/chat"


def commands(part, changes=None):
    return example("sh", part, changes, "streaming.md")


class ChatCase(SiteCase):
    """A subclass names the interpreter of the back end in `language`."""

    settings = {}  # those of headwayd that differ from the defaults

    def setUp(self):
        settings = {"http-host-names": SITE_NAME, **self.settings}
        self.headwayd = self.daemon(
            arguments=[f"--set={name}={value}" for name, value in settings.items()]
        )
        self.folder = self.headwayd.folder
        path = f'{os.path.dirname(os.environ["HEADWAY"])}:/usr/bin:{os.environ["PATH"]}'
        self.environment = dict(self.headwayd.environment, PATH=path)

    def start_chat(self, changes=None):
        self.shell(commands("group create"))
        self.start_site(self.headwayd.port, changes)

    def start_site(self, port, changes=None):
        self.port, app = harness.free_port(), harness.free_port()
        self.changes = {"8787": port, "8080": self.port, "8000": app, **(changes or {})}
        self.changes["localhost"] = SITE_NAME
        self.url = f"http://{SITE_NAME}:{self.port}/"
        self.install_package(self.language)
        os.mkdir(f"{self.folder}/public")
        for path in CHAT.rglob("*.*"):
            text = changed(path.read_text(encoding="utf-8"), self.changes)
            self.write(path.relative_to(CHAT), text)
        self.worker = self.start(*self.command("worker"))
        self.app = self.serve(app, *self.command("app"))
        module = {"/usr/local/share/headway/headway-browser.js": BROWSER_MODULE}
        self.serve(self.port, "sh", "-ec", commands("nginx", module))

    def command(self, name):
        address, *lines = commands(f"{self.language} app", self.changes).splitlines()
        (line,) = (line for line in lines if f"{self.language} {name}" in line)
        return "sh", "-c", f"{address}\n{line.removesuffix('&')}"
