# SPDX-License-Identifier: LGPL-2.1-or-later
"""A test that runs the chat of docs/streaming.md behind nginx, with the commands of that page."""
import os

import harness
import servers
from browser import SITE_NAME
from site_case import BROWSER_MODULE, ROOT, SiteCase, changed, example, make_path

CHAT = ROOT / "docs/examples/chat"


def commands(part, changes=None):
    return example("sh", part, changes, "streaming.md")


class TwoMachines:
    """Gives a SiteCase the cluster of the manual, with the queues and the tokens of the chat."""

    def start_machines(self, settings=None):
        """Returns the port of their load balancer. The first machine leads the queues.

        `settings` has changes to the configuration of the manual. Commands go to the second machine.
        """
        self.database = self.enterContext(servers.Servers())
        self.shell("umask 077; head -c 32 /dev/urandom | base64 > ticket-key")
        settings = {"[headway]\n": "", "/etc/headway": self.folder, **(settings or {})}
        text = f"cluster={self.database.address()}\nhttp-host-names={SITE_NAME},127.0.0.1\n"
        text += example("ini", "storage = cluster", settings, "streaming.md")
        for name in "worker", "web":
            secret, declaration = self.shell(f"headway token generate {name}").split("\n", 1)
            self.write(f"{name}.token", secret)
            text += f"{declaration}\n"
        self.machines = [self.daemon(f"cluster-node={name}\n{text}") for name in "ab"]
        for machine in self.machines:
            self.environment = dict(machine.environment, PATH=self.environment["PATH"])
            self.create_buses()
        balancer = harness.free_port()
        self.serve_balancer(balancer, *(machine.port for machine in self.machines))
        return balancer

    def create_buses(self):
        """Runs on each machine of a cluster."""
        self.shell(commands("group create").partition("umask")[0])


class ChatCase(TwoMachines, SiteCase):
    """A subclass names the interpreter of the back end in `language`."""

    settings = {}  # those of headwayd that differ from the defaults

    def setUp(self):
        settings = {"http-host-names": SITE_NAME, **self.settings}
        self.headwayd = self.daemon(
            arguments=[f"--set={name}={value}" for name, value in settings.items()]
        )
        self.folder = self.headwayd.folder
        self.environment = dict(self.headwayd.environment, PATH=make_path(self.folder))

    def start_chat(self, changes=None):
        self.shell(commands("group create"))
        self.start_site(self.headwayd.port, changes)

    def start_cluster(self, changes=None, settings=None):
        self.start_site(self.start_machines(settings), changes)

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
        self.start_app()
        self.start_nginx()

    def start_nginx(self):
        module = {"/usr/local/share/headway/headway-browser.js": BROWSER_MODULE}
        self.nginx = self.serve(self.port, "sh", "-ec", commands("nginx", module))

    def start_app(self):
        self.app = self.serve(self.changes["8000"], *self.command("app"))

    def command(self, name):
        address, *lines = commands(f"{self.language} app", self.changes).splitlines()
        (line,) = (line for line in lines if f"{self.language} {name}" in line)
        return "sh", "-c", f"{address}\nexec env {line.removesuffix('&')}"
